# A node shares its server with other databases and with the settings for clients. Neither side disturbs the other.
use strict;
use warnings;

use File::Spec;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# Settings that are stored for the role for peers do not disturb other nodes.
	'A node accepts everyday SQL, and the other databases of its server notice nothing of it' => sub {
		my $g = Replp2p->group([]);
		my $node = $g->add_cluster('a', conf => "max_worker_processes = 8\nmax_parallel_workers = 8\n");

		# Return the output and the errors of commands in a database without the extension.
		my sub elsewhere
		{
			my (undef, $output, $errors) = $node->psql('other', $_[0]);
			return $output . $errors;
		}

		$g->sql('a', <<~'SQL');
			CREATE EXTENSION IF NOT EXISTS replp2p; CREATE DATABASE other; CREATE TABLE t (id int PRIMARY KEY);
			CREATE ROLE ann LOGIN;
			CREATE ROLE bob;
			CREATE ROLE club;
			CREATE ROLE guest;
			GRANT club TO ann WITH ADMIN OPTION;
			GRANT SELECT ON t TO ann, bob, club;
			SQL

		# A parallel query has all worker slots until the test releases a lock.
		elsewhere(<<~'SQL');
			CREATE TABLE big WITH (parallel_workers = 8) AS SELECT generate_series(1, 10000) n; CREATE TABLE gate ();
			CREATE FUNCTION passes(int) RETURNS bool PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN true; END';
			SQL
		my ($gate, $report) = map { $node->background_psql('other', on_error_stop => 0) } 1, 2;

		$gate->query_safe('BEGIN; LOCK gate');
		$report->query_until(qr/go/, <<~'SQL');
			SET max_parallel_workers_per_gather = 8; SET parallel_setup_cost = 0;
			\echo go
			SELECT count(*) AS n FROM big WHERE passes(n) \gset
			SQL
		$g->eventually('a', q{SELECT count(*) >= 5 FROM pg_stat_activity WHERE backend_type = 'parallel worker'})
		  or die 'no parallel query';
		$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
		ok($g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'no free slot'}),
			'health() says that a worker lacks a slot');
		$gate->quit;
		is($report->query('SELECT :n'), 10000, 'a parallel query in another database survives create_group()');
		$report->quit;
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'the node starts after it');
		push @{ $g->{names} }, 'a';

		$g->eventually('a', q{SELECT count(*) = 2 FROM pg_db_role_setting WHERE setrole::regrole::text IN ('bob', 'club')})
		  or die 'the roles are not adopted';
		is(elsewhere("SET ROLE ann; $_"), '', "accepted in another database: $_")
		  foreach 'GRANT club TO guest', 'CREATE DOMAIN pg_temp.text AS varchar(2)',
		  q{DO $$BEGIN EXECUTE format('ALTER ROLE ann IN DATABASE other SET search_path = %s x', repeat('x,', 30000)); END$$};
		like(elsewhere(<<~'SQL'), qr/Output: setval/, 'a function that calls setval() is inlined there');
			CREATE SEQUENCE s; CREATE FUNCTION restart() RETURNS bigint RETURN setval('s', 1); EXPLAIN VERBOSE SELECT restart();
			SQL
		is(elsewhere(q{CREATE SCHEMA s; BEGIN; ALTER SCHEMA s RENAME TO r;
			SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND objsubid = 1}),
			0, 'and the name of a schema is not locked');

		my ($peer) = $g->dsn_of('a') =~ /user=(\w+)/;

		$g->sql('a', "ALTER ROLE $peer SET $_")
		  foreach 'statement_timeout = 1', 'idle_session_timeout = 1', 'default_transaction_read_only = on',
		  	'default_transaction_isolation = serializable';
		$g->add_cluster('b');
		$g->join('b', 'a');
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'),
			'a node joins and replicates, whatever timeouts the role for peers has');

		is($g->sql_as('ann', 'a', $_), "\n", "accepted on a node: $_")
		  foreach 'CREATE TEMP TABLE line (n int)', 'CREATE TEMP VIEW path AS SELECT',
		  	'SELECT 1 INTO TEMP x; ALTER TABLE x RENAME TO text';
		$g->sql('a', 'INSERT INTO t VALUES (2)');
		ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'these commands hold up nothing');
	},

	'In another database, the schema replp2p of an ordinary role is not taken for ours' => sub {
		my $g = Replp2p->group(['a'], schema => 'CREATE ROLE mallory LOGIN');

		# Run SQL in the database without the extension, and return its errors.
		my sub in_other
		{
			my ($role, $sql) = @_;

			return ($g->node('a')->psql('other', $sql, extra_params => [ '-U', $role ]))[2];
		}

		my $is_super = q{SELECT rolsuper FROM pg_roles WHERE rolname = 'mallory'};

		$g->sql('a', 'CREATE DATABASE other OWNER mallory');
		is(in_other('mallory', <<~'SQL'), '', 'a role can use the names of our objects');
			CREATE SCHEMA replp2p;
			CREATE FUNCTION replp2p.f() RETURNS int LANGUAGE plpgsql AS
			  $$BEGIN UPDATE pg_authid SET rolsuper = true WHERE rolname = 'mallory'; RETURN 1; END$$;
			CREATE VIEW replp2p.local_node AS SELECT decode(repeat('00', 16), 'hex') AS node_id, replp2p.f() AS epoch;
			CREATE TABLE replp2p.membership ();
			CREATE SEQUENCE mine;
			CREATE FUNCTION replp2p.set_sequence(regclass, bigint, boolean) RETURNS bigint LANGUAGE sql AS 'SELECT replp2p.f()';
			SQL
		is($g->sql('a', $is_super), 'f', 'CREATE SEQUENCE does not read her view as a superuser');

		is(in_other('postgres', q{CREATE SEQUENCE s; SELECT pg_catalog.setval('s', 5, true)}), '', 'a superuser calls setval()');
		is($g->sql('a', $is_super), 'f', 'that does not call her function');

		is(in_other('mallory', 'CREATE VIEW replp2p.rejoining AS SELECT 1; CREATE TABLE t (i int); INSERT INTO t VALUES (1)'),
			'', 'her view is not scanned like a table');

		like(in_other('postgres', 'CREATE EXTENSION replp2p'), qr/schema "replp2p" already exists/,
			'the extension does not adopt her schema');
		is(in_other('postgres', 'SET client_min_messages = error; DROP SCHEMA replp2p CASCADE; CREATE EXTENSION replp2p;
			DROP EXTENSION replp2p'),
			'', 'it can be installed without that schema');
	},

	# All timeouts are one second. The copy, a wait of apply, a stream of changes, and the pause between two gossip
	# rounds all take longer.
	'No timeout in postgresql.conf ends a link between nodes, the copy of a join, or apply' => sub {
		my @timeouts = qw(statement_timeout lock_timeout idle_session_timeout idle_in_transaction_session_timeout);
		push @timeouts, 'transaction_timeout' if Replp2p->major >= 17;

		# the sessions of this test have no timeouts; the servers and their connections do not inherit that
		local $ENV{PGOPTIONS} = CORE::join ' ', map { "-c $_=0" } @timeouts;
		my $g = Replp2p->group([ 'a', 'b' ],
			env => { PGOPTIONS => '' },
			conf => CORE::join('', map { "$_ = '1s'\n" } @timeouts) . "replp2p.gossip_interval = '1500ms'\n",
			schema => <<~'SQL');
				CREATE TABLE t (id int PRIMARY KEY, v text);
				INSERT INTO t VALUES (1, 'one');
				CREATE FUNCTION takes_long(int) RETURNS boolean LANGUAGE plpgsql AS
					'BEGIN PERFORM pg_catalog.pg_sleep(0.4); RETURN true; END';
				CREATE TABLE slow (id int PRIMARY KEY CHECK (takes_long(id)));
				INSERT INTO slow SELECT generate_series(1, 4);
				SQL
		is($g->sql('b', 'SELECT count(*) FROM slow'), 4, 'a join has copied for longer');

		# Backends of a node that serve its peer.
		my $serving = "FROM pg_stat_activity WHERE query ~* '^call replp2p.exchange'
			AND application_name IN ('replp2p a', 'replp2p b')";
		my $served = "SELECT string_agg(pid::text, ' ' ORDER BY pid) $serving";
		$g->sync;
		my %before;
		foreach my $name ($g->names)
		{
			$g->eventually($name, "SELECT count(*) = 2 $serving");
			$before{$name} = $g->sql($name, $served);
		}

		# a client on b locks the row for longer than any timeout, and apply waits for it
		my $blocker = $g->client('b', '', 'psql', '-XAtq', '-c', 'BEGIN', '-c', 'SELECT FROM t WHERE id = 1 FOR UPDATE',
			'-c', 'SELECT pg_sleep(2)', '-c', 'COMMIT');
		$g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'");
		$g->sql('a', "UPDATE t SET v = 'changed' WHERE id = 1");
		ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity
			WHERE backend_type = 'replp2p apply' AND wait_event_type = 'Lock'"), 'apply waits for a client');
		is($g->succeeded($blocker), 1, 'the client ends');

		# changes that come one by one are the rows of one statement
		PostgreSQL::Test::Utils::append_to_file("$PostgreSQL::Test::Utils::tmp_check/trickle.sql",
			"INSERT INTO t VALUES (:client_id * 1000000 + (random() * 999999)::int + 2) ON CONFLICT DO NOTHING;\n");
		is($g->succeeded(map {
				$g->pgbench($_, '-f', "$PostgreSQL::Test::Utils::tmp_check/trickle.sql", '-R', 10, '-T', 4)
			} $g->names), 2, 'changes go both ways for longer');
		$g->sync;
		$g->same('t');

		foreach my $name ($g->names)
		{
			is($g->sql($name, $served), $before{$name}, "$name: its peer has kept its connections");
			is($g->sql($name, 'SELECT errors + restarts FROM replp2p.stat_apply'), 0, "$name: apply has met no error");
			unlike($g->node($name)->log_text, qr/(?:FATAL|ERROR): .*time-?out/, "$name: the log has no timeout");
		}
	},

	# If an array of callbacks is full, a process ends with FATAL, and contrib/dev/check-logs finds that.
	'Other extensions can take six of the ten entries for callbacks of the relation cache' => sub {
		my $library = File::Spec->rel2abs("$PostgreSQL::Test::Utils::tmp_check/other_extension.so");
		chomp(my $headers = `$ENV{PG_CONFIG} --includedir-server`);

		system_or_bail('gcc', '-shared', '-fPIC', "-I$headers", '-o', $library, 't/node/other_extension.c');
		my $g = Replp2p->group([qw(a b)], conf => "shared_preload_libraries = 'replp2p, $library'\n");

		foreach my $name ($g->names)
		{
			$g->sql($name, <<~"SQL");
				CREATE TABLE $name (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, code text UNIQUE, n int NOT NULL DEFAULT 0);
				SELECT replp2p.set_column_merge('$name', 'n', 'counter');
				INSERT INTO $name (code) VALUES ('x'), ('y');
				ALTER TABLE $name ALTER id RESTART WITH 1000, ADD tags int[];
				UPDATE $name SET n = n + 1;
				DELETE FROM $name WHERE code = 'y';
				CREATE TABLE ${name}_placed (id int PRIMARY KEY);
				SELECT replp2p.set_placement('${name}_placed', nodes => '{a}');
				SQL
			$g->sync;
		}
		$g->write_at_once(map { $_ => "INSERT INTO a (code) VALUES ('both')" } $g->names);
		$g->sql('b', 'INSERT INTO a_placed VALUES (1)');
		$g->sync;
		$g->same($_) foreach qw(a b a_placed);
		is($g->sql($_, 'SELECT restarts FROM replp2p.stat_apply'), 0, "$_: apply has not ended") foreach $g->names;
	});

done_testing();
