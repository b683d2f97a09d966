# A member is down until the change logs that are kept for it are too large. health() warns. If the operator
# wants that, the member is evicted, and health() names it until somebody has read it.
# rejoin/differences.pl shows how such a member comes back.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.max_log_size = 16MB\nreplp2p.dead_after = 2s\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
ALTER TABLE t ALTER v SET STORAGE EXTERNAL;
SQL

$g->node('b')->stop;
# values that cannot be compressed: each is longer than the window of lz4
$g->sql('a', <<'SQL') foreach 1 .. 2;
INSERT INTO t SELECT coalesce((SELECT max(id) FROM t), 0) + i, v
FROM (SELECT string_agg(md5(j::text), '') AS v FROM generate_series(1, 6000) j) x, generate_series(1, 100) i
SQL
ok($g->eventually('a', q{SELECT detail ~ 'kept for node "b"' FROM replp2p.health() WHERE check_name = 'log_size'}),
	'health() warns, and says why');
is($g->sql('a', "SELECT state <> 'evicted' FROM replp2p.stat_members WHERE node_name = 'b'"), 't', 'by default that is all');

$g->set('a', 'replp2p.log_limit_action', 'drop_member');
ok($g->eventually('a', "SELECT state = 'evicted' FROM replp2p.stat_members WHERE node_name = 'b'"), 'the member is evicted');
ok($g->eventually('a', 'SELECT sum(log_bytes) < 16e6 FROM replp2p.stat_log'), 'and the logs are trimmed');
like($g->findings('a', 'evictions'), qr/node "b" was evicted automatically/, 'health() says so');
$g->sql('a', 'SELECT replp2p.stat_reset()');
is($g->findings('a', 'evictions'), '', 'until somebody has read it');

$g->stop;
done_testing();
