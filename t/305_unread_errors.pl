# A client that does not read an error can be terminated, and keeps no node from becoming the leader.
use strict;
use warnings;
use IO::Socket::UNIX;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE ROLE mallory LOGIN; GRANT USAGE ON SCHEMA public TO mallory');
my $hers = q{FROM pg_stat_activity WHERE usename = 'mallory'};
my @sockets;

sub message { return $_[0] . pack('N', 4 + length $_[1]) . $_[1] }

# Connect, send these messages, and read nothing.
sub client_start
{
	my $node = $g->node(shift);
	my $socket = IO::Socket::UNIX->new(Peer => $node->host . '/.s.PGSQL.' . $node->port) or die "connect: $!";

	print $socket join('', message('', pack('nn', 3, 0) . "user\0mallory\0database\0postgres\0\0"), @_);
	push @sockets, $socket;
}

# Repeat a failing query until the socket is full. Of three sessions with different offsets, one stops in an error.
sub clients_stall
{
	my ($name, $sql) = @_;

	client_start($name, message('S', '') x $_, message('Q', "$sql\0") x 400) foreach 0 .. 2;
	$g->eventually($name, "SELECT count(*) >= 3 AND bool_and(wait_event IS NOT DISTINCT FROM 'ClientWrite') $hers") or die;
}

clients_stall('a', 'SELECT 1 / 0');
$g->sql('a', "SELECT pg_terminate_backend(pid) $hers");
ok($g->eventually('a', "SELECT count(*) = 0 $hers"), 'pg_terminate_backend() ends her sessions');

client_start('a', message('Q', q{DO $$BEGIN EXECUTE 'SELECT pg_sleep(1000) --' || repeat('x', 1000000); END$$} . "\0"));
$g->eventually('a', "SELECT pg_terminate_backend(pid) $hers AND wait_event = 'PgSleep'") or die;
ok($g->eventually('a', "SELECT count(*) = 0 $hers"), 'also if only the last message fills the socket');

# The server refuses this only after our callback has counted the session as committing.
my $failing_commit = 'CREATE TEMP TABLE x (i int PRIMARY KEY) ON COMMIT DELETE ROWS; CREATE TEMP TABLE y (i int REFERENCES x)';

clients_stall('b', $failing_commit);
leader_set($g, 'b');
all_follow($g);
is(leader_await($g, qw(a b c)), 'b', 'the group gets its first leader');

clients_stall('b', $failing_commit);
leader_set($g, 'a');
all_follow($g);
is(leader_await($g, qw(a b c)), 'a', 'the leader hands over');

clients_stall($_, $failing_commit) foreach qw(b c);
$g->node('a')->stop;
ok(leader_await($g, qw(b c)), 'another node takes over');
close $_ foreach @sockets;
done_testing();
