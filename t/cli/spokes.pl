# The program in a group with the hubs a and b, and the spokes x and y. All run on one machine, so the dsn of a spoke
# would lead to its server. The log of that server shows that the program does not use it.
use strict;
use warnings;
use JSON::PP;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Program;

my %opt = (conf => "log_connections = on\nreplp2p.dead_after = 4\n");
sub home { my $home = PostgreSQL::Test::Utils::tempdir(); return (env => { HOME => File::Spec->rel2abs($home) }) }
my $g = Replp2p->group([qw(a b y)], %opt, hubs => { y => 'b' }, options => { map { $_ => { home() } } qw(a b y) },
	schema => 'CREATE TABLE t (id int PRIMARY KEY)');
$g->sql_all(q{SELECT replp2p.set_peer_password('peer', 'first')});
$g->add_cluster('x', %opt, home());
my %dsn = map { $_ => 'host=127.0.0.1 dbname=postgres port=' . $g->node($_)->port } qw(a b x y);

my @add = ('add', '--name', 'x', '-d', $g->node('x')->connstr('postgres'), '--via', $dsn{a});
program_like([ @add, '--hubs', 'a,nobody' ], 1, qr/"nobody" cannot be a hub/, 'an unknown hub');
program_like([ @add, '--hubs', 'a,y' ], 1, qr/"y" cannot be a hub/, 'a spoke as a hub');
program_like([ @add, '--hubs', 'b' ], 1, qr/joins by one of its hubs/, '--via is no hub');
program_like([ @add, '--via', $dsn{y} ], 1, qr/no node can join by a spoke/, '--via is a spoke');

my $run = program_like([ @add, '--hubs', 'a,b' ], 0, qr/only to its hubs.*node "x" is active/s, 'add makes a spoke');
unlike($run->{err}, qr/warning: (could not log in|node)/, 'and tries no connection that a spoke lacks');
push @{ $g->{names} }, 'x';
like($g->sql('x', 'SELECT dsn FROM replp2p.local_node'), qr/host=127.0.0.1 .* hubs=a,b$/, 'its dsn names the hubs');
program_like([ @add, '--hubs', 'a,b' ], 0, qr/is active/, 'a second run');
program_like([ @add, '--hubs', 'a' ], 1, qr/set_node_dsn/, 'but not with other hubs');
foreach my $name (qw(a b x))
{
	$g->eventually($name, q{SELECT bool_and(state = 'active') AND (SELECT bool_and(status = 'OK') FROM replp2p.health())
		AND (SELECT bool_and(connected) FROM replp2p.stat_links) FROM replp2p.stat_members}) or die "$name has findings";
}

sub nodes_of
{
	my $nodes = decode_json(program('status', '--json', '-d', $dsn{ $_[0] })->{out})->{nodes};

	return join '; ', map { join ' ', @$_{qw(node_name state health)}, @{ $_->{hubs} // [] }, $_->{error} // () } @$nodes;
}

sub visits { return scalar(() = slurp_file($g->node($_[0])->logfile) =~ /authorized: .*application_name=replp2p program/g) }

# Without a host, libpq would go to this server.
local @ENV{qw(PGHOST PGPORT)} = ($g->node('y')->host, $g->node('y')->port);
my $visits = visits('y');
my $all = 'a active OK; b active OK; x active OK a b; y active OK b';
is(nodes_of('a'), $all, 'status on a hub shows the whole group');
is(nodes_of('x'), $all, 'and so does status on a spoke');
unlike(program_like([ 'status', '-d', $dsn{a} ], 0, qr/^ ?x +active +spoke .*OK/m, 'the table names spokes')->{out},
	qr/Could not ask|no answer/, 'and has no note about them');
program_like([ 'config', '-d', $dsn{a} ], 0, qr/on these spokes: x, y/, 'config names the spokes that it does not show');
program_like([ 'config', 'set', 'replp2p.max_lag', '30s', '-d', $dsn{a} ], 2, qr/b: in effect.*also run this command on these spokes: x, y/s,
	'config set names those that lack the change');
program_like([ 'verify', '-d', $dsn{x} ], 0, qr/left out: y/, 'verify names what it leaves out');
program_like([ 'remove', '--name', 'y', '-d', $dsn{a} ], 1, qr/is a spoke.*there/s, 'remove does not evict a spoke that runs');
program_like([ 'uninstall', '--all', '-y', '-d', $dsn{a} ], 1, qr/these spokes: x, y/, 'the group is not dissolved before its spokes');

sub password_of { return $g->sql($_[0], q{SELECT replp2p.peer_password('peer')}) }

program_like([ 'rotate-password', '-d', $dsn{a} ], 2, qr/nothing was changed.*spokes: x, y/, 'rotate-password does not lock out spokes');
program_like([ 'rotate-password', '--force', '-d', $dsn{a} ], 2, qr/on each: x, y/, 'unless it is forced');
my $password = password_of('a');
program_like([ 'rotate-password', '-d', $dsn{x} ], 0, qr/password of its hub/, 'on a spoke, it makes no further password');
is_deeply([ map { password_of($_) } qw(a b x y) ], [ ($password) x 3, 'first' ], 'but takes that of the hubs');
is(visits('y'), $visits, 'no command has connected to a spoke that -d does not name');

$g->node('y')->stop;
$g->eventually('a', q{SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = 'y'}) or die 'y is heard';
like(nodes_of('a'), qr/; y unreachable UNKNOWN b$/, 'status shows a spoke that is off');
$g->sql('a', "INSERT INTO t VALUES ($_)") foreach 1 .. 3;
$g->captured('a');
cmp_ok(decode_json(program('status', '--json', '-d', $dsn{a})->{out})->{nodes}[3]{lag_transactions}, '>=', 3, 'and how far it is behind');
ok($g->eventually('a', q{SELECT lag_transactions = 0 FROM replp2p.stat_members WHERE node_name = 'x'}), 'the other one lacks nothing');
program_like([ 'remove', '--name', 'y', '-y', '-d', $dsn{a} ], 1, qr/is a spoke.*--evict/s, 'nor one that is off');
program_like([ 'remove', '--name', 'y', '-y', '--evict', '-d', $dsn{a} ], 0, qr/is evicted/, 'unless it is told to');
program_like([ 'remove', '-d', $dsn{x} ], 0, qr/is removed/, 'a spoke leaves');

$g->node($_)->stop foreach qw(a b x);
done_testing();
