# A shell shows no row, and runs no code, that an ordinary table would not. A replica is filled from its own
# table.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
SET ROLE mallory;
CREATE SCHEMA m; CREATE SCHEMA s1; CREATE SCHEMA s2;
CREATE TYPE m.level AS ENUM ('open', 'closed'); CREATE TYPE m.flags AS (x bool, shown bool);
CREATE FUNCTION m.zero() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'runs as %', current_user; RETURN 0; END$$;
CREATE TABLE m.hers (id int PRIMARY KEY); CREATE INDEX ON m.hers ((id + m.zero()));
RESET ROLE;
CREATE FUNCTION swap() RETURNS int LANGUAGE plpgsql AS
	'BEGIN ALTER SCHEMA s1 RENAME TO s3; ALTER SCHEMA s2 RENAME TO s1; ALTER SCHEMA s3 RENAME TO s2; RETURN 1; END';
CREATE TABLE s1.t (id int PRIMARY KEY, v text); INSERT INTO s1.t VALUES (1, 'first');
CREATE TABLE s2.t (id int PRIMARY KEY, v text); INSERT INTO s2.t VALUES (1, 'second');
CREATE TABLE docs (id int PRIMARY KEY, l m.level[], f m.flags);
SQL
my $admin = $g->sql('a', 'SELECT current_user');
$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{b}')") foreach qw(m.hers s1.t docs);
$g->eventually('a', 'SELECT count(*) = 3 FROM replp2p.aside_tables') or die;

like($g->sql_as($admin, 'a', 'COPY m.hers TO STDOUT'), qr/runs as mallory/, 'COPY TO lends no right');
like($g->sql_as('mallory', 'a', 'SELECT swap()'), qr/must be owner of table s1.t/, "she cannot rename the schema of another role's table");
unlike($g->sql_as('mallory', 'a', 'BEGIN; ALTER SCHEMA m RENAME TO x; ROLLBACK'), qr/ERROR/, 'but that of her own');
foreach my $change (q{ALTER TYPE m.level RENAME VALUE 'open' TO 'x'}, 'ALTER TYPE m.flags DROP ATTRIBUTE x, ADD ATTRIBUTE z bool')
{
	like($g->sql_as('mallory', 'a', $change), qr/must be owner of table public.docs/, "she cannot $change");
	like($g->sql_as($admin, 'a', "BEGIN; $change; TABLE docs"), qr/both the definition and the rows/, 'and no row is fetched before its commit');
}
like($g->sql_as($admin, 'a', 'BEGIN; SELECT swap(); SELECT v FROM s2.t WHERE id = (SELECT swap())'), qr/renamed during the statement/,
	'a scan stays with its table');

# The donor renames the schemas just before the fill.
my $health = $g->pid('a', 'health');
kill 'STOP', $health;
END { kill 'CONT', $health if $health }
$g->sql('b', "SELECT replp2p.set_placement('s1.t', nodes => '{a,b}')");
$g->eventually('a', "SELECT count(*) = 1 FROM replp2p.placements p WHERE p::text ~ 'copying'") or die;
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'SELECT swap()');
kill 'CONT', $health;
$g->eventually('a', "SELECT pg_relation_size('s1.t') > 0") or die;
$g->sql('a', 'SELECT replp2p.resume_apply()');
$g->eventually('a', 'SELECT count(*) = 2 FROM replp2p.aside_tables') or die;
is($g->sql('a', 'SELECT v FROM s2.t'), 'first', 'the replica has the rows of its table');
done_testing();
