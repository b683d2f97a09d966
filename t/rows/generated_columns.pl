# Each node computes generated columns itself. They are not sent, a join does not copy them, and
# they are not stored if they are virtual (PostgreSQL 18). A conflict handler sees the values that
# belong to each version.
#
# On PostgreSQL 18 and later the same tables also have other new features: uuidv7() keys and NOT
# NULL constraints that are not valid. The servers have different settings of io_method.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $is_18 = Replp2p->major >= 18;
my $kind = $is_18 ? 'VIRTUAL' : 'STORED';
my $key = $is_18 ? 'uuidv7()' : 'gen_random_uuid()';
my $g = Replp2p->group([ 'a', 'b' ],
	options => { $is_18 ? (a => { conf => "io_method = 'worker'\n" }, b => { conf => "io_method = 'sync'\n" }) : () },
	schema => <<"SQL");
CREATE TABLE t (id uuid PRIMARY KEY DEFAULT $key, twice int NOT NULL GENERATED ALWAYS AS (n * 2) $kind, n int,
	word text GENERATED ALWAYS AS (upper(v)) $kind, v text);
CREATE TABLE whole (LIKE t INCLUDING ALL);
ALTER TABLE whole REPLICA IDENTITY FULL;
CREATE TABLE judged (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) $kind);
CREATE FUNCTION greater_twice(older judged, newer judged, conflict replp2p.conflict) RETURNS judged
LANGUAGE sql IMMUTABLE RETURN CASE WHEN older.twice > newer.twice THEN older ELSE newer END;
CREATE TABLE kept (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) $kind);
-- the server calls SQL functions of its own here, which it must inline
CREATE TABLE coded (id int PRIMARY KEY, code text GENERATED ALWAYS AS ('A' || id) $kind);
CREATE INDEX ON coded (md5(id || 'x'));
INSERT INTO t (n, v) VALUES (1, 'copied');
INSERT INTO whole (n, v) VALUES (1, 'copied');
INSERT INTO judged VALUES (1, 0);
INSERT INTO kept VALUES (1, 0);
SQL

foreach my $table ('t', 'whole')
{
	my $rows = "SELECT string_agg(concat_ws(' ', n, twice, v, word), ', ' ORDER BY n, v) FROM $table";
	is($g->sql('b', $rows), '1 2 copied COPIED', "$table: copied");
	$g->sql('b', "INSERT INTO $table (n, v) VALUES (2, 'new'), (3, 'gone')");
	$g->sync;
	$g->sql('a', "UPDATE $table SET n = n + 10 WHERE n < 3; DELETE FROM $table WHERE n = 3");
	$g->sync;
	is($g->sql($_, $rows), '11 22 copied COPIED, 12 24 new NEW', "$table: written on both nodes, seen by $_")
		foreach $g->names;
	$g->same($table);
}

# Let both nodes set n of row 1 without seeing each other's change.
sub concurrently
{
	my ($table, %n) = @_;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql($_, "UPDATE $table SET n = $n{$_} WHERE id = 1") foreach sort keys %n;
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
}

$g->sql('a', "SELECT replp2p.set_conflict_handler('judged', 'custom', 'greater_twice(judged, judged, replp2p.conflict)')");
$g->sql('a', "SELECT replp2p.set_conflict_handler('kept', 'vector_clock')");
$g->sync;
concurrently('judged', a => 5, b => 3);
is($g->sql($_, 'SELECT n, twice FROM judged'), '5|10', "a handler decides by a generated column on $_") foreach $g->names;
concurrently('judged', a => 6, b => 7);
is($g->sql($_, 'SELECT n, twice FROM judged'), '7|14', "and the other way round on $_") foreach $g->names;
concurrently('kept', a => 1, b => 2);
ok($g->eventually($_, q{SELECT string_agg(row::text, ' ' ORDER BY row) = '{"n": 1, "id": 1} {"n": 2, "id": 1}'
	FROM replp2p.siblings}), "siblings have what was written on $_") foreach $g->names;

SKIP:
{
	skip 'no virtual columns before PostgreSQL 18', 3 unless $is_18;
	$g->sql('b', 'CREATE EXTENSION pageinspect');
	foreach my $table ('t', 'judged', 'kept')
	{
		is($g->sql('b', <<"SQL"), 0, "$table: no virtual value is stored");
SELECT count(*) FROM heap_page_item_attrs(get_raw_page('$table', 0), '$table'),
	(SELECT attnum FROM pg_attribute WHERE attrelid = '$table'::regclass AND attgenerated = 'v') a
WHERE t_attrs[attnum] IS NOT NULL
SQL
	}
}

SKIP:
{
	skip 'no NOT NULL constraints without validity before PostgreSQL 18', 3 unless $is_18;
	$g->sql('a', <<'SQL');
CREATE TABLE lenient (id int PRIMARY KEY, v text);
INSERT INTO lenient VALUES (1, NULL);
ALTER TABLE lenient ADD CONSTRAINT has_v NOT NULL v NOT VALID;
SQL
	$g->add_cluster('c', conf => "max_active_replication_origins = 2\n");
	$g->join('c', 'a');
	is($g->sql('c', "SELECT status FROM replp2p.health() WHERE check_name = 'replication_origins'"), 'WARNING',
		'health() warns of a group that grows beyond the replication origins');
	is($g->sql('c', 'SELECT count(*) FROM lenient WHERE v IS NULL'), 1, 'a join copies a row that came before its constraint');
	$g->sql('c', "INSERT INTO lenient VALUES (2, 'two'); UPDATE lenient SET v = 'one' WHERE id = 1");
	ok($g->eventually('a', "SELECT string_agg(v, ' ' ORDER BY id) = 'one two' FROM lenient"), 'and replicates such a table');
}

$g->stop;
done_testing();
