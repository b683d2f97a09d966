# lists: SERIALIZABLE transactions read some lists, and append their id to others. Torture::Leader::History
# checks what they have seen.
#
# The journal has "= txn:ID BEGAN STEP ..." before the commit, and "= end:ID TIME" after its
# acknowledgement. A step is "LIST+" for an append, or "LIST=ID,ID,..." for a read.
package Torture::Workload::Lists;

use strict;
use warnings;

use parent 'Torture::Leader::Workload';

use List::Util qw(shuffle);
use Time::HiRes qw(CLOCK_MONOTONIC clock_gettime sleep);

use Torture::Leader::History;

# So many lists are in use. The oldest one is replaced after so many seconds, so that they stay short.
my $LISTS = 6;
my $SECONDS = 2;

sub name { 'lists' }
sub schema { "CREATE TABLE list (id int PRIMARY KEY, items text NOT NULL);\n" }
sub committed { q{SELECT DISTINCT unnest(string_to_array(items, ',')) FROM list} }

sub now { return clock_gettime(CLOCK_MONOTONIC) }
sub in_use { my $first = int(now() / $SECONDS); return $first .. $first + $LISTS - 1 }

sub change
{
	my ($self, $client, $id) = @_;
	my @plan = shuffle((map { "$_+" } (shuffle in_use())[ 0 .. rand 2 ]), map { "$_=" } (shuffle in_use())[ 0 .. rand 2 ]);
	my $began = now();
	my $outcome = $client->write($id, 'SERIALIZABLE', sub {
		my ($session) = @_;
		my @steps;

		foreach (@plan)
		{
			my ($list, $how) = /(\d+)(.)/;
			my $items = $session->value($how eq '=' ? "SELECT items FROM list WHERE id = $list"
				: "INSERT INTO list VALUES ($list, '$id') ON CONFLICT (id) DO UPDATE SET items = list.items || ',$id'");
			push @steps, "$list$how" . ($items // '');
			sleep rand 0.004;	# lets transactions overlap
		}
		$client->note("= txn:$id $began @steps");
	});

	$client->note("= end:$id " . now()) if $outcome eq 'ok';
}

# Read all lists. That counts as a transaction of the leader if its session was on the leader before it began.
sub look
{
	my ($self, $client) = @_;
	my ($id, $home) = ("$client->{id}.$client->{step}", $client->{home});
	my %items = map { $_ => '' } in_use();
	my $session = $client->session($home) or return;
	my ($began, $led) = (now(), $session->{leads});
	my $rows = $client->read($home, 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;'
		. ' SELECT id, items::text FROM list WHERE id IN (' . join(',', keys %items) . ')'
		. ' UNION ALL SELECT NULL, replp2p.is_leader()::text') or return;

	$session->{leads} = (pop @$rows)->[1] eq 'true';
	$items{ $_->[0] } = $_->[1] foreach @$rows;
	$client->note("= txn:$id $began " . join(' ', map { "$_=$items{$_}" } sort keys %items));
	$client->note("= end:$id " . now()) if $led && $session->{leads};
}

# The history is checked once. Another check compares the nodes.
sub check_node
{
	my ($self, $cluster, $journal, $found) = @_;

	Torture::Leader::History->new($journal->{notes}, { map { @$_ } $cluster->query('TABLE list') })->check($found)
		unless $self->{is_checked}++;
}

1;
