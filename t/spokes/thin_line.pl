# On a thin line, a hub gets the beginning of a spoke's row long before its end.
#
# The spoke reaches its hub through the relay contrib/torture/links.c. The line is so slow that the row would need
# minutes, until the test lifts the limit.
use strict;
use warnings;

use Replp2p;
use Test::More;
use lib 'contrib/torture';
use Torture::Links;

my $g = Replp2p->group([qw(a x)], hubs => { x => 'a' }, schema => 'CREATE TABLE t (id int PRIMARY KEY, v bytea)');
my $links = Torture::Links->new($g->node('a')->basedir, [ $g->nodes ]);
my $dsn = $g->dsn_of('a') =~ s/port=\d+/'port=' . $links->port('x', 'a')/er;

$g->sql('a', "SELECT replp2p.set_node_dsn('a', '$dsn')");
$g->eventually('x', "SELECT dsn = '$dsn' FROM replp2p.stat_members WHERE node_name = 'a'") or die 'x has the old dsn';
$g->sql('x', 'INSERT INTO t VALUES (0)');
$g->sync;

$links->rate('x', 'a', 8);
$g->sql('x', "INSERT INTO t SELECT 1, string_agg(sha512(int8send(x)), '') FROM generate_series(1, 30000) x");
ok($g->eventually('a', q{SELECT arrived_bytes BETWEEN 1 AND 400000 FROM replp2p.stat_lag WHERE origin = 'x'}), 'the first fragments arrive');
$links->rate('x', 'a', 0);
$g->sync;
$g->same('t');

$links->stop;
$g->stop;
done_testing();
