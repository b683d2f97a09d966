# A failover of a node with 2 GB, under load, does not read its table. The time is reported as a figure.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);
use Replp2p;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING);

my $g = Replp2p->group(['a'], conf => "max_wal_senders = 4\nmax_wal_size = 4GB\nshared_buffers = 128MB\n", schema => <<'SQL');
CREATE TABLE big AS SELECT i AS id, 0 AS n, repeat('x', 350) AS filler FROM generate_series(1, 5200000) i;
ALTER TABLE big ADD PRIMARY KEY (id);
SQL
$g->add_cluster('b');
$g->join('b', 'a');
my ($primary, $standby) = ($g->node('a'), Replp2p::Cluster->new('standby'));
system_or_bail('pg_basebackup', '-R', '--no-sync', '--checkpoint=fast', '-d', $primary->connstr, '-D', $standby->data_dir);
$standby->append_conf('postgresql.conf', 'port = ' . $standby->port);
$standby->start;
$g->sql('a', sprintf("SELECT replp2p.set_node_dsn('a', 'host=127.0.0.1,127.0.0.1 port=%d,%d dbname=postgres user=peer')", $primary->port, $standby->port));

my %client;
foreach my $name ($g->names)
{
	my $script = $g->node($name)->basedir . '/load.sql';
	append_to_file($script, "\\set id 2 * random(1, 2500000) + @{[ ord $name ]}\nUPDATE big SET n = n + 1 WHERE id = :id;\n");
	$client{$name} = $g->pgbench($name, '-f', $script, '-R', 500, '-T', 3600);
}
$g->eventually('b', 'SELECT sum(n) > 50 FROM big WHERE id < 50000') or die 'no writes';
$g->set('b', 'replp2p.unreachable_peers', 'a');
$g->sql('a', 'UPDATE big SET n = -1 WHERE id = 1');
$g->halt($client{a});
$standby->poll_query_until('postgres', 'SELECT n = -1 FROM big WHERE id = 1');
$primary->stop('immediate');
$g->set('b', 'replp2p.unreachable_peers', '');
$g->eventually('b', q{SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = 'a'}) or die 'it does not count as dead';

$standby->promote;
my $promoted = time;
$g->{nodes}{a} = $standby;
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the standby accepts writes');
Replp2p::figure(sprintf "failover with %s: %.1f s", $g->sql('a', q{SELECT pg_size_pretty(pg_total_relation_size('big'))}), time - $promoted);
ok(slurp_file($standby->logfile) !~ /reading all rows/, 'it has not read the table');
$g->halt($client{b});
$g->sync;
is($g->sql('b', 'SELECT n FROM big WHERE id = 1'), -1, 'the unsent update is in the group');
is($g->sql('a', 'SELECT sum(n * id) FROM big'), $g->sql('b', 'SELECT sum(n * id) FROM big'), 'both nodes have the same updates');

done_testing();
