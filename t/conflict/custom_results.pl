# A custom conflict function can decide that there is no row.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	# Such a write can be unread by capture, or come while the function is running. The function here keeps
	# the older of two versions. So an insert has no effect beside an older truncate, and the row appears when
	# a later truncate of the same node replaces that one. Both nodes end the same only if apply waits for
	# capture, or locks the key although there is no row to lock.
	'If a function decides that there is no row, apply misses no local write of the key' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text, n int NOT NULL DEFAULT 0);
			CREATE TABLE m (id int PRIMARY KEY, n int NOT NULL);
			CREATE FUNCTION first_t(older t, newer t, conflict replp2p.conflict) RETURNS t
			LANGUAGE sql IMMUTABLE RETURN older;
			SQL
		$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'custom', 'first_t(t, t, replp2p.conflict)'::regprocedure)");
		$g->sql('a', "SELECT replp2p.set_column_merge('m', 'n', 'max')");
		$g->sync;

		# On a, `seen` is decoded and `unseen` is not when b's change arrives. That change has seen neither.
		my sub undecoded
		{
			my ($table, $seen, $on_b, $unseen, $what) = @_;

			$g->sync;
			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql('a', $seen);
			$g->captured('a');
			$g->sql('b', $on_b);
			my $pid = $g->suspend('a', 'capture');
			$g->sql('a', $unseen);
			$g->sql('a', 'SELECT replp2p.resume_apply()');
			ok($g->waits_for_capture('a'), "$what: apply waits for capture");
			kill 'CONT', $pid;
			$g->sql('b', 'SELECT replp2p.resume_apply()');
			$g->sync;
			$g->same($table, "$what: the same on both");
		}

		undecoded('t', 'SET replp2p.ddl_lock = force; TRUNCATE t', "INSERT INTO t VALUES (1, 'b')", 'SET replp2p.ddl_lock = force; TRUNCATE t', 'truncate, insert, truncate');
		is($g->sql('a', 'SELECT v FROM t'), 'b', 'and the row is there, since the first truncate is covered');
		$g->sql('a', 'DELETE FROM t');
		undecoded('t', "INSERT INTO t VALUES (2, 'a'); DELETE FROM t WHERE id = 2", "INSERT INTO t VALUES (2, 'b')",
			"INSERT INTO t VALUES (2, 'again'); DELETE FROM t WHERE id = 2", 'delete, insert, insert and delete');

		# While apply decides that there is no row, a client inserts the key. It waits for the commit of
		# apply, so it has seen the change. The index of another table, which the transaction changes next,
		# keeps apply in the middle of it. A lock would not: apply soon gives up, and begins again.
		$g->ddl('CREATE TABLE other (id int PRIMARY KEY)');
		$g->hold_apply_at('a', 'other');
		foreach my $case (
			[ 't', "INSERT INTO t VALUES (7, 'old')", 'ab', 'DELETE FROM t WHERE id = 7', "UPDATE t SET v = 'b' WHERE id = 7",
				"INSERT INTO t VALUES (7, 'late')" ],
			[ 'm', 'INSERT INTO m VALUES (7, 5)', 'ba', 'DELETE FROM m WHERE id = 7', 'UPDATE m SET n = 9 WHERE id = 7',
				'INSERT INTO m VALUES (7, 1)' ])
		{
			# the function keeps the older version, here a delete; in the table with a merge the delete is
			# later, and wins
			my ($table, $start, $order, $on_a, $on_b, $late) = @$case;

			$g->sql('b', $start);
			$g->sync;
			$g->sql_all('SELECT replp2p.pause_apply()');
			my %do = (a => $on_a, b => "BEGIN; $on_b; INSERT INTO other SELECT count(*) FROM other; COMMIT");
			$g->sql($_, $do{$_}) foreach split //, $order;
			$g->captured('a');
			my $lock = $g->node('a')->background_psql('postgres');
			$lock->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
			$g->sql('a', 'SELECT replp2p.resume_apply()');
			ok($g->eventually('a',
				"SELECT count(*) = 1 FROM pg_stat_activity WHERE application_name = 'replp2p apply' AND wait_event = 'PgSleep'"),
				"$table: apply is in the middle");
			my $client = $g->node('a')->background_psql('postgres');
			$client->query_until(qr/start/, "\\echo start\n$late;\n");
			ok($g->eventually('a',
				"SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'INSERT INTO $table%'"),
				"$table: whoever inserts the key waits for apply");
			$lock->quit;
			$client->quit;
			$g->sql('b', 'SELECT replp2p.resume_apply()');
			$g->sync;
			$g->same($table, "$table: the same on both");
			$g->same('other', "$table: and the other");
		}

		# a table cannot have both a counter and a function that can remove rows
		my ($status, $out, $err) = $g->node('a')->psql('postgres',
			"SELECT replp2p.set_conflict_handler('m', 'custom', 'first_m(m, m, replp2p.conflict)'::regprocedure)");
		isnt($status, 0, 'no such function');
		$g->ddl(<<~'SQL');
			CREATE TABLE c (id int PRIMARY KEY, n int NOT NULL);
			CREATE FUNCTION first_c(older c, newer c, conflict replp2p.conflict) RETURNS c LANGUAGE sql IMMUTABLE RETURN older;
			SQL
		$g->sql('a', "SELECT replp2p.set_column_merge('c', 'n', 'counter')");
		($status, $out, $err) = $g->node('a')->psql('postgres',
			"SELECT replp2p.set_conflict_handler('c', 'custom', 'first_c(c, c, replp2p.conflict)'::regprocedure)");
		like($err, qr/ERROR:  table "c" has a counter, which handler custom cannot have/, 'no custom handler beside a counter');
		($status, $out, $err) = $g->node('a')->psql('postgres', "SELECT replp2p.set_column_merge('t', 'id', 'counter')");
		isnt($status, 0, 'nor a counter in a key');
		($status, $out, $err) = $g->node('a')->psql('postgres', "SELECT replp2p.set_column_merge('t', 'n', 'counter')");
		like($err, qr/ERROR:  table "t" has handler custom, which cannot have a counter/, 'no counter beside a custom handler');
	});

done_testing();
