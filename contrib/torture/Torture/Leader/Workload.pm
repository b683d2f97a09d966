# Torture::Leader::Workload: a workload that is correct only on one server, or with a leader. Instead
# of step and check, such a class has
#
#	change($client, $id)	run one transaction that writes
#	look($client)			read on the client's home node
#	committed				SQL for the ids of all transactions that a node has
#	check_node($cluster, $journal, $findings)	further checks, after the end
package Torture::Leader::Workload;

use strict;
use warnings;

use parent 'Torture::Workload';

sub unshared { return $_[0]->schema =~ /^CREATE TABLE (\w+)/mg }

sub step
{
	my ($self, $client) = @_;
	return rand() < 0.4 ? $self->look($client) : $self->change($client, "$client->{id}.$client->{step}");
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my @seen = map { /^saw:(.*)/ } sort keys %{ $journal->{notes} };
	my $what = $self->name;

	foreach my $cluster ($group->clusters)
	{
		my $name = $cluster->name;
		my %there = map { $_->[0] => 1 } $cluster->query($self->committed);

		$found->add('lost', "$what $_, on $name") foreach grep { !$there{$_} } @{ $journal->{ok} };
		$found->add('dirty', "$what $_ was refused, and is on $name") foreach grep { $there{$_} } @{ $journal->{failed} };
		$found->add('taken back', "$what $_ was seen on $journal->{notes}{qq(saw:$_)}, and is not on $name")
			foreach grep { !$there{$_} } @seen;
		$self->check_node($cluster, $journal, $found);
	}
}

1;
