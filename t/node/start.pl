# What happens while the workers of a node start.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# The workers do not know yet to which group the database belongs. To delay them, a prepared transaction holds
	# a lock on local_node across the restart.
	'Functions for tokens wait for the workers after a start of the server' => sub {
		my $g = Replp2p->group(['a'], conf => "max_prepared_transactions = 2\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $a = $g->node('a');

		$g->sql('a', 'INSERT INTO t VALUES (1)');
		my $token = $g->sql('a', 'SELECT replp2p.current_token()');
		$g->sql('a', "BEGIN; LOCK TABLE replp2p.local_node; PREPARE TRANSACTION 'hold'");
		$a->restart;

		my $message = '';
		isnt($a->psql('postgres', "SELECT replp2p.wait_for_token('$token', '100 ms')", stderr => \$message), 0,
			'a short wait for a token is in vain');
		like($message, qr/workers of this node have not started yet.*HINT:/s, 'with a clear error');
		isnt($a->psql('postgres', "SELECT replp2p.wait_for_replication('$token', 0, '100 ms')", stderr => \$message), 0,
			'and one for replication');
		like($message, qr/workers of this node have not started yet/, 'likewise');

		my @waiting = map { $g->client('a', '', 'psql', '-XAtq', '-c', "SELECT replp2p.$_") }
		  ("wait_for_token('$token', '3 minutes')", "wait_for_replication('$token', 0, '3 minutes')", 'current_token()');
		ok($g->eventually('a', "SELECT count(*) = 3 FROM pg_stat_activity WHERE wait_event_type = 'Extension'
			AND query ~ '^SELECT replp2p.(wait_for|current)'"),
			'three are waiting for the workers');
		$g->sql('a', "ROLLBACK PREPARED 'hold'");
		is($g->succeeded(@waiting), 3, 'and go on when these are there');
		like($waiting[2]{output}, qr/^t1:/, 'with a token');

		$a->safe_psql('postgres', 'CREATE DATABASE other');
		Replp2p::create_extension($a, 'other');
		isnt($a->psql('other', "SELECT replp2p.wait_for_token('$token', '3 minutes')", stderr => \$message), 0,
			'who is no node need not wait');
		like($message, qr/is not a node of a group/, 'to be told so');
	},

	'A worker follows a reload that happens while it starts, but not a change that was never loaded' => sub {
		my $g = Replp2p->group([ 'a', 'b' ]);
		my $session = $g->node('a')->background_psql('postgres');
		my $postmaster = $g->node('a')->{_pid};

		# Return the gossip worker of a, also before it is in pg_stat_activity.
		my sub gossip_pid
		{
			foreach my $pid (map { /(\d+)/ } glob '/proc/[0-9]*')
			{
				open(my $stat, '<', "/proc/$pid/stat") or next;
				open(my $title, '<', "/proc/$pid/cmdline") or next;
				return $pid if (<$stat> // '') =~ /\) \S $postmaster / && (<$title> // '') =~ /replp2p gossip/;
			}
			return 0;
		}

		my sub gossip_restart
		{
			my $old = $g->pid('a', 'gossip');

			$session->query_safe("SELECT pg_terminate_backend($old, 60000)");
			$g->wait_until(sub { my $pid = gossip_pid(); $pid && $pid != $old }) or die 'no new worker';
		}

		# With this delay, a new process waits before the server sets up its signals.
		$g->set('a', 'post_auth_delay', 2);
		gossip_restart();
		$session->query_safe($_) for q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'}, 'ALTER SYSTEM RESET post_auth_delay',
			'SELECT pg_reload_conf()';
		ok($g->eventually('a', 'SELECT cut, connected FROM replp2p.stat_links', 't|f'), 'the new worker has cut its link');

		$g->set('a', 'replp2p.unreachable_peers', undef);
		$g->eventually('a', 'SELECT connected FROM replp2p.stat_links') or die 'no link';
		$session->query_safe(q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'});
		gossip_restart();
		$g->sql('b', 'CREATE TABLE t (id int PRIMARY KEY)');
		ok($g->eventually('a', q{SELECT to_regclass('t') IS NOT NULL}), 'without a reload, the next worker keeps its link');
	});

done_testing();
