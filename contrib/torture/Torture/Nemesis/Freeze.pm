# freeze: SIGSTOP of all processes of a server, for one to four leases, as when a virtual machine is suspended.
# Its clients continue first, before a worker can notice that the lease has ended.
package Torture::Nemesis::Freeze;

use strict;
use warnings;

use parent 'Torture::Nemesis::Pause';

use Torture::Cluster;

sub name { 'freeze' }
sub rest { 6 }

sub fault
{
	my ($self, $group) = @_;
	my $leader = rand() < 0.7 && $group->leader;
	my $cluster = $leader || Torture::Nemesis::one_of($group->clusters);

	return Torture::Cluster::locked(sub {
		kill 'STOP', $cluster->postmaster // return undef;
		kill 'STOP', keys %{ { $cluster->processes } };
		$self->wait_for((1 + rand(3)) * $group->LEASE_MS / 1000);
		kill 'CONT', $cluster->pids('client');
		$self->wait_for(rand(0.4));
		kill 'CONT', keys %{ { $cluster->processes } };
		return $leader ? 'leader' : 'any node';
	}, $cluster);
}

1;
