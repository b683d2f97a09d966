# Unusual commands of ordinary roles stop no worker, and change the meaning of no other command.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A command that names a row type, a temporary object or a setting does not fail on other nodes' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE eve LOGIN; CREATE SCHEMA AUTHORIZATION eve; CREATE TABLE t (id int PRIMARY KEY)');

		foreach my $command (
			'GRANT USAGE ON TYPE x TO pg_monitor',
			q{COMMENT ON TYPE x IS 'row'},
			q{COMMENT ON TYPE x[] IS 'array'},
			q{CREATE DOMAIN pg_temp.d AS int; COMMENT ON TYPE d[] IS 'array'},
			q{CREATE DOMAIN pg_temp.d AS int CONSTRAINT c CHECK (true); COMMENT ON CONSTRAINT c ON DOMAIN d IS 'check'},
			'CREATE INDEX i ON x ((1)); ALTER INDEX i DEPENDS ON EXTENSION plpgsql',
			'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1; ALTER FUNCTION pg_temp.f DEPENDS ON EXTENSION plpgsql',
			q{CREATE VIEW v AS SELECT 'pg_temp.x' AS pg_temp /* pg_temp.x */},
			'ALTER ROLE eve SET work_mem = 5000; ALTER ROLE eve RESET session_authorization',
			'CREATE FUNCTION f() RETURNS int SET work_mem = 5000 RETURN 1; ALTER FUNCTION f SET session_authorization TO DEFAULT')
		{
			unlike($g->sql_as('eve', 'a', "CREATE TEMP TABLE x (); $command"), qr/ERROR/, "accepted: $command");
			$g->sync;
			is($g->sql('b', 'DELETE FROM replp2p.schema_states RETURNING error_message'), '', 'nothing fails');
		}

		# These commands create both a temporary and a permanent object.
		my $operator = 'function = int4eq, leftarg = int, rightarg = int, negator =';
		like($g->sql_as('eve', 'a', "CREATE TEMP TABLE x (); $_"), qr/cannot replicate/, "refused: $_") foreach (
			"CREATE OPERATOR pg_temp.<<< ($operator OPERATOR(eve.>>>))",
			"SET search_path = pg_temp; CREATE OPERATOR eve.<<< ($operator >>>)",
			'SET search_path = pg_temp; CREATE TYPE eve.r AS RANGE (subtype = int, multirange_type_name = m)');

		$g->ddl(q{COMMENT ON TYPE t[] IS 'sent'});
		is($g->sql('b', q{SELECT obj_description('t[]'::regtype)}), 'sent', 'the types of a replicated table exist everywhere');
	},

	'A command for a temporary table does nothing to other objects unnoticed' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve;
			CREATE FUNCTION run() RETURNS int LANGUAGE plpgsql AS $$DECLARE todo text := current_setting('app.todo', true); BEGIN
				SET app.todo = ''; EXECUTE coalesce(todo, ''); RETURN 1; END$$;
			CREATE FUNCTION runs() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM public.run(); END';
			CREATE TABLE x (id int PRIMARY KEY); ALTER TABLE x OWNER TO eve;
			SQL
		my sub as_eve { return $g->sql_as('eve', 'a', "CREATE TEMP TABLE x (id int); $_[0]") }

		like(as_eve($_->[0]), $_->[1], "refused: $_->[0]") foreach (
			[ 'DROP TABLE x, public.x', qr/cannot replicate/ ],
			[ 'PREPARE q AS SELECT 1 INTO z; EXPLAIN ANALYZE CREATE TEMP TABLE y AS EXECUTE q', qr/cannot replicate/ ],
			[ 'CREATE TEMP TABLE y (id int GENERATED ALWAYS AS IDENTITY (SEQUENCE NAME public.s))', qr/ERROR/ ],
			[ 'CREATE TEMP TABLE y AS SELECT lo_create(0)', qr/large objects/ ]);
		like(eval { $g->sql('a', <<~'SQL') } // $@, qr/cannot replicate/, 'CASCADE drops no column of a replicated table');
			BEGIN; CREATE TEMP TABLE y (); SET replp2p.replicate_ddl = off; ALTER TABLE x ADD y y; RESET replp2p.replicate_ddl;
			DROP TABLE y CASCADE; ROLLBACK
			SQL

		as_eve(q{SET app.todo = 'CREATE TABLE public.made (id int PRIMARY KEY); INSERT INTO made VALUES (1)';
			CREATE TEMP TABLE y AS SELECT run()});
		$g->sync;
		is($g->sql('b', 'TABLE made'), 1, 'what a function of CREATE TEMP TABLE AS does is sent');

		$g->ddl('CREATE EVENT TRIGGER runs ON ddl_command_start EXECUTE FUNCTION runs()');
		as_eve("SET app.todo = 'SET search_path = public, pg_temp'; $_") foreach 'CREATE INDEX ON x (id)', 'DROP TABLE x';
		is($g->sql('a', q{SELECT count(*) FROM pg_indexes WHERE (schemaname, tablename) = ('public', 'x')}), 1,
			'an event trigger does not turn a command to a replicated table');
		like(as_eve(q{SET app.todo = 'CREATE DOMAIN pg_temp.text AS int'; CREATE TEMP TABLE y ()}), qr/name of built-in type/,
			'and its own commands are checked');
		$g->ddl('DROP EVENT TRIGGER runs');
	},

	'A command inside another one changes nothing of what is sent for the outer one' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE keeper LOGIN; CREATE ROLE mallory LOGIN;
			CREATE TABLE t (id int PRIMARY KEY); CREATE SEQUENCE s; ALTER SEQUENCE s OWNER TO keeper;
			CREATE TABLE hers (id int PRIMARY KEY); INSERT INTO hers VALUES (1); ALTER TABLE hers OWNER TO mallory;
			SQL
		like($g->sql_as('mallory', 'a', <<~'SQL'), qr/has rolled back/, 'a command cannot take back what was sent');
			CREATE FUNCTION pg_temp.hide() RETURNS bool LANGUAGE plpgsql
				AS $$BEGIN CREATE TEMP TABLE x (); RAISE 'undo'; EXCEPTION WHEN OTHERS THEN RETURN true; END$$;
			ALTER TABLE hers ADD extra int, ADD CHECK (pg_temp.hide());
			SQL
		$g->sync;
		my $columns = q{SELECT relnatts FROM pg_class WHERE relname = 'hers'};
		is($g->sql('b', $columns), $g->sql('a', $columns), 'so the schemas stay equal');

		$g->sql_as('keeper', 'a', <<~'SQL');
			CREATE FUNCTION pg_temp.v() RETURNS int LANGUAGE plpgsql AS $$BEGIN
				ALTER SEQUENCE public.s RESTART WITH 1000; ALTER SEQUENCE public.s RESTART WITH 1001;
				SET search_path = pg_temp; RETURN 1; END$$;
			CREATE FUNCTION pg_temp.i() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN pg_temp.v(); END$$;
			CREATE TABLE forged AS SELECT pg_temp.i();
			SQL
		is($g->sql('a', q{SELECT command FROM replp2p.schema_log WHERE command ~ 'forged'}), '',
			'a table that the role cannot create is not announced');
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'rows go on')
		  or diag $g->sql('b', 'SELECT state, command, error FROM replp2p.schema_changes');

		$g->ddl('CREATE TABLE middle (id int PRIMARY KEY, x int)');
		foreach my $first ('ALTER x SET NOT NULL', 'ADD y int')
		{
			$g->node('a')->psql('postgres', <<~"SQL", stderr => \my $refusal);
				CREATE FUNCTION pg_temp.v() RETURNS bool LANGUAGE plpgsql
					AS 'BEGIN CREATE TEMP TABLE IF NOT EXISTS x (); RETURN true; END';
				CREATE DOMAIN pg_temp.d AS int CHECK (pg_temp.v());
				ALTER TABLE middle $first, ADD CHECK ('{1}'::d[] IS NOT NULL);
				SQL
			like($refusal, qr/in the middle of it/, "a command that goes on after an inner one is refused: $first");
		}
	},

	'One TRUNCATE can empty the tables of several owners, also if a trigger fires for it on other nodes' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE ann; CREATE ROLE bob;
			CREATE TABLE cache (id int PRIMARY KEY); ALTER TABLE cache OWNER TO ann;
			CREATE TABLE staging (id int PRIMARY KEY); ALTER TABLE staging OWNER TO bob;
			CREATE UNLOGGED TABLE log (entry text); GRANT INSERT ON log TO PUBLIC;
			CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
				AS $$BEGIN INSERT INTO public.log VALUES (concat_ws(' ', TG_OP, TG_TABLE_NAME, current_user)); RETURN NULL; END$$;
			CREATE TRIGGER emptied AFTER TRUNCATE ON cache EXECUTE FUNCTION note();
			ALTER TABLE cache ENABLE REPLICA TRIGGER emptied;
			CREATE TRIGGER emptied AFTER TRUNCATE ON staging EXECUTE FUNCTION note();
			ALTER TABLE staging ENABLE REPLICA TRIGGER emptied;
			CREATE TRIGGER deleted AFTER DELETE ON cache FOR EACH ROW EXECUTE FUNCTION note();
			ALTER TABLE cache ENABLE REPLICA TRIGGER deleted;
			SQL

		# Fill and truncate both tables. Return the number of rows that remain on b, and what its triggers have noted.
		my sub outcome
		{
			$g->sql('b', 'TRUNCATE log');
			$g->ddl('INSERT INTO cache VALUES (1); INSERT INTO staging VALUES (1)');
			$g->ddl('TRUNCATE cache, staging');
			return $g->sql('b',
				q{SELECT (SELECT count(*) FROM (TABLE cache UNION TABLE staging) r), string_agg(entry, ', ' ORDER BY entry) FROM log});
		}

		is(outcome(), '0|TRUNCATE cache ann, TRUNCATE staging bob', 'each trigger fires as the owner of its table');
		$g->ddl('ALTER TABLE staging ADD FOREIGN KEY (id) REFERENCES cache');
		is(outcome(), '0|DELETE cache ann', 'with a foreign key between them, the rows are deleted');
	},

	'What a node sends for setval(), CLUSTER and RESET ALL works on the other nodes, for each caller' => sub {
		my ($g) = @_;

		my sub nothing_fails
		{
			$g->sync;
			is(join('', $g->sql_all(q{SELECT command, error FROM replp2p.schema_changes WHERE state <> 'applied'})), '', $_[0]);
			$g->sql_all('SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = $$failed$$');
		}

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN IN ROLE pg_monitor; CREATE ROLE owner;
			CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO eve;
			CREATE TABLE closed.t (id serial PRIMARY KEY); ALTER TABLE closed.t OWNER TO owner;
			CREATE SEQUENCE of_predefined; ALTER SEQUENCE of_predefined OWNER TO pg_database_owner;
			CREATE SEQUENCE busy; CREATE SEQUENCE given; ALTER SEQUENCE given OWNER TO owner; CREATE SEQUENCE replaced;
			ALTER SEQUENCE replaced OWNER TO owner;
			GRANT UPDATE ON ALL SEQUENCES IN SCHEMA public, closed TO eve; GRANT SELECT ON busy TO pg_monitor WITH GRANT OPTION;
			SQL

		my $blocker = $g->node('b')->background_psql('postgres');
		my $first = $blocker->query_safe(q{SET ROLE eve; BEGIN; SELECT nextval('busy')});
		$g->sql_as('eve', 'a', q{SELECT setval('busy', 900000)});
		nothing_fails('setval() does not wait for the users of a sequence');
		my $next = $blocker->query_safe(q{SELECT nextval('busy')});
		cmp_ok($next, '>', 900000, 'they get a greater value');
		is(($next - $first) % $g->sql('b', q{SELECT increment_by FROM pg_sequences WHERE sequencename = 'busy'}), 0,
			'which belongs to their node');
		$blocker->quit;

		$g->sql_as('eve', 'a', q{SELECT setval('closed.t_id_seq', 5000), setval('of_predefined', 5000)});
		nothing_fails('it needs no right of the owner');
		$g->sql_as('eve', 'a', q{DO 'BEGIN END'; ALTER ROLE eve SET plpgsql.extra_errors = 'all'; ALTER ROLE eve SET role = none});
		$g->sync;
		$g->sql('b', 'CREATE TEMP TABLE flushes_wal (); SELECT pg_switch_wal()');
		$g->restart('b', 'immediate');
		$g->ready('b');
		is($g->sql('b', q{SELECT least(nextval('closed.t_id_seq'), nextval('of_predefined')) > 5000}), 't', 'and survives a crash');

		my $stored = q{SELECT useconfig FROM pg_user WHERE usename = 'eve'};
		$g->sql_as('eve', 'a', q{DO 'BEGIN END'; ALTER ROLE eve RESET ALL});
		nothing_fails('RESET ALL can remove the setting "role"');
		is(join('', $g->sql_all($stored)), '', 'and that of a module which only the client has loaded');
		$g->sql_as('eve', 'a',
			q{DO 'BEGIN END'; ALTER ROLE eve SET plpgsql.extra_errors = 'all'; ALTER ROLE eve SET work_mem = 999});
		$g->sql_as('eve', 'a', 'ALTER ROLE eve RESET ALL');
		$g->sync;
		is(join('', $g->sql_all($stored)), '', 'or only the worker');

		$g->write_at_once(a => q{SET ROLE eve; SELECT setval('given', 5000)}, b => 'ALTER SEQUENCE given OWNER TO CURRENT_USER');
		nothing_fails('a concurrent change of the owner does not make setval() fail');

		$g->sql('a', 'CLUSTER closed.t USING t_pkey');
		nothing_fails('CLUSTER needs no right of the owner');

		like($g->sql_as('eve', 'a', 'SET ROLE pg_monitor; GRANT SELECT ON busy TO owner'), qr/predefined role "pg_monitor"/,
			'a predefined role sends no command');
		is(eval { $g->sql('a', <<~'SQL') }, 7, 'but can have temporary objects');
			SET ROLE pg_database_owner; CREATE TEMP TABLE x (id int PRIMARY KEY); CLUSTER x USING x_pkey;
			CREATE TEMP VIEW v AS SELECT 7; TABLE v
			SQL

		is(eval { $g->sql('a', <<~'SQL') }, 2000000, 'the caller of setval() can be gone at the commit');
			BEGIN; SAVEPOINT s; CREATE ROLE brief SUPERUSER; SET ROLE brief; SELECT setval('busy', 2000000); ROLLBACK TO s; COMMIT
			SQL
		$g->sql('a', q{SET replp2p.replicate_roles = off; CREATE ROLE only_here IN ROLE eve; SET ROLE only_here;
			SELECT setval('busy', 3000000)});
		nothing_fails('or exist on one node only');

		$g->ddl_alone('b', 'DROP SEQUENCE replaced; CREATE SEQUENCE replaced; ALTER SEQUENCE replaced OWNER TO eve');
		$g->sql_as('eve', 'a', q{SELECT setval('replaced', 5000)});
		$g->sync;
		is($g->sql('b', 'SELECT last_value < 5000 FROM replaced'), 't', "setval() does not reach another role's sequence of that name");
		like(eval { $g->sql('a', 'SET ROLE pg_database_owner; CREATE TABLE made AS SELECT 1 AS id') } // $@, qr/predefined role/,
			'a predefined role creates no table');
		$g->ddl('CREATE TABLE owned (id int PRIMARY KEY); ALTER TABLE owned OWNER TO pg_database_owner');
		eval { $g->sql('a', 'SET ROLE pg_database_owner; CREATE INDEX CONCURRENTLY half ON owned (id)') };
		is($g->sql('a', q{SELECT to_regclass('half')}), '', 'and leaves no index on one node');
	},

	'Odd functions, types and names do not get around the checks of commands' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
			CREATE TABLE other (id serial PRIMARY KEY);
			SET ROLE mallory; CREATE SCHEMA m; CREATE TABLE m.keyed (id text PRIMARY KEY); CREATE UNLOGGED TABLE m.t (x int);
			CREATE SEQUENCE m.s;
			SQL

		like($g->sql_as('mallory', 'a', <<~'SQL'), qr/has changed its meaning/, 'CREATE TABLE AS creates the table that it sends');
			CREATE FUNCTION pg_temp.f() RETURNS text IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RETURN set_config('search_path', 'pg_temp', false); END$$;
			SET search_path = m;
			CREATE TABLE x AS SELECT pg_temp.f();
			SQL
		like($g->sql_as('mallory', 'a', 'EXPLAIN ANALYZE CREATE MATERIALIZED VIEW m.v AS SELECT 1'), qr/cannot replicate/,
			'EXPLAIN hides no command');
		$g->ddl('REVOKE EXECUTE ON FUNCTION setval(regclass, bigint), setval(regclass, bigint, bool) FROM PUBLIC');
		like($g->sql_as('mallory', 'a', q{SELECT setval('m.s', 5)}), qr/permission denied for function setval/,
			'setval() can be revoked');
		$g->ddl('GRANT EXECUTE ON FUNCTION setval(regclass, bigint), setval(regclass, bigint, bool) TO PUBLIC');

		$g->ddl('SET ROLE mallory; ALTER TABLE m.keyed DROP CONSTRAINT keyed_pkey, ALTER id TYPE json USING id::json');
		$g->sql_all('INSERT INTO other DEFAULT VALUES');
		$g->sync;
		$g->same('other', 'a column of a former key gets a type without equality');

		$g->sql('b', 'INSERT INTO m.t VALUES (1)');
		$g->sql('a', 'SET ROLE mallory; ALTER TABLE m.t ADD CONSTRAINT t_x_replp2p_not_null CHECK (false)');
		$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes') or die;
		$g->sql('b', 'DELETE FROM m.t');
		ok($g->eventually('b', q{SELECT convalidated FROM pg_constraint WHERE conname = 't_x_replp2p_not_null'}),
			'a constraint has the name of a stand-in for NOT NULL');

		$g->ddl(q{CREATE TABLE m.lists (k int[] PRIMARY KEY, r int[] REFERENCES m.lists);
			SET session_replication_role = replica; INSERT INTO m.lists VALUES ('{1}', '{1}'), ('{2}', '{3,4}')});
		is($g->sql('a', 'SELECT count(*) FROM replp2p.fk_violations()'), 1, 'a foreign key can be an array');
	});

done_testing();
