# contrib/docs/conflicts.md shows how two nodes can change different columns of one row without
# losing either change. This test runs that example. Three nodes write without seeing each other's
# changes. Then each column must have the value that was written to it last, on every node, in
# whatever order the rows arrived.
#
# SEED repeats the choices.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $ROUNDS = 12;
my $seed = $ENV{SEED} // int(rand(1_000_000));
note("seed $seed");
srand($seed);

my ($example) = slurp_file('contrib/docs/conflicts.md') =~ /^```sql\n(CREATE TABLE contact .*?)^```$/ms
	or die 'conflicts.md has no example of different columns';
my ($schema, $setting) = $example =~ /^(.*)^(SELECT replp2p\.set_conflict_handler[^\n]*)$/ms;

my @nodes = ('a', 'b', 'c');
my $g = Replp2p->group(\@nodes, schema => $schema);
$g->sql('a', $setting);
$g->sql('a', "INSERT INTO contact SELECT x, 'p', 'e' FROM generate_series(1, 4) x");
$g->sync;

my %last = map { $_ => { phone => 'p', email => 'e' } } 1 .. 4;
foreach my $round (1 .. $ROUNDS)
{
	$g->sql_all('SELECT replp2p.pause_apply()');
	foreach my $write (1 .. 6)
	{
		my ($name, $id, $column) = ($nodes[ rand @nodes ], 1 + int(rand(4)), ('phone', 'email')[ rand 2 ]);
		# all nodes have the clock of this machine, so the last write has the greatest stamp
		$g->sql($name, "UPDATE contact SET $column = '$name $round.$write' WHERE id = $id");
		$last{$id}{$column} = "$name $round.$write";
	}
	# each round another node resumes first
	$g->sql($nodes[ ($_ + $round) % 3 ], 'SELECT replp2p.resume_apply()') foreach 0 .. 2;
	$g->sync;
	my $expected = join "\n", map { "$_|$last{$_}{phone}|$last{$_}{email}" } 1 .. 4;
	is($g->sql($_, 'SELECT id, phone, email FROM contact ORDER BY id'), $expected, "round $round: each column's last write stands on $_")
		foreach @nodes;
	$g->same('contact', "round $round");
}

# the delete has not seen the other node's change, so the row stays
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', "UPDATE contact SET phone = 'kept' WHERE id = 1");
$g->sql('a', 'DELETE FROM contact WHERE id IN (1, 2)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, "SELECT string_agg(id || ' ' || phone, ',') FROM contact WHERE id <= 2"), '1 kept', "a deleted row that was changed stays on $_") foreach @nodes;

$g->stop;
done_testing();
