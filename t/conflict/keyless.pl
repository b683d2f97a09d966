# Rows of tables without a key can be updated and deleted, and all nodes end with the same rows.
#
# The cases choose which node sees which transaction when, by pausing apply. Then clients of all
# nodes change a few equal rows at random. SEED repeats their choices.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $seed = $ENV{SEED} // int(rand(2**31));
Replp2p::seed($seed);

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE t (v text);
CREATE TYPE pair AS (x float8, y text);
CREATE TABLE odd (j json, p point, n numeric, f float8, pair pair, big text, twice numeric GENERATED ALWAYS AS (n * 2) STORED);
ALTER TABLE odd ALTER big SET STORAGE EXTERNAL;
CREATE TABLE parts (a int UNIQUE, n int) PARTITION BY RANGE (a);
CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM (0) TO (10);
CREATE TABLE parts_2 PARTITION OF parts FOR VALUES FROM (10) TO (20);
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE large (id int, flag boolean) WITH (autovacuum_enabled = off);
INSERT INTO large SELECT i, true FROM generate_series(1, 20000) i;
SQL

my $insert = q{INSERT INTO t VALUES ('x')};
my $delete_one = q{DELETE FROM t WHERE ctid = (SELECT min(ctid) FROM t)};

# Test that all nodes have this result of a query.
sub all_have
{
	my ($query, $expected, $what) = @_;
	$g->sync;
	is(join(' / ', map { $g->sql($_, $query) } $g->names), join(' / ', map { $expected } $g->names), $what);
}

# Let a node apply what another one has written so far, and no more.
sub deliver
{
	my ($from, $to) = @_;
	my $seq = $g->seq($from);
	$g->sql($to, "SELECT replp2p.resume_apply('$from')");
	$g->eventually($to, "SELECT applied_seq >= $seq FROM replp2p.stat_lag WHERE origin = '$from'") or die;
	$g->sql($to, "SELECT replp2p.pause_apply('$from')");
}

# Call pause_apply() or resume_apply() for each pair of nodes.
sub between_all
{
	my ($function) = @_;
	foreach my $name (qw(a b c))
	{
		$g->sql($name, "SELECT replp2p.$function('$_')") foreach grep { $_ ne $name } qw(a b c);
	}
}

# Run steps while nodes do not see each other: "a: SQL", or "a > b" to deliver.
sub apart
{
	$g->sync;
	$g->sql_all('DELETE FROM replp2p.conflict_history');
	between_all('pause_apply');
	foreach my $step (@_)
	{
		if ($step =~ /^(\w) > (\w)$/) { deliver($1, $2) }
		else { $g->sql(substr($step, 0, 1), 'SET replp2p.ddl_lock = force;' . substr($step, 2)) }
	}
	between_all('resume_apply');
	$g->sync;
}

# Begin with so many equal rows, run steps, and test how many are left.
sub history
{
	my ($what, $before, $after, @steps) = @_;
	$g->sql('a', "DELETE FROM t; INSERT INTO t SELECT 'x' FROM generate_series(1, $before)");
	apart(@steps);
	all_have('SELECT count(*) FROM t', $after, $what);
}

#
# Without conflicts.
#

$g->sql('a', <<'SQL');
INSERT INTO odd VALUES ('{"a": 1}', '(1,2)', 1.0, 0, (0.1, NULL), repeat('b', 9000)),
	('{"a":  1}', '(1,2)', 1.0, 0, (0.1, NULL), repeat('b', 9000)),
	('{"a": 1}', '(1,2)', 1.00, 0, (0.1, NULL), repeat('b', 9000)),
	('{"a": 1}', '(1,2)', 1.0, '-0', (0.1, NULL), repeat('b', 9000)), (NULL, NULL, NULL, NULL, NULL, NULL);
CREATE INDEX ON odd (n, twice);
SQL
$g->sync;
$g->sql('b', q{UPDATE odd SET p = '(3,4)' WHERE n::text = '1.00'; DELETE FROM odd WHERE f::text = '-0' OR j IS NULL});
all_have(q{SELECT string_agg(concat_ws(' ', length(j::text), p, twice, f, length(big)), ', ' ORDER BY j::text, n::text) FROM odd},
	'9 (1,2) 2.0 0 9000, 8 (1,2) 2.0 0 9000, 8 (3,4) 2.00 0 9000', 'rows are told apart by their exact values');
$g->sql('a', q{CREATE TABLE reformed (a int[], n int); INSERT INTO reformed VALUES ('{1,NULL}', 0); UPDATE reformed SET a[2] = 2});
$g->sync;
$g->sql('b', 'UPDATE reformed SET n = 1');
all_have('TABLE reformed', '{1,2}|1', 'an array is the same with and without room for nulls');
history('one of three equal rows is deleted', 3, 2, "b: $delete_one");
history('a transaction deletes its own rows', 0, 1, "b: BEGIN; $insert; $insert; $insert; $delete_one; $delete_one; COMMIT");
history('in a WITH clause that is not read', 2, 0, 'b: WITH d AS (DELETE FROM t) SELECT 1');
history('by MERGE', 2, 0, 'b: MERGE INTO t USING (SELECT) s ON true WHEN MATCHED THEN DELETE');
$g->sql('a', q{CREATE FUNCTION analyzed() RETURNS boolean LANGUAGE sql AS 'GRANT SELECT ON t TO PUBLIC; SELECT true'});
history('while the cache entry of the table is built again', 3, 0, 'b: SET replp2p.replicate_ddl = off; DELETE FROM t WHERE analyzed()');
$g->ddl_alone('b', 'REVOKE SELECT ON t FROM PUBLIC');
$g->sql('a', <<'SQL');
INSERT INTO parts VALUES (1, 1), (2, 2);
INSERT INTO parts VALUES (1, 1) ON CONFLICT (a) DO UPDATE SET n = 5;
UPDATE parts SET a = 12 WHERE a = 2;
INSERT INTO parent VALUES (1), (2);
INSERT INTO child VALUES (1), (1), (2);
DELETE FROM parent WHERE id = 1;
UPDATE parent SET id = 3;
SQL
all_have(q{SELECT string_agg(parts::text, ' ' ORDER BY a) FROM parts}, '(1,5) (12,2)', 'in partitions');
all_have('TABLE child', 3, 'by the actions of a foreign key');
all_have(q{SELECT relreplident FROM pg_class WHERE relname = 't'}, 'd', 'the definition of the table is unchanged');

$g->sql('a', 'CREATE PUBLICATION changes FOR TABLE t');
my (undef, undef, $err) = $g->node('a')->psql('postgres', "DELETE FROM t;\nDELETE FROM t");
like($err, qr/does not have a replica identity and publishes deletes/, 'a publication still demands a replica identity');
$g->sql('a', 'DROP PUBLICATION changes');

#
# Conflicts.
#

history('two nodes delete the same row', 1, 0, "a: $delete_one", "b: $delete_one");
is($g->sql('a', 'SELECT conflict_type, key, local_origin, remote_origin FROM replp2p.conflicts'),
	'delete_missing|{"v": "x"}|a|b', 'that is a conflict');
history('the second delete does not take a later row', 1, 1, "a: $delete_one", "b: $delete_one", "a: $insert");
history('nor an earlier one that it has not seen', 1, 1, "a: $delete_one", "a: $insert", "b: $delete_one");
history('both delete it and insert it again', 1, 2, map { "$_: $delete_one; $insert" } 'a', 'b');
history('each deletes one of two', 2, 0, "a: $delete_one", "b: $delete_one");
history('a delete that has seen two rows leaves the older one to another', 1, 0,
	"a: $insert", "a: $delete_one", "b: $delete_one");
history('a concurrent row that a third node has deleted is not spared', 2, 1,
	"a: $insert", 'a > c', "c: $delete_one", 'c > a', "b: $delete_one");
history('a row that a third node has deleted without seeing it is spared', 1, 1,
	"a: $insert", "c: $delete_one", 'c > a', "b: $delete_one");

# Begin with these rows, run steps, and test which rows are left. "a: xy" updates one row from x to y.
sub updates
{
	my ($what, $before, $after, @steps) = @_;
	$g->sql('a', "DELETE FROM t; INSERT INTO t SELECT string_to_table('$before', NULL)");
	apart(map { s/\b([u-z])([u-z])\b/UPDATE t SET v = '$2' WHERE ctid = (SELECT min(ctid) FROM t WHERE v = '$1')/gr } @steps);
	all_have(q{SELECT coalesce(string_agg(v, '' ORDER BY v), '') FROM t}, $after, $what);
}

updates('of two updates of one row, the earlier one stays', 'x', 'y', 'a: xy', 'b: xz');
is($g->sql($_, 'SELECT conflict_type, lost_row, lost_origin FROM replp2p.conflicts WHERE is_loss'),
	'update_deleted|{"v": "z"}|b', "the history of $_ has the other one") foreach $g->names;
updates('each updates one of two equal rows', 'xx', 'yz', 'a: xy', 'b: xz');
updates('both update two equal rows', 'xx', 'yy', map { "$_->[0]: UPDATE t SET v = '$_->[1]'" } [qw(a y)], [qw(b z)]);
updates('what has built on the loser loses, too', 'x', 'u', 'a: xy', 'b: xz', 'b: BEGIN; zw; wx; COMMIT', 'b: xv', 'a: yu');
updates('a delete of the loser leaves the winner', 'x', 'y', 'a: xy', 'b: xz', 'b: DELETE FROM t');
updates('an earlier delete wins', 'x', '', 'a: DELETE FROM t', 'b: xz');
updates('an earlier TRUNCATE wins', 'x', '', 'a: TRUNCATE t', 'b: xz', 'b: zw');
is($g->sql($_, q{SELECT conflict_type FROM replp2p.conflicts WHERE lost_row = '{"v": "w"}'; SELECT replp2p.acknowledge_conflicts()}) =~ s/\n.*//sr,
	'table_truncated', "and $_ keeps the row") foreach $g->names;
updates('three nodes update one of two equal rows', 'xx', 'wy', 'c: xw', 'a: xy', 'b: xz', 'a > b', 'b > a');
updates('or the only one, beside a row that looks like a new one', 'xz', 'wz', 'c: xw', 'a: xy', 'b: xz', 'a > b', 'b > a');

$g->sql('a', q{DELETE FROM t; INSERT INTO t VALUES ('x'), ('z')});
$g->sync;
between_all('pause_apply');
$g->sql($_->[0], "UPDATE t SET v = '$_->[1]' WHERE v = 'x'") foreach [qw(c w)], [qw(a y)], [qw(b z)];
deliver('b', 'a');
$g->restart('a', 'immediate');
$g->up('a');
between_all('resume_apply');
all_have(q{SELECT string_agg(v, '' ORDER BY v) FROM t}, 'wz', 'a node still knows the loser after a crash');
is($g->findings($_, 'conflicts'), '', "$_ warns of none of these") foreach $g->names;

updates('an update wins against a later delete', 'x', 'y', 'a: xy', 'b: DELETE FROM t');
is($g->sql('b', 'SELECT conflict_type, remote_row FROM replp2p.conflicts'), 'update_missing|{"v": "y"}', 'that is a conflict, too');
ok($g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.health() WHERE status = 'WARNING' AND detail ~ 'table public.t that have added a row'}),
	'health() names the table');

history('a TRUNCATE keeps later rows', 1, 2, 'a: TRUNCATE t', "b: $insert; $insert");
history('but not those that a later delete can have meant', 1, 1, 'a: TRUNCATE t', "b: $insert; $insert", "b: $delete_one");
history('a delete before a TRUNCATE does not take a row after it', 1, 1, "b: $delete_one", "a: TRUNCATE t; $insert");
history('a TRUNCATE undoes the earlier rows of its transaction', 0, 0,
	"a: BEGIN; $insert; TRUNCATE t; COMMIT", "b: $insert", 'a > b', 'b > c', "c: $delete_one");

# c has seen the TRUNCATE, and not the row that it has overruled.
$g->sync;
$g->set('a', 'replp2p.undelayed_stability', 'on');
between_all('pause_apply');
$g->sql('b', $insert);
$g->sql('a', 'SET replp2p.ddl_lock = force; TRUNCATE t');
$g->sql('a', $insert);
deliver(@$_) foreach [qw(a b)], [qw(b a)], [qw(a c)];
ok($g->eventually('a', q{SELECT stable_seq = applied_seq FROM replp2p.stat_log, replp2p.stat_capture c,
	LATERAL (SELECT c.seq AS applied_seq) s WHERE origin = 'a'}), 'a TRUNCATE becomes stable');
$g->restart('a', 'fast');
$g->up('a');
$g->sql('c', $delete_one);
between_all('resume_apply');
all_have('SELECT count(*) FROM t', 0, 'a row that it has overruled is not spared');
is($g->findings($_, 'equality'), '', "none of this leaves an unverified table on $_") foreach $g->names;

# The insert is committed and sent, but waits for a standby. So it is not visible yet on its origin.
$g->set('a', 'synchronous_standby_names', 'nobody');
$g->eventually('a', q{SELECT current_setting('synchronous_standby_names') <> ''});
my $waiting = $g->psql('a', "$insert;\n");
$g->eventually('b', 'SELECT count(*) = 1 FROM t');
$g->sql('b', $delete_one);
ok($g->eventually('a', q{SELECT state = 'blocked' FROM replp2p.stat_lag WHERE origin = 'b'}),
	'a delete waits for a row that is not visible yet');
$g->set('a', 'synchronous_standby_names', undef);
$g->succeeded($waiting);
all_have('SELECT count(*) FROM t', 0, 'and then removes it');

#
# Schema changes.
#

$g->sql('a', 'CREATE TABLE changing (a int, b int); INSERT INTO changing VALUES (1, 1), (2, 1), (2, 2), (3, 3)');
apart('a: SET replp2p.ddl_lock = force; ALTER TABLE changing ADD c int DEFAULT 7; ALTER TABLE changing RENAME a TO z',
	'b: DELETE FROM changing WHERE a = 1');
all_have('SELECT count(*), sum(c) FROM changing', '3|21', 'a delete finds its row after a column was added or renamed');
is($g->findings('a', 'equality'), '', 'no table is unverified');
apart('a: SET replp2p.ddl_lock = force; ALTER TABLE changing DROP b', map { "$_: DELETE FROM changing WHERE (z, b) = (2, 1)" } 'b', 'c');
like($g->findings('a', 'equality'), qr/tables may differ.*changing/, 'if a dropped column has made rows equal, health() says so');
$g->sql('a', 'TRUNCATE changing; INSERT INTO changing VALUES (1), (2)');
$g->sync;
is($g->sql($_, q{SELECT count(*) FROM replp2p.verify('changing')}) . $g->findings($_, 'equality'), 0,
	"until verify() finds it equal on $_") foreach $g->names;
apart('a: SET replp2p.ddl_lock = force; ALTER TABLE changing ADD PRIMARY KEY (z)', 'b: DELETE FROM changing WHERE z = 1');
all_have('SELECT z FROM changing', 2, 'a delete finds its row after the table has got a key');
like($g->findings('a', 'equality'), qr/tables may differ.*changing/, 'the table is unverified');
$g->sql('a', 'DROP TABLE changing');

#
# Unique values.
#

foreach my $constraint ('UNIQUE (u)', 'PRIMARY KEY (u) DEFERRABLE', 'EXCLUDE (u WITH =)')
{
	$g->ddl("CREATE TABLE once (u int, v text, $constraint); INSERT INTO once VALUES (1, 'old'), (2, 'old')");
	apart(map { "$_: UPDATE once SET v = '$_' WHERE u = 1; INSERT INTO once VALUES (3, '$_'); UPDATE once SET v = v || '!' WHERE u = 3" } 'a', 'b');
	all_have(q{SELECT string_agg(u || v, ' ' ORDER BY u) FROM once}, '1b 2old 3b!', "$constraint: the later row stays");
	is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE local_row = '{"u": 3, "v": "a!"}'}), 1, 'conflicts has the other one');
	like($g->findings('a', 'equality'), qr/tables may differ.*once/, 'and health() asks for a comparison');
	$g->ddl('DROP TABLE once');
}

$g->ddl(q{CREATE TABLE once (u int, v text); INSERT INTO once VALUES (1, 'old')});
apart('a: SET replp2p.ddl_lock = force; ALTER TABLE once ADD UNIQUE (u) DEFERRABLE', q{b: INSERT INTO once VALUES (1, 'new')});
all_have('SELECT v FROM once', 'new', 'a new constraint keeps the later row, too');
$g->ddl('DROP TABLE once');

if (Replp2p::major() >= 18)
{
	$g->ddl(q{CREATE TABLE periods (id int4range, during int4range, v text, PRIMARY KEY (id, during WITHOUT OVERLAPS));
		INSERT INTO periods VALUES ('[1,2)', '[1,5)', 'old'), ('[1,2)', '[5,9)', 'gone')});
	$g->sql('b', q{UPDATE periods SET v = 'new' WHERE v = 'old'; DELETE FROM periods WHERE v = 'gone'});
	all_have('SELECT v FROM periods', 'new', 'a key WITHOUT OVERLAPS counts as none');
}

#
# Cost.
#

# Return how many rows of the table "large" node b reads for a statement of node a.
sub rows_read
{
	my ($statement, $changed) = @_;
	my $stats = q{SELECT seq_tup_read + coalesce(idx_tup_fetch, 0), n_tup_del FROM pg_stat_user_tables WHERE relname = 'large'};
	$g->sync;
	my ($read, $deleted) = split /\|/, $g->sql('b', $stats);
	$g->sql('a', $statement);
	$g->eventually('b', "SELECT n_tup_del >= $deleted + $changed FROM pg_stat_user_tables WHERE relname = 'large'");
	return (split /\|/, $g->sql('b', $stats))[0] - $read;
}

cmp_ok(rows_read('UPDATE large SET id = -id WHERE id > 19000', 1000), '<=', 2 * 20000, 'many changes cost two scans');
$g->sql('a', 'CREATE INDEX ON large (flag)');
cmp_ok(rows_read('DELETE FROM large WHERE id < 0', 1000), '<=', 4 * 20000, 'and a few if the index is of no use');
$g->sql('a', 'CREATE INDEX ON large (id, flag); DELETE FROM large WHERE id = 1');
rows_read('DELETE FROM large WHERE id = 2', 1);
cmp_ok(rows_read('DELETE FROM large WHERE id > 18990', 10), '<=', 20, 'a useful index saves the scan');
$g->sql('a', 'DROP INDEX large_id_flag_idx');
$g->sync;
my $read = q{SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'large'};
my $read_before = $g->sql('a', $read);
apart('a: UPDATE large SET id = -id WHERE id > 18000', 'b: UPDATE large SET id = id + 20000 WHERE id > 18000');
all_have('SELECT count(*), min(id) FROM large WHERE id NOT BETWEEN 1 AND 18000', '990|-18990', 'many updates lose at once');
$g->eventually('a', q{SELECT n_tup_del >= 2002 FROM pg_stat_user_tables WHERE relname = 'large'});
cmp_ok($g->sql('a', $read) - $read_before, '<=', 12 * 20000, 'which costs a few scans');
$g->same('large');

#
# A storm, during which a node joins.
#

$g->sql('a', <<'SQL');
CREATE FUNCTION step(op int, k text, l text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE
		WHEN op <= 350 THEN INSERT INTO t VALUES (k);
		WHEN op <= 600 THEN DELETE FROM t WHERE ctid = (SELECT ctid FROM t WHERE v = k LIMIT 1);
		WHEN op <= 680 THEN DELETE FROM t WHERE v = k;
		WHEN op <= 760 THEN DELETE FROM t WHERE v = k; INSERT INTO t VALUES (k), (l);
		WHEN op <= 998 THEN UPDATE t SET v = l WHERE ctid = (SELECT ctid FROM t WHERE v = k LIMIT 1);
		ELSE TRUNCATE t;
	END CASE;
END $$;
SQL
my $script = "$PostgreSQL::Test::Utils::tmp_check/storm.sql";
append_to_file($script, <<'SQL');
\set op random(1, :ops)
\set k random(1, :values)
\set l random(1, :values)
SELECT step(:op, :k::text, :l::text);
SQL
my $n = 0;

sub storm
{
	my ($values, $ops) = @_;
	$g->sync;
	return map {
		$g->pgbench($_, '-f', $script, '-c', 2, '-t', 100, '-R', 200, '-D', "values=$values", '-D', "ops=$ops", '--random-seed', $seed + $n++)
	} $g->names;
}

foreach my $round ([ 2, 1000 ], [ 8, 1000 ], [ 40, 998 ])
{
	is($g->succeeded(storm(@$round)), 3, "a storm on $round->[0] values");
	$g->sync;
	$g->same('t');
}
$g->sql('a', q{DELETE FROM t; INSERT INTO t SELECT i % 4 + 1 FROM generate_series(1, 6) i});
my $update = "$PostgreSQL::Test::Utils::tmp_check/update.sql";
append_to_file($update, "\\set k random(1, 4)\n\\set l random(1, 4)\nSELECT step(998, :k::text, :l::text);\n");
$g->sync;
is($g->succeeded(map { $g->pgbench($_, '-f', $update, '-c', 2, '-t', 100, '-R', 200, '--random-seed', $seed + $n++) } $g->names),
	3, 'a storm of updates');
all_have('SELECT count(*) FROM t', 6, 'neither adds nor loses a row');
$g->same('t');
$g->add_cluster('d');
between_all('pause_apply');
my @clients = map { $g->pgbench($_, '-f', $script, '-t', 100, '-D', 'values=40', '-D', 'ops=998', '--random-seed', $seed + $n++) } $g->names;
is($g->succeeded(@clients), 3, 'a storm while the nodes are apart');
deliver('b', 'a');
$g->join('d', 'a');
between_all('resume_apply');
$g->sync;
$g->same('t', 'a node that has joined meanwhile is the same');
cmp_ok($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE relation = 't'::regclass}), '>', 10, 'there were conflicts');
is($g->findings($_, 'equality') . $g->findings($_, 'tables'), '', "health() finds nothing on $_") foreach $g->names;

$g->stop;
done_testing();
