# An unsent delete of a key with 300 kB does not prevent rejoin().
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

plan skip_all => 'the server lacks lz4' unless (run_command([ $ENV{PG_CONFIG} // 'pg_config', '--configure' ]))[0] =~ /--with-lz4/;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE TABLE t (k text COMPRESSION lz4); ALTER TABLE t ALTER k SET STORAGE EXTERNAL;
INSERT INTO t VALUES (repeat('x', 300000)), ('y');
ALTER TABLE t ALTER k SET STORAGE EXTENDED; ALTER TABLE t ADD PRIMARY KEY (k);
SQL
$g->sync;
$g->lose_slot('a', 'DELETE FROM t WHERE length(k) > 9');
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the node is back');
ok($g->eventually('b', 'SELECT count(*) FROM t', 1), 'and its delete is published');
done_testing();
