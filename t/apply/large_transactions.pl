# A parallel worker applies a large transaction of a, and b goes on with the transactions of c meanwhile.
# The result is that of applying the large one at the moment of its commit. The worker stops when it has written
# all rows (crash point large_written), so that the test can do anything before that moment.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.batch_max_size = 64kB\n", schema => <<'SQL');
CREATE TABLE ballast (n bigserial, v text);
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT i, 'start' FROM generate_series(1, 20) i;
CREATE TABLE small (id int PRIMARY KEY);
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counted VALUES (1, 0);
SQL
$g->turn_is_free('a');
$g->sync;
my $parallel;

# Let a commit a large transaction that begins with these statements.
sub large
{
	my ($sql, $rows) = @_;

	$parallel = $g->sql('b', 'SELECT parallel_commits FROM replp2p.stat_apply');
	$g->sql('a', "BEGIN; $sql; INSERT INTO ballast (v) SELECT sha512(i::text::bytea) FROM generate_series(1, @{[ $rows // 2000 ]}) i; COMMIT");
}

sub arm
{
	my ($name, $point) = @_;

	unlink $g->node($name)->data_dir . "/replp2p/stopped_at_$point";
	$g->set($name, 'replp2p.crash_point', "stop:$point");
}

# Return the process that has stopped at a crash point. No further one stops there.
sub stopped
{
	my ($name, $point) = @_;
	my $pid = $g->stopped_at($name, $point);

	$g->set($name, 'replp2p.crash_point', undef);
	return $pid;
}

# Return the stopped worker of a large transaction.
sub written
{
	arm('b', 'large_written');
	large(@_);
	resume($g, 'b');
	return stopped('b', 'large_written');
}

# Test that all nodes become equal, and how many large transactions a worker has committed.
sub ends
{
	my ($what, $by_worker) = @_;

	resume($g, $g->names);
	$g->sync;
	is($g->sql('b', "SELECT parallel_commits - $parallel FROM replp2p.stat_apply"), $by_worker,
		$by_worker ? "$what: the worker commits" : "$what: the apply worker takes over");
	$g->same($_, "$what: $_ is the same") for qw(ballast t small counted);
}

sub value { return $g->sql('b', "SELECT v FROM t WHERE id = $_[0]") }
sub has_state { return $g->eventually('b', "SELECT state = '$_[1]' FROM replp2p.stat_lag WHERE origin = '$_[0]'") }

pause($g, 'c');
my $worker = written("UPDATE t SET v = 'a' WHERE id = 1");
$g->sql('a', 'INSERT INTO small VALUES (1)');
$g->sql('c', 'INSERT INTO small VALUES (2)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM small WHERE id = 2'), 'a row of another origin does not wait');
resume($g, 'c');
applied($g, 'c', 'a');
$g->sql('c', 'INSERT INTO small VALUES (3)');
ok(has_state('c', 'waiting'), 'unless that origin has seen the large transaction');
is($g->sql('b', 'SELECT (SELECT count(*) FROM small), count(*) FROM ballast'), '1|0', 'later ones of its own origin wait, too');
kill 'CONT', $worker;
ends('two origins', 1);

pause($g, 'a', 'b', 'c');
$g->sql('c', "UPDATE t SET v = 'c' WHERE id = 2");
$g->sql('b', "SELECT replp2p.resume_apply('a')");
large('DELETE FROM t WHERE id = 2');
applied($g, 'b', 'a');
ends('a delete', 1);
is(value(2), '', 'and its tombstone wins over an earlier update');

pause($g, 'a', 'b', 'c');
large("INSERT INTO t VALUES (21, 'a')");
$g->sql('c', "INSERT INTO t VALUES (21, 'c'); DELETE FROM t WHERE id = 21");
drain($g, 'b', 'c');
$parallel = $g->sql('b', 'SELECT parallel_commits FROM replp2p.stat_apply');
ends('a tombstone of another origin', 0);

pause($g, 'a', 'b');
large("INSERT INTO t VALUES (22, 'a')");
stored($g, 'b', 'a');
my $capture = $g->suspend('b', 'capture');
$g->sql('b', "INSERT INTO t VALUES (22, 'b'); DELETE FROM t WHERE id = 22; SELECT replp2p.resume_apply()");
ok($g->eventually('b', "SELECT count(*) > 0 FROM $WORKERS AND backend_xid IS NOT NULL") && $g->waits_for_capture('b'),
	'a local delete is not decoded yet');
kill 'CONT', $capture;
ends('that delete', 0);

pause($g, 'a', 'b');
$g->sql('b', "UPDATE t SET v = 'earlier' WHERE id IN (3, 5); SELECT replp2p.stat_reset()");
large("UPDATE t SET v = 'a' WHERE id IN (3, 4); DELETE FROM t WHERE id IN (5, 6)");
$g->sql('b', "UPDATE t SET v = 'later' WHERE id IN (4, 6)");
ends('conflicts with rows', 1);
is($g->sql('b', 'SELECT sum(count) FROM replp2p.stat_conflicts'), 4, 'and counts them');

pause($g, 'a', 'c');
$worker = written("UPDATE t SET v = 'a' WHERE id = 7");
$g->sql('c', "UPDATE t SET v = 'c' WHERE id = 7");
ok(has_state('c', 'blocked'), 'a change of one of its rows waits');
kill 'CONT', $worker;
ends('a locked row', 1);

pause($g, 'c');
$worker = written('SELECT');
my $errors = $g->sql('b', 'SELECT errors FROM replp2p.stat_apply');
$g->sql('c', 'SET replp2p.ddl_lock = force; CREATE INDEX ON ballast (n)');
ok(has_state('c', 'blocked'), 'so does a schema change of its table');
kill 'CONT', $worker;
ends('a locked table', 1);
is($g->sql('b', 'SELECT errors FROM replp2p.stat_apply'), $errors, 'and that is no failure');
$g->turn_is_free('c');

$worker = written('SELECT');
my $rows = $g->sql('b', 'SELECT count(*) FROM ballast');
pause($g, 'b');
kill 'CONT', $worker;
ok($g->eventually('b', "SELECT count(*) = 0 FROM $WORKERS AND backend_xid IS NOT NULL"), 'a pause ends the attempt');
is($g->sql('b', 'SELECT count(*) FROM ballast'), $rows, 'and nothing is applied');
ends('after the pause', 1);

# A reply has 2 MB. The backend on a stops before it sends the second one.
$g->set($_, 'replp2p.connect_timeout', '10min') for $g->names;
$g->set('c', 'replp2p.unreachable_peers', 'a');
arm('a', 'serve_further_parts');
arm('b', 'apply_early_wait');
large('SELECT', 40000);
my $server = stopped('a', 'serve_further_parts');
$worker = stopped('b', 'apply_early_wait');
$g->sql('c', 'INSERT INTO small VALUES (4)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM small WHERE id = 4'), 'a worker that has begun early holds up no other origin');
kill 'CONT', $worker;
ok($g->eventually('b', "SELECT count(*) = 0 FROM $WORKERS AND backend_xid IS NOT NULL"), 'it gives way if no part arrives');
kill 'CONT', $server;
$g->set('c', 'replp2p.unreachable_peers', undef);
ends('when all parts are there', 1);

large('UPDATE t SET id = 100 WHERE id = 8');
ends('a change of a key', 0);
$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter')");
large('UPDATE counted SET n = n + 1');
ends('a counter', 0);

$worker = written('SELECT');
kill $_, $worker for 'TERM', 'CONT';
ends('a worker that ends', 0);

is(join(' ', glob($g->node('b')->data_dir . '/base/pgsql_tmp/*.fileset')), '', 'no temporary file is left');
$g->stop;
done_testing();
