# In its own session, a role gets past no check by the moment at which its code runs.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

cases([],
	'A role reads no hidden row by an unchecked key, a slow statement or an old snapshot' => sub {
		my $g = Replp2p->group([qw(a b)], schema => <<~'SQL');
			CREATE ROLE eve LOGIN;
			CREATE TABLE projects (id int PRIMARY KEY, owner name); INSERT INTO projects VALUES (1, 'alice');
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'SECRET');
			CREATE VIEW hers WITH (security_barrier) AS SELECT body FROM docs JOIN projects USING (id) WHERE owner = current_user;
			CREATE TABLE sealed (id int); INSERT INTO sealed VALUES (1), (2);
			CREATE VIEW unsealed WITH (security_barrier) AS SELECT body FROM docs WHERE id NOT IN (TABLE sealed);
			CREATE VIEW mine WITH (security_barrier) AS SELECT *, (SELECT body FROM docs d WHERE d.id = p.id) FROM projects p
				WHERE owner = current_user;
			CREATE VIEW guesses AS SELECT * FROM projects WHERE (id, owner::text) NOT IN (TABLE docs) WITH CHECK OPTION;
			CREATE FUNCTION harmless() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM docs);
			GRANT SELECT, INSERT ON projects, hers, mine, guesses, unsealed TO eve
			SQL

		my sub session { return $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]) }

		$g->ddl_alone('b', 'CREATE PUBLICATION p FOR ALL TABLES');
		$g->node('b')->stop;
		$g->sql('a', q{SELECT replp2p.evict_node('b'); DELETE FROM sealed WHERE id = 2});
		$g->node('b')->start;
		my $eve = session();
		$eve->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
		$g->sql('b', 'SELECT replp2p.rejoin(' . $g->sql('a', 'SELECT quote_literal(replp2p.create_invite())') . ')');
		$g->ready('b');
		is(scalar $eve->query("TABLE unsealed;\n\\echo :SQLSTATE\nROLLBACK"), '40001',
			'an old snapshot sees no table that a join has truncated');
		$g->ddl_alone('b', 'DROP PUBLICATION p');

		$g->sql('a', q{SELECT replp2p.set_placement('projects', nodes => '{a}')});
		$g->eventually('b', 'SELECT true FROM replp2p.aside_tables') or die 'no shell';
		my $peek = <<~'SQL';
			CREATE FUNCTION pg_temp.peek(i int) RETURNS int LANGUAGE plpgsql AS
				$$BEGIN IF i = 2 THEN RAISE 'saw %%', (TABLE %s); END IF; RETURN i; END$$;
			INSERT INTO projects SELECT pg_temp.peek(i), 'eve' FROM generate_series(-30, 2) i
			SQL
		like($g->sql_as('eve', 'b', sprintf($peek, $_)), qr/duplicate key/, "a function cannot read $_ after a duplicate in a shell")
		  foreach qw(hers unsealed);
		like($g->sql_as('eve', 'b', q{INSERT INTO mine SELECT i, 'eve' FROM generate_series(-30, 1) i RETURNING body::int}),
			qr/duplicate key/, 'nor can RETURNING');
		like($g->sql_as('eve', 'b', q{INSERT INTO guesses SELECT i, 'SECRET' FROM generate_series(-30, 1) i}), qr/duplicate key/,
			'nor can a check option');
		like($g->sql_as('eve', 'b', 'INSERT INTO projects SELECT CASE i WHEN 2 THEN harmless() ELSE i END
			FROM generate_series(-30, 2) i'),
			qr/duplicate key(?!.*already exists)/s, 'the error shows no key by the rights of a function');
		like($g->sql_as('eve', 'b', <<~'SQL'), qr/duplicate key/, 'a command that is rolled back does not switch the check off');
			CREATE FUNCTION pg_temp.peek(i int) RETURNS int LANGUAGE plpgsql AS $$BEGIN
				BEGIN GRANT SELECT ON projects TO eve; RAISE 'undo'; EXCEPTION WHEN others THEN END;
				IF (SELECT count(*) FROM hers) > 0 THEN RAISE 'saw it'; END IF; RETURN i; END$$;
			INSERT INTO projects SELECT pg_temp.peek(i), 'eve' FROM generate_series(0, 2) i
			SQL

		$eve->{stderr} = '';
		$eve->query_safe(<<~'SQL');
			SET default_transaction_isolation = 'repeatable read';
			CREATE FUNCTION pg_temp.delay() RETURNS void LANGUAGE plpgsql AS
				'BEGIN PERFORM (SELECT id FROM projects) FROM pg_advisory_xact_lock(1); EXCEPTION WHEN insufficient_privilege THEN END'
			SQL
		my $locker = session();
		foreach my $query ('SELECT owner FROM projects', 'SELECT owner FROM projects WHERE id = 1', 'SELECT count(*) FROM projects',
			'SELECT id FROM projects WHERE pg_size_bytes(owner) = 1')
		{
			$g->ddl('GRANT SELECT ON projects TO eve');
			$locker->query_safe('SELECT pg_advisory_lock(1)');
			$eve->query_until(qr/go\n/, "\\echo go\nSELECT ($query) FROM pg_temp.delay();\n");
			$g->eventually('b', q{SELECT true FROM pg_stat_activity WHERE usename = 'eve' AND wait_event = 'advisory'})
			  or die 'no wait';
			$g->ddl('REVOKE SELECT ON projects FROM eve');
			$locker->query_safe('SELECT pg_advisory_unlock(1)');
			is(scalar $eve->query('\echo :SQLSTATE'), '42501', "no rows that are newer than a REVOKE: $query");
		}
		$_->quit foreach $eve, $locker;
	},

	# A commit rebuilds the indexes of tables with ON COMMIT DELETE ROWS.
	'Functions that run inside of a commit pass the same checks as other code' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF,
			schema => 'CREATE ROLE eve LOGIN; CREATE TABLE t (id int PRIMARY KEY); GRANT INSERT ON t TO eve');
		my $setup = <<~'SQL';
			CREATE FUNCTION pg_temp.run() RETURNS int LANGUAGE plpgsql
				AS $$BEGIN EXECUTE coalesce(current_setting('app.late', true), ''); RETURN 1; END$$;
			CREATE FUNCTION pg_temp.one() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.run(); END';
			CREATE TEMP TABLE x (i int) ON COMMIT DELETE ROWS; CREATE INDEX ON x USING spgist (int4range(i, pg_temp.one()));
			SQL

		my sub session
		{
			my $session = $g->node('a')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

			$session->query_safe($setup);
			return $session;
		}

		# Start a transaction that runs one statement before its commit, and one inside of it.
		my sub commit_start
		{
			my ($session, $early, $late) = @_;

			$session->query_until(qr/go/,
				"\\echo go\nDO \$\$BEGIN LOCK x IN ACCESS SHARE MODE; $early; SET LOCAL app.late = '$late'; COMMIT; END\$\$;\n");
		}

		leader_set($g, 'a');
		all_follow($g);
		my ($sleeper, $writer) = (session(), session());
		is($g->sql('a', "CREATE TEMP TABLE x (i int UNIQUE) ON COMMIT DELETE ROWS; INSERT INTO x VALUES (0);
			CREATE TEMP TABLE y () ON COMMIT DROP; SELECT count(*), to_regclass('y') FROM x"), '0|', 'ON COMMIT works');

		commit_start($sleeper, 'CREATE TEMP TABLE u ()', 'SELECT pg_sleep(20)');
		my $sleeps = q{FROM pg_stat_activity WHERE wait_event = 'PgSleep'};
		$g->eventually('a', "SELECT true $sleeps") or die 'the function does not run';
		is($g->sql('a', "SELECT pg_terminate_backend(pid, 15000) $sleeps"), 't', 'such a function can be terminated');
		$sleeper->{run}->kill_kill;

		my $capture = capture_stop($g, 'a');
		commit_start($writer, 'SET LOCAL synchronous_commit = local', 'INSERT INTO public.t VALUES (1) ON CONFLICT DO NOTHING');
		ok($g->eventually('a', q{SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE usename = 'eve'}),
			'its write waits for a majority');
		kill 'CONT', $capture;
		$writer->quit;

		like($g->sql_as('eve', 'a', q{BEGIN; CREATE TEMP TABLE u (); PREPARE TRANSACTION 'x'}), qr/temporary objects/,
			'PREPARE ends before such code');

		$g->set('a', @$_) foreach [ autovacuum => 'on' ], [ autovacuum_naptime => '1s' ];
		$g->sql('a', <<~'SQL');
			CREATE FUNCTION writes() RETURNS int LANGUAGE plpgsql
				AS 'BEGIN INSERT INTO public.t VALUES (2) ON CONFLICT DO NOTHING; RETURN 1; END';
			CREATE FUNCTION hides(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.writes(); END';
			CREATE UNLOGGED TABLE sampled (i int); CREATE STATISTICS s ON hides(i) FROM sampled;
			INSERT INTO sampled SELECT generate_series(1, 200); INSERT INTO t SELECT generate_series(100, 300)
			SQL
		ok($g->wait_until(sub { $g->node('a')->log_contains('writes of autovacuum') }),
			'code in autovacuum cannot write without a majority');
		ok($g->eventually('a', q{SELECT autoanalyze_count > 0 FROM pg_stat_user_tables WHERE relname = 't'}),
			'other tables are analyzed');
	});

done_testing();
