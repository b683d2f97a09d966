# In a group of six nodes three ask an origin for its changes, and the others ask one of these three
# (a relay).
#
# If the link to a relay is cut, the node asks the origin at once, and returns to the relay when the
# link is restored. If a relay hangs, the node notices this from what the origin reports about
# itself, and no longer waits for the relay. To make a relay hang, the test stops its gossip worker:
# then it still answers, but has nothing new. Until then, the node knows of a change that it has not received.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

use constant FANOUT => 3;		# as P2P_FANOUT in src/core/p2p_relay.h

my @names = ('a' .. 'f');
my $g = Replp2p->group(\@names, schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');

# Return from which node each other node pulls the changes of an origin.
sub sources
{
	my ($origin) = @_;
	return map { $_ => $g->sql($_, "SELECT source FROM replp2p.stat_lag WHERE origin = '$origin'") }
		grep { $_ ne $origin } @names;
}

sub source_is
{
	my ($name, $origin, $source, $what) = @_;
	return ok($g->eventually($name, "SELECT source FROM replp2p.stat_lag WHERE origin = '$origin'", $source),
		"$what: $name asks $source for the changes of $origin");
}

# Return whether as many nodes as the fan-out ask the origin, and each other node asks one of these.
sub is_a_tree
{
	my ($origin) = @_;
	my %source = sources($origin);
	my @direct = grep { $source{$_} eq $origin } keys %source;
	return @direct == FANOUT &&
		!grep { my $relay = $source{$_}; $relay ne $origin && !grep { $_ eq $relay } @direct } keys %source;
}

# Write a row on each node, and wait until the receivers have all rows.
my $id = 0;
sub rows_reach
{
	my ($what, @receivers) = @_;
	my @tokens;

	foreach my $name (@names)
	{
		$id++;
		$g->sql($name, "INSERT INTO t VALUES ($id, '$name')");
		push @tokens, $g->sql($name, 'SELECT replp2p.current_token()');
	}
	foreach my $receiver (@receivers)
	{
		$g->sql($receiver, "SELECT replp2p.wait_for_token('$_', '3 minutes')") foreach @tokens;
		is($g->sql($receiver, 'SELECT count(*) FROM t'), $id, "$what: $receiver has all rows");
	}
}

ok($g->wait_until(sub { !grep { !is_a_tree($_) } @names }),
	'each origin is asked by three, the others ask one of these');
rows_reach('over relays', @names);

my %source = sources('a');
my ($child) = sort grep { $source{$_} ne 'a' } keys %source;
my $relay = $source{$child};

# The link to the relay is cut and restored.
$g->set($child, 'replp2p.unreachable_peers', $relay);
source_is($child, 'a', 'a', 'cut off from its relay');
rows_reach('cut off from a relay', grep { $_ ne $relay } @names);
$g->set($child, 'replp2p.unreachable_peers', undef);
source_is($child, 'a', $relay, 'healed');
rows_reach('healed', @names);

# The relay hangs.
my @others = grep { $_ ne $relay } @names;

$g->eventually($child, q{SELECT last_applied_stamp < clock_timestamp() - interval '3 s' FROM replp2p.stat_lag WHERE origin = 'a'});
my $pid = $g->suspend($relay, 'gossip');
my $clock = $g->sql('a', 'SELECT clock_timestamp()');
$g->sql('a', q{UPDATE t SET v = 'on its way' WHERE id = 1});
my $lag = '';
$g->wait_until(sub {
	$lag = $g->sql($child, "SELECT CASE WHEN lag > clock_timestamp() - '$clock' + interval '2 s' THEN 'that of the last one' WHEN lag > '0' THEN 'right' END
		FROM replp2p.stat_lag WHERE origin = 'a'");
	return $lag ne '' || $g->sql($child, q{SELECT count(*) FROM t WHERE v = 'on its way'});
});
is($lag, 'right', 'lag is the age of a change that is on its way, not of the last one');
rows_reach("while $relay hangs", @others);
source_is($child, 'a', 'a', "while $relay hangs");
kill 'CONT', $pid;
rows_reach("$relay is back", @names);
$g->same('t');

$g->stop;
done_testing();
