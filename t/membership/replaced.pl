# Two nodes that cannot reach each other each admit a new node, and then leave: a admits c, and b
# admits d. If a and b left at once, no node would know both c and d. Each has paused apply for the
# other, so that it stores the other's changes without applying them.
#   - Neither leaves before it has applied these changes, and its joiner knows the other joiner.
#   - When both are gone, c and d continue as one group, and are equal.
#
# Then a and b join again under one name, since c and d each admit one before they hear of the other. Functions refuse
# the name, and take the node_id of one of them. The views tell them apart.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my %other = (a => 'b', b => 'a');
my %joiner = (a => 'c', b => 'd');

$g->sql($_, "INSERT INTO t VALUES (ascii('$_'), '$_')") foreach 'a', 'b';
$g->sync;
$g->sql($_, "SELECT replp2p.pause_apply('$other{$_}')") foreach 'a', 'b';
$g->set($_, 'replp2p.unreachable_peers', "$other{$_}, $joiner{$other{$_}}") foreach 'a', 'b';
foreach my $name ('a', 'b')
{
	$g->add_cluster($joiner{$name}, conf => "replp2p.unreachable_peers = '$other{$name}'\n");
	$g->join($joiner{$name}, $name);
}
is($g->sql($_, 'SELECT count(*) FROM replp2p.stat_members'), 3, "$_ does not know who joined by $other{$_}") foreach 'a', 'b';

$g->sql($_, 'SELECT replp2p.leave_group()') foreach 'a', 'b';
$g->set($_, 'replp2p.unreachable_peers', undef) foreach $g->names;
$g->node($_)->append_conf('postgresql.conf', "replp2p.unreachable_peers = ''\n") foreach 'c', 'd';
$g->node($_)->reload foreach 'c', 'd';
foreach my $name ('a', 'b')
{
	my $stored = "SELECT stored_seq FROM replp2p.stat_log WHERE origin = '$other{$name}'";
	my $all = $g->sql($other{$name}, "SELECT stored_seq FROM replp2p.stat_log WHERE origin = '$other{$name}'");
	ok($g->eventually($name, "SELECT ($stored) >= $all"), "$name stores what $other{$name} has");
}
my %stored_at = map { $_ => $g->sql($_, 'SELECT clock_timestamp()') } 'a', 'b';
ok($g->eventually($_, "SELECT last_seen > '$stored_at{$_}'::timestamptz + interval '2 s' FROM replp2p.stat_members WHERE node_name = '$other{$_}'"),
	"$_ stays, also when it has heard of $other{$_} for a while: it has not read that") foreach 'a', 'b';
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.stat_members'), "$_ goes") foreach 'a', 'b';

@{ $g->{names} } = ('c', 'd');
ok($g->eventually($_, "SELECT string_agg(node_name || ' ' || state, ', ' ORDER BY node_name) = 'a left, b left, c active, d active' FROM replp2p.stat_members"),
	"$_ knows who is left") or diag($g->sql($_, 'TABLE replp2p.stat_members')) foreach 'c', 'd';
$g->sql($_, "INSERT INTO t VALUES (ascii('$_') + 100, '$_ goes on')") foreach 'c', 'd';
$g->sync;
$g->same('t', 'c and d are one group');
is($g->sql('c', 'SELECT count(*) FROM t'), 4, 'with all that was written');

#
# Two members of one name
#

$g->sql('c', q{SELECT replp2p.pause_apply('d')});
$g->sql('d', q{SELECT replp2p.pause_apply('c')});
foreach my $pair ([ 'a', 'c' ], [ 'b', 'd' ])
{
	my ($name, $sponsor) = @$pair;
	my $invite = $g->sql($sponsor, 'SELECT replp2p.create_invite()');

	$g->sql($name, sprintf(q{SELECT replp2p.join_group('twin', '%s', '%s', copy => 'differences')}, $g->dsn_of($name), $invite));
	$g->ready($name);
}
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'c', 'd';
my @all = ('a', 'b', 'c', 'd');
my %id = map { $_ => $g->sql($_, q{SELECT encode(node_id, 'hex') FROM replp2p.local_node}) } @all;
ok($g->eventually($_, q{SELECT detail = 'two members are named "twin"' FROM replp2p.health() WHERE check_name = 'node_names' AND heard IS NULL}),
	"health() on $_ says that two members have one name") foreach @all;

foreach my $call (q{evict_node('twin')}, q{set_node_dsn('twin', 'host=127.0.0.1')}, q{set_node_role('twin', 'read_only')},
	q{accept_stamps('twin')}, q{pause_apply('twin')}, q{resume_apply('twin')}, q{set_placement('t', nodes => '{twin}')}, q{drain_node('twin')},
	q{repair('t', 'twin', false)}, q{sync_table('t', 'twin')}, q{include_table('t', 'twin')})
{
	foreach my $name ('a', 'c')
	{
		$g->node($name)->psql('postgres', "SELECT replp2p.$call", stderr => \my $err);
		like($err, qr/2 members are named "twin"\nHINT:  Give the node_id/, "$name refuses $call");
	}
}

$g->sql('c', "SELECT replp2p.pause_apply('$id{a}')");
is($g->sql('c', q{SELECT origin FROM replp2p.stat_lag WHERE state = 'paused'}), $id{a}, 'the id of one of them is enough');
is($g->sql('c', q{SELECT detail FROM replp2p.health() WHERE check_name = 'apply' AND heard IS NULL}), qq{the changes of node "$id{a}" are paused}, 'health() names it, too');
$g->sql('c', "SELECT replp2p.resume_apply('$id{a}')");
$g->sql($_, q{SELECT replp2p.pause_apply()}) foreach 'a', 'b';
$g->sql($_, "UPDATE t SET v = 'twin $_' WHERE id = 97") foreach 'a', 'b';
$g->sql($_, q{SELECT replp2p.resume_apply()}) foreach 'a', 'b';
ok($g->eventually('c', "SELECT count(*) = 1 FROM replp2p.conflicts WHERE lost_origin = '$id{a}' AND kept_row ->> 'v' = 'twin b'"), 'and so does the history of conflicts');
is($g->sql('c', "SELECT replp2p.sync_table('t', '$id{b}')"), 0, 'a table can be copied from one of them');
$g->sql('c', "SELECT replp2p.evict_node('$id{b}')");
ok($g->eventually('d', "SELECT string_agg(state, ' ' ORDER BY state) = 'active evicted' FROM replp2p.stat_members WHERE node_name = 'twin'"), 'one is evicted');
is($g->sql('d', "SELECT state FROM replp2p.stat_members WHERE node_id = '$id{a}'"), 'active', 'and not the other one');
ok($g->eventually('d', q{SELECT count(*) = 1 FROM replp2p.stat_lag WHERE origin = 'twin'}), 'which then has its name for itself');
$g->sql('d', q{SELECT replp2p.pause_apply('twin')});
$g->stop;
done_testing();
