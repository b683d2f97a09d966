# Bench::Report: every value that was found, in a CSV as it comes, and medians in a table at the end.
package Bench::Report;

use strict;
use warnings;

use List::Util qw(uniq);

use Bench::Locks;
use Bench::Objects;

our @COLUMNS = qw(measure role unit system peers round value);

sub new
{
	my ($class, $path) = @_;
	open my $csv, '>', $path or die "$path: $!\n";
	$csv->autoflush(1);
	print $csv join(',', @COLUMNS), "\n";
	return bless { csv => $csv, values => [], failures => [] }, $class;
}

# Read values that another run has written.
sub read
{
	my ($class, $path) = @_;
	my $self = bless { values => [], failures => [] }, $class;

	open my $csv, '<', $path or die "$path: $!\n";
	my $head = <$csv> // '';
	chomp $head;
	die "$path is not a CSV of the bench\n" if $head ne join(',', @COLUMNS);
	while (my $line = <$csv>)
	{
		chomp $line;
		my @fields = map { s/^"|"$//gr } $line =~ /("[^"]*"|[^,]*)(?:,|$)/g;
		if ($fields[0] eq 'failed')
		{
			push @{ $self->{failures} }, "$fields[1], $fields[3], $fields[4] receivers, round $fields[5]: $fields[6]";
			next;
		}
		push @{ $self->{values} }, [ @fields[ 0 .. 6 ] ];
	}
	return $self;
}

sub add
{
	my ($self, @fields) = @_;
	push @{ $self->{values} }, [@fields];
	$self->write(@fields[ 0 .. 5 ], sprintf('%.4f', $fields[6]));
}

sub write
{
	my ($self, @fields) = @_;
	print { $self->{csv} } join(',', map { /,/ ? "\"$_\"" : $_ } @fields), "\n";
}

sub failed
{
	my ($self, $measure, $system, $peers, $round, $error) = @_;
	push @{ $self->{failures} }, "$measure, $system, $peers receivers, round $round: $error";
	$self->write('failed', $measure, '', $system, $peers, $round, $error =~ tr/,"\n/; /r);
}

# undef where nothing was found
sub median
{
	my ($self, $measure, $role, $system, $peers) = @_;
	my @found = sort { $a <=> $b } map { $_->[6] }
		grep { $_->[0] eq $measure && $_->[1] eq $role && $_->[3] eq $system && $_->[4] == $peers }
		@{ $self->{values} };

	return undef unless @found;
	return ($found[ $#found / 2 ] + $found[ @found / 2 ]) / 2;
}

# In the order of first appearance.
sub systems { return uniq(map { $_->[3] } @{ $_[0]{values} }) }

sub peers
{
	my ($self, $measure) = @_;
	return sort { $a <=> $b } uniq(map { $_->[4] } grep { $_->[0] eq $measure } @{ $self->{values} });
}

sub number
{
	my ($value) = @_;
	return '-' unless defined $value;
	return sprintf('%.*f', abs($value) < 10 ? 2 : abs($value) < 100 ? 1 : 0, $value);
}

# Sections of the table: a letter of the issue that asked for it, a title, and measures.
our @SECTIONS = (
	[ 'Origin: CPU of replication', 'origin cpu', 'origin cpu, bulk', 'latency, origin cpu', 'idle cpu' ],
	[ 'Receiver: CPU', 'receiver cpu', 'receiver cpu, bulk' ],
	[ 'What comes through, and backlogs', 'throughput', 'drain, one row', 'drain, TPC-B', 'drain, one row, received',
		'drain, TPC-B, received', 'drain, one row, receiver cpu', 'drain, TPC-B, receiver cpu',
		'drain, one row, received, receiver cpu', 'drain, TPC-B, received, receiver cpu',
		'drain, one row, until the first', 'drain, TPC-B, until the first',
		'drain, one row, from the first', 'drain, TPC-B, from the first',
		'drain, one row, origin cpu', 'drain, TPC-B, origin cpu', 'bulk visible',
		'bulk, apply before commit' ],
	[ 'Keeping up', map { ($_, "$_, receiver cpu") } 'slow disk', 'eight indexes', 'catch-up, TPC-B', 'wide rows' ],
	[ 'Keeping up with two writers', map { ($_, "$_, receiver cpu") } 'slow disk, two writers', 'catch-up, two writers',
		'catch-up, two paced writers' ],
	[ 'Hot rows', map { ($_, "$_, receiver cpu") } 'hot rows, sysbench', 'hot rows, TPC-C' ],
	[ 'Inserts beside a local client', map { ($_, "$_, receiver cpu") } 'beside updates', 'beside deletes', 'beside a trigger' ],
	[ 'Nodes that are 150 ms apart', map { "distant, $_" } 'verify() of 500 tables', 'join with 500 tables', 'CREATE ROLE, 16 nodes',
		'a new password, 16 nodes', 'commit of 32 clients', 'backlog' ],
	[ 'Explicit locks', Bench::Locks::names() ],
	[ 'A large transaction', 'bulk of two writers, live', 'bulk of two writers, stored' ],
	[ 'Real schemas', (map { ($_, "$_, receiver cpu", "$_, live with pauses") } 'simple tables', 'mixed tables'),
		'mixed tables, by simple ones' ],
	[ 'Commit to visible', 'latency', 'latency, 2000 tx/s', 'latency, half load', 'latency, half load, origin cpu',
		'latency, receiver cpu', 'latency, 20 ms away, 200 tx/s', 'latency, 20 ms away, 2000 tx/s' ],
	[ 'Foreground', 'foreground', 'foreground client cpu', 'foreground origin cpu',
		'foreground lag at end', 'client cpu' ],
	[ 'Join', 'join', 'join, rate', 'join cpu', 'join, 10 MB/s to each' ],
	[ 'Bytes', 'wire', 'wire, origin', 'idle wire, origin', 'disk, origin', 'disk, receiver' ],
	[ 'A transaction at 100 a second', 'two small rows', '100 columns', 'beside 100 kB', 'beside 5 MB', 'beside 100 kB, leader' ],
	[ 'Memory', 'memory, origin', 'memory, receiver', 'private memory, origin', 'private memory, receiver',
		'peak memory, bulk, origin', 'peak memory, bulk, receiver' ],
	[ 'Commits that wait for the receiver', map { my $away = $_; map { "synchronous$away, $_" } qw(local on remote_apply) }
			'', ', 20 ms away' ],
	[ 'Commits that two of three servers store', 'quorum' ],
	[ 'Commits in three zones of a cloud', 'cloud, one row', 'cloud, TPC-B, one branch' ],
	[ 'Compare, repair and come back', (map { "differences, $_" } 'nothing else', 'verify', 'repair', 'verify again'),
		'restored, by the logs', 'restored, by comparing', map { "further node, $_" } 'by a join', 'pg_basebackup', 'from that backup' ],
	[ 'Replicas on two of four nodes', map { "placed, $_" } 'select, prepared', 'select, simple', 'update, prepared',
		'count, simple', 'limit, simple', 'UPDATE of 20,000 rows', 'COPY of 100,000 rows',
		'TPC-B on all nodes', 'a fifth node', 'disk of all nodes', 'a holder killed' ],
	[ 'Flow control', 'flow, receiver can apply', 'flow off, origin', 'flow off, greatest lag after 5 s',
		'flow on, greatest lag by max_lag', 'flow on, origin by receiver' ],
	[ 'A node of a mesh', map { my $what = $_; map { "$_ nodes, $what" } 3, 6, 12, 24 }
			'sessions', 'private memory', 'idle cpu', 'idle wire', 'one row a second' ],
	[ 'Two hubs and 48 spokes', map { "spokes, $_" } (map { ("$_, received", "$_, cpu") } 'one row a second', '17 off'),
		'findings on a hub', 'wait_for_replication()', '17 off', 'equal nodes at the end' ],
	[ 'Ten shops with their own rows', (map { "shops, $_, sender cpu" } 'idle', map { "$_ tx/s" } 20, 200, 2000), 'shops, latency' ],
	[ 'Schema changes', 'schema, 900 small changes', 'schema, 900 temporary tables',
		map { "schema, dump of 500 tables$_" } '', ', asleep', ', waits' ],
	[ 'Many tables and partitions', map { ("objects, $_, cpu", "objects, $_, memory") } @Bench::Objects::NAMES ],
	[ 'All of three nodes write', 'multi-master', 'multi-master throughput', 'multi-master lag at end',
		'multi-master cpu', 'same rows', map { "same rows $_" } 'throughput', 'lag at end', 'cpu', 'that differ' ]);

# Where a measure has no counterpart of its own, it is compared with this one.
our %COMPARED = map { ("$_, received" => $_, "$_, received, receiver cpu" => "$_, receiver cpu") }
	'drain, one row', 'drain, TPC-B';

# Lines of one measure: for each number of receivers and role, all systems and their ratios to the first.
sub lines
{
	my ($self, $measure, @systems) = @_;
	my $compared = $COMPARED{$measure} // $measure;
	my @values = grep { $_->[0] eq $measure } @{ $self->{values} };
	my %unit = map { ("$_->[4] $_->[1]" => $_->[2]) } @values;
	my @lines;

	foreach my $peers ($self->peers($measure))
	{
		foreach my $role (uniq(map { $_->[1] } grep { $_->[4] == $peers } @values))
		{
			my @found = map { $self->median($measure, $role, $_, $peers) } @systems;
			next if !grep { defined } @found;
			# roles that do nothing: the CSV has them
			next if $role eq 'launcher' || ($role ne '' && $role ne 'parallel' && !grep { defined && $_ >= 0.05 } @found);
			my $base = $found[0] // $self->median($compared, $role, $systems[0], $peers);
			my @ratios = map { $base && defined ? sprintf('%.2f', $_ / $base) : '-' } @found[ 1 .. $#found ];
			push @lines, [ $measure, $role, $peers, $unit{"$peers $role"}, (map { number($_) } @found), @ratios ];
		}
	}
	return @lines;
}

sub print_table
{
	my ($self, $drivers) = @_;
	my @systems = map { ref $_ ? $_->name : $_ } @$drivers;
	my $rounds = uniq(map { $_->[5] } @{ $self->{values} });
	my $format = "%-40s %-9s %5s  %-13s" . ' %11s' x @systems . ' %9s' x $#systems . "\n";

	printf "\nMedians of %d round%s; ratios to %s\n", $rounds, $rounds == 1 ? '' : 's', $systems[0];
	foreach my $section (@SECTIONS)
	{
		my ($title, @measures) = @$section;
		my @lines = map { $self->lines($_, @systems) } @measures;
		next if !@lines;
		printf "\n$format", $title, 'role', 'peers', 'unit', @systems, map { "$_ x" } @systems[ 1 .. $#systems ];
		printf $format, @$_ foreach @lines;
	}
	$self->print_rest($drivers);
}

# What no replication gives, what could not be measured.
sub print_rest
{
	my ($self, $drivers) = @_;
	my @alone = map { $self->median($_, '', 'none', 0) } 'foreground', 'foreground client cpu';

	if (defined $alone[0] && defined $alone[1])
	{
		printf "\nForeground without replication: %s tx/s, %s us of the clients' CPU each. With:\n",
			map { number($_) } @alone;
		foreach my $system (map { ref $_ ? $_->name : $_ } @$drivers)
		{
			foreach my $peers (grep { $_ > 0 } $self->peers('foreground'))
			{
				my @with = map { $self->median($_, '', $system, $peers) // next } 'foreground', 'foreground client cpu';
				printf "  %-12s %2d peers: %.2f x tps, %.2f x CPU\n", $system, $peers, $with[0] / $alone[0], $with[1] / $alone[1];
			}
		}
	}
	foreach my $system (grep { ref $_ && !$_->can('mesh') } @$drivers)
	{
		print "\nNo multi-master of ", $system->name, ': ', $system->no_mesh, "\n";
	}
	print "\nFAILED: $_\n" foreach @{ $self->{failures} };
}

1;
