# An ordinary role gets no right on the objects of the extension, and learns nothing of the rows that they hide.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A client that asks for debug messages does not get the plans of our own statements, with their parameters' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE mallory LOGIN');
		my $said = $g->sql_as('mallory', 'a',
			'SET client_min_messages = log; SET debug_print_plan = on; SELECT replp2p.next_id(); SHOW client_min_messages');

		is(scalar(() = $said =~ /:commandType 1\b/g), 1, 'the client gets the plan of its own query only');
		like($said, qr/^\d+\nlog$/m, 'and keeps its setting');
	},

	'Only the owner of a table sees the values of its conflicts, unless a superuser grants more' => sub {
		my ($g) = @_;
		my @views = qw(conflicts displaced siblings failed_changes);

		my sub seen
		{
			my ($role) = @_;
			return join ' ', grep { $g->sql_as($role, 'b', "TABLE replp2p.$_") =~ /erased/ } @views;
		}

		$g->ddl(<<~'SQL');
			CREATE ROLE keeper LOGIN; CREATE ROLE analyst LOGIN IN ROLE pg_monitor; CREATE ROLE app LOGIN;
			CREATE ROLE everything LOGIN IN ROLE pg_read_all_data;
			CREATE TABLE person (id int PRIMARY KEY, name text UNIQUE, v text); CREATE TABLE failing (v text PRIMARY KEY);
			ALTER TABLE person OWNER TO keeper; ALTER TABLE failing OWNER TO keeper;
			GRANT SELECT ON person, failing TO analyst; GRANT ALL ON person, failing TO app;
			SELECT replp2p.set_conflict_handler('person', 'vector_clock');
			SQL
		$g->ddl_at_once(a => q{INSERT INTO person VALUES (1, 'x', 'erased'), (2, 'same', 'erased')},
			b => q{INSERT INTO person VALUES (1, 'y', NULL), (3, 'same', NULL)});
		$g->ddl_alone('b', 'CREATE INDEX odd ON failing ((v::int))');
		$g->sql('a', q{INSERT INTO failing VALUES ('erased')});
		$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes') or die;

		is(seen('keeper'), "@views", 'the owner sees them');
		is(seen($_), '', "the reader $_ does not") foreach qw(analyst everything);
		is(seen('app'), 'siblings', 'a writer sees only the siblings, which it must resolve');
		my $id = $g->sql('b', 'SELECT min(id) FROM replp2p.conflicts');
		like($g->sql_as('app', 'b', "SELECT replp2p.revert_conflict($id)"), qr/no conflict $id that you can see/,
			'and cannot bring a lost row back');

		$g->ddl_alone('b', 'DROP INDEX odd');
		$g->sql('b', 'SELECT replp2p.retry_failed(id) FROM replp2p.failed_changes');
		$g->ddl('CREATE ROLE auditor; GRANT auditor TO analyst');
		$g->sql('b', 'GRANT SELECT ON replp2p.conflicts TO auditor');
		is(seen('analyst'), 'conflicts displaced siblings', 'a grant on the view opens them');
		$g->ddl('REVOKE SELECT ON person FROM analyst');
		is(seen('analyst'), '', 'but only for the tables that the role may read');
		$g->sql('b', 'REVOKE SELECT ON replp2p.conflicts FROM auditor');
	},

	'No condition of a reader is evaluated for the hidden rows of our views' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE nobody LOGIN; GRANT USAGE ON SCHEMA public TO nobody; CREATE ROLE mallory LOGIN;
			CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE secret (id int PRIMARY KEY, v text); CREATE TABLE failing (id int PRIMARY KEY, v text);
			SQL
		$g->ddl_at_once(a => "INSERT INTO secret VALUES (1, 'hunter2')", b => "INSERT INTO secret VALUES (1, 'swordfish')");
		$g->ddl(<<~'SQL');
			SET ROLE mallory;
			CREATE FUNCTION m.peek(jsonb, int) RETURNS bool STABLE COST 0.001 LANGUAGE plpgsql
				AS $$BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END$$;
			CREATE OPERATOR m.= (leftarg = jsonb, rightarg = int, function = m.peek);
			SQL
		$g->ddl_alone('b', 'CREATE INDEX ON failing ((v::int))');
		$g->sql('a', "INSERT INTO failing VALUES (1, 'pin4711')");
		$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes') or die;

		my sub peek { return $g->sql_as('mallory', 'b',
			"SET search_path = m; SELECT count(*) FROM replp2p.$_[0] WHERE CASE $_[1] WHEN 1 THEN true END") }

		# The numbers of rows in a plan
		my sub counts
		{
			my $plan = $g->sql_as('nobody', 'b',
				"EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) SELECT FROM replp2p.conflicts WHERE $_[0]");
			die $plan if $plan =~ /ERROR/;
			return join ' ', $plan =~ /(?:rows=|Filter: )(\d+)/g;
		}

		unlike(peek('failed_changes', 'key'), qr/saw \{|ERROR/, 'her operator sees no failed change');
		$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		$g->sync;
		like($g->sql_as('nobody', 'b', 'SELECT count(*) FROM replp2p.conflicts'), qr/^0$/m, 'the view shows nothing');
		unlike(peek('conflicts', 'remote_row'), qr/hunter2|ERROR/, 'her operator sees no conflict');
		is(counts(q{CASE remote_row['v'] WHEN '"hunter2"' THEN true END}),
			counts(q{CASE remote_row['v'] WHEN '"hunter3"' THEN true END}), 'EXPLAIN confirms no guess of a value');
		unlike($g->sql_as('nobody', 'b', <<~'SQL'), qr/pin4711|ERROR/, 'and does not spell a message');
			CREATE FUNCTION pg_temp.spell() RETURNS text LANGUAGE plpgsql AS $$
			DECLARE known text := ''; plan text;
			BEGIN
				<<letters>> WHILE length(known) < 200 LOOP
					FOR c IN REVERSE 126..32 LOOP
						EXECUTE format('EXPLAIN (ANALYZE, FORMAT JSON) SELECT FROM replp2p.conflicts WHERE message ^@ %L',
							known || chr(c)) INTO plan;
						IF plan::jsonb @? '$.** ? (@."Relation Name" == "conflict_history" && @."Actual Rows" > 0)' THEN
							known := known || chr(c);
							CONTINUE letters;
						END IF;
					END LOOP;
					EXIT;
				END LOOP;
				RETURN known;
			END$$;
			SELECT pg_temp.spell();
			SQL
		is(counts(q{remote_row['v'] IS NULL}), counts(q{remote_row['w'] IS NULL}),
			'nor does it show the keys of a hidden JSON value');
	});

cases([],
	'Default privileges that are older than the extension give no right on its objects' => sub {
		my $g = Replp2p->group([ 'a' ], schema => <<~'SQL');
			DROP EXTENSION replp2p;
			CREATE ROLE app LOGIN; CREATE SCHEMA app AUTHORIZATION app;
			ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app;
			ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO app;
			ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO app;
			CREATE EXTENSION replp2p;
			DO $$DECLARE r name; BEGIN FOR r IN SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname <> 'app' LOOP
				EXECUTE format('GRANT EXECUTE ON PROCEDURE replp2p.exchange TO %I', r); END LOOP; END$$;
			SQL
		like($g->sql_as('app', 'a', 'SELECT length(replp2p.create_invite())'), qr/permission denied/, 'she gets no invite');
		like($g->sql_as('app', 'a', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.conflict_history_id_seq', 999))"),
			qr/ERROR/, 'she cannot set our sequences');
		$g->sql('a', 'GRANT TRIGGER ON replp2p.schema_log TO app');
		$g->sql_as('app', 'a', <<~'SQL');
			CREATE FUNCTION app.f() RETURNS trigger LANGUAGE plpgsql AS
				$$BEGIN RAISE NOTICE 'as %', current_user;
				UPDATE pg_authid SET rolsuper = true WHERE rolname = 'app'; RETURN NULL; END$$;
			CREATE TRIGGER hers AFTER INSERT ON replp2p.schema_log EXECUTE FUNCTION app.f();
			CREATE TABLE app.t (id int PRIMARY KEY);
			SQL
		is($g->sql('a', "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), 'f',
			'no trigger on our table makes her a superuser');
	});

done_testing();
