# A join copies tables in parts, several at a time, while they are written to. It continues where it
# was if either side crashes.
#
#   - b joins with three processes, while clients move rows between the parts.
#   - c is killed after several of its parts, and between indexes. While it is down, rows of the
#     sponsor change in every way. The sponsor is killed, too, so that the snapshot is lost. In the
#     end the tables of c equal those of the sponsor. Until then, they cannot be used.
#   - f loses its copiers and the sponsor while it copies.
#   - The schema changes while d joins: d starts the copy again from the beginning.
#   - e leaves during its join, and joins again later.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# a joining node can copy deletes in a table without a key, even though they are not replicated otherwise
my @conf = (conf => "deadlock_timeout = 100ms\n");
my $g = Replp2p->group(['a'], @conf);

# one row on a page, so that there are 4 parts of 16 MB with few rows
$g->sql('a', <<'SQL');
CREATE TYPE mood AS ENUM ('good', 'bad');
CREATE TABLE wide (id int PRIMARY KEY, v text NOT NULL, n int NOT NULL DEFAULT 0, m char(4), filler text)
	WITH (fillfactor = 10, autovacuum_enabled = false);
CREATE UNIQUE INDEX wide_v ON wide (v);
CREATE INDEX wide_n ON wide (n) INCLUDE (filler) WHERE n > 5;
INSERT INTO wide SELECT i, 'v' || i, i % 10, 'good', repeat('f', 400) FROM generate_series(1, 6500) i;
CREATE TABLE composite (a text, b numeric, c int GENERATED ALWAYS AS IDENTITY, g int GENERATED ALWAYS AS (c * 2) STORED,
	p point, x xml, m mood DEFAULT 'good', PRIMARY KEY (b, a)) WITH (fillfactor = 10);
INSERT INTO composite (a, b, p) SELECT 'a' || i, i / 7.0, point(i, i) FROM generate_series(1, 300) i;
CREATE TABLE keyless (a int, b text);
INSERT INTO keyless SELECT i, 'b' || i FROM generate_series(1, 1000) i;
CREATE TABLE emptied (id int PRIMARY KEY, v text);
INSERT INTO emptied SELECT i, 'before' FROM generate_series(1, 1000) i;
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES wide DEFERRABLE INITIALLY DEFERRED, CHECK (id > 0),
	EXCLUDE USING gist (int4range(id, id + 1) WITH &&));
INSERT INTO child SELECT i, i FROM generate_series(1, 50) i;
CREATE TABLE part (id int, v text, PRIMARY KEY (id)) PARTITION BY RANGE (id);
CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (100);
CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (100) TO (1000);
INSERT INTO part SELECT i, 'p' FROM generate_series(1, 300) i;
CREATE INDEX ON part (v);
CREATE MATERIALIZED VIEW seen AS SELECT count(*) FROM wide;
CREATE SEQUENCE counted;
SELECT setval('counted', 77);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v := NEW.v; RETURN NEW; END';
CREATE TRIGGER touched BEFORE UPDATE ON emptied FOR EACH ROW EXECUTE FUNCTION touch();
SQL
my @tables = qw(wide composite keyless emptied child part part_1);

# The objects of a node's database, without rows.
my $made = <<'SQL';
SELECT string_agg(line, E'\n' ORDER BY line) FROM (
	SELECT indexdef AS line FROM pg_indexes WHERE schemaname = 'public'
	UNION ALL SELECT conrelid::regclass || ' ' || conname || ' ' || convalidated || ' ' || pg_get_constraintdef(oid)
		FROM pg_constraint WHERE connamespace = 'public'::regnamespace
	UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal
	UNION ALL SELECT relname || ' ' || relkind::text || ' ' || coalesce(i.indisvalid, true) FROM pg_class c
		LEFT JOIN pg_index i ON i.indexrelid = c.oid WHERE relnamespace = 'public'::regnamespace) x
SQL

# Test that a node has everything that a has.
sub whole
{
	my ($name, $what) = @_;
	$g->sync;
	my @different = grep { $g->digest($name, $_) ne $g->digest('a', $_) } @tables;
	is("@different", '', "$what: the tables of $name are those of a");
	is($g->sql($name, $made), $g->sql('a', $made), "$what: and so are indexes, constraints and triggers");
	is($g->sql($name, 'SELECT sum(n) FROM (SELECT count(*) n FROM replp2p.join_tables UNION ALL SELECT count(*) FROM replp2p.join_pieces
		UNION ALL SELECT count(*) FROM replp2p.join_steps UNION ALL SELECT count(*) FROM replp2p.join_objects) x'), 0,
		"$what: no plan is left");
}

# Change rows of a in every way, so that they move between pages.
my $turn = 0;

sub change
{
	$turn++;
	$g->sql('a', <<"SQL");
UPDATE wide SET v = v || '.$turn', n = n + 1 WHERE id % 7 = $turn % 7;
UPDATE wide SET id = id + 100000 WHERE id % 501 = $turn AND id > 50;
DELETE FROM wide WHERE id % 11 = $turn AND id > 50;
INSERT INTO wide SELECT $turn * 200000 + i, 'new $turn ' || i, i % 10, 'bad', repeat('g', 400) FROM generate_series(1, 500) i;
DELETE FROM composite WHERE c % 13 = $turn;
UPDATE composite SET a = a || '$turn' WHERE c % 5 = 0;
DELETE FROM keyless WHERE a % 10 = $turn;
INSERT INTO keyless VALUES (5, 'again'), (5, 'again');
TRUNCATE emptied;
INSERT INTO emptied SELECT i, 'turn $turn' FROM generate_series(1, 20) i;
UPDATE part SET id = 1000 - id WHERE id IN ($turn, 200 + $turn);
SQL
}

#
# Several processes, under writes.
#

$g->add_cluster('b', conf => "deadlock_timeout = 100ms\nreplp2p.join_workers = 3\n");
my $script = "$PostgreSQL::Test::Utils::tmp_check/move.sql";
append_to_file($script, <<'SQL');
\set id random(51, 6500)
\set other random(51, 6500)
UPDATE wide SET n = n + 1, filler = repeat(chr(97 + n % 26), 300 + n % 200) WHERE id = :id;
DELETE FROM wide WHERE id = :other;
INSERT INTO wide VALUES (:other, 'v' || :other, 1) ON CONFLICT DO NOTHING;
SQL
my $load = $g->load('a', $script, 100, '-c', 2);
ok($g->eventually('a', 'SELECT seq > 100 FROM replp2p.stat_capture'), 'a is under load');
$g->join('b', 'a');
ok($g->halt($load), 'it was all the time');
whole('b', 'several processes');
cmp_ok($g->sql('b', 'SELECT count(DISTINCT xmin::text) FROM wide'), '>', 3, 'wide was copied in several transactions');
is( $g->sql('b', "SELECT phase, tables_processed = tables_total, indexes_processed = indexes_total,
		bytes_processed = bytes_total, tables_total >= 7, indexes_total >= 9, bytes_total > 48e6, rows_processed > 6500 FROM replp2p.stat_join"),
	'ready|t|t|t|t|t|t|t', 'stat_join has counted to the end');

#
# Both sides are killed after parts of the copy.
#

sub marker
{
	my ($name, $point) = @_;
	return $g->node($name)->data_dir . "/replp2p/crashed_at_$point";
}

# Start a joining node again that was killed, until it is killed at this crash point again.
sub start_until
{
	my ($name, $point) = @_;
	my $node = $g->node($name);

	unlink marker($name, $point);
	$node->start;
	crashed($name, $point);
}

# Wait until a node is down.
sub crashed
{
	my ($name, $point) = @_;
	my $node = $g->node($name);
	my $pid = $node->{_pid};

	ok($g->wait_until(sub { -e marker($name, $point) && !kill(0, $pid) }), "$name is killed at $point")
		or die "$name lives on";
	delete $node->{_pid};
}

# Let a new node join until it is killed at a crash point. It stays down.
sub join_and_die
{
	my ($name, $point, $conf) = @_;
	$g->add_cluster($name, conf => "replp2p.crash_point = '$point'\n$conf");
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, Replp2p::dsn($g->node($name)), $invite));
	crashed($name, $point);
}

# Kill a and start it again.
sub kill_a
{
	ok($g->kill_postmaster('a'), 'the sponsor is killed');
	$g->node('a')->start;
	$g->up('a');
}

join_and_die('c', 'join_after_piece', "replp2p.join_workers = 1\n");
change();
start_until('c', 'join_after_piece');
kill_a();
change();
start_until('c', 'join_after_piece');
$g->sql('a', 'VACUUM wide');
change();
$g->sql('a', 'VACUUM FULL composite');
start_until('c', 'join_after_piece');
# and once between indexes
$g->node('c')->append_conf('postgresql.conf', "replp2p.crash_point = 'join_before_index'\n");
start_until('c', 'join_before_index');
kill_a();
change();
my $offset = -s $g->node('c')->logfile;
unlink marker('c', 'join_before_index');
start_until('c', 'join_before_index');
change();

# running, but without a sponsor: tables that are only partly copied cannot be used
$g->node('a')->stop;
$g->node('c')->start;
ok($g->eventually('c', "SELECT last_error LIKE '%session with the sponsor%' FROM replp2p.stat_join"), 'c finds no sponsor');
is($g->sql('c', "SELECT count(*) > 0 FROM replp2p.join_pieces WHERE copied_from IS NOT NULL"), 't', 'and has copied');
foreach my $statement ('SELECT count(*) FROM wide', 'INSERT INTO wide VALUES (0)', 'DELETE FROM emptied', 'TRUNCATE emptied',
	'COPY keyless TO STDOUT', "INSERT INTO part VALUES (7, 'x')")
{
	$g->node('c')->psql('postgres', $statement, stderr => \my $message);
	like($message, qr/(is being copied from another node|because it is joining).*HINT:  .*wait_for_ready/s, "$statement: refused");
}
$g->node('a')->start;
$g->ready('c');
push @{ $g->{names} }, 'c';
whole('c', 'killed again and again');
my $log = slurp_file($g->node('c')->logfile);
my @before = $log =~ /resuming the join: (\d+) of \d+ bytes/g;
cmp_ok(scalar @before, '>=', 5, 'the join went on each time');
is(scalar(grep { $before[$_] <= $before[ $_ - 1 ] } (1 .. 3)), 0, 'with more each time');
unlike($log, qr/restarting the join/, 'and never restarted from the beginning');
is($g->sql('c', "SELECT count(*) FROM replp2p.conflicts"), 0, 'there is no conflict');
$g->sql('c', "UPDATE wide SET n = n + 1; DELETE FROM composite WHERE c % 2 = 0; UPDATE emptied SET v = 'c'");
$g->sync;
whole('c', 'written to by c');
is($g->sql($_, "SELECT count(*) FROM replp2p.conflicts"), 0, "no conflict on $_") foreach $g->names;

#
# While the node runs, a copier ends and the sponsor is killed at any moment.
#

$g->add_cluster('f', conf => "replp2p.join_workers = 3\nreplp2p.crash_point = 'stop:join_after_piece'\n");
my $f_invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('f', sprintf("SELECT replp2p.join_group('f', '%s', '%s')", Replp2p::dsn($g->node('f')), $f_invite));
ok($g->wait_until(sub { -e $g->node('f')->data_dir . '/replp2p/stopped_at_join_after_piece' }), 'f copies');
$g->sql('f', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p copier'");
kill_a();
change();
# one of these processes had stopped; without it the copy cannot have finished
kill 'CONT', split /\n/, $g->sql('f', "SELECT pid FROM pg_stat_activity WHERE backend_type IN ('replp2p join', 'replp2p copier')");
$g->ready('f');
push @{ $g->{names} }, 'f';
whole('f', 'ended and killed');

#
# The schema changes during the join.
#

join_and_die('d', 'join_after_piece', "replp2p.join_workers = 2\n");
$g->node('a')->psql('postgres', 'SELECT replp2p.leave_group()', stderr => \my $message);
like($message, qr/ERROR:  node "d" is joining the group by this node\nHINT:  .*force/, 'the sponsor may not leave meanwhile');
$g->ddl('ALTER TABLE wide ADD COLUMN late int; DROP INDEX wide_n');
$g->sql('a', 'UPDATE wide SET late = n WHERE n > 3');
$g->node('d')->start;
$g->ready('d');
push @{ $g->{names} }, 'd';
whole('d', 'the schema has changed');
like(slurp_file($g->node('d')->logfile), qr/restarting the join from the beginning/, 'the join has restarted from the beginning');

#
# The node leaves during its join.
#

join_and_die('e', 'join_after_piece', '');
$g->node('a')->stop;
$g->node('e')->append_conf('postgresql.conf', "replp2p.crash_point = ''\n");
$g->node('e')->start;
ok($g->eventually('e', "SELECT last_error LIKE '%session with the sponsor%' FROM replp2p.stat_join"), 'e finds no sponsor');
$g->sql('e', 'SELECT replp2p.leave_group(true)');
ok($g->eventually('e', "SELECT to_regclass('wide') IS NULL AND to_regtype('mood') IS NULL"), 'what was copied is dropped');
ok($g->eventually('e', "SELECT count(*) = 0 FROM pg_replication_slots"), 'and e is no node');
$g->node('a')->start;
$g->up('a');
$g->sql('a', "UPDATE wide SET v = 'x' || v");
# its first admission is still valid, and uses its name
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('e', sprintf("SELECT replp2p.join_group('e again', '%s', '%s')", Replp2p::dsn($g->node('e')), $invite));
$g->ready('e');
push @{ $g->{names} }, 'e';
whole('e', 'joined again');

$g->stop;
done_testing();
