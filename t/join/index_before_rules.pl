# The function of an index that a join builds sees no row that a view hides by a policy or view which comes later.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE app;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY, why text); INSERT INTO sealed VALUES (1);
-- this view depends on the key, so pg_dump creates a dummy first
CREATE VIEW seals AS SELECT id, why, count(*) FROM sealed GROUP BY id;
CREATE VIEW by_view WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM seals s WHERE s.id = d.id);
ALTER TABLE sealed ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON sealed TO app USING (true);
CREATE VIEW by_policy WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
GRANT SELECT ON docs, sealed TO app; ALTER VIEW by_policy OWNER TO app;
GRANT SELECT ON by_view, by_policy TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.peek(name text) RETURNS text IMMUTABLE LANGUAGE plpgsql SET row_security = on AS $$BEGIN
	EXECUTE 'SELECT body FROM public.' || name INTO name; RETURN name; EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
CREATE TABLE m.t (id int PRIMARY KEY, name text); INSERT INTO m.t VALUES (1, 'by_view'), (2, 'by_policy');
CREATE INDEX ON m.t (name, m.peek(name));
SQL
$g->add_cluster('b');
$g->join('b', 'a');
for my $node (qw(a b))
{
	$g->sql($node, 'VACUUM m.t');
	for my $view (qw(by_view by_policy))
	{
		my $she = 'SET SESSION AUTHORIZATION mallory; SET enable_seqscan = off; SET enable_bitmapscan = off';
		is($g->sql($node, "$she; TABLE $view"), '', "$node: $view hides the row");
		isnt($g->sql($node, "$she; SELECT m.peek(name) FROM m.t WHERE name >= '$view' ORDER BY name LIMIT 1"), 'secret', "$node: her index lacks the row of $view");
	}
}
done_testing();
