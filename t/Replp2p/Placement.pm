# Tables whose rows are on some of the nodes.
package Replp2p::Placement;
use strict;
use warnings;
use Exporter 'import';
use Test::More;

our @EXPORT = qw(place settled with_rows);

# Place tables on one node, and wait until the other nodes have emptied their shells.
sub place
{
	my ($g, $holder, @tables) = @_;
	my $list = join ',', @tables;

	$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die 'a member is not active';
	$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{$holder}')") foreach @tables;
	$g->eventually($_, "SELECT count(*) FROM replp2p.aside_tables WHERE emptied AND relation = ANY ('{$list}'::regclass[])", scalar @tables)
	  or die "$_ keeps its rows"
	  foreach grep { $_ ne $holder } $g->names;
}

# Return those of some nodes that have a replica of a table.
sub with_rows
{
	my ($g, $table, @names) = @_;
	return grep { $g->sql($_, "SELECT count(*) FROM replp2p.aside_tables WHERE relation = '$table'::regclass") == 0 } @names;
}

# Test that a table settles: no move is planned or under way, the list has this many nodes, and only these have
# rows. Return them.
sub settled
{
	my ($g, $table, $replicas, @alive) = @_;
	my $places = "FROM replp2p.placements WHERE relation = '$table'::regclass";
	my $list = "SELECT string_agg(node_name, ' ' ORDER BY node_name) FILTER (WHERE state = 'active') $places"
	  . " HAVING bool_and(state IN ('active', 'drained'))";
	my $details = "SELECT string_agg(concat_ws(' ', relation, node_name, state, since), '; ') $places";

	@alive = $g->names unless @alive;
	my $has_settled = sub {
		my @with = with_rows($g, $table, @alive);
		return @with == $replicas && !grep { $g->sql($_, $list) ne "@with" } @alive;
	};
	ok($g->wait_until(sub { eval { $has_settled->() } }), "$table is on $replicas nodes")    # a node can be starting
	  or diag(map { "$_: " . $g->sql($_, $details) . "\n" } @alive);
	return with_rows($g, $table, @alive);
}

1;
