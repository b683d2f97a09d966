# A member that is down costs the others disk space, and no memory. When it returns, its concurrent
# writes are merged with all that was kept, and the space is given back.
#
# Node c writes while it is cut off, and is then stopped. Nodes a and b write so much that their
# indexes spill into files. The expected rows follow from the statements alone.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $ROWS = 200;
my $ROUNDS = 150;    # updates of each row
my $KEYS = 150_000;
my $COLUMNS = 300;    # more table changes than are read at a time

my $g = Replp2p->group([qw(a b c)], conf => "replp2p.dead_after = 2s\n", schema => <<"SQL");
CREATE TABLE stock (id int PRIMARY KEY, n bigint NOT NULL, m numeric NOT NULL);
CREATE TABLE person (id int PRIMARY KEY, x int, y int, z int);
CREATE TABLE gone (id int PRIMARY KEY);
CREATE TABLE bag (v int);
CREATE TABLE note (id int PRIMARY KEY, v text);
CREATE TABLE late (id int PRIMARY KEY);
INSERT INTO stock SELECT generate_series(1, $ROWS), 0, 0;
INSERT INTO person SELECT generate_series(1, $ROWS), 0, 0, 0;
INSERT INTO bag VALUES (0), (1);
CREATE PROCEDURE rounds(n int, command text) LANGUAGE plpgsql AS
	'BEGIN FOR i IN 1..n LOOP EXECUTE command; COMMIT; END LOOP; END';
SQL
$g->sql('a', <<'SQL');
SELECT replp2p.set_column_merge('stock', 'n', 'counter');
SELECT replp2p.set_column_merge('stock', 'm', 'counter');
SELECT replp2p.set_conflict_handler('person', 'by_column');
SELECT replp2p.set_conflict_handler('note', 'vector_clock');
SQL
$g->sync;

sub memory_mb
{
	return (PostgreSQL::Test::Utils::slurp_file('/proc/' . $g->pid($_[0], 'apply') . '/status') =~ /RssAnon:\s*(\d+)/)[0] / 1024;
}

# Wait until a and b have each other's changes.
sub sync_two
{
	foreach ([qw(a b)], [qw(b a)])
	{
		my $token = $g->sql($_->[0], 'SELECT replp2p.current_token()');
		$g->sql($_->[1], "SELECT replp2p.wait_for_token('$token', '$PostgreSQL::Test::Utils::timeout_default s')");
	}
}

sub rounds { $g->node($_[0])->safe_psql($Replp2p::DB, "CALL rounds($_[1], '$_[2]')") }

my $kept = "FROM replp2p.health() WHERE check_name = 'kept'";
my $spilled = "SELECT pg_size_bytes(substring(detail FROM 'index, (.*) of indexes')) $kept";
my $sell = 'UPDATE stock SET n = n + 1, m = m + 0.5';
my $half = $ROUNDS / 2;

$g->last_writer_wins('stock');    # increments then count after a delete that they have not seen
$g->set('c', 'replp2p.unreachable_peers', 'a, b');
$g->set($_, 'replp2p.unreachable_peers', 'c') foreach qw(a b);
my $before = memory_mb('b');

$g->sql('a', 'UPDATE person SET y = 1');
rounds('c', 10, 'UPDATE stock SET n = n + 1000 WHERE id <= 3');
rounds('a', $half, $sell);
# only the increments after this delete count; row 2 is inserted again
$g->sql('c', 'DELETE FROM stock WHERE id IN (1, 2); INSERT INTO stock VALUES (2, 7, 7)');
$g->sql('c', 'UPDATE person SET y = 2 WHERE id = 1; UPDATE person SET x = -1, z = 3 WHERE id <= 2');
$g->sql('c', 'INSERT INTO gone VALUES (1), (-1); DELETE FROM bag');
$g->sql($_, "INSERT INTO note VALUES (1, '$_')") foreach qw(c a);
$g->sql('c', 'INSERT INTO late VALUES (1)');
$g->node('c')->stop;
rounds('a', $half, $sell);
rounds('b', 10, $sell);
rounds('a', $ROUNDS, 'UPDATE person SET x = x + 1');
$g->sql('a', "INSERT INTO gone SELECT generate_series(1, $KEYS)");
rounds('a', 10, "DELETE FROM gone WHERE id IN (SELECT id FROM gone LIMIT $KEYS / 10)");
$g->sql('a', "DELETE FROM bag WHERE v = 1; INSERT INTO bag SELECT generate_series(1, $KEYS / 2)");
sync_two();

ok($g->eventually('b', "SELECT ($spilled) > 16e6"), 'the indexes are in files');
my $grown = memory_mb('b') - $before;
cmp_ok($grown, '<', 20, 'private memory is bounded');
ok($g->eventually('b', "SELECT count(*) = 1 AND bool_and(status = 'OK' AND detail ~
	'^on disk for unreachable node \"c\": \\d+ [kM]B of change logs, \\d+ kB of version index, \\d+ MB of indexes') $kept"),
	'one line of health() says what is kept, and for whom');
Replp2p::figure("apply has grown by $grown MB; " . $g->sql('b', "SELECT detail $kept"));

$g->sql('a', 'ALTER TABLE late ' . join('', map { "ADD c$_ int, " } 1 .. $COLUMNS) . 'ADD z int DEFAULT 7');
$g->sql('a', 'ALTER TABLE late RENAME TO renamed');
sync_two();

# Node a merges with indexes that it has built from the logs, b with those that have grown.
$g->restart('a', 'immediate');
ok($g->eventually('a', "SELECT ($spilled) > 16e6"), 'a new worker builds the indexes in files');
cmp_ok(memory_mb('a') - $before, '<', 20, 'and its private memory is bounded, too');

$g->node('c')->start;
$g->set($_, 'replp2p.unreachable_peers', undef) foreach $g->names;
$g->sync;

my $all = $ROUNDS + 10;
my $after_delete = $half + 10;
foreach my $name ($g->names)
{
	is($g->sql($name, 'SELECT n, m::float8 FROM stock WHERE id <= 4 ORDER BY id'),
		join("\n", map { "$_->[0]|$_->[1]" } [ $after_delete, $after_delete / 2 ], [ $after_delete + 7, $after_delete / 2 + 7 ],
			[ $all + 10_000, $all / 2 ], [ $all, $all / 2 ]),
		"counters on $name");
	is($g->sql($name, 'SELECT x, y, z FROM person WHERE id <= 3 ORDER BY id'),
		"$ROUNDS|2|3\n$ROUNDS|1|3\n$ROUNDS|1|0", "by_column on $name");
	is($g->sql($name, 'SELECT count(*) FROM replp2p.siblings'), 2, "siblings on $name");
	is($g->sql($name, 'SELECT id, z FROM renamed'), '1|7', "a late row on $name");
	is($g->sql($name, 'SELECT id FROM gone'), '-1', "tombstones on $name");
	is($g->sql($name, 'SELECT count(*), min(v) FROM bag'), $KEYS / 2 . '|1', "equal rows on $name");
}
$g->same($_) foreach qw(stock person);

# The files go although the siblings stay, and the same rows are written all the time.
my $script = PostgreSQL::Test::Utils::tempdir() . '/sell.sql';
PostgreSQL::Test::Utils::append_to_file($script, 'UPDATE stock SET n = n + 1 WHERE id <= 5;');
my $client = $g->load('a', $script, 20);
ok($g->eventually($_, "SELECT ($spilled) = 0"), "the files are given back on $_") foreach $g->names;
$g->halt($client);
$g->sync;
$g->same('stock');
done_testing();
