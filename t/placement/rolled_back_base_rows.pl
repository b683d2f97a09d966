# A cursor on a shell does not use the ctid of a base row that was stored later, and then rolled back.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE writer LOGIN;
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT i, 'committed' FROM generate_series(1, 1000) i;
CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO u TABLE t;
GRANT SELECT, UPDATE ON t, u TO writer;
SQL
$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{b}')") for qw(t u);
$g->eventually('a', 'SELECT count(*) = 2 FROM replp2p.aside_tables WHERE emptied') or die;
my $dsn = $g->node('a')->connstr('postgres');

# The VACUUM stands for autovacuum.
sub after_rollback
{
	my ($table, $query, $other) = @_;
	return $g->sql_as('writer', 'a', <<"SQL");
BEGIN;
DECLARE locker CURSOR FOR SELECT * FROM $table FOR UPDATE;
DECLARE c CURSOR FOR $query;
SAVEPOINT s; MOVE ALL locker; FETCH c; ROLLBACK TO s;
\\! psql -X "$dsn" -c "VACUUM (TRUNCATE false) $table" -c "$other"
MOVE 400 c; FETCH 3 c;
ROLLBACK; SELECT 'alive';
SQL
}
unlike(after_rollback('t', 'TABLE t', q{BEGIN; INSERT INTO t SELECT i, 'secret' FROM generate_series(2001, 4000) i; ROLLBACK}),
	qr/secret/, 'she reads no row that was never committed');
my $out = after_rollback('u', 'SELECT * FROM u ORDER BY id::text FOR UPDATE', 'SELECT');
like($out, qr/alive/, 'the server survives');
unlike($out, qr/XX00|invisible tuple|status of transaction/, 'no vacuumed slot is locked');
note $out;
done_testing();
