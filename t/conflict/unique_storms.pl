# Storms over tables with three unique indexes, on three nodes. There are few values, so that many
# transactions conflict with one that they have not seen. A storm runs first on all nodes at once, then while
# apply is paused, then while one node crashes and restarts. Each time all nodes end with the same rows and
# the same displaced rows. Each displaced row conflicts with a row in the table, and no origin is blocked by
# an error.
#
# SEED repeats the choices of the clients. RP_STORM sets the number of transactions of each client, and
# RP_ROUNDS the number of storms of the first case while apply is paused.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my $seed = $ENV{SEED} // int(rand(2**31));
Replp2p::seed($seed);
my $steps = $ENV{RP_STORM} // 150;

cases([qw(a b c)], { conf => "deadlock_timeout = 100ms\n" },
	'All nodes end the same if the last writer wins' => sub {
		my ($g) = @_;

		$g->ddl(Replp2p->unique_table('s') . <<~'SQL');
			-- One random step on the keys k and l; what clashes with what this node can see is undone.
			CREATE FUNCTION step(op int, k int, l int, r int) RETURNS void LANGUAGE plpgsql AS $$
			BEGIN
				CASE
					WHEN op <= 30 THEN INSERT INTO s VALUES (k, r % 30, r % 37, 'x' || r % 41);
					WHEN op <= 45 THEN UPDATE s SET u = r % 30 WHERE id = k;
					WHEN op <= 55 THEN UPDATE s SET w = r % 37, x = 'X' || r % 41 WHERE id = k;
					WHEN op <= 65 THEN DELETE FROM s WHERE id = k;
					WHEN op <= 70 THEN UPDATE s SET n = -1 - n WHERE id = k;
					WHEN op <= 78 THEN UPDATE s SET id = l, n = n + 1 WHERE id = k;
					WHEN op <= 86 THEN INSERT INTO s VALUES (k, r % 30, NULL, NULL)
						ON CONFLICT (id) DO UPDATE SET u = r % 30, x = NULL;
					WHEN op <= 92 THEN
						UPDATE s SET u = NULL WHERE id = k;
						UPDATE s SET u = r % 30 WHERE id = l;
						UPDATE s SET u = r % 29 WHERE id = k;
					WHEN op <= 99 THEN
						DELETE FROM s WHERE id = k;
						INSERT INTO s VALUES (l, r % 30, r % 37, 'x' || r % 41);
					ELSE
						DELETE FROM s WHERE id BETWEEN k AND k + 10;
				END CASE;
			EXCEPTION WHEN unique_violation OR deadlock_detected THEN
				NULL;
			END $$;
			SQL
		my @nodes = $g->names;

		my $state = <<~'SQL';
			SELECT s::text FROM s
			UNION ALL SELECT concat_ws(' ', 'displaced', key, row, origin, seq, stamp, displaced_by) FROM replp2p.displaced
			SQL

		# Return one line for each row that only some nodes have, with the names of these nodes.
		my sub differences
		{
			my %nodes_with;

			foreach my $name (@nodes)
			{
				push @{ $nodes_with{$_} }, $name foreach split /\n/, $g->sql($name, $state);
			}
			return join "\n", map { "@{ $nodes_with{$_} }: $_" } grep { @{ $nodes_with{$_} } != @nodes } sort keys %nodes_with;
		}

		# Test that all nodes end the same, with correct displaced rows.
		my sub settled
		{
			my ($what) = @_;
			my $differences;

			$g->sync;
			$g->wait_until(sub { ($differences = differences()) eq '' });
			is($differences, '', "$what: the same rows stand, and the same are displaced, on all nodes");
			Replp2p::figure("$what: stand, displaced: " . $g->sql('a',
				"SELECT (SELECT count(*) FROM s) || ', ' || count(*) FROM replp2p.displaced"));
			$g->displaced_right('s', $what);
			$g->none_stands_still($what);
		}

		# beside these displaced rows, apply judges only those that a write concerns
		$g->write_at_once(map { $_->[0] => "INSERT INTO s SELECT $_->[1] + i, 100 + i, NULL, $_->[1] + i FROM generate_series(1, 600) i" }
			  [ a => 1000 ], [ b => 2000 ]);
		$g->unique_storms(
			steps => "SELECT step(:op, :k, :l, :r);\n",
			times => $steps,
			seed => $seed,
			rounds => $ENV{RP_ROUNDS} // 3,
			settled => \&settled);

		# Delete all rows again and again: displaced rows return until none is left.
		my $rounds = 0;
		while ($g->sql('b', "SELECT count(*) FROM s") > 0 && $rounds++ < 50)
		{
			$g->sql('b', 'DELETE FROM s WHERE tableoid > 0');
			$g->sync;
			$g->eventually('b', "SELECT (SELECT count(*) FROM replp2p.displaced) = 0 OR EXISTS (SELECT FROM s)");
		}
		$g->sync;
		foreach my $name (@nodes)
		{
			$g->eventually($name, "SELECT NOT EXISTS (SELECT FROM s) AND NOT EXISTS (SELECT FROM replp2p.displaced)");
			is($g->sql($name, "SELECT (SELECT count(*) FROM s) + (SELECT count(*) FROM replp2p.displaced)"), 0,
				"all rows were there to be deleted on $name");
		}
	},

	# The row that results from all versions of a key is compared with the other rows. A custom function can
	# give it values that no client has written.
	'All nodes end the same if tables have a conflict handler or column merges' => sub {
		my ($g) = @_;

		my %handlers = (
			kept => "SELECT replp2p.set_conflict_handler('kept', 'vector_clock')",
			made => "SELECT replp2p.set_conflict_handler('made', 'custom', 'make(made, made, replp2p.conflict)')",
			summed => "SELECT replp2p.set_column_merge('summed', 'n', 'counter')",
			highest => "SELECT replp2p.set_column_merge('highest', 'n', 'max')");
		my @tables = sort keys %handlers;

		$g->ddl(join('', map { Replp2p->unique_table($_) } @tables) . <<~'SQL');
			-- a value of the older row beside those of the newer, and sometimes no row
			CREATE FUNCTION make(older made, newer made, conflict replp2p.conflict) RETURNS made LANGUAGE sql IMMUTABLE
			RETURN CASE WHEN older IS NULL THEN newer
				WHEN newer IS NULL THEN CASE WHEN older.u % 2 = 0 THEN older END
				ELSE ROW(newer.id, older.u, newer.w, newer.x, newer.n)::made END;
			-- One random step on the keys k and l; what clashes with what this node can see is undone.
			CREATE FUNCTION step(t text, op int, k int, l int, r int) RETURNS void LANGUAGE plpgsql AS $$
			BEGIN
				EXECUTE replace(CASE
					WHEN op <= 30 THEN 'INSERT INTO %t VALUES ($1, $3 % 30, $3 % 37, ''x'' || $3 % 41)'
					WHEN op <= 45 THEN 'UPDATE %t SET u = $3 % 30 WHERE id = $1'
					WHEN op <= 55 THEN 'UPDATE %t SET w = $3 % 37, x = ''X'' || $3 % 41 WHERE id = $1'
					WHEN op <= 65 THEN 'DELETE FROM %t WHERE id = $1'
					WHEN op <= 70 THEN 'UPDATE %t SET n = -1 - n WHERE id = $1'
					WHEN op <= 78 THEN 'UPDATE %t SET id = $2, n = n + 1 WHERE id = $1'
					WHEN op <= 86 THEN 'INSERT INTO %t VALUES ($1, $3 % 30, NULL, NULL)
						ON CONFLICT (id) DO UPDATE SET u = $3 % 30, x = NULL'
					WHEN op <= 99 THEN 'UPDATE %t SET u = CASE WHEN id = $1 THEN $3 % 29 ELSE $3 % 28 END WHERE id IN ($1, $2)'
					ELSE 'DELETE FROM %t WHERE id BETWEEN $1 AND $1 + 10'
				END, '%t', t) USING k, l, r;
			EXCEPTION WHEN unique_violation OR deadlock_detected THEN
				NULL;
			END $$;
			SQL
		my @nodes = $g->names;
		$g->sql('a', $handlers{$_}) foreach @tables;
		$g->sync;
		ok($g->eventually($_, "SELECT count(*) = " . @tables . " FROM replp2p.tables
			WHERE handler <> 'by_statement' OR merges <> '{}'"),
			"handlers on $_") or diag($g->sql($_, 'TABLE replp2p.tables')) foreach @nodes;

		# Return the rows and the displaced rows of a table. The result has no versions of displaced rows,
		# and does not say which row displaces another, because nodes forget stable versions at different
		# times.
		my sub contents
		{
			my ($name, $t) = @_;
			return $g->sql($name, <<~"SQL");
				SELECT coalesce(string_agg(t::text, ' ' ORDER BY id), 'no rows') FROM $t t;
				SELECT coalesce(string_agg(row::text, ' ' ORDER BY key), 'none displaced')
					FROM replp2p.displaced WHERE relation = '$t'::regclass;
				SQL
		}

		# Test that all nodes end the same, with correct displaced rows.
		my sub settled
		{
			my ($what) = @_;

			$g->sync;
			foreach my $t (@tables)
			{
				my $same = $g->wait_until(sub { my %states = map { contents($_, $t) => 1 } @nodes; keys %states == 1 });
				ok($same, "$what, $t: the same rows stand, and the same are displaced, on all nodes")
					or diag(map { "$_: " . contents($_, $t) . "\n" } @nodes);
				Replp2p::figure("$what, $t: stand, displaced: " . $g->sql('a',
					"SELECT (SELECT count(*) FROM $t) || ', ' || count(*) FROM replp2p.displaced WHERE relation = '$t'::regclass"));
				$g->displaced_right($t, $what);
			}
			$g->none_stands_still($what);
		}

		# The custom function restores rows that one transaction has deleted, and two of them have the same
		# unique value. They have the same version, and the same one of them is in the table on all nodes.
		$g->sql('a', "INSERT INTO made SELECT i, 100 + i, i, i FROM generate_series(1, 9) i");
		$g->sync;
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('b', "UPDATE made SET u = 200 WHERE id = 1; UPDATE made SET u = 202 WHERE id = 5");
		$g->sql('c', "UPDATE made SET u = 200 WHERE id = 2; UPDATE made SET u = 202 WHERE id = 4");
		$g->sql('a', "BEGIN; DELETE FROM made WHERE id < 4; TRUNCATE made; COMMIT");
		$g->sql_all('SELECT replp2p.resume_apply()');
		settled('one transaction');
		is($g->sql('a', "SELECT string_agg(id || ': ' || u, ', ' ORDER BY id) FROM made"), '2: 200, 5: 202',
			'the row of the greater key stands');
		$g->sql('a', "DELETE FROM made WHERE id IN (2, 5)");
		settled('come back');
		is($g->sql('c', "SELECT string_agg(id || ': ' || u, ', ' ORDER BY id) FROM made"), '1: 200, 4: 202',
			'the other one came back');
		$g->sql('b', "DELETE FROM made");

		# The version of a row that displaces others is stable and forgotten. A lower version of its key,
		# which is concurrent with it, is not. The row must keep its version. (b does not apply anything, so
		# that the changes of c cannot become stable.)
		my $seq_of = "SELECT stored_seq FROM replp2p.stat_log WHERE origin = '%s'";
		$g->sql('a', "INSERT INTO kept SELECT i, 100 + i, i, i FROM generate_series(1, 4) i");
		$g->sync;
		$g->set('a', 'replp2p.undelayed_stability', 'on');
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('c', "UPDATE kept SET n = 1 WHERE id = 1; INSERT INTO kept VALUES (5, 150, 5, 5), (6, 160, 6, 6)");
		$g->sql('b', "UPDATE kept SET u = 150 WHERE id = 1; UPDATE kept SET u = 160 WHERE id = 2;
			SELECT replp2p.wait_for_token(replp2p.current_token())");
		my $seq = $g->sql('b', sprintf($seq_of, 'b'));
		$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'c';
		ok($g->eventually('a', "SELECT stable_seq >= $seq FROM replp2p.stat_log WHERE origin = 'b'"), 'what b wrote is stable');
		is($g->sql('a', 'SELECT bool_and(stable_seq < stored_seq) FROM replp2p.stat_log WHERE origin = \'c\''), 't',
			'what c wrote is not');
		ok($g->eventually('a', "SELECT string_agg(key ->> 'id', ' ' ORDER BY key) = '5 6' FROM replp2p.displaced"),
			'displaced by what b wrote');
		my $apply = $g->pid('a', 'apply');
		$g->sql('a', "SELECT pg_terminate_backend($apply, 60000)");
		ok($g->eventually('a', "SELECT pid <> $apply FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"),
			'apply has started again');
		$g->sql('a', 'DELETE FROM kept WHERE id = 2');
		ok($g->eventually('a', 'SELECT EXISTS (SELECT FROM kept WHERE id = 6)'), 'displaced rows have been judged again');
		is($g->sql('a', "SELECT string_agg(key ->> 'id', ' ') FROM replp2p.displaced"), '5', 'the other one stays displaced');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		$g->set('a', 'replp2p.undelayed_stability', undef);
		settled('forgotten');
		is($g->sql('c', "SELECT string_agg(id || ': ' || u, ', ' ORDER BY id) FROM kept"), '1: 150, 3: 103, 4: 104, 6: 160',
			'the greater one stands');
		$g->sql('b', 'DELETE FROM kept');

		$g->unique_storms(
			steps => join('', map { "SELECT step('$_', :op, :k, :l, :r);\n" } @tables),
			times => $steps,
			seed => $seed,
			rounds => 2,
			settled => \&settled);
	});

done_testing();
