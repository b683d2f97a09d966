# If the tables of pg_cron are excluded, a job runs only on the node where it was scheduled. Until then, health() warns.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Ledger;

Replp2p->needs_extension('pg_cron');

my $conf = "shared_preload_libraries = 'replp2p, pg_cron'\ncron.use_background_workers = on\n";
my $exclude = "SELECT replp2p.exclude_table('cron.job'), replp2p.exclude_table('cron.job_run_details')";
my $g = Replp2p->group([ 'a', 'b' ], conf => $conf, schema => Replp2p::Ledger->schema);
my $ledger = Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } 'a', 'b');
$g->ddl('CREATE EXTENSION pg_cron');
like($g->findings('b', 'tables'), qr/pg_cron/, 'health() warns that jobs would run on each node');
$g->sql_all($exclude);
is($g->findings('b', 'tables'), '', 'until their table is excluded');

# Older versions have no schedule more frequent than a minute.
$g->sql('a', q{SELECT cron.schedule('@reboot', 'SELECT replp2p.wait_for_ready(); CREATE TABLE runs AS SELECT 1 AS n')});
$g->sync;
$g->restart($_, 'fast') foreach 'b', 'a';
ok($g->eventually('b', 'SELECT count(*) = 1 FROM runs'), 'the job runs, and its work reaches the other node')
  or diag($g->sql('a', 'TABLE cron.job_run_details'));

$g->add_cluster('c', conf => $conf);
$g->join('c', 'a');
is($g->sql($_, 'SELECT jobid FROM cron.job UNION SELECT jobid FROM cron.job_run_details'), '', "$_ neither has the job nor has run it") foreach 'b', 'c';
is($g->sql('c', 'SELECT count(*) FROM replp2p.excluded_tables'), 2, 'a new node excludes the tables, too');
ok($ledger->advances, 'clients write on both nodes');
$ledger->stop;
$ledger->kept($g, 'with pg_cron');

done_testing();
