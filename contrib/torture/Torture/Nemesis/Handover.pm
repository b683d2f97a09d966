# handover: a planned change of the leader, by set_leader() on any node, or by a fast or smart shutdown of its server.
package Torture::Nemesis::Handover;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use Time::HiRes qw(sleep time);

use Torture::Cluster;

sub name { 'handover' }
sub rest { 4 }

sub fault
{
	my ($self, $group) = @_;
	my $leader = $group->next_leader or return undef;
	my $next = Torture::Nemesis::one_of(grep { $_ ne $leader->name } $group->names);

	if (rand() < 0.4)
	{
		my $is_smart = rand() < 0.5;

		Torture::Cluster::locked(sub { smart_shutdown($group, $leader) if $is_smart; restart($leader) }, $leader);
		return $is_smart ? 'smart shutdown' : 'fast shutdown';
	}
	# the nemesis "mode" must know whether there is a leader
	return undef if $group->only_writer;
	return eval { $group->set_leader($next) } ? 'moved' : 'refused';
}

# A smart shutdown waits for its clients. The node must stop leading all the same.
sub smart_shutdown
{
	my ($group, $cluster) = @_;
	my $session = eval { $cluster->session(3) } or return;
	my $deadline = time + 30;

	kill 'TERM', $cluster->postmaster // return;
	while (eval { $session->value('SELECT replp2p.is_leader()') eq 't' })
	{
		die $cluster->name . " leads during a smart shutdown\n" if time > $deadline;
		sleep 0.1;
	}
	$group->next_leader;
}

# The postmaster of PostgreSQL 15 can wait for its checkpointer forever, if it is told to stop while it
# recovers from a crash. So these two are killed after some seconds. Any other process that stays is a finding.
sub restart
{
	my ($cluster) = @_;
	my $postmaster = $cluster->postmaster // return $cluster->start_again;
	my $began = time;

	kill 'INT', $postmaster;
	while ((my %title = $cluster->processes) && time < $began + 30)
	{
		delete $title{$postmaster};
		$cluster->kill_all if time > $began + 5 && !grep { !/checkpointer/ } values %title;
		sleep 0.1;
	}
	$cluster->start_again;
}

1;
