# What "replp2p serve" tells load balancers and Prometheus. t/cli/console.pl tests the console.
use strict;
use warnings;
use HTTP::Tiny;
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

my $metrics = get('/metrics')->{content};
my ($subject, @names);
foreach (split /\n/, slurp_file('contrib/monitoring/queries.yaml') =~ s/- \w+:\n +usage: "LABEL"//gr)
{
	$subject = $1 if /^(\w+):/;
	push @names, "${subject}_$1" if /- (\w+):/;
}
is_deeply([ sort $metrics =~ /^# TYPE (replp2p\w+)/mg ], [ sort @names ], 'the metrics are those of the exporter');
like($metrics, qr/^pg_up\ 1\n.*^replp2p_lag_transactions\{origin="b"\}\ 1$/msx, 'with labels and values');
$g->ddl_alone('a', 'DROP INDEX fails');

$g->sql('a', q{SELECT replp2p.set_node_role('a', 'read_only')});
ok(becomes('/writable', 503) && becomes('/ready', 200), 'a read-only node');
my @backends = split /\n/, $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE query LIKE 'SELECT WHERE replp2p.is_ready%'});
kill 'STOP', @backends;
is(statuses('/ready'), 503, 'a server that hangs');
kill 'CONT', @backends;
$g->node('a')->stop;
is(statuses('/ready'), 503, 'no other member answers for a node that is down');
like(get('/metrics')->{content}, qr/^pg_up 0\n\z/m, 'nor in the metrics');
ok($g->wait_until(sub { get('/status')->{content} =~ /"error": "connection to/ }), 'but the console goes on');
$g->node('a')->start;
ok(becomes('/ready', 200), 'the node is back');
is(program_stop($server, 'TERM')->{status}, 0, 'SIGTERM ends the server');
done_testing();
