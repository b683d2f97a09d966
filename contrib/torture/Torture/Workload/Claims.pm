# claims: all clients compete for the next free seat, which a unique constraint gives to one of them.
#
# No two clients are told that they have the same seat. A seat that was refused as taken has an owner
# at the end. The sequence of the primary key never returns a value that a row has.
package Torture::Workload::Claims;

use strict;
use warnings;

use parent 'Torture::Leader::Workload';

sub name { 'claims' }
sub schema { "CREATE TABLE claim (id bigserial PRIMARY KEY, seat int NOT NULL UNIQUE, owner text);\n" }
sub committed { 'SELECT owner FROM claim' }

sub change
{
	my ($self, $client, $id) = @_;
	my $seat;
	my $outcome = $client->write($id, 'READ COMMITTED', sub {
		$seat = $_[0]->value('SELECT coalesce(max(seat), 0) + 1 FROM claim');
		$_[0]->query("INSERT INTO claim (seat, owner) VALUES ($seat, '$id')");
	});

	$client->note("= seat:$id $seat") if $outcome eq 'ok';
	return unless ($client->{sqlstate} // '') eq '23505';
	return $client->note("= taken:$seat $id") if $client->{error} =~ /claim_seat_key/;
	$client->violation("duplicated: the sequence gave $id a value that is in use");
}

sub look
{
	my ($self, $client) = @_;
	my $rows = $client->read($client->{home}, 'SELECT seat, owner FROM claim ORDER BY seat DESC LIMIT 20') or return;

	$client->saw($client->{home}, map { $_->[1] } @$rows);
	$client->violation("torn: a seat before $rows->[0][0] is free") if @$rows && $rows->[0][0] - $rows->[-1][0] != $#$rows;
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my %owner;

	foreach my $id (@{ $journal->{ok} })
	{
		my $seat = $journal->{notes}{"seat:$id"} // next;
		$found->add('duplicated', "seat $seat was given to $owner{$seat} and to $id") if $owner{$seat};
		$owner{$seat} = $id;
	}
	$self->SUPER::check($group, $journal, $found);
}

sub check_node
{
	my ($self, $cluster, $journal, $found) = @_;
	my %there = map { $_->[0] => 1 } $cluster->query('SELECT seat FROM claim');

	$found->add('taken back', "seat $_ was refused as taken, and is free on " . $cluster->name)
		foreach grep { !$there{$_} } map { /^taken:(\d+)/ } keys %{ $journal->{notes} };
}

1;
