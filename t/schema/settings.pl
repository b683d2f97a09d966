# A command runs on other nodes with the settings of its client, but changes no setting of the worker that runs it.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A command takes its text search configuration along' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE owner; CREATE SCHEMA s AUTHORIZATION owner CREATE TABLE t (id int PRIMARY KEY)');
		$g->ddl(q{CREATE TEXT SEARCH CONFIGURATION mine (COPY = german); SET default_text_search_config = mine;
			CREATE MATERIALIZED VIEW words AS SELECT to_tsvector('die running dogs')});
		ok($g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'words'}), 'a view is filled');
		$g->same('words', 'with the text search configuration of its command');
		$g->ddl(<<~'SQL');
			CREATE SCHEMA closed; CREATE TEXT SEARCH CONFIGURATION closed.c (COPY = simple); ALTER TABLE s.t OWNER TO owner;
			SET default_text_search_config = 'closed.c'; SELECT to_tsvector(''); SET ROLE owner;
			ALTER TABLE s.t ADD CONSTRAINT small CHECK (abs(id) < 9)
			SQL
		is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE conname = 'small'}), 1,
			'a configuration that its role cannot use blocks no command');
	},

	"A role cannot set a superuser's setting by a placeholder that a SECURITY DEFINER command takes along" => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
			CREATE FUNCTION valid(int) RETURNS bool LANGUAGE plpgsql
				AS $$BEGIN RAISE LOG 'in effect: %', current_setting('plpgsql.variable_conflict'); RETURN true; END$$;
			CREATE FUNCTION finish_load() RETURNS void SECURITY DEFINER SET search_path = pg_catalog, pg_temp LANGUAGE sql
				AS 'ALTER TABLE public.t ADD CHECK (public.valid(id))';
			SQL

		# The setting is a placeholder only in a process that has not loaded PL/pgSQL.
		$g->node('b')->restart;
		$g->ready('b');
		$g->sql_as('mallory', 'a', 'SET plpgsql.variable_conflict = use_column; SELECT finish_load()');
		$g->sync;
		for my $name ('a', 'b')
		{
			my ($value) = $g->node($name)->log_text =~ /in effect: (\w+)/;
			is($value, 'error', "her value has no effect on $name");
		}
	},

	'The script of an extension can add its schema to the search_path of clients, also if a worker runs it' => sub {
		my ($g) = @_;

		my $extension = qx{pg_config --sharedir} =~ s/\n//r . '/extension/extends_path';
		unlink glob("$extension*");
		append_to_file("$extension.control", "default_version = '1'\n");
		append_to_file("$extension--1.sql", <<~'SQL');
			DO $$ BEGIN
				EXECUTE format('ALTER DATABASE %I SET search_path = %s, added; SET search_path = %2$s, added',
					current_database(), reset_val) FROM pg_settings WHERE name = 'search_path';
			END $$;
			CREATE TABLE @extschema@.of_script AS SELECT current_setting('search_path') AS path;
			SQL
		append_to_file("$extension--1--2.sql", q{CREATE TABLE loaded (id int); COPY loaded FROM PROGRAM 'echo 1'});
		append_to_file("$extension--2--3.sql", 'CREATE TABLE emptied (id int); TRUNCATE emptied');
		append_to_file("$extension--3--mixed.sql", 'TRUNCATE emptied, seen');
		append_to_file("$extension--3--4.sql",
			'CREATE TEMP TABLE scratch (); CREATE TABLE late (id int); TRUNCATE scratch, late; DROP TABLE scratch');
		append_to_file("$extension--4--5.sql", <<~'SQL');
			DO $$ BEGIN
				EXECUTE 'CREATE FUNCTION with_path() RETURNS int SET search_path = ' || reset_val || ' RETURN 1' FROM pg_settings
					WHERE name = 'search_path';
			END $$;
			SQL

		my $stored = 'SELECT unnest(setconfig) FROM pg_db_role_setting';
		$g->ddl(<<~'SQL');
			CREATE FUNCTION paths(int) RETURNS text IMMUTABLE RETURN (SELECT setting || ' / ' || reset_val FROM pg_settings
				WHERE name = 'search_path');
			CREATE TABLE seen (id int PRIMARY KEY, path text GENERATED ALWAYS AS (paths(id)) STORED);
			SQL
		my $pinned = 'pg_catalog, pg_temp / pg_catalog, pg_temp';

		$g->set('b', 'search_path', 'public');
		$g->ddl('CREATE EXTENSION extends_path; INSERT INTO seen VALUES (1)');
		is($g->sql('b', $stored), 'search_path=public, added', 'in apply, the script extends the path of that server');
		is($g->sql('b', 'SELECT path FROM seen'), $pinned, 'the worker keeps its own path');

		$g->add_cluster('c');
		$g->sql('a', 'ALTER DATABASE postgres SET search_path = public, "O, ther", added');
		$g->join('c', 'a');
		is($g->sql('c', $stored), 'search_path=public, "O, ther", added',
			'in a join, it keeps the path of the sponsor\'s database');
		is($g->sql('c', 'SELECT path FROM seen'), $pinned, 'the join keeps its own path');

		$g->ddl('DROP EXTENSION extends_path');
		$g->ddl_alone('b', 'CREATE ROLE eve; ALTER DATABASE postgres OWNER TO eve; SET ROLE eve;
			ALTER DATABASE postgres SET search_path = public, pg_catalog');
		$g->ddl_alone('b', 'ALTER DATABASE postgres OWNER TO CURRENT_USER');
		$g->ddl('CREATE EXTENSION extends_path');
		unlike($g->sql('b', 'TABLE of_script'), qr/public/, 'a path that an ordinary role has stored does not reach the script');
		is($g->sql('b', $stored), 'search_path=public, pg_catalog, added', 'but is extended');

		$g->ddl("ALTER EXTENSION extends_path UPDATE TO '$_'") foreach 2, 3;
		is($g->sql('b', 'SELECT id FROM loaded, of_script'), 1, 'no write of a script to its own tables is sent as well');

		like(eval { $g->sql('a', q{ALTER EXTENSION extends_path UPDATE TO 'mixed'}) } // $@,
			qr/cannot replicate a TRUNCATE of both/, 'one statement cannot be sent in part');
		ok(eval { $g->ddl(q{ALTER EXTENSION extends_path UPDATE TO '4'}); 1 }, 'a temporary table does not count');

		my $update = q{ALTER EXTENSION extends_path UPDATE TO '5'};
		$g->sql('a', $update);
		ok($g->eventually('b',
			q{SELECT count(*) = 1 FROM replp2p.failed_changes f WHERE f::text ~ 'stores the default search_path'}),
			'the default path of a worker is stored nowhere else');
		$g->ddl_alone('b', $update);
		ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.failed_changes'), 'the hint helps');
	});

done_testing();
