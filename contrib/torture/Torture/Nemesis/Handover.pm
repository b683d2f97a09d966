# handover: a planned change of the leader, by set_leader() on any node, or by a clean restart of its server.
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

	if (rand() < 0.3)
	{
		Torture::Cluster::locked(sub { restart($leader) }, $leader);
		return 'restart';
	}
	# the nemesis "mode" must know whether there is a leader
	return undef if $group->only_writer;
	return eval { $group->set_leader($next) } ? 'moved' : 'refused';
}

# The postmaster of PostgreSQL 15 can wait for its checkpointer forever, if it is told to stop while it
# recovers from a crash. So these two are killed after some seconds. Any other process that stays is a finding.
sub restart
{
	my ($cluster) = @_;
	my $postmaster = $cluster->postmaster // return;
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
