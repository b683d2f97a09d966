# pg_partman creates and drops partitions, on any node, while clients write on all nodes.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Ledger;

Replp2p->needs_extension('pg_partman');

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl(<<'SQL');
CREATE SCHEMA partman;
CREATE EXTENSION pg_partman SCHEMA partman;
CREATE TABLE ledger (id bigserial, token uuid DEFAULT gen_random_uuid(),
	at timestamptz DEFAULT now() + interval '1 day' * floor(random() * 2), PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
SQL
my $daily = $g->sql('a', "SELECT extversion < '5' FROM pg_extension WHERE extname = 'pg_partman'") eq 't' ? "'native', 'daily'" : "'1 day'";
$g->ddl("SELECT partman.create_parent('public.ledger', 'at', $daily)");
sub partitions { $g->sync; return $g->sql($_[0], "SELECT count(*) FROM pg_partition_tree('ledger')") }

my $ledger = Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } $g->names);
foreach my $step ([ 'a', 'b', 'SELECT partman.run_maintenance()' ], [ 'b', 'a', 'CALL partman.run_maintenance_proc()' ])
{
	my ($here, $there, $maintain) = @$step;
	my $before = partitions($there);
	$ledger->advances;
	$g->sql($here, "UPDATE partman.part_config SET premake = premake + 2; $maintain");
	cmp_ok(partitions($there), '>', $before, "$there gets the partitions that $here creates");
}
my $before = partitions('b');
$g->sql('a', "UPDATE partman.part_config SET retention = '2 days', retention_keep_table = false; SELECT partman.run_maintenance()");
cmp_ok(partitions('b'), '<', $before, 'old partitions are dropped everywhere');

$g->sql('b', "INSERT INTO ledger (at) VALUES (now() + '100 days')");
$g->sync;
$g->sql('a', "SELECT partman.partition_data_time('public.ledger')");
$g->sync;
is($g->sql('b', "SELECT tableoid <> 'ledger_default'::regclass FROM ledger WHERE at > now() + '99 days'"), 't', 'rows move out of the default partition');

$g->ddl(<<"SQL");
CREATE TABLE trail (id int NOT NULL, at timestamptz NOT NULL, n int NOT NULL DEFAULT 0) PARTITION BY RANGE (at);
CREATE TABLE trail_template (LIKE trail, PRIMARY KEY (id));
SELECT partman.create_parent('public.trail', 'at', $daily, p_premake => 1, p_template_table => 'public.trail_template');
SELECT replp2p.set_column_merge('trail', 'n', 'counter');
INSERT INTO trail VALUES (1, now());
UPDATE partman.part_config SET premake = 4 WHERE parent_table = 'public.trail';
SQL
$g->ddl_at_once(a => "SELECT partman.run_maintenance('public.trail')", b => "INSERT INTO trail VALUES (2, now() + '3 days')");
is($g->sql($_, "SELECT tableoid <> 'trail_default'::regclass FROM trail WHERE id = 2"),
	't', "a row that is on its way reaches its new partition, which has the key of a template, on $_") foreach $g->names;
is($g->sql('b', q{SELECT bool_and(merges IS NOT NULL) FROM pg_partition_tree('trail') JOIN replp2p.tables ON relation = relid}),
	't', 'new partitions have the counter of their table');

$g->add_cluster('c');
$g->join('c', 'a');
$before = partitions('a');
$g->sql('c', 'SELECT partman.run_maintenance()');
cmp_ok(partitions('a'), '>', $before, 'a new node can do the maintenance');
ok($ledger->advances, 'clients still write');
$ledger->stop;
$ledger->kept($g, 'with pg_partman');
$g->same_database('with pg_partman');
is($g->findings($_, 'schema') . $g->findings($_, 'apply'), '', "nothing has failed on $_") foreach $g->names;

done_testing();
