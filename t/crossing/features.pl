# Features work in combination. A group has a table for each pair of table features. Each table gets each change,
# and the changes reach another node in each way. With one writer, the nodes must then equal a plain server that has
# run the same statements. With two writers, they must equal one another.
#
# A new feature is one entry in a list: t/Replp2p/Crossing/Tables.pm, Changes.pm or Ways.pm.
#
#   RP_SEED      repeats the random choices
#   RP_TABLES    only so many tables, chosen at random
#   RP_SECONDS   takes the ways in random order, and begins none after this time
#   RP_NARROW    for how many seconds to search for the table and the change that have caused a crash
#   TABLE, CHANGE, WAY, WRITERS
#                only these, with commas: TABLE=range+counter,toast CHANGE=update WAY=parallel WRITERS=1
use strict;
use warnings;
use List::Util qw(any shuffle uniq);
use Test::More;
use Replp2p;
use Replp2p::Crossing;
use Replp2p::Crossing::Ways;
use Replp2p::Leader qw(refusal);

my $NARROWING_SECONDS = 300;
my $FAILURES_SHOWN = 12;

my $seed = $ENV{RP_SEED} // int(rand(1e6));
Replp2p::seed($seed);
srand($seed);

my @tables = chosen('TABLE', sub { $_[0]->label }, Replp2p::Crossing::Tables->all);
my @changes = chosen('CHANGE', sub { $_[0] }, Replp2p::Crossing::Changes::names());
my @ways = chosen('WAY', sub { $_[0] }, Replp2p::Crossing::Ways::names());
my $until = !$ENV{WAY} && $ENV{RP_SECONDS} && time + $ENV{RP_SECONDS};
my ($x, %refusals, %detours, @report);

@tables = grep { defined } (shuffle @tables)[ 0 .. $ENV{RP_TABLES} - 1 ] if $ENV{RP_TABLES} && !$ENV{TABLE};
@ways = shuffle @ways if $until;
@ways = ((grep { way($_)->{no_rules} } @ways), (grep { !way($_)->{no_rules} } @ways));

foreach my $name (@ways)
{
	foreach my $writers (grep { $_ == ($ENV{WRITERS} || $_) } @{ way($name)->{writers} })
	{
		next if $until && time > $until;
		way_test($name, $writers, @$_) foreach grep { @$_ } map {
			my $empties = $_;
			[ grep { !Replp2p::Crossing::Changes::empties($_) == !$empties } @changes ]
		} 0, 1;
	}
}
refusals_test();
report();
done_testing();

sub way { return Replp2p::Crossing::Ways::way($_[0]) }

# Return the entries of a list that an environment variable names, or all.
sub chosen
{
	my ($variable, $name_of, @all) = @_;
	my %by_name = map { $name_of->($_) => $_ } @all;

	return @all unless $ENV{$variable};
	return map { $by_name{$_} // BAIL_OUT("$variable: there is no $_") } split /,/, $ENV{$variable};
}

# Let changes take a way in the group $x. Return the cells, the proof, and what is wrong. Die if the group is unusable.
sub way_take
{
	my ($name, $writers, @changes) = @_;
	my $way = way($name);
	my ($refused, $message) = @{ $way->{refuses} // [''] };

	Replp2p::time_limit_start();
	$x->rules_set unless $way->{no_rules};
	my @cells = map { my $table = $_; map { [ $table, $_ ] } grep { $_ ne $refused } @changes } $x->tables;
	return ([], 'nothing is left to cross') unless @cells;

	Replp2p::Crossing::Ways::leader_switch($x, 1) if $way->{leader};
	my @result = $x->pass($way, $writers, @cells);

	if (any { $_ eq $refused } @changes)
	{
		my ($error) = refusal($x->group, 'a', $x->script(1, [ [ ($x->tables)[0], $refused ] ])) =~ /ERROR:  (?:\w{5}: )?(.*)/;

		die "replp2p accepts the change $refused\n" unless $error && $error =~ $message;
		$refusals{"the change $refused in the way $name"} = [ 'replp2p', $error ];
	}
	Replp2p::Crossing::Ways::leader_switch($x, 0) if $way->{leader};
	return (\@cells, @result);
}

sub way_test
{
	my ($name, $writers, @changes) = @_;
	my $what = "$name, $writers writer" . ($writers > 1 ? 's' : '') . ', ' . (@changes > 1 ? @changes . ' changes' : $changes[0]);
	my $began = time;
	my ($cells, $proof, @wrong) = eval {
		$x ||= Replp2p::Crossing->new(@tables);
		way_take($name, $writers, @changes);
	};
	my $death = $@;

	%refusals = (%refusals, %{ $x->refusals }) if $x;
	if (!$cells)
	{
		fail($what);
		diag($death =~ s/\non \w+ with sql .*//sr);
		my ($tables, $changes) = narrowed($name, $writers, [ $x ? $x->tables : @tables ], \@changes);
		diag('alone: ' . command($name, $writers, $tables, $changes));
		return group_discard();
	}
	ok(!@wrong, $what);
	diag("$_->[2]: " . command($name, $writers, [ $_->[0] ], [ $_->[1] ])) foreach grep { defined } @wrong[ 0 .. $FAILURES_SHOWN - 1 ];
	diag('wrong tables: ' . join ',', uniq map { $_->[0]->label } @wrong) if @wrong > $FAILURES_SHOWN;

	my @reasons = map { way($name)->{detour} ? way($name)->{detour}->(@$_, $writers) : () } @$cells;
	$detours{"$name: $_"}++ foreach @reasons;
	push @report, sprintf('%-40s %6d %7d %4d  %s', $what, @$cells - @reasons, scalar @reasons, time - $began, $proof);
}

sub command
{
	my ($name, $writers, $tables, $changes) = @_;

	return sprintf('RP_SEED=%d TABLE=%s CHANGE=%s WAY=%s WRITERS=%d make check TESTS=crossing/features', $seed,
		join(',', map { $_->label } @$tables), join(',', @$changes), $name, $writers);
}

sub group_discard
{
	Replp2p::Cluster->remove_all;
	undef $x;
}

# A crash does not say which table and which change have caused it. So try half of them in a new group, again and again.
sub narrowed
{
	my ($name, $writers, @lists) = @_;
	my $until = time + ($ENV{RP_NARROW} // $NARROWING_SECONDS);
	my $fails = sub {
		my ($tables, $changes) = @_;

		group_discard();
		return !eval { $x = Replp2p::Crossing->new(@$tables); way_take($name, $writers, @$changes); 1 };
	};

	foreach my $list (@lists)
	{
		while (@$list > 1 && time < $until)
		{
			my @whole = @$list;
			my @first = splice @$list, 0, @$list / 2;

			next if $fails->(@lists);
			@$list = @first;
			next if $fails->(@lists);
			@$list = @whole;
			last;
		}
	}
	return @lists;
}

# Otherwise the test would pass if replp2p refused every table.
sub refusals_test
{
	my @tried = grep { ($refusals{ $_->label } // [''])->[0] ne 'PostgreSQL' } @tables;

	@tried = grep { !$_->has_rule } @tried unless $x && $x->{has_rules};
	is_deeply([ map { $_->label } grep { $refusals{ $_->label } } @tried ], [ map { $_->label } grep { $_->is_refused } @tried ],
		'replp2p refuses just the pairs that the manual names');
}

sub report
{
	my %refused;

	push @{ $refused{"$refusals{$_}[0] refuses: $refusals{$_}[1]"} }, $_ foreach sort keys %refusals;
	Replp2p::figure($_) foreach sprintf('%d tables, %d changes', scalar(grep { !$refusals{ $_->label } } @tables), scalar @changes),
	  sprintf('%-40s %6s %7s %4s  %s', qw(way cells detours s proof)), @report,
	  (map { "$_ (" . join(', ', @{ $refused{$_} }) . ')' } sort keys %refused),
	  map { "$detours{$_} cells take a detour in $_" } sort keys %detours;
}
