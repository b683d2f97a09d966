# EXPLAIN ANALYZE EXECUTE of a prepared SELECT INTO is refused.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE TABLE t (id int PRIMARY KEY)');
like($g->sql_as('mallory', 'a', "PREPARE p AS SELECT 1 AS id INTO m.x UNION SELECT 2; EXPLAIN ANALYZE $_"), qr/cannot replicate/, $_)
  for 'EXECUTE p', 'CREATE TEMP TABLE y AS EXECUTE p';
like($g->sql_as('mallory', 'a', 'PREPARE p AS SELECT 1; EXPLAIN ANALYZE EXECUTE p'), qr/actual time/, 'a query is explained');
$g->sql('a', 'INSERT INTO t VALUES (1)');
$g->eventually('b', 'SELECT EXISTS (TABLE t) OR EXISTS (TABLE replp2p.failed_changes)');
is($g->sql('b', 'TABLE replp2p.failed_changes'), '', 'no change fails');
is($g->sql('b', 'TABLE t'), 1, 'later rows arrive');
is($g->sql('b', q{SELECT to_regclass('m.x')}), $g->sql('a', q{SELECT to_regclass('m.x')}), 'the schemas are equal');
done_testing();
