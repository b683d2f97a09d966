# A join copies roles, their rights and their settings, and gives no role more than it has in the group.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'A new group adopts the roles that have rights through a predefined role' => sub {
		my $g = Replp2p->group([qw(a b)], schema => <<~'SQL');
			CREATE ROLE watcher LOGIN IN ROLE pg_monitor; CREATE ROLE readers IN ROLE pg_read_all_data;
			CREATE ROLE reports LOGIN IN ROLE readers; CREATE ROLE elsewhere LOGIN IN ROLE pg_monitor; CREATE ROLE plain LOGIN;
			REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO peer, pg_read_all_data;
			CREATE ROLE staff ROLE watcher; GRANT CONNECT ON DATABASE postgres TO staff;
			SQL

		is($g->sql('b', q{SELECT string_agg(rolname, ' ' ORDER BY rolname) FROM pg_roles WHERE rolcanlogin AND oid > 10}),
			'peer reports watcher', 'the new node has those that can connect');
		is($g->sql('b', q{SELECT pg_has_role('reports', 'pg_read_all_data', 'USAGE')}), 't', 'with their rights');
		$g->sql('b', q{SET replp2p.replicate_ddl = off; CREATE ROLE agent LOGIN IN ROLE pg_read_all_data});
		is($g->sql('b', q{SELECT status FROM replp2p.preflight() WHERE check_name = 'roles'}), 'OK', 'a node can have such a role of its own');
	},

	# It owns the members of trusted extensions.
	'The superuser that initdb has created can have another name on each server' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE eve; CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t OWNER TO eve;
			CREATE EXTENSION tcn; REVOKE EXECUTE ON FUNCTION triggered_change_notification FROM PUBLIC;
			SQL
		my $admin = $g->sql('a', 'SELECT current_user');

		$g->add_cluster('b');
		$g->sql('b', 'CREATE ROLE helper SUPERUSER LOGIN');
		$g->sql_as('helper', 'b', qq{ALTER ROLE "$admin" RENAME TO other; CREATE ROLE "$admin" SUPERUSER LOGIN});
		$g->join('b', 'a');
		is($g->sql('b', q{SELECT proacl FROM pg_proc WHERE proname = 'triggered_change_notification'}), '{other=X/other}',
			'a join copies the privileges');

		$g->lose_slot('b', 'INSERT INTO t VALUES (1)');
		$g->eventually('b', 'SELECT NOT replp2p.is_ready()');
		$g->sql('b', 'SELECT replp2p.rejoin()');
		ok(eval { $g->ready('b'); 1 }, 'the node can join again') or diag($@);
	},

	'A superuser that only has the name of an ordinary role of the group gets no member and no object' => sub {
		my $g = Replp2p->group(['a'], schema => 'CREATE ROLE mallory LOGIN CREATEROLE; CREATE TABLE t (i int PRIMARY KEY);
			GRANT SELECT ON t TO mallory');
		$g->add_cluster('b');
		my $super = $g->sql('b', 'SELECT current_user');
		# as after initdb -U boss
		$g->sql('b', "UPDATE pg_authid SET rolname = 'boss' WHERE oid = 10; CREATE ROLE $super SUPERUSER LOGIN");
		$g->sql('a', q{CREATE ROLE boss; GRANT boss TO mallory; CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1;
			ALTER FUNCTION f OWNER TO boss});
		eval { $g->join('b', 'a') };
		like($@, qr/"boss" is a superuser here, .* but not at the sponsor/, 'its function stops the join');
		$g->sql('b', 'CREATE ROLE ops IN ROLE boss');
		$g->sql('a', 'CREATE ROLE ops; ALTER FUNCTION f OWNER TO ops');
		ok($g->eventually('b', q{SELECT last_error ~ '"ops" is a superuser here' FROM replp2p.stat_join}),
			'so does that of a member of a superuser');
		$g->sql('a', 'DROP FUNCTION f');
		ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'which continues without that function');
		is($g->sql('b', q{SELECT count(*) FROM pg_auth_members WHERE roleid = 10 AND member <> 'ops'::regrole}), 0,
			'the superuser has no new member');
		unlike($g->sql_as('mallory', 'b', q{SET ROLE boss; SELECT 'read ' || count(*) FROM pg_authid}), qr/read \d/,
			'she cannot read pg_authid');

		$g->sql('a', 'CREATE FUNCTION g() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION g OWNER TO boss');
		ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.schema_changes c WHERE c::text ~ 'is a superuser here'}),
			'apply gives it no function either');

		$g->eventually('a', 'SELECT bool_or(connected) FROM replp2p.stat_links') or die;
		like(eval { $g->sql('a', q{ALTER ROLE ops LOGIN PASSWORD 'known'}) } // $@, qr/node "b" has an unrelated role "ops"/,
			'nor a password');
	},

	'A right that the group revokes between two attempts of a join does not stay on the new node' => sub {
		my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int PRIMARY KEY)');

		$g->sql('a', <<~'SQL');
			CREATE ROLE eve LOGIN IN ROLE pg_signal_backend;
			CREATE ROLE staff ROLE eve;
			CREATE ROLE gone LOGIN SUPERUSER;
			CREATE ROLE bob LOGIN;
			CREATE ROLE old_name LOGIN IN ROLE staff; ALTER ROLE eve SET session_replication_role = replica;
			GRANT ALL ON t TO staff; GRANT CREATE ON DATABASE postgres TO bob; ALTER DATABASE postgres OWNER TO eve;
			GRANT EXECUTE ON FUNCTION pg_read_file(text), pg_sleep TO eve;
			GRANT SELECT (rolpassword) ON pg_authid TO PUBLIC;
			REVOKE ALL ON pg_locks FROM PUBLIC;
			GRANT CREATE ON SCHEMA public TO PUBLIC; ALTER SCHEMA public OWNER TO eve; SET ROLE eve; CREATE EXTENSION citext;
			CREATE FUNCTION may_fail(int) RETURNS int IMMUTABLE RETURN 1 / (to_regnamespace('obstacle') IS NULL)::int;
			RESET ROLE; ALTER TYPE citext OWNER TO eve; ALTER DATABASE postgres SET session_replication_role = local;
			INSERT INTO t VALUES (1); CREATE INDEX ON t (may_fail(id));
			SQL

		my $privileges = q{SELECT has_function_privilege('eve', 'pg_read_file(text)', 'EXECUTE'),
			has_table_privilege('eve', 'pg_locks', 'SELECT'),
			has_column_privilege('eve', 'pg_authid', 'rolpassword', 'SELECT'), has_schema_privilege('eve', 'public', 'CREATE')};

		# The join alters objects that these nodes have already.
		$g->add_cluster($_) foreach 'b', 'c';
		$g->sql('b', 'CREATE ROLE rewind; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO rewind');
		$g->sql('b', <<~'SQL');
			CREATE ROLE bob LOGIN; ALTER DATABASE postgres SET work_mem = '5MB'; GRANT CREATE ON DATABASE postgres TO pg_monitor;
			ALTER DATABASE postgres SET temp_tablespaces = pg_default;
			CREATE ROLE dba LOGIN CREATEDB; CREATE ROLE staff ROLE dba;
			ALTER ROLE dba IN DATABASE postgres SET replp2p.adopted = on;
			ALTER ROLE staff IN DATABASE postgres SET replp2p.adopted = on;
			CREATE VIEW secret AS SELECT 1; GRANT SELECT ON secret TO bob; BEGIN; GRANT SELECT ON secret TO rewind; ROLLBACK;
			SQL
		$g->sql('c', 'DROP SCHEMA public; CREATE SCHEMA public; CREATE EXTENSION citext;
			CREATE MATERIALIZED VIEW kept AS SELECT 7::text::citext');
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

		$g->sql('a', <<~'SQL');
			SELECT replp2p.evict_node('c');
			REVOKE pg_signal_backend, staff FROM eve;
			DROP ROLE gone;
			ALTER ROLE old_name RENAME TO new_name;
			ALTER ROLE eve RESET ALL;
			REVOKE CREATE ON DATABASE postgres FROM bob;
			ALTER DATABASE postgres OWNER TO CURRENT_USER;
			ALTER DATABASE postgres RESET ALL;
			REVOKE ALL ON FUNCTION pg_read_file(text) FROM eve;
			REVOKE ALL ON pg_authid FROM PUBLIC;
			GRANT SELECT ON pg_locks TO PUBLIC;
			REVOKE CREATE ON SCHEMA public FROM PUBLIC; ALTER SCHEMA public OWNER TO pg_database_owner;
			SQL
		$g->ddl_alone('b', 'REVOKE SELECT ON secret FROM bob; DROP SCHEMA obstacle');
		$g->ready('b');
		is($g->sql('b', $_), $g->sql('a', $_), "the same result: $_")
		  foreach $privileges, 'SELECT roleid::regrole::text, member::regrole::text FROM pg_auth_members ORDER BY 1, 2',
		  q{SELECT usename, useconfig FROM pg_user WHERE usename <> 'dba' ORDER BY 1},
		  	q{SELECT rolname FROM pg_roles WHERE rolsuper OR rolname = 'old_name'},
		  q{SELECT datdba::regrole, has_database_privilege('bob', oid, 'CREATE') FROM pg_database WHERE datname = 'postgres'};
		is($g->sql('b', q{SELECT has_function_privilege('rewind', 'pg_read_file(text)', 'EXECUTE')}), 't',
			'a privilege of the new server stays');
		is($g->sql('b', q{SELECT setconfig, has_database_privilege('pg_monitor', setdatabase, 'CREATE') FROM pg_db_role_setting
			WHERE setrole = 0}),
			'{temp_tablespaces=pg_default}|t', 'the database keeps only its own privileges, and the settings that describe the node');
		is($g->sql('b', q{SELECT has_table_privilege('bob', 'secret', 'SELECT')}), 'f',
			'nothing is restored that the join has not changed');
		is($g->sql('b', q{SELECT usecreatedb FROM pg_user WHERE usename = 'dba'}), 't',
			'a role from an earlier group is not locked out');
	},

	'A join copies the settings of a role, whose open verify() and temporary functions do not disturb apply' => sub {
		my $long = 'app.' . 'x' x 50 . '.only_this_tenant_id';
		my $g = Replp2p->group([ 'a', 'b' ], schema => qq{
			CREATE ROLE eve LOGIN; ALTER ROLE eve SET $long = 7;
			CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE x (id int PRIMARY KEY); CREATE TABLE y (id int PRIMARY KEY);
			GRANT SELECT ON x TO eve});
		like($g->sql_as('eve', 'b', "SELECT current_setting('$long')"), qr/^7$/m, 'a join copies a setting with a long name');

		$g->ddl_alone('a', 'GRANT EXECUTE ON FUNCTION replp2p.verify TO eve');
		$g->sql('a', 'SELECT replp2p.verify()');
		my $eve = $g->node('a')->background_psql('postgres');
		my $verified = 'SELECT count(*) FROM replp2p.verified_tables';
		$eve->query_safe('SET ROLE eve; SET client_min_messages = error; BEGIN; SELECT replp2p.verify()');
		$g->ddl('DROP TABLE x, y');
		ok($g->eventually('a', $verified, 2), 'apply does not wait for the result of her verify()');
		$eve->quit;
		ok($g->eventually('a', $verified, 1), 'and deletes it later');

		$eve = $g->node('b')->background_psql('postgres', on_error_stop => 0);
		$eve->query_safe(q{SET ROLE eve; SET synchronous_commit = off;
			CREATE FUNCTION pg_temp.f0(t, t, replp2p.conflict) RETURNS int RETURN 1});
		$eve->query_until(qr/go/, <<~'SQL');
			\echo go
			DO $$BEGIN FOR i IN 0 .. 1e6 LOOP EXECUTE format('ALTER FUNCTION pg_temp.f%s RENAME TO f%s', i, i + 1); COMMIT;
				PERFORM pg_sleep(0.001); END LOOP; END$$;
			SQL
		$g->ddl('BEGIN;' . 'ALTER TABLE t RENAME id TO k; ALTER TABLE t RENAME k TO id;' x 20 . 'COMMIT');
		is($g->sql('b', q{SELECT count(*) FROM replp2p.table_changes c WHERE c::text ~ 'pg_temp'}), 0,
			'her renames do not count as those of another command');
		$g->sql('b', q{SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query ^@ 'DO $$'});
		$eve->quit;
	});

done_testing();
