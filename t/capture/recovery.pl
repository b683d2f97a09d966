# Capture continues after a crash, and after the loss of its replication slot.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# After the crash, decoding reaches its memory limit at another place: inside a TOAST value, where the
	# server would hand over the small transaction instead.
	'A batch that was served before a crash is made again, although a large transaction was open beside it' => sub {
		# ANALYZE would change catalogs, and the batch would then wait for its flush
		my $g = Replp2p->group([qw(a b)], conf => "restart_after_crash = on\nautovacuum = off\n", schema => <<~'SQL');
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
		$load->query_safe(q{BEGIN; INSERT INTO big SELECT i, repeat('x', 7550000) FROM generate_series(1, 8) i});
		my $lsn = $g->sql('a', 'SELECT pg_current_wal_lsn()');
		$g->sql('a', 'SELECT replp2p.current_token()');
		$g->eventually('a', "SELECT confirmed_lsn >= '$lsn' FROM replp2p.stat_capture") or die 'capture does not confirm its slot';

		my $pid = $g->pid('a', 'capture');
		kill 'STOP', $pid;
		$small->query_safe('BEGIN; INSERT INTO t VALUES (1)');
		$load->query_safe(q{INSERT INTO big VALUES (9, repeat('x', 4000000))});
		$small->query_safe('INSERT INTO t VALUES (2); COMMIT');
		$small->quit;
		$load->query_safe('ROLLBACK');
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

		kill 'KILL', $pid;
		$g->wait_until(sub { $g->node('a')->log_text =~ /all server processes terminated/ });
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
