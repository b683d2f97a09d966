# clone, with a leader: a snapshot of a running voter, often of the leader, is started elsewhere. The clone
# must never lead or accept a write, and all nodes must name it.
#
# Other faults pause until then: if the original restarted, only an operator could decide between the two.
package Torture::Nemesis::LeaderClone;

use strict;
use warnings;

use parent 'Torture::Nemesis::Clone';

use Program;

sub schema { "CREATE TABLE cloned (id uuid PRIMARY KEY);\n" }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of(qw(disk files));
	my ($clone, $what);

	$group->without_faults(sub {
		my $leader = $group->settle;
		my $cluster = $group->victim;
		my $node = $cluster->name;

		$what = "$kind of " . ($cluster == $leader ? 'leader' : 'follower');
		$self->log($group, "$what $node");
		$clone = snapshot($cluster, $kind eq 'disk');
		$clone->move_to_port(Program::free_port());
		$clone->start_again;
		write_try($clone);
		$group->retry("the clone of $node is not named",
			sub { !$group->silent_nodes(qr/ clones .*node "$node" is running twice/) });
		$self->log($group, "$what: named");
	});
	foreach (0 .. 10 + rand(30))
	{
		write_try($clone);
		$self->wait_for(0.2);
	}
	$self->mend($group, { clone => $clone });
	open my $log, '<', $clone->{log} or die "$clone->{log}: $!\n";
	die $clone->name . " has led the group\n" if grep { /this node leads its group/ } <$log>;
	return $what;
}

sub snapshot
{
	my ($cluster, $whole_disk) = @_;

	kill 'STOP', $cluster->postmaster;
	kill 'STOP', keys %{ { $cluster->processes } };
	my $clone = eval { $cluster->copy($cluster->name . '.clone', $whole_disk) };
	kill 'CONT', keys %{ { $cluster->processes } };
	return $clone // die $@;
}

sub write_try
{
	my ($clone) = @_;

	die $clone->name . " has accepted a write\n"
		if eval { $clone->session(2)->query('BEGIN READ WRITE; INSERT INTO cloned VALUES (gen_random_uuid())'); 1 };
}

1;
