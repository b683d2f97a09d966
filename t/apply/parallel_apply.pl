# Parallel workers and superseded updates leave the same rows, versions and conflicts as one process.
# Node b applies prepared backlogs, and gives each simple group to a worker (replp2p.eager_workers).
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE filler (n int);
CREATE TABLE t (id int PRIMARY KEY, v text, big text); ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t SELECT i, 'start' FROM generate_series(1, 100) i;
CREATE TABLE u (id int PRIMARY KEY, v int UNIQUE); INSERT INTO u VALUES (1, 1), (2, 2);
CREATE TABLE rewritten (id int PRIMARY KEY, v int); INSERT INTO rewritten VALUES (1, 0);
CREATE TABLE emptied (n int);
CREATE TABLE fired (id int PRIMARY KEY, v int); INSERT INTO fired VALUES (1, 0);
CREATE UNLOGGED TABLE calls (v text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.calls SELECT v FROM public.t WHERE id = 9; RETURN NULL; END';
CREATE TRIGGER note AFTER UPDATE ON fired FOR EACH ROW EXECUTE FUNCTION note(); ALTER TABLE fired ENABLE REPLICA TRIGGER note;
CREATE FUNCTION own(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
CREATE TABLE coded (id int PRIMARY KEY); CREATE INDEX ON coded (own(id));
CREATE FUNCTION peek(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM public.t WHERE id = 9); END';
CREATE TABLE peeking (id int PRIMARY KEY, v text GENERATED ALWAYS AS (peek(id)) STORED);
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL, v text); INSERT INTO counted SELECT generate_series(1, 5), 0;
CREATE TABLE clocked (id int PRIMARY KEY, v text); INSERT INTO clocked VALUES (1);
CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE receipts (id int PRIMARY KEY);
CREATE FUNCTION hold(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
	AS 'BEGIN WHILE NOT pg_try_advisory_xact_lock_shared(1) LOOP PERFORM pg_sleep(0.01); END LOOP; RETURN $1; END';
CREATE TABLE held (id int PRIMARY KEY); CREATE INDEX ON held (hold(id));
CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parted DEFAULT;
SQL
$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter'), replp2p.set_conflict_handler('clocked', 'vector_clock')");
$g->turn_is_free('a');
$g->set('b', 'replp2p.eager_workers', 'on');
$g->sync;
pause($g, 'a', 'b', 'c');
workers_start($g, 'b', 'a');

sub update { my ($id, @values) = @_; return join '', map { "UPDATE t SET v = '$_' WHERE id = $id;\n" } @values }
sub value { return $g->sql('b', "SELECT v FROM t WHERE id = $_[0]") }
sub add { my ($id, @amounts) = @_; return join '', map { "UPDATE counted SET n = n + $_ WHERE id = $id;\n" } @amounts }
sub count { return $g->sql('b', "SELECT n FROM counted WHERE id = $_[0]") }

$g->sql('a', join '', map { ("INSERT INTO t VALUES ($_, 'new');", update($_ - 30, 'changed'), "DELETE FROM t WHERE id = $_ - 70;") } 1001 .. 1200);
cmp_ok(drain($g, 'b', 'a'), '>=', 8, 'workers apply groups that build on one another');
my $rows = 'SELECT md5(string_agg(t::text, \'\' ORDER BY id)) FROM t';
is($g->sql('b', $rows), $g->sql('a', $rows), 'with the same result');

$g->sql('a', 'INSERT INTO parted VALUES (1), (2); UPDATE parted SET id = id; DELETE FROM parted WHERE id = 1');
is(drain($g, 'b', 'a'), 1, 'a worker updates and deletes rows of a partition');
is($g->sql('b', 'TABLE parted'), 2, 'with the same result');

# Tombstones, which the workers do not know.
$g->sql('a', "INSERT INTO t VALUES (201, 'a');" . filler(70) . "INSERT INTO t VALUES (202, 'a');" . filler(70) . 'INSERT INTO emptied VALUES (1)');
$g->sql('c', "INSERT INTO t VALUES (201, 'c'); DELETE FROM t WHERE id = 201");
is(drain($g, 'b', 'c'), 1, 'a worker deletes a row');
$g->sql('b', "INSERT INTO t VALUES (202, 'b'); DELETE FROM t WHERE id = 202; SET replp2p.ddl_lock = force; TRUNCATE emptied");
drain($g, 'b', 'a');
is(value(201), '', 'an older insert loses to that delete');
is(value(202), '', 'and to a local delete');
is($g->sql('b', 'SELECT count(*) FROM emptied'), 0, 'and to a TRUNCATE');

$g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE rewritten ALTER v TYPE bigint;' . filler(200) . 'UPDATE rewritten SET v = 1');
$g->sql('b', 'UPDATE rewritten SET v = 2');
$g->turn_is_free('a');	# its end would split a later group
drain($g, 'b', 'a');
is($g->sql('b', 'SELECT v FROM rewritten'), 2, 'a row keeps its version when its table is rewritten');

# Superseded updates.
$g->sql('a', update(1, 'early') . update(2, 'early', 'early too'));
$g->sql('c', update(1, 'between') . update(2, 'between'));
$g->sql('a', update(1, 'late', 'last'));
is(drain($g, 'b', 'a', 'changes_superseded'), 3, 'only the last update of a row in a group is written');
drain($g, 'b', 'c');
is(value(1) . ',' . value(2), 'last,between', 'with the version of its own transaction');

$g->sql('a', "UPDATE t SET big = repeat('x', 9000) WHERE id = 3;" . update(3, 'small'));
drain($g, 'b', 'a');
is($g->sql('b', 'SELECT v, length(big) FROM t WHERE id = 3'), 'small|9000', 'an unchanged TOAST value stays');

$g->sql('c', "UPDATE clocked SET v = 'c'");
$g->sql('a', "UPDATE clocked SET v = 'a'");
drain($g, 'b', $_) for 'a', 'c';
$g->sql('b', update(4, 'local'));
$g->sql('a', update(4, 'concurrent'));
resume($g, 'a');
applied($g, 'a', $_) for 'b', 'c';
pause($g, 'a');
$g->sql('a', update(4, 'informed'));
is(drain($g, 'b', 'a', 'conflicts'), 1, 'the conflict of an update is recorded although a later one has none');

$g->sql('a', join '', map { "UPDATE u SET v = 3 WHERE v = 1; UPDATE u SET v = 1 WHERE v = 2; UPDATE u SET v = 2 WHERE v = 3;" . filler(28) } 1 .. 9);
is(drain($g, 'b', 'a', 'changes_superseded + conflicts'), 0, 'rows exchange unique values without a conflict');

$g->sql('a', join '', map { update(9, $_) . 'UPDATE fired SET v = v + 1;' } 1 .. 5);
drain($g, 'b', 'a');
is($g->sql('b', "SELECT string_agg(v, '') FROM calls"), '12345', 'a trigger sees each version, also of other tables');

$g->sql('b', "SELECT pg_create_logical_replication_slot('other', 'pgoutput')");
$g->sql('a', update(5, 1 .. 5));
is(drain($g, 'b', 'a', 'changes_superseded'), 0, 'another logical slot gets each version');
$g->sql('b', "SELECT pg_drop_replication_slot('other')");

$g->sql('a', 'INSERT INTO coded VALUES (1); INSERT INTO coded VALUES (2)');
is(drain($g, 'b', 'a'), 1, 'a worker runs the function of an index');
$g->sql('a', 'INSERT INTO peeking VALUES (1)');
is(drain($g, 'b', 'a'), 0, 'but gives up if an immutable function reads a table');

# Postponed changes. A lock holds up the first commit group, in its first transaction.
my $holder = $g->node('b')->background_psql('postgres');
my $ordered = join '', map { "BEGIN; UPDATE t SET v = v || '.' WHERE id = 20 + $_ % 3; INSERT INTO orders VALUES ($_); COMMIT;" } 1 .. 100;
$g->sql('a', "INSERT INTO held VALUES (1); @{[ filler(57) ]} UPDATE t SET v = '' WHERE id BETWEEN 20 AND 22; DELETE FROM t WHERE id = 23;"
	  . "BEGIN; INSERT INTO t VALUES (23, 'again'); INSERT INTO receipts VALUES (1); COMMIT; $ordered");
stored($g, 'b', 'a');
$holder->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
$g->sql('b', "SELECT replp2p.resume_apply('a')");
ok($g->eventually('b', "SELECT pg_relation_size('receipts') > 0 AND NOT EXISTS (TABLE held)"), 'a shared row holds up no other rows');
$holder->quit;
applied($g, 'b', 'a');
pause($g, 'b');
is(value(21) . value(23), '.' x 34 . 'again', 'and the shared rows are written in their order');
$g->sql('a', "DELETE FROM t WHERE id = 23; @{[ filler(59) ]} INSERT INTO t VALUES (23, 'third'); $ordered" =~ s/VALUES \((\d+)\); COMMIT/VALUES (-$1); COMMIT/gr);
is(drain($g, 'b', 'a', 'commits_applied - parallel_commits'), 0, 'workers commit such groups');
$g->sql('c', update(21, 'c'));
$g->sql('a', update(22, 'a'));
is(drain($g, 'b', 'a', 'conflicts') . drain($g, 'b', 'c', 'conflicts'), '01', 'and a postponed row has the version of its transaction');

# Key sets, which the workers do not know.
$g->sql('a', add(1, 1 .. 4) . 'INSERT INTO counted VALUES (6, 7); DELETE FROM counted WHERE id = 5;' . filler(20));
is(drain($g, 'b', 'a', 'parallel_commits * 100 + changes_superseded'), 103, 'a worker writes only the last value of a counter');
$g->sql('c', add(1, 100));
is(drain($g, 'b', 'c', 'conflicts') . ',' . count(1), '1,110', 'a concurrent change meets its versions');

$g->sql('a', add(2, 1));
$g->sql('b', add(2, 0));
drain($g, 'b', 'a');
$g->sql('a', add(2, 1));
is(drain($g, 'b', 'a', 'conflicts'), 1, 'a conflict is recorded that neither the row nor its xmin shows');

$g->sql('a', add(3, 1));
$g->change_alone('a', 'counted', add(3, 100));
$g->sql('a', add(3, 1));
drain($g, 'b', 'a');
is(count(3), 2, 'a counter gets only the deltas, if they do not follow one another');
$g->sql('a', add(3, 1));
drain($g, 'b', 'a');
is(count(3), 3, 'or if the row differs');
$g->change_alone('a', 'counted', 'DELETE FROM counted WHERE id = 3');
$g->sql('a', 'INSERT INTO counted VALUES (3, 1)');
drain($g, 'b', 'a');
is(count(3), 4, 'or if an insert meets a row');
$g->sql('a', 'DELETE FROM counted WHERE id = 3');

$g->sql('a', "UPDATE clocked SET v = 'both'");
drain($g, 'b', 'a');
is($g->sql('b', 'SELECT count(*) FROM replp2p.siblings'), 0, 'an update removes the siblings that it has seen');

# Displaced rows, which the workers do not know either.
$g->sql('a', filler(20) . 'INSERT INTO u VALUES (11, 10), (13, 12);' . filler(20));
$g->sql('c', 'INSERT INTO u VALUES (10, 10), (12, 12)');
drain($g, 'b', 'c');
is(drain($g, 'b', 'a', 'commits_applied'), 3, 'only the transaction whose rows are displaced goes alone');
$g->sql('c', 'INSERT INTO u VALUES (11, 11)');
is(drain($g, 'b', 'c', 'conflicts'), 1, 'an insert meets the displaced row of its key');
$g->sql('c', 'DELETE FROM u WHERE id = 12');
is(drain($g, 'b', 'c'), 1, 'a worker writes the other rows of that table');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM u WHERE id = 13'), 'and a row returns when its value is free');

$g->sql('a', join '', ('SET replp2p.ddl_lock = force; TRUNCATE emptied;' . filler(20)) x 4);
is(drain($g, 'b', 'a', 'commits_applied'), 8, 'the transactions between those that go alone share commits');

# A client holds a row of the second group, and then needs a row of the fourth.
my $client = $g->node('b')->background_psql('postgres');
my $filled = $g->sql('b', 'SELECT count(*) FROM filler');
$g->sql('a', filler(70) . "UPDATE counted SET v = 'visible' WHERE id = 4; BEGIN; UPDATE counted SET v = 'blocked' WHERE id = 4;"
	  . update(6, 'a') . 'COMMIT;' . filler(120) . update(7, 'a') . filler(10));
stored($g, 'b', 'a');
$client->query_safe('BEGIN; ' . update(6, 'client'));
resume($g, 'b');
ok($g->eventually('b', "SELECT state = 'blocked' FROM replp2p.stat_lag WHERE origin = 'a'"), 'a client blocks a transaction');
is($g->sql('b', 'SELECT count(*) FROM filler') - $filled, 70, 'exactly the earlier transactions are visible');
is($g->sql('b', 'SELECT v FROM counted WHERE id = 4'), 'visible', 'a key set forgets all members of a failed group');
$g->sql('c', update(8, 'c'));
applied($g, 'b', 'c');
is(value(8), 'c', 'another origin goes on');
$client->query_safe(update(7, 'client') . 'COMMIT');
$client->quit;

# Two origins take turns, and each transaction depends on the last one of the other origin.
resume($g, 'a', 'c');
$g->sync;
pause($g, 'b');
for my $round (1 .. 6)
{
	my ($writer, $other) = $round % 2 ? ('a', 'c') : ('c', 'a');
	$g->sql($writer, filler(65) . "UPDATE t SET v = v || $round WHERE id = 10");
	applied($g, $other, $writer);
}
stored($g, 'b', $_) for 'a', 'c';
my $conflicts = $g->sql('b', 'SELECT conflicts FROM replp2p.stat_apply');
resume($g, 'b');
$g->sync;
is($g->sql('b', 'SELECT conflicts FROM replp2p.stat_apply'), $conflicts, 'the queue keeps the causal order of origins');

$g->set('b', 'replp2p.apply_workers', 1);
pause($g, 'b');
$g->sql('a', add(1, 1 .. 3) . update(11, 1 .. 3));
is(drain($g, 'b', 'a', 'changes_superseded'), 2, 'the apply worker writes each value of a counter, and skips other updates');
resume($g, 'b');
$g->sync;

$g->same($_, "$_ is the same on all nodes") for qw(t u filler emptied rewritten fired coded counted clocked);
is($g->sql('b', 'SELECT errors, restarts FROM replp2p.stat_apply'), '0|0', 'nothing has failed');
$g->set('b', 'replp2p.eager_workers', undef);
ok($g->eventually('b', "SELECT count(*) = 0 FROM $WORKERS"), 'idle workers end');
$g->stop;
done_testing();
