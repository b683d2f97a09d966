# repair() and sync_table() make the rows of a table equal again, while all nodes write, and lose no write.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);
use Replp2p;
use Replp2p::Ends;

may_end(qr/^repair: (?:could not read table "copied"|table "other_key" has another definition)/);

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "restart_after_crash = on\nmax_prepared_transactions = 5\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v int, long text, at timestamptz, n numeric, kind "char", f float4);
ALTER TABLE t ALTER long SET STORAGE EXTERNAL;
INSERT INTO t SELECT i, i, repeat('x', 3000), now(), i / 7.0, 'k', i / 3.0 FROM generate_series(1, 2000) i;
CREATE TABLE named (id int PRIMARY KEY, name text UNIQUE, double int GENERATED ALWAYS AS (id * 2) STORED);
INSERT INTO named SELECT i, 'n' || i FROM generate_series(1, 100) i;
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
INSERT INTO counted SELECT i, 0 FROM generate_series(1, 50) i;
CREATE TABLE increments (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE copied (id int PRIMARY KEY, v text);
INSERT INTO copied SELECT i, md5(i::text) FROM generate_series(1, 30000) i;
CREATE TABLE other_key (id int PRIMARY KEY);
CREATE TABLE clash (id int PRIMARY KEY, name text UNIQUE);
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->sync;

my $script = $g->node('a')->basedir . '/load.sql';
append_to_file($script, <<'SQL');
\set id random(1, 2000)
\set counter random(1, 50)
\set new random(5000, 5100)
UPDATE t SET n = n + 1 WHERE id = :id;
BEGIN;
UPDATE counted SET n = n + 1 WHERE id = :counter;
INSERT INTO increments DEFAULT VALUES;
COMMIT;
DELETE FROM t WHERE id = :new;
INSERT INTO t VALUES (:new, 0) ON CONFLICT DO NOTHING;
UPDATE copied SET v = v || 'x' WHERE id = :id * 10;
SQL

# Write on one node, so that replication does not see it.
$g->change_alone('b', 't', q{DELETE FROM t WHERE id <= 100});
$g->change_alone('b', 't', q{INSERT INTO t SELECT i, 1 FROM generate_series(9001, 9100) i});
$g->change_alone('b', 't', q{UPDATE t SET v = -v WHERE id BETWEEN 201 AND 300});
$g->change_alone('b', 't', q{UPDATE t SET long = long || 'y' WHERE id BETWEEN 301 AND 400});
$g->change_alone('b', 'named', q{DELETE FROM named WHERE id IN (1, 2); INSERT INTO named VALUES (1, 'n2'), (2, 'n1')});
$g->change_alone('b', 'counted', q{UPDATE counted SET n = n - 1000 WHERE id <= 10});
$g->change_alone('b', 'copied', q{TRUNCATE copied});

my @clients = map { $g->load($_, $script, 40) } $g->names;

is($g->sql('b', q{SELECT count(DISTINCT key) FROM replp2p.repair('named', 'a')}), 2, 'a dry run shows the differences');
is($g->sql('b', q{SELECT count(DISTINCT key) FROM replp2p.verify('named')}), 2, '... and changes nothing');
$g->sql('b', q{SELECT FROM replp2p.repair('named', 'a', dry_run => false)});
is($g->sql('b', q{SELECT string_agg(name || double, ',' ORDER BY id) FROM named WHERE id < 3}), 'n12,n24', 'rows that have swapped their unique values are repaired');
$g->sql('b', q{SELECT FROM replp2p.repair('t', 'c', dry_run => false)});
is($g->sql('b', q{SELECT count(*) FROM replp2p.verify('t')}), 0, 'all kinds of differences are repaired under load');
$g->sql('b', q{SELECT replp2p.sync_table('counted', 'c')}) foreach 1 .. 10;
cmp_ok($g->sql('b', q{SELECT replp2p.sync_table('copied', 'a')}), '>', 20000, 'an empty table is copied');
is($g->sql('b', q{SELECT state || rows_left FROM replp2p.stat_repair}), 'complete0', 'stat_repair shows the result');
$g->halt(@clients);
$g->sync;
is($g->sql('c', q{SELECT * FROM replp2p.verify()}), '', 'at the end, all tables are equal');
is($g->sql('b', 'SELECT sum(n) FROM counted'), $g->sql('a', 'SELECT count(*) FROM increments'), 'no increment is lost or counted twice');

# What the donor has not applied yet is no difference.
$g->change_alone('b', 'counted', q{UPDATE counted SET n = -1 WHERE id = 50});
$g->sql('c', 'SELECT replp2p.pause_apply()');
my $writes = 0;
do { $g->sql('b', 'INSERT INTO increments DEFAULT VALUES') }
  until $g->sql('c', q{SELECT state = 'paused' AND lag_transactions > 0 FROM replp2p.stat_lag WHERE origin = 'b'}) eq 't'
  || ++$writes > 1000;
$g->sql('b', q{INSERT INTO counted VALUES (51, 51); UPDATE counted SET n = n + 1 WHERE id = 1; DELETE FROM counted WHERE id = 2});
my $repair = $g->psql('b', "SELECT replp2p.sync_table('counted', 'c');\n");
$g->eventually('b', q{SELECT bytes_received > 0 FROM replp2p.stat_repair WHERE relation = 'counted'::regclass AND state = 'running'});
$g->sql('c', 'SELECT replp2p.resume_apply()');
ok($g->succeeded($repair), 'a repair waits until the donor has applied the changes of this node');
$g->sync;
is($g->sql($_, 'SELECT count(*), max(id), min(n) > 0 FROM counted'), '50|51|t', "$_ has the changes") foreach $g->names;

# The worker reads no faster than the administrator allows. The table has 30,000 rows of 60 bytes or more.
$g->set('b', 'replp2p.verify_rate', '1MB');
my $begun = time;
is($g->sql('b', q{SELECT replp2p.sync_table('copied', 'c')}), 0, 'nothing is left to repair');
cmp_ok(time - $begun, '>=', 1.5, '... and replp2p.verify_rate limits the repair worker, too');
$g->set('b', 'replp2p.verify_rate', undef);

# A table that was excluded gets the rows of another node when it is included.
$g->sql('b', q{SELECT replp2p.exclude_table('copied'); DELETE FROM copied WHERE id <= 300; INSERT INTO copied VALUES (-1, 'only here')});
$g->sql('b', q{BEGIN; SELECT replp2p.include_table('copied', copy_from => 'a'); ROLLBACK});
$g->sql('b', q{SELECT replp2p.include_table('copied', copy_from => 'a')});
ok($g->eventually('b', q{SELECT state = 'complete' AND rows_written = 301 FROM replp2p.stat_repair}), 'the rows are copied after the commit');
is($g->sql('c', q{SELECT * FROM replp2p.verify('copied')}), '', 'an included table is equal');
# A row was displaced when the donor listed its rows, and has returned there when it sends them. Locks hold the repair
# at these moments.
sub lock_clash { return $g->psql($_[0], "BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK TABLE clash; PREPARE TRANSACTION '$_[1]';\n") }
sub unlock_clash { $g->sql($_[0], "ROLLBACK PREPARED '$_[1]'") }
sub clash_waits { ok($g->eventually($_[0], "SELECT count(*) > 0 FROM pg_locks WHERE relation = 'clash'::regclass AND NOT granted AND mode = '$_[1]Lock'"), "$_[0]: $_[2] waits") }
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
$g->sql($_, "INSERT INTO clash VALUES (ascii('$_'), 'x')") foreach 'a', 'b';
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
$g->sync;
ok($g->eventually('b', 'SELECT bool_and(stable_seq >= stored_seq) FROM replp2p.stat_log'), 'all is stable');
$g->sql('a', 'SELECT replp2p.pause_apply()');
my $displaced = $g->sql('b', 'SELECT 97 + 98 - id FROM clash');
$g->sql('b', 'DELETE FROM clash WHERE id > 0');
ok($g->eventually('b', "SELECT id = $displaced FROM clash"), 'a displaced row returns');
$g->succeeded(lock_clash('a', 'sums'), lock_clash('b', 'begin'));
$repair = $g->psql('b', "SELECT replp2p.sync_table('clash', 'a');\n");
ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE relation = 'clash'::regclass AND waitstart < now() - interval '1.5 s'"), 'a repair waits for a client before it reads the table');
unlock_clash('b', 'begin');
clash_waits('a', 'AccessShare', 'the first look at the table');
my $lock = lock_clash('a', 'list');
clash_waits('a', 'AccessExclusive', 'the next lock');
unlock_clash('a', 'sums');
$g->succeeded($lock);
clash_waits('a', 'AccessShare', 'the list');
$g->succeeded(lock_clash('b', 'fetch'));
unlock_clash('a', 'list');
clash_waits('b', 'AccessShare', 'the repair');
$g->sql('a', 'SELECT replp2p.resume_apply()');
ok($g->eventually('a', "SELECT id = $displaced FROM clash"), '... also on the donor, during a repair');
unlock_clash('b', 'fetch');
$g->succeeded($repair);
is($repair->{output}, "0\n", '... which leaves it alone');

# Four rows are displaced. On b, one of them is lost, and one has another value in the table. Of the rows that displace the
# others, one is lost, and one has another value.
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
$g->sql('a', q{INSERT INTO clash SELECT i, 'x' || i FROM generate_series(1, 4) i});
$g->sql('b', q{INSERT INTO clash SELECT i + 10, 'x' || i FROM generate_series(1, 4) i});
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
$g->sync;
ok($g->eventually($_, 'SELECT count(*) = 4 FROM replp2p.displaced'), "$_: rows are displaced") foreach $g->names;
$g->change_alone('b', 'clash', q{DELETE FROM clash WHERE name = 'x2'});
$g->sql('b', q{INSERT INTO clash VALUES (20, 'new')});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM clash WHERE name = 'x2'}), 'the row that it displaced returns');
$g->change_alone('b', 'clash', q{UPDATE clash SET name = 'other' WHERE name = 'x3'; INSERT INTO clash SELECT 18 - id, 'four' FROM clash WHERE name = 'x4'});
$g->sql('b', q{DELETE FROM replp2p.displaced_rows WHERE key->>'id' IN ('1', '11')});
is($g->sql('c', q{SELECT count(*) FILTER (WHERE rows > 1), bool_or(rows = 1)
	FROM (SELECT count(DISTINCT coalesce(row, 'null')) AS rows FROM replp2p.verify('clash') GROUP BY key) k}),
	'4|t', 'verify() finds the rows that differ, and those that have returned only there');
$g->sql('b', q{SELECT FROM replp2p.repair('clash', 'a', dry_run => false)});
is($g->sql('c', q{SELECT * FROM replp2p.verify('clash')}), '', 'and repair() makes it equal');
my $places = q{SELECT string_agg(id || name, ' ' ORDER BY id) || (SELECT string_agg(key->>'id', ' ' ORDER BY key) FROM replp2p.displaced) FROM clash};
ok($g->eventually('b', $places, $g->sql('a', $places)), 'the same rows are displaced');
$g->sql('c', q{DELETE FROM clash WHERE name LIKE 'x%'});
$g->sync;
ok($g->eventually($_, q{SELECT count(*) = 4 FROM clash WHERE name LIKE 'x%'}), "$_: they return") foreach $g->names;
$g->same('clash');

# The server dies in the middle.
$g->change_alone('b', 'copied', q{DELETE FROM copied WHERE id <= 5000});
my $offset = -s $g->node('b')->logfile;
$g->set('b', 'replp2p.crash_point', 'repair_before_commit');
$g->node('b')->wait_for_log(qr/parameter "replp2p.crash_point" changed/, $offset);
eval { $g->sql('b', q{SELECT replp2p.sync_table('copied', 'a')}) };
$g->crashed_at('b', 'repair_before_commit');
$g->up('b');
$g->set('b', 'replp2p.crash_point', undef);
$g->sql('b', q{SELECT replp2p.sync_table('copied', 'a')});
is($g->sql('c', q{SELECT * FROM replp2p.verify('copied')}), '', 'a repair that was interrupted is repeated');

# A table to which changes cannot be applied is set aside, and holds up nothing else. Later it is copied again.
$g->ddl_alone('b', 'ALTER TABLE named DROP COLUMN name');
$g->sql('a', q{INSERT INTO named VALUES (200, 'n200'); INSERT INTO copied VALUES (100001, 'after it')});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE relation = 'public.named'}), 'a change fails');
$g->sql('b', q{SELECT replp2p.set_aside('named')});
ok($g->eventually('b', 'SELECT count(*) = 1 FROM copied WHERE id = 100001'), 'the table is set aside: other changes go on');
like($g->findings('b', 'tables'), qr/set aside do not get the changes of other nodes: 1 \(public\.named\)/, 'health() says so');
my (undef, undef, $refused) = $g->node('b')->psql('postgres', 'DELETE FROM named');
like($refused, qr/table "named" is read-only on this node/, 'clients cannot write to it');
$g->sql('a', q{INSERT INTO named VALUES (201, 'n201'); DELETE FROM named WHERE id = 5});
$g->sync;
# what b passes over may be unknown to the other node, too
$g->sql('a', 'SELECT replp2p.pause_apply()');
my $token = $g->sql('c', q{INSERT INTO named VALUES (204, 'n204'); SELECT replp2p.current_token()});
$g->sql('b', "SELECT replp2p.wait_for_token('$token')");
$g->ddl_alone('b', 'ALTER TABLE named ADD COLUMN name text UNIQUE');
$repair = $g->psql('b', "SELECT replp2p.sync_table('named', 'a');\n");
ok($g->eventually('b', q{SELECT state <> 'running' OR started_at < now() - interval '3 s' FROM replp2p.stat_repair WHERE relation = 'named'::regclass}), 'a copy begins');
is($g->sql('b', 'SELECT state FROM replp2p.stat_repair'), 'running', '... and waits until all nodes have what was passed over');
$g->sql('a', 'SELECT replp2p.resume_apply()');
ok($g->succeeded($repair), '... which they get');
$g->sync;
is($g->sql('b', q{SELECT * FROM replp2p.verify('named')}), '', 'it is copied again');
$g->sql('a', q{INSERT INTO named VALUES (202, 'n202')});
$g->sync;
is($g->sql('b', 'SELECT name FROM named WHERE id = 202'), 'n202', 'and gets changes again');
$g->sql('b', q{INSERT INTO named (id, name) VALUES (203, 'n203')});
unlike($g->findings('b', 'tables'), qr/aside/, 'health() has forgotten it');

# Bad input.
$g->ddl_alone('b', 'ALTER TABLE other_key ADD extra int DEFAULT 1; ALTER TABLE other_key ALTER extra DROP DEFAULT; INSERT INTO other_key VALUES (1, 5)');
foreach my $case (
	[ q{sync_table('copied', 'b')}, qr/node "b" is this node/ ],
	[ q{sync_table('copied', 'nobody')}, qr/no other node with tables has the name "nobody"/ ],
	[ q{sync_table('other_key', 'a')}, qr/table "other_key" has another definition on node "a"/ ],
	[ q{repair('copied')}, qr/not clear which node has the right rows/ ],
	[ q{sync_table('pg_class', 'a')}, qr/is not a replicated table/ ])
{
	my ($rc, $out, $err) = $g->node('b')->psql('postgres', "SELECT * FROM replp2p.$case->[0]");
	like($err, $case->[1], "refused: $case->[0]");
}
$g->node('c')->stop;
my ($rc, $out, $err) = $g->node('b')->psql('postgres', q{SELECT replp2p.sync_table('copied', 'c')});
like($err, qr/could not read table "copied" from node "c"/, 'a node that is down');

done_testing();
