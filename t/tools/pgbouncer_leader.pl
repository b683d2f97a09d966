# Each pgBouncer sends its clients to the leader, with the recipe of contrib/docs/tools.md.
use strict;
use warnings;
use File::Spec::Functions qw(rel2abs);
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Program;

my $g = Replp2p->group([qw(berlin lisbon oslo)], conf => $LEADER_CONF, schema => Replp2p::Ledger->schema);
my ($ini, $script, $command) = slurp_file('contrib/docs/tools.md') =~ /^## pgBouncer.*?^```ini\n(.*?)^```.*?^```sh\n(.*?)^```.*?^replp2p (.*?)\n/ms
  or die 'no recipe';
my (@poolers, %pooled);
END { local $?; $_->kill_kill foreach @poolers }
local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

# Start pgBouncer and the program beside a node. The program asks that node first.
sub pooler_start
{
	my ($name) = @_;
	my $folder = rel2abs("$PostgreSQL::Test::Utils::tmp_check/pgbouncer_$name");
	my $port = PostgreSQL::Test::Cluster::get_free_port();
	my $ports = join ',', map { $g->node($_)->port } $name, grep { $_ ne $name } $g->names;
	my sub ours { return $_[0] =~ s{/etc/pgbouncer|/run/postgresql}{$folder}gr }

	mkdir $folder or die $!;
	append_to_file("$folder/$_.ini", 'postgres = host=127.0.0.1 port=' . $g->node($_)->port . "\n") foreach $g->names;
	symlink("$name.ini", "$folder/leader.ini") or die $!;
	append_to_file("$folder/users", qq{"postgres" ""\n});
	append_to_file("$folder/follow-leader", ours($script));
	chmod 0755, "$folder/follow-leader";
	append_to_file("$folder/pgbouncer.ini", ours($ini) . <<"INI");
pool_mode = transaction
listen_addr = 127.0.0.1
listen_port = $port
unix_socket_dir =
auth_type = trust
auth_file = $folder/users
pidfile = $folder/pgbouncer.pid
INI
	$pooled{$name} = "host=127.0.0.1 port=$port dbname=postgres";
	push @poolers, IPC::Run::start([ 'pgbouncer', "$folder/pgbouncer.ini" ], '>', "$folder/log", '2>&1');
	$g->wait_until(sub { run_log([ 'psql', '-Xc', 'SELECT', $pooled{$name} ]) }) or die 'pgBouncer does not start';
	program_await(program_start(map { s/^host=.*/host=127.0.0.1,127.0.0.1,127.0.0.1 port=$ports dbname=postgres/r } split ' ', ours($command)),
		qr/waiting for new events/);
}

leader_set($g, 'lisbon');
pooler_start($_) foreach $g->names;
my $ledger = Replp2p::Ledger->start(%pooled);

sub leads_to
{
	my ($name, $what) = @_;
	my sub is_there { return (run_command([ 'psql', '-XAtc', 'SHOW port', $_[0] ]))[0] eq $g->node($name)->port }

	ok($g->wait_until(sub { !grep { !is_there($_) } values %pooled }) && $ledger->advances, $what);
}

leads_to('lisbon', 'the clients of each pgBouncer write on the leader');
leader_set($g, 'oslo');
leads_to('oslo', 'they follow a move');
$g->kill_postmaster('oslo');
my $leader = leader_await($g, 'berlin', 'lisbon');
leads_to($leader, 'and an election, also beside the server that has failed');
$g->node('oslo')->start;
all_follow($g);
leads_to($leader, 'the former leader gets no clients');
$ledger->stop;
$ledger->kept($g, 'through pgBouncer');
done_testing();
