# force: the network is split, and superusers force a turn. Rows are written meanwhile, but other faults and the
# workload "deploys" pause.
#
#	one side		only one side changes the schema. All nodes must end equal
#	both sides		each side runs a command of its own
#	the same		both sides run the same command
#
# After the last two, each node must stop and name both commands. The nemesis then does what the hint says: it makes
# the objects equal, and calls skip_failed() and verify().
package Torture::Nemesis::Force;

use strict;
use warnings;

use parent 'Torture::Mishap';

use List::Util qw(shuffle);

use Torture::Nemesis::Partition;

# For each side that forces a turn, what it adds to the number in the command.
my %OFFSETS = ('one side' => [0], 'both sides' => [ 0, 1 ], 'the same' => [ 0, 0 ]);
my $BLOCKED = q{FROM replp2p.schema_changes WHERE state = 'blocked'};

sub name { 'force' }
sub lasts { 15 }
sub is_optional { 1 }
sub schema { command(0) . ';' }

sub command { return "CREATE OR REPLACE FUNCTION forced() RETURNS int RETURN $_[0]" }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of(sort keys %OFFSETS);
	my $number = 2 * ++$self->{rounds};
	my @commands = map { command($number + $_) } @{ $OFFSETS{$kind} };

	$group->without_faults(sub {
		$group->gate('deploys')->shut(sub {
			$group->retry('the nodes have not caught up', sub { $group->sync(10); 1 });
			$self->log($group, $kind);
			$self->split_run($group, @commands);
			$self->mend($group, @commands) if @commands > 1;
			$group->gate('writes')->shut(sub { $self->look($group, { what => "$kind, healed" }) }, $group->WRITE_SECONDS);
			$_->value('SELECT forced()') == $number or die "force ($kind): node " . $_->name . " has another function\n"
				foreach $group->clusters;
		});
	});
	return $kind;
}

# Split the network, force each command on a side of its own, and heal the network.
sub split_run
{
	my ($self, $group, @commands) = @_;
	my @sides = Torture::Nemesis::Partition::halves(shuffle $group->names);

	$group->links->cut(Torture::Nemesis::Partition::both(@sides));
	foreach my $i (keys @commands)
	{
		$self->wait_for(rand(2));
		$group->cluster($sides[$i][0])->query("SET replp2p.ddl_lock = force; $commands[$i]");
	}
	$group->sync(60, @$_) foreach @sides;
	$self->wait_for(rand(2));
	$group->links->heal;
}

# Wait until all nodes have stopped. Then let the first command count.
sub mend
{
	my ($self, $group, @commands) = @_;

	foreach my $cluster ($group->clusters)
	{
		$group->retry('node ' . $cluster->name . ' does not name both commands', sub {
			my $error = $cluster->value("SELECT error_detail FROM replp2p.failed_changes") // '';
			return join('|', sort $error =~ /ran: +(CREATE .* RETURN \d+)/g) eq join('|', sort @commands);
		});
	}
	$group->retry('health() does not name the stop', sub { !$group->silent_nodes(qr/CRITICAL .*at the same time/) });
	$_->query("SET replp2p.replicate_ddl = off; $commands[0]") foreach $group->clusters;
	$_->query("SELECT replp2p.skip_failed(id) $BLOCKED") foreach $group->clusters;
	$group->sync(60);
	foreach my $cluster ($group->clusters)
	{
		$group->retry('verify() finds another schema on node ' . $cluster->name,
			sub { !$cluster->value('SELECT count(*) FROM replp2p.verify() WHERE relation IS NULL') });
	}
}

1;
