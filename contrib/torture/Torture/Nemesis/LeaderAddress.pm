# address, with a leader: a voter, often the leader, comes back on another port. The others must have a leader,
# and name the node. Then other faults meet this one, until the node tells the group its address.
package Torture::Nemesis::LeaderAddress;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Program;

sub name { 'address' }

sub fault
{
	my ($self, $group) = @_;
	my ($cluster, $node, $what);

	$group->without_faults(sub {
		my $leader = $group->settle;

		$cluster = $group->victim;
		$node = $cluster->name;
		$what = $cluster == $leader ? 'leader' : 'follower';
		$self->log($group, "$what $node");
		$cluster->while_stopped(sub { $group->move_to_port($cluster, Program::free_port()) });
		$group->retry("no other node than $node leads", sub { ($group->leader // $cluster) != $cluster });
		$group->retry("the moved node $node is not named", sub { !$group->silent_nodes(qr/ members WARNING .*"$node"/) });
		$self->log($group, "$what: named");
	});
	$self->wait_for(1 + rand(4));
	$self->insist($group, 'tell the address',
		sub { $cluster->session(30)->query("SELECT replp2p.set_node_dsn('$node', '" . $cluster->dsn . "')"); 1 });
	$self->insist($group, 'let all catch up', sub { $group->sync(2) });
	return $what;
}

1;
