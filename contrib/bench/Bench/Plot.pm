# Bench::Plot: has gnuplot draw the results of the bench as one SVG: two charts of the origin's CPU
# against the number of receivers, and bars for everything else.
#
# Colour-blind readers can tell the colours apart (Okabe and Ito). A thin line through a point spans
# all rounds.
package Bench::Plot;

use strict;
use warnings;

use List::Util qw(max min);

use Bench::Report;

my %COLOUR = (native => '#4d4d4d', replp2p => '#0072b2', pglogical => '#e69f00', pgactive => '#cc79a7',
	replp2p_old => '#56b4e9');
my @OTHERS = ('#009e73', '#d55e00');

my ($COLUMNS, $PANEL_WIDTH, $PANEL_HEIGHT) = (3, 440, 280);

# measure, title, unit
my @CHARTS = (
	[ 'origin cpu', 'CPU on the origin, one-row transactions', 'µs per transaction' ],
	[ 'origin cpu, bulk', 'CPU on the origin, one large transaction', 'µs per row' ]);

# measure, role, title, unit, which number of receivers, and which way is better
my @BARS = (
	[ 'throughput', '', 'One-row transactions that come through', 'tx/s', 'least', 'more' ],
	[ 'drain, one row', '', 'Backlog of one-row transactions', 'tx/s', 'least', 'more' ],
	[ 'drain, TPC-B', '', 'Backlog of TPC-B-like transactions', 'tx/s', 'least', 'more' ],
	[ 'bulk visible', '', 'One large transaction: commit to visible', 's', 'least', 'less' ],
	[ 'latency', 'p50', 'Commit to visible at 200 tx/s, median', 'ms', 'least', 'less' ],
	[ 'latency', 'p99', 'Commit to visible at 200 tx/s, p99', 'ms', 'least', 'less' ],
	[ 'latency, half load', 'p50', 'Commit to visible at half load, median', 'ms', 'least', 'less' ],
	[ 'latency, half load', 'p99', 'Commit to visible at half load, p99', 'ms', 'least', 'less' ],
	[ 'foreground', '', 'pgbench on the origin', 'tx/s', 'least', 'more' ],
	[ 'foreground', '', 'pgbench on the origin', 'tx/s', 'most', 'more' ],
	[ 'join', '', 'Join', 's', 'least', 'less' ],
	[ 'wire', '', 'Bytes sent per transaction and receiver', 'bytes', 'least', 'less' ],
	[ 'disk, receiver', 'WAL', 'WAL of a receiver per transaction', 'bytes', 'least', 'less' ],
	[ 'private memory, receiver', 'all', 'Private memory of the receiver\'s workers', 'MB', 'least', 'less' ],
	[ 'multi-master', '', 'Three nodes write: all together', 'tx/s', 'least', 'more' ]);

sub colours
{
	my (@systems) = @_;
	my @others = @OTHERS;
	return map { $_ => $COLOUR{$_} // shift @others // '#999999' } @systems;
}

# Points of a measure: [peers, median, least, greatest].
sub points
{
	my ($report, $measure, $system) = @_;
	my @points;

	foreach my $peers ($report->peers($measure))
	{
		my $median = $report->median($measure, 'all', $system, $peers) // next;
		my @values = map { $_->[6] } grep { $_->[0] eq $measure && $_->[1] eq 'all' && $_->[3] eq $system
			&& $_->[4] == $peers } @{ $report->{values} };
		push @points, [ $peers, $median, min(@values), max(@values) ];
	}
	return @points;
}

# Return the commands for one panel: a line for each system, against the number of receivers.
sub chart
{
	my ($report, $chart, @systems) = @_;
	my ($measure, $title, $unit) = @$chart;
	my %colour = colours(@systems);
	my (@curves, $data);

	foreach my $system (@systems)
	{
		my @points = points($report, $measure, $system) or next;
		push @curves, qq{"-" with yerrorlines title "$system" linecolor "$colour{$system}" pointtype 7};
		$data .= join('', map { "@$_\n" } @points) . "e\n";
	}
	return if !@curves;
	my @peers = $report->peers($measure);
	local $" = ', ';
	return <<~"END";
		set title "$title\\n$unit, by the number of receivers"
		set xrange [0:$peers[-1] + 0.5]
		set xtics (@peers)
		plot @curves
		$data
		END
}

# Return the commands for one panel: a bar for each system.
sub bars
{
	my ($report, $bars, @systems) = @_;
	my ($measure, $role, $title, $unit, $which, $better) = @$bars;
	my @peers = grep { $_ > 0 } $report->peers($measure);
	my $peers = $peers[ $which eq 'most' ? -1 : 0 ] // return;
	return if $which eq 'most' && @peers == 1;
	my %colour = colours(@systems);
	my %value = map { $_ => $report->median($measure, $role, $_, $peers) } @systems;
	return if !grep { $_ } values %value;
	my $receivers = $peers == 1 ? '1 receiver' : "$peers receivers";
	my $data = join '', map {
		sprintf qq{"%s" %f %d "%s"\n}, $_, $value{$_} // 0, hex substr($colour{$_}, 1), Bench::Report::number($value{$_})
	} @systems;

	return <<~"END";
		set title "$title\\n$unit, $receivers; $better is better"
		set xrange [-0.6:$#systems + 0.6]
		set xtics ()
		plot "-" using 0:2:3:xtic(1) with boxes linecolor rgb variable notitle, \\
			"-" using 0:2:4 with labels offset 0, 0.6 notitle
		${data}e
		${data}e
		END
}

# Write the whole sheet, unless no measure has a panel. drivers: the systems, in order.
sub write
{
	my ($file, $report, $drivers) = @_;
	my @systems = map { ref $_ ? $_->name : $_ } @$drivers;
	my @panels = ((map { chart($report, $_, @systems) } @CHARTS), map { bars($report, $_, @systems) } @BARS) or return;
	my $rows = int((@panels + $COLUMNS - 1) / $COLUMNS);
	my $size = join ',', $COLUMNS * $PANEL_WIDTH, $rows * $PANEL_HEIGHT;
	my $quoted = $file =~ s/'/''/gr;

	open my $gnuplot, '|-', 'gnuplot' or die "gnuplot: $!; try contrib/dev/install-deps gnuplot-nox\n";
	print $gnuplot <<~"END", @panels, "unset multiplot\n";
		set encoding utf8
		set terminal svg size $size font "sans-serif,12" noenhanced background "white"
		set output '$quoted'
		set border 3
		set tics nomirror
		set grid ytics
		set key top left reverse Left
		set yrange [0:*]
		set offsets 0, 0, graph 0.15, 0
		set style fill solid noborder
		set boxwidth 0.7
		set multiplot layout $rows, $COLUMNS
		END
	close $gnuplot or die "gnuplot failed\n";
}

1;
