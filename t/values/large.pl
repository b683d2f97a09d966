# Large values: those in TOAST tables, those that are too large to be sent, and small ones with a huge text.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

cases([qw(a b)],
	# Other nodes would get half of its transaction.
	'A statement cannot store a row that is too large to be sent' => sub {
		my ($g) = @_;

		# Six copies of the value in "big" are too large.
		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, a text, b text, c text, d text, e text, f text);
			CREATE TABLE child () INHERITS (t);
			CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY LIST (id);
			CREATE TABLE rest PARTITION OF p DEFAULT;
			CREATE UNLOGGED TABLE local (LIKE t);
			CREATE UNLOGGED TABLE big (v text);
			CREATE FUNCTION copies() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.f = NEW.a; RETURN NEW; END';
			CREATE TRIGGER copies BEFORE INSERT ON rest FOR EACH ROW EXECUTE FUNCTION copies();
			CREATE TABLE docs (id int PRIMARY KEY, doc jsonb);
			SQL
		$g->sql('a', q{INSERT INTO big SELECT repeat(repeat('x', 10000), 9000); INSERT INTO t VALUES (1)});

		like($g->sql_as('postgres', 'a', $_), qr/too large to be replicated/, s/\n.*//sr)
		  foreach 'INSERT INTO t SELECT 2, v, v, v, v, v, v FROM big',
		  'UPDATE t SET (a, b, c, d, e, f) = (v, v, v, v, v, v) FROM big',
		  'MERGE INTO t USING big ON false WHEN NOT MATCHED THEN INSERT VALUES (3, v, v, v, v, v, v)',
		  'CREATE TABLE n (a, b, c, d, e, f) AS SELECT v, v, v, v, v, v FROM big',
		  "COPY docs FROM STDIN; -- long numbers\n1\t[" . '1e131071,' x 4200 . "1]\n\\.\n",
		  'WITH w AS (INSERT INTO p SELECT 1, v, v, v, v, v FROM big) SELECT',
		  q{INSERT INTO docs VALUES (1, ('[' || repeat('1e131071,', 4200) || '1]')::jsonb)};

		is($g->sql('a', 'INSERT INTO local SELECT 1, v, v, v, v, v, v FROM big RETURNING id'), 1,
			'a table that is not replicated takes it');
		$g->sql('a', q{SET client_encoding = LATIN1;
			INSERT INTO docs SELECT 2, to_jsonb(repeat(convert_from('\xe282ac', 'UTF8'), 100000))});
		$g->sync;
		$g->same('docs', 'a smaller value arrives, even if its client could not read it');
	},

	'An update sends the TOAST values that it has left unchanged, even if they are gone before capture reads it' => sub {
		my ($g) = @_;

		my $table = 'CREATE TABLE t (id int PRIMARY KEY, n int, long text NOT NULL, packed text)';
		my $partitioned = "$table PARTITION BY LIST (id);
			CREATE TABLE part (packed text, long text NOT NULL, n int, id int NOT NULL);
				ALTER TABLE t ATTACH PARTITION part DEFAULT";
		my $values = q{(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 300) i), repeat('x', 900000)};
		my $upsert = q{INSERT INTO t VALUES (1, 1, '') ON CONFLICT (id) DO UPDATE SET n = 1};
		my $overwrite = q{UPDATE t SET long = 'secret', packed = 'secret'};

		# Let b write, and then run a function for a, whose capture is behind.
		my sub behind
		{
			my ($on_b, $function) = @_;

			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql('b', $on_b);
			my $capture = capture_stop($g, 'a');
			$function->();
			kill 'CONT', $capture;
			$g->sql_all('SELECT replp2p.resume_apply()');
			$g->sync;
		}

		foreach my $case (
			[ $table, $overwrite, 'UPDATE t SET n = 1; REINDEX TABLE t' ],
			[ $table, $overwrite, 'UPDATE t SET id = 2, long = long; VACUUM FULL t' ],
			[ $table, $overwrite, 'WITH w AS (UPDATE t SET n = 1) SELECT; VACUUM FULL t' ],
			[ $table, $overwrite, 'MERGE INTO t USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET n = 1; VACUUM FULL t' ],
			[ $table, $overwrite, "$upsert; VACUUM FULL t" ],
			[ $table, $overwrite, 'BEGIN; SAVEPOINT s; UPDATE t SET n = 1; ROLLBACK TO s; UPDATE t SET n = 2;
				CLUSTER t USING t_pkey; COMMIT' ],
			[ $partitioned, $overwrite, 'UPDATE t SET n = 1; VACUUM FULL t' ],
			[ $partitioned, $overwrite, "EXPLAIN ANALYZE $upsert; VACUUM FULL t" ],
			[ $partitioned, $overwrite, "WITH w AS ($upsert) SELECT; VACUUM FULL t" ],
			[ $table, 'DELETE FROM t', q{UPDATE t SET n = 1; UPDATE t SET long = ''; VACUUM t} ])
		{
			my ($definition, $on_b, $on_a) = @$case;

			$g->ddl("DROP TABLE IF EXISTS t; $definition; INSERT INTO t VALUES (1, 0, $values)");
			behind($on_b, sub { $g->sql('a', $on_a) });
			$g->same('t', $on_a);
		}

		$g->ddl(q{TRUNCATE t; ALTER TABLE t ALTER long SET STORAGE EXTERNAL;
			INSERT INTO t SELECT i, 0, repeat(i || ' ', 1200), repeat('y', 1800) FROM generate_series(1, 6000) i});
		behind('SET replp2p.ddl_lock = force; TRUNCATE t', sub { $g->sql('a', 'BEGIN; UPDATE t SET n = 1; REINDEX TABLE t; COMMIT') });
		$g->same('t', 'a transaction that is spooled');
		is($g->sql('b', 'SELECT count(*) FROM replp2p.doubted_tables'), 0, 'no value was missing');

		# A subscription does not use the executor.
		my $source = $g->node('b');
		$source->safe_psql('postgres', 'CREATE DATABASE source');
		$source->safe_psql('source', "$table; CREATE PUBLICATION p FOR TABLE t");
		$g->ddl(<<~'SQL');
			DROP TABLE t;
			CREATE TABLE parent (id int, n int, long text, packed text) PARTITION BY LIST ((long IS NULL));
			CREATE TABLE t PARTITION OF parent (PRIMARY KEY (id)) FOR VALUES IN (false);
			CREATE TABLE rest PARTITION OF parent (PRIMARY KEY (id)) DEFAULT
			SQL
		$g->last_writer_wins('t');    # so that b needs the values
		$g->sql('a', 'CREATE SUBSCRIPTION s CONNECTION $$' . $source->connstr('source') . '$$ PUBLICATION p WITH (copy_data = false)');

		my sub publish
		{
			my ($n) = @_;

			$source->safe_psql('source', "INSERT INTO t VALUES (1, $n, $values) ON CONFLICT (id) DO UPDATE SET n = $n");
			$g->eventually('a', "SELECT n = $n FROM t") or die 'the subscription is behind';
		}

		# Capture could refer to the values that it has sent before.
		my sub anchors_forget
		{
			$g->sql('a', 'SELECT pg_terminate_backend(pid, 60000) FROM replp2p.stat_capture');
			$g->up('a');
		}

		publish(1);
		$g->sync;
		behind($overwrite, sub { publish(2) });
		$g->same('t', 'capture reads the values of a subscription from the table');
		anchors_forget();
		behind('SELECT', sub { publish(3); $g->sql('a', 'VACUUM FULL t') });
		$g->same('parent', 'if they are gone, a row keeps its values and its partition');
		behind($overwrite, sub { publish(4); $g->sql('a', 'VACUUM FULL t') });
		like($g->sql('b', 'SELECT h FROM replp2p.health() h'), qr/tables may differ/, 'after a conflict, health() warns');
	});

cases([qw(a b)],
	# prlimit stands for the memory of the machine. It stays in force, so the case has a group of its own.
	'A small value with a huge text does not exhaust the memory of a worker' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE n (k int PRIMARY KEY, v numeric[], u int UNIQUE); CREATE TABLE w (i int PRIMARY KEY)');
		system_or_bail('prlimit', '--as=4000000000', "--pid=$_")
		  foreach map { $g->node($_)->{_pid}, $g->pid($_, 'capture'), $g->pid($_, 'apply') } 'a', 'b';
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('a', 'INSERT INTO n VALUES (1, array_fill(1e131071, ARRAY[60000]), 1), (2, array_fill(1e131071, ARRAY[60000]), 2)');
		$g->sql('b', 'INSERT INTO n VALUES (1, NULL, 1), (3, NULL, 2)');
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sql('a', 'INSERT INTO w VALUES (1)');
		ok($g->eventually('b', 'TABLE w', '1'), 'a conflict does not stop apply, in either key');

		# Each level has 130 MB of text before the next one begins.
		my ($types, $value) = ('CREATE DOMAIN d0 AS numeric[];', 'NULL::d0');
		foreach my $i (1 .. 30)
		{
			$types .= "CREATE TYPE d$i AS (a numeric[], b d" . ($i - 1) . ');';
			$value = "ROW(array_fill(1e131071, ARRAY[1000]), $value)::d$i";
		}
		$g->ddl("$types CREATE TABLE t (v d30)");
		$g->sql('a', $g->copy_of('t', $value));
		ok($g->capture_stops('a', qr/table "public.t"/), 'capture gives up on nested arrays');
		ok($g->node($_)->log_text !~ /Grand total/, "$_ has not run out of memory") foreach 'a', 'b';
	});

done_testing();
