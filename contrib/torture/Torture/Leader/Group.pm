# Torture::Leader::Group: a group with an elected leader.
#
# The leader can change at any time, so each call is retried.
package Torture::Leader::Group;

use strict;
use warnings;

use parent 'Torture::Group';

use List::Util qw(first shuffle);
use Time::HiRes qw(sleep time);

# Half of the default, so that most faults outlast it.
use constant LEASE_MS => 1500;

sub new
{
	my ($class, %option) = @_;
	my $self = $class->SUPER::new(%option);

	$self->retry('the first leader is not set', sub { $self->set_leader('a') });
	$self->settle;
	return $self;
}

sub has_leader { 1 }
sub kinds { return ($_[0]->SUPER::kinds, sort keys %Torture::Cluster::LEADER_KIND) }

# Faults are rarer, because a majority must run for some time before anything commits.
sub rest_factor { 4 }

sub conf
{
	my ($self) = @_;

	return <<"CONF" . $self->SUPER::conf;
synchronous_standby_names = 'replp2p'
replp2p.leader_lease = @{[ LEASE_MS ]}ms
log_line_prefix = '%m [%p] %b %e '
log_min_error_statement = panic
CONF
}

sub cluster_new
{
	my ($self, $name) = @_;
	my $cluster = $self->SUPER::cluster_new($name);
	my $environment = $cluster->{environment};

	$environment->{LD_PRELOAD} = join ':', "$self->{tools}/routes.so", $environment->{LD_PRELOAD} // ();
	mkdir($environment->{TORTURE_ROUTES} = "$self->{work}/routes_$name") or die "mkdir: $!\n";
	return $cluster;
}

sub server_begin
{
	my ($self, $cluster) = @_;

	$self->routes_write;
	$self->SUPER::server_begin($cluster);
}

# See routes.c.
sub routes_write
{
	my ($self) = @_;

	foreach ($self->links->pairs)
	{
		my $path = "$self->{work}/routes_$_->[0]/" . $self->cluster($_->[1])->port;
		-l $path or symlink($self->links->port(@$_), $path) or die "$path: $!\n";
	}
}

# Give a stopped server another port. Its former one leads nowhere.
sub move_to_port
{
	my ($self, $cluster, $port) = @_;

	unlink map { "$self->{work}/routes_$_/" . $cluster->port } $self->names;
	$cluster->move_to_port($port);
	$self->links->lead_to_port($cluster->name, $port);
	$self->routes_write;
}

sub link_nodes
{
	my ($self) = @_;

	$self->routes_write;
	$self->retry('the nodes do not find each other by their links', sub { $self->linked });
}

# Return the cluster that leads now, or undef.
sub leader
{
	my ($self) = @_;
	return first { my $cluster = $_; eval { $cluster->session(1)->value('SELECT replp2p.is_leader()') eq 't' } }
		shuffle $self->clusters;
}

# The same, but wait for an election.
sub next_leader
{
	my ($self) = @_;
	my $deadline = time + 3 * LEASE_MS / 1000;
	my $leader;

	sleep 0.2 until ($leader = $self->leader) || time > $deadline;
	return $leader;
}

sub writer { return $_[0]->leader // $_[0]->SUPER::victim }
sub victim { return rand() < 0.3 ? $_[0]->writer : $_[0]->SUPER::victim }

# Call set_leader() on any node. Dies if that fails.
sub set_leader
{
	my ($self, $name) = @_;

	$self->SUPER::victim->session(30)->query('SELECT replp2p.set_leader(' . ($name ? "'$name'" : '') . ')');
	return 1;
}

# Return the name of the node on which all clients must write, if there is one.
sub only_writer { return readlink "$_[0]{work}/only_writer" }

sub set_only_writer
{
	my ($self, $name) = @_;

	unlink "$self->{work}/only_writer";
	!$name or symlink($name, "$self->{work}/only_writer") or die "only_writer: $!\n";
}

# Wait until all nodes are active, vote, show their tables and know a leader.
sub settle
{
	my ($self) = @_;

	$self->retry('the group has not recovered', sub {
		$_->session(10)->value(<<"SQL") eq 't' or die 'see node ' . $_->name . "\n" foreach $self->clusters;
SELECT count(*) = $self->{nodes} AND bool_or(leader) AND bool_or(self) AND replp2p.is_ready()
	AND NOT EXISTS (SELECT FROM replp2p.health() WHERE check_name = 'leader' AND status <> 'OK' AND heard IS NULL)
FROM replp2p.stat_members WHERE voter AND state = 'active'
SQL
		return $self->leader;
	});
}

sub sync
{
	my ($self, $seconds) = @_;
	$self->retry('the nodes have not caught up', sub { $self->SUPER::sync($seconds < 10 ? $seconds : 10); 1 }, $seconds);
}

# Count in the servers' logs what the faults have caused.
sub summary
{
	my ($self) = @_;
	my ($tenures, $void) = (0, 0);

	foreach my $cluster ($self->clusters)
	{
		my $was_void = 0;

		open my $file, '<', $cluster->{log} or next;
		while (my $line = <$file>)
		{
			$tenures++ if $line =~ /this node leads its group/;
			$was_void = 0 if $line =~ /this node follows the leader/;
			$void++ if $line =~ /commits that its group has not chosen/ && !$was_void++;
		}
	}
	return "$tenures times a node began to lead, $void times a former leader had void commits";
}

1;
