# A storm over a table with three unique indexes, on three nodes. There are few values, so that many
# transactions conflict with one that they have not seen. The storm runs first on all nodes at once,
# then while apply is paused, then while one node crashes and restarts. Each time all nodes end with
# the same rows and the same displaced rows. Each displaced row conflicts with a row in the table,
# and no origin is blocked by an error.
#
# SEED repeats the choices of the clients. RP_STORM sets the number of transactions of each
# client, and RP_ROUNDS the number of storms while apply is paused.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $seed = $ENV{SEED} // int(rand(2**31));
Replp2p::seed($seed);
my $steps = $ENV{RP_STORM} // 150;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "deadlock_timeout = 100ms\n",
	schema => Replp2p->unique_table('s') . <<'SQL');
-- One random step on the keys k and l; what clashes with what this node can see is undone.
CREATE FUNCTION step(op int, k int, l int, r int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE
		WHEN op <= 30 THEN INSERT INTO s VALUES (k, r % 30, r % 37, 'x' || r % 41);
		WHEN op <= 45 THEN UPDATE s SET u = r % 30 WHERE id = k;
		WHEN op <= 55 THEN UPDATE s SET w = r % 37, x = 'X' || r % 41 WHERE id = k;
		WHEN op <= 65 THEN DELETE FROM s WHERE id = k;
		WHEN op <= 70 THEN UPDATE s SET n = -1 - n WHERE id = k;
		WHEN op <= 78 THEN UPDATE s SET id = l, n = n + 1 WHERE id = k;
		WHEN op <= 86 THEN INSERT INTO s VALUES (k, r % 30, NULL, NULL)
			ON CONFLICT (id) DO UPDATE SET u = r % 30, x = NULL;
		WHEN op <= 92 THEN
			UPDATE s SET u = NULL WHERE id = k;
			UPDATE s SET u = r % 30 WHERE id = l;
			UPDATE s SET u = r % 29 WHERE id = k;
		WHEN op <= 99 THEN
			DELETE FROM s WHERE id = k;
			INSERT INTO s VALUES (l, r % 30, r % 37, 'x' || r % 41);
		ELSE
			DELETE FROM s WHERE id BETWEEN k AND k + 10;
	END CASE;
EXCEPTION WHEN unique_violation OR deadlock_detected THEN
	NULL;
END $$;
SQL
my @nodes = $g->names;

my $state = <<'SQL';
SELECT s::text FROM s
UNION ALL SELECT concat_ws(' ', 'displaced', key, row, origin, seq, stamp, displaced_by) FROM replp2p.displaced
SQL

# Return one line for each row that only some nodes have, with the names of these nodes.
sub differences
{
	my %holders;

	foreach my $name (@nodes)
	{
		push @{ $holders{$_} }, $name foreach split /\n/, $g->sql($name, $state);
	}
	return join "\n", map { "@{ $holders{$_} }: $_" } grep { @{ $holders{$_} } != @nodes } sort keys %holders;
}

# Test that all nodes end the same, with correct displaced rows.
sub settled
{
	my ($what) = @_;
	my $differences;

	$g->sync;
	$g->wait_until(sub { ($differences = differences()) eq '' });
	is($differences, '', "$what: the same rows stand, and the same are displaced, on all nodes");
	Replp2p::figure("$what: stand, displaced: " . $g->sql('a', "SELECT (SELECT count(*) FROM s) || ', ' || count(*) FROM replp2p.displaced"));
	$g->displaced_right('s', $what);
	$g->none_stands_still($what);
}

$g->unique_storms(
	steps => "SELECT step(:op, :k, :l, :r);\n",
	times => $steps,
	seed => $seed,
	rounds => $ENV{RP_ROUNDS} // 3,
	settled => \&settled);

# Delete all rows again and again: displaced rows return until none is left.
my $rounds = 0;
while ($g->sql('b', "SELECT count(*) FROM s") > 0 && $rounds++ < 50)
{
	$g->sql('b', 'DELETE FROM s');
	$g->sync;
	$g->eventually('b', "SELECT (SELECT count(*) FROM replp2p.displaced) = 0 OR EXISTS (SELECT FROM s)");
}
$g->sync;
foreach my $name (@nodes)
{
	$g->eventually($name, "SELECT NOT EXISTS (SELECT FROM s) AND NOT EXISTS (SELECT FROM replp2p.displaced)");
	is($g->sql($name, "SELECT (SELECT count(*) FROM s) + (SELECT count(*) FROM replp2p.displaced)"), 0,
		"all rows were there to be deleted on $name");
}

$g->stop;
done_testing();
