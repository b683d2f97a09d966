# On a node without a replica, a placed table behaves as an ordinary one. Hard scripts and random transactions run there twice: on
# placed tables, and on their twins, which are on all nodes. Results, errors and final rows must be equal.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my @placed = qw(acc wide paint word computed part_1 part_2 item audit secret);
my $tables = slurp_file('t/placement/schema.sql');
my $g = Replp2p->group([ 'a', 'b' ], conf => "max_prepared_transactions = 2\n",
	schema => "CREATE ROLE app LOGIN IN ROLE pg_execute_server_program;\n"
	  . join '', map { "CREATE SCHEMA $_ AUTHORIZATION app; SET ROLE app; SET search_path = $_;\n$tables RESET ROLE;\n" } 'placed', 'twin');
$g->ddl_alone($_, 'GRANT SET ON PARAMETER session_replication_role TO app; GRANT pg_execute_server_program TO app') foreach $g->names;
$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members});
$g->sql('a', "SELECT replp2p.set_placement('placed.$_', nodes => '{a}')") foreach @placed;
ok($g->eventually('b', 'SELECT count(*) = ' . @placed . ' FROM replp2p.aside_tables WHERE placed'), 'b has no replicas');

# Run a script on b, on the tables of one schema. Return all that psql prints.
sub run_in
{
	my ($schema, $script) = @_;
	my $out = '';
	my $input = "SET search_path = $schema;\n$script";

	IPC::Run::run([ 'psql', '-XAt', '-e', '-v', 'VERBOSITY=verbose', '-v', 'SHOW_CONTEXT=never', '-U', 'app', '-d', $g->node('b')->connstr('postgres') ],
		'<', \$input, '>', \$out, '2>&1');
	$out =~ s/^LOCATION:.*\n//mg;
	$out =~ s/\b$schema\b/SCHEMA/g;
	return $out;
}

# Return the first place at which two outputs differ, or ''.
sub difference
{
	my ($got, $wanted) = map { [ split /\n/ ] } @_;
	my $line = 0;

	$line++ while $line < @$wanted && ($got->[$line] // '') eq $wanted->[$line];
	return '' if $line == @$wanted && $line == @$got;
	return join "\n", @$wanted[ ($line > 3 ? $line - 3 : 0) .. $line - 1 ], map({ "placed: " . ($_ // '') } @$got[ $line .. $line + 2 ]),
	  map { "twin:   " . ($_ // '') } @$wanted[ $line .. $line + 2 ];
}

sub same_result
{
	my ($script, $what) = @_;
	my $rows = join '', map { "SELECT count(*), sum(hashtext(t::text)) FROM $_ t;\n" } @placed, 'part', 'plain';

	return is(difference(map { run_in($_, "$script\nSET app.tenant = 'x';\n$rows") } 'placed', 'twin'), '', $what);
}

my (undef, @scripts) = split /^-- # (.*)\n/m, slurp_file('t/placement/scripts.sql');
while (my ($what, $script) = splice @scripts, 0, 2)
{
	same_result($script, $what);
}

# Random transactions. Few keys, so that statements meet each other's rows.
my $seed = $ENV{RP_SEED} // int rand 1e9;
Replp2p::seed($seed);
srand $seed;

sub key { return 90 + int rand 20 }

sub statement
{
	my $t = rand() < 0.5 ? 'acc' : 'part';
	my $c = $t eq 'acc' ? 'n' : 'v';
	my ($k, $l, $n) = (key(), key(), int rand 9);
	my @kinds = (
		"SELECT $c FROM $t WHERE id = $k",
		"SELECT id, $c FROM $t WHERE id BETWEEN $k AND $l ORDER BY $c DESC, id LIMIT 3",
		"SELECT count(*), sum($c) FROM $t WHERE $c <> $n",
		"SELECT id FROM $t WHERE id >= $k ORDER BY id LIMIT 2 FOR UPDATE",
		"INSERT INTO $t (id, $c) VALUES ($k, $n), ($l, $n)",
		"INSERT INTO $t AS o (id, $c) VALUES ($k, $n), ($l, 1) ON CONFLICT (id) DO UPDATE SET $c = o.$c + 1 RETURNING $c",
		"INSERT INTO $t (id, $c) SELECT generate_series($k, $l), $n ON CONFLICT DO NOTHING",
		"UPDATE $t SET $c = $c + $n WHERE id = $k RETURNING $c",
		"UPDATE $t SET $c = $n WHERE id BETWEEN $k AND $l AND $c % 2 = 0",
		"UPDATE $t SET id = $l WHERE id = $k",
		"UPDATE plain SET v = $c FROM $t t WHERE t.id = $k AND plain.id = $n",
		"DELETE FROM $t WHERE id = $k RETURNING $c",
		"DELETE FROM $t WHERE id BETWEEN $k AND $l AND $c > $n",
		"MERGE INTO $t USING (VALUES ($k), ($l)) s (k) ON id = k WHEN MATCHED AND $c < $n THEN DELETE"
		  . " WHEN MATCHED THEN UPDATE SET $c = $c - 1 WHEN NOT MATCHED THEN INSERT (id, $c) VALUES (k, $n)",
		'SAVEPOINT s', 'ROLLBACK TO s',
		"DECLARE c$n CURSOR FOR SELECT id, $c FROM $t WHERE id >= $k ORDER BY id",
		"FETCH 3 FROM c$n");
	return $kinds[ rand @kinds ] . ";\n";
}

my $random = "\\set ON_ERROR_ROLLBACK on\n";
$random .= "BEGIN; SAVEPOINT s;\n" . join('', map { statement() } 0 .. rand 12) . (rand() < 0.8 ? 'COMMIT' : 'ROLLBACK') . ";\n"
  foreach 1 .. $ENV{RP_TRANSACTIONS} // 300;
same_result($random, 'random transactions');

$g->sync;
is($g->digest('a', "placed.$_"), $g->digest('a', "twin.$_"), "the holder has the same rows in $_") foreach @placed;
is($g->sql('a', 'SELECT * FROM replp2p.conflicts LIMIT 5'), '', 'there was no conflict');
$g->sql('b', 'VACUUM');
is($g->sql('b', 'SELECT sum(pg_relation_size(relation)) FROM replp2p.aside_tables'), 0, 'nothing is left in the shells');

# The holder computes what it can, so that only results travel.
my %remote = (
	'SELECT n FROM acc WHERE id = 5' => qr/Remote: by key/,
	'SELECT count(*) FROM acc WHERE n > 5' => qr/Remote: SELECT pg_catalog.count\(\*\) FROM ONLY SCHEMA.acc WHERE/,
	'SELECT count(*) FROM part' => qr/Remote: SELECT pg_catalog.count\(\*\) FROM ONLY SCHEMA.part_2/,
	'SELECT id FROM part ORDER BY v LIMIT 3' => qr/FROM ONLY SCHEMA.part_1 ORDER BY v NULLS LAST LIMIT 3/,
	'SELECT id FROM acc WHERE n_of(id) > 0' => qr/Remote: SELECT id FROM ONLY SCHEMA.acc$/m,
	'SELECT count(*) FROM secret WHERE 1 / n > 0' => qr/\A(?!.*(?:pg_catalog.count|pg_catalog.\/)).*Remote: SELECT id/s,
	'SELECT id FROM secret ORDER BY id LIMIT 1' => qr/ORDER BY id NULLS LAST$/m,
);
like(run_in('placed', "EXPLAIN $_"), $remote{$_}, "plan of $_") foreach sort keys %remote;

# What cannot be right is refused, with the nodes that have a replica.
foreach my $statement (
	'SELECT ctid FROM acc', "DELETE FROM part WHERE ctid = '(0,1)'", 'SELECT xmin FROM acc WHERE id = 1', 'SELECT FROM acc TABLESAMPLE SYSTEM (9)',
	'BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM acc', 'BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO acc (id) VALUES (-1)',
	'BEGIN; ALTER TABLE acc RENAME n TO x; SELECT x FROM acc', 'BEGIN; UPDATE acc SET n = 1; CLUSTER acc USING acc_pkey; SELECT FROM acc')
{
	like(run_in('placed', $statement), qr/0A000: cannot .* because this node has no replica of it\nHINT:  Use a node that has a replica: "a"\./, "refused: $statement");
}

done_testing();
