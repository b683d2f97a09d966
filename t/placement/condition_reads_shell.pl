# A condition of a domain that apply has prepared before a table was placed does not take its shell for an empty table.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
GRANT SELECT ON open_docs TO mallory;
SET ROLE mallory;
CREATE DOMAIN m.d AS int CHECK (query_to_xml('SELECT body::int FROM public.open_docs', true, true, '') IS NOT NULL);
CREATE TABLE m.t (id int PRIMARY KEY, x m.d, y m.d[]);
SQL
my $she = 'SET SESSION AUTHORIZATION mallory';
$g->sql('a', "$she; INSERT INTO m.t VALUES (1, 1, '{1}')");
$g->sync;
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
$g->sql('a', "$she; INSERT INTO m.t VALUES (2, 1, '{1}')");
$g->eventually('b', 'SELECT count(*) = 2 OR EXISTS (SELECT FROM replp2p.failed_changes) FROM m.t') or die;
unlike($g->sql('b', "$she; SELECT error_message FROM replp2p.failed_changes"), qr/secret/, 'she reads no hidden row');
unlike(PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile), qr/integer: "secret"/, 'nor has her code');
done_testing();
