# A reader of a placed table cannot make a row with more columns than the server can number, nor needs much memory to plan.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1)');
$g->sql('a', q{SELECT replp2p.set_placement('p', nodes => '{a}')});
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;

sub query { return 'SELECT cardinality(ARRAY[' . join(',', map { "sum(id + $_)" } 1 .. $_[0]) . ']) FROM p' }

ok($g->sql('b', 'EXPLAIN ' . query(1664)) =~ /Aggregate on a holder/, 'a holder computes as many aggregates as a row can have');
ok($g->sql('b', 'EXPLAIN ' . query(1665)) !~ /Aggregate on a holder/, 'but no more');
is($g->sql('b', 'SET jit = off;' . query($_)), $_, "$_ aggregates are computed") foreach 1664, 1665;

foreach my $condition ('CASE' . ' WHEN id < id THEN true' x 3000 . ' END', join ' AND ', ('id >= id') x 3000)
{
	my @peaks = $g->sql('b', join '', 'SET jit = off;', map { "EXPLAIN SELECT FROM p WHERE $_; SELECT pg_read_file('/proc/self/status');" } 'true', $condition)
	  =~ /VmHWM:\s*(\d+) kB/g;
	cmp_ok(($peaks[1] // die) - $peaks[0], '<', 60_000, 'kB for ' . substr($condition, 0, 12));
}
done_testing();
