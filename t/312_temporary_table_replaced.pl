# A session must not block ALTER DOMAIN of another node by replacing its temporary table between the attempts.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE DOMAIN d AS int; CREATE TABLE t (id d PRIMARY KEY)');
my $create = 'CREATE TEMP TABLE x AS SELECT 1::d';
my $client = $g->client('b', '', 'psql', '-XAtq', '-c', $create,
	'-c', "DO 'BEGIN LOOP DROP TABLE x; $create; COMMIT; PERFORM pg_sleep(0.02); END LOOP; END'");

$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'}) or die 'no loop';
$g->sql('a', 'ALTER DOMAIN d ADD CHECK (VALUE > 0); INSERT INTO t VALUES (1)');
ok($g->eventually('b', 'TABLE t', 1), 'later rows arrive');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^DO '});
$g->succeeded($client);
done_testing();
