# Clients work through pgBouncer. A dsn that leads through it is refused, and health() names one that
# does so later. The program leaves the pooled sessions as they are.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;
use Replp2p::Program;

my $g = Replp2p->group([ 'a', 'b' ], schema => Replp2p::Ledger->schema);
my $user = $g->sql('a', 'SELECT current_user');
my @poolers;
END { local $?; $_->kill_kill foreach @poolers }

# Start pgBouncer on a port, in front of another one. Return the connection string for clients.
sub pooler
{
	my ($port, $server_port) = @_;
	my $stem = "$PostgreSQL::Test::Utils::tmp_check/pgbouncer$port";
	my $connstr = "host=127.0.0.1 port=$port dbname=postgres";
	append_to_file("$stem.users", qq{"$user" ""\n"peer" ""\n});
	append_to_file("$stem.ini", <<"INI");
[databases]
postgres = host=127.0.0.1 port=$server_port
[pgbouncer]
pool_mode = transaction
ignore_startup_parameters = options
listen_addr = 127.0.0.1
listen_port = $port
unix_socket_dir =
auth_type = trust
auth_file = $stem.users
INI
	local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";
	push @poolers, IPC::Run::start([ 'pgbouncer', "$stem.ini" ], '>', "$stem.log", '2>&1');
	$g->wait_until(sub { run_log([ 'psql', '-Xc', 'SELECT', $connstr ]) }) or die 'pgBouncer does not start';
	return $connstr;
}

my %pooled = map { $_ => pooler(PostgreSQL::Test::Cluster::get_free_port(), $g->node($_)->port) } $g->names;
my $ledger = Replp2p::Ledger->start(%pooled, a2 => $pooled{a});
ok($ledger->advances, 'clients write through pgBouncer');
command_ok([ 'psql', '-Xc', "ALTER TABLE ledger ADD $_ int", $pooled{$_} ], "and change the schema on $_") foreach $g->names;
$ledger->advances;
$ledger->stop;
is(join('', map { $ledger->errors($_) } qw(a a2 b)), '', 'without errors');
$ledger->kept($g, 'through pgBouncer');

program_like([ $_, '-d', $pooled{a} ], 1, qr/through a pooler.*hint/s, "$_ refuses it") foreach qw(status events config);
my @settings = ('psql', '-XAtc', q{SELECT current_user, current_setting('search_path')});
command_like([ @settings, $pooled{a} ], qr/^$user\|.*public/, 'and leaves nothing in a session');

like($g->sql_as($user, 'a', "SELECT replp2p.set_node_dsn('a', '$pooled{a} user=peer')"), qr/22023.*pooler.*HINT/s, 'set_node_dsn() refuses it');
$g->add_cluster('c');
my $dsn = pooler(PostgreSQL::Test::Cluster::get_free_port(), $g->node('c')->port) . ' user=peer';
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
like($g->sql_as($user, 'c', "SELECT replp2p.$_"), qr/pooler/, 'and so does ' . s/\(.*/()/r)
  foreach "preflight('$dsn')", "create_group('c', '$dsn')", "join_group('c', '$dsn', '$invite')";

# This call does not connect, so it is as if a pooler had taken the port of b.
$g->sql('a', "SELECT replp2p.set_node_dsn('b', '$pooled{b} user=peer')");
$g->restart('b', 'fast');
ok($g->wait_until(sub { $g->findings('a', 'members') =~ /pooler/ }), 'health() names a dsn that has come to lead through a pooler');
like(program('status', '--json', '-d', $g->node('a')->connstr('postgres'))->{out}, qr/connection leads through a pooler/, 'status does not use that dsn');
command_like([ @settings, $pooled{b} ], qr/^$user\|.*public/, 'and leaves nothing there');
$g->sql('a', sprintf("SELECT replp2p.set_node_dsn('b', '%s')", $g->dsn_of('b')));
$g->sql('b', 'INSERT INTO ledger DEFAULT VALUES');
$g->sync;
$g->same('ledger', 'with a direct dsn, replication continues');

done_testing();
