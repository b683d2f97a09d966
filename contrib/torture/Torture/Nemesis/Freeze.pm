# freeze: SIGSTOP of all processes of a server, for one to four leases, as when a virtual machine is suspended.
# Its clients continue first, before a worker can notice that the lease has ended.
#
# One of them asks a stopped leader for a row that its successor has committed. It must get the row, or an error.
package Torture::Nemesis::Freeze;

use strict;
use warnings;

use parent 'Torture::Nemesis::Pause';

use Torture::Cluster;

sub name { 'freeze' }
sub rest { 6 }
sub schema { "CREATE TABLE news (id uuid PRIMARY KEY);\n" }

sub fault
{
	my ($self, $group) = @_;
	my $leader = rand() < 0.7 && $group->next_leader;
	my $cluster = $leader || Torture::Nemesis::one_of($group->clusters);

	return Torture::Cluster::locked(sub {
		my $reader = !$group->only_writer && eval { leader_session($cluster) };

		kill 'STOP', $cluster->postmaster // return undef;
		kill 'STOP', keys %{ { $cluster->processes } };
		$self->wait_for((1 + rand(3)) * $group->LEASE_MS / 1000);
		my $has_asked = $reader && eval { news_ask($group, $cluster, $reader) };
		kill 'CONT', $cluster->pids('client');
		$self->wait_for(rand(0.4));
		kill 'CONT', keys %{ { $cluster->processes } };
		die 'stale: a session on the former leader ' . $cluster->name . " has missed a commit of the next one\n"
			if $has_asked && eval { ($reader->finish)[0][0] == 0 };
		return $has_asked ? 'replaced leader' : $leader ? 'leader' : 'any node';
	}, $cluster);
}

sub leader_session
{
	my ($cluster) = @_;
	my $session = $cluster->session(2);

	return $session->value('SELECT replp2p.is_leader(), count(*) FROM news') eq 't' && $session;
}

# Commit a row on another node, and send the query for it. Returns false if no node accepts the row.
sub news_ask
{
	my ($group, $stopped, $reader) = @_;

	foreach my $cluster (grep { $_ != $stopped } $group->clusters)
	{
		my $id = eval { $cluster->session(1)->value('INSERT INTO news VALUES (gen_random_uuid()) RETURNING id') } or next;

		$reader->start("SELECT count(*) FROM news WHERE id = '$id'");
		return 1;
	}
	return 0;
}

1;
