# void: the leader dies while it commits a migration that no other node has. Chance seldom hits that moment.
#
# The clients of the workload "migrations" repeat one kind on the next leader. Nobody repeats the others.
package Torture::Nemesis::Void;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use Torture::Cluster;
use Torture::Workload::Migrations;

# These do no harm if they count after all. The first can be taken back, and the second needs a fresh copy.
my @ONCE = (
	'CREATE TABLE once_N (id int PRIMARY KEY); INSERT INTO once_N VALUES (1); GRANT SELECT ON migration TO PUBLIC',
	'CREATE VIEW once_N AS TABLE migration');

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
		my $is_repeated = rand() < 0.3;
		my $session = eval { migration_begin($leader, $is_repeated) } or return undef;

		commit_strand($leader, $session);
		$self->wait_for(2 * $group->LEASE_MS / 1000);
		$leader->start_again;
		return $is_repeated ? 'repeated' : 'not repeated';
	}, $leader);
}

sub migration_begin
{
	my ($cluster, $is_repeated) = @_;
	my $session = $cluster->session(3);

	$session->query('BEGIN');
	$session->value('SELECT replp2p.is_leader()') eq 't' or return undef;
	if ($is_repeated)
	{
		Torture::Workload::Migrations::migrate($session, Torture::Workload::Migrations::version_lock($session));
	}
	else
	{
		my $name = 'once_' . int rand 1e9;

		$session->query(Torture::Nemesis::one_of(@ONCE) =~ s/once_N/$name/gr);
	}
	return $session;
}

sub commit_strand
{
	my ($leader, $session) = @_;

	kill 'STOP', $leader->pids('capture');
	eval { $session->limit(1); $session->query('COMMIT') };
	$leader->kill_all;
}

1;
