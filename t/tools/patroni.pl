# Node a runs under Patroni, on one of two servers. Nobody acts after a switchover or a crash.
#
# The standby is synchronous, so no acknowledged write may be lost. Only the last round has ignore_slots.
use strict;
use warnings;
use HTTP::Tiny;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING, $KEY_IS_LOST, qr/: signal 9/);

my $folder = $PostgreSQL::Test::Utils::tmp_check;
my $conf = "replp2p.dead_after = 3\n";
my @servers = (Replp2p->cluster('s0', conf => $conf), Replp2p::Cluster->new('s1'));
my ($etcd, $etcd_peer, @api) = map { '127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port() } 1 .. 4;
my $user = $servers[0]->safe_psql('postgres', Replp2p::Ledger->schema . 'SELECT current_user');
my $bin = $servers[0]->safe_psql('postgres', q{SELECT setting FROM pg_config WHERE name = 'BINDIR'});
my $hosts = 'host=127.0.0.1,127.0.0.1 dbname=postgres port=' . join ',', map { $_->port } @servers;
my $g = bless { names => ['a'], nodes => { a => $servers[0] } }, 'Replp2p';
my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1');
my ($store, @patroni);
END { local $?; $_->kill_kill foreach grep { defined } @patroni, $store }

sub patroni_start
{
	my ($n) = @_;
	my ($port, $data) = ($servers[$n]->port, $servers[$n]->data_dir);

	append_to_file("$folder/s$n.yml", <<"YAML") unless -e "$folder/s$n.yml";
scope: a
name: s$n
restapi: {listen: '$api[$n]', connect_address: '$api[$n]'}
etcd3: {host: '$etcd'}
watchdog: {mode: 'off'}
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 1
    retry_timeout: 5
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      parameters: {wal_level: logical, max_worker_processes: 24}
postgresql:
  listen: 127.0.0.1:$port
  connect_address: 127.0.0.1:$port
  data_dir: $data
  bin_dir: $bin
  pgpass: $folder/s$n.pgpass
  basebackup: {checkpoint: fast}
  authentication: {superuser: {username: $user}, replication: {username: $user}}
YAML
	$patroni[$n] = IPC::Run::start([ 'patroni', "$folder/s$n.yml" ], '>>', $servers[$n]->logfile, '2>&1');
}

sub role_await
{
	my ($n, $role) = @_;
	$g->wait_until(sub { $http->get("http://$api[$n]/$role")->{success} }) or die "s$n does not become $role";
}

sub server_kill
{
	my ($postmaster) = slurp_file($servers[ $_[0] ]->data_dir . '/postmaster.pid') =~ /^(\d+)/;
	kill 'KILL', $postmaster, split ' ', `pgrep -P $postmaster`;
}

$servers[0]->stop;
$store = IPC::Run::start(
	[ 'etcd', "--data-dir=$folder/etcd", "--listen-peer-urls=http://$etcd_peer", map { "--$_-client-urls=http://$etcd" } qw(listen advertise) ],
	'>', "$folder/etcd.log", '2>&1');
patroni_start(0);
role_await(0, 'primary');
patroni_start(1);
role_await(1, 'sync');
$g->sql('a', "SELECT replp2p.create_group('a', '$hosts user=peer')");
$g->ready('a');
$g->add_cluster($_, conf => $conf), $g->join($_, 'a') foreach 'b', 'c';
my $ledger = Replp2p::Ledger->start(a => "$hosts target_session_attrs=read-write", map { $_ => $g->node($_)->connstr('postgres') } 'b', 'c');
$ledger->advances or die 'no writes';
my $primary = 0;

sub recovers
{
	my ($what) = @_;

	$g->{nodes}{a} = $servers[$primary];
	role_await($primary, 'primary');
	ok($ledger->advances, "$what: clients write again") or die $g->sql('a', q{SELECT * FROM replp2p.health() WHERE status <> 'OK'});
	$ledger->kept($g, $what);
	patroni_start(1 - $primary) unless $patroni[ 1 - $primary ];
	$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'});
	$g->wait_until(sub { $http->get("http://$api[$primary]/cluster")->{content} =~ /sync_standby/ }) or die 'no standby';
}

foreach my $round (1 .. 3)
{
	$http->request('PATCH', "http://$api[$primary]/config", { content => '{"ignore_slots": [{"plugin": "replp2p"}]}' })->{success} or die
	  if $round == 3;
	foreach my $what ('switchover', 'switchback')
	{
		$g->wait_until(sub { $http->post("http://$api[$primary]/switchover", { content => qq({"leader": "s$primary"}) })->{status} != 412 });
		$primary = 1 - $primary;
		recovers("$what $round");
	}
	ok($servers[ 1 - $primary ]->poll_query_until('postgres', q{SELECT count(*) = 0 FROM pg_replication_slots WHERE plugin = 'replp2p'}),
		'the standby keeps no slot of ours');

	server_kill($primary);
	recovers("crash $round");

	$patroni[$primary]->signal('KILL');
	server_kill($primary);
	$patroni[$primary]->finish;
	undef $patroni[$primary];
	$primary = 1 - $primary;
	recovers("lost machine $round");
}
$ledger->stop;
$g->sync;
$g->same('ledger');
is($g->findings('a', 'conflicts'), '', 'no write is left to look at');

done_testing();
