# The session of a peer that has vanished ends, whatever its backend does. That of a live peer which
# reads nothing stays. The test plays the peers. One vanishes by demanding a TTL that no packet has.
use strict;
use warnings;
use IO::Socket::INET;
use Socket qw(IPPROTO_IP);
use Test::More;
use Replp2p;

my $IP_MINTTL = 21;

sub vanish { return setsockopt($_[0], IPPROTO_IP, $IP_MINTTL, 255) }

my $g = Replp2p->group(['a'], schema => 'CREATE TABLE gate (id int PRIMARY KEY); GRANT SELECT ON gate TO PUBLIC');

sub query_send { $_[0]->print('Q', pack('N Z*', 5 + length $_[1], $_[1])) }

# Read messages up to one of a type.
sub receive
{
	my ($socket, $type) = @_;

	while (read($socket, my $head, 5))
	{
		read($socket, my $body, unpack('x N', $head) - 4);
		return if substr($head, 0, 1) eq $type;
	}
	die 'the connection is closed';
}

# Connect, call exchange(), and begin a statement. Return the socket when the statement runs.
sub peer
{
	my ($name, $sql) = @_;
	my $socket = IO::Socket::INET->new('127.0.0.1:' . $g->node('a')->port) or die $!;
	my $startup = pack('N (Z*)*', 3 << 16, user => $Replp2p::PEER, database => 'postgres', application_name => $name, '');

	$socket->print(pack('N', 4 + length $startup), $startup);
	receive($socket, 'Z');
	query_send($socket, q{CALL replp2p.exchange('')});
	receive($socket, 'Z');
	query_send($socket, "DO 'BEGIN RAISE NOTICE ''runs''; END'; $sql");
	receive($socket, 'N');
	return $socket;
}

my $much = q{SELECT repeat('x', 100000) FROM generate_series(1, 1000)};
my $until_row = q{DO 'BEGIN WHILE NOT EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.1); END LOOP; END'};
my %peers = (
	live => peer('live', $much),
	sending => peer('sending', "$until_row; $much"),
	idle => peer('idle', $until_row),
	waiting => peer('waiting', "$until_row; DO 'BEGIN RAISE NOTICE ''waits''; END'; SELECT pg_sleep(3600)"));

vanish($peers{$_}) or die $! foreach qw(sending idle waiting);
$g->sql('a', 'INSERT INTO gate VALUES (1)');
ok($g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = '$_'"), "a session that is $_ ends") foreach qw(sending idle waiting);
ok(eval { receive($peers{live}, 'Z'); 1 }, 'a peer that has read nothing meanwhile gets its whole answer');
done_testing();
