# Local writes and displaced rows can leave work for later ("follow-ups"), for example to return a
# displaced row to its table. A follow-up can fail for a long time, and meanwhile all versions that
# it needs can become stable. The node must not forget them before the follow-up is done, not even
# by a restart.
#
#   - A client inserts the key of a displaced row with a counter. On that node alone the sum cannot
#     be stored, until all nodes have acknowledged the client's write and the server has restarted.
#   - A column becomes a counter, and a client inserts the key of a displaced row, between two
#     checks of apply for follow-ups.
#   - A displaced row has won against greater stamps because of a change of the handler, which was
#     settled long ago. Neither the rest of the logs nor tombstones may remove the row.
#   - A node that joins reads the version of such a row from the logs, and must not take the greater
#     stamp against which the row has won.
#   - A row was made of two versions, and is displaced when the greater one is forgotten as stable.
#     That version is still in the node's own log, and must not remove the row after a restart.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backlog qw(applied);

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE summed (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);
CREATE FUNCTION fine(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN n; END';
CREATE INDEX ON summed (fine(n));
CREATE TABLE later (LIKE summed INCLUDING INDEXES INCLUDING DEFAULTS);
CREATE TABLE made (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);
CREATE FUNCTION older(older made, newer made, conflict replp2p.conflict) RETURNS made LANGUAGE sql IMMUTABLE RETURN older;
CREATE TABLE two (id int PRIMARY KEY, u int UNIQUE, w int UNIQUE, n int NOT NULL DEFAULT 0);
CREATE TABLE ruled (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);
SQL
$g->sql('a', "SELECT replp2p.set_column_merge('summed', 'n', 'counter')");
$g->sql('a', "SELECT replp2p.set_conflict_handler('made', 'custom', 'older(made, made, replp2p.conflict)')");
$g->sync;
$g->eventually($_, "SELECT count(*) = 0 FROM replp2p.table_handlers WHERE NOT settled") foreach $g->names;

# Insert two rows with the same value. The first one is displaced.
sub displace
{
	my ($t, $first, $second) = @_;

	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('a', "INSERT INTO $t VALUES ($first)");
	$g->sql('b', "INSERT INTO $t VALUES ($second)");
	$g->sql_all('SELECT replp2p.resume_apply()');
	return;
}

# Wait until everything that a node has written is stable on it.
sub stable
{
	my ($name) = @_;
	return $g->eventually($name, "SELECT l.stable_seq >= (SELECT seq FROM replp2p.stat_capture) FROM replp2p.stat_log l WHERE l.origin = '$name'");
}

# Let a refuse rows with this n, or none if n is undefined.
sub refuse
{
	my ($n) = @_;
	my $body = defined $n ? "IF n = $n THEN RAISE 'not $n'; END IF; RETURN n;" : 'RETURN n;';
	return $g->ddl_alone('a', "CREATE OR REPLACE FUNCTION fine(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS \$f\$BEGIN $body END\$f\$");
}

# Wait until apply has failed because of this on a, as the server log says.
sub refused
{
	my ($n) = @_;
	return $g->wait_until(sub { slurp_file($g->node('a')->logfile) =~ /ERROR:  not $n/ });
}

foreach my $restart (0, 1)
{
	my ($one, $two) = $restart ? (3, 4) : (1, 2);
	my ($u, $sum) = ($one * 10, 25 + $one);
	my $what = $restart ? 'restarted meanwhile' : 'all is stable meanwhile';

	displace('summed', "$one, $u, 5", "$two, $u, 7");
	$g->sync;
	ok($g->eventually($_, "SELECT count(*) = 1 FROM replp2p.displaced"), "$what: a row is displaced on $_") foreach $g->names;
	refuse($sum);
	$g->sql('a', "BEGIN; DELETE FROM summed WHERE id = $two; INSERT INTO summed VALUES ($one, $u, 20 + $one); COMMIT");
	ok(refused($sum), "$what: the sum is refused");
	applied($g, $_, 'a') foreach qw(b c);    # sync would wait for the follow-up
	ok(stable('a'), "$what: what the client wrote is stable");
	if ($restart)
	{
		$g->node('a')->restart;
		$g->up('a');
		ok(stable('a'), "$what: and again");
	}
	refuse(undef);
	$g->ends('summed', $what, $restart ? '1 10 26, 3 30 28 | none' : '1 10 26 | none');
}

# Apply must learn of the counter before it judges what was written with it. It has read changes of
# the table before, and sees no reason to look at its definition again, because old values are
# logged all the time.
$g->ddl('ALTER TABLE later REPLICA IDENTITY FULL');
displace('later', '1, 10, 5', '2, 10, 7');
$g->ends('later', 'no counter yet', '2 10 7 | 1 10 5');
my $stopped = $g->node('a')->data_dir . '/replp2p/stopped_at_displaced_before_follow';
my $pid = $g->pid('a', 'apply');
$g->set('a', 'replp2p.crash_point', 'stop:displaced_before_follow');
foreach my $round (1, 2)
{
	$g->sql('a', "UPDATE later SET n = n + 1 WHERE id = 2");
	ok($g->wait_until(sub { -e $stopped }), 'apply is about to look');
	next if $round == 2;
	unlink $stopped;
	kill 'CONT', $pid;
}
$g->sql('a', "SELECT replp2p.set_column_merge('later', 'n', 'counter')");
$g->sql('a', "INSERT INTO later VALUES (1, 11, 20)");
$g->captured('a');
kill 'CONT', $pid;
$g->set('a', 'replp2p.crash_point', undef);
$g->ends('later', 'a counter was set meanwhile', '1 11 25, 2 10 9 | none');

# Of two concurrent versions the one that has seen a change of the handler wins, even with a lower
# stamp. When that change is settled and the table is no longer tracked, only the row in the table,
# or the displaced row, still shows the result.
sub handlers_settled
{
	ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.table_handlers WHERE NOT settled'), "settled on $_") foreach $g->names;
	return;
}

$g->sql('a', "SELECT replp2p.set_conflict_handler('ruled', 'vector_clock')");
$g->sync;
handlers_settled();
$g->sql('a', "INSERT INTO ruled VALUES (1, 1), (3, 3), (5, 5)");
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', "SELECT replp2p.set_conflict_handler('ruled', 'last_writer_wins')");
$g->sql('b', "UPDATE ruled SET u = id * 10");
$g->sql('a', "UPDATE ruled SET n = 1 WHERE id = 1; DELETE FROM ruled WHERE id = 3; DELETE FROM ruled WHERE id = 5");
$g->sql('a', "INSERT INTO ruled VALUES (2, 10), (4, 30), (6, 50)");
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('ruled', 'displaced, after they beat greater stamps', '2 10 0, 4 30 0, 6 50 0 | 1 10 0, 3 30 0, 5 50 0');
handlers_settled();
$g->sql('b', "DELETE FROM ruled WHERE id = 4");
$g->ends('ruled', 'one comes back', '2 10 0, 3 30 0, 6 50 0 | 1 10 0, 5 50 0');
$g->node('a')->restart;
$g->up('a');
$g->sql('b', "DELETE FROM ruled WHERE id = 6");
$g->ends('ruled', 'another one, after a restart', '2 10 0, 3 30 0, 5 50 0 | 1 10 0');
$g->sql('b', "DELETE FROM ruled WHERE id = 2");
$g->ends('ruled', 'and one whose key had been written here', '1 10 0, 3 30 0, 5 50 0 | none');

# c has not seen the write of a, so that version stays. The version of b is forgotten on b when
# apply restarts.
sub apply_anew
{
	my ($name) = @_;
	my $pid = $g->pid($name, 'apply');

	$g->sql($name, "SELECT pg_terminate_backend($pid)");
	return $g->eventually($name, "SELECT pid <> $pid FROM replp2p.stat_apply WHERE pid IS NOT NULL");
}

$g->sync;
$g->set('b', 'replp2p.undelayed_stability', 'on');
$g->sql('c', "SELECT replp2p.pause_apply('a')");
$g->sql('b', "SELECT replp2p.pause_apply()");
$g->sql('a', "INSERT INTO made VALUES (1, 70)");
$g->sql('b', "INSERT INTO made VALUES (1, 71)");
$g->sql('b', "SELECT replp2p.resume_apply()");
ok($g->has($_, 'made', $_ eq 'c' ? '1 71 0 | none' : '1 70 0 | none'), "made of two versions: $_") foreach $g->names;
ok(stable('b'), 'the greater of them is stable');
ok(apply_anew('b'), 'and forgotten');
$g->sql('c', "INSERT INTO made VALUES (2, 70)");
ok($g->has('b', 'made', '2 70 0 | 1 70 0'), 'the row is displaced');
$g->sql('c', "SELECT replp2p.resume_apply('a')");
$g->ends('made', 'everywhere', '2 70 0 | 1 70 0');
$g->node('b')->restart;
$g->up('b');
$g->sql('c', "DELETE FROM made WHERE id = 2");
$g->ends('made', 'it comes back after a restart', '1 70 0 | none');

# Row 1 has won against a greater stamp. The stamp of row 8 is between that one and row 1's own. Row
# 8 is lower than row 9, which displaces it.
$g->sql('a', "SELECT replp2p.set_conflict_handler('two', 'vector_clock')");
$g->sync;
handlers_settled();
$g->sql('a', "INSERT INTO two VALUES (1)");
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', "SELECT replp2p.set_conflict_handler('two', 'last_writer_wins')");
$g->sql('b', "UPDATE two SET u = 80 WHERE id = 1");
$g->sql('c', "INSERT INTO two VALUES (8, 80, 90)");
$g->sql('a', "UPDATE two SET n = 1 WHERE id = 1; INSERT INTO two VALUES (9, NULL, 90)");
$g->sql_all('SELECT replp2p.resume_apply()');
$g->ends('two', 'not in the way of who is displaced', '1 80 0, 9 0 | 8 80 0');
handlers_settled();
$g->add_cluster('d');
$g->join('d', 'a');
$g->ends('two', 'the same on a joiner', '1 80 0, 9 0 | 8 80 0');
$g->sql('b', "DELETE FROM two WHERE id = 9");
$g->ends('two', 'who comes back displaces it', '8 80 0 | 1 80 0');

$g->stop;
done_testing();
