# An unsent value that the server cannot read does not take back the unsent writes of others.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY, c circle)');
my $standby = standby_add($g, 'standby');

sends_nothing($g);
$g->sql('a', 'INSERT INTO t VALUES (1); INSERT INTO t VALUES (2, circle(point(0, 0), -1)); INSERT INTO t VALUES (3)');
$g->node('a')->stop('immediate');
takes_over($g, $standby);
$g->sync;
is($g->sql($_, 'SELECT array_agg(id ORDER BY id) FROM t'), '{1,3}', "$_ has the other rows") foreach qw(a b);
done_testing();
