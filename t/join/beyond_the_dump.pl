# A new node has the rights and rows of its sponsor, also those that pg_dump omits or cannot restore.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $extension = qx{pg_config --sharedir} =~ s/\n//r . '/extension/with_members';
unlink glob("$extension*");
append_to_file("$extension.control", "default_version = '1'\n");
append_to_file("$extension--1.sql", <<'SQL');
CREATE TABLE config (id serial PRIMARY KEY, v text); SELECT pg_extension_config_dump('config', 'WHERE id > 2');
INSERT INTO config (v) VALUES ('one'), ('two'); CREATE POLICY shipped ON config USING (true);
CREATE TABLE plain (id int PRIMARY KEY); INSERT INTO plain VALUES (1);
CREATE TABLE own (id int PRIMARY KEY); CREATE TABLE placed (id int PRIMARY KEY);
CREATE FUNCTION who() RETURNS name SECURITY DEFINER RETURN current_user;
CREATE FUNCTION who_else() RETURNS name SECURITY DEFINER RETURN current_user;
SQL

my $g = Replp2p->group(['a']);
my $admin = $g->sql('a', 'SELECT current_user');

$g->sql('a', <<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE bob; CREATE ROLE low;
ALTER DEFAULT PRIVILEGES GRANT INSERT ON TABLES TO low; CREATE EXTENSION with_members; ALTER DEFAULT PRIVILEGES REVOKE INSERT ON TABLES FROM low;
ALTER FUNCTION who_else OWNER TO pg_monitor; CREATE ROLE dba SUPERUSER; SET ROLE dba; CREATE EXTENSION tcn; RESET ROLE;
GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve; CREATE TYPE span AS RANGE (subtype = int); RESET ROLE;
REVOKE USAGE ON LANGUAGE sql FROM PUBLIC; GRANT SELECT (table_name) ON information_schema.tables TO low;
CREATE TABLE keyed (id int PRIMARY KEY, v int); CREATE MATERIALIZED VIEW late AS SELECT * FROM keyed GROUP BY id; REVOKE ALL ON TYPE late FROM PUBLIC;
UPDATE config SET v = 'changed' WHERE id = 1; INSERT INTO config VALUES (9, 'secret'); UPDATE plain SET id = 2;
SELECT replp2p.exclude_table('own');
CREATE FUNCTION is_open(text) RETURNS bool RETURN $1 <> 'secret';
ALTER TABLE config OWNER TO low, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; GRANT SELECT ON config TO eve;
ALTER POLICY shipped ON config USING (id <> 2); CREATE POLICY added ON config AS RESTRICTIVE FOR SELECT TO eve, bob USING (is_open(v));
ALTER FUNCTION who OWNER TO low;
CREATE ROLE demoted SUPERUSER; SET ROLE demoted; CREATE EXTENSION dblink; RESET ROLE; ALTER ROLE demoted NOSUPERUSER;
CREATE FUNCTION looks_up(int) RETURNS bigint IMMUTABLE RETURN 1 / (SELECT count(*) FROM plain WHERE id = $1);
CREATE TABLE indexed (id int PRIMARY KEY); CREATE INDEX ON indexed (looks_up(id)); INSERT INTO indexed VALUES (2);
SELECT replp2p.set_placement('placed', nodes => '{a}'); REVOKE EXECUTE ON FUNCTION information_schema._pg_char_max_length FROM PUBLIC;
CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int); CREATE SEQUENCE s;
REVOKE SELECT ON information_schema.tables FROM PUBLIC; GRANT SELECT ON information_schema.tables TO bob; REVOKE USAGE ON TYPE t FROM PUBLIC;

-- a privilege whose grantor has lost its grant option, and one that precedes that option
GRANT ALL ON t, u, s TO eve WITH GRANT OPTION; GRANT ALL ON FUNCTION is_open TO eve WITH GRANT OPTION;
SET ROLE eve; GRANT ALL ON t, u, s TO bob WITH GRANT OPTION; GRANT ALL ON FUNCTION is_open TO PUBLIC;
SET ROLE bob; GRANT ALL (id) ON t TO eve; GRANT SELECT, INSERT ON u TO low;
RESET ROLE; GRANT ALL ON u TO bob WITH GRANT OPTION;
SET ROLE eve; REVOKE ALL ON t, u FROM bob CASCADE;
SQL

$g->add_cluster('b');
$g->join('b', 'a');
is($g->sql_as('eve', 'b', $_), $g->sql_as('eve', 'a', $_), "the same result: $_")
  foreach 'TABLE config ORDER BY id', 'SELECT who()', 'SELECT FROM information_schema.tables', 'CREATE TEMP TABLE x (c t)',
  'SELECT information_schema._pg_char_max_length(1, 1)', 'SELECT who_else()', 'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1',
  'CREATE TEMP TABLE x (c late)';
is($g->sql('b', $_), $g->sql('a', $_), "the same result: $_")
  foreach 'TABLE plain', 'TABLE config ORDER BY id', 'TABLE pg_policies ORDER BY 1, 2, 3', 'SELECT relation::regclass FROM replp2p.excluded_tables',
  q{SELECT relname, relforcerowsecurity, unnest(relacl)::text FROM pg_class WHERE relname IN ('t', 'u', 's', 'config', 'tables') ORDER BY 1, 3},
  q{SELECT objname FROM pg_seclabels},
  q{SELECT attacl FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum = 1},
  q{SELECT pg_describe_object(classid, objid, objsubid), refobjid::regrole::text, deptype FROM pg_shdepend
	WHERE dbid <> 0 AND deptype <> 'i' AND classid <> 'pg_foreign_data_wrapper'::regclass ORDER BY 1, 2, 3};
unlike($g->sql_as($admin, 'b', 'SELECT * FROM replp2p.verify()'), qr/ERROR|differ/, 'verify() compares the tables of an extension');

$g->lose_slot('b', 'INSERT INTO plain VALUES (3); INSERT INTO own VALUES (1)');
$g->eventually('b', 'SELECT NOT replp2p.is_ready()');
$g->sql('b', 'SELECT replp2p.rejoin()');
$g->ready('b');
ok($g->eventually('a', 'SELECT count(*) = 2 FROM plain'), 'a node that joins again publishes its rows in such a table');
is($g->sql('b', 'TABLE own'), 1, 'and keeps those of an excluded one');

#
# The join refuses what it cannot copy.
#

$g->ddl('DROP TABLE indexed; ALTER FUNCTION who_else SECURITY INVOKER');
$g->add_cluster('c');
$g->sql('c', 'CREATE EXTENSION with_members');
$g->sql('c', 'INSERT INTO plain VALUES (7)');
like(eval { $g->join('c', 'b') } // $@, qr/table "public.plain" has rows/, 'a join replaces no rows that a user has written');
$g->ddl_alone('c', 'DROP EXTENSION with_members');
like(eval { $g->ready('c') } // $@, qr/who_else/, 'a join does not make a function SECURITY DEFINER again');
$g->sql('c', 'SELECT replp2p.leave_group(force => true)');
$g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
$g->sql('b', q{SELECT replp2p.evict_node('c')});
$g->sql('c', 'CREATE EXTENSION with_members; ALTER FUNCTION who_else SECURITY INVOKER');
$g->join('c', 'b');
is($g->sql_as('eve', 'c', 'SELECT who(), who_else(), v FROM config'), "low|eve|changed\n", 'it succeeds if the extension is prepared');

# The name of a member must not give its owner another object of the new node.
$g->ddl('ALTER FUNCTION who_else SECURITY DEFINER; ALTER FUNCTION who RENAME TO probe');
$g->add_cluster('d');
$g->sql('d', 'CREATE FUNCTION probe() RETURNS int RETURN 1');
like(eval { $g->join('d', 'a') } // $@, qr/cannot give function .*probe/, 'an object outside of the extension keeps its owner');
$g->ddl(q{ALTER FUNCTION probe RENAME TO who; CREATE EXTENSION hstore VERSION '1.4';
	CREATE FUNCTION hstore_hash_extended(hstore, int8) RETURNS int8 RETURN 1;
	ALTER FUNCTION hstore_hash_extended OWNER TO eve; ALTER EXTENSION hstore ADD FUNCTION hstore_hash_extended});
like(eval { $g->ready('d') } // $@, qr/version 1.4 of extension hstore/, 'so does a member of another version');
done_testing();
