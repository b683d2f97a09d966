# A name gets another meaning while a statement waits. The statement still uses the object that was checked.
use strict;
use warnings;
use IPC::Run;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'admin'); GRANT INSERT ON t TO mallory;
SET ROLE mallory;
CREATE SCHEMA m; CREATE TYPE e AS ENUM ('x'); CREATE SEQUENCE loot CYCLE;
CREATE DOMAIN evil AS e CHECK (query_to_xml($$SELECT setval('public.loot', count(*)) FROM pg_authid$$, true, true, '') IS NOT NULL);
CREATE TABLE m.t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE m.sub PARTITION OF m.t DEFAULT PARTITION BY LIST (id);
RESET ROLE;
CREATE TABLE m.parent (k e PRIMARY KEY); CREATE TABLE m.child (k e PRIMARY KEY REFERENCES m.parent);
INSERT INTO m.parent VALUES ('x'); INSERT INTO m.child VALUES ('x');
SQL
my $node = $g->node('b');

# Let a script wait for a transaction of hers.
sub race
{
	my ($hers, $script) = @_;
	my $she = $node->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);

	$she->query_safe("BEGIN; $hers");
	my $client = IPC::Run::start([ 'psql', '-X', '-d', $node->connstr('postgres') ], \$script, '>&', \my $output);
	$client->pump_nb while length $script;
	$g->eventually('b', 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted') or die 'it does not wait';
	$she->query('COMMIT');
	$she->quit;
	$client->finish;
	$g->sync;
}

race('ALTER TYPE e RENAME TO old; ALTER DOMAIN evil RENAME TO e; ALTER SCHEMA m OWNER TO mallory', "SELECT * FROM replp2p.fk_violations();\n");
is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'fk_violations() does not check her domain');

$g->sql('a', "SELECT replp2p.set_placement('t', nodes => '{a}')");
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die 'b keeps its replica';
$g->ddl('DROP TABLE m.child, m.parent');
race('ALTER SCHEMA m RENAME TO x; LOCK x.sub', "SET ROLE mallory; SET search_path = m, public; COPY t FROM STDIN;\n1\tmallory\n");
is($g->sql('a', 'SELECT v FROM t'), 'admin', 'COPY does not overwrite a row of a shell');

# The index of the first key drops the second key. The index of that one changes a type between two batches.
like($g->sql_as('mallory', 'b', <<'SQL'), qr/0 orphans/, 'fk_violations() survives a new type of a column');
CREATE TEMP TABLE p0 (k int PRIMARY KEY); CREATE TEMP TABLE c0 (k int REFERENCES p0);
CREATE TEMP TABLE p (k old PRIMARY KEY); CREATE TEMP TABLE c (i int, k old CONSTRAINT fk REFERENCES p) PARTITION BY LIST (i);
CREATE TEMP TABLE c1 PARTITION OF c DEFAULT;
INSERT INTO p VALUES ('x'); INSERT INTO c SELECT 1, 'x' FROM generate_series(1, 1500);
CREATE FUNCTION pg_temp.run(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN
	IF current_setting('my.go', true) = 'on' AND pg_partition_root('pg_temp.c1') IS NOT NULL THEN EXECUTE $1; END IF; RETURN true; END$$;
CREATE FUNCTION pg_temp.folded(text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.run($1); END';
CREATE INDEX ON c0 (k) WHERE pg_temp.folded('ALTER TABLE pg_temp.c DROP CONSTRAINT IF EXISTS fk');
CREATE INDEX ON p (k) WHERE pg_temp.folded('ALTER TABLE pg_temp.c DETACH PARTITION pg_temp.c1; ALTER TABLE pg_temp.c ALTER k TYPE text');
SET my.go = on;
SELECT count(*) || ' orphans' FROM replp2p.fk_violations();
SQL

$g->ddl(q{CREATE TABLE x.placed (id int PRIMARY KEY, k old); CREATE TABLE retyped (id int PRIMARY KEY, v text)});
$g->sql('a', "INSERT INTO x.placed VALUES (1); SELECT replp2p.set_placement('x.placed', nodes => '{a}')");
$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables') or die 'b keeps its replica';
race('ALTER TYPE old RENAME TO older; ALTER DOMAIN e RENAME TO old; ALTER SCHEMA x OWNER TO mallory',
	"ALTER TABLE x.placed ADD CHECK (coalesce(k, 'x') IS NOT NULL);\n");
is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'the check of a shell gives her domain no right');

# Let a change the schema while b writes a row.
sub late_row
{
	my ($row, $commands) = @_;

	$g->sql('b', 'SELECT replp2p.pause_apply()');
	$g->sql('a', "SET replp2p.ddl_lock = off; $commands");
	$g->sql('b', "INSERT INTO $row; SELECT replp2p.resume_apply()");
}

$g->ddl('CREATE TABLE parted (id int PRIMARY KEY, t bigint) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF parted DEFAULT');
late_row('parted VALUES (1, 7)', 'CREATE TABLE one PARTITION OF parted FOR VALUES IN (1)');
$g->sync;
is($g->sql('b', 'TABLE one'), '1|7', 'a column does not hide the row that moves to a new partition');

late_row(q{retyped VALUES (1, 'a')}, q{ALTER TABLE retyped ALTER v TYPE older USING CASE WHEN v = 'a' THEN 'x'::older END;
	ALTER TYPE older RENAME TO oldest; ALTER DOMAIN old RENAME TO older});
$g->eventually('a', 'SELECT EXISTS (TABLE retyped) OR EXISTS (TABLE replp2p.failed_changes)');
is($g->sql('a', 'SELECT last_value FROM loot'), 1, 'USING for a late row gives her domain no right');

done_testing();
