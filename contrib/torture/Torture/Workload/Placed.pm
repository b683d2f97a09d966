# placed: a table with replicas on two nodes, which keep moving.
#
# A transaction inserts rows under an id of its own, and counts itself in the row of its client. Now and
# then a client names two other nodes for the replicas. Checked: what was acknowledged is there as a whole,
# what was refused is not, no count is lost, the replicas are equal, and nobody has met a conflict.
package Torture::Workload::Placed;

use strict;
use warnings;

use List::Util qw(shuffle);
use Time::HiRes qw(sleep time);

use parent 'Torture::Workload';

sub name { 'placed' }
sub unshared { 'placed' }

# A node that is restored or lost can take the last replica with it.
sub is_optional { 1 }

sub schema { 'CREATE TABLE placed (id text, part int, n int, PRIMARY KEY (id, part));' }

sub prepare
{
	my ($self, $group) = @_;
	($group->clusters)[0]->query(q{SELECT replp2p.set_placement('placed', 2)});
}

sub step
{
	my ($self, $client) = @_;
	my $id = "$client->{id}.$client->{step}";
	my $parts = rand() < 0.05 ? 100 : 2;

	# a move would hide a replica that is not replaced: see the nemesis "holder"
	if (rand() < 0.01 && !grep { $_->is_closed } $client->{group}->clusters)
	{
		my $nodes = join ',', (shuffle $client->{group}->names)[ 0, 1 ];
		$client->read($client->{home}, "SET LOCAL statement_timeout = '2s'; SELECT replp2p.set_placement('placed', nodes => '{$nodes}')");
	}
	$client->transact($client->{home}, $id,
		"INSERT INTO placed AS p VALUES ('$client->{id}', 0, 1) ON CONFLICT (id, part) DO UPDATE SET n = p.n + 1;"
		. "INSERT INTO placed SELECT '$id', p, $parts FROM generate_series(1, $parts) p");
}

# Wait until no replica moves any more. Return the nodes that have one.
sub holders
{
	my ($group) = @_;
	my $settled = q{SELECT count(*) = 2 AND bool_and(state = 'active') FROM replp2p.placements};

	for (my $deadline = time + 120; grep { $_->value($settled) ne 't' } $group->clusters; sleep 0.2)
	{
		return () if time > $deadline;
	}
	return map { $group->cluster($_->[0]) } ($group->clusters)[0]->query('SELECT node_name FROM replp2p.placements');
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my @holders = holders($group) or $found->add('lost', 'the replicas do not settle');

	foreach my $cluster (@holders)
	{
		my $name = $cluster->name;
		my %whole = map { @$_ } $cluster->query('SELECT id, count(*) = max(n) FROM placed WHERE part > 0 GROUP BY id');

		$found->add('torn', "$_, on $name") foreach grep { $whole{$_} ne 't' } keys %whole;
		$found->add('lost', "$_, on $name") foreach grep { !$whole{$_} } @{ $journal->{ok} };
		$found->add('dirty', "$_ was refused, and is on $name") foreach grep { $whole{$_} } @{ $journal->{failed} };
		$found->add('lost', "a count of client $_->[0], on $name") foreach $cluster->query(
			q{SELECT id FROM placed c WHERE part = 0 AND n <> (SELECT count(*) FROM placed WHERE part = 1 AND id LIKE c.id || '.%')});
	}
}

1;
