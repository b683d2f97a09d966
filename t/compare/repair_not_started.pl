# A repair after include_table() does not stay reserved if its worker never begins.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY)');

$g->sql('a', q{SELECT replp2p.exclude_table('t')});
$g->sync;

# The worker stops before it has taken the job, as if the postmaster had not started it.
$g->set('a', 'replp2p.crash_point', 'stop:repair_before_adopt');
$g->sql('a', q{SELECT replp2p.include_table('t', 'b')});
ok($g->eventually('a', q{SELECT state = 'failed' FROM replp2p.stat_repair}), 'the repair fails after a while');
like($g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r'), qr/did not start/, 'and says why');

my $late = $g->stopped_at('a', 'repair_before_adopt');

is($g->sql('a', q{SELECT replp2p.sync_table('u', 'b')}), 0, 'the node can repair again');
my $last = $g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r');

kill 'CONT', $late;
$g->wait_until(sub { !kill 0, $late });
is($g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r'), $last, 'a worker that comes too late does nothing');
done_testing();
