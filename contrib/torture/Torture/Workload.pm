# Torture::Workload: what clients do, and how it is checked. A workload is a class with
#
#	name			as in WORKLOADS=
#	schema			SQL, run on the first node before the others join
#	prepare($group)	what is to be done once all are in the group
#	step($client)	one step of a client, which goes on for ever
#	check($group, $journal, $findings)
#					after the end, all nodes having everything
#	unshared		its tables whose rows only one client ever writes, or only with what it
#					has seen: any entry in the view "conflicts" is a false one
#	sessions		how many clients each node has
#	gate			the gate of Torture::Group that stops them
#	needs			the names of other workloads, without which it cannot run
#	summary($journal)	lines for the report
#	is_optional		if it has this method, WORKLOADS=all leaves it out
#
# That all tables are equal on all nodes is checked for all workloads alike.
package Torture::Workload;

use strict;
use warnings;

use Torture::Findings;

sub new { return bless {}, $_[0] }
sub prepare { }
sub check { }
sub unshared { return () }
sub sessions { 1 }
sub gate { 'writes' }
sub needs { return () }
sub summary { return () }

# The checks of all workloads alike, and its own.
sub judge
{
	my ($self, $group, $journal, $found) = @_;

	$found->add(/ (torn|lost|duplicated): / ? $1 : 'dirty', $_) foreach @{ $journal->{violations} };
	foreach my $cluster ($group->clusters)
	{
		foreach my $table ($self->unshared)
		{
			my ($n, $what) = @{ ($cluster->query("SELECT count(*), min(conflict_type || ' of ' || key)"
				. " FROM replp2p.conflicts WHERE relation = '$table'::regclass AND conflict_type <> 'replaced'"))[0] };
			$found->add('false conflict', "$table has $n on " . $cluster->name . ": $what") if $n;
		}
	}
	$self->check($group, $journal, $found);
}

# Compare the journal with a query for ids of Torture::Client::mortal_id. A server that was lost can take commits with it.
sub ids_check
{
	my ($self, $group, $cluster, $query, $journal, $found) = @_;
	my $name = $cluster->name;
	my %life = map { $_->name => $_->life } $group->clusters;
	my %rows;

	$rows{ $_->[0] }++ foreach $cluster->query($query);
	$found->add('lost', "$_, on $name") foreach grep { !$rows{$_} && /^(\w+)\.(\d+)/ && $life{$1} == $2 } @{ $journal->{ok} };
	$found->add('duplicated', "$_, on $name") foreach grep { ($rows{$_} // 0) > 1 } @{ $journal->{ok} };
	$found->add('dirty', "$_ was refused, and is on $name") foreach grep { $rows{$_} } @{ $journal->{failed} };
}

1;
