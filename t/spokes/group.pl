# A group with the hubs a and b, the ordinary member c, and the spokes x and y. No member can connect to a
# spoke: the test sees in the servers' logs who has connected to whom.
use strict;
use warnings;

use PostgreSQL::Test::Utils qw(slurp_file system_or_bail);
use Replp2p;
use Test::More;

my $g = Replp2p->group([qw(a b c x y)], hubs => { x => 'a,b', y => 'b,a' },
	conf => "log_connections = on\nreplp2p.dead_after = 6s\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my $id = 0;

sub write_everywhere
{
	my ($what, @names) = @_;

	local $g->{names} = [@names];
	$g->sql($_, "INSERT INTO t VALUES (@{[ ++$id ]}, '$_')") foreach @names;
	$g->sync;
	$g->same('t', $what);
}

sub links_are
{
	my ($name, $expected) = @_;

	ok($g->eventually($name, "SELECT string_agg(node_name || CASE WHEN connected THEN '' ELSE '?' END, ' ' ORDER BY node_name)
		= '$expected' FROM replp2p.stat_links"), "$name has the links $expected");
}

sub state_is
{
	my ($name, $of, $state) = @_;

	ok($g->eventually($name, "SELECT state = '$state' FROM replp2p.stat_members WHERE node_name = '$of'"),
		"$name sees that $of is $state");
}

# Return the nodes that have connected to a node as its peers.
sub visitors
{
	my ($name) = @_;
	my %seen = map { $_ => 1 } slurp_file($g->node($name)->logfile) =~ /authorized: user=peer .*application_name=replp2p (?:join )?([a-z])$/mg;

	return join ' ', sort keys %seen;
}

write_everywhere('the rows of all nodes reach all others', $g->names);
links_are('a', 'b c x y');
links_are('c', 'a b');
links_are('x', 'a b');
state_is('x', 'y', 'active');
is(visitors('c'), 'a b', 'no spoke connects to a member that is not its hub');
ok($g->eventually('a', "SELECT count(*) = 3 FROM pg_stat_activity WHERE application_name = 'replp2p x'"),
	'a spoke has three connections to a hub');
ok($g->eventually($_, "SELECT string_agg(detail, '; ') FROM replp2p.health() WHERE status <> 'OK'", ''), "health() of $_ finds nothing")
  foreach $g->names;

#
# The hub's requests, through the tunnel.
#

$g->sql('x', "INSERT INTO t SELECT i, (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 1000) j)
	FROM generate_series(1001, 1400) i");
$g->sync('x');
$g->same('t', 'a transaction of a spoke that is larger than the window arrives');

$g->sql('x', 'ALTER TABLE t ADD COLUMN w int DEFAULT 1');
$g->sync('x');
$g->sql('c', 'CREATE ROLE reader; GRANT SELECT ON t TO reader; ALTER TABLE t ALTER w TYPE bigint');
$g->sync('c');
$g->same_database('after schema changes of a spoke and of another member');

$g->change_alone('x', 't', "UPDATE t SET v = 'differs' WHERE id = 1");
is($g->sql('a', q{SELECT node_name FROM replp2p.verify('t') WHERE "row"::text ~ 'differs'}), 'x', 'a hub verifies its spokes');
like($g->sql_as($ENV{PGUSER} // getpwuid($<), 'x', q{SELECT string_agg(node_name, ' ' ORDER BY node_name) FROM replp2p.verify('t')}),
	qr/^a b x\n.*cannot compare with 2 members/s, 'a spoke verifies its hubs, and says that it leaves out the others');
$g->sql('x', "SELECT replp2p.sync_table('t', 'b')");
$g->same('t', 'a spoke repairs a table from a hub');

# With this interval, the acknowledgements arrive in time only if the hubs ask for them.
$g->set($_, 'replp2p.gossip_interval', '10min') foreach qw(c y);
$g->sql('x', "INSERT INTO t VALUES (1999, 'x')");
is($g->node('x')->psql($Replp2p::DB, "SELECT replp2p.wait_for_replication(timeout => '3 minutes')"), 0,
	'a spoke waits for members to which it has no link');
$g->set('x', $_->[0], $_->[1]) foreach [ 'replp2p.synchronous_nodes', 'c,y' ], [ synchronous_standby_names => 'replp2p' ];
$g->eventually('x', "SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'") or die 'x has no sync worker';
is($g->node('x')->psql($Replp2p::DB, "INSERT INTO t VALUES (1998, 'x')", timeout => 180), 0, 'and so does a synchronous commit');
$g->set('x', 'synchronous_standby_names', undef);
$g->set($_, 'replp2p.gossip_interval', undef) foreach qw(c y);

#
# Failures.
#

$g->node('a')->stop('immediate');
write_everywhere('the second hub stands in for the first', qw(b c x y));
state_is('x', 'a', 'unreachable');
$g->node('a')->start;
$g->up('a');
links_are('a', 'b c x y');

# Only x gets the last row of a, and then writes a row that depends on it.
$g->set('a', 'replp2p.unreachable_peers', 'b,c,y');
$g->set('x', 'replp2p.unreachable_peers', 'b');
links_are('x', 'a b?');
$g->sql('a', "INSERT INTO t VALUES (2000, 'a')");
$g->eventually('x', 'SELECT count(*) = 1 FROM t WHERE id = 2000') or die 'x does not get the row';
$g->node('a')->stop('immediate');
$g->set('x', 'replp2p.unreachable_peers', '');
write_everywhere('a hub gets from a spoke what only the spoke has of a lost hub', qw(b c x y));
$g->node('a')->start;
$g->set('a', 'replp2p.unreachable_peers', '');

links_are('b', 'a c x y');
$g->sql('y', "INSERT INTO t VALUES (2001, 'y')");
$g->node('y')->stop('fast');
ok($g->eventually('x', 'SELECT count(*) = 1 FROM t WHERE id = 2001'), 'a spoke hands over its last commit at a shutdown');
state_is($_, 'y', 'unreachable') foreach qw(b c x);
is($g->sql('x', "SELECT count(*) FROM replp2p.health() WHERE status <> 'OK' AND heard IS NULL AND detail ~ '\"y\"'"), 0, 'a spoke does not report another one');
my $clone = Replp2p::Cluster->new('clone');
mkdir $clone->basedir;
system_or_bail('cp', '-a', $g->node('y')->data_dir, $clone->data_dir);
$clone->append_conf('postgresql.conf', 'port = ' . $clone->port);
$g->node('y')->start;
$g->up('y');
write_everywhere('a spoke returns', $g->names);

my $tunnel = q{SELECT string_agg(pid::text, ' ') FROM pg_stat_activity WHERE application_name = 'replp2p y' AND query ~ 'x53'};
links_are('b', 'a c x y');
my $before = $g->sql('b', $tunnel);
my $offset = -s $g->node('b')->logfile;
$clone->start;
# its two links, and three attempts to open a tunnel
$g->wait_until(sub { 5 <= (() = slurp_file($g->node('b')->logfile, $offset) =~ /application_name=replp2p y$/mg) })
  or die 'the clone does not connect';
is($g->sql('b', $tunnel), $before || 'a pid', 'a hub does not take the tunnel of a clone');
$clone->stop;

#
# Becoming a spoke, and what a spoke cannot do.
#

sub refused
{
	my ($name, $sql, $expected) = @_;
	my (undef, undef, $err) = $g->node($name)->psql($Replp2p::DB, $sql);

	like($err, qr/$expected.*HINT/s, $expected);
}

sub hubs_set { return "SELECT replp2p.set_node_dsn('$_[0]', '@{[ Replp2p::dsn($g->node($_[0])) ]} $_[1]')" }

refused('x', 'SELECT replp2p.create_invite()', 'a spoke cannot invite nodes');
refused('c', hubs_set('c', 'hubs=x'), 'Node "x" is a spoke itself');
refused('c', hubs_set('c', 'hubs=a,nobody'), 'The group has no node "nobody"');
refused('c', hubs_set('c', 'hubs=c'), 'A node cannot be its own hub');
refused('c', hubs_set('c', 'hubs=a,,b'), 'The value of "hubs" must have');
refused('a', hubs_set('c', 'hubs=a'), 'cannot choose the hubs of another node');

$g->sql('c', hubs_set('c', 'hubs=a'));
$g->sql('x', hubs_set('x', 'hubs=b'));
links_are('a', 'b c y');
links_are('b', 'a x y');
write_everywhere('spokes of different hubs get the rows of each other', $g->names);
refused('a', 'SELECT replp2p.leave_group()', 'this node is the only hub of node "c"');

$g->sql('x', hubs_set('x', ''));
links_are('x', 'a b');
write_everywhere('a spoke becomes an ordinary member', $g->names);

$g->stop;
done_testing();
