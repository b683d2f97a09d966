# The other commands of the program in a group with a leader, whose sessions end when it stops leading.
use strict;
use warnings;
use HTTP::Tiny;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Program;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE item (id int PRIMARY KEY); INSERT INTO item VALUES (1)');
sub dsn { return $g->node($_[0])->connstr('postgres') }
sub on { my $name = shift; return [ @_, '-d', dsn($name) ] }

my $server = program_start(@{ on(qw(a serve --interval=1 --listen=0)) });
my ($port) = program_await($server, qr{http://127.0.0.1:(\d+)/});
sub get { return HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://127.0.0.1:$port$_[0]") }
sub answer { return join ' ', @{ get('/leader') }{qw(status content)} }
sub metrics { return join ', ', get('/metrics')->{content} =~ /^(?:pg|replp2p_leader)_(\w+ \d+)$/mg }

is(answer(), "503 not the leader\n", '/leader in a group without one');
is(metrics(), 'up 1, enabled 0, known 0, self 0, term 0, voters 0', 'its metrics');
$g->change_alone('b', 'item', 'DELETE FROM item');
leader_set($g, 'a');
all_follow($g);
is(answer(), "200 leader\n", '/leader on the leader');
like(metrics(), qr/^up 1, enabled 1, known 1, self 1, term [1-9]\d*, voters 3$/, 'its metrics');
program_like(on('b', @$_), 0, qr/^ *a\W+leader.*^ *b\W+active/ms, "$_->[0] marks the leader") foreach ['status'], [qw(top --count=1)];
program_like(on(qw(b repair -t item --from a --yes)), 0, qr/written or deleted: 1/, 'repair on another node');
program_like(on($_, 'verify'), 0, qr/No differences/, "verify on $_") foreach 'a', 'b';
program_like($_, 1, qr/"a" is the leader.*replp2p leader/s, "$_->[0] refuses the leader") foreach on(qw(a maintenance on)), on(qw(b remove --name a));
program_like(on('b', 'maintenance', $_), 0, qr/"b" is in/, "maintenance $_ on another node") foreach 'on', 'off';

# Without the worker, a session ends only at its next statement.
my $worker = $g->pid('a', 'leader');
$g->set('a', 'replp2p.crash_point', 'stop:leader_before_round');
my $leader = leader_await($g, 'b', 'c');
is(answer(), "503 not the leader\n", 'serve asks again if its session ends');
like(metrics(), qr/^up 1, .* self 0/, 'so the server does not seem to be down');
program_like(on('a', 'status'), 0, qr/^ *$leader\W+leader/m, 'status on the former leader finds the new one');
$g->set('a', 'replp2p.crash_point', undef);
kill 'CONT', $worker;
all_follow($g);

$g->add_cluster('d', conf => "replp2p.crash_point = 'stop:join_before_commit'\n");
my $add = on(qw(d add --name d --via), dsn($leader));
program_like([ @$add, '--dry-run' ], 0, qr/join_group.*synchronous_standby_names/s, 'add --dry-run');
my $run = program_start(@$add);
my $join = $g->stopped_at('d', 'join_before_commit');
program_like(on(qw(a leader a)), 0, qr/is leading/, 'the leader moves while a node joins by it');
$g->set('d', 'replp2p.crash_point', '');
kill 'CONT', $join;
is(program_stop($run)->{status}, 0, 'add goes on');
push @{ $g->{names} }, 'd';
all_follow($g);
leader_set($g, 'd');
is($g->sql('d', 'SELECT replp2p.is_leader()'), 't', 'the new node can lead');

$g->add_cluster('e', conf => "max_wal_senders = 0\n");
program_like(on(qw(e add --name e --via), dsn('b')), 2, qr/max_wal_senders = 10.*cannot lead yet/s, 'add by another node says what a leader would lack');
program_like(on(qw(d remove --name e)), 0, qr/"e" is removed/, 'remove');
ok($g->eventually('d', 'SELECT count(*) = 4 FROM replp2p.stat_members WHERE voter'), 'it votes no more');
$g->node(pop @{ $g->{names} })->stop('immediate');
program_like(on(qw(b remove --name d --yes)), 0, qr/"d" is evicted/, 'remove evicts a leader that is down');
is($g->sql(leader_await($g, $g->names), 'INSERT INTO item VALUES (2) RETURNING id'), 2, 'the others go on');
unlike(program_stop($server, 'TERM')->{err}, qr/warning/, 'serve has seen the group all the time');
done_testing();
