# The owner of a schema or of a type reads no rows of another role, and stops no node.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED . "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
SET ROLE mallory;
CREATE SCHEMA app; CREATE SCHEMA m;
CREATE TYPE span AS RANGE (subtype = text);
CREATE FUNCTION stop(span) RETURNS json LANGUAGE plpgsql AS $$BEGIN RAISE 'she has read %', $1; END$$;
CREATE CAST (span AS json) WITH FUNCTION stop;
CREATE FUNCTION passes(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n <> 1 OR pg_advisory_xact_lock_shared(7) IS NOT NULL; END';
CREATE TABLE gate (r regclass, n int, passed bool GENERATED ALWAYS AS (passes(n)) STORED); INSERT INTO gate VALUES (NULL, 1), (NULL, 2);
CREATE TABLE m.t (x text PRIMARY KEY); INSERT INTO m.t VALUES ('hers'); CREATE MATERIALIZED VIEW m.v AS SELECT 'hers' x;
RESET ROLE;
CREATE TABLE app.t (x text PRIMARY KEY); INSERT INTO app.t VALUES ('secret'); CREATE MATERIALIZED VIEW app.v AS SELECT 'secret' x;
CREATE TABLE shown (id int PRIMARY KEY, u int UNIQUE, s span, j json);
SQL
my $admin = $g->sql('a', 'SELECT current_user');
my $swap = 'BEGIN; ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app; ALTER SCHEMA x RENAME TO m';

# Let a join on a node wait at the table "gate" while some code runs.
sub during_join
{
	my ($name, $call, $code) = @_;
	my $holder = $g->node($name)->background_psql('postgres');

	$holder->query_safe('SELECT pg_advisory_lock(7)');
	$g->sql($name, $call);
	$g->eventually($name, q{SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted}) or die 'it does not wait';
	$code->();
	$holder->quit;
	$g->ready($name);
}

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, qq{INSERT INTO shown SELECT *, '[secret,z]', '"\\u0000"' FROM (VALUES (1, 1), (ascii('$_'), 2)) v}) foreach $g->names;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql('b', q{SELECT lost_row ->> 's', lost_row ->> 'j' FROM replp2p.conflicts UNION SELECT d.row ->> 's', d.row ->> 'j' FROM replp2p.displaced d}),
	'[secret,z]|"\u0000"', 'images of rows run no cast, and keep any json');

my $she = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);
my $oid = $she->query_safe(q{CREATE TEMP TABLE x (); SELECT 'x'::regclass::oid});
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql_as('mallory', 'b', 'CREATE TABLE "; Type: ACL; ; Schema: replp2p; " ()');
$g->lose_slot('a', "UPDATE gate SET r = $oid WHERE n = 2");
during_join('a', 'SELECT replp2p.rejoin()', sub { $she->query_safe('DISCARD TEMP') });
$she->quit;
is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE relation = 'gate'::regclass AND lost_row ->> 'n' = '2'}), 1,
	'rejoin() copes with a misleading name, and with a value whose text changes');

$g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE state = 'active'});
$g->sql('a', "SELECT replp2p.set_placement('m.t', nodes => '{a}')");
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die 'b keeps its replica';
like($g->sql_as($admin, 'b', "$swap; TABLE app.t"), qr/both the definition and the rows/, 'a shell is not read under an uncommitted name');
like($g->sql_as($admin, 'b', "TABLE m.t; $swap; COMMIT; TABLE app.t; $swap; COMMIT"), qr/hers\nhers/, 'nor under its former name');
$g->sync;
$g->ddl_alone('b', "$swap; COMMIT");
like($g->sql_as('mallory', 'b', 'TABLE app.t'), qr/has another owner/, 'nor under a name that it has only here');
$g->ddl_alone('b', "$swap; COMMIT");

$g->add_cluster('c');
during_join('c', sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')),
	sub { $g->sql('a', "$swap; COMMIT") });
$g->sql('a', 'SELECT replp2p.wait_for_replication()');
is($g->sql('c', 'SELECT * FROM app.v, m.v w'), 'hers|secret', 'a join gives each view its own rows');

done_testing();
