# A worker follows a reload that happens while it starts, but not a change that was never loaded.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
my $session = $g->node('a')->background_psql('postgres');
my $postmaster = $g->node('a')->{_pid};

# Return the gossip worker of a, also before it is in pg_stat_activity.
sub gossip_pid
{
	foreach my $pid (map { /(\d+)/ } glob '/proc/[0-9]*')
	{
		open(my $stat, '<', "/proc/$pid/stat") or next;
		open(my $title, '<', "/proc/$pid/cmdline") or next;
		return $pid if (<$stat> // '') =~ /\) \S $postmaster / && (<$title> // '') =~ /replp2p gossip/;
	}
	return 0;
}

sub gossip_restart
{
	my $old = $g->pid('a', 'gossip');

	$session->query_safe("SELECT pg_terminate_backend($old, 60000)");
	$g->wait_until(sub { my $pid = gossip_pid(); $pid && $pid != $old }) or die 'no new worker';
}

# With this delay, a new process waits before the server sets up its signals.
$g->set('a', 'post_auth_delay', 2);
gossip_restart();
$session->query_safe($_) for q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'}, 'ALTER SYSTEM RESET post_auth_delay', 'SELECT pg_reload_conf()';
ok($g->eventually('a', 'SELECT cut, connected FROM replp2p.stat_links', 't|f'), 'the new worker has cut its link');

$g->set('a', 'replp2p.unreachable_peers', undef);
$g->eventually('a', 'SELECT connected FROM replp2p.stat_links') or die 'no link';
$session->query_safe(q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'});
gossip_restart();
$g->sql('b', 'CREATE TABLE t (id int PRIMARY KEY)');
ok($g->eventually('a', q{SELECT to_regclass('t') IS NOT NULL}), 'without a reload, the next worker keeps its link');
done_testing();
