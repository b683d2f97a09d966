# Local commits that capture has not read yet. The test stops capture on one node (SIGSTOP), so that
# the time between a local commit and its stamp is as long as the test needs:
#   - A local delete that is not decoded has no tombstone yet. A concurrent earlier change of the
#     same key must wait for it, and must not bring the row back.
#   - A local update that is not decoded has no version yet. A concurrent earlier change must wait
#     for it, and must not overwrite it.
#   - Changes of other tables do not wait if these have no undecoded changes. Inserts wait once for
#     a commit.
#   - If capture hangs, apply releases its locks, and clients can write.
#   - A stamp depends on the place of the commit in the WAL, not on when capture reads it. If a
#     delete commits before apply begins with a change, its stamp is not raised above that of the
#     change.
# Also causal delivery: what depends on a change that is held back waits for that change.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE other (id int PRIMARY KEY, v text);
INSERT INTO t SELECT x, 'start' FROM generate_series(1, 20) x;
SQL
$g->sync;

# Run `early` on a. Then run `late` on b while capture is stopped there. Both nodes must end with
# the later change.
sub race
{
	my ($early, $late, $expected, $what) = @_;
	$g->sync;
	$g->sql('b', 'SELECT replp2p.pause_apply()');
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->sql('a', $early);
	my $pid = $g->suspend('b', 'capture');
	$g->sql('b', $late);
	$g->sql('b', "SELECT replp2p.resume_apply()");
	ok($g->waits_for_capture('b'), "$what: apply waits for capture");
	kill 'CONT', $pid;
	$g->sql('a', "SELECT replp2p.resume_apply()");
	$g->sync;
	$g->same('t', "$what: the same everywhere");
	is($g->sql('a', "SELECT string_agg(id || v, ' ' ORDER BY id) FROM t WHERE id IN (1, 2, 3, 101)"),
		$expected, "$what: the later one stands");
}

race("UPDATE t SET v = 'early' WHERE id = 1", 'DELETE FROM t WHERE id = 1',
	'2start 3start', 'an undecoded delete');
race("UPDATE t SET v = 'early' WHERE id = 2", "UPDATE t SET v = 'late' WHERE id = 2",
	'2late 3start', 'an undecoded update');
race("UPDATE t SET v = 'early' WHERE id = 3", "UPDATE t SET id = 101, v = 'moved' WHERE id = 3",
	'2late 101moved', 'an undecoded key update');
race("INSERT INTO t VALUES (1, 'early')", "INSERT INTO t VALUES (1, 'late'); DELETE FROM t WHERE id = 1",
	'2late 101moved', 'an undecoded insert and delete');
$g->ddl(<<'SQL');
CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF new.v = 'moves' THEN new.id := 3; END IF; RETURN new; END$$;
CREATE TRIGGER move BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION move()
SQL
race("UPDATE t SET v = 'early' WHERE id = 101", "UPDATE t SET v = 'moves' WHERE id = 101", '2late 3moves', 'a key that a trigger has changed');
race("UPDATE t SET v = 'early' WHERE id = 2", 'SET replp2p.ddl_lock = force; TRUNCATE t', '', 'an undecoded truncate');

if (Replp2p::major() < 18)
{
	$g->ddl(q{CREATE UNLOGGED TABLE parent (LIKE t INCLUDING ALL) PARTITION BY RANGE (id); ALTER TABLE parent ATTACH PARTITION t DEFAULT;
		INSERT INTO t VALUES (3, 'start')});
	race("UPDATE t SET v = 'early' WHERE id = 3", "INSERT INTO parent VALUES (3) ON CONFLICT (id) DO UPDATE SET id = 101",
		'101start', 'an undecoded key update through an unlogged parent');
}

# nothing of that table is undecoded, so apply does not wait
my $pid = $g->suspend('b', 'capture');
$g->sql('b', "INSERT INTO t VALUES (50, 'x')");
$g->sql('a', "INSERT INTO other VALUES (1, 'one')");
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other'), 'an insert into another table does not wait for capture');
kill 'CONT', $pid;
$g->sync;
$g->same('other');

# Nor does it wait for updates that could have changed a key, but have not.
$pid = $g->suspend('b', 'capture');
$g->sql('b', "UPDATE t SET v = 'y' WHERE id = 50; UPDATE other SET id = id; INSERT INTO other VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 1");
$g->sql('a', "INSERT INTO t VALUES (51, 'a'); INSERT INTO other VALUES (51, 'a')");
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 51'), 'an update that keeps its key holds up no insert');
kill 'CONT', $pid;
$g->sync;

# Apply waits once for a commit, after all inserts. Rows 1001 to 1020 are a run, and the others are single inserts.
$g->ddl('CREATE TABLE bag (n int); CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL); INSERT INTO bag VALUES (0)');
$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter')");
$g->ddl('CREATE TABLE last (id int PRIMARY KEY)');
foreach my $case ([ 1000, 'other keys', 't', 1 ], [ 2000, 'a row of a run', 't', 2015 ], [ 3000, 'a counter', 'counted', 3000 ])
{
	my ($id, $what, $table, $deleted) = @$case;

	# after an insert has met a delete, the same apply worker would look after each insert for a while
	$g->sql('b', 'SELECT pg_terminate_backend(pid, 60000) FROM replp2p.stat_apply');
	$g->ddl('TRUNCATE last');
	$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
	$g->sql('a', "BEGIN; INSERT INTO t SELECT generate_series($id, $id + 20); INSERT INTO counted VALUES ($id, 1);
		INSERT INTO bag VALUES ($id); INSERT INTO t VALUES ($id + 30); INSERT INTO last VALUES (1); COMMIT");
	$g->captured('b');
	$pid = $g->suspend('b', 'capture');
	$g->sql('b', "INSERT INTO $table VALUES ($deleted, '0'); DELETE FROM t WHERE id = $deleted; DELETE FROM counted WHERE id = $deleted;
		DELETE FROM bag; SELECT replp2p.resume_apply()");
	ok($g->waits_for_capture('b'), "deletes of $what: apply waits for capture");
	cmp_ok($g->sql('b', "SELECT pg_relation_size('last')"), '>', 0, "deletes of $what: but only after the last insert");
	kill 'CONT', $pid;
	$g->sql('a', 'SELECT replp2p.resume_apply()');
	$g->sync;
	is($g->sql('b', "SELECT count(*) FROM $table WHERE id = $deleted"), 0, "deletes of $what: the later delete stands");
	$g->same($_) foreach 't', 'counted', 'bag';
}

# Stamps: in the WAL of b, its delete precedes the note with which apply begins a's change. Neither
# has seen the other, so the later one by the clock wins, whenever capture reads the delete.
# (t/versions/clock_behind.pl has the other case, a commit after the note.)
$g->last_writer_wins('other');
$g->sql('a', "INSERT INTO other VALUES (2, 'two')");
$g->sync;
$pid = $g->suspend('b', 'capture');
$g->sql('b', "DELETE FROM other WHERE id = 2");
$g->sql('a', "UPDATE other SET v = 'later by the clock' WHERE id = 2");
ok($g->waits_for_capture('b'), 'a change later by the clock meets an undecoded delete');
kill 'CONT', $pid;
$g->sync;
$g->same('other', 'the same everywhere');
is($g->sql('a', 'SELECT v FROM other WHERE id = 2'), 'later by the clock',
	'who committed before apply began with a change is not stamped after it');

# Apply has written one row, and waits for capture because of another.
$g->sql('a', "INSERT INTO other VALUES (5, 'five'), (6, 'six')");
$g->sync;
$pid = $g->suspend('b', 'capture');
$g->sql('b', "UPDATE other SET v = 'b' WHERE id = 6");
$g->sql('a', "BEGIN; UPDATE other SET v = 'a' WHERE id = 5; UPDATE other SET v = 'a' WHERE id = 6; COMMIT");
ok($g->waits_for_capture('b'), 'apply waits for capture again');
my ($status, undef, $error) = $g->node('b')->psql('postgres', "SET lock_timeout = '20s'; UPDATE other SET v = 'client' WHERE id = 5",
	on_error_stop => 1);
is($status, 0, 'a client need not wait until capture works again') or diag($error);
ok($g->eventually('b', "SELECT state = 'waiting' FROM replp2p.stat_lag WHERE origin = 'a'"), 'the change waits');
kill 'CONT', $pid;
$g->sync;
is($g->sql($_, "SELECT string_agg(v, ' ' ORDER BY id) FROM other WHERE id IN (5, 6)"), 'client a', "and is applied then: $_") foreach $g->names;

# causal delivery: c holds back the changes of a; b has seen a's change and builds on it
$g->sql('c', "SELECT replp2p.pause_apply('a')");
$g->sql('a', "INSERT INTO t VALUES (200, 'cause')");
$g->eventually('b', 'SELECT count(*) = 1 FROM t WHERE id = 200');
$g->sql('b', "INSERT INTO other SELECT id, 'effect of ' || v FROM t WHERE id = 200");
ok($g->eventually('c', "SELECT state = 'waiting' FROM replp2p.stat_lag WHERE origin = 'b'"),
	'what depends on a held change waits for it');
is($g->sql('c', 'SELECT count(*) FROM other WHERE id = 200'), 0, 'and is not seen');
$g->sql('c', "SELECT replp2p.resume_apply('a')");
ok($g->eventually('c', "SELECT count(*) = 1 FROM t JOIN other USING (id) WHERE id = 200"),
	'and comes after it');

$g->sync;
$g->same($_) foreach ('t', 'other');
$g->stop;
done_testing();
