# Each member shows the state and the lag of each feed, wherever its rounds run.
#
# Headquarters has the nodes a, b and c, and the spoke d. The shop s connects to it, and it connects to the depot p.
# Both feeds with each of them run in both directions. A feed is late after 30 seconds, so the test waits once.
use strict;
use warnings;

use Test::More;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Leader;

my @UNASKED = map { "unasked_$_" } 1 .. 20;
my $SCHEMA = join ';', map { "CREATE TABLE $_ (id int PRIMARY KEY)" } qw(price sale stock), @UNASKED;
my $hq = feed_group([qw(a b c d)], $SCHEMA, hubs => { d => 'b,c' }, conf => "replp2p.feed_interval = 250ms\n");
my ($shop, $depot) = map { feed_group([$_], $SCHEMA, conf => "replp2p.feed_interval = 250ms\n") } qw(s p);
my $FLOWING = q{relation::text !~ 'unasked'};

sub all_show
{
	my ($names, $state, $condition, $what) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return ok(!grep({ !feed_state($hq, $_, $state, $condition) } @$names), $what);
}

# Test that each node has a round of each flowing feed that is later than this call.
sub rounds_go_on
{
	my ($names, $what) = @_;
	my $now = $hq->sql($names->[0], 'SELECT clock_timestamp()');
	my $query = "SELECT count(*) = 4 FROM replp2p.feeds WHERE state = 'current' AND clock_timestamp() - lag > '$now'";
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return ok(!grep({ !$hq->eventually($_, $query) } @$names), $what) || diag feeds_report($hq);
}

sub finds
{
	my ($name, $pattern, $what) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return ok($hq->wait_until(sub { $hq->findings($name, 'feeds') =~ $pattern }), $what) || diag $hq->findings($name, 'feeds');
}

my $voters = bless { %$hq, names => [qw(a b c)] }, ref $hq;
partners($voters, 'shop', $shop, 'hq');
partners($depot, 'hq', $hq, 'depot');
flow($hq, 'shop', $shop, 'hq', 'price');
flow($shop, 'hq', $hq, 'shop', 'sale');
flow($hq, 'depot', $depot, 'hq', 'price');
flow($depot, 'hq', $hq, 'depot', 'stock');
$hq->ddl(join ';', map { "SELECT replp2p.send_table('depot', '$_')" } @UNASKED);

rounds_go_on([ $hq->names ], 'each member shows that all feeds are current') or die "no member knows the rounds of another one\n";
all_show([ $hq->names ], 'not received', "NOT $FLOWING", 'and all tables that a partner does not receive');

leader_set($hq, 'b');
leader_await($hq, 'b');
$hq->node('a')->stop;
rounds_go_on([qw(b c d)], 'also under a leader, after the partner has moved to another member');

$shop->node('s')->stop;
$hq->node('a')->start;
all_show([ $hq->names ], 'late', q{partner = 'shop'}, 'the feeds of a dead partner become late on each member');
is($hq->sql($_, q{SELECT count(*) FROM replp2p.feeds WHERE partner = 'shop' AND lag > '30 s'}), 2, "$_ shows their lag") foreach $hq->names;
finds('c', qr/partner "shop" has had no round/, 'health() reports that');
finds('c', qr/partner "depot" does not receive.*: 20, such as "unasked_/, 'and the tables that are not received');

$hq->node('c')->restart;
ok($hq->eventually('c', q{SELECT count(*) = 2 FROM replp2p.feeds WHERE partner = 'shop' AND state = 'late' AND lag > now() - pg_postmaster_start_time() + '29 s'}),
	'a member that starts again learns the lag from the others');

$depot->node('p')->stop;
all_show([ $hq->names ], 'failing', q{partner = 'depot' AND error_message ~ 'port \d+ failed'}, 'each member shows why a connection fails');

$_->node(($_->names)[0])->start foreach $shop, $depot;
rounds_go_on([ $hq->names ], 'the feeds go on');

done_testing();
