# HAProxy sends clients to the leader or to the replicas, with the configuration of contrib/docs/tools.md.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Program;

my $g = Replp2p->group([qw(berlin lisbon oslo)], conf => $LEADER_CONF, schema => Replp2p::Ledger->schema);
my $stem = "$PostgreSQL::Test::Utils::tmp_check/haproxy";
my ($port, $read_port) = map { PostgreSQL::Test::Cluster::get_free_port() } 1, 2;
my ($config) = slurp_file('contrib/docs/tools.md') =~ /^(defaults\n.*?)^```/ms or die 'no configuration';

foreach my $name ($g->names)
{
	my ($http) = program_await(program_start(qw(serve --listen=0 -d), $g->node($name)->connstr('postgres')), qr{:(\d+)/\n});
	$config =~ s/$name.example:5432 check port 8432/'127.0.0.1:' . $g->node($name)->port . " check port $http"/ge or die "no $name";
}
append_to_file("$stem.cfg", $config =~ s/bind :5000/bind 127.0.0.1:$port/r =~ s/bind :5001/bind 127.0.0.1:$read_port/r);
leader_set($g, 'lisbon');
local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";
my $proxy = IPC::Run::start([ qw(haproxy -db -n 100 -f), "$stem.cfg" ], '>', "$stem.log", '2>&1');
my @stopped;
END { local $?; kill 'CONT', @stopped; $proxy->kill_kill if $proxy }
my $connstr = "host=127.0.0.1 port=$port dbname=postgres";
my $ledger = Replp2p::Ledger->start(map { $_ => $connstr } 1, 2);

# HAProxy would take turns if several servers were up.
sub leads_to
{
	my ($name, $what) = @_;
	my $is_there = sub { (run_command([ 'psql', '-XAtc', 'SHOW port', $connstr ]))[0] eq $g->node($name)->port };
	ok($g->wait_until(sub { 6 == grep { $is_there->() } 1 .. 6 }) && $ledger->advances, $what);
}

leads_to('lisbon', 'clients write on the leader');
leader_set($g, 'oslo');
leads_to('oslo', 'they follow a move');
my $replicas = join ' ', sort map { $g->node($_)->port } qw(berlin lisbon) x 2;
my $read = sub { (run_command([ 'psql', '-XAtc', 'SHOW port', "$connstr port=$read_port" ]))[0] };
ok($g->wait_until(sub { $replicas eq join ' ', sort map { $read->() } 1 .. 4 }), 'readers take turns on the other nodes');

$g->kill_postmaster('oslo');
my $leader = leader_await($g, 'berlin', 'lisbon');
leads_to($leader, 'and an election');
$g->node('oslo')->start;
all_follow($g);
leads_to($leader, 'the former leader gets no clients');

@stopped = ($g->node($leader)->{_pid}, split /\n/, $g->sql($leader, 'SELECT pid FROM pg_stat_activity'));
kill 'STOP', @stopped;
leads_to(leader_await($g, grep { $_ ne $leader } $g->names), 'clients leave a leader that hangs');
kill 'CONT', splice @stopped;
all_follow($g);
$ledger->stop;
$ledger->kept($g, 'through HAProxy');
done_testing();
