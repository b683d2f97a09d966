# After the leader is switched off, a schema change waits for those of the leader, which has taken no schema lock.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF);

$g->sql('b', 'CREATE TABLE t (id int PRIMARY KEY)');
$g->sync;
leader_set($g, 'a');
all_follow($g);
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'ALTER TABLE t ADD n int; SELECT replp2p.set_leader()');
$g->eventually('b', 'SHOW transaction_read_only', 'off') or die leader_report($g);
like(refusal($g, 'b', q{SET replp2p.ddl_lock_timeout = '1s'; ALTER TABLE t ADD n text}), qr/of node "a" is not applied here yet/, 'a node that lags waits');
$g->sql('b', 'SELECT replp2p.resume_apply()');
unlike(refusal($g, 'b', 'ALTER TABLE t DROP n'), qr/ERROR/, 'until it has caught up');
done_testing();
