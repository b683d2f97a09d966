# Somebody without the key of a member can make a node neither wait for a lock nor fill its memory.
use strict;
use warnings;
use IO::Socket::INET;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)]);

my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('a', 'DELETE FROM replp2p.invites WHERE used_at IS NULL');
$g->add_cluster('c');
my $holder = $g->node('a')->background_psql('postgres');
$holder->query_safe(q{BEGIN; SELECT replp2p.set_node_role('b', 'read_only')});
like($g->sql_as($g->sql('c', 'SELECT current_user'), 'c', sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'), $invite)),
	qr/invite was not created/, 'a request without a valid invite is refused before the list of members is locked');
$holder->quit;

sub message { return $_[0] . pack('N', 4 + length $_[1]) . $_[1] }

# Answer at the address of b, and send one message again and again. Returns whether a has closed the connection.
sub flood
{
	my ($server, $greeting, $message) = @_;
	my $client = $server->accept;
	my $request;

	local $SIG{PIPE} = 'IGNORE';
	# refuse TLS and GSSAPI
	syswrite $client, 'N' while sysread($client, $request, 4096) == 8;
	syswrite $client, message('R', pack 'N', 0) . $greeting;
	return scalar grep { !defined syswrite $client, $message } 1 .. 3000;
}

$g->node('b')->stop;
my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $g->node('b')->port, Listen => 5, ReuseAddr => 1) or die $!;
my $long = 'x' x 20000;
ok(flood($server, '', message('S', "name\0$long\0")), 'a link is closed if its login does not end');
ok(flood($server, message('S', "is_superuser\0off\0") . message('Z', 'I'), message('A', pack('N', 0) . "channel\0$long\0")),
	'or if only notifications arrive');
done_testing();
