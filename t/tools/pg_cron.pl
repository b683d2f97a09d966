# A job of pg_cron runs once: on the oldest member, or on the leader. If the table of the jobs is excluded, a job
# runs on the node where it was scheduled.
#
# Older versions have no schedule more frequent than a minute. So most jobs here run when the scheduler starts.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

Replp2p->needs_extension('pg_cron');

my $conf = $LEADER_CONF . "shared_preload_libraries = 'replp2p, pg_cron'\n";
my $g = Replp2p->group([ 'a', 'b' ], conf => $conf, schema => 'CREATE TABLE runs (id bigserial PRIMARY KEY, job text, port int)');

sub schedule
{
	my ($name, $job, $when) = @_;

	$g->sql($name, "SELECT cron.schedule('$job', '$when', \$\$INSERT INTO runs (job, port) VALUES ('$job', current_setting('port')::int)\$\$)");
	$g->sync;
}

# Start the schedulers of these nodes again, and wait until each of them has started or waits.
sub schedulers_restart
{
	foreach my $name (@_)
	{
		my $node = $g->node($name);
		my $offset = -s $node->logfile;

		$g->restart($name, 'fast');
		$node->wait_for_log(qr/pg_cron scheduler (started|waits)/, $offset);
		$g->up($name);
	}
}

# Wait for a run of a job on a node, and check that there is no other one.
sub ran_once
{
	my ($job, $name, $sentence) = @_;
	my $runs = "SELECT port FROM runs WHERE job = '$job'";

	$g->eventually($name, "SELECT EXISTS ($runs)") or diag($g->sql($name, 'TABLE cron.job; TABLE cron.job_run_details'));
	$g->sync;
	is($g->sql($name, $runs), $g->node($name)->port, $sentence);
	$g->sql($name, "SELECT cron.unschedule('$job')");
	$g->sync;
}

$g->ddl('CREATE EXTENSION pg_cron');

schedule('a', 'at start', '@reboot');
schedulers_restart('b', 'a');
ran_once('at start', 'a', 'a job runs on the oldest member only');

$g->wait_until(sub { (localtime)[0] < 45 });
schedule('b', 'each minute', '* * * * *');
ran_once('each minute', 'a', 'also one that another node has just scheduled, for its own port');
is($g->findings('b', 'tables'), '', 'health() finds nothing');

$g->add_cluster('c', conf => $conf);
schedule('a', 'led', '@reboot');
$g->join('c', 'a');
$g->sql($_, q{ALTER SYSTEM SET cron.use_background_workers = on}) foreach 'b', 'c';
schedulers_restart('b', 'c');
leader_set($g, 'b');
ran_once('led', 'b', 'a job runs on the leader, and not on a node that has joined');

schedule('b', 'led again', '@reboot');
leader_set($g, 'c');
ran_once('led again', 'c', 'and on the next leader');

$g->sql('c', 'SELECT replp2p.set_leader(NULL)');
$g->eventually($_, 'SELECT replp2p.is_ready(true)') foreach $g->names;
$g->sql_all("SELECT replp2p.exclude_table('cron.job'), replp2p.exclude_table('cron.job_run_details')");
schedule('b', 'own', '@reboot');
schedulers_restart('b');
ran_once('own', 'b', 'a job in an excluded table runs on its node');

done_testing();
