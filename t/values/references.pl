# An update that leaves a large value unchanged costs about as much as without that value. A node that has another
# version of the row still gets the whole row of the winner.
use strict;
use warnings;

use Replp2p;
use Replp2p::Backlog;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

my $SIZE = 64000;    # of a value, which cannot be compressed to less than half
my $SCHEMA = <<'SQL';
CREATE FUNCTION noise(seed int) RETURNS text LANGUAGE sql
	RETURN (SELECT string_agg(md5(seed || ' ' || i), '') FROM generate_series(1, 2000) i);
CREATE TABLE t (id int PRIMARY KEY, n int, u int UNIQUE, body text NOT NULL, doc jsonb);
INSERT INTO t SELECT i, 0, i, noise(i), to_jsonb(noise(-i)) FROM generate_series(1, 9) i;
SQL
my $COUNT = 'UPDATE t SET n = n + 1 WHERE id = 1';

sub log_bytes { return $_[0]->sql($_[1], 'SELECT captured_bytes FROM replp2p.stat_capture') }
sub doubted { return join '', $_[0]->sql_all('SELECT count(*) FROM replp2p.doubted_tables') }

# Return whether a statement on a sends no large value.
sub is_cheap
{
	my ($g, $sql, $name) = (@_, 'a');

	$g->captured($name);
	my $before = log_bytes($g, $name);
	$g->sql($name, $sql);
	$g->captured($name);
	return log_bytes($g, $name) - $before < $SIZE / 4;
}

# Repeat a statement until it is cheap. A new group needs a moment to agree on its protocol version.
sub cheap_await
{
	my ($g, $sql) = @_;

	$g->wait_until(sub { is_cheap($g, $sql) }) or die "this stays expensive: $sql";
	$g->sync;
}

# Return how many large values have gone to the WAL of a node in a function: as notes, or into a TOAST table.
sub copies_in_wal
{
	my ($g, $name, $function) = @_;
	my $start = $g->sql($name, 'SELECT pg_current_wal_insert_lsn()');

	$function->();
	$g->sync;
	return $g->sql($name, "SELECT floor((pg_current_wal_insert_lsn() - '$start') / $SIZE)");
}

sub toast_size { return $_[0]->sql($_[1], q{SELECT pg_relation_size(reltoastrelid) FROM pg_class WHERE oid = 't'::regclass}) }

my $CONF = "full_page_writes = off\nautovacuum = off\nmax_prepared_transactions = 2\n";

cases([qw(a b)], { schema => $SCHEMA, conf => $CONF },
	'Repeated updates of a row neither log nor send nor store its large values' => sub {
		my ($g) = @_;
		my $toast = toast_size($g, 'b');
		my $updates = "$COUNT;\n" x 20;

		cheap_await($g, $COUNT);
		is(toast_size($g, 'b'), $toast, 'the receiver keeps a value that equals the one that was sent');
		is(copies_in_wal($g, $_, sub { $g->sql('a', $updates) }), 0, "the WAL of $_ has no copy") foreach 'a', 'b';
		ok(is_cheap($g, $updates), 'nor has the change log');
		ok(is_cheap($g, "BEGIN; SAVEPOINT s; $COUNT; ROLLBACK TO s; $COUNT; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'"),
			'also with savepoints and in a prepared transaction');

		my $capture = capture_stop($g, 'a');
		my $before = log_bytes($g, 'a');
		$g->sql('a', $updates =~ s/id = 1/id = 2/gr);
		kill 'CONT', $capture;
		$g->sync;
		cmp_ok(log_bytes($g, 'a') - $before, '<', 3 * $SIZE, 'if capture is behind, it sends each value once');
		$g->same('t');
	},

	'The receiver keeps large generated values, and computes them only if it must' => sub {
		my ($g) = @_;
		my $computed = sub { scalar(() = PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile) =~ /computing/g) };

		$g->ddl(<<~'SQL');
			CREATE FUNCTION loud(v text) RETURNS text IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN RAISE LOG USING MESSAGE = $$comp$$ || $$uting$$; RETURN upper(v); END';
			ALTER TABLE t ADD big text GENERATED ALWAYS AS (loud(body)) STORED, ADD twice int GENERATED ALWAYS AS (2 * u) STORED
			SQL
		$g->sync;
		my $toast = toast_size($g, 'b');
		cheap_await($g, $COUNT);
		my $before = $computed->();
		is(copies_in_wal($g, 'b', sub { $g->sql('a', "$COUNT;\n" x 20) }), 0, 'its WAL has no copy');
		is($computed->(), $before, 'nothing is computed if no input has changed');
		$g->sql('a', 'UPDATE t SET u = u + 100');
		$g->sync;
		is(toast_size($g, 'b'), $toast, 'a value stays if it is computed again, and is equal');
		$g->sql('a', 'UPDATE t SET u = 0 WHERE id = 1; UPDATE t SET body = noise(77) WHERE id = 1');
		$g->sync;
		$g->same('t');
	},

	'The winner of a conflict is a whole row, although its update only refers to values' => sub {
		my ($g) = @_;
		my $overwrite = 'UPDATE t SET body = noise(100), doc = to_jsonb(noise(101)) WHERE id = 1';

		foreach my $case (
			[ $overwrite, $COUNT ],
			[ 'DELETE FROM t WHERE id = 1', $COUNT ],
			[ 'TRUNCATE t', $COUNT ],
			[ 'DELETE FROM t WHERE id = 1', 'UPDATE t SET id = 20 WHERE id = 1' ],
			[ 'UPDATE t SET u = 30 WHERE id = 2', 'UPDATE t SET u = 30 WHERE id = 1' ],
			[ 'SET replp2p.ddl_lock = force; ALTER TABLE t ALTER body TYPE varchar USING upper(body)', $COUNT ],
			[ 'SET replp2p.ddl_lock = force; ALTER TABLE t ALTER n TYPE bigint USING n + length(body), DROP body', $COUNT ],
			[ $overwrite, $COUNT, q{SELECT replp2p.set_conflict_handler('t', 'vector_clock')} ])
		{
			my ($on_b, $on_a, $before) = @$case;

			$g->ddl('DROP TABLE t; DROP FUNCTION noise;' . $SCHEMA . ($before // ''));
			cheap_await($g, $COUNT);
			pause($g, 'a', 'b');
			$g->sql('b', $on_b);
			ok(is_cheap($g, $on_a), "a refers to its values beside $on_b");
			resume($g, 'a', 'b');
			$g->sync;
			$g->same('t');
		}
		is(doubted($g), '00', 'no value was missing');
		like($g->sql('b', 'SELECT c FROM replp2p.conflicts c ORDER BY length(c::text) DESC LIMIT 1'),
			qr/@{[ $g->sql('a', 'SELECT left(noise(1), 64)') ]}/, 'the history has the value');
	},

	'A backlog skips an update only if the next one has the same values' => sub {
		my ($g) = @_;

		$g->ddl('ALTER TABLE t DROP u; CREATE TABLE filler (n int)');
		cheap_await($g, $COUNT);
		$g->set('b', 'replp2p.eager_workers', 'on');
		pause($g, 'b');
		workers_start($g, 'b', 'a');
		$g->sql('a', "$COUNT;\n" x 10);
		cmp_ok(drain($g, 'b', 'a', 'changes_superseded'), '>', 0, 'updates with the same references are skipped');
		$g->sql('a', 'UPDATE t SET body = noise(50) WHERE id = 1');
		is_cheap($g, $COUNT);
		ok(is_cheap($g, $COUNT), 'a new value of the same size is referred to');
		drain($g, 'b', 'a');
		resume($g, 'b');
		$g->sync;
		$g->same('t');
	},

	'A value is sent again if its column has another type, or its text can change' => sub {
		my ($g) = @_;

		$g->last_writer_wins('t');
		$g->ddl(q{CREATE TYPE mood AS ENUM ('sad', 'ok'); ALTER TABLE t DROP doc, ADD x xml, ADD moods mood[];
			ALTER TABLE t ALTER moods SET STORAGE EXTERNAL});
		$g->ddl('UPDATE t SET x = noise(7)::xml');
		cheap_await($g, $COUNT);
		$g->ddl(q{UPDATE t SET moods = array_fill('sad'::mood, ARRAY[3000]) WHERE id = 1});
		is_cheap($g, $COUNT);
		$g->ddl(q{ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; ALTER TABLE t ALTER x TYPE text});
		$g->write_at_once(b => 'DELETE FROM t', a => $COUNT);
		$g->sync;
		is($g->sql('b', 'SELECT moods[1], x = noise(7) FROM t'), 'blue|t', 'the row arrives as it is now');
	},

	'A new node has the anchors, also those that are stable' => sub {
		my ($g) = @_;

		cheap_await($g, $COUNT);
		$g->add_cluster('c');
		$g->join('c', 'b');
		pause($g, $g->names);
		$g->sql('c', 'DELETE FROM t');
		ok(is_cheap($g, $COUNT), 'a still refers to its values');
		resume($g, $g->names);
		$g->sync;
		$g->same('t');
	});

cases([qw(a b)], { schema => $SCHEMA, conf => "${CONF}replp2p.keep_logs = 0\n" },
	'The logs keep an anchor while an open transaction refers to it, also after a crash, and no longer' => sub {
		my ($g) = @_;
		my $oldest = sub { $g->sql($_[0], "SELECT oldest_seq FROM replp2p.stat_log WHERE origin = '$_[1]'") };

		$g->last_writer_wins('t');
		# An anchor expires within ten seconds here.
		$g->wait_until(sub {
			$g->sql('a', q{SELECT 'ROLLBACK PREPARED ''p''' FROM pg_prepared_xacts \gexec});
			cheap_await($g, $COUNT);
			copies_in_wal($g, 'a', sub { $g->sql('a', "BEGIN; $COUNT; PREPARE TRANSACTION 'p'") }) == 0;
		}) or die;
		my $anchor = $g->seq('a');

		$g->restart('a', 'immediate');
		foreach (1 .. 2)
		{
			my $seq = $g->seq('b');
			$g->wait_until(sub { $g->sql_all('UPDATE t SET n = n + 1, body = $$$$, doc = NULL WHERE id = 2'); $oldest->('b', 'b') > $seq + 1 })
			  or die 'b trims no log';
		}
		cmp_ok($oldest->('b', 'a'), '<', $anchor, 'b has trimmed its own log, but has the anchor');
		pause($g, 'a');
		$g->sql('b', 'DELETE FROM t WHERE id = 1');
		$g->sql('a', q{COMMIT PREPARED 'p'});
		resume($g, 'a');
		$g->sync;
		is($g->sql('b', 'SELECT body = noise(1) FROM t WHERE id = 1'), 't', 'the row returns with its value');
		ok($g->wait_until(sub { $oldest->($_, 'a') > $anchor }), "then $_ trims the anchor") foreach 'a', 'b';
	});

cases([qw(a b c)], { schema => $SCHEMA, conf => $CONF . $LEADER_CONF },
	'A leader omits large values, unless another node can have written their row' => sub {
		my ($g) = @_;
		my $id = 100;
		my $is_omitted = sub {
			$g->sql('a', "INSERT INTO t VALUES (@{[ ++$id ]}, 0, $id, noise($id))");
			return is_cheap($g, "UPDATE t SET n = 1 WHERE id = $id");
		};

		leader_set($g, 'a');
		all_follow($g);
		ok($g->wait_until($is_omitted), 'the first update of a row is cheap');
		is(copies_in_wal($g, $_, sub { $g->sql('a', "UPDATE t SET n = n + 1 WHERE id < 10") }), 0, "the WAL of $_ has no copy")
		  foreach 'a', 'b';
		$g->sql('a', 'UPDATE t SET id = 10 WHERE id = 9');
		$g->sync;
		$g->same('t');

		my $writer = $g->node('a')->background_psql('postgres', on_error_stop => 0);
		$writer->query_safe("BEGIN; $COUNT");
		like($g->sql_as('postgres', 'a', q{SET lock_timeout = 100; SELECT replp2p.set_writable('t', 'anywhere')}), qr/55P03/,
			'other nodes get the table only after such a transaction');
		$writer->query_safe('COMMIT');
		$g->ddl(q{SELECT replp2p.set_writable('t', 'anywhere')});
		ok(!$is_omitted->(), 'a table that is writable anywhere sends its values');

		$g->sync;
		pause($g, 'c');
		$g->sql('a', q{SELECT replp2p.pause_apply('c'); SET replp2p.ddl_lock = force; SELECT replp2p.set_writable('t', 'leader')});
		$g->sql('c', 'BEGIN READ WRITE; DELETE FROM t WHERE id = 3; COMMIT');
		ok(!is_cheap($g, 'UPDATE t SET n = 5 WHERE id = 3'), 'so it does until all nodes know that it is the leader\'s again');
		resume($g, 'a', 'c');
		$g->sync;
		$g->same('t');
		ok($g->wait_until($is_omitted), 'then they are omitted again');

		like($g->sql_as('postgres', 'a', "BEGIN; $COUNT; \\! psql -X '@{[ $g->node('a')->connstr('postgres') =~ s/'//gr ]}' -c 'SELECT replp2p.set_leader(NULL)'\nCOMMIT"),
			qr/40001|57P01/, 'a transaction that has omitted a value cannot commit without a leader');
		is(doubted($g), '000', 'no value was missing');
	},

	'A follower invents no value for a row that it lacks' => sub {
		my ($g) = @_;
		my $id = 100;

		$g->ddl('CREATE TABLE handled (LIKE t INCLUDING ALL); ALTER TABLE handled ALTER body DROP NOT NULL;' .
			q{SELECT replp2p.set_conflict_handler('handled', 'vector_clock')});
		leader_set($g, 'a');
		all_follow($g);
		$g->wait_until(sub {
			$g->sql('a', "INSERT INTO t VALUES (@{[ ++$id ]}, 0, $id, noise($id))");
			return is_cheap($g, "UPDATE t SET n = 1 WHERE id = $id");
		}) or die 'the leader omits nothing';
		foreach my $table ('t', 'handled')
		{
			$g->change_alone('a', $table, "INSERT INTO $table VALUES (50, 0, 50, noise(50)), (51, 0, 51, noise(51))");
			$g->sql('a', "UPDATE $table SET n = 1 WHERE id = 50; UPDATE $table SET id = 52 WHERE id = 51");
			$g->sync;
			is($g->sql('b', "SELECT count(*) FROM $table WHERE id BETWEEN 50 AND 52"), 0, "apply goes on without the rows of $table");
			like($g->findings('b', 'equality'), qr/tables may differ.*\b$table\b/, 'health() names the table');
			$g->sql($_, "SELECT replp2p.sync_table('$table', 'a')") foreach 'b', 'c';
			$g->same($table);
		}
	});

done_testing();
