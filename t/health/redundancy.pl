# health() and "replp2p status" say how many more nodes may fail. Each step changes one thing that writes need.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Program;

my $CONF = "replp2p.dead_after = 2\n";
my $LINE = q{SELECT status || ': ' || detail FROM replp2p.health() WHERE check_name = 'redundancy'};
my $g = Replp2p->group([qw(a b c)], conf => $CONF);

sub says
{
	my ($name, $line, $what) = @_;
	ok($g->eventually($name, $LINE, "OK: $line"), $what) or diag $g->sql($name, $LINE);
}

my $schema = 'schema changes survive 1 more failure (3 of 3 voters reachable)';
says('a', "writes survive 2 more failures (3 nodes can take writes); $schema", 'without a leader, one node is enough for writes');
$g->sql('c', 'SELECT replp2p.set_maintenance(true)');
says('a', 'writes survive 1 more failure (2 nodes can take writes)', 'but none in maintenance');
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'read_only')});
says('a', 'one more failure stops writes (1 node can take writes)', 'nor one with another role');
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'peer')});
$g->sql('c', 'SELECT replp2p.set_maintenance(false)');

$g->set('a', 'replp2p.minority_writes', 'reject');
says('a', 'writes survive 1 more failure (3 of 3 members reachable)', 'minority_writes needs a majority');
$g->set('a', 'replp2p.minority_writes', undef);

$g->set($_, 'synchronous_standby_names', 'replp2p') foreach $g->names;
says('a', 'writes survive 1 more failure (2 of 2 synchronous nodes reachable)', 'a synchronous commit needs another node');
$g->set('a', 'replp2p.synchronous_nodes', 'all');
says('a', 'one more failure stops writes (2 of 2 synchronous nodes reachable)', 'or all');
$g->set('a', 'replp2p.synchronous_timeout', '1min');
says('a', "writes survive 2 more failures (3 nodes can take writes); one more failure stops synchronous commits (2 of 2 synchronous nodes reachable); $schema",
	'with a timeout, writes go on');
$g->set('a', 'replp2p.synchronous_timeout', undef);

$g->add_cluster('spoke', conf => $CONF);
$g->{hubs}{spoke} = 'b';
$g->join('spoke', 'b');
$g->set('spoke', 'replp2p.minority_writes', 'reject');
says('spoke', 'one more failure stops writes (4 of 4 members reachable)', 'a spoke is lost with its hub');
$g->set('spoke', 'replp2p.minority_writes', undef);

$g->eventually('a', q{SELECT state = 'active' FROM replp2p.stat_members WHERE node_name = 'spoke'}) or die 'a does not hear the spoke';
leader_set($g, 'a');
says($_, 'writes survive 1 more failure (3 of 3 voters reachable)', "a leader needs a majority of the voters, says $_") foreach qw(a b spoke);
$g->set('b', 'replp2p.leader_priority', 0);
$g->sql('c', 'SELECT replp2p.set_maintenance(true)');
says($_, 'one more failure stops writes (1 node can lead)', "and a successor, says $_") foreach qw(a b c);
$g->set('b', 'replp2p.leader_priority', undef);
says('a', 'writes survive 1 more failure (3 of 3 voters reachable)', 'a node in maintenance still votes');
$g->node('c')->stop('immediate');
says('a', 'one more failure stops writes (2 of 3 voters reachable)', 'one that is down does not');
program_like([ 'status', '-d', $g->node('a')->connstr('postgres') ], 0, qr/^One more failure stops writes \(2 of 3 voters reachable\)\.$/m, 'status has the line');
$g->node('b')->stop('immediate');
says('a', 'too few nodes are left for writes (1 of 3 voters reachable)', 'the majority is lost');
done_testing();
