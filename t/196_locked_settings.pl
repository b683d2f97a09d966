# Every role may lock pg_settings, which pg_dump reads. The error of a join names that session.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE nobody LOGIN');
$g->add_cluster('b');
$g->sql('b', 'CREATE EXTENSION IF NOT EXISTS replp2p');
my $join = sprintf(q{SELECT replp2p.join_group('b', '%s', '%s')}, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'));
my $session = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'nobody' ]);
my $pid = $session->query_safe('BEGIN; LOCK pg_settings; SELECT pg_backend_pid()');
like($g->sql_as('postgres', 'b', $join), qr/lock of process $pid/, 'the session is named');
ok($g->eventually('a', 'SELECT bool_and(granted) FROM pg_locks'), 'pg_dump leaves no backend behind');
$session->query_safe('ROLLBACK');
$g->sql('a', 'CREATE VIEW hers AS SELECT 1; ALTER VIEW hers OWNER TO nobody');
$session->query_safe('BEGIN; LOCK hers');
$g->sql('b', $join);
ok($g->eventually('b', "SELECT last_error ~ 'lock of process $pid' FROM replp2p.stat_join"), 'also for another lock');
$session->quit;
ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'the node joins without the lock');
done_testing();
