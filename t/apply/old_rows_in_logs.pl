# Apply reads old changes in the logs again at each start. They stop no worker, and reach no code of another
# role, whatever has become of their tables and types.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $conf = "replp2p.change_timeout = 1000\n";
my $g = Replp2p->group([ 'a', 'b' ], conf => $conf, schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE TABLE other (id serial PRIMARY KEY); CREATE TABLE counted (id int PRIMARY KEY, n numeric NOT NULL);
CREATE TYPE one AS (x text);
SET ROLE mallory;
CREATE SCHEMA app; CREATE SCHEMA m; CREATE UNLOGGED TABLE loot (x text);
CREATE FUNCTION keep(text) RETURNS bool LANGUAGE sql AS 'INSERT INTO public.loot VALUES ($1) RETURNING true';
CREATE DOMAIN kept AS text CHECK (keep(VALUE)); CREATE TYPE hers AS (x kept); CREATE TABLE m.t (k hers PRIMARY KEY);
CREATE TABLE named (r regclass PRIMARY KEY); CREATE TABLE gone ();
CREATE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
CREATE DOMAIN d AS int CHECK (f()); CREATE TABLE listed (id d[] PRIMARY KEY);
RESET ROLE;
CREATE TABLE app.t (k one PRIMARY KEY);
SQL

sub apply_starts
{
	$_->restart foreach $g->nodes;
	$g->sql_all('INSERT INTO other DEFAULT VALUES');
	$g->sync;
	$g->same('other', "apply starts after $_[0]");
}

$g->sql('a', q{INSERT INTO app.t VALUES ('(secret)'); DELETE FROM app.t});
$g->ddl('ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app');
$g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.table_changes') foreach $g->names;
$g->add_cluster('c', conf => $conf);
$g->join('c', 'a');
apply_starts('another table has got the name');
is($g->sql($_, 'TABLE loot'), '', "its domain sees no old key on $_") foreach $g->names;

$g->ddl(q{INSERT INTO listed VALUES ('{1}'); DELETE FROM listed});
$g->ddl(q{CREATE OR REPLACE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE out_of_memory; END'});
apply_starts('the condition of a key has begun to fail');
is($g->sql('b', 'TABLE replp2p.doubted_tables'), '', 'the key is read without it');

$g->ddl('SET ROLE mallory; CREATE DOMAIN e AS text; CREATE TABLE converted (id varchar PRIMARY KEY); INSERT INTO converted VALUES (1); DELETE FROM converted');
$g->ddl_alone($_, 'ALTER TABLE converted ALTER id TYPE e; ALTER DOMAIN e ADD CHECK (f())') foreach $g->names;
foreach my $body ('RETURN false', 'PERFORM pg_sleep(100)', 'RAISE out_of_memory')
{
	$g->ddl("CREATE OR REPLACE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN $body; END'");
	apply_starts("the conversion of a key has become $body");
}
ok($g->eventually('b', 'SELECT relation::regclass FROM replp2p.doubted_tables', 'converted'), 'a transient error makes the table unverified');

$g->ddl(q{INSERT INTO named VALUES ('gone'); DELETE FROM named});
$g->ddl('DROP TABLE gone');
apply_starts('a key has become invalid');

$g->ddl(q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->ddl('INSERT INTO counted VALUES (1, 9e131071)');
$g->change_alone($_, 'counted', 'UPDATE counted SET n = 0') foreach 'b', 'c';    # with the writer's old value, they would compute no delta
$g->sql('a', 'UPDATE counted SET n = -n');
foreach my $name ('b', 'c')
{
	ok($g->eventually($name, q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'overflows'}), "a delta overflows on $name");
	$g->sql($name, 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
}
apply_starts('that change was skipped');

$g->ddl('CREATE TABLE sums (id int PRIMARY KEY, x int, y int); INSERT INTO sums VALUES (1, 0, 0); DELETE FROM sums');
$g->sql('a', 'BEGIN;' . 'ALTER TABLE sums ALTER x TYPE int USING x + y; ALTER TABLE sums ALTER y TYPE int USING x + y;' x 25 . 'COMMIT');
apply_starts('many conversions that read each other');

$g->ddl(q{CREATE OR REPLACE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
	CREATE TABLE claims (id d[] PRIMARY KEY, u int, x varchar(5), twice int GENERATED ALWAYS AS (2 * u) STORED UNIQUE)});
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "INSERT INTO claims VALUES (ARRAY[ascii('$_')], 1)") foreach 'a', 'b';
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql('a', q{SELECT d.row ->> 'twice' FROM replp2p.displaced d}), 2, 'a displaced row shows its generated column');
$g->sql('a', q{ALTER TABLE claims ALTER x TYPE text; CREATE OR REPLACE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN false; END'});
apply_starts('the key of a displaced row has become invalid');
done_testing();
