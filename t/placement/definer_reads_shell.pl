# A superuser's function that the command of an ordinary role calls does not take a shell for an empty table.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE FUNCTION doc(int) RETURNS text STABLE SECURITY DEFINER RETURN (SELECT body FROM docs WHERE id = $1 AND id NOT IN (TABLE sealed));
SET ROLE mallory;
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
CREATE UNLOGGED TABLE m.kept (body text);
CREATE FUNCTION m.keep(text) RETURNS bool LANGUAGE sql AS 'INSERT INTO m.kept VALUES ($1) RETURNING true';
SQL
my $she = 'SET SESSION AUTHORIZATION mallory';
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
is($g->sql('b', "$she; SELECT doc(1)"), '', 'the function hides the row from her session');
$g->sql('a', "$she; ALTER TABLE m.t ADD CONSTRAINT k CHECK (m.keep(doc(id)))");
$g->eventually('b', "SELECT count(*) = 1 OR EXISTS (SELECT FROM replp2p.failed_changes) FROM pg_constraint WHERE conname = 'k'") or die;
unlike($g->sql('b', "$she; TABLE m.kept"), qr/secret/, 'and from her command');
done_testing();
