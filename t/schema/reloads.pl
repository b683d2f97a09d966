# A rewrite that other nodes cannot repeat closes its table, waits for all rows, and sends the result.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure;
use Test::More;

# The columns of a table, and a command that needs all its rows.
my @commands = (
	[ 'n int', 'ADD id serial PRIMARY KEY' ],
	[ 'n int', 'ADD id bigint GENERATED ALWAYS AS IDENTITY, ADD at timestamptz DEFAULT now()' ],
	[ 'n int CONSTRAINT old PRIMARY KEY', 'DROP CONSTRAINT old, ADD id uuid PRIMARY KEY DEFAULT gen_random_uuid()' ],
	[ 'n int PRIMARY KEY, v int', 'ALTER v TYPE float8 USING random()' ],
	[ 'n int PRIMARY KEY, v int', 'ALTER v TYPE int USING pg_backend_pid()' ],
	[ 'n int PRIMARY KEY, v int', 'ALTER v TYPE text USING ctid::text' ],
	[ 'n int PRIMARY KEY, v int', 'ALTER v TYPE int USING pg_temp.twice(n)' ],
	[ 'n int, id serial PRIMARY KEY', 'ALTER id TYPE text USING id || $$-$$ || n' ],
	[ 'n int PRIMARY KEY, v int GENERATED ALWAYS AS (2 * n) STORED', 'ALTER v DROP EXPRESSION' ],
	[ 'n int PRIMARY KEY, v int', 'ALTER v TYPE oid USING $$t0$$::regclass::oid' ],
	[ 'n int, k serial UNIQUE', 'DROP k' ],
	[ 'n int, id serial PRIMARY KEY', 'DROP id, ADD PRIMARY KEY (n)' ]);

cases([qw(a b)],
	'Each kind of command waits for a late row, and ends the same on all nodes' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;' . join '',
			map { "CREATE TABLE t$_ ($commands[$_][0]); INSERT INTO t$_ VALUES (1), (2);" } keys @commands);
		foreach my $i (keys @commands)
		{
			$g->sql('a', q{SELECT replp2p.pause_apply('b')});
			$g->sql('b', "INSERT INTO t$i VALUES (3); DELETE FROM t$i WHERE n = 1");
			my $client = closing($g, 'a', "SET ROLE app;
				CREATE FUNCTION pg_temp.twice(n int) RETURNS int IMMUTABLE RETURN 2 * n; ALTER TABLE t$i $commands[$i][1]", "t$i");
			$g->sql('a', 'SELECT replp2p.resume_apply()');
			ok($g->succeeded($client), $commands[$i][1]);
			$g->sync('a');
			is($g->sql('b', "UPDATE t$i SET n = n + 10; SELECT sum(n) FROM t$i"), 25, 'it has the late changes');
		}
		ends_well($g);
	},

	'Writers wait, readers do not, and a rollback opens the table' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (n int) PARTITION BY HASH (n);'
			  . join '', map { "CREATE TABLE t$_ PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER $_);" } 0, 1);
		foreach my $end (qw(ROLLBACK COMMIT))
		{
			my $migration = begun($g, 'a', 'ALTER TABLE t ADD id serial, ADD PRIMARY KEY (id, n)');
			my $writer = waiting($g, 'b', 'INSERT INTO t VALUES (1), (2), (3)');

			is($g->sql('b', 'SELECT count(*) FROM t'), $end eq 'COMMIT' ? 3 : 0, 'a reader goes on');
			$migration->query_safe($end);
			$migration->quit;
			ok($g->succeeded($writer), "the writer continues after $end");
		}
		ends_well($g);
		is($g->sql('b', 'SELECT count(DISTINCT id) FROM t'), 6, 'each row has an id of its own');
	},

	'A writer that has a lock which the migration needs is told of the deadlock' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (n int); CREATE TABLE u (n int)');
		my $migration = begun($g, 'a', 'ALTER TABLE t ADD id serial PRIMARY KEY; ALTER TABLE u ADD m int');
		my @victims = map { waiting($g, 'b', "BEGIN; TABLE $_; INSERT INTO t VALUES (1); COMMIT") } qw(t u);
		my $writer = waiting($g, 'b', 'INSERT INTO t VALUES (2)');

		$migration->query_safe('COMMIT');
		$migration->quit;
		like(output($_), qr/40P01/, 'it can retry') foreach @victims;
		ok($g->succeeded($writer), 'other writers continue');
		ends_well($g);
	},

	'A migration that blocks late rows fails, and its third attempt succeeds at the latest' => sub {
		my ($g) = @_;
		my @tables = qw(t u v);
		my @outcomes;

		$g->ddl(join '', map { "CREATE TABLE $_ (n int PRIMARY KEY);" } @tables);
		$g->turn_is_free($_) foreach $g->names;    # the tables are no longer new
		foreach my $attempt (1 .. 3)
		{
			my $migration = begun($g, 'a', 'SELECT');

			foreach my $table (@tables)
			{
				# Forced, or a precaution would close the table before the row is written.
				$migration->query("SET replp2p.ddl_lock = force; ALTER TABLE $table DROP CONSTRAINT ${table}_pkey; RESET replp2p.ddl_lock");
				$g->sql_as('postgres', 'b', "SET lock_timeout = 10; INSERT INTO $table VALUES ($attempt)");
				$migration->query("ALTER TABLE $table ADD id serial PRIMARY KEY");
				last if $migration->{stderr};
			}
			push @outcomes, $migration->{stderr} =~ /40001: cannot alter table "(\w+)"/ ? $1 : $migration->{stderr};
			$migration->query('COMMIT');
			$migration->quit;
		}
		is(join(',', @outcomes), 't,u,', 'the second failure closes all tables');
		ends_well($g);
		is($g->sql('b', 'SELECT t.n, u.n FROM t, u'), '1|2', 'the late rows are there');
	},

	'A change of the key waits for late rows that an earlier command has left to be found by it' => sub {
		my ($g) = @_;
		my $replace = 'DROP CONSTRAINT t_pkey, ADD PRIMARY KEY';

		foreach ([ 'ADD id uuid DEFAULT gen_random_uuid()', "$replace (id)" ], [ "$replace (m)", 'DROP n' ], [ "$replace (m)", "$replace (k)" ])
		{
			my ($first, $second) = @$_;

			$g->ddl('DROP TABLE IF EXISTS t; CREATE TABLE t (n int PRIMARY KEY, m int, k int); INSERT INTO t VALUES (1, 1, 1)');
			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql('b', 'INSERT INTO t VALUES (2, 2, 2); UPDATE t SET m = 3, k = 3 WHERE n = 1');
			$g->sql('a', "ALTER TABLE t $first");
			my $client = closing($g, 'a', "ALTER TABLE t $second", 't');
			$g->sql_all('SELECT replp2p.resume_apply()');
			ok($g->succeeded($client), "$first; $second");
			ends_well($g);
		}
	},

	'Triggers do not fire, and foreign keys, large values and subscribers stay right' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, gone int, big text);
			CREATE TABLE child (id int PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE);
			CREATE TABLE grandchild (child int REFERENCES child);
			INSERT INTO t SELECT i, i, (SELECT string_agg(md5(i || '-' || k), '') FROM generate_series(1, 5000) k) FROM generate_series(1, 3) i;
			INSERT INTO child VALUES (1, 1); INSERT INTO grandchild VALUES (1); ALTER TABLE t DROP gone;
			CREATE UNLOGGED TABLE fired (op text);
			CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.fired VALUES (TG_OP); RETURN NULL; END';
			CREATE TRIGGER rows AFTER INSERT OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note();
			CREATE TRIGGER whole AFTER TRUNCATE ON t EXECUTE FUNCTION note();
			ALTER TABLE t ENABLE ALWAYS TRIGGER rows, ENABLE ALWAYS TRIGGER whole;
			SQL
		$g->sql('b', q{SELECT pg_create_logical_replication_slot('subscriber', 'test_decoding')});
		$g->ddl('BEGIN; ALTER TABLE t ALTER id TYPE bigint USING id + 0 * random(); INSERT INTO t VALUES (4); COMMIT');
		is($g->sql($_, 'TABLE fired'), 'INSERT', "only the insert of the client fires on $_") foreach qw(a b);
		ends_well($g);
		$g->ddl('TRUNCATE t CASCADE');
		is($g->sql('b', q{CHECKPOINT; SELECT string_agg(substring(data, '^table public.t[^:]*: (\w+)'), ' ')
			FROM pg_logical_slot_get_changes('subscriber', NULL, NULL)}), 'TRUNCATE' . ' INSERT' x 4 . ' TRUNCATE',
			'a subscriber gets each row once, and an ordinary TRUNCATE, too');
		$g->sql('b', q{SELECT pg_drop_replication_slot('subscriber')});
	},

	'A counter goes on counting' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL, twice int GENERATED ALWAYS AS (2) STORED);
			INSERT INTO t VALUES (1, 0); SELECT replp2p.set_column_merge('t', 'n', 'counter')});
		foreach my $part ('ALTER twice DROP EXPRESSION', 'ALTER n TYPE bigint USING n * 10', 'ALTER id TYPE bigint',
			'DROP CONSTRAINT t_pkey, ADD key uuid PRIMARY KEY DEFAULT gen_random_uuid()', 'DROP twice')
		{
			$g->write_at_once(map { $_ => 'UPDATE t SET n = n + 1' } $g->names);
			$g->ddl("$LONG_TIMEOUT ALTER TABLE t $part");
		}
		like($g->sql_as('postgres', 'a', 'ALTER TABLE t ALTER n TYPE text'), qr/has a merge, so it must stay a number/, 'as a number');
		ends_well($g);
		is($g->sql('b', 'SELECT n FROM t'), 46, 'no increment is lost or doubled');
	},

	'Rows of a new unlogged table, and those that a default writes, are sent once' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			BEGIN; CREATE UNLOGGED TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2); ALTER TABLE t SET LOGGED; COMMIT;
			CREATE TABLE issued (id serial PRIMARY KEY);
			CREATE FUNCTION issue() RETURNS int LANGUAGE sql AS 'INSERT INTO public.issued DEFAULT VALUES RETURNING id';
			ALTER TABLE t ADD ticket int DEFAULT issue() REFERENCES issued;
			SQL
		ends_well($g);
		is($g->sql('b', 'SELECT count(*), count(t.id) FROM issued LEFT JOIN t ON ticket = issued.id'), '2|2', 'each row has its ticket');
		like($g->sql_as('postgres', 'a', 'BEGIN; ALTER TABLE t SET UNLOGGED; ALTER TABLE t SET LOGGED'),
			qr/0A000: cannot replicate the rows/, 'SET LOGGED is refused if other nodes can have rows');
	},

	'A displaced row is not lost' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE)');
		$g->write_at_once(a => 'INSERT INTO t VALUES (1, 1)', b => 'INSERT INTO t VALUES (2, 1)');
		like($g->sql_as('postgres', 'a', "$LONG_TIMEOUT ALTER TABLE t ALTER u TYPE float8 USING random()"),
			qr/while it has displaced rows/, 'the rewrite is refused');
		$g->sql('b', 'UPDATE t SET u = 2');
		ok($g->eventually('a', 'SELECT count(*) = 2 FROM t'), 'the row returns');
	});

done_testing();
