# locks, with a leader: a client takes locks, and forgets its transaction. The leader must still move, and
# all nodes must catch up.
#
#	row, table	on the leader, whose other clients wait until another node leads
#	reader		all tables of another node, which cannot apply a migration then. That node shall lead next
#	prepared	the leader must refuse to prepare the transaction
package Torture::Nemesis::LeaderLocks;

use strict;
use warnings;

use parent 'Torture::Mishap';

sub name { 'locks' }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of(qw(row table reader reader prepared));
	my $leader = $group->next_leader or return undef;
	my $next = Torture::Nemesis::one_of(grep { $_ != $leader } $group->clusters);
	my $blocker = $kind eq 'reader' ? $next : $leader;
	my $session = eval { locks_take($blocker, $kind) } or return undef;

	$self->log($group, "$kind on " . $blocker->name);
	if ($kind eq 'prepared')
	{
		die "a leader has prepared a transaction\n" if eval { $session->query(q{PREPARE TRANSACTION 'forgotten'}); 1 };
		return $kind;
	}
	$self->wait_for(1 + rand($kind eq 'reader' ? 8 : 3));
	$self->insist($group, 'move the leader', sub { $group->set_leader($next->name) });
	$self->insist($group, 'let all catch up', sub { $group->sync(2) });
	return $kind;
}

sub locks_take
{
	my ($cluster, $kind) = @_;
	my $session = $cluster->session(3);
	my @tables = map { @$_ } $session->query(q{SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1});
	my $table = Torture::Nemesis::one_of(@tables);

	$session->query('BEGIN');
	$session->query(
		  $kind eq 'reader' ? join('; ', map { "TABLE $_ LIMIT 1" } @tables)
		: $kind eq 'table' ? "LOCK TABLE $table IN SHARE MODE"
		: "SELECT 1 FROM $table ORDER BY random() LIMIT 20 FOR UPDATE");
	return $session;
}

1;
