# The slot of a node keeps little WAL while a join writes much. The server itself would let a slot
# advance only every 15 seconds, or at a checkpoint.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t SELECT i, repeat(md5(i::text), 55) FROM generate_series(1, 50000) i;
SQL

# Without the background writer and checkpoints, only capture can let the slot advance.
$g->add_cluster('b', conf => "checkpoint_timeout = 1d\nmax_wal_size = 10GB\n");
my $writer = $g->sql('b', q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'});
END { local $?; kill 'CONT', $writer if $writer }
$g->suspend('b', $writer);
my $began = $g->sql('b', 'SELECT pg_current_wal_lsn()');
$g->join('b', 'a');

is($g->sql('b', "SELECT pg_current_wal_lsn() - '$began' > 90e6"), 't', 'the join has written much WAL');
# On a busy machine, capture may have got its first turn while the last piece was being copied.
$g->sql('b', q{SELECT pg_logical_emit_message(false, 'more', repeat('x', 9000000))});
ok($g->eventually('b', "SELECT restart_lsn - '$began' > 45e6 FROM pg_replication_slots"), 'the slot has advanced');
kill 'CONT', $writer;
undef $writer;
done_testing();
