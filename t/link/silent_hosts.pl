# The first hosts of a dsn are lost: one drops packets, and one accepts a connection and then hangs. Each kind of
# connection goes on to the host that answers.
use strict;
use warnings;
use IO::Socket::INET;
use Socket qw(SOCK_STREAM);
use Test::More;
use Replp2p;

my @listeners = map { IO::Socket::INET->new(LocalAddr => '127.0.0.1', Type => SOCK_STREAM) or die "bind: $!" } 1 .. 2;
my ($dropping, $hanging) = map { $_->sockport } @listeners;

# A listener whose queue is full drops each new packet.
listen($listeners[0], 0) or die "listen: $!";
listen($listeners[1], 1000) or die "listen: $!";
my @queued = map { IO::Socket::INET->new(PeerAddr => "127.0.0.1:$dropping", Blocking => 0) } 1 .. 3;

my $g = bless { names => [], nodes => {} }, 'Replp2p';
$g->add_cluster($_) foreach qw(a b);

sub dsn
{
	my ($name, $user, @lost) = @_;
	my @ports = (@lost, $g->node($name)->port);
	return sprintf('host=%s port=%s dbname=postgres user=%s', join(',', ('127.0.0.1') x @ports), join(',', @ports), $user);
}

# Without its first turn, the host that drops packets would use up the test's time.
$g->set($_, 'replp2p.connect_timeout', 3600) foreach qw(a b);
$g->sql('a', 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, dsn('a', 'peer', $dropping)));
$g->ready('a');
$g->sql('b', sprintf(q{SELECT replp2p.join_group('b', '%s', '%s')},
	dsn('b', 'peer', $hanging, $dropping) . ' connect_timeout=2', $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->ready('b');
$g->{names} = [qw(a b)];
is($g->sql('b', 'SELECT count(*) FROM t'), 1, 'a node joins');
$g->sql('b', 'INSERT INTO t VALUES (2)');
$g->sync;
is($g->sql($_, 'SELECT * FROM replp2p.verify()'), '', "verify() on $_ reaches the other node") foreach $g->names;

is($g->sql('a', sprintf(q{SELECT replp2p.publisher_fingerprint('%s connect_timeout=2')}, dsn('b', 'postgres', $dropping, $hanging))),
	$g->sql('b', 'SELECT replp2p.node_fingerprint()'), 'so does the connection string of a subscription');
my $all_lost = "host=127.0.0.1,127.0.0.1 port=$dropping,$hanging dbname=postgres user=peer connect_timeout=2";
like(($g->node('a')->psql('postgres', "SELECT replp2p.set_node_dsn('a', '$all_lost')"))[2],
	qr/timed\ out\ while\ connecting/x, 'if no host answers, that is an error');

done_testing();
