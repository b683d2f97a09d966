# A command means the same on all nodes, whatever other sessions do to the schema while it runs or before it commits.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

cases([qw(a b)],
	'The sessions of a node change the schema one at a time, but create indexes side by side' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve; CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE twin (id int PRIMARY KEY); INSERT INTO t VALUES (1);
			CREATE FUNCTION old() RETURNS int RETURN 1;
			CREATE FUNCTION held(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN $1; END';
			SQL
		my $admin = $g->sql('a', 'SELECT current_user');
		my $one = $g->node('a')->background_psql('postgres');

		# Start a command, and return its client when it waits for a lock.
		my sub waiting
		{
			my $client = $g->psql('a', "$_[0];\n");

			$g->eventually('a', "SELECT wait_event_type = 'Lock' FROM pg_stat_activity WHERE application_name = '$client->{application}'")
			  or die "$_[0] does not wait";
			return $client;
		}

		my sub beside { return $g->sql_as($admin, 'a', "SET lock_timeout = '100ms'; $_[0]") }

		$one->query_safe('BEGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO eve');
		my $client = waiting('CREATE TABLE secret ()');
		unlike(beside('CREATE TEMP TABLE x (); CREATE TEMP VIEW v AS TABLE x; CREATE TABLE IF NOT EXISTS t ()'), qr/ERROR/,
			'commands that are not sent do not wait');
		$one->query_safe('COMMIT');
		$g->succeeded($client);
		$g->sync;
		is($g->sql('b', q{SELECT has_table_privilege('eve', 'secret', 'SELECT')}), 'f', 'GRANT gives away no later table');

		$one->query_safe('BEGIN; SAVEPOINT s; CREATE TABLE undone (); ROLLBACK TO s; REVOKE INSERT ON t FROM eve');
		unlike(beside('COMMENT ON TABLE t IS $$x$$'), qr/ERROR/, 'a transaction that has changed nothing keeps no lock');
		$one->query_safe('ALTER FUNCTION old RENAME TO new; CREATE FUNCTION old() RETURNS int RETURN 2');
		$client = waiting('CREATE MATERIALIZED VIEW m AS SELECT old()');
		$one->query_safe('COMMIT');
		$g->succeeded($client);
		is($g->sql('a', 'TABLE m'), 2, 'a materialized view looks its names up when it has the lock');

		$one->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		$client = waiting('CREATE INDEX ON t (held(id))');
		unlike(beside('CREATE INDEX ON twin (id)'), qr/ERROR/, 'one index is created beside another one');
		like(beside('ALTER FUNCTION held RENAME TO gone'), qr/lock timeout/, 'but no other command runs');
		$one->quit;
		$g->succeeded($client);

		$g->ddl('CREATE ROLE x; CREATE ROLE y; GRANT SELECT ON t TO x WITH GRANT OPTION;
			GRANT SELECT (id) ON t TO y WITH GRANT OPTION; GRANT x, y TO eve');
		like($g->sql_as($admin, 'a', 'SET ROLE eve; GRANT SELECT (id) ON t TO PUBLIC'), qr/several possible grantors/,
			'nodes cannot choose different grantors');
		$g->ddl('CREATE ROLE heir; GRANT SELECT ON twin TO eve WITH GRANT OPTION; SET ROLE eve;
			GRANT SELECT ON twin TO heir WITH GRANT OPTION;
			RESET ROLE; GRANT INSERT ON twin TO heir WITH GRANT OPTION; SET ROLE heir;
			GRANT SELECT, INSERT ON twin TO x, y WITH GRANT OPTION');
		unlike($g->sql_as($admin, 'a', 'SET ROLE eve; REVOKE SELECT ON twin FROM heir CASCADE'), qr/ERROR/,
			'a grantee cannot prevent a REVOKE that way');
		$g->ddl('GRANT CREATE ON DATABASE postgres TO eve');
		unlike($g->sql_as($admin, 'a',
			'SET ROLE eve; CREATE SCHEMA p GRANT USAGE ON SCHEMA p TO x GRANT SELECT ON ALL TABLES IN SCHEMA p TO x;
			CREATE SCHEMA AUTHORIZATION eve GRANT USAGE ON SCHEMA eve TO x'), qr/ERROR/,
			'CREATE SCHEMA can grant its own schema');
		$g->ddl('SET ROLE eve; CREATE SCHEMA e CREATE VIEW v AS SELECT 1 GRANT SELECT ON v TO x; SET ROLE x;
			GRANT SELECT (id) ON t TO PUBLIC');

		is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');
	},

	'A command that has changed a replicated object is sent with its meaning, or fails' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE keeper LOGIN; CREATE TABLE t (id int PRIMARY KEY, x int);
			CREATE VIEW v AS SELECT 1 AS i; ALTER VIEW v OWNER TO keeper;
			CREATE TABLE p (k text, at timestamptz, f float8) PARTITION BY RANGE (k, at, f); CREATE TABLE p2 (LIKE p);
			CREATE TABLE own (id int PRIMARY KEY);
			SQL
		my $raced = qr/another session has changed the schema/;

		# Let a command on a wait for a transaction on some node, which then commits. Returns the errors of the command.
		my sub after
		{
			my ($node, $first, $command) = @_;
			my $open = $g->node($node)->background_psql('postgres');

			$open->query_safe("BEGIN; $first");
			my $client = $g->client('a', '', 'psql', '-X', '-c', "SET replp2p.ddl_lock_timeout = '10min'", '-c', $command);
			$g->eventually('a', "SELECT wait_event_type IN ('Lock', 'Extension') FROM pg_stat_activity
				WHERE application_name = '$client->{application}'")
			  or die "$command does not wait";
			$open->query_safe('COMMIT');
			$open->quit;
			$client->{handle}->finish;
			$g->sync;
			return $client->{output};
		}

		after(b => 'CREATE TABLE n (id int PRIMARY KEY)', 'ALTER TABLE n ENABLE ROW LEVEL SECURITY');
		is($g->sql('b', q{SELECT relrowsecurity FROM pg_class WHERE relname = 'n'}), 't',
			'a table arrives while its command waits for the schema lock');
		like(after(a => 'CREATE POLICY few ON t USING (true)', 'DROP POLICY IF EXISTS few ON t'), $raced,
			'a policy appears after IF EXISTS has missed it');
		like(after(a => 'ALTER TABLE t ADD CONSTRAINT c CHECK (x > 0)', 'ALTER TABLE t DROP CONSTRAINT IF EXISTS c'), $raced,
			'so does a constraint');
		$g->sql_all(q{SELECT replp2p.exclude_table('own')});
		$g->sql('b', 'DROP TABLE own');
		after(a => 'DROP TABLE own; CREATE TABLE own (id int PRIMARY KEY)', 'ALTER TABLE own ENABLE ROW LEVEL SECURITY');
		my $secured = q{SELECT relrowsecurity FROM pg_class WHERE relname = 'own'};
		is($g->sql('b', $secured), $g->sql('a', $secured), 'a replicated table takes the place of an excluded one');

		my $said = $g->sql_as('keeper', 'b', <<~'SQL');
			CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
				EXECUTE format('ALTER TABLESPACE pg_default OWNER TO %s', 10::regrole); DROP TABLE IF EXISTS nothing; RETURN true;
				END$$;
			CREATE DOMAIN pg_temp.d AS int CHECK (pg_temp.f()); CREATE TYPE pg_temp.e AS ();
			CREATE RULE r AS ON INSERT TO v DO INSTEAD SELECT x, (CASE WHEN '{1}'::d[] IS NULL THEN NULL::e END).* FROM t;
			SQL
		like($said, qr/changes the schema in the middle/, 'a command cannot pass for one without an effect while it runs');

		my $bounds = 'SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE relispartition ORDER BY relname';
		my $strings = Replp2p->major < 19 ? 'off' : 'on';
		$g->ddl(<<~'SQL' =~ s/:strings/$strings/r);
			SET app.tenant = 'a\b'; SET DateStyle = German; SET TimeZone = 'Asia/Kolkata'; SET extra_float_digits = -9;
			SET standard_conforming_strings = :strings;
			CREATE TABLE p1 PARTITION OF p FOR VALUES
				FROM (coalesce(current_setting('app.tenant', true), ''), clock_timestamp(), random()) TO ('c', MAXVALUE, MAXVALUE);
			ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM ('d' || pg_backend_pid(), now(), -1) TO ('e', MINVALUE, MINVALUE);
			SQL
		is($g->sql('b', $bounds), $g->sql('a', $bounds), 'only the origin computes the bounds of partitions');
		my $parent = 'CREATE SCHEMA z CREATE TABLE p (k text[]) PARTITION BY LIST (k)';
		my $partition = 'CREATE TABLE IF NOT EXISTS p1 PARTITION OF p FOR VALUES IN (ARRAY[NULL])';
		like($g->sql_as('postgres', 'a', $_), qr/cannot replicate the computed bound/,
			'a bound is refused if other nodes could not read it')
		  foreach "SET array_nulls = off; $parent $partition", "$parent $partition $partition";

		ok($g->schema('b') eq $g->schema('a'), 'the nodes have the same schema');
	});

cases([qw(a b c)], { conf => $LEADER_CONF },
	'What is sent and checked for a command follows the present catalogs, also under REPEATABLE READ' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN; CREATE ROLE other; CREATE SCHEMA e AUTHORIZATION eve; CREATE SCHEMA s;
			GRANT USAGE ON SCHEMA s TO eve, other;
			SET ROLE eve; CREATE TYPE e.pair AS (x text, y text);
			CREATE TABLE e.p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE e.x (id int PRIMARY KEY);
			CREATE TABLE e.y (id int PRIMARY KEY);
			SQL
		my $eve = $g->node('a')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

		# Let eve take a snapshot, call $meanwhile, and let her run a command. Returns her errors.
		my sub in_old_snapshot
		{
			my ($meanwhile, $command) = @_;

			$eve->{stderr} = '';
			$eve->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
			$meanwhile->();
			$eve->query("$command; COMMIT");
			$g->sync;
			return $eve->{stderr};
		}

		in_old_snapshot(sub { $g->ddl('CREATE ROLE readers; GRANT readers TO eve WITH ADMIN OPTION') }, 'GRANT readers TO other');
		is($g->sql('b', q{SELECT pg_has_role('other', 'readers', 'MEMBER')}), 't', 'a command for a new role is sent');

		in_old_snapshot(sub { $g->ddl('CREATE TABLE s.t (); GRANT SELECT ON s.t TO eve WITH GRANT OPTION') },
			'GRANT SELECT ON ALL TABLES IN SCHEMA s TO other');
		is($g->sql('b', q{SELECT has_table_privilege('other', 's.t', 'SELECT')}), 't', 'and a privilege on a new table');

		in_old_snapshot(sub {
			$g->ddl('CREATE TABLE d (id int PRIMARY KEY, u int UNIQUE, p e.pair)');
			$g->write_at_once(a => q{INSERT INTO d VALUES (1, 1, '(x,y)')}, b => q{INSERT INTO d VALUES (2, 1, '(x,y)')});
			$g->sync;
		}, 'ALTER TYPE e.pair DROP ATTRIBUTE x, ADD ATTRIBUTE z text');
		$g->sql('b', 'DELETE FROM d WHERE id = 2');
		ok($g->eventually($_, q{SELECT count(*) = 1 FROM d WHERE id = 1 AND p::text = '(y,)'}),
			"a row that was displaced in a new table is converted on $_")
		  foreach qw(a b);

		leader_set($g, 'a');
		all_follow($g);
		$g->ddl(q{SELECT replp2p.set_writable('e.p', 'anywhere')});
		like(in_old_snapshot(sub { $g->ddl('ALTER TABLE e.x ADD FOREIGN KEY (id) REFERENCES e.y') },
			'ALTER TABLE e.p ATTACH PARTITION e.x DEFAULT'), qr/connects a table of the leader/, 'a new foreign key is checked');
		$eve->quit;
	});

done_testing();
