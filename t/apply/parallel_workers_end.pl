# A parallel worker, or the apply worker, ends at each step of a parallel commit. Each transaction is
# applied exactly once, and its tombstones count. The table filler has no key, so it shows duplicates.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "restart_after_crash = on\n",
	schema => 'CREATE TABLE filler (n int); CREATE TABLE t (id int PRIMARY KEY)');
my $node = $g->node('b');
my $id = 0;

$g->set('b', 'replp2p.eager_workers', 'on');
$g->sync;
pause($g, 'a', 'b', 'c');

foreach my $point ('parallel_before_write', 'parallel_written', 'parallel_certified',
	'apply_before_commit@parallel apply', 'apply_after_commit@parallel apply')
{
	foreach my $end ('TERM', 'KILL', $point =~ /written|before_commit/ ? 'TERM of apply' : ())
	{
		workers_start($g, 'b', 'a');
		$id++;
		$g->sql('c', "INSERT INTO t VALUES ($id)");
		$g->sql('a', "INSERT INTO t VALUES ($id); DELETE FROM t WHERE id = $id;" . filler(400));
		stored($g, 'b', 'a');
		unlink glob($node->data_dir . '/replp2p/stopped_at_*');
		$g->set('b', 'replp2p.crash_point', "stop:$point");
		$g->sql('b', "SELECT replp2p.resume_apply('a')");

		my $pid = $g->stopped_at('b', $point =~ s/@.*//r);
		my $offset = -s $node->logfile;
		$g->set('b', 'replp2p.crash_point', undef);
		if ($end eq 'TERM of apply')
		{
			$g->sql('b', 'SELECT pg_terminate_backend(pid) FROM replp2p.stat_apply');
			ok($g->eventually('b', "SELECT wait_event ~* 'BgWorkerShutdown' FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"),
				"$point: the apply worker waits for its workers");
		}
		else { kill $end, $pid }
		kill 'CONT', $pid;
		if ($end eq 'KILL')
		{
			$node->wait_for_log(qr/ready to accept connections/, $offset);
			$g->up('b');
		}
		drain($g, 'b', $_) for 'a', 'c';
		is($g->sql('b', 'SELECT count(*) FROM filler'), $g->sql('a', 'SELECT count(*) FROM filler'), "$point, $end: exactly once");
		is($g->sql('b', 'SELECT count(*) FROM t'), 0, "$point, $end: the older insert loses");
	}
}

# The server has no free process.
$node->append_conf('postgresql.conf', 'max_worker_processes = 9');
$node->restart;
$g->up('b');
$g->sql('a', filler(600));
is(drain($g, 'b', 'a', 'transactions_applied'), 600, 'without free processes, apply goes on');
is($g->sql('b', "SELECT count(*) FROM $WORKERS"), 0, 'and leaves the last ones to others');
$g->stop;
done_testing();
