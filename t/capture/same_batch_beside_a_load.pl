# A small transaction is served before its batch is durable, while a large one is open. After a crash, decoding reaches
# its memory limit at another place: inside a TOAST value, where the server would hand over the small transaction instead.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# ANALYZE would change catalogs, and the batch would then wait for its flush
my $g = Replp2p->group([qw(a b)], conf => "restart_after_crash = on\nautovacuum = off\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE big (id int PRIMARY KEY, v text); ALTER TABLE big ALTER v SET STORAGE EXTERNAL;
SQL
my $stopped = $g->node('a')->data_dir . '/replp2p/stopped_at_capture_after_append';
my ($load, $small) = map { $g->node('a')->background_psql('postgres') } 1, 2;

plan skip_all => 'no test build' if $g->sql('a', "SELECT count(*) FROM pg_settings WHERE name = 'replp2p.crash_point'") eq '0';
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
	skip 'capture has flushed its log before it read the transaction', 1 if $g->sql('a', q{SELECT stored_seq = durable_seq FROM replp2p.stat_log WHERE origin = 'a'}) eq 't';
	ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'b has the transaction before it is durable');
}

kill 'KILL', $pid;
$g->wait_until(sub { slurp_file($g->node('a')->logfile) =~ /all server processes terminated/ });
$g->up('a');
$g->sql('a', 'INSERT INTO t VALUES (3)');
ok($g->eventually('b', 'SELECT count(*) = 3 FROM t'), 'a continues the log that b has');
done_testing();
