# Commands that take long on another node hold up nothing else there.
#
# A function of a materialized view never returns on b. Neither changes of rows nor other long commands
# wait for it, and health() names it.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)');
my $pending = "FROM replp2p.schema_changes WHERE state NOT IN ('applied', 'ignored')";

$g->sql('b', q{ALTER ROLE postgres SET app.stuck = 'yes'});
$g->sql('a', <<'SQL');
CREATE FUNCTION stall() RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('app.stuck', true) = 'yes' THEN PERFORM pg_sleep(10000); END IF;
	IF current_setting('app.stuck', true) = 'fails' THEN RAISE 'stuck'; END IF;
	RETURN 1;
END $$;
CREATE MATERIALIZED VIEW stalled AS SELECT stall() AS x;
SQL
# At the very start of the refresh, GRANT would make it fail once, and health() would name that, too.
$g->eventually('b', "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'") or die;
$g->sql('a', 'GRANT SELECT ON stalled TO PUBLIC');
ok($g->eventually('b', "SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p schema' AND wait_event = 'PgSleep'"),
	'a function of a materialized view does not return on b');
$g->sql('a', 'INSERT INTO t VALUES (2, 2); CREATE MATERIALIZED VIEW good AS SELECT count(*) AS n FROM t');
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'rows do not wait for it');
ok($g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'good'}), 'nor does another materialized view');
is($g->sql('b', 'SELECT n FROM good'), 2, 'which is filled');

$g->sql('a', 'REFRESH MATERIALIZED VIEW stalled') foreach 1 .. 5;
$g->sync;
cmp_ok($g->sql('b', "SELECT count(*) $pending"), '<=', 2, 'one REFRESH is enough after many');
ok($g->eventually('b', "SELECT count(*) = 1 $pending AND state = 'running'"), 'the first one is still running');
$g->sql('b', q{UPDATE replp2p.schema_states SET since = since - interval '1 h' WHERE state = 'running'});
like($g->sql('b', q{SELECT detail FROM replp2p.health() WHERE check_name = 'schema' AND status = 'WARNING'}),
	qr/^a schema change of node "a" has been running for 01:.* by PID \d+: .*MATERIALIZED VIEW stalled/, 'health() names it');

# Nor does anybody wait for a plain index that calls functions of an ordinary role.
$g->ddl('CREATE ROLE ana');
$g->sql('a', <<'SQL');
GRANT CREATE ON SCHEMA public TO ana; SET ROLE ana;
CREATE TABLE hers (id int PRIMARY KEY, v int); INSERT INTO hers VALUES (1, 1);
CREATE FUNCTION stalls(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT public.stall() + $1';
CREATE INDEX hers_i ON hers (stalls(v));
RESET ROLE; INSERT INTO t VALUES (3, 3);
SQL
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM t'), 3, 'rows do not wait for an index that hangs');
ok($g->eventually('b', "SELECT count(*) = 2 $pending AND state = 'running'"), 'it is still being built');

# A node that joins by b gets what b does not have yet.
my $end = q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p schema'};
$g->sql('b', q{ALTER ROLE postgres SET app.stuck = 'fails'});
$g->sql('b', $end);
ok($g->eventually('b', "SELECT count(*) = 2 $pending AND error = 'stuck'"), 'both fail instead');
$g->add_cluster('c', conf => "replp2p.replicate_roles = off\n");
$g->sql('c', 'CREATE ROLE ana');
$g->join('c', 'b');
ok($g->eventually('c', "SELECT count(*) = 0 $pending"), 'a node joins, and completes what fails on its sponsor');
is($g->sql('c', q{SELECT (SELECT x FROM stalled), indisvalid FROM pg_index WHERE indexrelid = to_regclass('hers_i')}), '1|t', 'the view and the index');
$g->sql('a', 'DROP INDEX hers_i');
$g->sync;
$g->sql('b', q{ALTER ROLE postgres SET app.stuck = 'yes'});
$g->sql('b', $end);
my $hangs = "SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p schema' AND wait_event = 'PgSleep'";
ok($g->eventually('b', $hangs), 'the view hangs on b again');

# The name of the view can change meanwhile, and another one can get it.
$g->sql('a', 'ALTER MATERIALIZED VIEW stalled RENAME TO renamed; CREATE MATERIALIZED VIEW stalled AS SELECT 2 AS x');
$g->sync;
$g->sql('b', 'ALTER ROLE postgres RESET app.stuck');
$g->sql('b', $end);
ok($g->eventually('b', "SELECT count(*) = 0 $pending"), 'all views are filled when the function returns');
is($g->sql('b', 'SELECT r.x, s.x FROM renamed r, stalled s'), '1|2', 'each by its own query');

# The index of a partitioned table becomes valid when that of its partition is built.
$g->sql('a', $_) foreach 'CREATE TABLE parts (id int, PRIMARY KEY (id)) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT',
  'CREATE INDEX parts_i ON ONLY parts (id)', 'CREATE INDEX CONCURRENTLY part_i ON part (id)', 'ALTER INDEX parts_i ATTACH PARTITION part_i';
$g->sync;
ok($g->eventually('b', "SELECT count(*) = 0 $pending"), 'an index is attached when it is built');
is($g->sql('b', q{SELECT count(*) FROM pg_index WHERE NOT indisvalid}), 0, 'and then all are valid');

# A constraint waits for its index, and does not keep it from being built.
my $long = $g->client('b', '', 'psql', '-XAtqc', 'SELECT pg_sleep(1000)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'client backend' AND wait_event = 'PgSleep'}), 'a long query runs');
$g->sql('a', $_) foreach 'CREATE UNIQUE INDEX CONCURRENTLY t_u ON t (v)', 'ALTER TABLE t ADD CONSTRAINT t_unique UNIQUE USING INDEX t_u';
ok($g->eventually('b', "SELECT count(*) = 1 $pending AND state = 'blocked' AND error ^@ 'index \"t_u\" is not built yet'"), 'a constraint waits for its index');
ok($g->eventually('b', q{SELECT phase LIKE 'waiting%' FROM pg_stat_progress_create_index}), 'which is being built');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND wait_event = 'PgSleep'});
$long->{handle}->finish;
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE conname = 't_unique'}), 1, 'and is there when the query has ended');

# A view that hangs can be dropped, or its REFRESH skipped.
$g->sql('b', q{ALTER ROLE postgres SET app.stuck = 'yes'});
$g->sql('a', 'REFRESH MATERIALIZED VIEW renamed');
ok($g->eventually('b', $hangs), 'it hangs again');
$g->sql('b', "SELECT replp2p.skip_failed(id) $pending");
ok($g->eventually('b', "SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'replp2p schema'"), 'skip_failed() ends it');
$g->sql('a', 'REFRESH MATERIALIZED VIEW renamed');
ok($g->eventually('b', $hangs), 'it hangs a third time');
$g->sql('a', 'DROP MATERIALIZED VIEW renamed');
$g->sync;
ok($g->eventually('b', "SELECT count(*) = 0 $pending"), 'DROP ends it, too');

# A REFRESH replaces only the waiting ones that it makes needless.
$g->ddl(<<'SQL');
CREATE MATERIALIZED VIEW v AS TABLE t WITH NO DATA;
BEGIN; REFRESH MATERIALIZED VIEW v; ALTER MATERIALIZED VIEW v RENAME TO former;
CREATE MATERIALIZED VIEW v AS TABLE t WITH NO DATA; CREATE UNIQUE INDEX ON v (id);
REFRESH MATERIALIZED VIEW v; REFRESH MATERIALIZED VIEW CONCURRENTLY v; COMMIT
SQL
ok($g->eventually($_, "SELECT count(*) = 0 $pending"), "no command is left on $_") foreach qw(b c);
is($g->sql('b', 'SELECT count(*) FROM former'), 3, 'a view is refreshed although another one has its name now');
is($g->sql('b', 'SELECT count(*) FROM v'), 3, 'CONCURRENTLY does not replace the first REFRESH');

# A refresh that cannot read a table releases its view, which the same migration may need next.
my $migration = $g->node('b')->background_psql('postgres');
$migration->query_safe('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK t');
$g->sql('a', 'REFRESH MATERIALIZED VIEW CONCURRENTLY v');
ok($g->eventually('b', q{SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'replp2p schema' AND wait_event = 'virtualxid')
	AND NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'v'::regclass)}), 'a refresh waits for a migration without its lock');
$migration->quit;
ok($g->eventually('b', "SELECT count(*) = 0 $pending"), 'and runs afterwards');

$g->same_database('in the end');
done_testing();
