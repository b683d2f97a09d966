# Bench::Large: what a node uses while its group grows to 24 small nodes: idle, and at one row a second.
#
# Each node has written a row, so vectors have their full length. Values are means of all nodes.
package Bench::Large;

use strict;
use warnings;

use List::Util qw(max sum0);
use Time::HiRes ();

use Bench::Load;
use Bench::Watch;

my @NODES = (3, 6, 12, 24);
my $SETTLE_S = 12;    # until a new member acknowledges, and its findings are gone
my $IDLE_S = 12;
my $ROWS = 15;
my $PACKET_BYTES = 52;    # the headers of IP and TCP

# Return a group of one node. make: a function that makes a cluster.
sub group
{
	my ($system, $make) = @_;
	my $group = { system => $system, make => $make, clusters => [] };
	my $origin = $group->{origin} = cluster_add($group);

	$origin->{session}->query($Bench::Cluster::TABLES);
	$system->set_up($origin);
	return $group;
}

sub cluster_add
{
	my ($group) = @_;
	my $cluster = $group->{make}->($group->{system}, 'n' . @{ $group->{clusters} }, buffers_mb => 16);

	push @{ $group->{clusters} }, $cluster;
	$cluster->start;
	return $cluster;
}

sub idle
{
	my ($group, $found) = @_;
	my @clusters = @{ $group->{clusters} };
	my $n = @clusters;

	Bench::Load::arrived($_, undef, @clusters) foreach map { Bench::Load::mark($_) } @clusters;
	sleep $SETTLE_S;
	my $watch = Bench::Watch->new($group->{system}, @clusters);
	my $begun = Bench::Cluster::now();
	sleep $IDLE_S;
	$watch->look;
	my $seconds = Bench::Cluster::now() - $begun;
	my @processes = map { Bench::Watch->memory($group->{system}, $_) } @clusters;
	my @sessions = grep { $_->[0] eq 'session' } @processes;
	my @cpu = map { $watch->cpu($_->name) } @clusters;

	$found->("$n nodes, sessions", '', 'count', @sessions / $n);
	$found->("$n nodes, private memory", 'session', 'MB', sum0(map { $_->[2] } @sessions) / 1024 / $n);
	$found->("$n nodes, private memory", 'all', 'MB', sum0(map { $_->[2] } @processes) / 1024 / $n);
	foreach my $role (qw(gossip session))
	{
		$found->("$n nodes, idle cpu", $role, 'us/s', sum0(map { $_->{$role} } @cpu) / $seconds / $n);
	}
	$found->("$n nodes, idle cpu", 'all', 'us/s', sum0(map { values %$_ } @cpu) / $seconds / $n);
	$found->("$n nodes, idle wire", 'received', 'bytes/s', sum0(received($watch, @clusters)) / $seconds / $n);
}

# Return the bytes that each cluster has received, with the headers of their packets.
sub received
{
	my ($watch, @clusters) = @_;

	return map { my @wire = $watch->wire_of($_->name); $wire[1] + $wire[2] * $PACKET_BYTES } @clusters;
}

# The nodes take turns to write one row a second.
sub writing
{
	my ($group, $found) = @_;
	my @clusters = @{ $group->{clusters} };
	my $n = @clusters;
	my $watch = Bench::Watch->new($group->{system}, @clusters);
	my $begun = Bench::Cluster::now();

	foreach my $row (1 .. $ROWS)
	{
		Bench::Load::mark($clusters[ $row % $n ]);
		Time::HiRes::sleep(max(0, $begun + $row - Bench::Cluster::now()));
	}
	$watch->look;
	my $seconds = Bench::Cluster::now() - $begun;
	my @received = received($watch, @clusters);

	$found->("$n nodes, one row a second", 'received', 'bytes/s', sum0(@received) / $seconds / $n);
	$found->("$n nodes, one row a second", 'most received', 'bytes/s', max(@received) / $seconds);
	$found->("$n nodes, one row a second", 'cpu', 'us/s',
		sum0(map { values %{ $watch->cpu($_->name) } } @clusters) / $seconds / $n);
}

sub measure
{
	my ($group, $size, $found) = @_;

	foreach my $n (@NODES)
	{
		$group->{system}->add_peer($group->{origin}, cluster_add($group)) while @{ $group->{clusters} } < $n;
		idle($group, $found);
		writing($group, $found);
	}
}

1;
