# A node is stopped while a change fails, or while it is being applied. The change is applied after
# the restart, because only a commit counts as progress. (PostgreSQL 16 and later record the
# position of a replication origin when a transaction aborts, too.)
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (1, 'one');
SQL

$g->ddl_alone('a', 'ALTER TABLE t ADD COLUMN more text');
$g->sql('a', "INSERT INTO t VALUES (2, 'two', 'more'); UPDATE t SET v = 'after it' WHERE id = 1");
ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'a change fails');
$g->restart('b', 'fast');
$g->up('b');
$g->ddl_alone('b', 'ALTER TABLE t ADD COLUMN more text');
$g->sync;
$g->same('t', 'it is applied after a restart, once it can be');

my $holder = $g->client('b', '', 'psql', '-XAtq', '-c', 'BEGIN', '-c', 'SELECT FROM t WHERE id = 1 FOR UPDATE',
	'-c', 'SELECT pg_sleep(600)');
$g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'");
$g->sql('a', "INSERT INTO t VALUES (3, 'three'); UPDATE t SET v = 'last' WHERE id = 1");
ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity
	WHERE backend_type = 'replp2p apply' AND wait_event_type = 'Lock'"), 'a change waits for a client');
$g->restart('b', 'fast');
$holder->{handle}->finish;
$g->up('b');
$g->sync;
$g->same('t', 'it is applied after a restart in the middle');

$g->stop;
done_testing();
