# A node that has missed the first schema changes of its group runs all of them when it joins again.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY, c0 int); CREATE INDEX t_c0 ON t (c0)');

$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', "ALTER TABLE t ADD c$_ int, DROP c@{[ $_ - 1 ]}; CREATE INDEX t_c$_ ON t (c$_)") foreach 1, 2;
$g->lose_slot('a');
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'it comes back') or diag $g->findings('a', 'ready');
done_testing();
