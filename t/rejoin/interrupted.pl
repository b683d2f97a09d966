# Old rows stay hidden from the roles that a rejoin() has given new rights, however that join ends.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => q{CREATE TABLE t (v text PRIMARY KEY); INSERT INTO t VALUES ('secret'), ('public')});

sub invite { return $g->sql('a', 'SELECT quote_literal(replp2p.create_invite())') }
sub is_hidden { like($g->sql_as('eve', 'b', 'TABLE t'), qr/cannot use "t"/, "the rows are hidden $_[0]") }
sub join_stops { $g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.stat_join j WHERE j::text ~ 'obstacle'}) or die }

$g->ddl('CREATE ROLE eve LOGIN');
$g->node('b')->stop;
$g->sql('a', q{SELECT replp2p.evict_node('b'); DELETE FROM t WHERE v = 'secret'; GRANT SELECT ON t TO eve});
$g->node('b')->start;
$g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}) or die;
$g->ddl_alone('b', 'CREATE INDEX obstacle ON t (v)');
$g->sql('b', 'SELECT replp2p.rejoin(' . invite() . ')');
join_stops();
is_hidden('while the join cannot go on');

$g->sql('a', q{SELECT replp2p.evict_node('b')});
is(eval { $g->sql('b', 'SELECT replp2p.rejoin(' . invite() . ')'); '' } // $@, '', 'a node that is evicted during its join can start again');
join_stops();
is_hidden('in the second join');

$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
is_hidden('after that join is given up');
$g->restart('b');
is_hidden('after a restart');
is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'but not from superusers');

$g->sql('a', q{SELECT replp2p.evict_node('b')});
$g->sql('b', 'DROP INDEX obstacle');
$g->sql('b', sprintf(q{SELECT replp2p.join_group('b2', '%s', %s, copy => 'differences')}, Replp2p::dsn($g->node('b')), invite()));
$g->ready('b');
is($g->sql_as('eve', 'b', 'TABLE t'), "public\n", 'a complete join shows the rows of the group');
$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
is($g->sql_as('eve', 'b', 'TABLE t'), "public\n", 'for good');
done_testing();
