# If something on one node prevents a command of another node, apply waits. health() names the obstacle, and gives the
# command that clears the way. Only a session that stays idle is ended.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'If apply waits for an index, a session that holds up its build is named, and terminated if it is idle' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v int);'
			  . join '', map { "CREATE MATERIALIZED VIEW m$_ AS SELECT 1 WITH NO DATA;" } 1 .. 3);
		$g->ddl('CREATE ROLE eve LOGIN');

		foreach my $case ([ snapshot => 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT', '' ],
			[ locks => 'BEGIN; PREPARE p AS SELECT FROM m1, m2, m3', join '', map { "REFRESH MATERIALIZED VIEW m$_;" } 1 .. 3 ])
		{
			my ($name, $holds, $before) = @$case;
			my $session = $g->node('b')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
			my $pid = $session->query_safe('SELECT pg_backend_pid()');

			$g->set('b', 'replp2p.blocker_timeout', 0);
			$session->query_safe($holds);
			$g->sql('a', "$before CREATE UNIQUE INDEX CONCURRENTLY $name ON t (v); ALTER TABLE t ADD UNIQUE USING INDEX $name");
			ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() h WHERE h::text ~ 'PID $pid'"),
				"$name: health() names the session");
			$g->set('b', 'replp2p.blocker_timeout', '1s');
			ok($g->eventually('b', "SELECT count(*) = 1 FROM pg_constraint WHERE conname = '$name'"), "$name: apply goes on");
			$session->{run}->kill_kill;
			$g->sync;
		}
	},

	'Rows of an unlogged table stay until an operator removes or corrects them' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE marks (id int PRIMARY KEY)');
		my $n = 0;

		$g->ddl('CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper');

		# Create a schema whose table u has two rows on b. Returns the start of a script for its owner.
		my sub prepare
		{
			my ($more) = @_;
			my $begin = 'SET ROLE keeper; SET search_path = s' . ++$n . ';';

			$g->ddl("$begin CREATE SCHEMA s$n; CREATE DOMAIN word text; CREATE UNLOGGED TABLE u (id int, v word, n int);
				CREATE TABLE p (LIKE u) PARTITION BY LIST (id);" . ($more // ''));
			$g->sql('b', "INSERT INTO s$n.u VALUES (1, 'x'), (1, 'y')");
			return $begin;
		}

		my sub goes_on
		{
			$g->sql('a', "INSERT INTO marks VALUES ($n)");
			$g->eventually('b', "SELECT max(id) = $n FROM marks")
			  or die $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes');
		}

		# Wait until health() on b names the table u, and return the command at the end of its hint.
		my sub remedy
		{
			my $query = "SELECT hint FROM replp2p.health() WHERE heard IS NULL AND hint ~ 'unlogged table.* s$n.u\$'";

			$g->eventually('b', "SELECT EXISTS ($query)") or die $g->sql('b', 'TABLE replp2p.failed_changes');
			return $g->sql('b', $query) =~ s/^.*?: //sr;
		}

		my sub rows { return $g->sql('b', "SELECT count(*) FROM ONLY s$n.u") }

		foreach my $case (
			['ALTER TABLE u ADD PRIMARY KEY (id)'], ['ALTER TABLE u ALTER v TYPE int USING v::int'],
			['CREATE UNIQUE INDEX CONCURRENTLY i ON u (id); ALTER TABLE u ADD UNIQUE USING INDEX i'],
			['ALTER TABLE u ADD CHECK (1 / (id - 1) > 0)'], [q{ALTER DOMAIN word ADD CHECK (VALUE <> 'x')}],
			['ALTER TABLE u ALTER n SET NOT NULL; ALTER TABLE u ALTER n ADD GENERATED ALWAYS AS IDENTITY'],
			[ 'ALTER TYPE c ALTER ATTRIBUTE v TYPE nothing CASCADE',
				q{CREATE DOMAIN nothing text CHECK (false); CREATE TYPE c AS (id int, v word, n int); ALTER TABLE u OF c} ],
			[ 'ALTER TABLE p DETACH PARTITION p1',
				'ALTER TABLE p ADD PRIMARY KEY (id); CREATE TABLE p1 PARTITION OF p DEFAULT; INSERT INTO p VALUES (1);
					ALTER TABLE u ADD FOREIGN KEY (id) REFERENCES p' ],
			[q{ALTER TABLE u ALTER id TYPE bigint USING id * numeric 'NaN'}],
			[ 'CREATE SCHEMA z CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)', 'ALTER TABLE p ATTACH PARTITION u DEFAULT' ],
			[q{ALTER TABLE u ADD CHECK (v <> 'x')}], ['ALTER TABLE u ADD x int NOT NULL; CREATE TABLE copy (LIKE u)'],
			[ 'ALTER TABLE p ALTER n SET NOT NULL; CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)',
				'ALTER TABLE p ATTACH PARTITION u DEFAULT' ],
			['ALTER TABLE u SET LOGGED'], ['ALTER TABLE p ATTACH PARTITION u FOR VALUES IN (2)'],
			[ 'CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)', 'ALTER TABLE p ATTACH PARTITION u DEFAULT' ])
		{
			$g->sql('a', prepare($case->[1]) . $case->[0]);
			my $remedy = remedy();
			is(rows(), 2, "the rows stay: $case->[0]");
			$g->sql('b', $remedy);
			goes_on();
		}
		is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');

		$g->sql('a', prepare() . 'ALTER TABLE u ADD UNIQUE (id)');
		remedy();
		$g->sql('b', "UPDATE s$n.u SET id = 2 WHERE v = 'y'");
		goes_on();
		is(rows(), 2, 'it is enough to correct the rows');

		$g->sql('a', prepare() . 'ALTER TABLE u ALTER id TYPE bigint, ALTER id SET NOT NULL, ADD UNIQUE (v)');
		goes_on();
		is(rows(), 2, 'nothing waits if the rows allow the command');

		my $begin = prepare('CREATE TABLE sent (PRIMARY KEY (id)) INHERITS (u)');
		$g->ddl_at_once(b => "INSERT INTO s$n.sent VALUES (6)", a => "$begin ALTER TABLE u ADD CHECK (id < 6)");
		is(rows(), 2, 'the constraint is still relaxed for a replicated row');
	},

	'SET LOGGED leaves no rows of one node in a replicated table' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
			CREATE TABLE child (PRIMARY KEY (id)) INHERITS (cache); INSERT INTO child VALUES (1);
			SQL

		$g->sql('b', 'INSERT INTO cache VALUES (2)');
		$g->sql('a', 'ALTER TABLE cache SET LOGGED; INSERT INTO cache VALUES (3)');
		ok($g->eventually('b', q{SELECT error_hint ~ 'DELETE FROM ONLY public.cache$' FROM replp2p.failed_changes}),
			'the command waits for the local row');
		$g->sql('b', 'DELETE FROM ONLY cache');
		$g->sync;
		is($g->sql($_, 'TABLE cache ORDER BY id'), "1\n3", "$_ has only the replicated rows") foreach qw(a b);
		$g->ddl('ALTER TABLE cache SET LOGGED');
		is($g->sql('b', 'TABLE ONLY cache'), 3, 'a table that is logged already may have rows');
	},

	'A temporary object stays until its session drops it, or is ended' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE marks (id int PRIMARY KEY)');
		$g->set('b', 'replp2p.blocker_timeout', 0);
		my $n = 0;

		$g->ddl(<<~'SQL');
			CREATE ROLE nobody LOGIN; CREATE ROLE leaver LOGIN; CREATE ROLE admin IN ROLE leaver;
			GRANT CREATE ON SCHEMA public TO admin;
			CREATE TABLE t (id int PRIMARY KEY, a int, b int, c int, d int, e int, f int, other int);
			CREATE VIEW shown AS SELECT e FROM t; CREATE VIEW hers AS SELECT 1; ALTER VIEW hers OWNER TO leaver;
			GRANT SELECT ON t TO nobody; CREATE TYPE pair AS (x int); CREATE DOMAIN checked AS int;
			SQL

		# Return a session on b that has run a script, and its PID.
		my sub session_with
		{
			my ($script, $role) = @_;
			my $session = $g->node('b')->background_psql('postgres', extra_params => [ '-U', $role // 'nobody' ]);

			return ($session, $session->query_safe("$script; SELECT pg_backend_pid()"));
		}

		# Run a command on a, and write a row after it.
		my sub command { $g->sql('a', $_[0]); $g->sql('a', 'INSERT INTO marks VALUES (' . ++$n . ')'); return }
		my sub arrives { return $g->eventually('b', "SELECT max(id) = $n FROM marks") }
		my sub exists_session { return $g->sql('b', "SELECT count(*) FROM pg_stat_activity WHERE pid = $_[0]") }

		# Wait until a hint of health() on b matches, and return the command at its end.
		my sub remedy
		{
			my $query = "SELECT hint FROM replp2p.health() WHERE heard IS NULL AND hint ~ '$_[0]'";

			$g->eventually('b', "SELECT EXISTS ($query)") or die $g->sql('b', 'TABLE replp2p.failed_changes');
			return $g->sql('b', $query) =~ s/^.*?: //sr;
		}

		# Wait until apply has tried the failing command so many more times.
		my sub retried
		{
			my $attempts = $g->sql('b', 'SELECT attempts FROM replp2p.failed_changes');

			$g->eventually('b', "SELECT attempts >= $attempts + $_[0] FROM replp2p.failed_changes") or die;
			return;
		}

		my ($bystander, $bystander_pid) = session_with('CREATE TEMP VIEW v AS SELECT other FROM t');

		# A new column type makes the server parse constraints again, which evaluates their literals.
		my $trap = <<~'SQL';
			CREATE DOMAIN pg_temp.trap AS int;
			CREATE DOMAIN pg_temp.d AS t CHECK ((VALUE).d > cardinality('{1}'::pg_temp.trap[]));
			CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE LOG ''sprung by %'', 1 + 1; RETURN true; END';
			ALTER DOMAIN pg_temp.trap ADD CHECK (pg_temp.f()) NOT VALID
			SQL

		foreach my $case (
			[ 'CREATE TEMP VIEW v AS SELECT a FROM t', 'ALTER TABLE t ALTER a TYPE bigint' ],
			[ 'CREATE TEMP VIEW v AS SELECT a FROM t', 'ALTER TABLE t DROP a' ],
			[ 'CREATE TEMP VIEW v AS TABLE shown', 'BEGIN; DROP VIEW shown; ALTER TABLE t ALTER e TYPE bigint; COMMIT' ],
			[ 'CREATE TEMP TABLE r (r t[])', 'ALTER TABLE t ADD g int DEFAULT 1' ],
			[ 'CREATE TEMP TABLE x OF pair', 'ALTER TYPE pair ADD ATTRIBUTE y int' ],
			[ 'CREATE FUNCTION pg_temp.f(pair) RETURNS int RETURN 1', 'DROP TYPE pair' ],
			[ 'CREATE TEMP TABLE c AS SELECT 1::checked', 'ALTER DOMAIN checked ADD CHECK (VALUE > 0)' ],
			[ 'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1', 'SET ROLE admin; REASSIGN OWNED BY leaver TO admin', 'leaver' ],
			[ 'CREATE TEMP TABLE x ()', 'DROP ROLE leaver', 'leaver' ],
			[ $trap, 'ALTER TABLE t ALTER d TYPE bigint' ])
		{
			my ($session, $pid) = session_with($case->[0], $case->[2]);

			command($case->[1]);
			$g->sql('b', remedy("PID $pid has"));
			ok(arrives(), "health() names the session, and its command clears the way: $case->[1]");
			$session->{run}->kill_kill;
		}
		unlike($g->node('b')->log_text, qr/sprung by 2/, 'apply runs no code of a temporary object');

		my ($session, $pid) = session_with('CREATE TEMP VIEW v AS SELECT b FROM t');
		command('ALTER TABLE t DROP b');
		remedy("PID $pid has");
		retried(2);
		is($session->query_safe('SELECT count(*) FROM v; DROP VIEW v'), 0, 'without a timeout, an idle session keeps its view');
		ok(arrives(), 'replication goes on when it drops the view');

		# The session is busy until the gate opens.
		my $gate = $g->node('b')->background_psql('postgres');
		$gate->query_safe('SELECT pg_advisory_lock(1)');
		$session->query_until(qr/go/, "CREATE TEMP VIEW v AS SELECT c FROM t;\n\\echo go\nSELECT pg_advisory_lock(1);\n");
		$g->eventually('b', "SELECT wait_event = 'advisory' FROM pg_stat_activity WHERE pid = $pid") or die;
		$g->set('b', 'replp2p.blocker_timeout', '500ms');
		command('ALTER TABLE t DROP c');
		remedy("PID $pid has");
		retried(4);
		is(exists_session($pid), 1, 'a busy session outlasts the timeout');
		$gate->quit;
		ok(arrives(), 'replication goes on when it has been idle for that time');
		is(exists_session($pid), 0, 'because it is ended');
		$session->{run}->kill_kill;

		$g->ddl_alone('b', 'CREATE VIEW lasting AS SELECT f FROM t');
		command('ALTER TABLE t ALTER f TYPE bigint');
		$g->eventually('b', 'SELECT attempts >= 5 FROM replp2p.failed_changes') or die;
		is(exists_session($bystander_pid), 1, 'an idle session stays if its view is not the cause');
		$g->ddl_alone('b', 'DROP VIEW lasting');
		arrives() or die;

		$g->node('b')->stop('immediate');
		$bystander->{run}->kill_kill;
		$g->node('b')->start;
		command('ALTER TABLE t DROP other');
		$g->sql('b', remedy('has ended'));
		ok(arrives(), 'health() gives the command that drops a view which a crash has left');
		is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');
	});

done_testing();
