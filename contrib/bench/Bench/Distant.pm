# Bench::Distant: how many round trips do things wait for, if the nodes are 150 ms apart?
#
# The clusters are on the emulated network of contrib/torture/wan.c. Most measures run once without a delay and
# once with it. The difference of the two times is due to round trips.
package Bench::Distant;

use strict;
use warnings;

use List::Util qw(sum0);

use Bench::Load;
use Bench::Measures;
use Torture::Wan;

*now = \&Bench::Cluster::now;

our $ROUND_TRIP_MS = 150;
my $CLIENTS = 32;
my $BACKLOG_MB = 300;
our $NODES_FOR_ROLES = 16;

our $SMALL_TABLES = join '', map { "CREATE TABLE small_$_ (id int PRIMARY KEY, v text); INSERT INTO small_$_ VALUES (1, 'v');" } 1 .. 500;

# Run a function with the delay, and return how many seconds it has taken. The round trip is optional.
sub far
{
	my ($run, $round_trip_ms) = @_;

	Torture::Wan::lines_set(delay_ms => ($round_trip_ms // $ROUND_TRIP_MS) / 2);
	my $seconds = eval { timed($run) };
	Torture::Wan::lines_set();
	return $seconds // die $@;
}

sub timed
{
	my $begun = now();

	$_[0]->();
	return now() - $begun;
}

# Run a function without the delay and with it. Return for how many round trips it has waited.
sub round_trips
{
	my ($run) = @_;
	my $near = timed($run);

	return (far($run) - $near) * 1000 / $ROUND_TRIP_MS;
}

# Return the megabytes that the network has carried so far, with all headers.
sub carried_mb
{
	open my $file, '<', '/proc/self/net/dev' or die "/proc/self/net/dev: $!\n";
	return sum0(map { /^\s*near:\s*(\d+)/ } <$file>) / 1024 / 1024;
}

# The group has $SMALL_TABLES on three nodes.
sub verify
{
	my ($group, undef, $found) = @_;
	my $verify = sub { $group->{origin}->sql('SELECT count(*) FROM replp2p.verify()') };

	$verify->();    # fills the caches
	my $before = carried_mb();
	$found->('distant, verify() of 500 tables', 'waits', 'round trips', round_trips($verify));
	$found->('distant, verify() of 500 tables', 'wire', 'MB', (carried_mb() - $before) / 2);
}

# The origin has $SMALL_TABLES, and the two receivers are empty. The first node is the only donor of both.
sub join_tables
{
	my ($group, undef, $found) = @_;
	my ($system, $origin, @joiners) = ($group->{system}, @{ $group->{clusters} });

	$origin->{session}->query($SMALL_TABLES);
	$system->set_up($origin);
	$system->donors_set($_, 1) foreach @joiners;
	$found->('distant, join with 500 tables', 'waits', 'round trips', round_trips(sub { $system->add_peer($origin, shift @joiners) }));
}

sub roles
{
	my ($group, undef, $found) = @_;
	my $origin = $group->{origin};
	my $n = 0;
	# each command is timed with the vote for the turn
	my $turn_ends = sub { $origin->poll('SELECT holder IS NULL FROM replp2p.schema_turn', 'the turn does not end') };

	foreach my $command ([ 'CREATE ROLE' => sub { 'CREATE ROLE r' . ++$n } ], [ 'a new password' => sub { "ALTER ROLE r1 PASSWORD 'p" . ++$n . "'" } ])
	{
		my ($near, $far) = map { $turn_ends->(); $_->(sub { $origin->sql($command->[1]->()) }) } \&timed, \&far;

		$found->("distant, $command->[0], $NODES_FOR_ROLES nodes", 'waits', 'round trips', ($far - $near) * 1000 / $ROUND_TRIP_MS);
	}
}

# The commits of the origin wait for one of two other nodes.
sub commits
{
	my ($group, undef, $found) = @_;
	my $prefix = "$group->{work}/commits";

	$group->{system}->quorum_set(@{ $group->{clusters} });
	far(sub {
		Bench::Load::pgbench_end(Bench::Load::pgbench_start($group, $group->{origin}, '-f', Bench::Load::script($group),
			'-c', $CLIENTS, '-T', 15, '--log', "--log-prefix=$prefix"));
	});
	my @logs = glob("$prefix.*");
	# a line has the client, the number of its transaction, and its time in microseconds
	my @trips = sort { $a <=> $b } map { $_->[1] < 5 ? () : $_->[2] / 1000 / $ROUND_TRIP_MS } map { [split] } do { local @ARGV = @logs; <> };

	unlink @logs;
	$found->("distant, commit of $CLIENTS clients", "p$_", 'round trips', Bench::Load::percentile($_, @trips)) foreach 50, 99;
}

# The receiver fetches rows that cannot be compressed. The clock runs from the first fifth of them, after slow start.
sub backlog
{
	my ($group, undef, $found) = @_;
	my ($origin, $receiver) = @{ $group->{clusters} };
	my $way = ($group->{system}->ways)[0];
	my $rows = $BACKLOG_MB * 1024;
	my $begun;

	Bench::Measures::hold($group, $way);
	$origin->sql(<<"SQL") foreach map { $_ * 1024 } 0 .. $BACKLOG_MB - 1;
INSERT INTO noise SELECT g, (SELECT string_agg(sha512((g * 16 + h)::text::bytea), '') FROM generate_series(1, 16) h)
FROM generate_series($_ + 1, $_ + 1024) g
SQL
	far(sub {
		$way->[3]->($receiver, $origin);
		$receiver->poll("SELECT EXISTS (SELECT FROM noise WHERE id = $rows / 5)", 'the backlog does not arrive');
		$begun = now();
		$receiver->poll("SELECT EXISTS (SELECT FROM noise WHERE id = $rows)", 'the backlog does not arrive');
	});
	$found->('distant, backlog', 'rows', 'MB/round trip', $BACKLOG_MB * 0.8 / (now() - $begun) * $ROUND_TRIP_MS / 1000);
}

1;
