# Code in a join sees no row that a view hides by a table which is not copied yet: neither in a parallel
# worker, nor if row security is what keeps its role from the table. Generated columns keep what it has seen.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text);
INSERT INTO docs SELECT i, CASE i WHEN 1 THEN 'secret' ELSE 'open' END FROM generate_series(1, 10000) i;
CREATE TABLE notes (id int PRIMARY KEY, body text); INSERT INTO notes TABLE docs;
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE TABLE banned (id int PRIMARY KEY); INSERT INTO banned VALUES (1);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
CREATE VIEW open_notes WITH (security_barrier) AS SELECT * FROM notes d WHERE NOT EXISTS (SELECT FROM banned s WHERE s.id = d.id);
ALTER TABLE notes ENABLE ROW LEVEL SECURITY; ALTER TABLE banned ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON open_docs, open_notes, notes, banned TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.doc() RETURNS text PARALLEL SAFE LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT body FROM public.open_docs WHERE id = 1); END$$;
CREATE FUNCTION m.try(id int, q text, parallel text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	IF id <> 3000 THEN RETURN NULL; END IF;
	PERFORM set_config(name, parallel, true), set_config('max_parallel_workers', '8', true),
		set_config('max_parallel_workers_per_gather', '2', true), set_config('row_security', 'on', true)
	FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
	EXECUTE q INTO q; RETURN q;
	EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
CREATE TABLE m.t (id int PRIMARY KEY,
	plain text GENERATED ALWAYS AS (m.try(id, 'SELECT m.doc()', 'off')) STORED,
	parallel text GENERATED ALWAYS AS (m.try(id, 'SELECT m.doc()', 'on')) STORED,
	policy text GENERATED ALWAYS AS (m.try(id, 'SELECT body FROM public.open_notes WHERE id = 1', 'off')) STORED);
INSERT INTO m.t SELECT generate_series(1, 3000);
SQL
$g->add_cluster('b');
$g->set('b', 'replp2p.join_workers', 1);    # the largest table comes first
$g->join('b', 'a');
for my $node (qw(a b))
{
	isnt($g->sql($node, "SET ROLE mallory; SELECT $_ FROM m.t WHERE id = 3000"), 'secret', "$node: $_") for qw(plain parallel policy);
}
done_testing();
