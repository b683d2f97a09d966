# holder: a node with a replica of the table "placed" is lost and evicted while clients write, and a new server joins
# under its name. The table must get its second replica back, before the join or after it.
#
# The clients of that node stop first, and its commits reach the other nodes. So no acknowledged commit may be missing.
# Until the table has recovered, other faults pause, and no client moves the replicas.
package Torture::Nemesis::Holder;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Time::HiRes qw(sleep time);

use Torture::Cluster;
use Torture::Nemesis::Members;

sub name { 'holder' }
sub lasts { 15 }
sub rest { 15 }
sub is_optional { 1 }

sub lacking
{
	my ($self, $group) = @_;
	return $group->{nodes} >= 3 && $group->{schema} =~ /CREATE TABLE placed\b/ ? undef : 'needs three nodes, and WORKLOADS=placed';
}

sub fault
{
	my ($self, $group) = @_;
	my $joins_first = rand() < 0.5;

	$group->without_faults(sub {
		my $cluster = Torture::Nemesis::one_of($self->replicas_await($group, $group->clusters));
		my @others = grep { $_ != $cluster } $group->clusters;
		my $other = Torture::Nemesis::one_of(@others);
		my $node = $cluster->name;

		clients_stop($group, $cluster);
		$self->log($group, "node $node");
		Torture::Nemesis::Members::replace($group, $cluster);
		$other->query("SELECT replp2p.evict_node('$node')");
		$self->repeat($group, 'set_placement() fails', sub { $other->query(q{SELECT replp2p.set_placement('placed', 2)}); 1 });
		$self->replicas_await($group, @others) unless $joins_first;
		$self->repeat($group, "node $node does not join", sub { Torture::Nemesis::Members::join_begin($group, $cluster) });
		$cluster->query(q{SELECT replp2p.wait_for_ready('3 minutes')});
		$group->link_nodes($node);
		$self->replicas_await($group, $group->clusters);
		$self->log($group, "node $node, replaced");
		$cluster->open_to_clients;
	});
	return $joins_first ? 'join at once' : 'join after the copy';
}

# End the sessions of a node's clients, and wait until the other nodes have their commits.
sub clients_stop
{
	my ($group, $cluster) = @_;

	$cluster->note('closed', 1);
	$group->without_writes(sub {
		$cluster->query("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'client backend'"
			. " AND usename <> '$Torture::Cluster::PEER' AND query ~ 'placed' AND pid <> pg_backend_pid()");
	});
	$group->sync(60);
}

# Wait until at least two of these clusters have a replica, and all of them know that. Return those with a replica.
sub replicas_await
{
	my ($self, $group, @clusters) = @_;
	my $listed = q{SELECT count(*) >= 2 FROM replp2p.placements WHERE state IN ('active', 'draining')};
	my @holders;

	$self->repeat($group, 'the table lacks a replica', sub {
		@holders = grep { !$_->value('SELECT count(*) FROM replp2p.aside_tables') } @clusters;
		return @holders >= 2 && !grep { $_->value($listed) ne 't' } @clusters;
	});
	return @holders;
}

# Repeat code until it returns true. Die if that takes too long.
sub repeat
{
	my ($self, $group, $complaint, $code) = @_;
	my $deadline = time + $self->QUIET_SECONDS;

	until (eval { $code->() })
	{
		chomp(my $error = $@);
		die join("\n  ", $self->name . ": $complaint: $error", $group->all_findings) . "\n" if time > $deadline;
		sleep 0.2;
	}
}

1;
