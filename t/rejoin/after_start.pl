# rejoin() works right after a start of the server, when the gossip worker has not spoken to any member yet.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $data = $g->node('b')->data_dir;

# Start b, and let its gossip worker begin only when rejoin() has asked the members once.
sub rejoins
{
	my ($argument, $name) = @_;

	unlink glob("$data/replp2p/stopped_at_*");
	$g->node('b')->start;
	my $gossip = $g->stopped_at('b', 'gossip_before_incarnation');
	my $call = $g->client('b', '', 'psql', '-Xc', "SELECT replp2p.rejoin($argument)");

	kill 'CONT', $g->stopped_at('b', 'rejoin_has_asked'), $gossip;
	is($g->succeeded($call), 1, $name) and $g->ready('b');
}

$g->node('b')->stop;
$g->node('b')->append_conf('postgresql.conf', q{replp2p.crash_point = 'stop:gossip_before_incarnation,stop:rejoin_has_asked'});
system_or_bail('rm', '-r', glob("$data/pg_replslot/replp2p_*"));
rejoins('', 'a node that has lost its slot does not count as its own clone');

$g->node('b')->stop;
$g->sql('a', q{SELECT replp2p.evict_node('b'); INSERT INTO t VALUES (1)});
rejoins($g->sql('a', 'SELECT quote_literal(replp2p.create_invite())'), 'an evicted node need not know of its eviction yet');
is($g->sql('b', 'TABLE t'), 1, 'it has the rows of the group');
done_testing();
