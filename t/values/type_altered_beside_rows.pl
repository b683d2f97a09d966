# ALTER TYPE changes the text of values. A row in the old form is never taken for one in the new form.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TYPE state AS ENUM ('denied', 'approved'); CREATE TYPE pair AS (x int);
CREATE TABLE requests (id int PRIMARY KEY, s state, p pair[]);
SQL
my $swap = q{ALTER TYPE state RENAME VALUE 'denied' TO 'z'; ALTER TYPE state RENAME VALUE 'approved' TO 'denied';
	ALTER TYPE state RENAME VALUE 'z' TO 'approved'};

my $writer = $g->node('a')->background_psql('postgres');
my $id = 0;
foreach my $command ($swap, 'ALTER TYPE pair ADD ATTRIBUTE y int')
{
	$writer->query_safe(sprintf(q{BEGIN; INSERT INTO requests VALUES (%d, 'denied', '{(1)}')}, ++$id));
	my $migration = $g->psql('a', "BEGIN; $command; COMMIT;\n");
	$g->eventually('a', qq{SELECT count(*) = $id OR EXISTS (SELECT FROM pg_locks WHERE relation = 'requests'::regclass AND NOT granted)
		FROM (SELECT DISTINCT xid FROM replp2p.schema_log WHERE command ~ '^ALTER TYPE') l}) or die;
	$writer->query_safe('COMMIT');
	$g->succeeded($migration);
	$g->sync;
	is($g->sql('b', 'TABLE requests ORDER BY id'), $g->sql('a', 'TABLE requests ORDER BY id'), "a transaction that has written row $id is open during the command");
}
$writer->quit;

$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.table_changes') or die 'the rows do not become stable';
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', "BEGIN; $swap; COMMIT");
my $repair = $g->psql('a', "SELECT replp2p.sync_table('requests', 'b');\n");
$g->eventually('a', 'SELECT bytes_received > 0 FROM replp2p.stat_repair') or die 'the repair gets no rows';
$g->sql('b', 'SELECT replp2p.resume_apply()');
ok($g->succeeded($repair), 'a repair from a node that lacks the command succeeds');
is($g->sql('a', 'SELECT rows_written FROM replp2p.stat_repair'), 0, 'and takes none of its rows');
$g->sync;
$g->same('requests');
done_testing();
