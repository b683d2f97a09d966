# The compose file: one command gives a group, HAProxy and the console. A client writes through HAProxy
# while the leader is killed or frozen, and while all containers are created again.
#
# The script "compose" runs in a copy of its files, so that it writes its passwords there.
use strict;
use warnings;
use Test::More;
use Containers;

my @nodes = map { "${PREFIX}_${_}_1" } qw(berlin lisbon oslo);
my ($haproxy, $console) = map { "${PREFIX}_${_}_1" } qw(haproxy console);
my $network = "${PREFIX}_default";
my %password;

@ENV{qw(COMPOSE_PROJECT_NAME REPLP2P_PORT REPLP2P_CONSOLE_PORT)} = ($PREFIX, 25000, 28432);

# Run a statement as a client on the host does: by the published port.
sub host_sql
{
	my ($sql) = @_;
	return run(qw(podman run --rm --no-healthcheck --network host --env), "PGPASSWORD=$password{POSTGRES_PASSWORD}",
		$IMAGE, qw(psql -XAtq -h 127.0.0.1 -p), $ENV{REPLP2P_PORT}, qw(-U postgres app -c), $sql);
}

run(qw(cp compose compose.yml haproxy.cfg), $WORK);

# A stand-in for the leader leaves one check unanswered while a client is connected. A real node cannot be
# slow for exactly one check.
my $stage = "${PREFIX}_stage";
podman(qw(network create --internal), $stage);
podman(qw(run --detach --no-healthcheck --network-alias berlin --network), $stage, '--name', "${PREFIX}_slow", $IMAGE,
	qw(perl -MIO::Socket::INET -e), <<~'END');
	my ($checks, $clients) = map { IO::Socket::INET->new(LocalPort => $_, Listen => 9) or die } 8432, 5432;
	sub answer { my $check = $checks->accept; local $/ = "\r\n\r\n"; <$check>; print $check "HTTP/1.0 200 OK$/" }
	$SIG{PIPE} = 'IGNORE';
	$clients->blocking(0);
	my $client;
	answer() until $client = $clients->accept;
	print $client "connected\n";
	my $unanswered = $checks->accept;
	answer() foreach 1, 2;
	print $client "still connected\n";
	END
podman(qw(run --detach --no-healthcheck --network), $stage, '--name', "${PREFIX}_proxy", '--volume',
	"$WORK/haproxy.cfg:/haproxy.cfg:ro", $IMAGE, qw(haproxy -db -f /haproxy.cfg));
my $heard;
wait_until('a client reaches the stand-in',
	sub { ($heard = run(qw(podman exec), "${PREFIX}_proxy", qw(bash -c), 'cat </dev/tcp/127.0.0.1/5432')) =~ /^connected/ });
like($heard, qr/still connected/, 'one slow check ends no session');
removed("${PREFIX}_$_") foreach qw(slow proxy);

compose('up');
%password = passwords();
is(host_sql('CREATE TABLE written (id uuid PRIMARY KEY)'), '', 'a client can write as soon as the command has ended');
is(sql($_, "SELECT count(*) FROM replp2p.stat_members"), 3, "$_ is in a group of three") foreach @nodes;
console_await('at first');
wait_until('health() finds nothing', sub { run(qw(podman exec), $nodes[0], qw(replp2p health -d app)) =~ /^REPLP2P OK/ });
like(console_get('/status'), qr/send the token/, 'the console needs its token');

writer_start($network, 'host=haproxy user=postgres', $password{POSTGRES_PASSWORD});
writes_await('through HAProxy');

my $leader = leader_await(@nodes);
my $arrivals = "${PREFIX}_arrivals";
client_start($arrivals, $network, $password{POSTGRES_PASSWORD},
	'until [ -e /tmp/enough ]; do psql -XAtq -h "$0" -U postgres app -c "SELECT 1" & sleep 0.1; done; wait',
	address($haproxy));
wait_until('clients arrive', sub { logs($arrivals) =~ /^1$/m });
podman('kill', $leader);
writes_await('after the leader was killed');
run(qw(podman exec), $arrivals, qw(touch /tmp/enough));
is(run(qw(podman wait), $arrivals), 0, 'each client that has arrived meanwhile gets an answer, also without a timeout');
podman('start', $leader);
healthy_await($leader);
console_await('when that node is back');

$leader = leader_await(@nodes);
my $sleeper = "${PREFIX}_sleeper";
client_start($sleeper, $network, $password{POSTGRES_PASSWORD},
	'until psql -XAtq -h "$0" -U postgres app -c "SELECT 1" -c "SELECT pg_sleep(86400)" | grep --line-buffered -x 1; do sleep 1; done',
	address($haproxy));
wait_until('a client waits for the leader', sub { logs($sleeper) =~ /^1$/m });
podman('pause', $leader);
is(run(qw(podman wait), $sleeper), 0, 'the session of a client ends while its leader is frozen');
writes_await('while that node is still frozen');
podman('unpause', $leader);
healthy_await($leader);

# HAProxy and the console stay, and must find the new addresses.
my %before = map { address($_) => 1 } @nodes;
removed($_) foreach @nodes;
compose('up');
is_deeply([ grep { $before{ address($_) } } @nodes ], [], 'all nodes were killed at once, and have new addresses');
writes_await('after that');
console_await('after that');
writes_check(@nodes);

foreach my $container ($haproxy, $console, @nodes)
{
	podman(qw(stop --time 120), $container);
	isnt(inspect($container, '.State.ExitCode'), 137, "$container stops on its signal");
}

removed("${PREFIX}_writer");
compose('down');
rename("$WORK/.env", "$WORK/saved") or die "rename: $!";
like(run("$WORK/compose", 'up'), qr/have an earlier group/, 'old volumes get no new password');
rename("$WORK/saved", "$WORK/.env") or die "rename: $!";
compose('up');
is(host_sql('SELECT count(*) > 0 FROM written'), 't', 'the data survives "down" and "up"');

done_testing();
