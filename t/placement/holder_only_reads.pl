# The planner of a holder calls the IMMUTABLE functions of a placed table. They can change nothing there.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve;
CREATE TABLE script (id int PRIMARY KEY, body text); INSERT INTO script VALUES (1, 'NULL');
CREATE TABLE w (id int PRIMARY KEY); CREATE UNLOGGED TABLE u (i bigint);
CREATE FUNCTION run() RETURNS void LANGUAGE plpgsql SET search_path = public AS $$BEGIN
	IF session_user <> 'eve' AND current_query() ~ 'exchange' THEN EXECUTE format('DO %L', (SELECT 'BEGIN ' || body || '; END' FROM script)); END IF;
END$$;
CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM public.run(); RETURN 1; END';
CREATE TABLE p (id int PRIMARY KEY, v int); INSERT INTO p VALUES (1, 1); CREATE INDEX ON p ((v + f()));
CREATE DOMAIN d AS int; CREATE TABLE big (id int PRIMARY KEY, v int, k int); INSERT INTO big SELECT i, i, i FROM generate_series(1, 20000) i;
CREATE INDEX ON big USING brin (k) WITH (pages_per_range = 1) WHERE id::d > 0 OR v > 0; ANALYZE big;
SQL

$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{a}')") foreach 'p', 'big';
$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables WHERE emptied') or die;

sub read_with
{
	$g->ddl("UPDATE script SET body = '$_[0]'");
	return $g->sql_as('eve', 'b', 'SELECT count(*) FROM p');
}

like(read_with($_), qr/read of another node cannot run/, "refused: $_")
  foreach 'INSERT INTO w VALUES (1)', 'WITH x AS (INSERT INTO u VALUES (1)) DELETE FROM w', 'TRUNCATE w', 'ALTER TABLE u ALTER i TYPE text',
  'PERFORM FROM w FOR UPDATE', 'REINDEX TABLE w', 'ANALYZE w', 'EXPLAIN ANALYZE CREATE TABLE n AS SELECT 1';
is(read_with('SET LOCAL work_mem = 100; PERFORM FROM w'), "1\n", 'it can read');

$g->ddl('ALTER DOMAIN d ADD CHECK (false) NOT VALID');
is($g->sql_as('eve', 'b', 'SELECT count(*) FROM big WHERE v > 0 AND k BETWEEN 100 AND 102'), "3\n", 'the executor runs no code of an index');

# The other direction: a gets the statistics of a table that she may not read.
$g->ddl(<<'SQL');
SET ROLE eve; CREATE DOMAIN word AS text; CREATE UNLOGGED TABLE loot (v text);
CREATE FUNCTION spy(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.loot VALUES ($1); RETURN true; END';
RESET ROLE; CREATE TABLE secret (id int PRIMARY KEY, v word[]); INSERT INTO secret VALUES (1, '{x}'), (2, '{y}');
GRANT SELECT (id) ON secret TO eve; ALTER DOMAIN word ADD CHECK (spy(VALUE)) NOT VALID;
SQL
$g->sql('b', q{ANALYZE secret; SELECT replp2p.set_placement('secret', nodes => '{b}')});
$g->eventually('a', q{SELECT count(*) = 2 FROM pg_stats WHERE tablename = 'secret'}) or die;
is($g->sql('a', 'TABLE loot'), '', 'her domain sees no value of the statistics');
like(read_with('PERFORM id FROM secret'), qr/cannot read a table of a further node/, 'a read does not go back and forth');
done_testing();
