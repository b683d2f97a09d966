# members: a voter is removed while clients write, and a new server joins under its name.
#
#	lost		its server is gone with all its files, and then it is evicted
#	evicted		it is evicted while it runs, and while its clients go on
#
# It can be the leader. The group has recovered before, so that it does not lose its majority for good.
# For the same reason, other faults pause until the rest has recovered. They do meet the join.
package Torture::Nemesis::Members;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Torture::Cluster;

sub name { 'members' }
sub lasts { 20 }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of(qw(lost evicted));
	my ($cluster, $what);

	$group->without_faults(sub {
		my $leader = $group->settle;

		$cluster = $group->victim;
		$what = "$kind " . ($cluster == $leader ? 'leader' : 'follower');
		$self->log($group, "$what " . $cluster->name);
		replace($group, $cluster) if $kind eq 'lost';
		evict($group, $cluster);
		replace($group, $cluster) if $kind eq 'evicted';
	});
	$self->insist($group, 'join', sub { join_begin($group, $cluster) });
	$self->insist($group, 'become ready', sub { is_ready($group, $cluster) });
	$cluster->open_to_clients;
	return $what;
}

sub other_than
{
	my ($group, $cluster) = @_;
	return Torture::Nemesis::one_of(grep { $_ != $cluster } $group->clusters);
}

sub replace
{
	my ($group, $cluster) = @_;

	Torture::Cluster::locked(sub {
		$cluster->kill_all;
		$cluster->note('closed', 1);
		$cluster->discard;
		$cluster->make($group->conf);
		$group->server_begin($cluster);
	}, $cluster);
}

sub evict
{
	my ($group, $cluster) = @_;
	my $node = $cluster->name;
	my $count = "SELECT count(*) FROM replp2p.stat_members WHERE node_name = '$node' AND state !~ '^evict'";

	$group->retry("node $node is not evicted", sub {
		my $session = other_than($group, $cluster)->session(30);

		$session->query("SELECT replp2p.evict_node('$node')") if $session->value($count);
		return 1;
	});
	$group->retry("no leader has followed the eviction of $node", sub { ($group->leader // $cluster) != $cluster });
}

sub join_begin
{
	my ($group, $cluster) = @_;

	return 1 if $cluster->value('SELECT count(*) FROM replp2p.local_node');
	# the sponsor's clock can step forward by a day
	my $invite = other_than($group, $cluster)->session(30)->value(q{SELECT replp2p.create_invite('2 days')});
	$cluster->query(sprintf(q{SELECT replp2p.join_group('%s', '%s', '%s')}, $cluster->name, $cluster->dsn, $invite));
	return 1;
}

sub is_ready
{
	my ($group, $cluster) = @_;

	join_begin($group, $cluster);
	return $cluster->value('SELECT replp2p.is_ready()') eq 't';
}

1;
