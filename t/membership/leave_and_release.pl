# A leave can cause the release of an older former member. The node that leaves never learns of that
# release, and must go all the same. The test stops its gossip worker until the release is complete.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $conf = "replp2p.gossip_interval = '100ms'\n";
my $g = Replp2p->group([qw(a b)], conf => $conf, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $has_left = 'SELECT count(*) = 0 FROM replp2p.stat_members';

# the group keeps four former members
foreach my $id (1 .. 4)
{
	$g->sql('b', "INSERT INTO t VALUES ($id)");
	$g->sql('b', 'SELECT replp2p.leave_group()');
	$g->eventually('b', $has_left) or die;
	$g->sql('b', 'DROP TABLE t');
	$g->{names} = ['a'];
	$g->join('b', 'a');
}

$g->set('b', 'replp2p.crash_point', 'stop:leave_after_row');
$g->sql('b', 'SELECT replp2p.leave_group()');
ok($g->eventually('a', 'SELECT count(*) FROM replp2p.members WHERE slot < 0', 1), 'a releases the oldest former member');
kill 'CONT', $g->stopped_at('b', 'leave_after_row');
ok($g->eventually('b', $has_left), 'b completes its leave');
$g->stop;
done_testing();
