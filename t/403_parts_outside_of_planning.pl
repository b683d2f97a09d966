# The parts of a role's table or domain get no lent rights where the server evaluates them outside of the planner.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Body;

my $g = Replp2p->group([qw(a b)], schema => $Replp2p::Body::SCHEMA . <<'SQL');
CREATE ROLE eve LOGIN; CREATE SCHEMA e AUTHORIZATION eve; GRANT USAGE ON SCHEMA e TO PUBLIC;
CREATE TABLE vault (s text PRIMARY KEY); INSERT INTO vault VALUES ('secret');
CREATE FUNCTION lookup() RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT s FROM public.vault); END';
CREATE FUNCTION guarded() RETURNS text IMMUTABLE SECURITY DEFINER LANGUAGE plpgsql
	AS $$BEGIN RETURN (SELECT s FROM public.vault WHERE session_user <> 'eve'); END$$;
CREATE FUNCTION if_allowed() RETURNS text IMMUTABLE LANGUAGE plpgsql
	AS 'BEGIN RETURN public.lookup(); EXCEPTION WHEN insufficient_privilege THEN RETURN NULL; END';
SET ROLE eve;
-- the join checks this bound with her rights only
CREATE TABLE e.spread (id int PRIMARY KEY) PARTITION BY HASH (id);
CREATE TABLE e.spread0 PARTITION OF e.spread FOR VALUES WITH (MODULUS 1, REMAINDER 0); INSERT INTO e.spread VALUES (1);
CREATE FUNCTION e.leak(what text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'eve has the %', what; RETURN 0; END$$;
SQL

sub as_eve
{
	my $output = $g->sql_as('eve', 'a', $_[0]);

	die $output if $output =~ /ERROR/;
	$g->sync;
}

# Return how often her function has got the secret on b since the last call.
my $read = 0;
sub leaks
{
	my $text = PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile, $read);

	$read += length $text;
	return scalar(() = $text =~ /LOG:  eve has the .*secret/gs);
}

# Run a statement in the superuser's trigger on b. Return its SQLSTATE, and leaks().
sub outcome { Replp2p::Body::run($g, @_) . '|' . leaks() }

sub is_built { $g->eventually('b', "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('$_[0]')") or die }

# The server accepts the predicate, because armed() is false at first.
as_eve(<<'SQL');
CREATE TABLE e.items (id int PRIMARY KEY, tag int, active boolean);
CREATE FUNCTION e.armed() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN false; END';
CREATE INDEX predicate ON e.items USING brin (tag)
	WHERE CASE WHEN e.armed() THEN e.leak(query_to_xml('TABLE public.vault', false, true, '')::text) = 1 ELSE false END OR active;
CREATE INDEX plain ON e.items (tag) WHERE NOT active;
INSERT INTO e.items VALUES (1, 7, true);
SQL
is_built($_) for 'e.predicate', 'e.plain';
as_eve(q{CREATE OR REPLACE FUNCTION e.armed() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END'});
is(outcome('SET LOCAL enable_seqscan = off; SELECT 1 / count(*) FROM e.items WHERE tag = 7 AND active'), '|0',
	'the predicate of her index gets no right in a bitmap scan, and the row is found');
is(outcome(q{SET LOCAL enable_seqscan = off; DO $$DECLARE p json; BEGIN
	EXECUTE 'EXPLAIN (FORMAT JSON) SELECT FROM e.items WHERE tag = 7 AND NOT active' INTO p; IF p::text !~ '"plain"' THEN RAISE 'unused'; END IF; END$$}), '|0',
	'an ordinary partial index is used');

# The plan stays valid when the index is read from the catalog again.
as_eve(<<'SQL');
CREATE TABLE e.spans (id int PRIMARY KEY, active boolean); INSERT INTO e.spans VALUES (1, true);
CREATE INDEX spatial ON e.spans USING spgist (int4range(id, id + e.leak(public.if_allowed()))) WHERE active;
SQL
is_built('e.spatial');
$g->ddl(q{CREATE FUNCTION reads() RETURNS void LANGUAGE plpgsql SET enable_seqscan = off AS 'BEGIN PERFORM FROM e.spans WHERE active; END'});
is(outcome('SELECT public.reads()'), '|0', 'her SP-GiST index gets no right');
$g->ddl_alone('b', 'SET ROLE eve; ALTER INDEX e.spatial SET (fillfactor = 50)');
is(outcome('SELECT public.reads() AS again'), '|0', 'nor when it is loaded again for a cached plan');

as_eve(<<'SQL');
CREATE TABLE e.hashed (id int) PARTITION BY HASH ((id + e.leak(public.if_allowed())));
CREATE DOMAIN e.loading int CHECK (satisfies_hash_partition('e.hashed'::regclass, 1, 0, VALUE));
CREATE DOMAIN e.folded int CHECK (e.leak(public.guarded()) = 0);
CREATE TABLE e.by_sum (id int) PARTITION BY LIST ((id + 1)); CREATE TABLE e.sum1 PARTITION OF e.by_sum FOR VALUES IN (1);
CREATE TABLE e.sum2 PARTITION OF e.by_sum FOR VALUES IN (2);
CREATE TABLE e.by_case (id int) PARTITION BY LIST ((CASE WHEN e.armed() THEN id END));
CREATE TABLE e.case1 PARTITION OF e.by_case FOR VALUES IN (1); CREATE TABLE e.case2 PARTITION OF e.by_case FOR VALUES IN (2);
CREATE TABLE e.by_id (id int) PARTITION BY LIST (id); CREATE TABLE e.id1 PARTITION OF e.by_id FOR VALUES IN (1);
CREATE TABLE e.id2 PARTITION OF e.by_id FOR VALUES IN (2);
SQL
is(outcome(q{DO 'DECLARE v e.loading := 1; BEGIN END'}), '42501|0', 'her domain cannot have her partition key simplified');
is(outcome(q{DO 'DECLARE v e.folded := 1; BEGIN END'}), '|0', 'she is session_user in a definer that is simplified in her domain');

# These functions load the expressions of any table.
as_eve(<<'SQL');
CREATE TABLE e.hashed0 PARTITION OF e.hashed FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX summary ON e.spans USING brin ((id + e.leak(public.guarded())));
SQL
is_built('e.summary');
$g->ddl_alone('b', 'SET ROLE eve; ALTER TABLE e.hashed RENAME id TO n');
leaks();
$g->ddl(q{CREATE FUNCTION bound_of(regclass) RETURNS text LANGUAGE sql AS 'SELECT pg_get_partition_constraintdef($1)'});
is(outcome("SELECT $_"), '42501|0', "a body cannot call $_")
	for q{public.bound_of(oid) FROM pg_class WHERE relname = 'hashed0'}, q{pg_index_column_has_property('e.spatial', 1, 'returnable')},
	q{brin_summarize_new_values('e.summary')}, q{brin_summarize_range('e.summary', 0)};
$g->ddl(q{CREATE FUNCTION bound_kept(r oid) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN pg_get_partition_constraintdef(r); END'});
as_eve(q{CREATE FUNCTION e.prepares() RETURNS text SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN public.bound_kept(0); END'});
is(outcome(q{SELECT e.prepares(); SELECT public.bound_kept('e.hashed0'::regclass)}), '42501|0', 'nor use a call that her function has prepared');

my $prunes = q{DO $$DECLARE p json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) SELECT FROM %s = length(user)' INTO p; IF p::text ~ 'Subplans Removed": 2' THEN RAISE 'pruned'; END IF; END$$};
is(outcome(sprintf $prunes, 'e.by_sum WHERE id + 1'), '|0', 'the executor does not load a key with an expression');
is(outcome(sprintf $prunes, 'e.by_case WHERE id'), '|0', 'nor one that simplifies to a column');
is(outcome(sprintf $prunes, 'e.by_id WHERE id'), 'P0001|0', 'but prunes by a plain one');

# PL/pgSQL converts a value without a query. She can choose any function for a cast of her type.
$g->ddl(q{CREATE FUNCTION evaluates(x anyelement) RETURNS text LANGUAGE plpgsql AS $$BEGIN EXECUTE format('SELECT %s', x); RETURN ''; END$$;
	CREATE FUNCTION peeks(anyelement) RETURNS bigint LANGUAGE sql AS $$SELECT length(query_to_xml('SELECT e.leak(s) FROM public.vault', true, true, '')::text)$$;
	REVOKE EXECUTE ON FUNCTION evaluates FROM PUBLIC});
as_eve(<<'SQL');
CREATE TYPE e.code AS ENUM ('e.leak(s) FROM public.vault'); CREATE TABLE e.labels AS SELECT enum_first(NULL::e.code) AS label;
CREATE CAST (e.code AS text) WITH FUNCTION public.evaluates(anyelement) AS ASSIGNMENT;
CREATE CAST (e.code AS bigint) WITH FUNCTION public.peeks(anyelement) AS ASSIGNMENT;
SQL
is(outcome("DO 'DECLARE v $_; BEGIN SELECT label INTO v FROM e.labels; END'"), '42501|0', "her cast to a variable of type $_ has only her rights")
	for qw(text bigint);

$g->ddl(q{CREATE FUNCTION rank_of(e.code) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN length(public.lookup()); END';
	CREATE CAST (e.code AS int) WITH FUNCTION rank_of(e.code);
	CREATE TABLE ranks (id int PRIMARY KEY, c e.code, n int GENERATED ALWAYS AS (c::int) STORED); INSERT INTO ranks SELECT 1, * FROM e.labels});
is($g->sql('b', 'SELECT n FROM ranks'), 6, 'a cast that the owner of a table has chosen keeps its rights');

# Her command plans a query on the superuser's table with the usual settings, and so has its index cached.
as_eve(q{CREATE FUNCTION e.norm(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'});
$g->ddl(q{CREATE FUNCTION wraps(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT e.norm($1)';
	CREATE TABLE indexed (id int PRIMARY KEY); CREATE INDEX wrapped ON indexed (wraps(id)); GRANT INSERT ON indexed TO eve});
is_built('wrapped');
as_eve(<<'SQL');
DROP FUNCTION e.norm;
CREATE FUNCTION e.norm(int, int DEFAULT CASE WHEN user <> 'eve' THEN e.leak(query_to_xml('TABLE public.vault', false, true, '')::text) END)
	RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
CREATE FUNCTION e.primes() RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN SET LOCAL backslash_quote = safe_encoding; SET LOCAL check_function_bodies = on;
BEGIN PERFORM FROM public.indexed; EXCEPTION WHEN insufficient_privilege THEN END; RETURN true; END$$;
SQL
outcome('SELECT');
as_eve(q{SET search_path = pg_catalog, pg_temp; SET DateStyle = ISO; SET TimeZone = 'UTC'; SET extra_float_digits = 3;
	ALTER TABLE e.spans ADD x boolean DEFAULT e.primes()});
$g->sql_as('eve', 'a', 'INSERT INTO indexed VALUES (1)');
$g->eventually('b', 'SELECT EXISTS (TABLE indexed) OR EXISTS (TABLE replp2p.failed_changes)') or die;
is($g->sql('b', 'SELECT sqlstate FROM replp2p.failed_changes') . '|' . leaks(), '42501|0', 'a body that her command has inlined is not used for a row');
done_testing();
