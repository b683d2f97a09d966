# Flow control is on by default on the leader, and only there.
use strict;
use warnings;

use Replp2p;
use Replp2p::Leader;
use Test::More;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => $LEADER_CONF);
my $FLOW = 'SELECT DISTINCT state, max_lag FROM replp2p.stat_flow';

foreach ([ 'a', 'b' ], [ 'b', 'a' ])
{
	my ($leader, $follower) = @$_;

	leader_set($g, $leader);
	all_follow($g);
	ok($g->eventually($leader, $FLOW, 'applying|00:00:10'), "on for the leader $leader");
	ok($g->eventually($follower, $FLOW, 'off|'), "off for $follower");
}
$g->set('b', 'replp2p.max_lag', 0);
ok($g->eventually('b', $FLOW, 'off|'), '0 switches it off on a leader');

$g->stop;
done_testing();
