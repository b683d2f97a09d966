# measure.pl --work DIR --bin DIR [options of run]: the conductor of the bench.
#
# A group is the clusters of one system with a number of receivers. It is made, measured and
# removed in one turn, so only one system's clusters run at a time and a failure is over with its
# turn. Turns of a round go over the numbers of receivers, and for each over the systems, so that
# what is compared is neighbours; every second round goes the other way. What is found goes to the
# CSV at once. A measure that fails, or takes longer than the limit, is reported and ends its turn.
use strict;
use warnings;

use File::Basename qw(dirname);
use Getopt::Long;
use List::Util qw(max min);

use lib dirname(__FILE__), dirname(__FILE__) . '/../torture';

use Bench::Beside;
use Bench::Bytes;
use Bench::Cloud;
use Bench::Cluster;
use Bench::Differences;
use Bench::Distant;
use Bench::FeedCosts;
use Bench::Feeds;
use Bench::Flow;
use Bench::HotRows;
use Bench::KeepUp;
use Bench::Large;
use Bench::Locks;
use Bench::Measures;
use Bench::Objects;
use Bench::Placement;
use Bench::Plot;
use Bench::Profile;
use Bench::RealSchema;
use Bench::Report;
use Bench::Schema;
use Bench::Spokes;
use Bench::System;
use Torture::Links;
use Torture::Wan;

# [name, whether only with the first number of receivers, function]
my @MEASURES = (
	[ idle => 0, \&Bench::Measures::idle ],
	[ one_row => 0, \&Bench::Measures::one_row ],
	[ foreground => 0, \&Bench::Measures::foreground ],
	[ bulk => 0, \&Bench::Measures::bulk ],
	[ drain => 1, \&Bench::Measures::drains ],
	[ latency => 1, \&Bench::Measures::latency ],
	[ memory => 0, \&Bench::Measures::memory ]);
my @ALL = ((map { $_->[0] } @MEASURES), @Bench::KeepUp::NAMES, @Bench::Bytes::NAMES, 'far', 'synchronous', 'synchronous_far', 'quorum',
	'join', 'donors', 'multi', 'same_rows', 'differences', 'restored', 'further_node', 'placement', 'schema', 'schema_far', 'flow',
	'large', 'real_schema', 'objects', 'hot_rows', 'beside_deletes', 'beside_bulk', 'distant', 'locks', 'spokes', 'feeds',
	'feed_refresh', 'feed_tables', 'cloud');

my @arguments = @ARGV;
my %option = (
	systems => 'native,pglogical,replp2p', peers => '1,2,4,8', measures => join(',', @ALL));
GetOptions(\%option, 'work=s', 'bin=s', 'old-bin=s', 'systems=s', 'peers=s', 'measures=s', 'rounds=i',
	'limit=i', 'join-mb=i', 'objects=s', 'quick', 'packages=i', 'profile') && !@ARGV
	or die "see contrib/bench/run\n";

my %size = %{ $Bench::Measures::SIZE{ $option{quick} ? 'quick' : 'whole' } };
my $rounds = $option{rounds} // ($option{quick} ? 1 : 3);
my %wanted = map { $_ => 1 } split /,/, $option{measures};
my @peers = split /,/, $option{peers};
$size{join_mb} = $option{'join-mb'} if $option{'join-mb'};
$size{objects} = [ split /,/, $option{objects} ] if $option{objects};
$Bench::Cluster::LIMIT = $option{limit} // ($option{quick} ? 60 : 600);

foreach my $name (keys %wanted)
{
	die "there is no measure $name: @ALL\n" unless grep { $_ eq $name } @ALL;
}
die "--objects: give two numbers, such as 1000,4000\n" if "@{ $size{objects} }" !~ /^[1-9]\d* [1-9]\d*$/;
die "--peers: a number of receivers is 1 to 16\n" if !@peers || grep { !/^\d+$/ || $_ < 1 || $_ > 16 } @peers;

($Bench::System::BIN, $Bench::System::OLD_BIN) = @option{ 'bin', 'old-bin' };
my @systems = map { Bench::System->load($_) } split /,/, $option{systems};
if ($option{packages})
{
	print "$_\n" foreach map { $_->packages($option{packages}) } @systems;
	print "sysbench\n" if $wanted{hot_rows} && !$option{profile};
	exit 0;
}

my @on_network = grep { $wanted{$_} } qw(distant locks cloud);
if (@on_network && !$option{profile} && (my $why = Torture::Wan::enter($option{work}, @arguments)))
{
	print STDERR "the measure $_ is left out: $why\n" foreach @on_network;
	delete @wanted{@on_network};
}

$| = 1;
$SIG{INT} = $SIG{TERM} = $SIG{HUP} = sub { exit 130 };

open my $file, '>', "$option{work}/conductor" or die "conductor: $!\n";
print $file "$$\n";
close $file or die "conductor: $!\n";

my $report = Bench::Report->new("$option{work}/result.csv");
my $none = Bench::System->load('none');
my $begun = Bench::Cluster::now();

#
# Groups.
#

# 512 MB for all, unless that takes more than a quarter of the machine: then less for receivers.
sub buffers_mb
{
	my ($receivers) = @_;
	my $quarter = Bench::Watch::proc_kb('/proc/meminfo', 'MemTotal') / 1024 / 4;
	return 512 if (1 + $receivers) * 512 <= $quarter;
	return max(64, int(($quarter - 512) / $receivers / 32) * 32);
}

# Return the path of a library of the bench, which is built at its first use.
sub library
{
	my ($name) = @_;
	my ($here, $path) = (dirname(__FILE__), "$option{work}/$name.so");

	return $path if -e $path;
	chomp(my $major = `'$here/../dev/pg-major'`);
	my $pg_config = $ENV{PG_CONFIG} || "/usr/lib/postgresql/$major/bin/pg_config";
	chomp(my $headers = `'$pg_config' --includedir-server`);
	system('gcc', '-O2', '-shared', '-fPIC', "-I$headers", '-o', $path, "$here/$name.c", '-ldl') == 0
		or die "gcc failed\n";
	return $path;
}

sub cluster_make
{
	my ($system, $name, %more) = @_;
	my $preload = join ',', $system->preload || (), library('ended_workers');
	return Bench::Cluster->make(name => $name, work => $option{work}, bin => $system->bin,
		folder => join('-', 'data', $system->name, $name), preload => $preload, conf => $system->conf,
		buffers_mb => 512, %more);
}

# more: options of all clusters
sub group_make
{
	my ($system, $count, %more) = @_;
	my $group = { system => $system, count => $count, work => $option{work}, bin => $option{bin} };
	my @names = ('a' .. 'z')[ 0 .. $count ];

	foreach my $name (@names)
	{
		my $buffers = $name eq 'a' ? 512 : buffers_mb($count);
		push @{ $group->{clusters} }, cluster_make($system, $name, buffers_mb => $buffers, %more);
		$group->{clusters}[-1]->start;
	}
	($group->{origin}, @{ $group->{receivers} }) = @{ $group->{clusters} };
	return $group;
}

# One origin, and receivers that follow it.
sub group_one_way
{
	my ($system, $count) = @_;
	return group_follow(group_make($system, $count));
}

# Have the receivers of a group follow its origin. create makes tables instead of pgbench's: it is
# SQL, or a function of the group.
sub group_follow
{
	my ($group, $create) = @_;
	my $system = $group->{system};
	my ($origin, @receivers) = ($group->{origin}, @{ $group->{receivers} });

	$origin->{session}->query($Bench::Cluster::TABLES);
	if ($create)
	{
		ref $create ? $create->($group) : $origin->{session}->query($create);
		$origin->sql('VACUUM (FREEZE, ANALYZE)');
	}
	else
	{
		$origin->pgbench_tables('dtgvp', $Bench::Load::SCALE);
	}
	$system->set_up($origin);
	$system->add_peer($origin, $_, @receivers) foreach @receivers;
	Bench::Load::caught_up($group);
	return $group;
}

# One origin and one receiver, for a load of Bench::KeepUp or Bench::Bytes. A leader needs two.
# A load with two writers has a third cluster, too.
sub group_for_load
{
	my ($system, $load) = @_;
	my %slow = (buffers_mb => 8, conf => $system->conf . "fsync = off\n",
		environment => { LD_PRELOAD => library('slow_disk'), SLOW_DISK => 'slow_disk' });
	my $group = group_make($system, $load->{leads} || $load->{writers} ? 2 : 1, $load->{slow} ? %slow : ());

	return $load->{writers} ? group_two_writers($group, $load->{create}) : group_follow($group, $load->{create});
}

# Of three clusters, have the second follow the two others. create: as for group_follow.
sub group_two_writers
{
	my ($group, $create) = @_;
	my ($origin, $receiver, $writer) = @{ $group->{clusters} };

	$group->{second_writer} = pop @{ $group->{receivers} };
	group_follow($group, $create);
	$group->{system}->add_writer($origin, $writer, $receiver);
	$writer->sql('VACUUM (FREEZE, ANALYZE)');    # as on the origin
	Bench::Load::writers_caught_up($group);
	return $group;
}

# Start the wires between the clusters of a group.
sub links_make
{
	my ($group) = @_;
	return $group->{links} = Torture::Links->new($option{work}, $group->{clusters});
}

# One origin, and a receiver that is so many ms away.
sub group_far
{
	my ($system) = @_;
	my $group = group_make($system, 1);
	my ($origin, $receiver) = @{ $group->{clusters} };
	my $links = links_make($group);

	$origin->{wire_port} = $links->port($receiver->name, $origin->name);
	$receiver->{wire_port} = $links->port($origin->name, $receiver->name);
	group_follow($group);
	$links->delay($Bench::Measures::FAR_MS, $links->pairs);
	return $group;
}

# Three nodes that all write; each numbers its rows in a range of its own.
sub group_mesh
{
	my ($system) = @_;
	my $group = group_make($system, 2);
	my $i = 0;

	$_->{session}->query($Bench::Cluster::TABLES) foreach @{ $group->{clusters} };
	$system->mesh(@{ $group->{clusters} });
	$_->sql(sprintf('ALTER SEQUENCE item_id RESTART WITH %d', 1 + 1e12 * $i++)) foreach @{ $group->{clusters} };
	foreach my $from (@{ $group->{clusters} })
	{
		Bench::Load::arrived(Bench::Load::mark($from), undef, grep { $_ != $from } @{ $group->{clusters} });
	}
	return $group;
}

# The WAL of several copies of much data would need more room than the copies.
sub wal_limit
{
	foreach my $cluster (@_)
	{
		$cluster->sql("ALTER SYSTEM SET max_wal_size = '1GB'");
		$cluster->sql('SELECT pg_reload_conf()');
	}
}

# One node with much data, and two empty clusters.
sub group_begun
{
	my ($system) = @_;
	my $group = group_make($system, 2);

	wal_limit(@{ $group->{clusters} });
	$group->{origin}{session}->query($Bench::Cluster::TABLES);
	Bench::Differences::fill($group->{origin}, $size{join_mb});
	$system->set_up($group->{origin});
	return $group;
}

# Three nodes with much data.
sub group_full
{
	my ($system) = @_;
	my $group = group_begun($system);

	foreach my $receiver (@{ $group->{receivers} })
	{
		$system->add_peer($group->{origin}, $receiver);
		$receiver->sql('ANALYZE');    # there is no autovacuum that does it
	}
	return $group;
}

# Four nodes with much data, and a spare cluster.
sub group_of_four
{
	my ($system) = @_;
	my $group = group_make($system, 4);

	wal_limit(@{ $group->{clusters} });
	$group->{spare} = pop @{ $group->{clusters} };
	pop @{ $group->{receivers} };
	Bench::Placement::fill($group->{origin}, $size{join_mb});
	$system->set_up($group->{origin});
	$system->add_peer($group->{origin}, $_) foreach @{ $group->{receivers} };
	return $group;
}

# Add a plain server to a group.
sub group_and_plain
{
	my ($group) = @_;
	my $system = $group->{system};

	$group->{plain} = cluster_make($system, 'plain', preload => $none->preload, conf => $none->conf);
	$group->{plain}->start;
	return $group;
}

# A cluster that is full and stopped.
sub fill
{
	my $cluster = cluster_make($none, 'filled');

	progress("filling a cluster with $size{join_mb} MB");
	$cluster->start;
	$cluster->{session}->query($Bench::Cluster::TABLES);
	Bench::Measures::join_data($cluster, $size{join_mb});
	$cluster->stop('fast');
	# gigabytes of WAL that nobody needs would be copied each time
	$cluster->run("$option{bin}/pg_resetwal", $cluster->{data});
	return $cluster;
}

# The origin of a join: a copy of a cluster with the data, which is made once.
my $filled;
sub group_join
{
	my ($system) = @_;
	$filled //= eval { fill() } // (group_remove($none), die $@);
	my $origin = cluster_make($system, 'a', from => $filled->{data});
	my $joiner = cluster_make($system, 'b');
	my $group = { system => $system, count => 1, work => $option{work}, bin => $option{bin},
		clusters => [ $origin, $joiner ], origin => $origin, receivers => [$joiner], joiner => $joiner };

	$_->start foreach $origin, $joiner;
	$system->set_up($origin);
	$origin->sql('CHECKPOINT');
	return $group;
}

# Two members with data, and a cluster that has a slow line to each.
sub group_slow_lines
{
	my ($system) = @_;
	my $group = group_make($system, 2);
	my ($origin, $member, $joiner) = @{ $group->{clusters} };
	my $links = links_make($group);

	$_->{wire_port} = $links->port($joiner->name, $_->name) foreach $origin, $member;
	$origin->{session}->query($Bench::Cluster::TABLES);
	Bench::Measures::join_data($origin, $size{join_mb} < 256 ? $size{join_mb} : 256);
	$system->set_up($origin);
	$system->add_peer($origin, $member);
	$links->rate($_->name, $joiner->name, $Bench::Measures::SLOW_LINE_MB * 1024) foreach $origin, $member;
	$group->{joiner} = $joiner;
	return $group;
}

# So many receivers follow an origin on the emulated network. create: as for group_follow.
sub group_distant
{
	my ($system, $count, $create, %more) = @_;
	return group_follow(group_make($system, $count, is_distant => 1, %more), $create // 'SELECT');
}

# The same, with disks on which a flush can be slow.
sub group_in_cloud
{
	my ($system, $count) = @_;
	return group_distant($system, $count, \&Bench::Cloud::create, conf => $system->conf . $Bench::Cloud::CONF,
		environment => { LD_PRELOAD => library('slow_flush'), SLOW_FLUSH => 'slow_disk' });
}

# An origin, and a cluster for the databases of all shops.
sub group_for_shops
{
	my ($system) = @_;
	my $group = group_make($system, 1);
	my $shops = $group->{receivers}[0];

	$shops->sql("ALTER SYSTEM SET $_") foreach Bench::Feeds::settings($system);
	$shops->stop('fast');
	$shops->start;
	return $group;
}

sub group_remove
{
	my ($system) = @_;
	foreach my $data (glob("$option{work}/data-" . $system->name . '-*/'))
	{
		$data =~ s{/$}{};
		my $cluster = $Bench::Cluster::running{$data};
		eval { $cluster->stop('immediate') } if $cluster;
		system('rm', '-rf', $data, "$data.log");
	}
}

#
# Turns.
#

sub progress
{
	my ($text) = @_;
	my $seconds = Bench::Cluster::now() - $begun;
	print STDERR sprintf("%3d:%02d  %s\n", int($seconds / 60), $seconds % 60, $text);
}

# Make a group, take measures, each [name, function], and remove it.
sub turn
{
	my ($system, $count, $round, $make, @measures) = @_;
	my $title = sprintf('round %d of %d: %s, %d receivers', $round, $rounds, $system->name, $count);
	my $name = 'setting up';

	my $group = eval { $make->($system, $count) };
	foreach my $measure ($group ? @measures : ())
	{
		$name = $measure->[0];
		progress("$title: $name");
		eval
		{
			$_->sql('CHECKPOINT') foreach @{ $group->{clusters} };
			$measure->[1]->($group, \%size,
				sub { $report->add(@_[ 0 .. 2 ], $system->name, $count, $round, $_[3]) });
			1;
		} or last;
	}
	failed($system, $count, $round, $name, $@) if $@;
	group_remove($system);
	$group->{links}->stop if $group && $group->{links};
}

sub failed
{
	my ($system, $count, $round, $name, $error) = @_;
	chomp $error;
	$report->failed($name, $system->name, $count, $round, $error);
	progress("failed: $error");
	foreach my $cluster (values %Bench::Cluster::running)
	{
		print STDERR "       $cluster->{name}: $_" foreach $cluster->complaints;
	}
}

sub distant_turns
{
	my ($system, $round) = @_;
	my $turn = sub { my ($count, $make, $measure) = @_; turn($system, $count, $round, $make, [ distant => $measure ]) };

	$turn->(1, sub { group_distant(@_, 'CREATE TABLE noise (id int PRIMARY KEY, v bytea)') }, \&Bench::Distant::backlog) if $system->ways;
	$turn->(2, \&group_distant, \&Bench::Distant::commits) if $system->can('quorum_set');
	return if !$system->can('finds_differences');
	$turn->(2, sub { group_distant(@_, $Bench::Distant::SMALL_TABLES) }, \&Bench::Distant::verify);
	$turn->(2, sub { group_make(@_, is_distant => 1) }, \&Bench::Distant::join_tables);
	$turn->($Bench::Distant::NODES_FOR_ROLES - 1, sub { group_distant(@_, undef, buffers_mb => 16) }, \&Bench::Distant::roles);
}

sub round_run
{
	my ($round) = @_;
	my @order = $round % 2 ? @systems : reverse @systems;
	my @foreground = grep { $_->[0] eq 'foreground' } @MEASURES;

	turn($none, 0, $round, \&group_one_way, map { [ $_->[0], $_->[2] ] } @foreground) if $wanted{foreground};
	foreach my $count (@peers)
	{
		my @now = grep { $wanted{ $_->[0] } && (!$_->[1] || $count == $peers[0]) } @MEASURES;
		next if !@now;
		turn($_, $count, $round, \&group_one_way, map { [ $_->[0], $_->[2] ] } @now) foreach @order;
	}
	foreach my $name (grep { $wanted{$_} } @Bench::KeepUp::NAMES)
	{
		my $load = $Bench::KeepUp::LOAD{$name};
		turn($_, 1, $round, sub { group_for_load($_[0], $load) }, [ $name => sub { Bench::KeepUp::measure(@_[ 0, 2 ], $load) } ])
			foreach grep { $_->ways && (!$load->{writers} || $_->can('add_writer')) } @order;
	}
	foreach my $load ($wanted{hot_rows} ? @Bench::HotRows::LOADS : ())
	{
		turn($_, 1, $round, sub { group_for_load($_[0], $load) }, [ hot_rows => sub { Bench::KeepUp::measure(@_[ 0, 2 ], $load) } ])
			foreach grep { $_->ways } @order;
	}
	foreach my $system ($wanted{beside_deletes} ? grep { $_->ways && $_->receivers_write } @order : ())
	{
		turn($system, 1, $round, sub { group_for_load($_[0], { create => $Bench::Beside::CREATE }) },
			[ beside_deletes => \&Bench::Beside::deletes ]);
	}
	foreach my $system ($wanted{beside_bulk} ? grep { $_->can('add_writer') } @order : ())
	{
		turn($system, 1, $round, sub { group_for_load($_[0], { writers => 2, create => sub { } }) },
			[ beside_bulk => \&Bench::Beside::bulk ]);
	}
	foreach my $name (grep { $wanted{$_} } @Bench::Bytes::NAMES)
	{
		my $load = $Bench::Bytes::LOAD{$name};
		turn($_, 1, $round, sub { group_for_load($_[0], $load) }, [ $name => sub { Bench::Bytes::measure(@_[ 0, 2 ], $load) } ])
			foreach grep { $_->ways } @order;
	}
	foreach my $system ($wanted{real_schema} ? grep { $_->can('merges_columns') } @order : ())
	{
		turn($system, 1, $round, sub { group_for_load($_[0], { create => $Bench::RealSchema::CREATE }) },
			[ real_schema => \&Bench::RealSchema::measure ]);
	}
	foreach my $system ($wanted{far} ? @order : ())
	{
		turn($system, 1, $round, \&group_far, [ far => \&Bench::Measures::far ]);
	}
	distant_turns($_, $round) foreach $wanted{distant} ? @order : ();
	foreach my $system ($wanted{locks} ? grep { $_->receivers_write } @order : ())
	{
		turn($system, 2, $round, sub { group_distant(@_, Bench::Locks::create()) }, [ locks => \&Bench::Locks::measure ]);
	}
	foreach my $system (grep { $_->can('synchronous') } @order)
	{
		turn($system, 1, $round, \&group_one_way, [ synchronous => \&Bench::Measures::synchronous ]) if $wanted{synchronous};
		turn($system, 1, $round, \&group_far, [ synchronous_far => \&Bench::Measures::synchronous ]) if $wanted{synchronous_far};
	}
	foreach my $system (grep { $_->can('quorum_set') } @order)
	{
		turn($system, 2, $round, \&group_one_way, [ quorum => \&Bench::Measures::quorum ]) if $wanted{quorum};
		turn($system, 2, $round, \&group_in_cloud, [ cloud => \&Bench::Cloud::measure ]) if $wanted{cloud};
	}
	foreach my $system ($wanted{join} ? @order : ())
	{
		turn($system, 1, $round, \&group_join, [ join => \&Bench::Measures::join_time ]);
	}
	foreach my $system ($wanted{donors} ? grep { $_->can('donors_set') } @order : ())
	{
		foreach my $donors (1, 2)
		{
			turn($system, 2, $round, \&group_slow_lines, [ donors => sub { Bench::Measures::join_donors(@_, $donors) } ]);
		}
	}
	foreach my $system ($wanted{differences} ? grep { $_->can('finds_differences') } @order : ())
	{
		turn($system, 2, $round, \&group_full, [ differences => \&Bench::Differences::measure ]);
	}
	foreach my $system ($wanted{further_node} ? grep { $_->can('finds_differences') } @order : ())
	{
		turn($system, 2, $round, \&group_begun, [ further_node => \&Bench::Differences::further_node ]);
	}
	foreach my $system ($wanted{restored} ? grep { $_->can('finds_differences') } @order : ())
	{
		turn($system, 2, $round, \&group_full, [ restored => \&Bench::Differences::come_back ]);
	}
	foreach my $system ($wanted{placement} ? grep { $_->can('places_tables') } @order : ())
	{
		turn($system, 3, $round, \&group_of_four, [ placement => \&Bench::Placement::measure ]);
	}
	foreach my $system (grep { $_->can('changes_schemas') } @order)
	{
		turn($system, 1, $round, sub { group_and_plain(group_one_way(@_)) }, [ schema => \&Bench::Schema::measure ]) if $wanted{schema};
		turn($system, 1, $round, sub { group_and_plain(group_far(@_)) }, [ schema_far => \&Bench::Schema::far ]) if $wanted{schema_far};
	}
	foreach my $system ($wanted{flow} ? grep { $_->name eq 'replp2p' } @order : ())
	{
		turn($system, 1, $round, \&group_one_way, [ flow => \&Bench::Flow::measure ]);
	}
	foreach my $system ($wanted{feeds} ? grep { $_->can('add_shop') } @order : ())
	{
		turn($system, $Bench::Feeds::SHOPS, $round, \&group_for_shops, [ feeds => \&Bench::Feeds::measure ]);
	}
	foreach my $system (grep { $_->preload eq 'replp2p' } @order)
	{
		turn($system, 2, $round, \&group_make, [ feed_refresh => \&Bench::FeedCosts::refresh ]) if $wanted{feed_refresh};
		foreach my $count ($wanted{feed_tables} ? @{ $size{objects} } : ())
		{
			turn($system, 1, $round, \&group_make, [ feed_tables => sub { Bench::FeedCosts::fill($_[0], $count, $_[2]) } ]);
		}
	}
	foreach my $system ($wanted{large} ? grep { $_->preload eq 'replp2p' } @order : ())
	{
		turn($system, 23, $round, sub { Bench::Large::group($system, \&cluster_make) }, [ large => \&Bench::Large::measure ]);
	}
	foreach my $system ($wanted{spokes} ? grep { $_->name eq 'replp2p' } @order : ())
	{
		turn($system, $Bench::Spokes::NODES - 1, $round, sub { Bench::Spokes::group($system, \&cluster_make) },
			[ spokes => \&Bench::Spokes::measure ]);
	}
	foreach my $system ($wanted{objects} ? grep { $_->preload eq 'replp2p' } @order : ())
	{
		turn($system, 2, $round, sub { +{ system => $system, make => \&cluster_make, work => $option{work}, clusters => [] } },
			[ objects => \&Bench::Objects::measure ]);
	}
	foreach my $system (grep { $_->can('mesh') } @order)
	{
		turn($system, 2, $round, \&group_mesh, [ multi => \&Bench::Measures::multi ]) if $wanted{multi};
		turn($system, 2, $round, \&group_mesh, [ same_rows => \&Bench::Measures::same_rows ]) if $wanted{same_rows};
	}
}

# Leave out a system whose extension the server hasn't.
sub systems_there
{
	foreach my $system (splice @systems)
	{
		chomp(my $share = `'${\$system->bin}/pg_config' --sharedir`);
		my $extension = $system->extension;
		if (!defined $extension || -e "$share/extension/$extension.control")
		{
			push @systems, $system;
			next;
		}
		print STDERR $system->name, " is left out: the server has no extension $extension\n";
	}
	die "no system is left\n" if !@systems;
}

# Whatever happens, no server stays.
END
{
	my $status = $?;
	Bench::Cluster::stop_all();
	$? = $status;
}

systems_there();
if ($option{profile})
{
	Bench::Profile::run($option{work}, $option{quick} ? 5 : 15, \&group_one_way, \@systems);
	exit 0;
}
foreach my $count (@peers)
{
	next if buffers_mb($count) == 512;
	print STDERR sprintf("with %d receivers each has %d MB of shared buffers instead of 512\n", $count,
		buffers_mb($count));
}
foreach my $round (1 .. $rounds)
{
	my $before = Bench::Cluster::now();
	round_run($round);
	my $minutes = (Bench::Cluster::now() - $before) / 60 * ($rounds - $round);
	progress(sprintf('about %.0f minutes to go', $minutes)) if $round < $rounds;
}
$report->print_table(\@systems);
Bench::Plot::write("$option{work}/result.svg", $report, \@systems);
