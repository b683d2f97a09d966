# A promoted standby that was behind commits a prepared transaction. The nodes stay equal, and the write is not forgotten.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\nmax_prepared_transactions = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE other (n int)');
my ($primary, $standby) = ($g->node('a'), Replp2p::Cluster->new('standby'));
$primary->backup('base');
$standby->init_from_backup($primary, 'base', has_streaming => 1);
$standby->start;
$g->sql('a', sprintf("SELECT replp2p.set_node_dsn('a', 'host=127.0.0.1,127.0.0.1 port=%d,%d dbname=postgres user=peer')", $primary->port, $standby->port));
$g->sql('a', q{BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'p'});
$primary->wait_for_catchup($standby);
$standby->safe_psql('postgres', q{ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()});
$g->eventually('a', 'SELECT count(*) = 0 FROM pg_stat_replication');
$g->sql('a', "INSERT INTO other VALUES (1);\n" x 100);
$g->sync;
$primary->stop('immediate');
$standby->promote;
$g->{nodes}{a} = $standby;
$g->sql('a', q{COMMIT PREPARED 'p'});
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the standby takes over');
$g->sync;
$g->same('t');
is($g->sql('a', q{SELECT lost_row FROM replp2p.conflicts WHERE relation = 't'::regclass}), '{"id": 1}', 'the write is in conflicts');

done_testing();
