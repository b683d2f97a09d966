# Ordinary SQL can leave values that their domain would refuse as input. Other nodes store them all the same.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE DOMAIN required AS int NOT NULL; CREATE DOMAIN amount AS int; CREATE TYPE pair AS (x int, y required);
CREATE DOMAIN mine AS varchar(9) CHECK (VALUE = current_setting('port'));
CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, list required[], pair pair, amounts amount[], port mine);
CREATE TABLE plain (id int PRIMARY KEY, n required, port mine);
CREATE DOMAIN price AS int; CREATE TABLE late (id int PRIMARY KEY, n price);
CREATE TYPE word AS (s text); CREATE TYPE span AS RANGE (subtype = word); CREATE TABLE spans (id int PRIMARY KEY, v span_multirange);
SQL

# Show that a node has the rows of a.
sub follows
{
	my ($name, $what) = @_;
	my $rows = 'SELECT array(SELECT t FROM t ORDER BY id), array(SELECT plain FROM plain)';

	ok($g->eventually($name, $rows, $g->sql('a', $rows)), $what) or die;
}

$g->sql('a', q{INSERT INTO t (id, list[1], list[3], pair.x, amounts) VALUES (1, 1, 3, 1, '{-1}')});
follows('b', 'an assignment leaves NULL in other elements and fields');
$g->ddl('ALTER DOMAIN amount ADD CHECK (VALUE > 0) NOT VALID');
$g->sql('a', q{UPDATE t SET port = current_setting('port'); INSERT INTO plain SELECT id, list[2], port FROM t});
follows('b', 'a condition is NOT VALID, or holds only for the writer');

$g->set('a', 'replp2p.unreachable_peers', 'b');
$g->sql('a', 'INSERT INTO t (id, u, pair.x) VALUES (2, 1, 1)');
$g->sql('b', 'INSERT INTO t (id, u, pair.x) VALUES (3, 1, 1)');
$g->set('a', 'replp2p.unreachable_peers', undef);
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM replp2p.displaced'), 1, 'such a row can be displaced');
like(eval { $g->sql('a', q{ALTER DOMAIN mine ADD CHECK (VALUE <> '')}) } // $@, qr/has displaced rows/, 'then no new condition is valid');
$g->sql('a', 'DELETE FROM t WHERE u = 1');
ok($g->eventually('a', 'SELECT pair FROM t WHERE u = 1', '(1,)'), 'and come back');
follows('b', 'on all nodes');

$g->change_alone('b', 't', 'DELETE FROM t WHERE id = 1');
$g->sql('b', q{SELECT replp2p.sync_table('t', 'a')});
follows('b', 'sync_table() copies it');
$g->add_cluster('c');
$g->join('c', 'a');
follows('c', 'so does a join');

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', 'INSERT INTO late VALUES (1, -1)');
$g->sql('a', 'SET replp2p.ddl_lock = off; ALTER DOMAIN price ADD CHECK (VALUE > 0)');
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', q{SELECT error_message ~ 'violate the new constraint' FROM replp2p.failed_changes}),
	'a row that violates a concurrent condition is reported');
$g->sql('b', 'UPDATE late SET n = 1');
$g->sync;
is($g->sql('a', 'SELECT n FROM late'), 1, 'and its correction is enough for all nodes');

$g->ddl_at_once(a => q{INSERT INTO spans VALUES (1, span_multirange(span(ROW('a)'), ROW('b\\'))))}, b => 'ALTER TYPE word ADD ATTRIBUTE n int');
$g->same('spans', 'a multirange is read whose records have got another field');
done_testing();
