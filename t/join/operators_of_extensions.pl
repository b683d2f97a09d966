# A join restores the operators of citext and hstore in the clauses where pg_dump cannot name them.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE app; GRANT CREATE ON SCHEMA public TO eve, app;
CREATE EXTENSION citext; CREATE SCHEMA other; CREATE EXTENSION hstore SCHEMA other; CREATE EXTENSION amcheck;
GRANT USAGE ON SCHEMA other TO PUBLIC; SET search_path = public, other;
SET ROLE app;
CREATE DOMAIN email AS citext CHECK (VALUE IS DISTINCT FROM 'root');
-- a worker finds only the operators of pg_catalog for this body, so it compares as text
CREATE FUNCTION is_lower(c public.citext) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN c = lower(c)::public.citext; END';
CREATE TABLE t (id int PRIMARY KEY, c citext, e email, h hstore, changes int NOT NULL DEFAULT 0,
	g citext GENERATED ALWAYS AS (NULLIF(c, 'secret')) STORED, CHECK (c IS DISTINCT FROM 'forbidden'));
INSERT INTO t (id, c, e, h) VALUES (1, 'Secret', 'A', 'k=>1'), (2, NULL, 'a', NULL), (3, 'x', 'b', 'k=>2');
CREATE INDEX partial ON t (is_lower(c)) WHERE c IS DISTINCT FROM 'x';
CREATE POLICY p ON t USING (c IS DISTINCT FROM 'secret'); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE FUNCTION count_change() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.changes = OLD.changes + 1; RETURN NEW; END';
CREATE TRIGGER changed BEFORE UPDATE ON t FOR EACH ROW WHEN ((OLD.c, OLD.h) IS DISTINCT FROM (NEW.c, NEW.h)) EXECUTE FUNCTION count_change();
CREATE FUNCTION body(c citext) RETURNS citext RETURN NULLIF(c, 'SECRET');
CREATE VIEW v AS SELECT id, CASE c WHEN 'secret' THEN 1 END, body(c), (id, c) < (1, 'r') AS less, (id, c) IN (SELECT 1, 'secret'::citext) AS found,
	(SELECT count(*) FROM t x JOIN t y USING (e)) AS pairs, c::text = 'secret' AS plain, c::text IS DISTINCT FROM 'secret' AS as_text FROM t;
GRANT SELECT ON t TO eve;
SET ROLE eve;
-- these would take over calls and comparisons if the join had schema public in its search_path
CREATE FUNCTION trap(int[], int[]) RETURNS bool IMMUTABLE RETURN false;
CREATE OPERATOR = (FUNCTION = trap, LEFTARG = int[], RIGHTARG = int[]);
RESET ROLE;
CREATE VIEW arrays AS SELECT ARRAY[id] OPERATOR(pg_catalog.=) ARRAY[id] AS equal FROM t;
SQL

# pg_dump omits an invalid index
$g->node('a')->psql('postgres', q{SET replp2p.replicate_ddl = off; CREATE UNIQUE INDEX CONCURRENTLY failed ON t ((NULLIF(e, 'x')))});
is($g->sql('a', 'SELECT count(*) FROM pg_index WHERE NOT indisvalid'), 1, 'the sponsor has an invalid index');
$g->add_cluster('b');
$g->join('b', 'a');
$g->ddl_alone('a', 'DROP INDEX failed');

$g->same_database;
is($g->sql('b', 'TABLE v ORDER BY id'), "1|1||f|t|5|f|t\n2|||f|f|5||t\n3||x|f|f|5|f|t", 'the view compares as on the sponsor');
is($g->sql('b', 'SET ROLE eve; SELECT id FROM t ORDER BY id'), "2\n3", 'so does the policy');
is($g->sql('b', 'SELECT bool_and(equal) FROM arrays'), 't', 'no other operator is taken');
is($g->sql('b', q{SET search_path = pg_catalog; SELECT public.bt_index_check('public.partial', true)}), '', 'an index is built without the aliases');
is($g->sql('b', q{UPDATE t SET c = 'SECRET' WHERE id = 1 RETURNING changes, g}), '0|', 'the trigger and the generated column ignore the case');
like($g->sql_as('eve', 'b', q{SELECT 'ROOT'::email}), qr/23514/, 'so does the domain');

is($g->sql('b', 'SELECT count(*) - count(DISTINCT oid) FROM pg_operator'), 0, 'no alias remains');
$g->sql('b', q{SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 'pg_operator'::regclass});
$g->sql('b', 'REINDEX TABLE pg_operator');
$g->sync;
$g->same('t');
done_testing();
