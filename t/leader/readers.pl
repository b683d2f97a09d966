# An election waits for the slots of parallel queries, and these show no void rows. The upkeep of catalogs does not depose a leader.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY); CREATE SEQUENCE s;
CREATE FUNCTION f() RETURNS int PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN RETURN (TABLE t); END'
SQL
my $parallel = 'SET max_parallel_workers = 1024; SET ' . (Replp2p::major() < 16 ? 'force_parallel_mode' : 'debug_parallel_query') . ' = on';
leader_set($g, 'a');
all_follow($g);

is($g->sql('a', "$_; SELECT replp2p.is_ready(true)"), 't', "$_ returns on the leader") foreach 'VACUUM FULL', 'REINDEX SYSTEM postgres';

my $slots = $g->sql('b', 'SHOW max_worker_processes');
my @readers = map { $g->psql($_, "$parallel; SELECT pg_sleep(900);\n") } qw(b c) x $slots;
$g->eventually($_, "SELECT count(*) = $slots FROM pg_stat_activity WHERE wait_event = 'PgSleep'") or die 'no queries' foreach qw(b c);

my $capture = capture_stop($g, 'a');
my $writer = $g->psql('a', "INSERT INTO t VALUES (1);\n");
push @readers, $g->psql('a', "BEGIN; LOCK pg_settings; SELECT nextval('s'); COMMIT;\n");
ok($g->eventually('a', q{SELECT count(*) = 2 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}), 'a lock on a system view spares no commit its wait');
isolate($g, 'a');
ok($g->wait_until(sub { grep { $g->sql($_, q{SELECT count(*) FROM replp2p.health() WHERE detail ~ 'leader.*no free slot'}) } qw(b c) }),
	'health() says that the elected node lacks a worker slot');
$g->sql($_, q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ 'pg_sleep.900' AND pid <> pg_backend_pid()}) foreach qw(b c);
ok(leader_await($g, 'b', 'c'), 'a node takes over when the queries have ended');
kill 'CONT', $capture;
$writer->{handle}->finish;
like($g->sql_as('postgres', 'a', "$parallel; SELECT f()"), qr/57P03/, 'a parallel worker reads no void row');

$_->{handle}->finish foreach @readers;
done_testing();
