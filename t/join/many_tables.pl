# Twice the tables cost twice as much. This test counts the rows that a node reads, because times depend
# on the machine. A fault shows as one pass over a table for each table, partition or sequence.
# The measure "objects" of contrib/bench has the times.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $N = 100;
# Without autovacuum, the catalogs keep the statistics of an empty database, as they do during a join.
my $g = Replp2p->group(['a'], conf => "autovacuum = off\n", schema => <<"SQL");
CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY LIST (id);
DO \$\$ BEGIN FOR i IN 1..$N LOOP
	EXECUTE format('CREATE TABLE t%s (id bigserial PRIMARY KEY, a int, b int, c int)', i);
	EXECUTE format('CREATE TABLE p%s PARTITION OF parted FOR VALUES IN (%1\$s)', i);
END LOOP; END \$\$;
SQL

# Restart b, so that its processes report their statistics. Check how often it has read each row of some
# tables since the last call. %size: name => number of rows.
sub few_passes
{
	my ($what, %size) = @_;

	$g->restart('b', 'fast');
	$g->up('b');
	foreach my $table (sort keys %size)
	{
		my $passes = $g->sql('b', <<"SQL");
SELECT (seq_tup_read + idx_tup_fetch) / $size{$table} FROM pg_stat_all_tables WHERE relname = '$table'
SQL
		cmp_ok($passes, '<', $N / 2, "$what reads $table $passes times");
	}
	$g->sql('b', 'SELECT pg_stat_reset()');
}

sub peak_mb { return (slurp_file('/proc/' . $g->pid('b', 'apply') . '/status') =~ /VmHWM:\s*(\d+)/)[0] / 1024 }

my %catalogs = map { $_ => "(SELECT count(*) FROM $_)" } qw(pg_attrdef pg_attribute pg_depend pg_index);

$g->add_cluster('b', conf => "autovacuum = off\n");
$g->join('b', 'a');
few_passes('a join', %catalogs, join_pieces => 2 * $N);

# Which plan the missing statistics cause depends on the sizes. These settings cause the worst one.
my $read = q{SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_sys_tables WHERE relname = 'pg_attrdef'};
my @lines = split /\n/, $g->node('b')->safe_psql('postgres', <<"SQL");
BEGIN; SET enable_indexscan = off; SET enable_bitmapscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off;
$read; SELECT setval('t1_id_seq', 1000); $read; COMMIT;
SQL
cmp_ok($lines[-1] - $lines[0], '<', $N / 2, 'setval() reads only the defaults that use its sequence');

# The command carries a value for each column of each partition.
my $before = peak_mb();
$g->ddl('ALTER TABLE parted ' . join(', ', map { "ADD c$_ int DEFAULT $_" } 1 .. 15));
cmp_ok(peak_mb() - $before, '<', 100, 'ADD COLUMN needs little memory');
is($g->sql('a', 'SELECT count(*) FROM replp2p.verify()'), 0, 'the nodes are equal');
few_passes('ADD COLUMN, with verify(),', table_changes => 15 * $N);

$g->sql('b', 'SELECT replp2p.leave_group()');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die 'b has not left';
$g->sql('a', 'INSERT INTO t1 DEFAULT VALUES; INSERT INTO parted VALUES (1), (2)');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('b', "SELECT replp2p.join_group('b', '" . $g->dsn_of('b') . "', '$invite', copy => 'differences')");
$g->ready('b');
is($g->sql('b', 'SELECT count(*) FROM parted'), 2, 'a join by differences brings the new rows');
few_passes('a join by differences', join_pieces => 2 * $N);
done_testing();
