# void: the leader dies while it commits a migration that no other node has. Chance seldom hits that moment.
#
# The clients of the workload "migrations" repeat the migration on the next leader.
package Torture::Nemesis::Void;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use Torture::Cluster;
use Torture::Workload::Migrations;

sub name { 'void' }
sub rest { 15 }
sub lacking { return $_[1]{schema} =~ /TABLE migration\b/ ? undef : 'needs the workload migrations' }

sub fault
{
	my ($self, $group) = @_;
	my $leader = $group->next_leader or return undef;

	# while the mode is switched off, this would be a second writer
	return undef if ($group->only_writer // $leader->name) ne $leader->name;
	return Torture::Cluster::locked(sub {
		my $session = eval { migration_begin($leader) } or return undef;

		kill 'STOP', $leader->pids('capture');
		eval { $session->limit(1); $session->query('COMMIT') };
		$leader->kill_all;
		$self->wait_for(2 * $group->LEASE_MS / 1000);
		$leader->start_again;
		return 'migration';
	}, $leader);
}

sub migration_begin
{
	my ($cluster) = @_;
	my $session = $cluster->session(3);

	$session->query('BEGIN');
	$session->value('SELECT replp2p.is_leader()') eq 't' or return undef;
	Torture::Workload::Migrations::migrate($session, Torture::Workload::Migrations::version_lock($session));
	return $session;
}

1;
