# If the server has invalidated the replication slot of a node, health() reports this and says what
# to do. The test follows that advice, and nothing that was written on the node is lost.
#
# The server invalidates a slot that is not in use. So the test runs the server without the library
# until the slot has been idle for too long (PostgreSQL 18 and later), or too much WAL was written
# (before).
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my ($setting, $value) = Replp2p->major >= 18 ? ('idle_replication_slot_timeout', '1s') :
	('max_slot_wal_keep_size', '1MB');
my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL', options => { b => { conf => "$setting = '$value'\n" } });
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
unlike(slurp_file($b->logfile), qr/requested WAL segment .* has already been removed/, 'nobody reads WAL that is gone');

# follow the advice
$g->sql('b', 'SELECT replp2p.rejoin()');
$g->ready('b');
$g->sync;
is($g->sql('a', 'SELECT v FROM t WHERE id = 2'), 'only here', 'and is a member again, with what only it had');
$g->same('t');

$g->stop;
done_testing();
