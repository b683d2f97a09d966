# address: a server comes back on another port. At first nobody tells the group, then the node does.
package Torture::Nemesis::Address;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Program;

sub name { 'address' }

sub make
{
	my ($self, $group) = @_;
	my $cluster = Torture::Nemesis::one_of($group->clusters);
	my $node = $cluster->name;

	$group->without_faults(sub {
		$cluster->while_stopped(sub { $cluster->move_to_port(Program::free_port()) });
	});
	return { what => 'port', cluster => $cluster, named => qr/ members WARNING .*"$node"/ };
}

# As recovery.md says under "A node has moved".
sub mend
{
	my ($self, $group, $fault) = @_;
	my $cluster = $fault->{cluster};
	my $node = $cluster->name;

	$cluster->query("SELECT replp2p.set_node_dsn('$node', '" . $cluster->dsn . "')");
	# all reach it by the address that it has told them, and after that by links again
	$group->without_writes(sub { $self->look($group, { what => 'port, told' }) });
	$group->links->lead_to_port($node, $cluster->port);
	$group->link_nodes($node);
}

1;
