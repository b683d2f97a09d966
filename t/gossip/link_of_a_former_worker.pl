# A link ends with its gossip worker, also if the next worker does not open it again.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
my $link = 'SELECT cut, connected FROM replp2p.stat_links';

$g->eventually('a', $link, 'f|t') or die 'no link';
my $gossip = $g->pid('a', 'gossip');
my $holder = $g->node('a')->background_psql('postgres');

# The next worker reads this table before it opens a link.
$holder->query_safe("BEGIN; LOCK replp2p.members; SELECT pg_terminate_backend($gossip, 60000)");
$g->sql('a', q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'});
$g->sql('a', 'SELECT pg_reload_conf()');
$g->eventually('a', 'SHOW replp2p.unreachable_peers', 'b') or die 'no reload';
$g->sql('a', q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'replp2p gossip'});
$holder->quit;
ok($g->eventually('a', $link, 't|f'), 'a link that was cut between two workers is not shown as connected');
done_testing();
