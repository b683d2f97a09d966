# A command means the same on all nodes, whatever other sessions do to the schema while it runs or before it commits.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

cases([qw(a b)],
	'No session can rename what the command of an open transaction has used' => sub {
		my ($g) = @_;

		# Other nodes run commands in commit order.
		$g->ddl(<<~'SQL');
			CREATE ROLE eve; CREATE SCHEMA m; GRANT USAGE ON SCHEMA m TO eve; CREATE TYPE m.state AS ENUM ('denied', 'approved');
			CREATE TYPE m.pair AS (x int, y int); CREATE TYPE m.other AS ENUM ('x');
			CREATE DOMAIN states AS m.state[]; CREATE VIEW m.v AS SELECT 1 AS i;
			CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE m.u (id int PRIMARY KEY, s m.state);
			CREATE FUNCTION f(m.other) RETURNS int RETURN 1; CREATE FUNCTION plain(int) RETURNS int RETURN 1;
			SQL
		my $admin = $g->sql('a', 'SELECT current_user');
		my ($one, $two) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1, 2;
		my $relabel = q{ALTER TYPE m.state RENAME VALUE 'denied' TO 'refused'};
		my $rename = 'ALTER TYPE m.other RENAME TO another';

		my sub beside
		{
			my ($open, $command) = @_;

			$one->query_safe("BEGIN; $open");
			my $output = $g->sql_as($admin, 'a', "BEGIN; SET LOCAL lock_timeout = '100ms'; $command; ROLLBACK");
			$one->query_safe('ROLLBACK');
			return $output;
		}

		like(beside(@$_), qr/lock timeout/, "$_->[1] waits for $_->[0]")
		  foreach [ 'CREATE TABLE n (s m.state)', $relabel ], [ q{ALTER TABLE t ADD s states DEFAULT '{denied}'}, $relabel ],
		  [ q{CREATE TABLE n AS SELECT 'denied'::m.state AS s}, $relabel ],
		  [ q{CREATE VIEW n AS SELECT id FROM m.u WHERE s = 'denied'}, $relabel ],
		  [ 'CREATE TABLE n (p m.pair[])', 'ALTER TYPE m.pair DROP ATTRIBUTE x' ],
		  [ 'CREATE TABLE n (r m.v)', 'ALTER VIEW m.v RENAME TO w' ],
		  [ 'ALTER FUNCTION f(m.other) SECURITY DEFINER', $rename ], [ 'DROP FUNCTION f(m.other)', $rename ],
		  [ 'REVOKE ALL ON FUNCTION f(m.other) FROM PUBLIC', $rename ], [ q{ALTER TYPE m.other ADD VALUE 'y'}, $rename ],
		  [ 'CREATE VIEW n AS SELECT plain(1)', 'ALTER FUNCTION plain RENAME TO simple' ],
		  [ 'CREATE INDEX ON m.u (s)', 'ALTER SCHEMA m RENAME TO x' ],
		  [ 'GRANT INSERT ON ALL TABLES IN SCHEMA m TO eve', 'ALTER SCHEMA m RENAME TO x' ],
		  [ 'GRANT SELECT (id) ON t TO PUBLIC', 'ALTER TABLE t RENAME TO n' ], [ $relabel, 'CREATE TABLE n (s m.state)' ];
		unlike(beside(@$_), qr/ERROR/, "$_->[1] does not wait for $_->[0]")
		  foreach [ 'CREATE TABLE n (s m.state)', $rename ], [ 'CREATE TABLE n (s m.state)', 'CREATE TABLE o (s m.state)' ],
		  [ 'ALTER TABLE t RENAME TO n', 'ALTER TABLE m.u RENAME TO o' ];

		# Let a command wait for a transaction, which then commits. Returns the errors of the command.
		my sub after
		{
			my ($first, $command) = @_;

			$one->query_safe("BEGIN; $first");
			$two->{stderr} = '';
			$two->query_until(qr/go/, "\\echo go\n$command;\n");
			$g->eventually('a', q{SELECT count(*) > 0 FROM pg_stat_activity
				WHERE wait_event_type = 'Lock' AND backend_type = 'client backend'}) or die;
			$one->query_safe('COMMIT');
			$two->query('SELECT');
			return $two->{stderr};
		}

		like(after($relabel, q{CREATE VIEW n AS SELECT id FROM m.u WHERE s = 'denied'}), qr/another session has changed the schema/,
			'a command fails if its label is renamed while it runs');
		unlike(after('ALTER TABLE t RENAME TO old; CREATE TABLE t (id int PRIMARY KEY)', 'ALTER TABLE t ADD v int'), qr/ERROR/,
			'a command that has waited for a table goes on with the new one');
		unlike(after('ALTER TYPE m.pair ADD ATTRIBUTE z int', 'ALTER TYPE m.pair ADD ATTRIBUTE w int'), qr/ERROR/,
			'and so does one that has waited for a composite type');

		$g->ddl('CREATE TABLE m.twin (id int PRIMARY KEY); CREATE TABLE twin (id int PRIMARY KEY)');
		after('ALTER TABLE m.twin RENAME TO gone',
			'SET search_path = m, public; GRANT SELECT (id) ON twin TO eve; RESET search_path');
		$g->sync;
		my $granted = q{SELECT attrelid::regclass FROM pg_attribute WHERE attacl::text ~ 'eve='};
		is($g->sql('b', $granted), $g->sql('a', $granted),
			'a GRANT that has waited for a rename reaches the same table everywhere');

		$one->query_safe('BEGIN; ALTER TABLE m.u ADD n int; GRANT SELECT ON ALL TABLES IN SCHEMA m TO PUBLIC;
			GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO eve');
		is($g->sql('a', q{SELECT count(*) FROM pg_locks WHERE classid = 'pg_type'::regclass}), 0,
			'a command does not lock the types that it does not name');
		$one->query_safe('REVOKE ALL ON FUNCTION plain FROM PUBLIC');
		$g->sql('a', 'CREATE VIEW m.secret AS SELECT 1; CREATE FUNCTION plain(text) RETURNS int RETURN 2');
		$one->query_safe('COMMIT');
		$g->sync;
		is($g->sql('b', q{SELECT has_table_privilege('eve', 'm.secret', 'SELECT'), has_table_privilege('eve', 'm.v', 'SELECT')}),
			'f|t', 'GRANT gives away no table that is created before its commit');
		is($g->sql('b', q{SELECT has_function_privilege('public', 'plain(int)', 'EXECUTE')}), 'f',
			'REVOKE finds its function beside a new one of that name');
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

		$g->ddl('CREATE ROLE z; GRANT CREATE ON SCHEMA e TO z; GRANT SELECT ON e.v TO z');
		$one->query_safe('BEGIN; SET LOCAL ROLE eve; REVOKE SELECT ON ALL TABLES IN SCHEMA e FROM z');
		$g->sql('a', 'SET ROLE z; CREATE VIEW e.new AS SELECT 1');
		$one->query_safe('COMMIT');
		$g->sync;
		is($g->sql('b', q{SELECT has_table_privilege('z', 'e.v', 'SELECT')}), 'f',
			"another role's new view does not make a REVOKE fail");

		$g->ddl('CREATE FUNCTION p.f(m.other) RETURNS int RETURN 1; REVOKE ALL ON FUNCTION p.f FROM PUBLIC;
			GRANT EXECUTE ON FUNCTION p.f TO x WITH GRANT OPTION; GRANT USAGE ON SCHEMA m TO x; SET ROLE x;
			GRANT EXECUTE ON FUNCTION p.f TO z');
		$one->query_safe('BEGIN; SET LOCAL ROLE x; REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA p FROM z');
		$g->sql('a', $rename);
		$one->query_safe('COMMIT');
		$g->sync;
		is($g->sql('b', q{SELECT has_function_privilege('z', 'p.f(m.another)', 'EXECUTE')}), 'f',
			'REVOKE finds a function whose argument type was renamed');

		# each update of the catalog row takes a command id
		my $version = q{SELECT cmin::text::int FROM pg_class WHERE oid = 'e.v'::regclass};
		$g->ddl('GRANT SELECT ON ' . join(', ', ('e.v') x 500) . ' TO y');
		cmp_ok($g->sql('b', $version), '<', 100, 'a name that is repeated costs other nodes one update');
		$_->quit foreach $one, $two;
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

		# A node asks for the schema lock only when its link is open.
		foreach my $node (qw(a b))
		{
			$g->wait_until(sub { $g->sql_as('postgres', $node,
				'SET replp2p.ddl_lock = "all"; BEGIN; CREATE TABLE n (); ROLLBACK') !~ /ERROR/ }) or die;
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
		$g->ddl(<<~'SQL');
			SET app.tenant = 'a\b'; SET DateStyle = German; SET TimeZone = 'Asia/Kolkata'; SET extra_float_digits = -9;
			SET standard_conforming_strings = off;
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
		$g->sql('b', 'DELETE FROM d');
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
