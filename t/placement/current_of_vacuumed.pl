# WHERE CURRENT OF on a shell does not crash if the base row of the cursor was rolled back and vacuumed.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE writer LOGIN;
CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1); GRANT SELECT, UPDATE ON t TO writer;
SQL
$g->sql('a', "SELECT replp2p.set_placement('t', nodes => '{b}')");
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;
my $node = $g->node('a');
my $dsn = $node->connstr('postgres');

# The VACUUM stands for autovacuum.
my (undef, $out, $error) = $node->psql('postgres', <<"SQL", on_error_stop => 0, extra_params => [ '-U', 'writer' ]);
BEGIN;
DECLARE c CURSOR FOR SELECT * FROM (SELECT * FROM t FOR UPDATE) s ORDER BY v;
SAVEPOINT s; FETCH c; ROLLBACK TO s;
\\! psql -X "$dsn" -c "VACUUM (TRUNCATE false) t"
UPDATE t SET v = 2 WHERE CURRENT OF c;
ROLLBACK; SELECT 'alive';
SQL
like($out, qr/VACUUM/, 'the shell is vacuumed');
like($error, qr/is no longer known/, 'the update is refused');
like($out, qr/alive/, 'the server survives') or diag $error;
done_testing();
