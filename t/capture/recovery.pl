# Capture continues after a crash, and after the loss of its replication slot.
use strict;
use warnings;

use File::Spec;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;
use Replp2p::Ends;

may_end(qr/^capture: (?:signal 9|replication slot .* has been invalidated)/);

cases([],
	'Capture decodes a commit during its flush, and sends it only afterwards' => sub {
		my $library = File::Spec->rel2abs("$PostgreSQL::Test::Utils::tmp_check/held_flush.so");
		system_or_bail('gcc', '-shared', '-fPIC', '-o', $library, 't/capture/held_flush.c');
		my $g = Replp2p->group(['a'], durable => 1, env => { LD_PRELOAD => $library }, schema => 'CREATE TABLE t (id int PRIMARY KEY)',
			conf => "autovacuum = off\nwal_writer_delay = 10s\n");
		my $client = $g->node('a')->background_psql('postgres');
		my $pid = $client->query_safe('SELECT pg_backend_pid()');
		my $state = 'SELECT captured_transactions, seq FROM replp2p.stat_capture';

		# The second commit is on the same page of the WAL as the first.
		$client->query_safe('INSERT INTO t VALUES (0); SELECT pg_switch_wal(); INSERT INTO t VALUES (1)');
		$g->captured('a');
		my ($decoded, $published) = split /\|/, $g->sql('a', $state);
		append_to_file($g->node('a')->data_dir . "/hold_$pid", '');
		$client->query_until(qr/begun/, "\\echo begun\nINSERT INTO t VALUES (2);\n");
		ok($g->eventually('a', q{SELECT wait_event = 'WALWrite' FROM pg_stat_activity WHERE backend_type = 'replp2p capture'}),
			'capture waits for the flush');
		is($g->sql('a', $state), ($decoded + 1) . "|$published", 'it has decoded the commit, and has not published it');
		kill 'CONT', $pid;
		$client->quit;
		is($g->seq('a'), $published + 1, 'then it does');
	},

	# The server's own files cost a search of all subtransactions for each one that it writes.
	'After a restart, capture spools an open transaction again, and decodes none that has ended' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "max_prepared_transactions = 1\nautovacuum = off\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
		my $import = q{DO $$ BEGIN FOR i IN 1..800 LOOP BEGIN
			INSERT INTO t SELECT 10 * i + j, repeat('x', 1800) FROM generate_series(0, 9) j; IF i % 100 = 0 THEN RAISE 'no'; END IF;
			EXCEPTION WHEN raise_exception THEN END; END LOOP; END $$};
		my $id = 0;

		# Return whether the server has streamed anything to capture since the restart, and whether it has spilled anything.
		my $restart = sub {
			my ($meanwhile) = @_;

			$g->sql('a', 'INSERT INTO t VALUES (' . --$id . ')');
			my $lsn = $g->sql('a', 'SELECT pg_current_wal_lsn()');
			$g->eventually('a', "SELECT confirmed_lsn >= '$lsn' FROM replp2p.stat_capture") or die 'capture does not confirm its slot';
			$g->set('a', 'replp2p.crash_point', 'stop:capture_after_spool') if $meanwhile;
			$g->restart('a', 'immediate');
			$meanwhile->() if $meanwhile;
			$g->sql('a', 'INSERT INTO t VALUES (' . --$id . ')');
			$g->sync;
			return $g->sql('a', 'SELECT stream_bytes > 0, spill_bytes > 0 FROM pg_stat_replication_slots');
		};

		my $client = $g->node('a')->background_psql('postgres');
		$client->query_safe("BEGIN; $import");
		is($restart->(), 'f|f', 'a transaction that the restart has aborted');
		eval { $client->quit };

		$g->sql('a', "BEGIN; $import; PREPARE TRANSACTION 'import'");
		my $ask_health = sub {
			my $capture = $g->stopped_at('a', 'capture_after_spool');
			my $xid = $g->sql('a', 'SELECT transaction FROM pg_prepared_xacts');

			like($g->sql('a', q{SELECT detail FROM replp2p.health() WHERE check_name = 'capture' AND heard IS NULL}),
				qr/reading the WAL at .* in transaction $xid with \d+ subtransactions/, 'health() says what capture is working on');
			kill 'CONT', $capture;
		};
		is($restart->($ask_health), 't|f', 'a prepared transaction');
		$g->sql('a', q{COMMIT PREPARED 'import'});
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM t'), 7920 + 4, 'b has each committed row');
	},

	# After the crash, decoding reaches its memory limit at another place: inside a TOAST value, where the
	# server would hand over the small transaction instead.
	'A batch that was served before a crash is made again, although a large transaction was open beside it' => sub {
		# ANALYZE would change catalogs, and the batch would then wait for its flush
		my $g = Replp2p->group([qw(a b)], conf => "restart_after_crash = on\nautovacuum = off\nmax_prepared_transactions = 1\n",
			schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY);
			CREATE TABLE big (id int PRIMARY KEY, v text);
			ALTER TABLE big ALTER v SET STORAGE EXTERNAL;
			SQL
		my $stopped = $g->node('a')->data_dir . '/replp2p/stopped_at_capture_after_append';
		my ($load, $small) = map { $g->node('a')->background_psql('postgres') } 1, 2;

		plan skip_all => 'no test build'
		  if $g->sql('a', "SELECT count(*) FROM pg_settings WHERE name = 'replp2p.crash_point'") eq '0';
		append_to_file($stopped, '');
		$g->set('a', 'replp2p.crash_point', 'stop:capture_after_append');
		$load->query_safe(q{BEGIN; INSERT INTO big VALUES (1, repeat('x', 7000000))});
		$g->sql('a', q{BEGIN; INSERT INTO big VALUES (2, repeat('x', 1200000)); ROLLBACK}); # counts only the first time
		my $lsn = $g->sql('a', 'SELECT pg_current_wal_lsn()');
		$g->sql('a', 'SELECT replp2p.current_token()');
		$g->eventually('a', "SELECT confirmed_lsn >= '$lsn' FROM replp2p.stat_capture") or die 'capture does not confirm its slot';

		my $pid = $g->suspend('a', 'capture');
		$small->query_safe('BEGIN; INSERT INTO t VALUES (1)');
		$load->query_safe(q{INSERT INTO big VALUES (3, repeat('x', 1200000))});
		$small->query_safe('INSERT INTO t VALUES (2); COMMIT');
		$small->quit;
		$load->query_safe(q{PREPARE TRANSACTION 'load'});
		$load->quit;
		unlink $stopped;
		kill 'CONT', $pid;
		$g->wait_until(sub { -e $stopped }) or die 'capture does not reach the crash point';
		SKIP:
		{
			skip 'capture has flushed its log before it read the transaction', 1
			  if $g->sql('a', q{SELECT stored_seq = durable_seq FROM replp2p.stat_log WHERE origin = 'a'}) eq 't';
			ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'b has the transaction before it is durable');
		}

		$g->crash('a', $pid);
		$g->up('a');
		$g->sql('a', 'INSERT INTO t VALUES (3)');
		ok($g->eventually('b', 'SELECT count(*) = 3 FROM t'), 'a continues the log that b has');
	},

	# The server invalidates a slot that is not in use. So the case runs the server without the library until
	# the slot has been idle for too long (PostgreSQL 18 and later), or too much WAL was written (before).
	'If the server has invalidated the slot, the advice of health() loses nothing that was written on the node' => sub {
		my ($setting, $value) = Replp2p->major >= 18 ? ('idle_replication_slot_timeout', '1s') :
			('max_slot_wal_keep_size', '1MB');
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL', options => { b => { conf => "$setting = '$value'\n" } });
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t VALUES (1, 'one');
			SQL
		my $b = $g->node('b');
		is($g->sql('b', "SELECT status FROM replp2p.preflight() WHERE check_name = 'slot_limits' AND detail ~ '$setting'"),
			'WARNING', 'preflight warns of the setting');
		is($g->sql('b', "SELECT status FROM replp2p.health() WHERE check_name = 'capture'"), 'OK', 'the slot is in use');

		$b->adjust_conf('postgresql.conf', 'shared_preload_libraries', "''");
		$g->restart('b', 'fast');
		$g->sql('b', "INSERT INTO t VALUES (2, 'only here')");
		my $lost = "SELECT wal_status = 'lost' FROM pg_replication_slots WHERE slot_name ~ '^replp2p_'";
		ok($g->wait_until(sub {
				$g->sql('b', 'SELECT pg_switch_wal()');
				$g->sql('b', 'CREATE TABLE IF NOT EXISTS filler (v text); DROP TABLE filler');
				$g->sql('b', 'CHECKPOINT');
				$g->sql('b', $lost) eq 't';
			}), 'the server invalidates the slot');
		$b->adjust_conf('postgresql.conf', 'shared_preload_libraries', "'replp2p'");
		$g->restart('b', 'fast');

		ok($g->eventually('b', "SELECT last_error ~ 'invalidated' FROM replp2p.stat_capture"), 'capture does not go on');
		my ($status, $detail, $hint) = split /\|/, $g->sql('b',
			"SELECT status, detail, hint FROM replp2p.health() WHERE check_name = 'capture'");
		is($status, 'CRITICAL', 'health() says that it cannot');
		like($detail, qr/no longer reach .*invalidated.*$setting/, 'why');
		like($hint, qr/replp2p\.rejoin\(\).*sends the writes/, 'and what to do');
		unlike($b->log_text, qr/requested WAL segment .* has already been removed/, 'nobody reads WAL that is gone');

		# follow the advice
		$g->sql('b', 'SELECT replp2p.rejoin()');
		$g->ready('b');
		$g->sync;
		is($g->sql('a', 'SELECT v FROM t WHERE id = 2'), 'only here', 'and is a member again, with what only it had');
		$g->same('t');
	});

done_testing();
