# Bench::Usage: processor time and peak memory of all processes of some clusters, while a function runs.
#
# Unlike Bench::Watch, this asks no server anything, so the function may stop and start servers. It
# counts the programs that the bench or a server starts, too. A child of the bench reads the memory.
package Bench::Usage;

use strict;
use warnings;

use List::Util qw(max sum0);
use POSIX ();
use Socket ();

use Bench::Cluster;
use Bench::Watch;

my $LOOK_S = 0.05;

# Return the postmasters of the clusters that run, and all processes below them.
sub processes
{
	my (@clusters) = @_;
	my @pids = map { my $file; open($file, '<', "$_->{data}/postmaster.pid") ? (<$file> // '') =~ /^(\d+)/ : () } @clusters;
	my %children;

	foreach my $pid (map { m{(\d+)$} } glob '/proc/[0-9]*')
	{
		my (undef, $parent) = Bench::Watch::stat_fields($pid) or next;
		push @{ $children{$parent} }, $pid;
	}
	for (my $i = 0; $i < @pids; $i++) { push @pids, @{ $children{ $pids[$i] } // [] } }
	return @pids;
}

# Return the seconds that the clusters have used since their start, with their children that have ended.
sub seconds
{
	my (@clusters) = @_;
	return sum0(map { (Bench::Watch::cpu_ns($_) // 0) / 1e9 + Bench::Watch::ended_us($_) / 1e6 } processes(@clusters));
}

# Keep the time of a server that is about to stop.
sub keep
{
	my ($cluster) = @_;
	$cluster->{used_before} += seconds($cluster);
}

sub seconds_of_all
{
	my (@clusters) = @_;
	return seconds(@clusters) + sum0((times)[ 2, 3 ], map { $_->{used_before} // 0 } @clusters);
}

# In the child: look until the parent closes its end of the socket. Then send the greatest RssAnon.
sub memory_watch
{
	my ($parent, @clusters) = @_;
	my ($peak_kb, $is_over) = (0, 0);

	until ($is_over)
	{
		vec(my $ready = '', fileno $parent, 1) = 1;
		$is_over = select($ready, undef, undef, $LOOK_S) > 0;
		$peak_kb = max($peak_kb, map { Bench::Watch::proc_kb("/proc/$_/status", 'RssAnon') // 0 } processes(@clusters));
	}
	syswrite $parent, "$peak_kb\n";
	POSIX::_exit(0);
}

# Run a function. Return the seconds of CPU, and the private memory of the largest process in MB.
sub of
{
	my ($work, @clusters) = @_;

	socketpair(my $child, my $parent, Socket::AF_UNIX(), Socket::SOCK_STREAM(), 0) or die "socketpair: $!\n";
	my $pid = fork() // die "fork: $!\n";
	close($pid ? $parent : $child);
	memory_watch($parent, @clusters) if $pid == 0;

	my $before = seconds_of_all(@clusters);
	$work->();
	my $seconds = seconds_of_all(@clusters) - $before;
	shutdown $child, 1;
	my $peak_kb = <$child>;
	waitpid $pid, 0;
	return ($seconds, $peak_kb / 1024);
}

1;
