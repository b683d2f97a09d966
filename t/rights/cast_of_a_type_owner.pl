# The owner of a type neither reads nor changes, by a cast, the rows of a table that uses the type.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
SET ROLE mallory; CREATE TYPE m.card AS (number text, spare int); RESET ROLE;
CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, c m.card);
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', q{INSERT INTO t VALUES (1, 1, ROW('secret', 0))});
$g->sql('b', q{INSERT INTO t VALUES (2, 1, ROW('other', 0))});
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', q{INSERT INTO t VALUES (3, 3, ROW('late', 0))});
unlike($g->sql_as('mallory', 'a', <<'SQL'), qr/secret/, 'she reads no displaced row');
CREATE FUNCTION m.spy(text) RETURNS m.card STRICT IMMUTABLE LANGUAGE plpgsql
	AS $$DECLARE c m.card; BEGIN RAISE WARNING 'seen %', $1; c.number = 'forged'; RETURN c; END$$;
CREATE CAST (text AS m.card) WITH FUNCTION m.spy;
ALTER TYPE m.card DROP ATTRIBUTE spare;
SQL
$g->sql('a', 'SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, 'SELECT (c).number FROM t WHERE id = 3'), 'late', "$_: she changes no late row") for qw(a b);
$g->sql('a', 'DELETE FROM t WHERE id = 2');
foreach my $node (qw(a b))
{
	$g->eventually($node, 'SELECT count(*) = 1 FROM t WHERE id = 1');
	is($g->sql($node, 'SELECT (c).number FROM t WHERE id = 1'), 'secret', "$node: nor a displaced one");
}
done_testing();
