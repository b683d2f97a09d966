# Bench::Locks: what does an explicit lock cost, between three nodes that are near, and 150 ms apart?
#
# Each load is a transaction of one client. A system whose locks stay on their server gives the time to compare with.
package Bench::Locks;

use strict;
use warnings;

use List::Util qw(pairs pairkeys);

use Bench::Distant;

my $NEAR_TIMES = 300;
my $FAR_TIMES = 20;
my @TABLES = map { "small_$_" } 1 .. 100;
my $UPDATE = 'UPDATE total SET n = n + 1';

my $next_job = 0;

sub create
{
	return join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, n int); INSERT INTO $_ VALUES (1, 0);" } 'total', @TABLES;
}

# The name of a load, whether two nodes run it in turn, and its SQL.
my @LOADS = (
	'an update without a lock' => [ 0, sub { $UPDATE } ],
	'advisory lock, on one node' => [ 0, sub { "SELECT pg_advisory_xact_lock(0); $UPDATE" } ],
	'advisory lock, two nodes in turn' => [ 1, sub { "SELECT pg_advisory_xact_lock(0); $UPDATE" } ],
	'a try for a new row, two nodes in turn' =>
	  [ 1, sub { 'SELECT pg_try_advisory_xact_lock(id + ' . ++$next_job . ") FROM small_1; INSERT INTO small_2 VALUES ($next_job + 1)" } ],
	'LOCK TABLE, on one node' => [ 0, sub { "LOCK total; $UPDATE" } ],
	'LOCK TABLE, two nodes in turn' => [ 1, sub { "LOCK total; $UPDATE" } ],
	'TRUNCATE of 100 tables' => [ 0, sub { 'TRUNCATE ' . join(', ', @TABLES) } ]);

sub names
{
	return map { "locks, $_" } pairkeys @LOADS;
}

# Return the median of the milliseconds that a transaction takes.
sub median_ms
{
	my ($group, $times, $in_turn, $sql) = @_;
	my @ms;

	foreach my $n (1 .. $times)
	{
		my $session = $group->{clusters}[ $in_turn ? $n % 2 : 0 ]{session};
		my $text = 'BEGIN; ' . $sql->() . '; COMMIT';

		push @ms, 1000 * Bench::Distant::timed(sub { $session->query($text) });
	}
	return (sort { $a <=> $b } @ms)[ $times / 2 ];
}

sub measure
{
	my ($group, undef, $found) = @_;

	foreach my $load (pairs @LOADS)
	{
		my ($name, $how) = @$load;
		my $near = median_ms($group, $name =~ /TRUNCATE/x ? $FAR_TIMES : $NEAR_TIMES, @$how);
		my $far;

		Bench::Distant::far(sub { $far = median_ms($group, $FAR_TIMES, @$how) });
		$found->("locks, $name", 'near', 'ms', $near);
		$found->("locks, $name", '150 ms away', 'round trips', ($far - $near) / $Bench::Distant::ROUND_TRIP_MS);
	}
	return;
}

1;
