# Bench::Cloud: how many commits a second do three servers in three zones of a cloud reach?
#
# A commit waits until two of the three servers store it. The clusters are on the emulated network of
# contrib/torture/wan.c, and have the disk of slow_flush.c. Both have no delay while the group is set up.
# The clients are in the zone of the origin.
package Bench::Cloud;

use strict;
use warnings;

use Bench::Distant;
use Bench::KeepUp;
use Bench::Load;

my $ROUND_TRIP_MS = 1;

# slow_flush.c does not delay the methods that use O_DSYNC. It also gains nothing from WAL files that are filled first.
our $CONF = "wal_sync_method = fdatasync\nwal_init_zero = off\n";

# With one branch, each TPC-B transaction waits for the commit of the one before it.
sub create
{
	my ($group) = @_;
	return $group->{origin}->pgbench_tables('dtgvp', 1);
}

sub measure
{
	my ($group, $size, $found) = @_;
	my @one_row = ('-f', Bench::Load::script($group));
	my $loads = sub {
		rate($group, 1, 1, @one_row);    # warms up
		$found->('cloud, one row', $_ == 1 ? '1 client' : "$_ clients", 'tx/s', rate($group, $size->{seconds}, $_, @one_row))
			foreach 1, 16, 64;
		$found->('cloud, TPC-B, one branch', '8 clients', 'tx/s', rate($group, $size->{seconds}, 8));
	};

	$group->{system}->quorum_set(@{ $group->{clusters} });
	Bench::KeepUp::disk_set($group, 1);
	Bench::Distant::far($loads, $ROUND_TRIP_MS);
	return;
}

# Run pgbench on the origin, and return its commits a second. The receivers then catch up, so the next load begins
# without a backlog.
sub rate
{
	my ($group, $seconds, $clients, @options) = @_;
	my (undef, $tps) = Bench::Load::pgbench_end(
		Bench::Load::pgbench_start($group, $group->{origin}, '-M', 'prepared', '-c', $clients, '-T', $seconds, @options));

	Bench::Load::clients_gone($group->{origin});
	Bench::Load::caught_up($group);
	return $tps;
}

1;
