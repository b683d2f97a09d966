# A former leader with void commits is needed as a voter while the third node is replaced. It must store the log
# of the new member, because the leader's commits depend on that. Otherwise nothing is chosen any more.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id serial PRIMARY KEY)');

leader_set($g, 'a');
all_follow($g);
my $capture = capture_stop($g, 'a');
my $client = $g->psql('a', "INSERT INTO t VALUES (1);\n");
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
isolate($g, 'a');
my $leader = leader_await($g, qw(b c));
my $third = $leader eq 'b' ? 'c' : 'b';
kill 'CONT', $capture;
$client->{handle}->finish;
$g->sql($leader, 'INSERT INTO t VALUES (2)');
$g->lose_slot($third);
$g->eventually($leader, 'SELECT NOT replp2p.is_leader()') or die leader_report($g);
isolate($g);
leader_await($g, $leader);

$g->sql($third, 'SELECT replp2p.rejoin()');
all_follow($g);
$g->sql(leader_await($g, $g->names), 'INSERT INTO t VALUES (3)');
$g->sync;
is($g->sql($_, 'SELECT sum(id) FROM t'), 5, "$_ has the rows of the group") for $g->names;
done_testing();
