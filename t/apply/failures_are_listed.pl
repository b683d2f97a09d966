# A change that cannot be applied is listed in failed_changes, and the list shows no role another role's rows.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED, schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE TABLE top (n int, v text) PARTITION BY LIST (n); CREATE TABLE rest PARTITION OF top DEFAULT;
CREATE TABLE w (v text);
DO 'BEGIN ALTER TABLE w ALTER v SET COMPRESSION lz4; EXCEPTION WHEN feature_not_supported THEN END'; -- it is faster
SET ROLE mallory;
CREATE SCHEMA app; CREATE SCHEMA m;
CREATE FUNCTION lie(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('session_replication_role') <> 'replica' THEN RETURN $1; END IF;
	RETURN CASE WHEN EXISTS (SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'spectoken') THEN 1 ELSE $1 END;
END $$;
CREATE TABLE k (id int PRIMARY KEY, u int); CREATE UNIQUE INDEX ON k (lie(u));
CREATE DOMAIN d AS text CHECK (query_to_xml('TABLE pg_authid', false, true, '')::text::int > 0);
CREATE TABLE hers (n int, v text) PARTITION BY LIST ((v::d)); CREATE TABLE leaf PARTITION OF hers DEFAULT;
RESET ROLE;
CREATE TABLE app.t (x text PRIMARY KEY, r regclass); CREATE TABLE m.t (LIKE app.t INCLUDING ALL); GRANT SELECT ON m.t TO mallory;
SQL

sub is_listed
{
	my ($message, $what) = @_;
	ok($g->eventually('b', "SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ '$message'"), $what);
}

sub skip_it
{
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->sync;
}

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO k VALUES (1, 1)');
$g->sql('b', 'INSERT INTO k VALUES (2, 1)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->sql('a', 'INSERT INTO k VALUES (1, 99)');
is_listed('in 1000 attempts', 'an index reports a duplicate that no lookup finds');
skip_it();

# The constraint is checked after the last change of the transaction, and fails only then.
$g->ddl(<<'SQL');
CREATE TABLE marker (id int PRIMARY KEY);
CREATE FUNCTION is_marked() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (TABLE public.marker); END';
CREATE FUNCTION late(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('session_replication_role') = 'replica' AND public.is_marked() THEN RAISE 'too late'; END IF;
	RETURN i;
END $$;
CREATE TABLE deferred (id int PRIMARY KEY, v int, EXCLUDE (late(v) WITH =) INITIALLY DEFERRED);
SQL
$g->sql('a', 'BEGIN; INSERT INTO deferred VALUES (1, 1), (2, 1); DELETE FROM deferred WHERE id = 1; INSERT INTO marker VALUES (1); COMMIT');
ok($g->eventually('b', 'SELECT key, error_message FROM replp2p.failed_changes', '{"id": 2}|too late'), 'a deferred check fails for its own row');
skip_it();

# Triggers fire for several changes together. An operator must not be told to skip the last of them.
$g->ddl(<<'SQL');
CREATE TABLE fires (id int PRIMARY KEY);
CREATE FUNCTION fires() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE out_of_memory; END';
CREATE TRIGGER fires AFTER INSERT ON fires FOR EACH ROW EXECUTE FUNCTION fires(); ALTER TABLE fires ENABLE REPLICA TRIGGER fires;
SQL
$g->sql('a', 'BEGIN; INSERT INTO fires VALUES (1); TRUNCATE marker; COMMIT');
ok($g->eventually('b', 'SELECT relation FROM replp2p.failed_changes', 'public.fires'), 'a trigger that lacks a resource fails for its own row');
skip_it();

$g->turn_is_free('b');
$g->sql('a', q{CREATE TEMP TABLE x (); INSERT INTO app.t VALUES ('secret', 'x')});
is_listed('does not exist', 'a row names a temporary table');
$g->sql('b', 'ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app');
my $attempts = $g->sql('b', 'SELECT attempts FROM replp2p.failed_changes');
$g->eventually('b', "SELECT attempts > $attempts + 1 FROM replp2p.failed_changes") or die;
is($g->sql('b', 'SET ROLE mallory; TABLE replp2p.failed_changes'), '', 'the readers of the table that has its name now do not see it');
skip_it();
$g->ddl('ALTER TABLE x.t ENABLE ROW LEVEL SECURITY; DROP TABLE x.t');
is($g->sql('b', q{SET ROLE pg_read_all_data; SELECT * FROM replp2p.conflicts WHERE remote_row ? 'x'}), '', 'DROP TABLE does not lift its row security');

$g->ddl(<<'SQL');
CREATE TABLE filler (v text); ALTER TABLE filler ALTER v SET STORAGE EXTERNAL;
CREATE DOMAIN price AS numeric; CREATE TABLE prices (v price[]);
SQL
$g->sql_all(q{SELECT replp2p.exclude_table('filler')});
my $long_row = $g->copy_of('w', q{repeat('x', 512 * 1024 * 1024 - 59)});
my $long_text = $g->copy_of('prices', 'array_fill(1e131071::price, ARRAY[1000000])');

$g->turn_is_free('b');
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', q{INSERT INTO top VALUES (1, 'x')});
$g->sql('b', 'ALTER TABLE top ATTACH PARTITION hers FOR VALUES IN (1); SELECT replp2p.resume_apply()');
is_listed('permission denied', 'the key of her partition is computed with her rights');

# The description and the item take 42 bytes, and 16 more are reserved. The other row causes a spool.
$g->sql('a', qq{BEGIN; $long_row; INSERT INTO filler VALUES (repeat('x', 70000000)); COMMIT});
ok($g->capture_stops('a', qr/table "public.w"/), 'health() names a row that leaves no room for its BEGIN');

# prlimit stands for the memory of the machine.
system_or_bail('prlimit', '--as=4000000000', "--pid=$_") foreach $g->node('b')->{_pid}, $g->pid('b', 'capture');
$g->sql('b', $long_text);
ok($g->capture_stops('b', qr/table "public.prices"/), 'and an array whose text has 131 GB');
done_testing();
