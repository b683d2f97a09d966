# Bench::Schema: how long a client waits for schema changes on a node, and on a plain server.
#
# Both servers take turns, so that whatever else the machine does meets both.
package Bench::Schema;

use strict;
use warnings;

use Bench::Load;

my $TURNS = 3;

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

1;
