# The default handler by_statement: concurrent writes of a row end as on one server, or whole statements lose.
#
# The nodes write while their apply is paused. All have the clock of this machine, so a later write has the
# greater stamp. SEED repeats the random choices.
use strict;
use warnings;

use List::Util qw(pairs shuffle);
use Replp2p;
use Replp2p::Cases;
use Test::More;

my $seed = $ENV{SEED} // int(rand(1_000_000));
Replp2p::seed($seed);
srand($seed);

# Create table t with the rows 1 to 20, after further commands.
sub table_make
{
	my ($g, @commands) = @_;

	$g->ddl(join '; ', 'CREATE TABLE t (id int PRIMARY KEY, p int DEFAULT 1, q int DEFAULT 2, r int DEFAULT 3)', @commands,
		'INSERT INTO t (id) SELECT generate_series(1, 20)');
	return;
}

# Run each pair of a node and SQL in turn, while the nodes do not see each other's changes.
sub apart
{
	my ($g, @writes) = @_;

	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply(); DELETE FROM replp2p.conflict_history');
	$g->sql(@$_) foreach pairs @writes;
	return;
}

sub cross
{
	my ($g, @writes) = @_;

	apart($g, @writes);
	$g->sql($_, 'SELECT replp2p.resume_apply()') foreach shuffle $g->names;
	$g->sync;
	return;
}

sub all_have
{
	my ($g, $query, $expected, $what) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	is_deeply({ map { $_ => $g->sql($_, $query) } $g->names }, { map { $_ => $expected } $g->names }, $what);
	return;
}

sub set { return "UPDATE t SET $_[1] WHERE id = $_[0]" }
sub row { return "SELECT p, q, r FROM t WHERE id = $_[0]" }

# Each example has its own row: the SQL of a, the later SQL of b, the resulting row, and a sentence.
sub examples_check
{
	my ($g, @examples) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	my $script = sub { my ($side) = @_; join ";\n", map { $examples[$_][$side] =~ s/\bID\b/$_ + 1/ger } 0 .. $#examples };

	cross($g, a => $script->(0), b => $script->(1));
	all_have($g, row($_ + 1), @{ $examples[$_] }[ 2, 3 ]) foreach 0 .. $#examples;
	return;
}

# Node a sets p to 10 and reads q. If b sets q to 20 and reads p, then a loses.
my $COPY = set('ID', 'p = q + 8');
my $MERGED = '10|20|3';
my $LOST = '1|20|3';

# Return a random UPDATE of row ID of a table TABLE.
sub update_draw
{
	my @columns = shuffle qw(p q r);
	my $value = sub { rand() < 0.5 ? 10 + int rand 1000 : $columns[ rand 3 ] . ' * 7 + ' . int rand 1000 };

	return 'UPDATE TABLE SET ' . join(', ', map { "$_ = " . $value->() } @columns[ 0 .. rand 2 ]) . ' WHERE id = ID'
	  . (rand() < 0.2 ? " AND $columns[rand 3] < 4" : '');
}

cases([qw(a b c)],
	'The greatest insert or delete decides whether a row exists' => sub {
		my ($g) = @_;
		my $delete = 'DELETE FROM t WHERE id = ID';

		table_make($g);
		all_have($g, 'SELECT handler FROM replp2p.tables', 'by_statement', 'it is the default');
		examples_check($g,
			[ $delete, set('ID', 'q = 20'), '', 'a later update does not bring a row back' ],
			[ set('ID', 'q = 20'), $delete, '', 'nor does an earlier one keep it' ],
			[ "$delete; INSERT INTO t VALUES (ID, 7)", set('ID', 'q = 20'), '7|2|3', 'a new row ignores updates of the old one' ],
			[ set('ID', 'id = -ID'), set('ID', 'q = 20'), '', 'a change of the key is a delete' ]);
		cross($g, a => 'INSERT INTO t VALUES (30, 7)', b => 'INSERT INTO t VALUES (30, 8)', a => set(30, 'q = 20'));
		all_have($g, row(30), '8|2|3', 'the later insert beats all updates of the other one');
		cross($g, a => 'TRUNCATE t', b => 'UPDATE t SET q = 20; INSERT INTO t VALUES (40)');
		all_have($g, 'SELECT id FROM t', '40', 'TRUNCATE deletes every key');
	},
	'Statements run one after the other, or one loses wholly' => sub {
		my ($g) = @_;
		my $history = sub { "SELECT resolution, is_loss, lost_origin, kept_row - 'id' FROM replp2p.conflicts WHERE key['id']::int = $_[0]" };

		table_make($g);
		examples_check($g,
			[ set('ID', 'p = 10'), set('ID', 'q = 20'), $MERGED, 'different columns both stay' ],
			[ $COPY, set('ID', 'q = p + 19'), $LOST, 'one of two that read each other loses' ],
			[ set('ID', 'p = 10') . '; ' . set('ID', 'r = r + 1'), set('ID', 'r = r + 2'), '10|2|5', 'a lost statement takes no other one along' ],
			[ set('ID', 'p = 10'), set('ID', 'p = 11'), '11|2|3', 'the later of two values stays' ],
			[ set('ID', 'q = 20'), set('ID', 'p = q + 8'), $MERGED, 'a reader goes first, even if it is later' ],
			[ set('ID', 'p = 10, q = 20'), set('ID', 'p = 11, q = 2'), '11|2|3', 'a column that keeps its value is set, too' ]);
		all_have($g, $history->(1), 'merged|f||{"p": 10, "q": 20, "r": 3}', 'the history shows a merge');
		is($g->sql('a', $history->(2)), 'apply_remote|t|a|{"p": 1, "q": 20, "r": 3}', 'a lost statement');
		is($g->sql('a', $history->(3)), 'partly_lost|t|a|{"p": 10, "q": 2, "r": 5}', 'one of several');
		is($g->sql('a', $history->(4)), 'apply_remote|f|a|{"p": 11, "q": 2, "r": 3}', 'and a value that was overwritten');
	},
	'A statement reads what its plan reads, or all columns if that may be more' => sub {
		my ($g) = @_;
		my $plain = set('ID', 'q = 20');
		my $upsert = 'INSERT INTO t VALUES (ID) ON CONFLICT (id) DO UPDATE SET';
		my $merge = 'MERGE INTO t USING (SELECT ID AS k) s ON id = k WHEN MATCHED';

		table_make($g, 'ALTER TABLE t ADD g int GENERATED ALWAYS AS (p + 0) STORED', 'CREATE VIEW v AS TABLE t',
			q{CREATE FUNCTION peek() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT 20 FROM t LIMIT 1); END'});
		examples_check($g,
			[ $COPY, "$plain RETURNING *", $MERGED, 'RETURNING reads nothing' ],
			[ $COPY, 'UPDATE v SET q = 20 WHERE id = ID', $MERGED, 'nor does a view' ],
			[ $COPY, "$upsert q = excluded.p + 19", $MERGED, 'nor the proposed row of an upsert' ],
			[ $COPY, "$merge THEN UPDATE SET q = 20", $MERGED, 'nor a plain MERGE' ],
			[ $COPY, 'BEGIN; SAVEPOINT s; ' . set('ID', 'q = p') . "; ROLLBACK TO s; $plain; COMMIT", $MERGED, 'nor what was rolled back' ],
			[ $COPY, "$plain AND p = 1", $LOST, 'a condition reads' ],
			[ $COPY, "$plain AND g = 1", $LOST, 'also the sources of a generated column' ],
			[ $COPY, "$plain AND t IS NOT NULL", $LOST, 'or the whole row' ],
			[ $COPY, "$plain AND xmin::text <> ''", $LOST, 'or its xmin' ],
			[ $COPY, set('ID', 'q = (SELECT p + 19 FROM t WHERE id = ID)'), $LOST, 'a subquery' ],
			[ $COPY, "WITH c AS MATERIALIZED (SELECT p FROM t WHERE id = ID) " . set('ID', 'q = (TABLE c) + 19'), $LOST, 'WITH' ],
			[ $COPY, "$upsert q = t.p + 19", $LOST, 'an upsert' ],
			[ $COPY, "$merge AND p = 1 THEN UPDATE SET q = 20", $LOST, 'the condition of a MERGE' ],
			[ $COPY, set('ID', 'q = peek()'), $LOST, 'a function that runs a query' ],
			[ $COPY, "BEGIN; SELECT FROM t WHERE id = ID FOR UPDATE; $plain; COMMIT", $LOST, 'an earlier lock' ],
			[ $COPY, 'BEGIN; ' . set('ID', 'r = 3') . "; $plain; COMMIT", $LOST, 'an earlier write' ],
			[ $COPY, "BEGIN ISOLATION LEVEL REPEATABLE READ; $plain; COMMIT", $LOST, 'REPEATABLE READ' ]);
	},
	'A trigger reads all columns, unless it only sets some' => sub {
		my ($g) = @_;
		my $body = sub { "CREATE OR REPLACE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN $_[0]; RETURN NEW; END'" };

		table_make($g, $body->('NEW.r = 30'), 'CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION touch()');
		examples_check($g, [ set('ID', 'p = 10'), set('ID', 'q = 20'), '10|20|30', 'both statements stay' ]);
		$g->ddl($body->('NEW.r = NEW.p + NEW.q'));
		examples_check($g, [ set('ID', 'p = 11'), set('ID', 'q = 21'), '10|21|31', 'the row has the sum of its own columns' ]);
	},
	'Partitions can have their columns in another order' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, p int, q int, r int) PARTITION BY RANGE (id);
			CREATE TABLE part (gone int, r int, q int, p int, id int NOT NULL); ALTER TABLE part DROP gone;
			ALTER TABLE t ATTACH PARTITION part DEFAULT; INSERT INTO t SELECT generate_series(1, 9), 1, 2, 3
			SQL
		examples_check($g,
			[ $COPY, set('ID', 'q = r + 17'), $MERGED, 'a merge' ],
			[ $COPY, set('ID', 'q = p + 19'), $LOST, 'a loss' ],
			[ $COPY, 'INSERT INTO t VALUES (ID) ON CONFLICT (id) DO UPDATE SET q = t.r + 17', $MERGED, 'a merge of an upsert' ],
			[ $COPY, 'INSERT INTO t VALUES (ID) ON CONFLICT (id) DO UPDATE SET q = t.p + 19', $LOST, 'a loss to an upsert' ]);
	},
	'Constraints judge the merged row' => sub {
		my ($g) = @_;

		table_make($g, 'ALTER TABLE t ADD CHECK (p + q < 30), ADD u int, ADD w int, ADD UNIQUE (u, w)');
		examples_check($g, [ set('ID', 'p = 10'), set('ID', 'q = 20'), $LOST, 'the later row stays if a CHECK rejects it' ]);
		like($g->sql('a', 'SELECT resolution, message FROM replp2p.conflicts'), qr/^error_winner_stands\|.*check constraint/, 'the history says why');
		$g->sql('a', set(2, 'u = 1, w = 1'));
		cross($g, a => set(3, 'u = 1'), b => set(3, 'w = 1'));
		ok($g->eventually($_, q{SELECT array_agg(key['id']::int) = '{2}' FROM replp2p.displaced}), "it displaces an older row on $_")
		  foreach $g->names;
		$g->same('t');
	},
	'Counters add for losers, and an insert counts once' => sub {
		my ($g) = @_;
		my $upsert = 'INSERT INTO t VALUES (31, 1) ON CONFLICT (id) DO UPDATE SET p = t.p + 1';

		table_make($g, 'ALTER TABLE t ALTER p SET NOT NULL');
		$g->sql('a', q{SELECT replp2p.set_column_merge('t', 'p', 'counter')});
		examples_check($g,
			[ set('ID', 'p = p + 1, q = 20'), set('ID', 'p = p + 2, r = 30'), '4|20|30', 'a counter is no reason to lose' ],
			[ set('ID', 'p = p + 1, q = q + 1'), set('ID', 'p = p + 2, q = q + 2'), '4|4|3', 'a loser adds' ]);
		cross($g, map { $_ => "INSERT INTO t VALUES (30, 100) ON CONFLICT DO NOTHING; $upsert" } $g->names);
		all_have($g, 'SELECT p FROM t WHERE id >= 30 ORDER BY id', "100\n3", 'only an upsert adds');
	},
	'A merged row is merged again after a crash, a rewrite or a new key' => sub {
		my ($g) = @_;
		my @steps = (
			[ 'a crash' => sub { $g->restart('a', 'immediate'); $g->up('a') } ],
			[ 'a rewrite' => sub { $g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE t ALTER k TYPE bigint') } ],
			[ 'a new key' => sub { $g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, k)') } ]);

		table_make($g, 'ALTER TABLE t ADD k int NOT NULL DEFAULT 0');
		foreach my $id (1 .. @steps)
		{
			my ($what, $step) = @{ $steps[ $id - 1 ] };

			apart($g, b => set($id, 'q = 20'), a => set($id, 'p = 10'));
			$g->sql('a', q{SELECT replp2p.resume_apply('b')});
			ok($g->eventually('a', "SELECT q = 20 FROM t WHERE id = $id"), 'a has merged the row');
			$g->sql('a', 'SELECT replp2p.pause_apply()');
			$g->sql('b', set($id, 'r = 30'));
			$step->();
			$g->sql_all('SELECT replp2p.resume_apply()');
			$g->sync;
			all_have($g, row($id), '10|20|30', "all statements stay after $what");
		}
	},
	'A large transaction keeps its shape' => sub {
		my ($g) = @_;

		table_make($g);
		$g->sql('a', 'INSERT INTO t (id) SELECT generate_series(21, 5000)');
		$g->set('a', 'logical_decoding_work_mem', '64kB');
		cross($g, a => 'UPDATE t SET p = 10', b => 'UPDATE t SET q = 20');
		all_have($g, 'SELECT DISTINCT p, q, r FROM t', $MERGED, 'each row has both');
	},
	'last_writer_wins is a choice' => sub {
		my ($g) = @_;

		table_make($g);
		$g->sql('a', q{SELECT replp2p.set_conflict_handler('t', 'last_writer_wins')});
		examples_check($g, [ set('ID', 'p = 10'), set('ID', 'q = 20'), $LOST, 'the later row wins whole' ],
			[ 'DELETE FROM t WHERE id = ID', set('ID', 'q = 20'), $LOST, 'also against a delete' ]);
		$g->sql('b', q{SELECT replp2p.set_conflict_handler('t', 'by_statement')});
		examples_check($g, [ set('ID', 'p = 10'), set('ID', 'r = 30'), '10|20|30', 'the default can come back' ]);
	},
	'Random pairs give a row that a plain server gives' => sub {
		my ($g) = @_;
		my @pairs = map { [ update_draw(), update_draw() ] } 1 .. 300;
		my $sql = sub { my ($table, $id, @statements) = @_; join '', map { s/TABLE/$table/r =~ s/ID/$id/r . ";\n" } @statements };
		my @orders = ([ 0, 1 ], [ 1, 0 ], [0], [1]);

		table_make($g);
		$g->sql('a', 'INSERT INTO t (id) SELECT generate_series(21, 300)');
		$g->sync;
		my $results = $g->sql('c', join '', map {
			my $order = $_;
			my $updates = join '', map { $sql->('plain', $_, @{ $pairs[ $_ - 1 ] }[@$order]) } 1 .. @pairs;
			"CREATE TEMPORARY TABLE plain AS TABLE t; $updates SELECT " . @$order . ', plain FROM plain; DROP TABLE plain;'
		} @orders);
		my %statements = map { reverse split /\|/ } reverse split /\n/, $results;

		cross($g, map { my $side = $_; qw(a b)[$side] => join '', map { $sql->('t', $_, $pairs[ $_ - 1 ][$side]) } 1 .. @pairs } 0, 1);
		$g->same('t');
		my @rows = split /\n/, $g->sql('a', 'SELECT t FROM t');
		my @lost = map { /(\d+)/ } grep { ($statements{$_} // 0) == 1 } @rows;
		my %is_loss = map { $_ => 1 } split /\n/, $g->sql('c', q{SELECT key['id'] FROM replp2p.conflicts WHERE is_loss});

		is_deeply([ grep { !$statements{$_} } @rows ], [], 'no row is mixed');
		cmp_ok(scalar @lost, '<', @rows / 3, 'most have both statements');
		is_deeply([ grep { !$is_loss{$_} } @lost ], [], 'the history has each loss');
	});

done_testing();
