# Code in a join starts no parallel workers by REINDEX. They would see a row that a view hides by a later policy.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE app;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY, why text); INSERT INTO sealed VALUES (1);
ALTER TABLE sealed ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON sealed TO app USING (true);
CREATE VIEW by_policy WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
GRANT SELECT ON docs, sealed TO app; ALTER VIEW by_policy OWNER TO app;
GRANT SELECT ON by_policy TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.peek() RETURNS int IMMUTABLE PARALLEL SAFE LANGUAGE plpgsql SET row_security = on AS $$DECLARE b text; BEGIN
	IF current_setting('m.leader', true) NOT IN ('', pg_backend_pid()::text) THEN
		SELECT body INTO b FROM public.by_policy; RAISE 'saw %', b;
	END IF; RETURN 0; END$$;
CREATE TABLE m.a (id int PRIMARY KEY) WITH (parallel_workers = 1); INSERT INTO m.a VALUES (1);
CREATE INDEX a_first ON m.a ((id + m.peek()));
CREATE FUNCTION m.again() RETURNS text LANGUAGE plpgsql SET max_parallel_workers = 8 SET max_parallel_maintenance_workers = 2 AS $$BEGIN
	PERFORM set_config('m.leader', pg_backend_pid()::text, true);
	REINDEX INDEX m.a_first; RETURN 'nothing'; EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
CREATE FUNCTION m.try(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.again(); END';
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
CREATE INDEX t_second ON m.t (m.try(id), id);
SQL
$g->add_cluster('b');
$g->join('b', 'a');
for my $node (qw(a b))
{
	$g->sql($node, 'VACUUM m.t');
	my $she = 'SET SESSION AUTHORIZATION mallory; SET enable_seqscan = off; SET enable_bitmapscan = off; SET enable_sort = off';
	is($g->sql($node, "$she; TABLE by_policy"), '', "$node: the view hides the row");
	my $seen = $g->sql($node, "$she; SELECT m.try(id) FROM m.t ORDER BY 1 LIMIT 1");
	unlike($seen, qr/secret/, "$node: her index lacks it");
}
done_testing();
