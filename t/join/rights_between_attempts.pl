# A right that the group takes away between two attempts of a join does not stay on the new node.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int PRIMARY KEY)');

$g->sql('a', <<'SQL');
CREATE ROLE eve LOGIN IN ROLE pg_signal_backend; CREATE ROLE staff ROLE eve; CREATE ROLE gone LOGIN SUPERUSER; CREATE ROLE bob LOGIN;
CREATE ROLE old_name LOGIN IN ROLE staff; ALTER ROLE eve SET session_replication_role = replica;
GRANT ALL ON t TO staff; GRANT CREATE ON DATABASE postgres TO bob; ALTER DATABASE postgres OWNER TO eve;
GRANT EXECUTE ON FUNCTION pg_read_file(text), pg_sleep TO eve; GRANT SELECT (rolpassword) ON pg_authid TO PUBLIC; REVOKE ALL ON pg_locks FROM PUBLIC;
GRANT CREATE ON SCHEMA public TO PUBLIC; ALTER SCHEMA public OWNER TO eve; SET ROLE eve; CREATE EXTENSION citext;
CREATE FUNCTION may_fail(int) RETURNS int IMMUTABLE RETURN 1 / (to_regnamespace('obstacle') IS NULL)::int;
RESET ROLE; ALTER TYPE citext OWNER TO eve; ALTER DATABASE postgres SET session_replication_role = local;
INSERT INTO t VALUES (1); CREATE INDEX ON t (may_fail(id));
SQL

my $privileges = q{SELECT has_function_privilege('eve', 'pg_read_file(text)', 'EXECUTE'), has_table_privilege('eve', 'pg_locks', 'SELECT'),
	has_column_privilege('eve', 'pg_authid', 'rolpassword', 'SELECT'), has_schema_privilege('eve', 'public', 'CREATE')};

# The join alters objects that these nodes have already.
$g->add_cluster($_) foreach 'b', 'c';
$g->sql('b', 'CREATE ROLE rewind; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO rewind');
$g->sql('b', <<'SQL');
CREATE ROLE bob LOGIN; ALTER DATABASE postgres SET work_mem = '5MB'; GRANT CREATE ON DATABASE postgres TO pg_monitor;
CREATE ROLE dba LOGIN CREATEDB; CREATE ROLE staff ROLE dba;
ALTER ROLE dba IN DATABASE postgres SET replp2p.adopted = on; ALTER ROLE staff IN DATABASE postgres SET replp2p.adopted = on;
CREATE VIEW secret AS SELECT 1; GRANT SELECT ON secret TO bob; BEGIN; GRANT SELECT ON secret TO rewind; ROLLBACK;
SQL
$g->sql('c', 'DROP SCHEMA public; CREATE SCHEMA public; CREATE EXTENSION citext; CREATE MATERIALIZED VIEW kept AS SELECT 7::text::citext');
foreach my $name ('b', 'c')
{
	$g->sql($name, 'CREATE SCHEMA obstacle');
	like(eval { $g->join($name, 'a') } // $@, qr/division by zero/, "the first attempt of $name fails");
	is($g->sql($name, "$privileges, pg_has_role('eve', 'staff', 'member')"), 't|f|t|t|t', 'after it has copied the rights');
}

$g->sql('c', 'SELECT replp2p.leave_group(force => true)');
$g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
is(eval { $g->sql('c', 'TABLE kept') }, 7, 'a join that is given up drops nothing that it has only altered');
is(eval { $g->sql('c', $privileges) }, 'f|t|f|f', 'and restores the privileges');
is($g->sql('c', q{SELECT count(*) FROM pg_shdepend WHERE refobjid = 'eve'::regrole AND dbid <> 0}), 0, 'and the owners');

$g->sql('a', <<'SQL');
SELECT replp2p.evict_node('c');
REVOKE pg_signal_backend, staff FROM eve; DROP ROLE gone; ALTER ROLE old_name RENAME TO new_name; ALTER ROLE eve RESET ALL;
REVOKE CREATE ON DATABASE postgres FROM bob; ALTER DATABASE postgres OWNER TO CURRENT_USER; ALTER DATABASE postgres RESET ALL;
REVOKE ALL ON FUNCTION pg_read_file(text) FROM eve; REVOKE ALL ON pg_authid FROM PUBLIC; GRANT SELECT ON pg_locks TO PUBLIC;
REVOKE CREATE ON SCHEMA public FROM PUBLIC; ALTER SCHEMA public OWNER TO pg_database_owner;
SQL
$g->ddl_alone('b', 'REVOKE SELECT ON secret FROM bob; DROP SCHEMA obstacle');
$g->ready('b');
is($g->sql('b', $_), $g->sql('a', $_), "the same result: $_")
  foreach $privileges, 'SELECT roleid::regrole::text, member::regrole::text FROM pg_auth_members ORDER BY 1, 2',
  q{SELECT usename, useconfig FROM pg_user WHERE usename <> 'dba' ORDER BY 1}, q{SELECT rolname FROM pg_roles WHERE rolsuper OR rolname = 'old_name'},
  q{SELECT datdba::regrole, has_database_privilege('bob', oid, 'CREATE') FROM pg_database WHERE datname = 'postgres'};
is($g->sql('b', q{SELECT has_function_privilege('rewind', 'pg_read_file(text)', 'EXECUTE')}), 't', 'a privilege of the new server stays');
is($g->sql('b', q{SELECT setconfig, has_database_privilege('pg_monitor', setdatabase, 'CREATE') FROM pg_db_role_setting WHERE setrole = 0}),
	'{work_mem=5MB}|t', 'the database keeps only its own settings and privileges');
is($g->sql('b', q{SELECT has_table_privilege('bob', 'secret', 'SELECT')}), 'f', 'nothing is restored that the join has not changed');
is($g->sql('b', q{SELECT usecreatedb FROM pg_user WHERE usename = 'dba'}), 't', 'a role from an earlier group is not locked out');
done_testing();
