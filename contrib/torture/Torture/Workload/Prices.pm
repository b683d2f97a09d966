# prices: rows of the tables that the workload "deploys" changes. Many of them arrive in an older shape.
#
# A transaction inserts a row that is never written again, so that nothing covers up a wrong conversion. Or it writes
# one of a few keys that all clients share for some seconds. Checked: acknowledged rows are on all nodes.
package Torture::Workload::Prices;

use strict;
use warnings;

use parent 'Torture::Workload';

use Time::HiRes qw(sleep time);

use Torture::Schema;

# Seconds between two transactions of a client, at most.
use constant PAUSE_SECONDS => 0.3;

sub name { 'prices' }
sub is_optional { 1 }

sub schema
{
	return <<'SQL';
CREATE TYPE color AS ENUM ('red', 'green');
CREATE TABLE prices (id text PRIMARY KEY, cents int, x int, y int, color color);
CREATE TABLE shelf1 (id text PRIMARY KEY, cents int, x int, y int, color color);
CREATE TABLE shelf2 (id text PRIMARY KEY, cents int, x int, y int, color color);
SQL
}

sub step
{
	my ($self, $client) = @_;
	my $table = (qw(prices prices shelf1 shelf2))[ rand 4 ];
	my $id = $client->mortal_id;
	my $shared = 'shared.' . int(time / 3);
	my $insert = "INSERT INTO $table (id, cents, y, color) VALUES ('%s', '$client->{step}', $client->{number}, 'red')";
	my $choice = rand;

	sleep rand PAUSE_SECONDS;
	if ($choice < 0.6)
	{
		$client->transact($client->{home}, $id, sprintf($insert, $id));
	}
	else
	{
		$client->read($client->{home}, $choice < 0.65 ? "DELETE FROM $table WHERE id = '$shared'"
			: sprintf($insert, $shared) . ' ON CONFLICT (id) DO UPDATE SET cents = excluded.cents, x = excluded.y');
	}
	Torture::Schema::error_judge($client, "a write to $table");
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my $ids = join ' UNION ALL ', map { "SELECT id FROM $_" } qw(prices shelf1 shelf2);

	$self->ids_check($group, $_, $ids, $journal, $found) foreach $group->clusters;
}

sub summary { return Torture::Schema::errors_summary(@_) }

1;
