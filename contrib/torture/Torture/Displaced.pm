# Torture::Displaced: the displaced rows of a node at rest, and whether each of them has a reason.
#
# A row may be displaced if it lacks a parent outside its cycle of tables, or if a row in its table has the same
# unique value. The others are taken in descending order of version. Each one claims its unique value, and keeps
# lesser rows out. A claim belongs in its table if all its parents are there, or are claims that belong there.
#
# A row that lacks only parents of keys with ON DELETE SET NULL has a stand-in, with NULL for exactly those.
#
# The versions of a displaced row can differ between nodes: a node that displaces it later may have dropped its
# version as stable. But all nodes must have the same order among rows with the same unique value.
package Torture::Displaced;

use strict;
use warnings;

use JSON::PP qw(decode_json);
use List::Util qw(all any);

# Read a node. The tables are described as in Torture::Workload::ForeignKeys.
sub new
{
	my ($class, $cluster, $tables) = @_;
	my $self = bless { name => $cluster->name, tables => $tables, displaced => [] }, $class;
	my $session = $cluster->session;

	$session->query('BEGIN ISOLATION LEVEL REPEATABLE READ');
	foreach my $table (sort keys %$tables)
	{
		values_add($self->{shown} //= {}, $table, decode_json($_->[0])) foreach $session->query("SELECT to_jsonb(t) FROM $table t");
	}
	foreach my $found ($session->query(<<'SQL'))
SELECT relation, "row", has_stand_in, concat_ws(' ', relation, "row", CASE WHEN has_stand_in THEN 'with a stand-in' END)
FROM replp2p.displaced ORDER BY stamp DESC NULLS LAST, key DESC
SQL
	{
		my ($table, $row, $has_stand_in, $words) = @$found;

		push @{ $self->{displaced} }, { table => $table, row => decode_json($row), has_stand_in => $has_stand_in eq 't', words => $words }
			if $tables->{$table};
	}
	$self->ranks_add;
	return $self;
}

sub ranks_add
{
	my ($self) = @_;
	my %rivals;

	foreach my $displaced (grep { $self->{tables}{ $_->{table} }{unique} } @{ $self->{displaced} })
	{
		$displaced->{words} .= ' as number ' . ++$rivals{ $displaced->{table} }{ $displaced->{row}{code} } . ' with its code';
	}
	return;
}

# Enter a row into a hash by which it is found: table, column, value.
sub values_add
{
	my ($rows, $table, $row) = @_;

	$rows->{$table}{$_}{ $row->{$_} } = $row foreach grep { defined $row->{$_} } qw(id code);
	return;
}

sub summary
{
	my ($self) = @_;
	my @rows = @{ $self->{displaced} };

	return sprintf '%d rows in the tables, and %d displaced, %d of them with a stand-in',
		scalar(map { keys %{ $_->{id} } } values %{ $self->{shown} }), scalar @rows, scalar grep { $_->{has_stand_in} } @rows;
}

# Return the rows that only one of two nodes has displaced, in words.
sub differences
{
	my ($self, $other) = @_;
	return ($self->not_on($other), $other->not_on($self));
}

sub not_on
{
	my ($self, $other) = @_;
	my %there = map { $_->{words} => 1 } @{ $other->{displaced} };

	return map { "$_ is displaced on $self->{name}, and not on $other->{name}" } grep { !$there{$_} } map { $_->{words} } @{ $self->{displaced} };
}

# Return the keys by which a displaced row has no parent in the tables.
sub missing
{
	my ($self, $displaced) = @_;
	my $row = $displaced->{row};

	return grep { defined $row->{ $_->{name} } && !$self->{shown}{ $_->{parent} }{ $_->{column} }{ $row->{ $_->{name} } } }
		@{ $self->{tables}{ $displaced->{table} }{keys} };
}

# The same, without the keys that allow a stand-in.
sub needed
{
	my ($self, $displaced) = @_;
	return grep { $_->{delete} ne 'SET NULL' } $self->missing($displaced);
}

sub has_rival
{
	my ($self, $displaced, $rows) = @_;
	my ($table, $code) = ($displaced->{table}, $displaced->{row}{code});

	return $self->{tables}{$table}{unique} && defined $code && $rows->{$table}{code}{$code};
}

# Return whether the table has the right stand-in for a displaced row, or no row if none is due.
sub fits_table
{
	my ($self, $displaced) = @_;
	my $shown = $self->{shown}{ $displaced->{table} }{id}{ $displaced->{row}{id} };
	my @missing = $self->missing($displaced);
	my %expected = (%{ $displaced->{row} }, map { $_->{name} => undef } @missing);

	return !$shown unless $displaced->{has_stand_in};
	return $shown && @missing && !$self->needed($displaced) && all { ($shown->{$_} // '') eq ($expected{$_} // '') } keys %expected;
}

sub claims
{
	my ($self) = @_;
	my (@claims, %claimed);

	foreach my $displaced (grep { !$_->{has_stand_in} } @{ $self->{displaced} })
	{
		next if any { !$_->{cyclic} } $self->needed($displaced);
		next if any { $self->has_rival($displaced, $_) } $self->{shown}, \%claimed;
		values_add(\%claimed, @$displaced{qw(table row)});
		push @claims, $displaced;
	}
	return @claims;
}

# Return the claims that lack only each other.
sub closed_claims
{
	my ($self) = @_;
	my @claims = $self->claims;
	my $before = -1;

	while (@claims != $before)
	{
		my %claimed;

		$before = @claims;
		values_add(\%claimed, @$_{qw(table row)}) foreach @claims;
		@claims = grep {
			my $row = $_->{row};
			all { $claimed{ $_->{parent} }{ $_->{column} }{ $row->{ $_->{name} } } } $self->needed($_);
		} @claims;
	}
	return @claims;
}

# Return the rows that should not be displaced as they are, in words.
sub without_reason
{
	my ($self) = @_;

	return ((map { "$_->{words} is displaced on $self->{name} without a reason" } $self->closed_claims),
		map { "$_->{words} is displaced on $self->{name}, and the table does not fit that" } grep { !$self->fits_table($_) } @{ $self->{displaced} });
}

1;
