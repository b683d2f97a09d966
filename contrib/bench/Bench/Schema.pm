# Bench::Schema: how long a client waits for schema changes on a node, and on a plain server.
#
# Both servers take turns, so that whatever else the machine does meets both. far() counts the round
# trips to a peer for which the restore of a dump waits.
package Bench::Schema;

use strict;
use warnings;

use Bench::Load;
use List::Util qw(sum0);

my $TURNS = 3;
my $DUMPED_TABLES = 500;
my $ROUND_TRIP_MS = 150;

# Each gives the transactions of one turn.
my %WORK = (
	'900 small changes' => sub {
		map { ("CREATE TABLE small.t$_ (id int PRIMARY KEY, v text)", "ALTER TABLE small.t$_ ADD n int", "CREATE INDEX ON small.t$_ (n)") } 1 .. 300;
	},
	'900 temporary tables' => sub {
		('BEGIN; CREATE TEMP TABLE scratch (id int, v text) ON COMMIT DROP; INSERT INTO scratch VALUES (1, NULL); COMMIT') x 900;
	});

# Return the seconds that a server needs for these transactions.
sub turn
{
	my ($group, $cluster, @transactions) = @_;

	$cluster->sql('CREATE SCHEMA small');
	Bench::Load::caught_up($group);
	my $begun = Bench::Cluster::now();
	$cluster->{session}->query($_) foreach @transactions;
	my $seconds = Bench::Cluster::now() - $begun;
	$cluster->sql('DROP SCHEMA small CASCADE');
	Bench::Load::caught_up($group);
	return $seconds;
}

sub measure
{
	my ($group, $size, $found) = @_;

	foreach my $work (sort keys %WORK)
	{
		foreach (1 .. $TURNS)
		{
			my ($plain, $node) = map { turn($group, $_, $WORK{$work}->()) } @$group{qw(plain origin)};

			$found->("schema, $work", 'plain', 's', $plain);
			$found->("schema, $work", 'node', 's', $node);
			$found->("schema, $work", 'ratio', 'x', $node / $plain);
		}
	}
}

# Return the statements of a dump of empty tables, each of which references the one before it.
sub dump_make
{
	my ($cluster) = @_;
	my $file = "$cluster->{work}/dump.sql";

	$cluster->sql('CREATE SCHEMA dumped');
	foreach my $n (1 .. $DUMPED_TABLES)
	{
		$cluster->sql(sprintf('CREATE TABLE dumped.t%d (id serial PRIMARY KEY, name text, parent int REFERENCES dumped.t%d)', $n, $n - 1 || 1));
		$cluster->sql("CREATE UNIQUE INDEX ON dumped.t$n (name)");
	}
	$cluster->run("$cluster->{bin}/pg_dump", '--inserts', '-n', 'dumped', '-f', $file, $cluster->target);
	open my $dump, '<', $file or die "$file: $!\n";
	return grep { /\S/ } split /;$/m, join '', grep { !/^(?:--|\\)/ } <$dump>;
}

# Return the seconds for which these processes have run, or have waited for a processor.
sub busy
{
	return sum0(map { open my $file, '<', "/proc/$_/schedstat" or die "schedstat: $!\n"; (split ' ', <$file>)[ 0, 1 ] } @_) / 1e9;
}

# Return the seconds that a restore takes, and those of them in which client and backend both sleep.
sub restore
{
	my ($group, @statements) = @_;
	my $session = $group->{origin}->connect;
	my @pids = ($$, $session->value('SELECT pg_backend_pid()'));

	$session->query('SET synchronous_commit = off');    # waits for the disk are no round trips
	my ($begun, $busy) = (Bench::Cluster::now(), busy(@pids));
	$session->query($_) foreach @statements;
	my $seconds = Bench::Cluster::now() - $begun;
	my $asleep = $seconds - (busy(@pids) - $busy);

	Bench::Load::caught_up($group);
	# one transaction cannot lock them all
	$session->query("DROP TABLE dumped.t$_") foreach reverse 1 .. $DUMPED_TABLES;
	$group->{origin}->sql('DROP SCHEMA dumped');
	Bench::Load::caught_up($group);
	return ($seconds, $asleep);
}

# Restore a dump with a near peer and with a far one. The difference of the two waits is due to round trips.
sub far
{
	my ($group, $size, $found) = @_;
	my @statements = dump_make($group->{plain});
	my $name = "schema, dump of $DUMPED_TABLES tables";
	my %asleep;

	foreach my $place ([ near => 0 ], [ far => $ROUND_TRIP_MS ])
	{
		my ($role, $ms) = @$place;

		$group->{links}->delay($ms / 2, $group->{links}->pairs);
		(my $seconds, $asleep{$role}) = restore($group, @statements);
		$found->($name, $role, 's', $seconds);
		$found->("$name, asleep", $role, 's', $asleep{$role});
	}
	$found->("$name, waits", '', 'round trips', ($asleep{far} - $asleep{near}) * 1000 / $ROUND_TRIP_MS);
}

1;
