# One commit of apply can have transactions of several origins. It leaves the same rows and conflicts as one
# commit for each transaction, and its progress survives a crash. Nodes a and c write, and b catches up.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "restart_after_crash = on\n", schema => <<'SQL');
CREATE TABLE filler (n int);
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT i, 'start' FROM generate_series(1, 100) i;
CREATE TABLE tags (name text);
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counted VALUES (1, 0);
SQL
$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter')");
$g->turn_is_free('a');
$g->sync;
pause($g, 'b');

# Let b apply all that a and c have written, and pause it again. Return the growth of these columns of stat_apply.
sub catch_up
{
	my $query = "SELECT @{[ join ', ', @_ ]} FROM replp2p.stat_apply";

	stored($g, 'b', $_) for 'a', 'c';
	my @before = split /\|/, $g->sql('b', $query);
	resume($g, 'b');
	applied($g, 'b', $_) for 'a', 'c';
	pause($g, 'b');
	return join ' ', map { $_ - shift @before } split /\|/, $g->sql('b', $query);
}

# Let c and then a run SQL, without seeing each other. Node b begins with a, so it meets the later writes first.
sub concurrently
{
	pause($g, 'a', 'c');
	$g->sql('c', $_[0]);
	$g->sql('a', $_[1]);
	resume($g, 'a', 'c');
	applied($g, 'a', 'c');
	applied($g, 'c', 'a');
}

# Let a and c write in turn. Each transaction depends on the one before it.
sub in_turn
{
	my ($id) = @_;

	foreach my $round (1 .. 6)
	{
		my ($writer, $other) = $round % 2 ? ('a', 'c') : ('c', 'a');

		$g->sql($writer, "INSERT INTO filler VALUES ($id); UPDATE t SET v = v || $round WHERE id = $id");
		applied($g, $other, $writer);
	}
}

sub value { return $g->sql('b', "SELECT v FROM t WHERE id = $_[0]") }

# The three ways of a commit group. `id` is the first of ten rows that belong to the way.
foreach my $way ([ 'a few transactions', 10, undef, 0 ], [ 'a backlog', 20, 'on', 0 ], [ 'a parallel worker', 30, 'on', undef ])
{
	my ($what, $id, $eager, $workers) = @$way;
	my $is_parallel = defined $workers ? 0 : 1;

	$g->set('b', 'replp2p.eager_workers', $eager);
	$g->set('b', 'replp2p.apply_workers', $workers);
	workers_start($g, 'b', 'a') if $is_parallel;

	in_turn($id);
	is(catch_up(qw(transactions_applied commits_applied parallel_commits conflicts)), "12 1 $is_parallel 0",
		"$what: two origins that depend on each other share a commit");
	is(value($id), 'start123456', "$what: in their causal order");

	concurrently("UPDATE t SET v = 'c' WHERE id = $id + 1; INSERT INTO t VALUES (-$id, 'c')",
		"DELETE FROM t WHERE id = $id + 1; INSERT INTO t VALUES (-$id, 'a'); DELETE FROM t WHERE id = -$id");
	is(catch_up(qw(commits_applied conflicts)), '1 2', "$what: changes meet the deletes of their own commit");
	is(value("$id + 1") . value(-$id), '', "$what: and lose to them");

	concurrently("INSERT INTO t VALUES (-$id - 1, 'c')", "INSERT INTO t VALUES (-$id - 1, 'a'); DELETE FROM t WHERE id = -$id - 1");
	catch_up('conflicts');
	is(value("-$id - 1"), '', "$what: so does an insert that meets nothing else");

	concurrently("UPDATE t SET v = 'c' WHERE id = $id + 2", "UPDATE t SET v = 'a' WHERE id = $id + 2; UPDATE t SET v = 'a' WHERE id = $id + 3");
	is(catch_up(qw(commits_applied conflicts)), '1 1', "$what: a row of the same commit has the version of its own origin");
	is(value("$id + 2"), 'a', "$what: so the later write stays");
}

$g->set('b', 'replp2p.eager_workers', undef);
$g->sql('a', "INSERT INTO tags VALUES ('x')");
applied($g, 'c', 'a');
catch_up('conflicts');
concurrently('DELETE FROM tags', "DELETE FROM tags; INSERT INTO tags VALUES ('x')");
is(catch_up('commits_applied'), 1, 'changes of a table without a key share a commit');
is($g->sql('b', 'TABLE tags'), 'x', 'and a delete leaves the row that its origin has not seen');

# A client blocks the last transaction, so the commit group is rolled back after both origins have counted.
my $client = $g->node('b')->background_psql('postgres');
concurrently("UPDATE counted SET n = n + 1; UPDATE t SET v = 'c' WHERE id = 1", 'UPDATE counted SET n = n + 10; UPDATE counted SET n = n + 100');
stored($g, 'b', $_) for 'a', 'c';
$client->query_safe('BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE');
resume($g, 'b');
ok($g->eventually('b', "SELECT state = 'blocked' FROM replp2p.stat_lag WHERE origin = 'c'"), 'a client blocks one origin');
is($g->sql('b', 'SELECT n FROM counted'), 111, 'the transactions before it are applied once');
$client->query_safe('COMMIT');
$client->quit;
$g->sync;
pause($g, 'b');

# The versions of a commit group come from the WAL after a crash. a has not seen c's later write.
pause($g, 'a', 'c');
$g->sql('a', filler(2));
$g->sql('c', "UPDATE t SET v = 'c' WHERE id = 3");
is(catch_up('commits_applied'), 1, 'the row of c is in a commit that names a');
$g->restart('b', 'immediate');
$g->sql('c', "UPDATE t SET v = v || ' again' WHERE id = 3");
$g->sql('a', "UPDATE t SET v = 'a' WHERE id = 3");
is(drain($g, 'b', 'c', 'conflicts'), 0, 'after a crash, that row is still one that c has seen');
is(drain($g, 'b', 'a', 'conflicts'), 1, 'and a has not');
resume($g, $g->names);
$g->sync;
pause($g, 'b');

# Each transaction adds a row to filler, which has no key. So one that is applied twice, or not at all, shows there.
foreach my $point (qw(apply_group_before_commit apply_after_commit later))
{
	in_turn(2);
	stored($g, 'b', $_) for 'a', 'c';
	if ($point eq 'later')
	{
		catch_up('conflicts');
		$g->restart('b', 'immediate');
	}
	else
	{
		$g->set('b', 'replp2p.crash_point', $point);
		$g->node('b')->psql('postgres', 'SELECT replp2p.resume_apply()');
		$g->crashed_at('b', $point);
		$g->up('b');
		$g->set('b', 'replp2p.crash_point', undef);
	}
	resume($g, 'b');
	$g->sync;
	$g->same('filler', "each transaction is applied once after a crash: $point");
	pause($g, 'b');
}

resume($g, $g->names);
$g->sync;
$g->same($_, "$_ is the same on all nodes") for qw(t tags counted filler);
$g->stop;
done_testing();
