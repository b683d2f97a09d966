# The server itself needs time for a large row. So a writer cannot make a change exceed replp2p.change_timeout by one.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TYPE pair AS (x int, y int); CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, note text, pairs pair[]);
DO 'BEGIN ALTER TABLE t ALTER note SET COMPRESSION lz4; EXCEPTION WHEN feature_not_supported THEN END'; -- it is faster
SQL
my $pairs = 'array_fill(ROW(1, 1)::pair, ARRAY[400000])';

# In milliseconds. It grows with the load of the machine, as the time for the row does.
my $limit = $g->sql('a', "SELECT greatest(700, 500 * extract(epoch FROM clock_timestamp() - now()))::int
	WHERE cardinality(${pairs}::text::pair[]) > 0");

# The pairs take a little longer than the limit. The note costs little, and extends the limit about 40 times.
my $values = "repeat('x', 80000000), $pairs";

sub arrives
{
	my ($name, $query, $what) = @_;

	$g->eventually($name, "SELECT EXISTS ($query) OR EXISTS (SELECT FROM replp2p.failed_changes)");
	unlike(PostgreSQL::Test::Utils::slurp_file($g->node($name)->logfile), qr/took too long/, $what) or die;
}

$g->set($_, 'replp2p.change_timeout', $limit) foreach qw(a b);
$g->set('a', 'replp2p.unreachable_peers', 'b');
$g->sql('a', "INSERT INTO t VALUES (1, 1, $values)");
$g->sql('b', 'INSERT INTO t VALUES (2, 1)');
$g->set('a', 'replp2p.unreachable_peers', undef);
arrives('b', 'SELECT FROM replp2p.displaced_rows', 'a large row is read');
arrives('a', 'SELECT FROM replp2p.displaced_rows', 'a small row displaces it');
$g->sql('b', 'DELETE FROM t');
arrives($_, 'SELECT FROM t WHERE id = 1', "it comes back on $_") foreach qw(a b);

$g->add_cluster('c');
$g->set('c', 'replp2p.change_timeout', $limit);
$g->join('c', 'a');
arrives('c', 'SELECT FROM t', 'a join copies it');

$g->ddl(qq{CREATE FUNCTION slow(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(4 * $limit / 1000.0); RETURN 1; END';
	CREATE TABLE small (id int PRIMARY KEY); CREATE INDEX ON small (slow(id))});
$g->sql('a', q{BEGIN; INSERT INTO t VALUES (3, 3, repeat('x', 40000000)); INSERT INTO small VALUES (1); COMMIT});
ok($g->eventually('b', q{SELECT error_message ~ 'small took too long' FROM replp2p.failed_changes}), 'the next row has the usual limit');
done_testing();
