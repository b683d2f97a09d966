# No statement changes a replicated table, or the schema, in a way that other nodes miss or cannot repeat.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)], { conf => "max_prepared_transactions = 1\n" },
	'A function that changes the table of its own statement reads no memory, and hides no write' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN;
			CREATE TABLE log (who text, amount int); INSERT INTO log VALUES ('x', 1), ('y', 2);
			GRANT SELECT, UPDATE, DELETE ON log TO eve;
			CREATE TABLE parted (gone int, id int PRIMARY KEY, twice int GENERATED ALWAYS
				AS (2 * id) STORED, v text) PARTITION BY HASH (id);
			CREATE TABLE part PARTITION OF parted FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE parted DROP gone;
			SQL

		# The row violates the bound of its table, so the error would show it.
		my sub insert_after
		{
			my ($type, $value, $change) = @_;

			return $g->sql_as('eve', 'a', <<~"SQL");
				CREATE TEMP TABLE top (k int, j int, v $type) PARTITION BY LIST (k);
				CREATE TEMP TABLE middle PARTITION OF top FOR VALUES IN (1) PARTITION BY LIST (j);
				CREATE FUNCTION pg_temp.alters() RETURNS int LANGUAGE plpgsql AS 'BEGIN ALTER TABLE top $change; RETURN 1; END';
				CREATE FUNCTION pg_temp.folded() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.alters(); END';
				INSERT INTO middle SELECT 2, pg_temp.folded(), $value;
				SQL
		}

		like(insert_after('name', 'user', 'ALTER v TYPE int8 USING NULL'), qr/42804/, 'an address is not shown as a number');
		like(insert_after('int8', 1, 'ALTER v TYPE text USING NULL'), qr/42804/, 'a number is not used as an address');

		$g->ddl($_) for 'INSERT INTO parted (id) VALUES (1), (2)',
			'INSERT INTO parted (id) SELECT id + 2 FROM parted ORDER BY random()',
			'INSERT INTO parted (id) SELECT DISTINCT id + 4 FROM parted UNION ALL SELECT 9 LIMIT 5';
		is($g->sql('b', 'SELECT sum(twice) FROM parted'), 90, 'dropped and generated columns are no obstacle');

		$g->ddl('ALTER TABLE part REPLICA IDENTITY NOTHING');
		$g->ddl($_) for q{INSERT INTO parted (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET v = 'new'},
			q{WITH w AS (INSERT INTO parted (id) VALUES (2), (3) ON CONFLICT (id) DO UPDATE SET v = 'new' RETURNING id)
				TABLE w LIMIT 1};
		is($g->sql('b', 'SELECT count(v) FROM parted'), 3,
			'an upsert is sent if only the parent of its partition has a replica identity');

		my $function = <<~'SQL';
			CREATE FUNCTION pg_temp.undoes(command text) RETURNS boolean LANGUAGE plpgsql AS $$
			BEGIN
				BEGIN EXECUTE command; RAISE 'undo'; EXCEPTION WHEN others THEN END;
				RETURN pg_relation_size('public.log') > 0;
			END$$;
			SQL
		like($g->sql_as('eve', 'a', "$function $_ WHERE pg_temp.undoes('GRANT SELECT ON log TO eve')"), qr/ERROR:  0A000/,
			"without a key, this fails: $_")
			for 'UPDATE log SET amount = 100', 'DELETE FROM log';
		unlike($g->sql_as('eve', 'a', "$function UPDATE log SET amount = 3 WHERE pg_temp.undoes('CREATE TEMP TABLE other ()')"),
			qr/ERROR/, 'but not after another rollback');
		$g->sync;
		is($g->sql($_, 'SELECT sum(amount) FROM log'), 6, "$_ has the rows") for qw(a b);

		# The executor prunes partitions after it has opened the target, and before the statement runs.
		unlike($g->sql_as('eve', 'a', $function . <<~'SQL'), qr/ERROR/, 'a rollback while the executor starts');
			CREATE TEMP TABLE p (k int) PARTITION BY LIST (k);
			CREATE TEMP TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TEMP TABLE p2 PARTITION OF p FOR VALUES IN (2);
			CREATE FUNCTION pg_temp.grants() RETURNS int LANGUAGE plpgsql AS $$
			BEGIN GRANT SELECT ON log TO eve; RAISE 'undo'; EXCEPTION WHEN others THEN RETURN 1; END$$;
			CREATE FUNCTION pg_temp.prunes() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.grants(); END';
			UPDATE log SET amount = 4 FROM (SELECT count(*) FROM p WHERE k = pg_temp.prunes()) c
				WHERE pg_relation_size('log') > c.count;
			SQL
		$g->sync;
		is($g->sql($_, 'SELECT sum(amount) FROM log'), 8, "hides no row from $_") for qw(a b);

		# A session cancels itself while it reads the table's definition again, after a GRANT of another session.
		my $other = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
		$other->query_safe('SELECT pg_advisory_lock(2)');
		my $writer = $g->psql('a', <<~'SQL');
			CREATE FUNCTION pg_temp.cancels(key int) RETURNS boolean LANGUAGE plpgsql AS $$
			BEGIN
				BEGIN PERFORM pg_advisory_xact_lock(key)::text = '' AND pg_cancel_backend(pg_backend_pid())
					AND pg_relation_size('pg_am') > 0;
				EXCEPTION WHEN query_canceled THEN END;
				RETURN pg_relation_size('public.log') > 0;
			END$$;
			UPDATE log SET amount = 100 WHERE who = 'x' AND pg_temp.cancels(1) AND pg_temp.cancels(2);
			SQL
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
		$g->sql_as('eve', 'a', 'GRANT SELECT ON log TO eve');
		$other->quit;
		$writer->{handle}->finish;
		$g->sync;
		$g->same('log', 'a canceled rebuild hides no row either');
	},

	'EXPLAIN ANALYZE EXECUTE of a prepared SELECT INTO is refused' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE TABLE t (id int PRIMARY KEY)');
		like($g->sql_as('mallory', 'a', "PREPARE p AS SELECT 1 AS id INTO m.x UNION SELECT 2; EXPLAIN ANALYZE $_"),
			qr/cannot replicate/, $_)
		  for 'EXECUTE p', 'CREATE TEMP TABLE y AS EXECUTE p';
		like($g->sql_as('mallory', 'a', 'PREPARE p AS SELECT 1; EXPLAIN ANALYZE EXECUTE p'), qr/actual time/,
			'a query is explained');
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		$g->eventually('b', 'SELECT EXISTS (TABLE t) OR EXISTS (TABLE replp2p.failed_changes)');
		is($g->sql('b', 'TABLE replp2p.failed_changes'), '', 'no change fails');
		is($g->sql('b', 'TABLE t'), 1, 'later rows arrive');
		is($g->sql('b', q{SELECT to_regclass('m.x')}), $g->sql('a', q{SELECT to_regclass('m.x')}), 'the schemas are equal');
	},

	'Code in apply creates no materialized view by EXPLAIN ANALYZE' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			SET ROLE mallory;
			CREATE TABLE m.u (id int PRIMARY KEY);
			CREATE FUNCTION m.make() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
				EXECUTE 'EXPLAIN ANALYZE CREATE MATERIALIZED VIEW m.alone AS SELECT 1'; RETURN NULL;
				EXCEPTION WHEN OTHERS THEN RETURN NULL; END$$;
			CREATE TRIGGER t AFTER INSERT ON m.u FOR EACH ROW EXECUTE FUNCTION m.make(); ALTER TABLE m.u ENABLE REPLICA TRIGGER t;
			SQL
		my $she = 'SET SESSION AUTHORIZATION mallory';
		$g->sql('a', "$she; INSERT INTO m.u VALUES (1)");
		$g->sync;
		is($g->sql('b', "SELECT to_regclass('m.alone')"), '', 'EXPLAIN ANALYZE changes no schema in apply');
	},

	'A write is refused if the output settings of its session would change what other nodes compute' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN;
			CREATE TABLE blobs (b bytea, n int) PARTITION BY LIST (n); CREATE TABLE part PARTITION OF blobs DEFAULT;
			CREATE UNIQUE INDEX ON part (md5(b::text));
			CREATE TABLE floats (f float8, s text GENERATED ALWAYS AS (f::text) STORED);
			CREATE TABLE keyed (b bytea) PARTITION BY LIST ((b::text)); CREATE TABLE leaf PARTITION OF keyed DEFAULT;
			GRANT ALL ON blobs, floats, leaf TO eve
			SQL

		like($g->sql_as('eve', 'a', "SET bytea_output = escape; $_"), qr/bytea_output/, "an expression would differ: $_")
		  foreach q{INSERT INTO blobs VALUES ('a')}, q{INSERT INTO leaf VALUES ('a')}, "COPY blobs FROM STDIN;";
		like($g->sql_as('eve', 'a', 'SET extra_float_digits = -9; INSERT INTO floats VALUES (pi())'), qr/extra_float_digits/,
			'a generated column would differ');
		unlike($g->sql_as('eve', 'a', 'SET bytea_output = escape; INSERT INTO floats VALUES (pi())'), qr/ERROR/,
			'a setting for other types is allowed');
		unlike($g->sql_as('eve', 'a', 'SET extra_float_digits = 0; DELETE FROM floats; TRUNCATE floats'), qr/ERROR/,
			'so are commands that store nothing');
	},

	'TRUNCATE CASCADE is refused if it reaches a table that was set aside' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY, p int REFERENCES parent)');
		$g->sql('b', q{SELECT replp2p.set_aside('child')});
		like($g->sql_as($g->sql('b', 'SELECT user'), 'b', 'TRUNCATE parent CASCADE'), qr/was set aside/,
			'CASCADE does not empty a table that was set aside');
	},

	'The hooks use no freed memory while a session exits in the middle of a statement' => sub {
		my ($g) = @_;

		# Such a session runs no PG_FINALLY.
		$g->ddl(<<~'SQL');
			CREATE ROLE nobody LOGIN; CREATE ROLE writer LOGIN;
			CREATE TABLE keyless (x bool); INSERT INTO keyless VALUES (true); GRANT UPDATE ON keyless TO writer;
			SQL
		my $node = $g->node('a');
		$g->set('a', 'log_min_messages', 'debug2');
		my $end = 'pg_terminate_backend(pg_backend_pid(), 5000)';
		foreach my $case (
			[ 'nobody', "SELECT $end" ],
			map {
				my $big = 'ARRAY[' . join(',', ('random()') x $_) . '] IS NOT NULL';
				([ 'nobody', "DO 'BEGIN ALTER TABLE tmp ADD j int, ADD CHECK ($end AND $big); END'" ],
				 [ 'nobody', "CREATE TEMP TABLE other AS SELECT $end, $big" ],
				 [ 'writer', "UPDATE keyless SET x = $end WHERE $big" ])
			} 1, 300, 5000)
		{
			my ($role, $sql) = @$case;
			my (undef, $pid, $error) = $node->psql('postgres',
				"SET SESSION AUTHORIZATION $role; SELECT pg_backend_pid(); CREATE TEMP TABLE tmp AS SELECT 1 i; $sql;",
				extra_params => [ '-U', $role ]);
			like($error, qr/terminating connection/, "$role ends the session");
			my $exit = qr/(?:server process|client backend) \(PID $pid\) (.*)/;
			$g->wait_until(sub { $node->log_text =~ $exit }) or die;
			like(($node->log_text =~ $exit)[0], qr/^exited with exit code 1/,
				'no crash: ' . substr($sql, 0, 70) . ', length ' . length $sql);
		}
	},

	'No unknown tool replaces the file of a table; a failed trigger and a change that 0.2 has skipped are findings until stat_reset()' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY);
			CREATE TABLE one (id int);
			CREATE TABLE other (id int);
			CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
			SQL

		my $swap = q{UPDATE pg_class c SET relfilenode = o.relfilenode FROM pg_class o
			WHERE (c.relname, o.relname) IN (('one', 'other'), ('other', 'one'))};
		foreach my $script ($swap, "BEGIN; SAVEPOINT s; $swap; COMMIT",
			"BEGIN; $swap; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'")
		{
			like(($g->node('a')->psql('postgres', $script))[2], qr/cannot replace the file of table/,
				'a swap of files does not commit');
		}
		is(scalar $g->node('a')->psql('postgres', $_), 0, "$_ works")
		  foreach 'VACUUM FULL', 'CLUSTER t USING t_pkey', 'ALTER TABLE t ALTER id TYPE bigint',
		  'BEGIN; TRUNCATE t; SAVEPOINT s; TRUNCATE t; ROLLBACK TO s; COMMIT';
		is(scalar $g->node('a')->psql('postgres', "SELECT replp2p.exclude_table('one'), replp2p.exclude_table('other'); $swap"), 0,
			'excluded tables are free');

		$g->ddl("CREATE TRIGGER $_ AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION fail(); ALTER TABLE t ENABLE REPLICA TRIGGER $_")
		  foreach 'x', 'y';
		$g->sql('b', 'INSERT INTO t VALUES (1)');
		$g->sync;
		$g->ddl('DROP TRIGGER x ON t; ALTER TRIGGER y ON t RENAME TO x; DROP TRIGGER x ON t');
		PostgreSQL::Test::Utils::append_to_file((glob $g->node('a')->data_dir . '/replp2p/*/gaps')[0] =~ s/gaps$/skipped/r, pack 'Q', 1);
		$g->sync;
		foreach my $mode ('immediate', 'fast')
		{
			$g->restart('a', $mode);
			$g->up('a');
			like($g->findings('a', 'triggers'), qr/trigger "x"/, "$mode restart: a dropped trigger that has failed is a finding");
			like($g->findings('a', 'tables'), qr/changes that were not replicated/, 'and so is a skipped change');
		}
		$g->sql('a', 'SELECT replp2p.stat_reset()');
		$g->restart('a', 'immediate');
		$g->up('a');
		is($g->findings('a', 'triggers') . $g->findings('a', 'tables'), '', 'stat_reset() ends both for good');
	});

done_testing();
