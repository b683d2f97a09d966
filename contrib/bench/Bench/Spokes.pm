# Bench::Spokes: two hubs and 48 spokes, of which 17 are switched off for a while.
#
# Throughout, the nodes that run take turns to write one row a second. With the 17 off, the group gets a
# further spoke, a spoke changes the schema, and the first hub is lost. Then the 17 return, and at last the
# hub. Nothing is repaired by hand. The measure fails unless all nodes end with all rows.
package Bench::Spokes;

use strict;
use warnings;

use List::Util qw(max sum0 uniq);
use Time::HiRes ();

use Bench::Large;
use Bench::Watch;

*now = \&Bench::Cluster::now;

our $NODES = 50;
my $OFF = 17;
my $SETTLE_S = 15;    # until the newest member acknowledges, and its findings are gone
my $WATCH_S = 30;
my $CONF = "max_replication_slots = 70\nmax_connections = 320\nmax_wal_size = 64MB\n";

# Return a group of one hub. make: a function that makes a cluster.
sub group
{
	my ($system, $make) = @_;
	my $group = Bench::Large::group($system, sub { $make->(@_, conf => $CONF) });

	$group->{origin}->sql('CREATE TABLE sale (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, node text)');
	return $group;
}

sub running { return grep { $_->{session} } @{ $_[0]{clusters} } }

# Write the rows that are due.
sub write_due
{
	my ($group) = @_;
	my @writers = grep { $_->{writes} } running($group);

	return if now() < ($group->{due} // 0);
	my $writer = $writers[ ++$group->{rows} % @writers ];
	$writer->sql("INSERT INTO sale (node) VALUES ('$writer->{name}')");
	$group->{due} = now() + 1;
}

# Go on writing until a function returns true. Return how many seconds that has taken.
sub until_true
{
	my ($group, $what, $is_true) = @_;
	my $begun = now();

	until ($is_true->())
	{
		die "$what: not within $Bench::Cluster::LIMIT s\n" if now() - $begun > $Bench::Cluster::LIMIT;
		write_due($group);
		Time::HiRes::sleep(0.05);
	}
	return now() - $begun;
}

sub pass
{
	my ($group, $seconds) = @_;
	my $end = now() + $seconds;

	until_true($group, 'time', sub { now() >= $end });
}

# Go on writing until a query is true on all nodes that run.
sub everywhere
{
	my ($group, $what, $sql) = @_;
	my @left = running($group);

	return until_true($group, $what, sub { shift @left while @left && $left[0]->sql($sql) eq 't'; !@left });
}

sub spoke_add
{
	my ($group, $sponsor) = @_;
	my $spoke = Bench::Large::cluster_add($group);

	$group->{system}->prepare($spoke);
	$spoke->sql(sprintf("SELECT replp2p.join_group('%s', '%s hubs=n0,n1', '%s')", $spoke->name, $spoke->dsn,
		$sponsor->sql('SELECT replp2p.create_invite()')));
	until_true($group, 'a join', sub { $spoke->sql('SELECT replp2p.is_ready()') eq 't' });
	$spoke->{writes} = 1;
}

# Return after how many seconds a row of the last spoke is on all nodes that run.
sub row_spreads
{
	my ($group) = @_;
	my $id = (running($group))[-1]->sql("INSERT INTO sale (node) VALUES ('probe') RETURNING id");

	$group->{rows}++;
	return everywhere($group, 'a row', "SELECT count(*) = 1 FROM sale WHERE id = $id");
}

sub traffic
{
	my ($group, $found, $title) = @_;
	my @clusters = running($group);

	pass($group, $SETTLE_S);
	my $watch = Bench::Watch->new($group->{system}, @clusters);
	my $begun = now();
	pass($group, $WATCH_S);
	$watch->look;
	my $seconds = now() - $begun;
	my ($hub, undef, @spokes) = map { $_ / $seconds } Bench::Large::received($watch, @clusters);
	my ($hub_cpu, undef, @spoke_cpu) = map { sum0(values %{ $watch->cpu($_->name) }) / $seconds } @clusters;

	$found->("$title, received", 'hub', 'bytes/s', $hub);
	$found->("$title, received", 'spoke, mean', 'bytes/s', sum0(@spokes) / @spokes);
	$found->("$title, received", 'spoke, most', 'bytes/s', max(@spokes));
	$found->("$title, cpu", 'hub', 'us/s', $hub_cpu);
	$found->("$title, cpu", 'spoke, mean', 'us/s', sum0(@spoke_cpu) / @spoke_cpu);
}

# Die unless all nodes that run have the same rows, and as many as were written.
sub equal_required
{
	my ($group) = @_;

	local $group->{due} = 9**9;
	everywhere($group, 'all rows', "SELECT count(*) = $group->{rows} FROM sale");
	my @digests = uniq map { $_->sql('SELECT md5(string_agg(s::text, $$ $$ ORDER BY id)) FROM sale s') } running($group);
	die "the nodes differ\n" if @digests > 1;
}

sub timed
{
	my $begun = now();

	$_[0]->();
	return now() - $begun;
}

sub measure
{
	my ($group, undef, $found) = @_;
	my $first = $group->{origin};
	my $second = Bench::Large::cluster_add($group);
	my $clusters = $group->{clusters};
	my $took = sub { $found->('spokes, 17 off', $_[0], 's', $_[1]) };

	$group->{system}->add_peer($first, $second);
	$_->{writes} = 1 foreach $first, $second;
	spoke_add($group, $clusters->[ @$clusters % 2 ]) while @$clusters < $NODES;
	traffic($group, $found, 'spokes, one row a second');
	$found->('spokes, findings on a hub', '', 'count', $first->sql(q{SELECT count(*) FROM replp2p.health() WHERE status <> 'OK'}));
	$found->('spokes, wait_for_replication()', 'on a spoke', 's', timed(sub {
		$group->{rows}++;
		$clusters->[-1]->sql($_) foreach "INSERT INTO sale (node) VALUES ('waits')", "SELECT replp2p.wait_for_replication(timeout => '1 minute')";
	}));

	my @off = @$clusters[ 2 .. $OFF + 1 ];
	$_->stop('immediate') foreach @off;
	traffic($group, $found, 'spokes, 17 off');
	$took->('a spoke joins', timed(sub { spoke_add($group, $second) }));
	$took->('a spoke adds a column', timed(sub { $clusters->[-2]->sql('ALTER TABLE sale ADD price int DEFAULT 7') }));
	$took->('all have the column', everywhere($group, 'the column', q{SELECT count(*) = 1 FROM pg_attribute WHERE attname = 'price'}));
	$took->('a row reaches all', row_spreads($group));
	$first->stop('immediate');
	$took->('the same after the loss of a hub', row_spreads($group));

	$took->('the 17 return, and have all rows', timed(sub { $_->start foreach @off; row_spreads($group) }));
	pass($group, $SETTLE_S);
	$first->start;
	equal_required($group);
	$found->('spokes, equal nodes at the end', '', 'count', scalar running($group));
}

1;
