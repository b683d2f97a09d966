# lag: the leader dies while all other nodes store commits that they have not applied. The next leader
# must apply them before its clients write.
package Torture::Nemesis::Lag;

use strict;
use warnings;

use parent 'Torture::Nemesis::Pause';

use Torture::Cluster;

sub name { 'lag' }
sub rest { 12 }

sub fault
{
	my ($self, $group) = @_;
	my $leader = $group->next_leader or return undef;

	return Torture::Cluster::locked(sub {
		my @workers = map { $_->pids('apply') } grep { $_ != $leader } $group->clusters;

		kill 'STOP', @workers;
		$self->wait_for(0.2 + rand(1));
		$leader->kill_all;
		$self->wait_for((2 + rand(1)) * $group->LEASE_MS / 1000);
		kill 'CONT', @workers;
		$leader->start_again;
		return 'all followers';
	}, $leader);
}

1;
