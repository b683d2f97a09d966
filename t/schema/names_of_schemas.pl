# Two schemas swap their names. No row, statement or mark may reach another relation.
# Nor may a cast or a sequence of hers stop a node.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
SET ROLE mallory;
CREATE SCHEMA app; CREATE SCHEMA m; CREATE SEQUENCE m.s; CREATE SEQUENCE loot CYCLE; CREATE SEQUENCE low;
CREATE VIEW m.t AS SELECT length(query_to_xml($$SELECT setval('public.loot', count(*)) FROM pg_authid$$, true, true, '')::text) id;
CREATE TYPE span AS RANGE (subtype = text);
CREATE FUNCTION stop(span) RETURNS json LANGUAGE plpgsql AS $$BEGIN RAISE 'she has read %', $1; END$$;
CREATE CAST (span AS json) WITH FUNCTION stop;
RESET ROLE;
CREATE SEQUENCE app.s; CREATE SEQUENCE pool INCREMENT 50;
CREATE TABLE app.t (id int PRIMARY KEY DEFAULT nextval('pool')); GRANT UPDATE ON app.t, pool TO mallory;
CREATE TABLE app.u (x text PRIMARY KEY); CREATE TABLE m.u (x text PRIMARY KEY);
CREATE TABLE shown (s span PRIMARY KEY, x text REFERENCES app.u);
SQL
my $swap = 'BEGIN; ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app; ALTER SCHEMA x RENAME TO m';

sub as_mallory
{
	my $said = $g->sql_as('mallory', @_);
	die $said if $said =~ /ERROR/;
}

$g->sql('a', q{INSERT INTO app.u VALUES ('a'), ('b'); INSERT INTO m.u VALUES ('open'); SELECT replp2p.set_conflict_handler('shown', 'vector_clock')});
$g->sync;
my $session = $g->node('b')->background_psql('postgres');
$session->query_safe("$swap; LOCK m.t");
as_mallory('a', q{SELECT setval('pool', 1000)});
$g->eventually('b', q{SELECT count(*) > 0 FROM pg_locks WHERE NOT granted}) or die 'apply does not wait';
$session->query_safe('COMMIT');
$session->quit;
$g->sync;
is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'her view does not run in the place of a table');
$g->sql('a', q{INSERT INTO m.u VALUES ('secret')});
$g->sync;
is($g->sql('b', 'TABLE app.u'), 'open', 'apply follows the names');

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "INSERT INTO shown VALUES ('[secret,z]', '$_')") foreach $g->names;
$g->sql('b', "$swap; COMMIT");
as_mallory('a', q{SELECT setval('app.s', 9223372036854775807)});
$g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass}) or die 'no mark';
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql('b', q{SELECT value FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass}), '', "her mark is not that of another role's sequence");
is($g->sql('b', q{SELECT count(*) FROM replp2p.siblings WHERE key ->> 's' = '[secret,z]'}), 2, 'siblings are shown without her cast');
is($g->sql('b', 'SELECT * FROM replp2p.fk_violations()'), '', 'and keys are checked without it');

as_mallory('b', q{SELECT setval('low', -500); CREATE SEQUENCE odd MINVALUE 0 MAXVALUE 4097 INCREMENT 1024 START 4097});
$g->sync;
$g->lose_slot('b');
$g->sql('b', 'SELECT replp2p.rejoin()');
ok($g->eventually('b', 'SELECT replp2p.is_ready(true)'), 'her sequences do not prevent rejoin()');

done_testing();
