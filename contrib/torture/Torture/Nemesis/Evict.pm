# evict: a member is evicted while all nodes change the schema, and a new server joins under its name.
#
#	lost		its server is gone with all its files, and then it is evicted
#	cut off		no other node hears it for some seconds, and then it is lost
#	running		it is evicted while its clients go on
#
# The victim is the node that has the turn, if one is known. Other faults meet the join, and the eviction of a lost node.
# The last commits of the victim can be lost, so only workloads that know this can run.
package Torture::Nemesis::Evict;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Torture::Nemesis::Members;

my $TURN_OWNER = 'SELECT holder FROM replp2p.schema_turn';

sub name { 'evict' }
sub lasts { 15 }
sub rest { 20 }
sub is_optional { 1 }
sub lacking { return grep({ !/^(deploys|prices)$/ } @{ $_[1]{workloads} }) ? 'needs WORKLOADS=deploys' : undef }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of('lost', 'cut off', 'running');
	my ($owner, $cluster);

	$group->without_faults(sub {
		$owner = eval { $group->retry('no node has the turn', sub { $group->victim->value($TURN_OWNER) }, 5) };
		$cluster = $group->cluster($owner // '') // $group->victim;
		$self->lose($group, $cluster, $kind);
	});
	$self->insist($group, 'evict', sub { evict($group, $cluster) }) if $kind ne 'running';
	$self->insist($group, 'join', sub { Torture::Nemesis::Members::join_begin($group, $cluster) });
	$self->ready_await($group, $cluster);
	$cluster->open_to_clients;
	$group->without_faults(sub { $group->link_nodes($cluster->name) });
	return $kind . ($owner ? ' in its turn' : '');
}

# Put an empty server in the place of a node.
sub lose
{
	my ($self, $group, $cluster, $kind) = @_;
	my $node = $cluster->name;
	my @wires = map { [ $node, $_ ] } grep { $_ ne $node } $group->names;

	$self->log($group, "$kind $node");
	$group->links->cut(@wires) if $kind eq 'cut off';
	$group->retry("node $node is not evicted", sub { evict($group, $cluster) }) if $kind eq 'running';
	$self->wait_for(rand(3)) if $kind ne 'lost';
	Torture::Nemesis::Members::replace($group, $cluster);
	$cluster->note('life', $cluster->life + 1);
	$group->links->tear(@wires, map { [ reverse @$_ ] } @wires);
	$group->links->heal;
}

# A join begins again whenever the schema has changed during its copy. So the workload "deploys" pauses after a while.
sub ready_await
{
	my ($self, $group, $cluster) = @_;
	my $is_ready = sub { $cluster->value('SELECT replp2p.is_ready()') eq 't' };

	eval { $group->retry('the join is not complete', $is_ready, 1 + rand(6)) }
		or $group->gate('deploys')->shut(sub { $self->insist($group, 'become ready', $is_ready) });
}

# Right after a start, stat_members is empty.
sub evict
{
	my ($group, $cluster) = @_;
	my $session = Torture::Nemesis::Members::other_than($group, $cluster)->session(30);

	return 0 unless $session->value('SELECT count(*) FROM replp2p.stat_members');
	$session->query("SELECT replp2p.evict_node(node_name) FROM replp2p.stat_members WHERE node_name = '@{[ $cluster->name ]}' AND state !~ '^evict'");
	return 1;
}

1;
