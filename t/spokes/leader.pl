# Spokes follow a leader without voting. The voters are a, b and c. The spoke x has the hubs a and b, and the
# spoke y only b. So c leads without a link to a spoke.
use strict;
use warnings;

use Replp2p;
use Replp2p::Leader;
use Test::More;

my $conf = "synchronous_standby_names = 'replp2p'\n";
my $g = Replp2p->group([qw(a b c x)], hubs => { x => 'a,b', y => 'b' }, conf => $conf,
	options => { x => { conf => "max_prepared_transactions = 1\n" } },
	schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE visit (id int PRIMARY KEY)');
my $voters = q{SELECT string_agg(node_name, ' ' ORDER BY node_name) FROM replp2p.stat_members WHERE voter};
my $id = 0;

sub hubs_set { return "SELECT replp2p.set_node_dsn('$_[0]', '@{[ Replp2p::dsn($g->node($_[0])) ]} hubs=$_[1]')" }

sub refused
{
	my ($name, $sql, $expected) = @_;

	like(refusal($g, $name, $sql), qr/$expected.*HINT/s, $expected);
}

# Test that spokes know who leads, and apply its next commit.
sub follow
{
	my ($leader, $what, @spokes) = @_;

	$g->sql($leader, 'INSERT INTO item VALUES (' . ++$id . ')');
	ok($g->eventually($_, "SELECT node_name, (SELECT max(id) FROM item) FROM replp2p.stat_members WHERE leader", "$leader|$id"),
		"$_ follows $what") or diag leader_report($g) foreach @spokes;
}

sub state_await { $g->eventually($_[0], "SELECT state FROM replp2p.stat_members WHERE node_name = '$_[1]'", $_[2]) or die leader_report($g) }

#
# Switching the leader on needs all spokes.
#

$g->sql('a', q{SELECT replp2p.set_writable('visit', 'anywhere')});
refused('a', q{SELECT replp2p.set_leader('x')}, 'a spoke cannot lead the group');
refused('x', q{SELECT replp2p.set_leader('a')}, 'a spoke cannot choose the leader');
$g->node('x')->stop;
state_await('c', 'x', 'unreachable');
refused('c', q{SELECT replp2p.set_leader('c')}, 'unless all spokes are active.*"x"');
$g->node('x')->start;
$g->up('x');
state_await('c', 'x', 'active');
$g->sql('x', 'INSERT INTO visit VALUES (0)');
$g->sync('x');

$g->sql('x', q{BEGIN; INSERT INTO item VALUES (0); PREPARE TRANSACTION 'last'});
my $caller = $g->psql('c', "SELECT replp2p.set_leader('c');\n");
ok($g->eventually('x', q{SELECT bool_or(detail ~ 'waits for the last writes') FROM replp2p.health()}), 'a spoke learns of the first leader');
is($g->sql('c', 'SELECT replp2p.is_leader()'), 'f', 'which waits for it');
$g->sql('x', q{COMMIT PREPARED 'last'});
leader_await($g, 'c');
is($g->sql('c', 'TABLE item'), 0, 'and has its last write');
ok($g->succeeded($caller), 'set_leader() succeeds');

#
# With a leader.
#

follow('c', 'a leader that is not its hub', 'x');
like(refusal($g, 'x', 'INSERT INTO item VALUES (-1)'), qr/not the leader.*The leader is node "c"/s, 'a spoke refuses writes');
refused('c', hubs_set('c', 'a'), 'a voter cannot become a spoke');
refused('x', q{SELECT replp2p.evict_node('c')}, 'a spoke cannot remove a voter');

$g->add_cluster('y', conf => $conf);
$g->join('y', 'b');
like(refusal($g, 'y', 'INSERT INTO item VALUES (-1)'), qr/not the leader/, 'a new spoke refuses writes at once');
$g->sql($_, "INSERT INTO visit VALUES (ascii('$_'))") foreach qw(x y);
$g->sync;
$g->same('visit', 'spokes write a table that is writable anywhere');
is($g->sql('c', $voters), 'a b c', 'no spoke votes');
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.health() WHERE check_name = 'leader' AND status <> 'OK'}), "health() of $_ is content")
  foreach qw(c x y);

$g->node('y')->stop;
leader_set($g, 'a');
follow('a', 'a planned move to its hub, for which no spoke is needed', 'x');

# Two of three voters are a majority, although two of five members are off.
$g->node('a')->stop('immediate');
my $leader = leader_await($g, qw(b c));
follow($leader, 'a failover by its other hub', 'x');
$g->node('y')->start;
follow($leader, 'after it has missed two leaders', 'y');

#
# Switching the leader off needs no spoke.
#

$g->node('y')->stop;
$g->sql('c', 'SELECT replp2p.set_leader(NULL)');
ok($g->wait_until(sub { refusal($g, 'x', 'INSERT INTO item VALUES (-1)') !~ /ERROR/ }), 'a spoke accepts writes again');
$g->eventually('b', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'replp2p leader'}) or die 'the leader worker runs';
$g->node('y')->start;
ok($g->wait_until(sub { refusal($g, 'y', 'INSERT INTO item VALUES (-2)') !~ /ERROR/ }), 'so does one that was off');
$g->node('a')->start;
$g->up('a');
$g->sync;
$g->same('item');

#
# c becomes a spoke, and a chooses the first voters before it has applied that.
#

state_await('a', $_, 'active') foreach qw(x y);
$g->set('a', 'replp2p.crash_point', 'stop:apply_before_commit');
$g->sql('c', hubs_set('c', 'b'));
my $apply = $g->stopped_at('a', 'apply_before_commit');
$g->set('a', 'replp2p.crash_point', undef);
$caller = $g->psql('a', "SELECT replp2p.set_leader('a');\n");
ok($g->eventually('a', $voters, 'a b c'), 'a race makes a spoke a voter');
kill 'CONT', $apply;
ok($g->succeeded($caller), 'the leader begins all the same');
ok($g->eventually('b', $voters, 'a b'), 'and goes on without its vote');
follow('a', 'that leader', 'c');

#
# A spoke that is off may have commits that force_leader() gives up.
#

$g->node('y')->stop;
$g->node('a')->stop('immediate');
state_await('b', 'y', 'unreachable');
is(join(' ', refusal($g, 'b', 'SELECT replp2p.force_leader()') =~ /(ERROR.*|(?<=evicting node ")\w+)/g), 'a y',
	'force_leader() evicts the lost voter, and the spoke that is off');
follow('b', 'the forced leader', qw(c x));

$g->stop;
done_testing();
