# Code of an ordinary role runs during a join, while the schema and the rows are incomplete. It sees
# no row that is hidden from this role on the sponsor.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'The function of an index sees no row that a view hides by a later policy, a later view or a placed table' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE app;

			-- a policy and a view that the join creates after the indexes
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
			CREATE TABLE sealed (id int PRIMARY KEY, why text); INSERT INTO sealed VALUES (1);
			-- this view depends on the key, so pg_dump creates a dummy first
			CREATE VIEW seals AS SELECT id, why, count(*) FROM sealed GROUP BY id;
			CREATE VIEW by_view WITH (security_barrier) AS SELECT * FROM docs d
				WHERE NOT EXISTS (SELECT FROM seals s WHERE s.id = d.id);
			ALTER TABLE sealed ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON sealed TO app USING (true);
			CREATE VIEW by_policy WITH (security_barrier) AS SELECT * FROM docs d
				WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
			GRANT SELECT ON docs, sealed TO app; ALTER VIEW by_policy OWNER TO app;
			GRANT SELECT ON by_view, by_policy TO mallory;
			SET ROLE mallory;
			CREATE FUNCTION m.peek(name text) RETURNS text IMMUTABLE LANGUAGE plpgsql SET row_security = on AS $$BEGIN
				EXECUTE 'SELECT body FROM public.' || name INTO name; RETURN name; EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
			CREATE TABLE m.t (id int PRIMARY KEY, name text); INSERT INTO m.t VALUES (1, 'by_view'), (2, 'by_policy');
			CREATE INDEX ON m.t (name, m.peek(name));
			RESET ROLE;

			-- parallel workers of REINDEX would see the row that the later policy hides
			SET ROLE mallory;
			CREATE FUNCTION m.in_worker() RETURNS int IMMUTABLE PARALLEL SAFE LANGUAGE plpgsql SET row_security = on
				AS $$DECLARE b text; BEGIN
				IF current_setting('m.leader', true) NOT IN ('', pg_backend_pid()::text) THEN
					SELECT body INTO b FROM public.by_policy; RAISE 'saw %', b;
				END IF; RETURN 0; END$$;
			CREATE TABLE m.a (id int PRIMARY KEY) WITH (parallel_workers = 1); INSERT INTO m.a VALUES (1);
			CREATE INDEX a_first ON m.a ((id + m.in_worker()));
			CREATE FUNCTION m.again() RETURNS text LANGUAGE plpgsql SET max_parallel_workers = 8
				SET max_parallel_maintenance_workers = 2 AS $$BEGIN
				PERFORM set_config('m.leader', pg_backend_pid()::text, true);
				REINDEX INDEX m.a_first; RETURN 'nothing'; EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
			CREATE FUNCTION m.try(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.again(); END';
			CREATE TABLE m.b (id int PRIMARY KEY); INSERT INTO m.b VALUES (1);
			CREATE INDEX t_second ON m.b (m.try(id), id);
			RESET ROLE;

			-- a catalog
			CREATE ROLE boss LOGIN PASSWORD 'x';
			CREATE TABLE staff (name name PRIMARY KEY, why text); INSERT INTO staff VALUES ('boss');
			-- this view depends on the key, so pg_dump creates a dummy first
			CREATE VIEW admins AS SELECT name, why, count(*) FROM staff GROUP BY name;
			CREATE VIEW logins WITH (security_barrier) AS SELECT rolname, rolpassword FROM pg_authid
				WHERE NOT EXISTS (SELECT FROM admins WHERE name = rolname);
			GRANT SELECT ON logins, admins TO mallory, boss;    -- a join copies only the roles that it needs
			SET ROLE mallory;
			CREATE FUNCTION m.password(id int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
				RETURN (SELECT left(rolpassword, 20) FROM public.logins WHERE rolname = 'boss');
				EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
			CREATE TABLE m.logins (id int PRIMARY KEY); INSERT INTO m.logins VALUES (1);
			CREATE INDEX ON m.logins (m.password(id), id);
			RESET ROLE;

			-- a table of which b has only a shell
			CREATE TABLE placed (id int PRIMARY KEY); INSERT INTO placed VALUES (1);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d
				WHERE NOT EXISTS (SELECT FROM placed s WHERE s.id = d.id);
			GRANT SELECT ON open_docs TO mallory;
			SET ROLE mallory;
			CREATE FUNCTION m.says(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
				RAISE LOG 'she sees <%>', (SELECT body FROM public.open_docs); RETURN '';
				EXCEPTION WHEN OTHERS THEN RAISE LOG 'she sees <%>', SQLERRM; RETURN ''; END$$;
			CREATE TABLE m.said (id int PRIMARY KEY); INSERT INTO m.said VALUES (1); CREATE INDEX ON m.said (m.says(id));
			SQL
		$g->sql('a', "SELECT replp2p.set_placement('placed', nodes => '{a}')");
		my $node = $g->add_cluster('b');
		$g->join('b', 'a');

		my $she = 'SET SESSION AUTHORIZATION mallory; SET enable_seqscan = off; SET enable_bitmapscan = off; SET enable_sort = off';
		foreach my $name (qw(a b))
		{
			$g->sql($name, 'VACUUM m.t, m.b, m.logins');
			foreach my $view (qw(by_view by_policy))
			{
				is($g->sql($name, "$she; TABLE $view"), '', "$name: $view hides the row");
				isnt($g->sql($name, "$she; SELECT m.peek(name) FROM m.t WHERE name >= '$view' ORDER BY name LIMIT 1"), 'secret',
					"$name: her index lacks the row of $view");
			}
			unlike($g->sql($name, "$she; SELECT m.try(id) FROM m.b ORDER BY 1 LIMIT 1"), qr/secret/,
				"$name: no parallel worker of her REINDEX has seen it");
			is($g->sql($name, "$she; SELECT m.password(1)"), '', "$name: the view hides a row of the catalog");
			unlike($g->sql($name, "$she; SELECT m.password(id) FROM m.logins ORDER BY 1 LIMIT 1"), qr/SCRAM/,
				"$name: her index lacks it");
		}

		my sub seen { return join ',', $node->log_text =~ /LOG: +she sees <(.*)>/g }
		like(seen(), qr/./, 'her function runs in the join');
		unlike(seen(), qr/secret/, 'a shell hides its row there');
		$node->log_forget;
		$g->sql('a', 'INSERT INTO m.said VALUES (2)');
		$g->sync;
		unlike(seen(), qr/secret/, 'and in apply');
		is($g->sql('b', 'SET ROLE mallory; TABLE open_docs'), '', 'and from a client');
	},

	'A generated column sees no row that a view hides by a table which is not copied yet, and passes no trigger' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE docs (id int PRIMARY KEY, body text);
			INSERT INTO docs SELECT i, CASE i WHEN 1 THEN 'secret' ELSE 'open' END FROM generate_series(1, 10000) i;
			CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d
				WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
			CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.who = current_user; RETURN NEW; END';
			CREATE UNLOGGED TABLE sessions (who text);
			CREATE TRIGGER stamp BEFORE INSERT ON sessions FOR EACH ROW EXECUTE FUNCTION stamp();
			GRANT SELECT ON open_docs TO mallory; GRANT INSERT ON sessions TO mallory;
			SET ROLE mallory;
			CREATE UNLOGGED TABLE m.loot (body text);
			CREATE FUNCTION m.peek() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
				BEGIN INSERT INTO m.loot SELECT body FROM public.open_docs WHERE id = 1; EXCEPTION WHEN OTHERS THEN END;
				BEGIN INSERT INTO public.sessions VALUES ('boss'); EXCEPTION WHEN OTHERS THEN END;
				RETURN true; END$$;
			CREATE FUNCTION m.at_last(id int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN id <> 3000 OR m.peek(); END';
			CREATE TABLE m.t (id int PRIMARY KEY, b bool GENERATED ALWAYS AS (m.at_last(id)) STORED);
			INSERT INTO m.t SELECT generate_series(1, 3000);
			SQL
		$g->add_cluster('b');
		$g->join('b', 'a');
		for my $node (qw(a b))
		{
			is($g->sql($node, 'SET ROLE mallory; TABLE m.loot'), '', "$node: she has read no hidden row");
			is($g->sql($node, "SELECT count(*) FROM sessions WHERE who = 'boss'"), 0, "$node: she has passed no trigger");
		}
	},

	# The generated columns keep what the code has seen.
	'It sees no such row in a parallel worker, nor if row security is what keeps its role from the table' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE docs (id int PRIMARY KEY, body text);
			INSERT INTO docs SELECT i, CASE i WHEN 1 THEN 'secret' ELSE 'open' END FROM generate_series(1, 10000) i;
			CREATE TABLE notes (id int PRIMARY KEY, body text); INSERT INTO notes TABLE docs;
			CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
			CREATE TABLE banned (id int PRIMARY KEY); INSERT INTO banned VALUES (1);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d
				WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
			CREATE VIEW open_notes WITH (security_barrier) AS SELECT * FROM notes d
				WHERE NOT EXISTS (SELECT FROM banned s WHERE s.id = d.id);
			ALTER TABLE notes ENABLE ROW LEVEL SECURITY; ALTER TABLE banned ENABLE ROW LEVEL SECURITY;
			GRANT SELECT ON open_docs, open_notes, notes, banned TO mallory;
			SET ROLE mallory;
			CREATE FUNCTION m.doc() RETURNS text PARALLEL SAFE LANGUAGE plpgsql
				AS $$BEGIN RETURN (SELECT body FROM public.open_docs WHERE id = 1); END$$;
			CREATE FUNCTION m.try(id int, q text, parallel text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
				IF id <> 3000 THEN RETURN NULL; END IF;
				PERFORM set_config(name, parallel, true), set_config('max_parallel_workers', '8', true),
					set_config('max_parallel_workers_per_gather', '2', true), set_config('row_security', 'on', true)
				FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
				EXECUTE q INTO q; RETURN q;
				EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
			CREATE TABLE m.t (id int PRIMARY KEY,
				plain text GENERATED ALWAYS AS (m.try(id, 'SELECT m.doc()', 'off')) STORED,
				parallel text GENERATED ALWAYS AS (m.try(id, 'SELECT m.doc()', 'on')) STORED,
				policy text GENERATED ALWAYS AS (m.try(id, 'SELECT body FROM public.open_notes WHERE id = 1', 'off')) STORED);
			INSERT INTO m.t SELECT generate_series(1, 3000);
			SQL
		$g->add_cluster('b');
		$g->set('b', 'replp2p.join_workers', 1);    # the largest table comes first
		$g->join('b', 'a');
		for my $node (qw(a b))
		{
			isnt($g->sql($node, "SET ROLE mallory; SELECT $_ FROM m.t WHERE id = 3000"), 'secret', "$node: $_")
			  for qw(plain parallel policy);
		}
	},

	'A user mapping does not lead to a more powerful remote role after a join' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE ROLE reader LOGIN; CREATE EXTENSION postgres_fdw;
			CREATE TABLE docs (body text PRIMARY KEY); INSERT INTO docs VALUES ('secret');
			ALTER TABLE docs ENABLE ROW LEVEL SECURITY; GRANT SELECT ON docs TO reader;
			SQL
		my ($host, $port) = ($g->node('a')->host, $g->node('a')->port);
		$g->sql('a', <<~"SQL");
			CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$host', port '$port', dbname 'postgres');
			CREATE USER MAPPING FOR current_user SERVER s OPTIONS (user 'reader');
			CREATE FOREIGN TABLE f (body text) SERVER s OPTIONS (table_name 'docs');
			CREATE VIEW v AS TABLE f; GRANT SELECT ON v TO mallory;
			SQL
		$g->add_cluster('b');
		$g->sql('b', 'CREATE ROLE mallory LOGIN');
		$g->join('b', 'a');
		unlike(($g->node($_)->psql('postgres', 'TABLE v', extra_params => [ '-U', 'mallory' ]))[1], qr/secret/,
			"$_: she reads no hidden row") for qw(a b);
		is($g->sql('b', 'SELECT umoptions FROM pg_user_mapping'), '{user=reader}', 'the options are copied');
	});

done_testing();
