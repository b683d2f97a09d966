# "replp2p leader" prepares the servers, sets and moves the leader, and switches it off. A failure leaves no setting
# that lets commits wait.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Program;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE item (id int PRIMARY KEY)');
sub on { my $name = shift; return [ 'leader', @_, '-d', $g->node($name)->connstr('postgres') ] }
sub standbys { return join ',', $g->sql_all('SHOW synchronous_standby_names') }

sub hba_set
{
	unlink $g->node('b')->data_dir . '/pg_hba.conf';
	$g->node('b')->append_conf('pg_hba.conf', "$_[0]\nlocal all all trust\nhost all all 127.0.0.1/32 trust");
	$g->node('b')->reload;
}

is(program_like(on('a'), 0, qr/switched off/, 'a new group has no leader')->{out}, '', 'so no name is printed');
program_like(on('a', 'a'), 1, qr/at least 3 nodes/, 'two nodes are too few');
$g->add_cluster('r', conf => "max_worker_processes = 8\n");
$g->join('r', 'a', role => 'relay');
$g->sync;
program_like(on('a', 'x'), 1, qr/no node "x"/, 'an unknown name');
program_like(on('a', 'r'), 1, qr/its role is relay/, 'a relay');
program_like(on('a', 'a', '--off'), 1, qr/either/, 'a name with --off');
program_like(on('a', 'a', '--dry-run'), 0, qr/max_worker_processes.*synchronous_standby_names.*set_leader\('a'\)/s, '--dry-run');
is(standbys(), ',,', 'none of these changes the setting');

hba_set('local replication all scram-sha-256');
$g->set('a', 'synchronous_standby_names', 'other');
my $run = program_like(on('a', 'a'), 2, qr/2 \(replp2p, standby1\).*pg_hba.conf.*pg_ctl restart/s, 'one run says what each server needs');
my ($line) = $run->{err} =~ /^(local .*)/m;
is(standbys(), 'other,,', 'and sets no standby yet');
$g->set('a', 'synchronous_standby_names', undef);
$g->node('r')->stop;

hba_set("$line map=missing");
program_like(on('a', 'a'), 1, qr/could not connect to itself/, 'a line that only seems right');
ok($g->eventually($_, q{SELECT current_setting('synchronous_standby_names') = ''}), "$_ has its old setting") foreach 'a', 'b';
hba_set($line);
program_like(on('a', 'a'), 1, qr/because of node "r"/, 'a member is down');
$g->node('r')->start;
is(standbys(), ',,', 'the setting is taken back');
$g->ready('r');
$g->sync;

program_like(on('b', 'a'), 0, qr/node "a" is leading/, "run $_ sets the leader") foreach 1, 2;
is(standbys(), 'replp2p,replp2p,', 'a relay needs no standby');
program_like(on('r'), 0, qr/\Aa\n\z/, 'another node prints its name');
program_like(on('a', 'b', '--json'), 0, qr/"state": "leading", "node_name": "b"/, 'the leader hands over');
is($g->sql('b', 'INSERT INTO item VALUES (1) RETURNING id'), 1, 'the new one accepts writes');
program_like(on('b', '--json'), 0, qr/"term": \d+, "state": "leading", "node_name": "b"/, '--json');

$g->node('b')->stop;
leader_await($g, 'a');
program_like(on('b'), 0, qr/\Aa\n\z/, 'the members answer for a node that is down');
$g->node('r')->stop;
$g->wait_until(sub { program(@{ on('a') })->{status} == 2 });
program_like(on('a'), 2, qr/no node leads/, 'without a majority, there is no leader');
program_like(on('a', '--off'), 1, qr/majority/, 'and it cannot be switched off');
$g->node($_)->start foreach 'b', 'r';
all_follow($g);

program_like(on(leader_await($g, 'a', 'b'), '--off'), 0, qr/switched off.*commits still wait/s, '--off');
ok($g->eventually($_, 'SELECT replp2p.is_ready(true)'), "$_ accepts writes") foreach 'a', 'b';
program_like(on('a', '--off'), 0, qr/switched off\n\z/, 'it can be repeated');
done_testing();
