# rejoin() publishes the writes that only its node has. What it does not publish is in replp2p.conflicts.
#
# Each case runs with the WAL of these writes, which names their keys, and without it.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(qr/^rejoin: cannot restore the group while it still runs/);

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\nreplp2p.conflict_history_rows = 10\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text, u int UNIQUE, twice int GENERATED ALWAYS AS (id * 2) STORED);
CREATE TABLE keyless (v text);
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
my $replaced = q{FROM replp2p.conflicts WHERE conflict_type = 'replaced'};
my $writes = <<'SQL';    # one transaction, which diverge() commits
BEGIN;
INSERT INTO t SELECT i, 'new' FROM generate_series(1001, 1100) i;
UPDATE t SET v = (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i) WHERE id = 1; SAVEPOINT s; DELETE FROM t WHERE id = 2;
UPDATE t SET id = 2003 WHERE id = 3;
COPY t (id, v) FROM PROGRAM 'printf "2004\tcopied\n2005\tcopied\n"';
INSERT INTO keyless VALUES ('same');
UPDATE counted SET n = n + 5;
SQL
my $summary = q{SELECT count(*) FILTER (WHERE id > 1000), max(length(v)), count(*) FILTER (WHERE id IN (2, 3)),
	(SELECT count(*) FROM keyless), (SELECT n FROM counted) FROM t};
my ($all, $none) = ('103|16000|0|2|15', '0|3|2|1|10');

# Let a write what it cannot send, and b something that a does not apply.
sub diverge
{
	my ($has_wal, $on_b, $on_a) = @_;

	$g->sql('a', <<'SQL');
DELETE FROM replp2p.conflict_history; DELETE FROM t; DELETE FROM keyless; DELETE FROM counted;
INSERT INTO t SELECT i, 'old', i FROM generate_series(1, 200) i; INSERT INTO keyless VALUES ('same'); INSERT INTO counted VALUES (1, 10);
SQL
	$g->sync;
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->lose_slot('a', ($on_a // $writes) . '; COMMIT');
	$g->sql('a', 'SELECT pg_switch_wal(); CHECKPOINT') foreach $has_wal ? () : (1, 2);
	$g->sql('b', $on_b);
}

sub ends_with
{
	my ($expected, $what) = @_;

	$g->ready('a');
	$g->sync;
	is(join(' ', $g->sql_all($summary)), "$expected $expected", $what);
	is($g->sql('a', 'SELECT * FROM replp2p.verify()'), '', 'the nodes are equal');
}

foreach my $has_wal (0, 1)
{
	my $how = $has_wal ? 'with WAL' : 'without WAL';
	my $offset = -s $g->node('a')->logfile;

	diverge($has_wal, q{UPDATE t SET v = 'b' WHERE id = 10; DELETE FROM t WHERE id = 11; INSERT INTO t VALUES (500, 'b')});
	$g->sql('a', 'SELECT replp2p.rejoin()');
	ends_with($all, "$how: all writes are published");
	is($g->sql('a', q{SELECT string_agg(id || v, ' ' ORDER BY id) FROM t WHERE id IN (10, 11, 500)}), '10b 500b', 'those of the group stay');
	is($g->sql('a', "SELECT count(*) $replaced") . $g->findings('a', 'conflicts'), '0', 'nothing is left to look at');
	is(slurp_file($g->node('a')->logfile, $offset) =~ /reading all rows of table "public.t"/ ? 0 : 1, $has_wal, 'the WAL saves the comparison');

	diverge($has_wal, 'DELETE FROM t WHERE id = 1');
	$g->sql('a', 'SELECT replp2p.rejoin()');
	ends_with($none, "$how: nothing is published if the group has deleted one of the rows");
	is($g->sql('a', "SELECT count(*) $replaced"), 108, 'all writes are kept, beyond the limit of the history');
}
like($g->findings('a', 'conflicts'), qr/taken back .*: 108/, 'health() warns');
like(($g->node('a')->psql('postgres', "SELECT replp2p.revert_conflict(id) $replaced AND relation = 'counted'::regclass"))[2], qr/Add the missing amount/,
	'a counter is not overwritten');
$g->sql('a', "SELECT replp2p.revert_conflict(id) $replaced AND relation <> 'counted'::regclass ORDER BY local_row NULLS FIRST; UPDATE counted SET n = n + 5");
ends_with($all, 'revert_conflict() writes them again');
is($g->sql('a', 'SELECT replp2p.acknowledge_conflicts()') . $g->findings('a', 'conflicts'), 108, 'the warning ends when somebody has looked');

diverge(1, 'SELECT', "$writes COMMIT; VACUUM FULL t");
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with($all, 'the WAL does not name the keys in a former file of the table');

diverge(0, 'UPDATE counted SET n = n + 5');
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with('0|3|2|1|15', 'equal additions of both sides conflict');
is($g->sql('a', "SELECT count(*) $replaced AND relation = 'counted'::regclass"), 1, 'that of this node is kept');

diverge(0, q{UPDATE t SET v = 'b' WHERE id = 2});
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with($none, 'a delete conflicts with an update of the group');

diverge(1, 'SELECT', "$writes UPDATE keyless SET v = 'other'");
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with($none, 'an update in a table without a key is not published as an insert');

diverge(1, 'INSERT INTO t (id, u) VALUES (500, 500)', "$writes UPDATE t SET u = 500 WHERE id = 1100");
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with($none, 'a conflict in a second unique key');

diverge(1, 'SELECT');
$g->set('a', 'replp2p.crash_point', 'stop:join_before_commit');
$g->sql('a', 'SELECT replp2p.rejoin()');
my $join = $g->stopped_at('a', 'join_before_commit');
is($g->sql('a', $summary), $all, 'clients read the old rows meanwhile');
$g->sql('b', 'DELETE FROM t WHERE id = 1');
$g->captured('b');
kill 'CONT', $join;
ends_with($none, 'a delete during the join is not undone');
$g->set('a', 'replp2p.crash_point', undef);

diverge(0, 'SET replp2p.ddl_lock = force; CREATE TABLE unrelated ()', 'DELETE FROM t WHERE id = 2; DELETE FROM keyless');
$g->sql('a', 'SELECT replp2p.rejoin()');
ends_with($none, 'after a schema change, deletes look like inserts of the group');
is($g->sql('a', "SELECT relation::text $replaced AND message ~ 'may be back' ORDER BY 1"), "keyless\nt", 'their tables are named');

diverge(1, 'SELECT', 'SET replp2p.ddl_lock = force; ALTER TABLE keyless DROP v, ADD v text; CREATE TABLE unsent (id int PRIMARY KEY); INSERT INTO unsent VALUES (1)');
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', "SELECT count(*) = 2 $replaced AND message ~ 'the group lacks, as role .* TABLE'"), 'unsent schema changes are listed');
$g->sql('b', 'CREATE TABLE unsent (id int PRIMARY KEY)');
$g->eventually('a', 'SELECT replp2p.is_ready()');
ends_with($none, 'the join continues when the group has the table');
is($g->sql('a', "SELECT lost_row $replaced AND relation = 'unsent'::regclass"), '{"id": 1}', 'its row is kept');

diverge(1, 'SELECT');
$g->node('a')->psql('postgres', 'SELECT replp2p.restore_group()', stderr => \my $refusal);
like($refusal, qr/still runs on node "b"/, 'restore_group() does not split a sound group');
$g->sql('a', q{SELECT replp2p.rejoin(unsent => 'discard')});
ends_with($none, 'the caller can discard the writes');
is($g->sql('a', "SELECT count(*) $replaced"), 0, 'then they are not kept');

done_testing();
