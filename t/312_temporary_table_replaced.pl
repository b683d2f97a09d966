# A session must not block ALTER DOMAIN of another node by replacing its temporary table between the attempts.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE DOMAIN d AS int; CREATE DOMAIN e AS d; CREATE TABLE t (id d PRIMARY KEY)');
my $n = 0;

plan skip_all => 'this minor release does not lock the type of a new column: see security.md'
  unless $g->sql('b', q{BEGIN; CREATE TEMP TABLE x (v d);
	SELECT count(*) FROM pg_locks WHERE classid = 'pg_type'::regclass AND objid = 'd'::regtype; ROLLBACK});

foreach my $type ('d', 'd[]', 'e')
{
	my $create = "CREATE TEMP TABLE y AS SELECT NULL::$type; DROP TABLE IF EXISTS x; ALTER TABLE y RENAME TO x";
	my @clients = map { $g->client('b', '', 'psql', '-XAtq', '-c', $create,
		'-c', "DO 'BEGIN LOOP $create; PERFORM pg_sleep(0.05); COMMIT; END LOOP; END'") } 1 .. 3;

	$g->eventually('b', q{SELECT count(*) = 3 FROM pg_stat_activity WHERE query ~ '^DO '}) or die 'no loop';
	$g->sql('a', 'ALTER DOMAIN d ADD CHECK (VALUE > 0); INSERT INTO t VALUES (' . ++$n . ')');
	ok($g->eventually('b', 'SELECT count(*) FROM t', $n), "later rows arrive beside a column of type $type");
	$g->sql('b', q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE query ~ '^DO '});
	$g->succeeded(@clients);
}
done_testing();
