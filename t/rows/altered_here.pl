# A row arrives at a node where its table is being altered, or has another shape.
#   - Apply waits for the lock of a session that alters the table. Then it stores the row as the
#     table is now, whatever was altered, and nothing crashes.
#   - A NULL for a column that is NOT NULL only on this node is never stored, because the server
#     relies on the constraint. The change fails with a clear error, in whatever way the row would
#     get into the table.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# Also the owner of a table is altered on b alone.
my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.allow_different_owners = on\n");

# Let a session on b alter table t while apply waits for its lock. Row 2 arrives at that time.
sub altered_meanwhile
{
	my ($what, $alter, $row) = @_;

	$g->ddl_alone($_, 'DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, v text)') foreach $g->names;
	$g->sql('a', "INSERT INTO t VALUES (1, 'a')");
	$g->sync;
	my $session = $g->psql('b', <<"SQL");
SET replp2p.replicate_ddl = off;
BEGIN;
$alter;
DO \$\$ BEGIN
	WHILE NOT EXISTS (SELECT FROM pg_locks l JOIN pg_stat_activity USING (pid)
		WHERE NOT l.granted AND backend_type = 'replp2p apply') LOOP
		PERFORM pg_sleep(0.01), pg_stat_clear_snapshot();
	END LOOP;
END \$\$;
COMMIT;
SQL
	$g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND granted AND locktype = 'relation'");
	$g->sql('a', "INSERT INTO t VALUES (2, 'b')");
	is($g->succeeded($session), 1, "$what: the session that alters the table ends");
	$g->sync;
	is($g->sql('b', "SELECT to_jsonb(t) FROM t WHERE id = 2"), $row, "$what: the row is right");
}

my $started = $g->sql('b', 'SELECT pg_postmaster_start_time()');
my $log = -s $g->node('b')->logfile;
altered_meanwhile('a column more', 'ALTER TABLE t ADD c text', '{"c": null, "v": "b", "id": 2}');
altered_meanwhile('a column with a default', 'ALTER TABLE t ADD n int NOT NULL DEFAULT 7',
	'{"n": 7, "v": "b", "id": 2}');
altered_meanwhile('a column of another place', 'ALTER TABLE t DROP v, ADD n int DEFAULT 7, ADD v text',
	'{"n": 7, "v": "b", "id": 2}');
altered_meanwhile('a column of another type', 'ALTER TABLE t DROP v, ADD v name', '{"v": "b", "id": 2}');
altered_meanwhile('another key index', 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD c int, ADD PRIMARY KEY (id)',
	'{"c": null, "v": "b", "id": 2}');
altered_meanwhile('another table', 'DROP TABLE t; CREATE TABLE t (v text, id int PRIMARY KEY)',
	'{"v": "b", "id": 2}');
altered_meanwhile('another owner', 'CREATE ROLE other; ALTER TABLE t OWNER TO other; GRANT ALL ON SCHEMA public TO other',
	'{"v": "b", "id": 2}');
unlike(slurp_file($g->node('b')->logfile, $log), qr/was terminated by signal/, 'no process has crashed');

# Rows that a table allows on a but not on b.
$g->ddl(<<'SQL');
CREATE TABLE keyed (id int PRIMARY KEY, v text, w text);
CREATE TABLE keyless (v text);
CREATE TABLE generated (id int PRIMARY KEY, v text, w text GENERATED ALWAYS AS (v || '!') STORED);
CREATE TABLE counted (id int PRIMARY KEY, v text, n int NOT NULL DEFAULT 0);
SQL
$g->sql('a', "SELECT replp2p.set_column_merge('counted', 'n', 'counter')");
$g->sync;
$g->sql('a', "INSERT INTO keyed VALUES (1, 'a', 'a')");
$g->sync;

sub refused
{
	my ($what, $table, $column, $write) = @_;

	$g->ddl_alone('b', "ALTER TABLE $table ALTER $column SET NOT NULL");
	$g->sql('a', $write);
	ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), "$what: the change fails");
	is($g->sql('b', 'SELECT sqlstate, error_message FROM replp2p.failed_changes'),
		"23502|null value in column \"$column\" of table \"public.$table\" violates its not-null constraint on this node",
		"$what: and says why");
	is($g->sql('b', "SELECT count(*) FROM $table WHERE $column || '' IS NULL"), 0, "$what: no NULL is stored");
	$g->ddl_alone('b', "ALTER TABLE $table ALTER $column DROP NOT NULL");
	$g->sync;
	$g->same($table, "$what: applied once the column allows it");
	$g->sql('a', "DELETE FROM $table WHERE $column IS NULL") if $table eq 'keyed';
	$g->sync;
}

refused('an insert', 'keyed', 'v', 'INSERT INTO keyed VALUES (2)');
refused('an update', 'keyed', 'v', 'UPDATE keyed SET v = NULL WHERE id = 1');
refused('many inserts', 'keyed', 'w', "INSERT INTO keyed SELECT i, 'v', nullif(i, 150)::text FROM generate_series(101, 200) i");
refused('a table without a key', 'keyless', 'v', 'INSERT INTO keyless VALUES (NULL)');
refused('a generated column', 'generated', 'w', 'INSERT INTO generated VALUES (1)');
refused('a table with a merge', 'counted', 'v', 'INSERT INTO counted VALUES (1)');

# If a key has no row here, apply reserves it with a row that has only the key. The server must be
# able to read that row.
$g->ddl('CREATE TABLE strict (id int PRIMARY KEY, v text NOT NULL, n numeric NOT NULL, k int NOT NULL, x "char" NOT NULL); ' .
	'ALTER TABLE strict REPLICA IDENTITY FULL');
$g->sync;
$g->sql('a', "INSERT INTO strict VALUES (1, 'v', 1, 1, 'x')");
$g->sync;
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'UPDATE strict SET n = 2');
$g->sql('b', 'DELETE FROM strict');
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sync;
$g->same('strict', 'a key without a row');
is($g->sql('b', 'SELECT pg_postmaster_start_time()'), $started, 'the server has run all the time');

done_testing();
