# Relay nodes, and the paths on which changes reach the nodes: replp2p.topology and replp2p.location.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.dead_after = 3s\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a');
SQL
my @tables = ('a', 'b', 'c');
my $written = 1;

# A relay joins. It copies no table.
$g->add_cluster('r', conf => "replp2p.dead_after = 3s\n");
my $invite = $g->sql('b', 'SELECT replp2p.create_invite()');
$g->sql('r', sprintf("SELECT replp2p.join_group('r', '%s', '%s', 'relay')", $g->dsn_of('r'), $invite));
$g->ready('r');
push @{ $g->{names} }, 'r';
ok($g->eventually($_, q{SELECT role = 'relay' FROM replp2p.stat_members WHERE node_name = 'r'}), "$_ knows the relay") foreach $g->names;
is($g->sql('r', q{SELECT to_regclass('t') IS NULL}), 't', 'it has no tables');

# Each node writes a row, and all others get it.
sub all_get_all
{
	my ($what) = @_;
	my @writers = @_ > 1 ? @_[ 1 .. $#_ ] : @tables;
	$g->sql($_, sprintf("INSERT INTO t VALUES (%d, '%s')", ++$written, $_)) foreach @writers;
	foreach my $name (@writers)
	{
		ok($g->eventually($name, "SELECT count(*) = $written FROM t"), "$what: $name has all rows");
	}
}

sub sources_are
{
	my ($name, $expected, $what) = @_;
	ok($g->eventually($name, q{SELECT string_agg(source, ',' ORDER BY origin) FROM replp2p.stat_lag WHERE origin IN ('a', 'b', 'c') AND source IS NOT NULL}, $expected), $what);
}

all_get_all('mesh');
$g->sql('a', 'ALTER TABLE t ADD w int');
$g->sync;
is($g->sql('c', q{SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'w'}), 1, 'a schema change passes a relay');
is($g->sql('r', q{SELECT coalesce(string_agg(detail, '; '), '') FROM replp2p.health() WHERE heard IS NULL AND status <> 'OK'}), '', 'the relay has no findings');

# Calls that a relay refuses.
foreach my $case ([ 'r', 'SELECT replp2p.create_invite()', qr/a relay cannot invite nodes/ ],
	[ 'r', 'CREATE TABLE u (id int)', qr/because it is a relay/ ],
	[ 'a', q{SELECT replp2p.set_node_role('r', 'peer')}, qr/is a relay, and has no tables.*leave_group.*join_group/s ],
	[ 'a', q{SELECT replp2p.set_node_role('b', 'relay')}, qr/cannot become a relay.*leave_group.*join_group/s ],
	[ 'a', q{SELECT replp2p.set_node_role('b', 'king')}, qr/there is no role "king"/ ])
{
	my ($name, $sql, $error) = @$case;
	my ($rc, $out, $err) = $g->node($name)->psql('postgres', $sql);
	like($err, $error, "refused: $sql");
}

# A hub, which can fail.
$g->set($_, 'replp2p.topology', 'hub') foreach $g->names;
sources_are('a', 'r,r', 'with a hub, nodes get all changes from the relay');
sources_are('r', 'a,b,c', 'the relay gets them from their origins');
all_get_all('hub');
$g->node('r')->stop('immediate');
sources_are('a', 'b,c', 'without the relay, they get them from the origins');
all_get_all('hub without relay');
$g->node('r')->start;
sources_are('a', 'r,r', 'the relay is used again');

# A ring of four: the two neighbours are the only sources.
$g->set($_, 'replp2p.topology', 'ring') foreach $g->names;
ok($g->wait_until(sub {
	my %asked = map { $_ => $g->sql($_, 'SELECT count(DISTINCT source) FROM replp2p.stat_lag') } $g->names;
	return !grep { $_ > 2 } values %asked;
}), 'in a ring, each node asks its two neighbours');
all_get_all('ring');
$g->node('b')->stop('immediate');
all_get_all('ring without b', 'a', 'c');
$g->node('b')->start;

# Two locations: one of the two nodes in lisbon asks the origin, the other one asks its neighbour.
$g->set($_, 'replp2p.topology', undef) foreach $g->names;
$g->set($_, 'replp2p.location', $_ eq 'a' || $_ eq 'r' ? 'berlin' : 'lisbon') foreach $g->names;
ok($g->wait_until(sub {
	my @from_a = grep { $g->sql($_, q{SELECT source FROM replp2p.stat_lag WHERE origin = 'a'}) eq 'a' } 'b', 'c';
	return @from_a == 1;
}), 'changes cross the line between two locations once');
is($g->sql('a', q{SELECT location FROM replp2p.stat_members WHERE node_name = 'b'}), 'lisbon', 'stat_members shows the location');
all_get_all('locations');
$g->sync;

# The line between the locations is slow for some seconds. The neighbours still do not use it at the same time.
my $received = q{SELECT bytes_received FROM replp2p.stat_links WHERE node_name = 'a'};
my $before = $g->sql('b', $received) + $g->sql('c', $received);
$g->set($_, 'replp2p.remote_bandwidth', '64kB') foreach 'b', 'c';
my $began = time;
foreach (1 .. 10)
{
	$written++;
	$g->sql('a', "INSERT INTO t SELECT $written, string_agg(md5(random()::text), '') FROM generate_series(1, 1000)");
}
ok($g->eventually($_, "SELECT count(*) = $written FROM t"), "$_ has all changes") foreach 'b', 'c';
cmp_ok(time - $began, '>=', 3, 'which replp2p.remote_bandwidth has slowed down');
cmp_ok($g->sql('b', $received) + $g->sql('c', $received) - $before, '<', 400_000, 'they have crossed the line once');
# A member with a slow line slows down nobody else.
$g->set('c', 'replp2p.location', 'porto');
$g->set('b', 'replp2p.remote_bandwidth', undef);
sources_are('c', 'a,b', 'a node at a third location asks the origins');
foreach (1 .. 10)
{
	$written++;
	$g->sql('a', "INSERT INTO t SELECT $written, string_agg(md5(random()::text), '') FROM generate_series(1, 5000)");
}
ok($g->eventually('b', "SELECT count(*) = $written FROM t"), 'b has all changes');
$g->sql('b', sprintf(q{INSERT INTO t VALUES (%d, 'b')}, ++$written));
ok($g->eventually('a', "SELECT count(*) = $written FROM t"), 'and a those of b');
cmp_ok($g->sql('c', 'SELECT count(*) FROM t'), '<', $written, 'while c, whose line is slow, still waits for some');
$g->set('c', 'replp2p.remote_bandwidth', undef);
$g->sync;
my %digest = map { $g->digest($_, 't') => 1 } @tables;
is(scalar keys %digest, 1, 'the table is the same on all nodes');

# A peer becomes a relay, and a relay a peer, as the errors of set_node_role() say.
sub join_again
{
	my ($name, $role) = @_;
	$g->sql($name, 'SELECT replp2p.leave_group()');
	ok($g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_members'), "$name has left");
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s', '%s')", $name, $g->dsn_of($name),
		$g->sql('a', 'SELECT replp2p.create_invite()'), $role));
	$g->ready($name);
	ok($g->eventually('a', "SELECT role = '$role' FROM replp2p.stat_members WHERE node_name = '$name' AND state = 'active'"), "$name is a $role now");
}

join_again('r', 'peer');
is($g->digest('r', 't'), $g->digest('a', 't'), 'a relay that has become a peer has the tables');
join_again('c', 'relay');
$g->sql('r', q{INSERT INTO t VALUES (0, 'r')});
ok($g->eventually($_, 'SELECT count(*) = 1 FROM t WHERE id = 0'), "$_ gets its changes") foreach 'a', 'b';
is($g->sql('c', 'SELECT count(*) FROM t WHERE id = 0'), 0, 'the tables of a new relay stay as they were');

done_testing();
