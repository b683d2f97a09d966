# The handler by_column: for each column, the latest write that has changed it wins, on all nodes.
#
# The nodes write while their apply is paused. All have the clock of this machine, so a later write has the
# greater stamp. SEED repeats the random choices.
use strict;
use warnings;

use List::Util qw(pairs shuffle);
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

my $seed = $ENV{SEED} // int(rand(1_000_000));
Replp2p::seed($seed);
srand($seed);

# Create table t with the handler, and then run further statements.
sub table_make
{
	my ($g, $columns, @statements) = @_;

	$g->ddl("CREATE TABLE t (id int PRIMARY KEY, $columns)");
	$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'by_column')");
	$g->sql('a', $_) foreach @statements;
	$g->sync;
}

# Run each pair of a node and SQL in turn, while the nodes do not see each other's changes.
sub cross
{
	my ($g, @writes) = @_;

	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply(); DELETE FROM replp2p.conflict_history');
	$g->sql(@$_) foreach pairs @writes;
	$g->sql($_, 'SELECT replp2p.resume_apply()') foreach shuffle $g->names;
	$g->sync;
}

# Test that a query has this result on all nodes.
sub all_have
{
	my ($g, $query, $expected, $what) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	is_deeply({ map { $_ => $g->sql($_, $query) } $g->names }, { map { $_ => $expected } $g->names }, $what);
}

# Return an UPDATE of one row of t.
sub set { return "UPDATE t SET $_[1] WHERE id = $_[0]" }

cases([qw(a b c)],
	'The latest change of each column wins' => sub {
		my ($g) = @_;
		my @nodes = $g->names;
		my @columns = qw(p q r);
		my %last = map { $_ => { p => 0, q => 0, r => 0 } } 1 .. 4;

		table_make($g, 'p int, q int, r int', 'INSERT INTO t SELECT i, 0, 0, 0 FROM generate_series(1, 4) i');
		cross($g, a => set(1, 'p = -1'), b => set(1, 'q = NULL'), c => set(1, 'p = 0, q = 0, r = -3'));
		all_have($g, 'TABLE t ORDER BY 1 LIMIT 1', '1|-1||-3', 'a column that is set to its own value is not changed');
		all_have($g, 'SELECT DISTINCT resolution FROM replp2p.conflicts', 'merged', 'the history shows the merge');
		$last{1} = { p => -1, q => '', r => -3 };

		foreach my $round (1 .. 6)
		{
			my @writes = map {
				my ($id, $column) = (1 + int(rand(4)), $columns[ rand @columns ]);

				$last{$id}{$column} = 100 * $round + $_;
				($nodes[ rand @nodes ], set($id, "$column = $last{$id}{$column}"))
			} 1 .. 16;

			cross($g, @writes);
			all_have($g, 'TABLE t ORDER BY 1', join("\n", map { join '|', $_, @{ $last{$_} }{@columns} } 1 .. 4), "round $round");
		}
	},

	'Deletes, inserts and key updates decide whether there is a row, as by default' => sub {
		my ($g) = @_;

		table_make($g, 'p int, q int', 'INSERT INTO t SELECT i, 0, 0 FROM generate_series(1, 6) i');
		cross($g,
			a => set(1, 'p = 1'), b => 'DELETE FROM t WHERE id = 1',
			b => 'DELETE FROM t WHERE id = 2', a => set(2, 'p = 1'), c => set(2, 'q = 2'),
			a => set(3, 'p = 1'), b => 'DELETE FROM t WHERE id = 3; INSERT INTO t VALUES (3, 0, 7)',
			b => 'DELETE FROM t WHERE id = 4; INSERT INTO t VALUES (4, 7, 7)', a => set(4, 'p = 1'),
			a => set(5, 'p = 1'), b => set(5, 'id = 15'),
			b => set(6, 'id = 16'), a => set(6, 'p = 1'),
			a => 'INSERT INTO t VALUES (7, 1, 1)', b => 'INSERT INTO t VALUES (7, 2, NULL)', a => set(7, 'p = 3'));
		all_have($g, q{SELECT string_agg(t::text, ' ' ORDER BY id) FROM t},
			'(2,1,2) (3,0,7) (4,1,7) (6,1,0) (7,3,) (15,0,0) (16,0,0)', 'an insert changes all columns');
		cross($g, a => set(2, 'p = 5'), b => 'TRUNCATE t', c => set(3, 'q = 5'));
		all_have($g, 'TABLE t', '3|0|5', 'a TRUNCATE deletes the older rows');
	},

	'Counters and large values are merged, too' => sub {
		my ($g) = @_;

		table_make($g, 'n bigint NOT NULL, top int NOT NULL, v text, big text, other text',
			'ALTER TABLE t ALTER big SET STORAGE EXTERNAL, ALTER other SET STORAGE EXTERNAL',
			"SELECT replp2p.set_column_merge('t', 'n', 'counter'), replp2p.set_column_merge('t', 'top', 'max')",
			"INSERT INTO t VALUES (1, 10, 0, 'old', repeat('x', 9000), repeat('x', 9000))");
		cross($g, a => set(1, "n = n + 1, top = 9, big = repeat('a', 9001)"), b => set(1, "n = n + 20, v = 'b', top = 5"),
			b => set(1, "other = repeat('b', 9002)"), c => set(1, "n = n + 300, big = big || ''"));
		all_have($g, 'SELECT n, top, v, right(big, 1), length(big), right(other, 1), length(other) FROM t',
			'331|9|b|a|9001|b|9002', 'no change is lost');
		all_have($g, 'SELECT count(*) FROM replp2p.doubted_tables', 0, 'nothing is in doubt');

		cross($g, a => "SELECT replp2p.set_column_merge('t', 'top', 'counter')", a => set(1, 'top = top + 1'), b => set(1, 'top = 3'));
		all_have($g, 'SELECT relation::regclass FROM replp2p.doubted_tables', 't', 'a conflict across a new counter asks for verify()');
		is($g->sql($_, "SELECT count(*) FROM replp2p.verify('t')"), 0, "which finds no difference on $_") foreach $g->names;
	},

	'A merged row that the table rejects becomes the latest whole row' => sub {
		my ($g) = @_;

		table_make($g, 'low int, high int, v text, d int, e int, share int GENERATED ALWAYS AS (100 / (d - e)) STORED, CHECK (low <= high)',
			'CREATE INDEX ON t ((1 / (d + e)))', "INSERT INTO t SELECT i, 0, 10, 'old', 5, 1 FROM generate_series(1, 5) i");
		cross($g, a => set(1, "low = 8, v = 'a'"), b => set(1, 'high = 3'), a => set(2, 'low = 2'), b => set(2, 'high = 3'),
			a => set(3, 'd = 3'), b => set(3, 'e = 3'), a => set(4, 'd = 3'), b => set(4, 'e = -3'));
		all_have($g, q{SELECT string_agg(t::text, ' ' ORDER BY id) FROM t WHERE id < 5},
			'(1,0,3,old,5,1,25) (2,2,3,old,5,1,25) (3,0,10,old,5,3,50) (4,0,10,old,5,-3,12)',
			'by a CHECK, a generated column or an index');
		all_have($g, q{SELECT key ->> 'id', resolution, left(message, 5), lost_row ->> 'low' FROM replp2p.conflicts ORDER BY 1},
			"1|error_winner_stands|23514|8\n2|merged||\n3|error_winner_stands|22012|0\n4|error_winner_stands|22012|0",
			'the history has the error and the lost row');

		cross($g, c => set(1, 'high = 9'), a => set(1, 'd = 6'));
		all_have($g, 'SELECT low, high, v, d FROM t WHERE id = 1', '0|9|old|6', 'a later write does not bring the lost change back');

		# only a and b see the rejected row, because c has its own write first
		cross($g, a => set(5, "low = 8, v = 'a'"), b => set(5, 'high = 3'), c => set(5, 'high = 9'));
		all_have($g, 'SELECT low, high, v FROM t WHERE id = 5', '8|9|a', 'a third concurrent write makes the merge valid');
	},

	'If a CHECK comes or goes during a conflict, health() asks to compare the nodes' => sub {
		my ($g) = @_;

		foreach my $change ('ADD CONSTRAINT c CHECK (low <= high)', 'DROP CONSTRAINT c', 'ADD other int')
		{
			$g->ddl('DROP TABLE IF EXISTS t');
			table_make($g, 'low int, high int' . ($change =~ /DROP/ ? ', CONSTRAINT c CHECK (low <= high)' : ''), 'INSERT INTO t VALUES (1, 0, 10)');
			cross($g, a => set(1, 'low = 8'), b => set(1, 'high = 3'), b => "SET replp2p.ddl_lock = force; ALTER TABLE t $change");
			is($g->sql('b', q{SELECT count(*) FROM replp2p.doubted_tables WHERE relation = 't'::regclass}), $change =~ /other/ ? 0 : 1, $change);
		}
	},

	'A merged row can be displaced, and comes back' => sub {
		my ($g) = @_;

		table_make($g, 'p int, q int, UNIQUE (p, q)', 'INSERT INTO t VALUES (1, 0, 0)');
		cross($g, a => set(1, 'p = 1'), b => set(1, 'q = 2'), c => 'INSERT INTO t VALUES (2, 1, 2)');
		all_have($g, 'TABLE t', '2|1|2', 'the later row has the value');
		$g->sql('a', 'DELETE FROM t WHERE id = 2');
		ok($g->eventually($_, 'TABLE t', '1|1|2'), "the merged row returns on $_") foreach $g->names;
	},

	'A backfill and concurrent updates keep each other' => sub {
		my ($g) = @_;

		table_make($g, 'old int, v text, gone int', "INSERT INTO t SELECT i, i, 'old' FROM generate_series(1, 300) i");
		$g->ddl('ALTER TABLE t ADD new int');
		cross($g, b => "UPDATE t SET v = 'b' WHERE id <= 200", a => 'UPDATE t SET new = old', c => "UPDATE t SET v = 'c' WHERE id > 100");
		all_have($g, 'SELECT v, count(*) FROM t WHERE new = old GROUP BY 1 ORDER BY 1', "b|100\nc|200", 'in another session');

		$g->sql('c', 'SELECT replp2p.pause_apply()');
		$g->sql('a', "SET replp2p.ddl_lock = force; ALTER TABLE t DROP gone, ADD newer int; UPDATE t SET newer = old; RESET replp2p.ddl_lock");
		$g->sql('c', "UPDATE t SET v = 'late', gone = 1");
		$g->sql('c', 'SELECT replp2p.resume_apply()');
		$g->sync;
		all_have($g, 'SELECT v, count(*) FROM t WHERE newer = old GROUP BY 1', 'late|300', 'also if the update had not seen the column');
	},

	'A storm of all operations ends the same on every node' => sub {
		my ($g) = @_;

		$g->ddl(Replp2p::storm_schema() . 'ALTER TABLE hot ADD CHECK (n % 3 <> 2 OR length(big) <> 3200);');
		$g->ddl(<<~'SQL');
			ALTER FUNCTION hot_step RENAME TO hot_try;
			CREATE FUNCTION hot_step(op int, k int, l int, r int) RETURNS void LANGUAGE plpgsql AS $$
			BEGIN
				PERFORM hot_try(CASE WHEN r % 2 = 0 THEN op % 35 ELSE op END, k % 30, l % 30, r);
			EXCEPTION WHEN check_violation THEN
				NULL;
			END $$;
			SQL
		foreach my $round (1 .. 3)
		{
			my $steps = sub {
				join '', map { sprintf("SELECT hot_step(%d, %d, %d, %d);\n", map { 1 + int(rand($_)) } 100, 100, 100, 1e9) } 1 .. 60;
			};

			# the first round has writes that have not seen the handler
			cross($g, (map { $_ => $steps->() } $g->names),
				$round == 1 ? (b => "SELECT replp2p.set_conflict_handler('hot', 'by_column')") : (),
				map { $_ => $steps->() } shuffle $g->names);
			$g->same('hot', "round $round");
		}
	},

	# All nodes have a's first change, which wins over that of b. But a lacks b's change, also when it
	# writes again. Without the first change, b's would be the latest one of its column.
	'A change that all nodes have still counts, after a restart and on a node that joins' => sub {
		my ($g) = @_;
		my $log = "FROM replp2p.stat_log WHERE origin = 'a'";

		table_make($g, 'p text, q text', "INSERT INTO t VALUES (1, 'old', 'old')");
		$g->eventually($_, 'SELECT bool_and(settled) FROM replp2p.get_table_handlers()') foreach $g->names;
		$g->sql('a', "SELECT replp2p.pause_apply('b')");
		$g->sql('b', set(1, "p = 'b'"));
		$g->sql('a', set(1, "p = 'a'"));
		$g->sync('a');
		ok($g->eventually('c', "SELECT coalesce(held_transactions, 0) = 0 $log"), 'all members have acknowledged the change');
		$g->eventually('c', 'SELECT count(*) > 0 FROM replp2p.conflicts');

		# apply builds its key sets again, without what is stable
		$g->sql('c', "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type LIKE 'replp2p apply%'");
		$g->add_cluster('d');
		$g->join('d', 'c');
		$g->sql('a', set(1, "q = 'a'"));
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		$g->sync;
		all_have($g, 'TABLE t', '1|a|a', 'the latest change of each column wins');
		ok($g->eventually('c', 'SELECT stable_seq >= ' . $g->seq('a') . " $log"), 'and all becomes stable');
	});

done_testing();
