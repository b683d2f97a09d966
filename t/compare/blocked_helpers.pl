# A forgotten transaction keeps a lock or a snapshot. That neither ends a repair, nor leaves a group without a leader.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => "$LEADER_CONF\nreplp2p.blocker_timeout = 2s\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)');
my @sessions;

# Leave a transaction of an ordinary role open.
sub hold
{
	my ($name, $sql) = @_;
	push @sessions, $g->node($name)->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'ann' ]);
	$sessions[-1]->query_safe("BEGIN ISOLATION LEVEL REPEATABLE READ; $sql");
}

$g->ddl('CREATE ROLE ann LOGIN');
$g->sql('b', q{SELECT replp2p.set_aside('t')});
$g->ddl('INSERT INTO t VALUES (2, 2)');
hold('b', 'PREPARE p AS DELETE FROM t');
is(eval { $g->sql('b', q{SELECT FROM replp2p.sync_table('t', 'a'); SELECT count(*) FROM t}) } // $@, 2, 'sync_table() ends an idle session');

$g->set($_, 'replp2p.blocker_timeout', '8s') foreach 'b', 'c';
leader_set($g, 'a');
all_follow($g);
hold($_, 'SELECT 1') foreach 'b', 'c';
$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY ON t (v)');
ok($g->eventually($_, q{SELECT count(*) = 1 FROM pg_locks WHERE locktype = 'virtualxid' AND waitstart < now() - interval '10 s'}),
	"while the group has a leader, the index on $_ waits for the snapshot") foreach 'b', 'c';
$g->node('a')->stop;
ok(leader_await($g, 'b', 'c'), 'the snapshots prevent no election');
$_->{run}->kill_kill foreach @sessions;
done_testing();
