# The apply worker applies a small batch while gossip still syncs it to the change log. The batch is
# in the WAL before the commit. If the log then loses it, the node restores it from the WAL.
#
#   - A change that is written but not synced is visible. The slot keeps its WAL until it is
#     durable.
#   - The log loses the batch, the local commit stays, and the origin is gone for good. The batch
#     returns to the log, and reaches a node that lacks it.
#   - The log loses the batch, and the WAL loses the commit. The change arrives again, and is
#     applied once.
#   - The origin is evicted in the meantime. No node ends with more than the others.
#   - All of this holds many times in a row, under writes.
#
# The test stops gossip on b between write and sync (stop:gossip_after_write). When gossip
# continues, it cuts off what is not synced and exits (foreign_tail_lost), as after a power failure.
# The WAL stays. t/apply/waits.pl shows that large batches are not visible before they are
# durable.
#
# RP_ROUNDS sets how many times in a row the log loses its end: a multiple of 5.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ],
	conf => "restart_after_crash = on\nreplp2p.dead_after = 3s\nwal_writer_delay = 10s\n",
	schema => <<'SQL');
CREATE TABLE once (id int, by text);
CREATE TABLE t (id int PRIMARY KEY, v text);
SQL
my $b = $g->node('b');
my $last_id = 0;

sub marker { return $b->data_dir . "/replp2p/$_[0]" }

# Run SQL on a node that may be crashing. Return whether it succeeded.
sub attempt
{
	my ($name, $sql) = @_;
	my $status = eval { $g->node($name)->psql('postgres', $sql, on_error_stop => 1, stderr => \my $stderr) };
	return defined $status && $status == 0;
}

# Write on a node, whether it succeeds or not. Return the id.
sub write_on
{
	my ($name) = @_;
	my $id = ++$last_id;
	my $row = $id % 20;

	# one transaction, because a batch with several is synced first
	attempt($name, "BEGIN; INSERT INTO once VALUES ($id, '$name');" .
		" INSERT INTO t VALUES ($row, '$name $id') ON CONFLICT (id) DO UPDATE SET v = excluded.v; COMMIT");
	return $id;
}

sub arm
{
	my ($points, $marker) = @_;
	unlink marker($marker);
	eval { $g->set('b', 'replp2p.crash_point', $points) };	# the server may be crashing at an armed point
}

# Let gossip on b stop between write and sync of a batch from a. Return its process id and the last
# id. The marker keeps gossip from losing an earlier batch; crash() removes it.
sub hold
{
	my $gossip = $g->pid('b', 'gossip');
	my $id;

	append_to_file(marker('crashed_at_foreign_tail_lost'), '');
	arm('stop:gossip_after_write,foreign_tail_lost', 'stopped_at_gossip_after_write');
	# the setting may take effect only after some batches
	$g->wait_until(sub { $id = write_on('a'); -e marker('stopped_at_gossip_after_write') })
		or BAIL_OUT('gossip on b has not stopped');
	# a part of the last changes may be applied; no more changes arrive
	return ($gossip, $id);
}

# Return the greatest id from a that is visible on b, after b has applied everything in its log.
sub visible
{
	my $has = "SELECT coalesce(max(id), 0) FROM once WHERE by = 'a'";
	my $stored = "SELECT stored_seq FROM replp2p.stat_log WHERE origin = 'a'";
	my $applied = "SELECT applied_seq FROM replp2p.stat_lag WHERE origin = 'a'";

	$g->eventually('b', "SELECT ($applied) > ($stored)") or return;
	return $g->sql('b', $has);
}

sub crash
{
	my ($gossip) = @_;
	my $offset = -s $b->logfile;

	unlink marker('crashed_at_foreign_tail_lost');
	kill 'CONT', $gossip;
	$g->crashed_at('b', 'foreign_tail_lost');
	$g->up('b');
	return $offset;
}

sub disarm
{
	$g->set('b', 'replp2p.crash_point', undef);
}

# Test that all writes are on all nodes once, and the nodes are equal.
sub same
{
	my ($what) = @_;

	$g->sync;
	foreach my $name ($g->names)
	{
		is($g->sql($name, 'SELECT count(*) - count(DISTINCT id) FROM once'), 0, "$what: nothing is twice on $name");
		is($g->sql($name, 'SELECT refused_batches FROM replp2p.stat_server'), 0, "$what: $name has refused nothing");
	}
	$g->same($_, "$what: $_") foreach 'once', 't';
}

write_on($_) foreach 'a', 'b', 'c';
$g->sync;

#
# A change is visible before it is durable in the log, and the slot waits until it is.
#

my ($gossip, $id) = hold();
ok(defined visible(), 'what is not durable in its log is visible');
my $after = $g->sql('b', 'SELECT pg_current_wal_lsn()');
foreach (1 .. 3)
{
	write_on('b');
	$g->sql('b', 'SELECT pg_switch_wal()');	# far enough for the slot to be confirmed
	$g->captured('b');
}
cmp_ok($g->sql('b', "SELECT captured_lsn - '$after' FROM replp2p.stat_capture"), '>', 2 * 16e6, 'there is much to be confirmed');
is($g->sql('b', "SELECT confirmed_lsn < '$after' FROM replp2p.stat_capture"), 't', 'the slot is not confirmed past it');
is($g->sql('b', "SELECT confirmed_flush_lsn < '$after' FROM pg_replication_slots"), 't', 'as the server says, too');
disarm();
kill 'CONT', $gossip;
ok($g->eventually('b', "SELECT confirmed_lsn > '$after' FROM replp2p.stat_capture"), 'durable, it lets the slot go on');
same('visible');

#
# The log loses a committed change that no other node has.
#

$g->node('c')->stop;
($gossip, $id) = hold();
my $seen = visible();
ok(defined $seen, 'a row of a is visible on b');
my $seq = $g->sql('b', "SELECT applied_seq FROM replp2p.stat_lag WHERE origin = 'a'");
write_on('b');	# makes the WAL durable
$g->node('a')->stop('immediate');
my $offset = crash($gossip);
disarm();
is($g->sql('b', "SELECT count(*) FROM once WHERE id = $seen"), 1, 'after the loss it is there still');
ok($g->eventually('b', "SELECT stored_seq >= $seq FROM replp2p.stat_log WHERE origin = 'a'"), 'and in the log again');
$b->wait_for_log(qr/restored \d+ batch(es)? from the WAL/, $offset);
$g->node('c')->start;
ok($g->eventually('c', "SELECT count(*) = 1 FROM once WHERE id = $seen"), 'c gets it from b');
$g->node('a')->start;
same('lost by the log');

#
# The WAL loses the commit, too.
#

# so that neither capture nor the WAL writer makes it durable
$g->suspend('b', $_) foreach 'capture', $g->sql('b', "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'");
($gossip, $id) = hold();
ok(defined visible(), 'another row is visible');
crash($gossip);
disarm();
same('lost by both');

#
# The origin is evicted.
#

$g->node('c')->stop;
($gossip, $id) = hold();
$seen = visible();
ok(defined $seen, 'a row of a is visible on b alone');
$g->node('a')->stop('immediate');
$g->node('c')->append_conf('postgresql.conf', "replp2p.unreachable_peers = 'b'");	# because b relays what it has written
$g->node('c')->start;
$g->up('c');
is($g->sql('c', "SELECT count(*) FROM once WHERE id = $seen"), 0, 'c does not have it');
$g->sql('c', "SELECT replp2p.evict_node('a')");
$g->set('c', 'replp2p.unreachable_peers', '');
write_on('b');
crash($gossip);
disarm();
@{ $g->{names} } = ('b', 'c');
ok($g->eventually('c', "SELECT count(*) = 1 FROM once WHERE id = $seen"), 'c gets it by way of the eviction');
foreach my $name ('b', 'c')
{
	ok($g->eventually($name, "SELECT left_seq IS NOT NULL FROM replp2p.stat_members WHERE node_name = 'a'"), "$name knows where a ends");
	cmp_ok($g->sql($name, "SELECT left_seq FROM replp2p.stat_members WHERE node_name = 'a'"), '>=',
		$g->sql('b', "SELECT applied_seq FROM replp2p.stat_lag WHERE origin = 'a'") || 0, 'not before what b has applied');
}
same('evicted');

#
# Many times in a row. Now b receives changes from c.
#

foreach my $round (1 .. $ENV{RP_ROUNDS} // 5)
{
	arm('foreign_tail_lost', 'crashed_at_foreign_tail_lost');
	$g->wait_until(sub { write_on('c'); write_on('b'); -e marker('crashed_at_foreign_tail_lost') })
		or BAIL_OUT('nothing is lost on b');
	$g->crashed_at('b', 'foreign_tail_lost');
	$g->up('b');
	$round % 5 and next;
	disarm();
	same("round $round");
}
foreach my $name ($g->names)
{
	is($g->sql($name, 'SELECT count(*) FROM replp2p.failed_changes'), 0, "nothing has failed on $name");
}

$g->stop;
done_testing();
