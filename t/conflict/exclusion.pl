# Exclusion constraints: if clients of several nodes book the same time, the latest booking stays, on every
# node and in every order of arrival. The others are displaced, and return when the time is free.
#
# Overlap is not transitive: of three bookings, the second can overlap both others. So cancelling one can bring
# back another one, which displaces a third that nobody has touched.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c', 'd' ], schema => <<'SQL');
CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
CREATE TABLE circle (id int PRIMARY KEY, area circle, EXCLUDE USING gist (area WITH &&));
CREATE TABLE late (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&) DEFERRABLE INITIALLY DEFERRED);
SQL
my @writers = ('a', 'b', 'c');

# Test that a table finally has these rows on all nodes, by their ids.
sub ends
{
	my ($table, $expected, $what) = @_;
	my $ids = "SELECT coalesce(string_agg(id::text, ' ' ORDER BY id), '') FROM $table";

	$g->sync;
	ok($g->wait_until(sub { !grep { $g->sql($_, $ids) ne $expected } $g->names }), $what)
	  or diag("expected $expected\n", map { "$_: " . $g->sql($_, $ids) . "\n" } $g->names);
	return;
}

# Run SQL on several nodes while they do not see each other's changes.
sub cross
{
	my (@pieces) = @_;
	$g->sql_all('SELECT replp2p.pause_apply()');
	while (my ($name, $sql) = splice(@pieces, 0, 2)) { $g->sql($name, $sql) }
	$g->sql_all('SELECT replp2p.resume_apply()');
	return;
}

#
# Chains of three. In each one, a, b and c make the bookings 1, 2 and 3, of which 2 overlaps both others. There is
# one chain for each order of their versions, and d receives them in each order of arrival.
#

my @orders = ([ 0, 1, 2 ], [ 0, 2, 1 ], [ 1, 0, 2 ], [ 1, 2, 0 ], [ 2, 0, 1 ], [ 2, 1, 0 ]);
my $n = 0;

# Return the SQL of a booking in a chain.
sub booking
{
	my ($chain, $which) = @_;
	my $from = $chain * 100 + $which * 3;
	return "INSERT INTO booking VALUES ($chain$which, int4range($from, $from + 4))";
}

foreach my $arrival (@orders)
{
	my (@stand, @cancel, @after);

	$g->sql_all('SELECT replp2p.pause_apply()');
	foreach my $order (@orders)
	{
		my $chain = ++$n;
		my %rank = map { $order->[$_] => $_ } 0 .. 2;	# the greatest rank is the latest

		$g->sql($writers[$_], booking($chain, $_)) foreach @$order;
		push @stand, $rank{1} == 2 ? "${chain}1" : ("${chain}0", "${chain}2");
		# cancel the latest booking: the others are judged without it
		push @cancel, "$chain$order->[2]";
		my ($least, $middle) = @$order;
		push @after, abs($least - $middle) == 2 ? ("${chain}0", "${chain}2") : "$chain$middle";
	}
	foreach my $i (@$arrival)
	{
		my $token = $g->sql($writers[$i], 'SELECT replp2p.current_token()');
		$g->sql('d', "SELECT replp2p.resume_apply('$writers[$i]')");
		$g->sql('d', "SELECT replp2p.wait_for_token('$token', '1 minute')");
	}
	$g->sql_all('SELECT replp2p.resume_apply()');
	my $name = join ', ', map { $writers[$_] } @$arrival;
	my $sorted = sub { join ' ', sort { $a <=> $b } @_ };
	ends('booking', $sorted->(@stand), "six chains arrive in the order $name");
	$g->sql_all('DELETE FROM replp2p.conflict_history');
	$g->sql('d', "DELETE FROM booking WHERE id IN (" . join(', ', @cancel) . ")");
	ends('booking', $sorted->(@after), 'the latest booking of each is canceled');
	# in two chains, the second of three returns and displaces one that was in the table
	is($g->sql($_, "SELECT count(*) FROM replp2p.conflicts WHERE resolution = 'displaced' AND kept_row ->> 'id' LIKE '%1'"), 2,
		"$_ lists what was exchanged for it") foreach $g->names;
	$g->sql('d', 'TRUNCATE booking');
	$g->sync;
}

#
# A booking is moved, or overlaps many.
#

$g->sql('a', "INSERT INTO booking VALUES (1, '[0,10)'), (2, '[30,40)')");
$g->sync;
cross('a', "UPDATE booking SET during = '[5,15)' WHERE id = 1", 'b', "UPDATE booking SET during = '[12,18)' WHERE id = 2",
	'c', "INSERT INTO booking VALUES (3, '[17,25)')");
ends('booking', '1 3', 'two are moved, and one is new');
$g->sql('a', 'DELETE FROM booking WHERE id = 3');
ends('booking', '2', 'one that was moved returns');
$g->sql('a', 'TRUNCATE booking');
$g->sync;
cross('a', 'INSERT INTO booking SELECT i, int4range(i, i + 1) FROM generate_series(1, 1100) i', 'b', "INSERT INTO booking VALUES (0, '[0,2000)')");
ends('booking', '0', 'one displaces more than a thousand');
$g->sql('a', 'DELETE FROM booking WHERE id = 0');
ends('booking', join(' ', 1 .. 1100), 'which all return');

#
# An index that finds rows by their bounding boxes, and a constraint that is checked at the commit.
#

cross('a', "INSERT INTO circle VALUES (1, '<(0,0),10>')", 'b', "INSERT INTO circle VALUES (2, '<(15,15),10>')",
	'c', "INSERT INTO circle VALUES (3, '<(0,15),8>')");
ends('circle', '3', 'the latest circle overlaps two');
$g->sql('a', 'DELETE FROM circle WHERE id = 3');
ends('circle', '1 2', 'these do not overlap, although their bounding boxes do');

$g->sql('a', "INSERT INTO late VALUES (1, '[0,10)'), (2, '[10,20)')");
$g->sync;
$g->sql('a', "UPDATE late SET during = int4range(10 - lower(during), 20 - lower(during))");
$g->sync;
$g->same('late', 'two bookings are exchanged in one transaction');
cross('a', "INSERT INTO late VALUES (3, '[20,30)')", 'b', "INSERT INTO late VALUES (4, '[25,35)')");
ends('late', '1 2 4', 'a deferred constraint');
$g->add_cluster('e');
$g->join('e', 'b');
ends('late', '1 2 4', 'also on a node that joins');
$g->sql('e', 'DELETE FROM late WHERE id = 4');
ends('late', '1 2 3', 'the displaced one returns, there too');

$g->stop;
done_testing();
