# Tables that have a conflict handler or a column merge besides a second unique index, case by case.
# Each case once ended with different rows on the nodes. contrib/sim found them by trying all small
# histories (setting unique_and_custom and similar ones). t/conflict/unique_storms.pl runs a storm over
# such tables.
#
#   - a truncate that has not seen two rows, which a custom function keeps
#   - a local delete that capture reads while apply displaces a row of the same key
#   - a client that inserts a key while apply displaces its row
#   - a client that inserts the key of a displaced row with a counter
#   - a local truncate that has not seen a change of the handler, and rows written after that change
#   - a local truncate that capture has not read, older than an insert of a displaced row's key
#   - rows whose versions are forgotten as stable, and known only because they were pinned
#   - a row that was made of several versions, one of which is forgotten, and that returned to the
#     table
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my @tables = qw(made kept summed);
my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => join('', map { "CREATE TABLE $_ (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);\n" } @tables) . <<'SQL');
CREATE TABLE other (id int PRIMARY KEY);
CREATE TABLE changed (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);
CREATE TABLE chain (id int PRIMARY KEY, u int UNIQUE, n int UNIQUE);
CREATE FUNCTION newer(older changed, newer changed, conflict replp2p.conflict) RETURNS changed LANGUAGE sql IMMUTABLE
RETURN newer;
CREATE TABLE folded (id int PRIMARY KEY, u int UNIQUE, n text);
CREATE FUNCTION fold(older folded, newer folded, conflict replp2p.conflict) RETURNS folded LANGUAGE sql IMMUTABLE
RETURN ROW(newer.id, newer.u, '(' || older.n || '>' || newer.n || ')')::folded;
CREATE FUNCTION older(older made, newer made, conflict replp2p.conflict) RETURNS made LANGUAGE sql IMMUTABLE
RETURN coalesce(older, newer);
SQL
$g->sql('a', "SELECT replp2p.set_conflict_handler('made', 'custom', 'older(made, made, replp2p.conflict)')");
$g->sql('a', "SELECT replp2p.set_conflict_handler('kept', 'vector_clock')");
$g->sql('a', "SELECT replp2p.set_column_merge('summed', 'n', 'counter')");
$g->sql('a', "SELECT replp2p.set_conflict_handler('$_', 'vector_clock')") foreach 'changed', 'chain';
$g->sql('a', "SELECT replp2p.set_conflict_handler('folded', 'custom', 'fold(folded, folded, replp2p.conflict)')");
$g->sync;
$g->eventually($_, "SELECT count(*) = 6 FROM replp2p.tables WHERE handler <> 'by_statement' OR merges <> '{}'") foreach $g->names;

# A truncate that has not seen two rows with the same value: the function keeps both, one of them
# displaced.
$g->sql('c', "SELECT replp2p.pause_apply()");
$g->sql('a', "SELECT replp2p.pause_apply()");
$g->sql('b', "SELECT replp2p.pause_apply()");
$g->sql('a', "INSERT INTO made VALUES (1, 10)");
$g->sql('b', "INSERT INTO made VALUES (2, 10)");
$g->sql($_, "SELECT replp2p.resume_apply()") foreach 'a', 'b';
ok($g->has($_, 'made', '2 10 0 | 1 10 0'), "one displaces the other on $_") foreach 'a', 'b';
$g->sql('c', "TRUNCATE made");
$g->sql('c', "SELECT replp2p.resume_apply()");
$g->ends('made', 'a truncate keeps the displaced row that the function wants', '2 10 0 | 1 10 0');
$g->sql('b', "DELETE FROM made WHERE id = 2");
$g->ends('made', 'it comes back', '1 10 0 | none');
$g->sql('b', "TRUNCATE made");
$g->ends('made', 'and goes by a truncate that has seen it', 'none | none');

# Capture reads a local delete while apply looks for the row that has the same value as a row with
# the deleted key.
foreach my $t (@tables)
{
	$g->sql('a', "INSERT INTO $t VALUES (1, 20)");
	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('a', "UPDATE $t SET n = 1 WHERE id = 1");
	my $pid = $g->suspend('b', 'capture');
	$g->sql('b', "BEGIN; DELETE FROM $t WHERE id = 1; INSERT INTO $t VALUES (2, 20); COMMIT");
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	ok($g->waits_for_capture('b'), "$t: apply waits for capture");
	kill 'CONT', $pid;
	$g->sql_all('SELECT replp2p.resume_apply()');
	# the function keeps the older version, here an update
	$g->ends($t, "$t: a delete decoded meanwhile", $t eq 'made' ? '2 20 0 | 1 20 1' : '2 20 0 | none');
	$g->sql('c', "DELETE FROM $t");
	$g->sql('c', "DELETE FROM $t");
	$g->sync;
	$g->sql('a', "TRUNCATE $t");
	$g->ends($t, "$t: empty again", 'none | none');
}

# While apply displaces a row, a client that inserts its key waits for apply, and so has seen it. The index of
# another table, which the transaction changes next, keeps apply in the middle of it. A lock would not: apply soon
# gives up, and begins again.
$g->hold_apply_at('a', 'other');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', "BEGIN; INSERT INTO made VALUES (1, 30); INSERT INTO other VALUES (1); COMMIT");
$g->sql('a', "INSERT INTO made VALUES (2, 30)");
$g->captured('a');
my $lock = $g->node('a')->background_psql('postgres');
$lock->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
$g->sql('a', 'SELECT replp2p.resume_apply()');
ok($g->eventually('a', "SELECT count(*) = 1 FROM pg_stat_activity WHERE application_name = 'replp2p apply' AND wait_event = 'PgSleep'"),
	'apply has displaced a row, and not committed');
my $client = $g->node('a')->background_psql('postgres');
$client->query_until(qr/start/, "\\echo start\nINSERT INTO made VALUES (1, 31);\n");
my $waits = $g->wait_until(sub {
	return $g->sql('a', "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'INSERT INTO made%'") ||
		$g->sql('a', "SELECT count(*) FROM made WHERE id = 1");
});
is($g->sql('a', "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'INSERT INTO made%'"),
	1, 'whoever inserts its key waits');
$lock->quit;
$client->quit;
$g->ddl_alone('a', 'DROP INDEX other_hold');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('made', 'and has written over it', '1 31 0, 2 30 0 | none');

# A client inserts the key of a displaced row with a counter. Apply waits for this write before it
# forgets the displaced row. If the new row is displaced, too, before both counters are added up, it
# gets the sum.
sub write_over
{
	my ($worker, $on_a, $on_b, $what, $expected) = @_;

	$g->sql('b', "SELECT replp2p.pause_apply()");
	my $pid = $g->suspend('a', $worker);
	$g->sql('a', $on_a);
	$g->captured('a') if $worker eq 'apply';
	$g->sql('b', $on_b);
	ok($worker eq 'apply' ? $g->eventually('a', "SELECT lag_transactions > 0 FROM replp2p.stat_lag WHERE origin = 'b'") :
		$g->waits_for_capture('a'), "$what: $worker is behind");
	kill 'CONT', $pid;
	$g->sql('b', "SELECT replp2p.resume_apply()");
	$g->ends('summed', $what, $expected);
	return;
}

# Insert two rows with the same value. The first one is displaced.
sub displace
{
	my ($first, $second) = @_;

	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('a', "INSERT INTO summed VALUES ($first)");
	$g->sql('b', "INSERT INTO summed VALUES ($second)");
	$g->sql_all('SELECT replp2p.resume_apply()');
	return;
}

$g->sql('b', "INSERT INTO summed VALUES (3, 3)");
displace('1, 50, 5', '2, 50, 7');
$g->ends('summed', 'a counter is displaced', '2 50 7, 3 3 0 | 1 50 5');
# after VACUUM FULL, apply judges the displaced row although it has not read these writes
write_over('capture', "BEGIN; DELETE FROM summed WHERE id = 2; INSERT INTO summed VALUES (1, 51, 20); COMMIT; VACUUM FULL summed",
	"UPDATE summed SET n = 1 WHERE id = 3", 'written over', '1 51 25, 3 3 1 | none');
displace('4, 60, 5', '5, 60, 7');
$g->ends('summed', 'another one', '1 51 25, 3 3 1, 5 60 7 | 4 60 5');
write_over('apply', "INSERT INTO summed VALUES (4, 61, 20)", "UPDATE summed SET u = 61 WHERE id = 5",
	'written over and displaced', '1 51 25, 3 3 1, 5 61 7 | 4 61 25');
write_over('apply', "SET replp2p.ddl_lock = force; TRUNCATE summed", "INSERT INTO summed VALUES (4, 62, 30)",
	'truncated, and written anew', '4 62 30 | none');

# A client inserts the key of a displaced row. c has not seen the row that displaces it, and deletes
# that key later.
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO summed VALUES (7, 80, 5)');
$g->sql('b', 'INSERT INTO summed VALUES (8, 80, 7)');
$g->sql('c', "SELECT replp2p.resume_apply('a')");
ok($g->has('c', 'summed', '4 62 30, 7 80 5 | none'), 'not displaced on c');
$g->sql('c', "SELECT replp2p.pause_apply('a')");
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
ok($g->has($_, 'summed', '4 62 30, 8 80 7 | 7 80 5'), "displaced on $_") foreach 'a', 'b';
my $worker = $g->suspend('a', 'apply');
$g->sql('a', 'INSERT INTO summed VALUES (7, 81, 20)');
$g->captured('a');
$g->sql('c', 'DELETE FROM summed WHERE id = 7');
ok($g->eventually('a', "SELECT lag_transactions > 0 FROM replp2p.stat_lag WHERE origin = 'c'"), 'apply is behind');
kill 'CONT', $worker;
$g->sql('c', 'SELECT replp2p.resume_apply()');
$g->ends('summed', 'deleted by who has seen neither', '4 62 30, 8 80 7 | none');

# Capture reads a local truncate while apply displaces a row because of an insert after the
# truncate. The displaced row has a greater handler epoch. So it is kept, and returns, although the
# truncate is later.
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO changed VALUES (3, 30)');
$g->sql('b', 'INSERT INTO changed VALUES (4, 30)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('changed', 'there is a displaced row', '4 30 0 | 3 30 0');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', "SELECT replp2p.set_conflict_handler('changed', 'custom', 'newer(changed, changed, replp2p.conflict)')");
$g->sql('a', 'INSERT INTO changed VALUES (1, 10)');
$g->captured('a');
my $capture = $g->suspend('b', 'capture');
$g->sql('b', 'BEGIN; SET replp2p.ddl_lock = force; TRUNCATE changed; INSERT INTO changed VALUES (2, 10); COMMIT');
$g->sql('b', 'SELECT replp2p.resume_apply()');
ok($g->waits_for_capture('b'), 'apply waits for a truncate');
kill 'CONT', $capture;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('changed', 'a truncate of a lesser handler epoch', '2 10 0 | 1 10 0');
$g->sql('b', 'DELETE FROM changed WHERE id = 2');
$g->ends('changed', 'and the row comes back', '1 10 0 | none');

# Make a node forget stable versions, which are then in no key set. Displaced rows are stored with
# their versions, and versions of rows in the table were pinned.
sub forget_stable
{
	my ($name, $origins) = @_;
	ok($g->eventually($name, "SELECT bool_and(stable_seq = stored_seq) FROM replp2p.stat_log WHERE origin IN ($origins)"),
		"what $origins wrote is stable on $name");
	my $apply = $g->pid($name, 'apply');
	$g->sql($name, "SELECT pg_terminate_backend($apply, 60000)");
	return ok($g->eventually($name, "SELECT pid <> $apply FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"), 'apply has started again');
}

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO chain VALUES (3, 30, 20), (5, 50, 51)');
$g->sql('b', 'INSERT INTO chain VALUES (1, 10, 20), (6, 50, 52)');
$g->sql('c', 'INSERT INTO chain VALUES (2, 10, 40), (7, 50, 53)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('chain', 'who is displaced displaces nobody', '2 10 40, 3 30 20, 7 50 53 | 1 10 20, 5 50 51, 6 50 52');
$g->sync;
forget_stable($_, "'a', 'b', 'c'") foreach $g->names;
$g->ends('chain', 'and so it stays', '2 10 40, 3 30 20, 7 50 53 | 1 10 20, 5 50 51, 6 50 52');
$g->sql('a', 'DELETE FROM chain WHERE id = 2');
$g->ends('chain', 'who comes back displaces another', '1 10 20, 7 50 53 | 3 30 20, 5 50 51, 6 50 52');
$g->sql('b', 'DELETE FROM chain WHERE id = 7');
$g->ends('chain', 'who comes back is greater than who stays displaced', '1 10 20, 6 50 52 | 3 30 20, 5 50 51');
$g->sql('c', 'DELETE FROM chain WHERE id = 6');
$g->ends('chain', 'the third comes back', '1 10 20, 5 50 51 | 3 30 20');
$g->sql('c', 'DELETE FROM chain WHERE id = 1');
$g->ends('chain', 'all are back', '3 30 20, 5 50 51 | none');

# A row with a counter is displaced. A local truncate, which capture has not read yet, supersedes
# it. Another node, which has seen neither, inserts the key. The truncate has a lower version than
# this insert, and the counter of the displaced row must not be added.
$g->sql('a', 'TRUNCATE summed');
$g->ends('summed', 'nothing', 'none | none');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO summed VALUES (1, 10, 1)');
$g->sql('b', 'INSERT INTO summed VALUES (2, 10, 0)');
$g->sql('a', 'SELECT replp2p.resume_apply()');
ok($g->has('a', 'summed', '2 10 0 | 1 10 1'), 'a row with a counter is displaced');
my $capture = $g->suspend('a', 'capture');
$g->sql('a', 'SET replp2p.ddl_lock = force; TRUNCATE summed');
$g->sql('b', 'INSERT INTO summed VALUES (1, 20, 8)');
ok($g->waits_for_capture('a'), 'who inserts over a displaced row waits for who may have superseded it');
kill 'CONT', $capture;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('summed', 'a truncate that was not captured', '1 20 8 | none');

# A row returns under its greatest version, which belongs to this node. It was made from more
# versions than are still known, so it must not be made again. (a applies nothing, so that only its
# own changes become stable.)
$g->sql('a', "INSERT INTO folded VALUES (1, 10, 's')");
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_->[0], "UPDATE folded SET u = $_->[1], n = '$_->[0]' WHERE id = 1") foreach [ 'a', 50 ], [ 'c', 51 ], [ 'b', 50 ];
$g->sql('c', "INSERT INTO folded VALUES (2, 50, 'c')");
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'b', 'c';
ok($g->has($_, 'folded', '2 50 c | 1 50 ((a>c)>b)'), "made of three, and displaced on $_") foreach 'b', 'c';
$g->sql('b', 'DELETE FROM folded WHERE id = 2');
ok($g->has($_, 'folded', '1 50 ((a>c)>b) | none'), "it comes back on $_") foreach 'b', 'c';
$g->captured('b');
$g->set('b', 'replp2p.undelayed_stability', 'on');
forget_stable('b', "'a'");
is($g->sql('b', "SELECT bool_or(stable_seq = stored_seq) FROM replp2p.stat_log WHERE origin IN ('b', 'c')"), 'f', 'what the others wrote is not');
$g->sql('b', 'INSERT INTO other VALUES (2)');
$g->captured('b');
$g->sql('a', 'SELECT replp2p.resume_apply()');
$g->ends('folded', 'it is not made anew of two', '1 50 ((a>c)>b) | none');

$g->stop;
done_testing();
