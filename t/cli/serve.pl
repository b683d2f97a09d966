# What "replp2p serve" tells load balancers and Prometheus, and what it keeps from strangers.
# t/cli/console.pl tests the console.
use strict;
use warnings;
use HTTP::Tiny;
use IO::Socket::INET;
use IPC::Run;
use MIME::Base64;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Program;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my @serve = ('serve', '--interval=1', '-d', $g->node('a')->connstr('postgres'));
my $server = program_start(@serve, '--listen=0');
my ($port) = program_await($server, qr{http://127.0.0.1:(\d+)/});
sub get { return HTTP::Tiny->new(no_proxy => '127.0.0.1')->request($_[1] // 'GET', "http://127.0.0.1:$port$_[0]") }
sub statuses { return join ' ', map { get($_)->{status} } @_ }
sub becomes { my ($path, $status) = @_; return $g->wait_until(sub { get($path)->{status} == $status }) }

program_like([ @serve, "--listen=$port" ], 1, qr/in use.*--listen/s, 'a port that is taken');
ok(becomes('/ready?max_lag=10s', 200), 'the node is ready');
is(statuses(qw(/writable /ready?max_lag=soon /ready?maxlag=1 /ready?max_lag /../x)), '200 400 400 400 404', 'bad requests');
is(join(' ', map { get('/ready', $_)->{status} } qw(OPTIONS HEAD POST)), '200 200 405', 'methods');
is(HTTP::Tiny->new(no_proxy => 'evil.example')->get("http://evil.example:$port/status", { peer => '127.0.0.1' })->{status}, 403, 'DNS rebinding');

$g->ddl_alone('a', 'CREATE INDEX fails ON t ((v::int))');
$g->sql('b', q{INSERT INTO t VALUES (1, 'confidential')});
ok(becomes('/ready?max_lag=100ms', 503), 'a node that lags');
is(statuses(qw(/replica /replica?max_lag=100ms)), '200 503', '/replica has the same limit');
ok($g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'confidential'}), 'a superuser sees the value that fails');
ok($g->wait_until(sub { get('/status')->{content} =~ /CRITICAL/ }), 'the console gets the finding');
unlike(get('/status')->{content}, qr/confidential/, 'but not the value');

my $metrics;
$g->wait_until(sub { ($metrics = get('/metrics')->{content}) =~ /replp2p/ });
my ($subject, @names);
foreach (split /\n/, slurp_file('contrib/monitoring/queries.yaml') =~ s/- \w+:\n +usage: "LABEL"//gr)
{
	$subject = $1 if /^(\w+):/;
	push @names, "${subject}_$1" if /- (\w+):/;
}
is_deeply([ sort $metrics =~ /^# TYPE (replp2p\w+)/mg ], [ sort grep { !/^replp2p_feed_/ } @names ],
	'the metrics are those of the exporter; t/cli/feed.pl has the rest');
like($metrics, qr/^pg_up\ 1\n.*^replp2p_lag_transactions\{origin="b"\}\ 1$/msx, 'with labels and values');
is(join(' ', grep { /_total counter$/ xor /_total | counter$/ } $metrics =~ /^# TYPE (.*)/mg), '', 'counters end in _total, and no others');
my %is_metric = map { $_ => 1 } @names;
is(join(' ', grep { !$is_metric{$_} } map { slurp_file("contrib/monitoring/$_") =~ /replp2p_\w+/g } qw(alerts.yaml dashboard.json)), '',
	'the alerts and the dashboard use these names');
$g->ddl_alone('a', 'DROP INDEX fails');

# On a network
my $stem = $g->node('a')->basedir . '/serve';
my $token = 'sixteen:letters.';
# as an editor on Windows saves what was pasted from a mail
append_to_file("$stem.token", "\xef\xbb\xbf " . ($token =~ s/:/:\r\n/xr) . " \r\n\r\n");
system_or_bail(qw(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -out), "$stem.crt", '-keyout', "$stem.key");
my @public = (@serve, '--listen=0.0.0.0:0');
my @tls = ("--tls-cert=$stem.crt", "--tls-key=$stem.key");

# Test that the program does not start.
sub refuses
{
	my ($arguments, $pattern, $name) = @_;
	my $run = program_start(@public, @$arguments);
	my ($started) = program_await($run, qr/(listening)|error: .*\n/);
	return like(program_stop($run, $started && 'TERM')->{err}, $pattern, $name);
}
refuses([ '--listen=0', '--conflicts-as=postgres' ], qr/needs a token/, 'rows need a token, even on loopback');
refuses([ "--token-file=$stem.token" ], qr/unencrypted/, 'a token needs TLS');
refuses([ "--token-file=$stem.token", $tls[0] ], qr/together/, 'a certificate needs its key');
refuses([ $tls[0], "--tls-key=$stem.token" ], qr/must be PEM/, 'a key that is none');
refuses([ '--token-file=/dev/zero', @tls ], qr/too large/, 'a file without an end');
{
	local $ENV{REPLP2P_TOKEN} = substr($token, 1);
	refuses(\@tls, qr/at least 16/, 'a short token, from the environment');
}

my $open = program_start(@public);
my ($open_port) = program_await($open, qr{http://0.0.0.0:(\d+)/});
sub get_open { return HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://127.0.0.1:$open_port$_[0]")->{status} }
is(join(' ', map { get_open($_) } qw(/leader / /status /metrics)), '503 403 403 403', 'without a token, there is only readiness');
my @idle = map { IO::Socket::INET->new(PeerAddr => "127.0.0.1:$open_port", LocalAddr => '127.0.0.2') } 1 .. 256;
is(get_open('/leader'), 503, 'one host cannot take all connections');
program_stop($open, 'TERM');
@idle = ();

$g->ddl('CREATE ROLE support; CREATE TABLE shown (LIKE t INCLUDING ALL); GRANT SELECT ON shown TO support');
$g->sql_all('GRANT SELECT ON replp2p.conflicts TO support');
$g->write_at_once(map { $_ => "INSERT INTO shown VALUES (2, 'from $_'); INSERT INTO t VALUES (2, 'confidential $_')" } 'a', 'b');
$g->sync;
is(statuses('/conflicts'), 404, 'there are no rows unless a role is chosen');
my $guarded = program_start(@public, "--token-file=$stem.token", @tls, '--conflicts-as=support');
my ($tls_port) = program_await($guarded, qr{https://0.0.0.0:(\d+)/});

# Return the whole response.
sub get_tls
{
	my ($path, $authorization, @options) = @_;
	my $request = "GET $path HTTP/1.0\r\n" . ($authorization ? "Authorization: $authorization\r\n" : '') . "\r\n";
	IPC::Run::run([ qw(openssl s_client -quiet -connect), "127.0.0.1:$tls_port", @options ], \$request, \my $response, \my $errors);
	return $response;
}
sub basic { return 'Basic ' . encode_base64($_[0], '') }
like(get_tls('/leader'), qr/^HTTP\S+ 503/, 'readiness needs no token');
like(get_tls($_), qr/^HTTP\S+ 401.*^WWW-Authenticate: Basic/ms, "$_ does") foreach qw(/ /status /conflicts /lost-work /metrics);
like(get_tls('/metrics', $_), qr/^HTTP\S+ 401/, "\"$_\" is not the token")
  foreach 'Bearer ' . substr($token, 0, -1), "Bearer ${token}x", basic('anybody:'), 'Basic !';
like(get_tls('/metrics', "Bearer $token"), qr/^pg_up/m, 'Prometheus sends it');
like(get_tls('/', basic("anybody:$token")), qr/<html/, 'and a browser');
my $rows;
ok($g->wait_until(sub { ($rows = get_tls('/conflicts', "Bearer $token")) =~ /"kept": "from b", "lost": "from a"/ }), 'a conflict with both rows');
unlike($rows, qr/confidential/, 'but none of a table that the role may not read');
is(get_tls('/leader', undef, qw(-tls1_1 -cipher DEFAULT@SECLEVEL=0)), '', 'TLS 1.1 is refused');
program_stop($guarded, 'TERM');

$g->sql('a', q{SELECT replp2p.set_node_role('a', 'read_only')});
ok(becomes('/writable', 503) && becomes('/ready', 200), 'a read-only node');
my @backends = split /\n/, $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE query LIKE 'SELECT WHERE replp2p.is_ready%'});
kill 'STOP', @backends;
is(statuses('/ready'), 503, 'a server that hangs');
kill 'CONT', @backends;
$g->node('a')->stop;
is(statuses('/ready'), 503, 'no other member answers for a node that is down');
is(join('', map { get($_)->{content} } qw(/ready /leader)), "not ready\nnot the leader\n", 'readiness does not say why');
like(get('/metrics')->{content}, qr/^pg_up 0\n\z/m, 'nor in the metrics');
ok($g->wait_until(sub { get('/status')->{content} =~ /"error": "connection to/ }), 'but the console goes on');
$g->node('a')->start;
ok(becomes('/ready', 200), 'the node is back');
is(program_stop($server, 'TERM')->{status}, 0, 'SIGTERM ends the server');
done_testing();
