# Bench::Objects: how the cost of operations grows with the number of tables.
#
# A database has N tables, each with a serial key and a foreign key, and a table with N partitions.
# Each table and partition has one row. The steps take it through the life of a group, for two
# values of N. A step ends when all nodes have done their part. A plain server takes the steps that
# it has, too.
package Bench::Objects;

use strict;
use warnings;

use List::Util qw(pairs);

use Bench::Cluster;
use Bench::Load;
use Bench::Usage;

# A join and a change of the partitioned table lock thousands of objects in one transaction.
my $CONF = "max_locks_per_transaction = 2048\nfsync = off\nreplp2p.join_workers = 2\n";

my $ADD_COLUMN = 'ALTER TABLE parted ADD note int DEFAULT 0';
my $CHANGE_TYPE = 'ALTER TABLE parted ALTER n TYPE bigint';

my @PLAIN_STEPS = (
	'dump and restore' => sub { $_[0]{b}->schema_from($_[0]{a}) },
	'plain ADD COLUMN' => sub { $_[0]{a}->sql($ADD_COLUMN) },
	'plain type change' => sub { $_[0]{a}->sql($CHANGE_TYPE) });

# Steps without a name prepare the next one.
my @STEPS = (
	init => sub { program($_[0]{a}, qw(init --name a)) },
	join => sub { node_add($_[0], 'b') },
	'ADD COLUMN' => sub { everywhere($_[0], $ADD_COLUMN) },
	'type change' => sub { everywhere($_[0], $CHANGE_TYPE) },
	'verify()' => sub { $_[0]{a}->sql('SELECT count(*) FROM replp2p.verify()') == 0 or die "the nodes differ\n" },
	'health()' => sub { $_[0]{a}->connect->query('SELECT * FROM replp2p.health()') },
	'' => sub { node_add($_[0], 'c') },
	'set_leader()' => \&leader_set,
	failover => \&failover,
	rewind => \&rewind,
	upgrade => sub { program($_[0]{a}, 'upgrade', $_, '--yes') foreach qw(prepare finish) },
	'' => \&leader_off,
	uninstall => sub { program($_[0]{a}, qw(uninstall --all --yes)) });

our @NAMES = grep { $_ ne '' } map { $_->[0] } pairs @PLAIN_STEPS, @STEPS;

sub fill
{
	my ($cluster, $count) = @_;

	$cluster->sql('CREATE TABLE marker (id bigint PRIMARY KEY)');
	$cluster->sql('CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY LIST (id)');
	foreach my $n (1 .. $count)
	{
		my $parent = int($n / 2) || 1;
		$cluster->sql(<<"SQL");
CREATE TABLE t$n (id serial PRIMARY KEY, parent int REFERENCES t$parent);
INSERT INTO t$n (parent) VALUES (1);
CREATE TABLE p$n PARTITION OF parted FOR VALUES IN ($n)
SQL
	}
	$cluster->sql("INSERT INTO parted SELECT i, i FROM generate_series(1, $count) i");
	$cluster->sql('ANALYZE');
	$cluster->{session} = $cluster->connect;    # the caches of the former one would count as memory
}

# Run a command of the program replp2p on a node.
sub program
{
	my ($cluster, @arguments) = @_;
	$cluster->run("$cluster->{bin}/replp2p", @arguments, '-d', $cluster->dsn('bench'));
}

sub node_add
{
	my ($nodes, $name) = @_;

	program($nodes->{$name}, 'add', '--name', $name, '--via', $nodes->{a}->dsn('bench'));
	push @{ $nodes->{joined} }, $nodes->{$name};
	everywhere($nodes);
}

# Run a statement on the first node, if there is one. Then wait until the others have caught up.
sub everywhere
{
	my ($nodes, $sql) = @_;

	$nodes->{a}->connect->query($sql) if defined $sql;
	Bench::Load::arrived(Bench::Load::mark($nodes->{a}), undef, @{ $nodes->{joined} });
}

sub await
{
	my ($what, $is_done) = @_;
	my $end = Bench::Cluster::now() + $Bench::Cluster::LIMIT;

	until (eval { $is_done->() })
	{
		die "$what: not within $Bench::Cluster::LIMIT s\n" if Bench::Cluster::now() > $end;
		Time::HiRes::sleep(0.2);
	}
}

# A change of the leader ends sessions, so these looks connect again after an error.
sub holds
{
	my ($cluster, $sql) = @_;
	return (eval { $cluster->sql($sql) } // ($cluster->{session} = $cluster->connect)->value($sql)) eq 't';
}

sub leader_set
{
	my ($nodes) = @_;

	$nodes->{$_}->standbys_set('replp2p', 1) foreach qw(a b c);
	$nodes->{a}->sql("SELECT replp2p.set_leader('a')");
	await('three voters', sub { holds($nodes->{$_}, 'SELECT count(*) = 3 FROM replp2p.stat_members WHERE voter') })
		foreach qw(a b c);
	everywhere($nodes);
}

sub leader_off
{
	my ($nodes) = @_;

	program($nodes->{a}, qw(leader --off));
	foreach my $node (@$nodes{qw(a b c)})
	{
		$node->{session} = $node->connect;
		$node->standbys_set('', 0);
	}
}

# The leader fails with a schema change that no other node has. The step ends with the next write.
sub failover
{
	my ($nodes) = @_;
	my $old = $nodes->{a};
	my $client = $old->connect;
	my $capture = $old->sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p capture'");

	$client->query('BEGIN; CREATE TABLE void (id int PRIMARY KEY)');
	kill 'STOP', $capture;
	$client->start('COMMIT');
	$old->poll("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'", 'the commit');
	Bench::Usage::keep($old);
	kill 'QUIT', $old->{postmaster}, $capture;
	kill 'CONT', $capture;
	await('the crash', sub { !-e "$old->{data}/postmaster.pid" });
	await('a write', sub { grep { holds($_, 'SELECT replp2p.is_ready(writes => true)') && Bench::Load::mark($_) } @$nodes{qw(b c)} });
}

# The former leader comes back, and takes its schema change back.
sub rewind
{
	my ($nodes) = @_;

	$nodes->{a}->start;
	await('the rewind', sub { holds($nodes->{a}, "SELECT to_regclass('void') IS NULL AND replp2p.is_ready()") });
}

# Take steps on new clusters. Return {step => [seconds, MB]}.
sub steps_take
{
	my ($make, $count, $names, @steps) = @_;
	my %nodes = map { $_ => $make->($_) } @$names;
	my @clusters = @nodes{@$names};
	my %used;

	$_->start foreach @clusters;
	fill($nodes{a}, $count);
	foreach my $step (pairs @steps)
	{
		my ($name, $work) = @$step;
		$used{$name} = [ Bench::Usage::of(sub { $work->(\%nodes) }, @clusters) ];
		printf STDERR "        %d, %s: %.2f s, %.0f MB\n", $count, $name, @{ $used{$name} } if $name ne '';
	}
	$_->remove foreach @clusters;
	return %used;
}

sub measure
{
	my ($group, $size, $found) = @_;
	my ($system, $make) = @$group{qw(system make)};
	my ($few, $many) = @{ $size->{objects} };
	# the program writes a password file
	my @options = (conf => $CONF, buffers_mb => 256, environment => { PGPASSFILE => "$group->{work}/pgpass" });
	my %used;

	local $ENV{XDG_CACHE_HOME} = $group->{work};
	foreach my $count ($few, $many)
	{
		$used{$count} = {
			steps_take(sub { $make->($system, $_[0], @options, preload => '') }, $count, [qw(a b)], @PLAIN_STEPS),
			steps_take(sub { $make->($system, $_[0], @options) }, $count, [qw(a b c)], @STEPS) };
	}
	foreach my $name (@NAMES)
	{
		foreach my $kind ([ 0, 'cpu', 's' ], [ 1, 'memory', 'MB' ])
		{
			my ($i, $what, $unit) = @$kind;

			$found->("objects, $name, $what", $_, $unit, $used{$_}{$name}[$i]) foreach $few, $many;
			$found->("objects, $name, $what", 'growth', 'x', $used{$many}{$name}[$i] / $used{$few}{$name}[$i]);
		}
	}
}

1;
