# HAProxy sends clients to the first node for which is_ready() is true.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 2\n", schema => Replp2p::Ledger->schema);
my $stem = "$PostgreSQL::Test::Utils::tmp_check/haproxy";
my ($port, $of_a, $of_b) = (PostgreSQL::Test::Cluster::get_free_port(), map { $g->node($_)->port } $g->names);
$g->ddl('CREATE ROLE haproxy LOGIN');
append_to_file("$stem.check", <<'SH');
#!/bin/sh
test "$(psql -XAt -h "$3" -p "$4" -U haproxy -d postgres -c 'SELECT replp2p.is_ready(true)')" = t
SH
chmod 0700, "$stem.check";
append_to_file("$stem.cfg", <<"CFG");
global
	external-check
	insecure-fork-wanted
	maxconn 100
listen writes
	bind 127.0.0.1:$port
	option external-check
	external-check path $ENV{PATH}
	external-check command $stem.check
	default-server check inter 1s fall 2 on-marked-down shutdown-sessions
	server a 127.0.0.1:$of_a
	server b 127.0.0.1:$of_b backup
CFG
local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";
my $proxy = IPC::Run::start([ 'haproxy', '-db', '-f', "$stem.cfg" ], '>', "$stem.log", '2>&1');
END { local $?; $proxy->kill_kill if $proxy }
my $connstr = "host=127.0.0.1 port=$port dbname=postgres";
my $ledger = Replp2p::Ledger->start(proxied => $connstr, b => $g->node('b')->connstr('postgres'));

sub leads_to
{
	my ($server_port, $what) = @_;
	ok($g->wait_until(sub { (run_command([ 'psql', '-XAtc', 'SHOW port', $connstr ]))[0] eq $server_port }) && $ledger->advances, $what);
}

leads_to($of_a, 'clients write on a');
$g->lose_slot('a', 'INSERT INTO ledger DEFAULT VALUES');
leads_to($of_b, 'they leave a node that has lost its slot');
$g->sql('a', 'SELECT replp2p.rejoin()');
leads_to($of_a, 'and come back after rejoin()');
$g->sql('a', 'SELECT replp2p.set_maintenance(true)');
leads_to($of_b, 'they leave a node in maintenance');
$ledger->stop;
$ledger->kept($g, 'through HAProxy');

done_testing();
