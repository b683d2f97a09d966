# A node changes its schema while another one is down, and then leaves. It can begin a new group: what it knew of the
# schema changes of the old group does not concern the new one. Nor does anything else in its entry in shared memory.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 2s\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
$g->sql('a', "SELECT replp2p.sync_table('t', 'b')");
is($g->sql('a', 'SELECT relation FROM replp2p.stat_repair'), 't', 'shared memory has the last repair');
$g->node('b')->stop;
$g->sql('a', 'ALTER TABLE t ADD v int');
$g->sql('a', 'ALTER TABLE t ALTER v TYPE bigint');
cmp_ok($g->sql('a', 'SELECT count(*) FROM replp2p.table_changes'), '>', 0, 'the other node has not confirmed the changes');
$g->sql('a', 'SELECT replp2p.leave_group(force => true)');
ok($g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.stat_members'), 'the node leaves');

$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
$g->ready('a');
is($g->sql('a', 'SELECT relation FROM replp2p.stat_repair'), '', 'the new node has nothing of the former one');
@{ $g->{names} } = 'a';
$g->add_cluster('c');
$g->join('c', 'a');
$g->sql('c', 'INSERT INTO t VALUES (1, 1)');
$g->sync;
$g->same('t', 'the new group replicates');

done_testing();
