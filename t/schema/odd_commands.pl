# Unusual commands of ordinary roles stop no worker, and change the meaning of no other command.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
CREATE SCHEMA demo AUTHORIZATION mallory; CREATE SCHEMA app AUTHORIZATION mallory;
CREATE TABLE demo.t (id int PRIMARY KEY); CREATE TABLE app.t (id int PRIMARY KEY); CREATE TABLE other (id serial PRIMARY KEY);
SET ROLE mallory; CREATE SCHEMA m; CREATE TABLE m.keyed (id text PRIMARY KEY); CREATE UNLOGGED TABLE m.t (x int); CREATE SEQUENCE m.s;
SQL

like($g->sql_as('mallory', 'a', <<'SQL'), qr/has changed its meaning/, 'CREATE TABLE AS creates the table that it sends');
CREATE FUNCTION pg_temp.f() RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN set_config('search_path', 'pg_temp', false); END$$;
SET search_path = m;
CREATE TABLE x AS SELECT pg_temp.f();
SQL
like($g->sql_as('mallory', 'a', 'EXPLAIN ANALYZE CREATE MATERIALIZED VIEW m.v AS SELECT 1'), qr/cannot replicate/, 'EXPLAIN hides no command');
$g->ddl('REVOKE EXECUTE ON FUNCTION setval(regclass, bigint), setval(regclass, bigint, bool) FROM PUBLIC');
like($g->sql_as('mallory', 'a', q{SELECT setval('m.s', 5)}), qr/permission denied for function setval/, 'setval() can be revoked');

$g->ddl('SET ROLE mallory; ALTER TABLE m.keyed DROP CONSTRAINT keyed_pkey, ALTER id TYPE json USING id::json');
$g->sql_all('INSERT INTO other DEFAULT VALUES');
$g->sync;
$g->same('other', 'a column of a former key gets a type without equality');

$g->sql('b', 'INSERT INTO m.t VALUES (1)');
$g->sql('a', 'SET ROLE mallory; ALTER TABLE m.t ADD CONSTRAINT t_x_replp2p_not_null CHECK (false)');
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes') or die;
$g->sql('b', 'DELETE FROM m.t');
ok($g->eventually('b', q{SELECT convalidated FROM pg_constraint WHERE conname = 't_x_replp2p_not_null'}), 'a constraint has the name of a stand-in for NOT NULL');

$g->ddl(q{CREATE TABLE m.lists (k int[] PRIMARY KEY, r int[] REFERENCES m.lists);
	SET session_replication_role = replica; INSERT INTO m.lists VALUES ('{1}', '{1}'), ('{2}', '{3,4}')});
is($g->sql('a', 'SELECT count(*) FROM replp2p.fk_violations()'), 1, 'a foreign key can be an array');

# b keeps the permission for the schema lock.
$g->sql('b', 'CREATE SCHEMA spare; SELECT replp2p.pause_apply()');
$g->sql('a', 'GRANT SELECT ON demo.t TO mallory; SET search_path = public, demo; CREATE VIEW shown AS TABLE t; GRANT SELECT ON other TO mallory');
$g->sql('b', 'ALTER SCHEMA demo RENAME TO old; ALTER SCHEMA app RENAME TO demo');
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sync;
ok($g->eventually('b', q{SELECT count(*) FROM replp2p.schema_states WHERE error_message ~ 'has got that name' AND attempts > 1}, 2),
	'commands fail for a schema that has got the name of theirs, also when they are retried');
is($g->sql('b', q{SELECT has_table_privilege('mallory', 'demo.t', 'SELECT'), has_table_privilege('mallory', 'other', 'SELECT')}), 'f|t',
	'but not for other schemas');
$g->sql('b', q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'failed'});
$g->add_cluster('c');
$g->join('c', 'a');
$g->sql('c', 'GRANT INSERT ON demo.t TO mallory');
ok($g->eventually('b', q{SELECT has_table_privilege('mallory', 'demo.t', 'INSERT')}), 'a new node has seen the renames');
done_testing();
