# The sponsor of a failover is lost. During the copy, another member replaces it. After the copy, rejoin() helps.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b c)], conf => $FAILOVER_CONF, schema => 'CREATE TABLE item (id int PRIMARY KEY)');

# Fail over, and stop the sponsor at a crash point of the join. Return its name.
sub sponsor_lose
{
	my ($standby, $point) = @_;

	$g->node('a')->stop('immediate');
	stops_in_failover($g, $standby, $point);
	my ($sponsor) = slurp_file($standby->logfile) =~ /admitted to group "\w+" by node "(\w+)"/;
	my $token = $g->sql($sponsor, 'SELECT replp2p.current_token()');
	$g->sql($_, "SELECT replp2p.wait_for_token('$token')") foreach 'b', 'c';
	$g->node($sponsor)->stop('immediate');
	$g->set('a', 'replp2p.crash_point', '');
	kill 'CONT', $g->pid('a', 'join');
	return $sponsor;
}

my $standby = standby_add($g, 'standby');
sends_nothing($g);
$g->sql('a', 'INSERT INTO item VALUES (1)');
my $sponsor = sponsor_lose($standby, 'join_between_snapshots');
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the node joins by another member') or die unsent_report($g);
$g->node($sponsor)->start;
$g->sync;
is(join(' ', $g->sql_all('TABLE item')), '1 1 1', 'and publishes its unsent write') or diag unsent_report($g);

$g->set('a', 'replp2p.crash_point', undef);
$sponsor = sponsor_lose(standby_add($g, 'second'), 'join_before_commit');
$g->eventually('a', q{SELECT phase = 'catching up' FROM replp2p.stat_join}) or die unsent_report($g);
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'rejoin() begins again without the sponsor') or die unsent_report($g);
$g->sql('a', 'INSERT INTO item VALUES (2)');
$g->node($sponsor)->start;
$g->sync;
is(join(' ', $g->sql_all('SELECT sum(id) FROM item')), '3 3 3', 'all nodes have all rows');
done_testing();
