# All members see within 5 seconds that a server was killed, and nobody is taken for dead by mistake.
#
# Five nodes with default settings. While the gossip worker of one node is stopped, all others still count
# as alive on every node, also when it continues and finds old answers. Then a server is killed. The other
# four say since when it is unreachable, and who cannot reach it. It remains a member, and is active again
# after its start. It then asks a member what that has of it. No answer holds up nothing else.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time usleep);
use Replp2p;

my $stop_seconds = 3;
my $limit_seconds = 5;

my $g = Replp2p->group([ 'a', 'b', 'c', 'd', 'e' ],
	schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my @names = $g->names;

# Return what a node says about the states of the members.
sub states
{
	my ($name) = @_;
	return $g->sql($name, "SELECT string_agg(node_name || ' ' || state, ', ' ORDER BY node_name) FROM replp2p.stat_members");
}

my $all_active = join(', ', map { "$_ active" } @names);
ok($g->eventually($_, "SELECT count(*) = 5 FROM replp2p.stat_members WHERE state = 'active'"), "$_ sees all members")
  foreach @names;
is($g->sql('a', 'SELECT count(*) FROM replp2p.stat_members WHERE state_since IS NULL OR state_since > now()'), 0,
	'and says since when');

# A stopped worker declares nobody dead, and is not declared dead.
my $since = $g->sql('a', 'SELECT max(state_since) FROM replp2p.stat_members');
my %seen;
my $start = time;
my $gossip = $g->suspend('a', 'gossip');
$g->wait_until(sub {
	$seen{ states($_) }++ foreach @names;
	kill 'CONT', $gossip if time > $start + $stop_seconds;
	return time > $start + 2 * $stop_seconds;
});
is(join("\n", keys %seen), $all_active, 'all count as alive while a gossip worker is stopped, and after that');
is($g->sql('a', "SELECT count(*) FROM replp2p.stat_members WHERE NOT self AND state_since > timestamptz '$since' + interval '100 ms'"),
	0, 'a has never believed anything else');

# All others see that a server is dead.
$g->sql('e', 'INSERT INTO t VALUES (1)');
$g->sync('e');
my $killed = time;
ok($g->kill_postmaster('e'), 'a server is killed');
my @others = grep { $_ ne 'e' } @names;
ok($g->eventually($_, "SELECT state FROM replp2p.stat_members WHERE node_name = 'e'", 'unreachable'), "$_ sees it")
  foreach @others;
foreach my $name (@others)
{
	my $seconds = $g->sql($name, "SELECT extract(epoch FROM state_since) - $killed FROM replp2p.stat_members WHERE node_name = 'e'");
	Replp2p::figure(sprintf('%s sees it after %.1f s', $name, $seconds));
	cmp_ok($seconds, '<', $limit_seconds, "$name sees it in time");
	ok($g->eventually($name, "SELECT unreachable_from <@ '{a,b,c,d}' AND cardinality(unreachable_from) = 4
			FROM replp2p.stat_members WHERE node_name = 'e'"), "$name names all who cannot reach it");
}
is($g->sql('a', "SELECT count(*) FROM replp2p.stat_members WHERE state = 'active' AND unreachable_from IS NULL"), 4,
	'the others are well');
ok($g->eventually('a', "SELECT source IS NULL FROM replp2p.stat_lag WHERE origin = 'e'"), 'no member is named as a source of its changes');
is($g->sql('a', "SELECT status FROM replp2p.members WHERE node_name = 'e'"), 'admitted', 'it remains a member');

# It has links to the others, and then no server accepts a further one.
$g->node('e')->append_conf('postgresql.conf', "replp2p.crash_point = 'stop:gossip_before_question'\nreplp2p.connect_timeout = 60s\n");
$g->node('e')->start;
$g->stopped_at('e', 'gossip_before_question');
my @postmasters = map { $g->node($_)->{_pid} } @others;
kill 'STOP', @postmasters;
kill 'CONT', $g->pid('e', 'gossip');
my $asked = time;
$g->eventually('e', "SELECT extract(epoch FROM max(last_contact)) > $asked + 2 FROM replp2p.stat_links");
cmp_ok(time - $asked, '<', 30, 'gossip does not wait for an answer');
kill 'CONT', @postmasters;
ok($g->eventually($_, "SELECT count(*) = 5 FROM replp2p.stat_members WHERE state = 'active' AND unreachable_from IS NULL"),
	"$_ sees that it is back") foreach @names;

$g->stop;
done_testing();
