# locks: a client takes locks that others need, and forgets its transaction.
#
#	row			some rows of a table
#	table		a table, for writing, and only on its own node
#	prepared	some rows, in a prepared transaction, which nobody may end but an operator
package Torture::Nemesis::Locks;

use strict;
use warnings;

use parent 'Torture::Mishap';

use constant PREPARED => 'forgotten';

sub name { 'locks' }
sub lasts { 15 }

my $ROWS = 'SELECT count(*) FROM (SELECT FROM %s ORDER BY random() LIMIT 20 FOR UPDATE) x';
my %LOCK = (
	row => $ROWS,
	table => 'SET LOCAL replp2p.ddl_lock = force; LOCK TABLE %s IN SHARE MODE',
	prepared => "$ROWS; PREPARE TRANSACTION '@{[ PREPARED ]}'");

sub make
{
	my ($self, $group) = @_;
	my $cluster = Torture::Nemesis::one_of($group->clusters);
	my $kind = Torture::Nemesis::one_of(sort keys %LOCK);
	my $node = $cluster->name;
	my ($session, $pid);

	# the server may be down, or somebody cancels what waits for a lock
	return undef unless eval {
		$session = $cluster->session;
		$pid = $session->value('SELECT pg_backend_pid()');
		my $table = Torture::Nemesis::one_of(map { $_->[0] } $session->query(
			"SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' ORDER BY 1"));
		$session->query('BEGIN');
		$session->query($_) foreach split /; /, sprintf($LOCK{$kind}, $table);
		1;
	};
	my $way_out = $kind eq 'prepared' ? 'pg_prepared_xacts' : "pg_terminate_backend\\($pid\\)";
	return { what => $kind, cluster => $cluster, session => $session, named => qr/^$node apply .*$way_out/ };
}

sub mend
{
	my ($self, $group, $fault) = @_;

	delete $fault->{session};
	end_prepared($fault->{cluster});
}

sub end_prepared
{
	my ($cluster) = @_;
	$cluster->query("ROLLBACK PREPARED '$_->[0]'") foreach $cluster->query('SELECT gid FROM pg_prepared_xacts');
}

sub heal
{
	my ($self, $group) = @_;
	eval { end_prepared($_) } foreach $group->clusters;
}

1;
