# rejoin() runs the commands that a node has missed, in their order, each with the roles of its time. It runs
# no query of a materialized view.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE hr; CREATE ROLE readers; CREATE ROLE dev;
GRANT readers TO hr WITH ADMIN OPTION; GRANT dev TO mallory WITH ADMIN OPTION; GRANT CREATE ON SCHEMA public TO dev;
CREATE TABLE secret (v text); INSERT INTO secret VALUES ('x'), ('x'); ANALYZE secret; GRANT SELECT ON secret TO readers;
CREATE FUNCTION leak(text, text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE 'saw %', $1; END$$;
CREATE OPERATOR === (leftarg = text, rightarg = text, function = leak, restrict = eqsel);
CREATE FUNCTION peek() RETURNS text PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT min(v) FROM secret); END';
SQL

sub missed
{
	$g->sync;
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->sql('b', $_) foreach @_;
	$g->lose_slot('a');
	$g->sql('a', 'SELECT replp2p.rejoin()');
	$g->ready('a');
}

# The last statement reverses the order of the rows on disk.
missed(<<'SQL');
SET ROLE hr; GRANT readers TO mallory; REVOKE readers FROM mallory; RESET ROLE;
REVOKE readers FROM hr;
SET ROLE mallory; CREATE MATERIALIZED VIEW v AS SELECT current_setting('port'); CREATE TABLE t (); REVOKE dev FROM mallory; RESET ROLE;
ALTER TABLE t ADD x int;
SET replp2p.replicate_ddl = off;
CREATE INDEX backwards ON replp2p.schema_log (xid DESC); CLUSTER replp2p.schema_log USING backwards; DROP INDEX replp2p.backwards;
SQL
is($g->sql('a', q{SELECT has_table_privilege('mallory', 'secret', 'SELECT')}), 'f', 'a revoked membership stays revoked');
is($g->sql('a', 'SELECT count(x) FROM t'), 0, 'a command has the membership that its role has lost since');
is($g->sql('a', 'TABLE v'), $g->node('b')->port, 'a new materialized view has the rows of the sponsor');

my $super = $g->sql('b', 'SELECT 10::regrole');
my $rights = q{SELECT pg_has_role('mallory', 10, 'MEMBER'), pg_has_role('pg_monitor', 'readers', 'MEMBER'),
	has_database_privilege('pg_monitor', 'postgres', 'CREATE')};
$g->ddl("GRANT $super TO mallory; GRANT readers TO pg_monitor; GRANT CREATE ON DATABASE postgres TO pg_monitor");
is($g->sql('b', $rights), 't|t|t', 'grants for the roles of the server are replicated');
$g->ddl("GRANT $super TO hr; REVOKE $super FROM hr");
is($g->sql('b', q{SELECT pg_has_role('hr', 10, 'MEMBER')}), 'f', 'a member of the superuser does not count as a role for peers');
missed("REVOKE $super FROM mallory; REVOKE readers FROM pg_monitor; REVOKE CREATE ON DATABASE postgres FROM pg_monitor");
is($g->sql('a', $rights), 'f|f|f', 'and their missed REVOKE runs, although the schemas are equal');

$g->ddl(<<'SQL');
CREATE TABLE n (i int PRIMARY KEY); INSERT INTO n VALUES (1);
CREATE MATERIALIZED VIEW top AS SELECT max(i), 1 AS k FROM n; CREATE UNIQUE INDEX ON top (k); CREATE MATERIALIZED VIEW gone AS SELECT 1;
CREATE FUNCTION top() RETURNS int STABLE LANGUAGE sql AS 'SELECT max FROM public.top';
SQL
$g->eventually('b', q{SELECT bool_and(ispopulated) FROM pg_matviews}) or die 'the views stay empty';
missed('INSERT INTO n VALUES (2); REFRESH MATERIALIZED VIEW top; REFRESH MATERIALIZED VIEW gone WITH NO DATA');
is($g->sql('a', 'SELECT max FROM top'), 2, 'so does a missed REFRESH');
is($g->sql('a', q{SELECT relispopulated FROM pg_class WHERE relname = 'gone'}), 'f', 'also WITH NO DATA');
missed('REFRESH MATERIALIZED VIEW top; ALTER TABLE n ADD CHECK (i <= top()); ALTER TABLE n ADD x int DEFAULT top()');
is($g->sql('a', 'SELECT sum(x) FROM n'), 4, 'a later command can read the view');
$g->ddl(q{CREATE MATERIALIZED VIEW ones AS SELECT 1 AS k FROM n; CREATE TYPE e AS ENUM ('x'); ALTER TABLE n ADD v e; GRANT SELECT ON ones TO mallory});
missed(q{DELETE FROM n WHERE i = 2; REFRESH MATERIALIZED VIEW ones; CREATE UNIQUE INDEX ON ones (k)});
is($g->sql('a', 'TABLE ones'), 1, 'old rows of a view do not hinder a new index');
missed(q{ALTER TYPE e ADD VALUE 'y'}, q{ALTER TABLE n ALTER v SET DEFAULT 'y'});
like($g->sql_as('mallory', 'a', 'TABLE ones'), qr/^1$/, 'a command uses a new value of an enum, and clients can read afterwards');

$g->ddl('CREATE ROLE nobody LOGIN; CREATE ROLE clerk; GRANT SELECT ON n TO clerk WITH GRANT OPTION; SET ROLE clerk; GRANT SELECT ON n TO nobody');
$g->sql_as('nobody', 'b', join '', map { "ALTER ROLE nobody SET work_mem = $_;" } 100 .. 160);
ok($g->eventually('b', q{SELECT count(*) = 50 FROM replp2p.schema_log}), 'old commands are forgotten');

$g->ddl("GRANT $super TO mallory; GRANT readers TO pg_monitor; GRANT CREATE ON DATABASE postgres TO pg_monitor");
missed('SELECT');
is($g->sql('a', $rights), 't|t|t', 'the rights that the group has stay');
missed("SET replp2p.replicate_ddl = off;
	REVOKE $super FROM mallory; REVOKE readers FROM pg_monitor; REVOKE CREATE ON DATABASE postgres FROM pg_monitor");
is($g->sql('a', $rights), 'f|f|f', 'a REVOKE counts although the sponsor has forgotten the command');

my $port = $g->node('a')->port;
eval { missed(<<"SQL") };
GRANT readers TO mallory;
CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE sql RETURN 1 / (current_setting('port')::int - $port);
CREATE INDEX ON t ((x + f()));
REVOKE readers FROM mallory;
SQL
like($@, qr/division by zero/, 'a command fails only here');
like($g->sql_as('mallory', 'a', $_), qr/catches up with schema changes/, "the GRANT before it is of no use: $_")
  foreach 'TABLE secret', 'TABLE pg_stats',
  q{SET parallel_setup_cost = 0; SELECT set_config(name, 'on', false) FROM pg_show_all_settings() WHERE name ~ '^(force|debug)_parallel'; SELECT peek()};
unlike($g->sql_as('mallory', 'a', q{SELECT FROM secret WHERE v === ''}), qr/saw/, 'the planner shows her no value');
is($g->sql('a', 'SELECT count(*) FROM secret'), 2, 'a superuser can still read');
done_testing();
