# What clients write on a node that leaves is on all nodes, or is refused. c leaves. It announces this
# only when all other members have applied its changes, and the stopped gossip worker of a delays
# that. Clients can still write on c in the meantime. Then c refuses writes, and waits for a transaction that has
# written before. The test stops capture on c, so that the leave and later commits, which a setting allows, are in one
# batch.
#   - All members have what c commits before it announces the leave.
#   - No other member applies what c commits after that, although all of them store it.
#   - The others continue, are equal, and a node that joins later becomes ready.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
$g->sql('c', "INSERT INTO t VALUES (1, 'as a member')");
$g->sync;

my $pid = $g->sql('c', 'SELECT pid FROM replp2p.stat_capture');
my $slow = $g->sql('a', "SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p gossip'");
my $log = -s $g->node('c')->logfile;
kill 'STOP', $slow;
$g->sql('c', "INSERT INTO t VALUES (2, 'the last')");
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->node('c')->wait_for_log(qr/this node is leaving its replp2p group/, $log);
$g->sql('c', "INSERT INTO t VALUES (5, 'while it waits')");
ok($g->eventually('b', 'SELECT count(*) = 1 FROM t WHERE id = 5'), 'a node that wants to leave goes on as a member');
is($g->sql('c', "SELECT count(*) FROM replp2p.membership WHERE change = 'l'"), 0, 'and has not said that it leaves: a lacks what it had');
my $open = $g->node('c')->background_psql('postgres');
$open->query_safe("BEGIN; INSERT INTO t VALUES (6, 'in an open transaction')");
$g->set('c', 'replp2p.crash_point', 'stop:leave_before_row');
kill 'CONT', $slow;
ok($g->wait_until(sub {
	my (undef, undef, $error) = $g->node('c')->psql('postgres', "BEGIN; INSERT INTO t VALUES (-1, 'refused'); ROLLBACK");
	return $error =~ /does not accept writes, because it is leaving its group/;
}), 'when all have that, it refuses writes');
my $stopped = $g->node('c')->data_dir . '/replp2p/stopped_at_leave_before_row';
ok(!-e $stopped, 'and waits for those who have written');
$open->query_safe('COMMIT');
$open->quit;
$g->wait_until(sub { -e $stopped }) or die 'c does not leave';
kill 'STOP', $pid;
kill 'CONT', $g->pid('c', 'gossip');
ok($g->eventually('c', "SELECT count(*) = 1 FROM replp2p.membership WHERE change = 'l'"), 'then it says that it leaves');
$g->sql('c', "SET replp2p.allow_lost_writes = on; INSERT INTO t VALUES (3, 'after it left'); UPDATE t SET v = 'changed after it left' WHERE id = 1");
kill 'CONT', $pid;
ok($g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.stat_members'), 'c goes');

@{ $g->{names} } = ('a', 'b');
ok($g->eventually($_, "SELECT state = 'left' FROM replp2p.stat_members WHERE node_name = 'c'"), "$_ has applied the leave")
	foreach 'a', 'b';
cmp_ok($g->sql('a', "SELECT l.stored_seq - m.left_seq FROM replp2p.stat_log l JOIN replp2p.stat_members m ON m.node_name = l.origin WHERE l.origin = 'c'"),
	'>', 0, 'more than the leave is stored') or diag($g->sql('a', 'TABLE replp2p.stat_log'));

$g->sql('a', "INSERT INTO t VALUES (4, 'without c')");
$g->sync;
is($g->sql($_, "SELECT string_agg(id || ' ' || v, ', ' ORDER BY id) FROM t"),
	'1 as a member, 2 the last, 4 without c, 5 while it waits, 6 in an open transaction', "$_ has nothing that came after the leave") foreach 'a', 'b';

$g->add_cluster('d');
$g->join('d', 'b');
$g->sync;
$g->same('t', 'a node that joins later is like the others');
$g->stop;
done_testing();
