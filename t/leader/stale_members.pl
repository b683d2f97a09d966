# A former leader with void commits applies nothing, and so does not learn of evictions. It still joins again
# after half of the other members have been replaced, and one of the new ones has led.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c d e)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');

leader_set($g, 'a');
all_follow($g);
$g->set('a', 'replp2p.rejoin', 'manual');
my $capture = capture_stop($g, 'a');
my $client = $g->psql('a', "INSERT INTO t VALUES (1);\n");
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
isolate($g, 'a');
leader_await($g, qw(b c d e));
kill 'CONT', $capture;
$client->{handle}->finish;
isolate($g);
leader_set($g, 'b');
$g->eventually('b', q{SELECT NOT voter FROM replp2p.stat_members WHERE node_name = 'a'}) or die leader_report($g);
$g->sql('b', 'INSERT INTO t VALUES (2)');

foreach my $name (qw(d e))
{
	$g->lose_slot($name);
	$g->sql($name, 'SELECT replp2p.rejoin()');
	$g->eventually($name, 'SELECT voter AND replp2p.is_ready() FROM replp2p.stat_members WHERE self') or die leader_report($g);
}
leader_set($g, 'd');
$g->sql('d', 'INSERT INTO t VALUES (3)');
leader_set($g, 'b');
$g->set('a', 'replp2p.rejoin', undef);
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'it comes back') or die $g->findings('a', 'leader');
is($g->sql('a', 'SELECT sum(id) FROM t'), 5, 'with the rows of the group');
done_testing();
