# Torture::Leader::History: checks the history of the workload "lists".
#
# The final lists give the order of all appends, and each read names a place in that order. So the
# dependencies between transactions are known (Kingsbury and Alvaro, "Elle", 2020):
#
#	ww	the second one appended right after the first one
#	wr	the second one read a list that ends with the first one
#	rw	the first one read a list that ends right before the second one
#
# The history is serializable if they form no cycle. Reads on other nodes than the leader are not part
# of this graph: as on a hot standby, the leader does not know of them.
package Torture::Leader::History;

use strict;
use warnings;

use List::Util qw(first);

# notes: those of the journals; final: list => its items, with commas.
sub new
{
	my ($class, $notes, $final) = @_;
	my $self = bless { final => $final, txns => {} }, $class;

	foreach my $list (keys %$final)
	{
		my $items = $self->{items}{$list} = [ split /,/, $final->{$list} ];
		$self->{place}{ $items->[$_] }{$list} = $_ foreach 0 .. $#$items;
	}
	foreach my $id (map { /^txn:(.*)/ } keys %$notes)
	{
		my ($began, @steps) = split ' ', $notes->{"txn:$id"};
		$self->{txns}{$id} = { began => $began, ended => $notes->{"end:$id"},
			appends => [ map { /^(\d+)\+/ } @steps ], reads => { map { /^(\d+)=(.*)/ } @steps } };
	}
	return $self;
}

sub check
{
	my ($self, $found) = @_;

	foreach my $list (sort keys %{ $self->{final} })
	{
		my $items = $self->{items}{$list};
		my %count;

		$found->add('duplicated', "list $list has $_ twice") foreach grep { $count{$_}++ } @$items;
		$self->depend($items->[ $_ - 1 ], 'ww', $items->[$_]) foreach 1 .. $#$items;
	}
	$self->check_transaction($_, $found) foreach sort keys %{ $self->{txns} };
	$found->add('cycle', $_) foreach $self->cycles;
}

sub check_transaction
{
	my ($self, $id, $found) = @_;
	my ($txn, $places) = ($self->{txns}{$id}, $self->{place}{$id});
	my %length;

	$found->add('torn', "$id has committed, and is not in list $_")
		foreach grep { $places && !defined $places->{$_} } @{ $txn->{appends} };
	foreach my $list (sort keys %{ $txn->{reads} })
	{
		my @read = grep { $_ ne $id } split /,/, $txn->{reads}{$list};
		my $items = $self->{items}{$list} // [];
		my $wrong = first { $read[$_] ne ($items->[$_] // '') } 0 .. $#read;

		$found->add('taken back', "$id saw $read[$wrong] at place $wrong of list $list"), next if defined $wrong;
		$length{$list} = @read;
		$self->check_leader_read($id, $list, scalar @read, $found) if $places || $txn->{ended};
	}
	$self->check_snapshot($id, \%length, $found);
}

# A read on the leader has all that was acknowledged before its transaction began.
sub check_leader_read
{
	my ($self, $id, $list, $length, $found) = @_;
	my $items = $self->{items}{$list} // [];
	my $began = $self->{txns}{$id}{began};
	my $missed = first { (($self->{txns}{$_} // {})->{ended} // $began) < $began } @$items[ $length .. $#$items ];

	$found->add('stale', "$id began after $missed was acknowledged, and missed it in list $list") if $missed;
	$self->depend($items->[ $length - 1 ], 'wr', $id) if $length > 0;
	$self->depend($id, 'rw', $items->[$length]) if $length < @$items;
}

# A snapshot of any node has all appends of a transaction, or none.
sub check_snapshot
{
	my ($self, $id, $length, $found) = @_;

	foreach my $list (sort keys %$length)
	{
		my $next = $self->{items}{$list}[ $length->{$list} ] // next;
		my $places = $self->{place}{$next};

		$found->add('torn', "$id saw $next in list $_, but not in list $list")
			foreach grep { $places->{$_} < ($length->{$_} // 0) } sort keys %$places;
	}
}

sub depend
{
	my ($self, $first, $kind, $second) = @_;
	$self->{edges}{$first}{$second} //= $kind if $first ne $second;
}

# Return a cycle, in words, for each edge that leads a depth-first search back into its path.
sub cycles
{
	my ($self) = @_;
	my $edges = $self->{edges} // {};
	my @todo = ([ sort keys %$edges ]);
	my (@path, %depth, %visited, @cycles);

	while (@todo)
	{
		my $id = shift @{ $todo[-1] };

		if (!defined $id)
		{
			pop @todo;
			delete $depth{ pop @path } if @path;
		}
		elsif (defined $depth{$id})
		{
			my @ring = (@path[ $depth{$id} .. $#path ], $id);
			push @cycles, join ' ', $id, map { "-$edges->{ $ring[ $_ - 1 ] }{ $ring[$_] }-> $ring[$_]" } 1 .. $#ring;
		}
		elsif (!$visited{$id}++)
		{
			$depth{$id} = @path;
			push @path, $id;
			push @todo, [ sort keys %{ $edges->{$id} // {} } ];
		}
	}
	return @cycles;
}

1;
