# Code in a join reads no catalog by a view that hides its rows by a view which comes later.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE boss LOGIN PASSWORD 'x';
CREATE TABLE staff (name name PRIMARY KEY, why text); INSERT INTO staff VALUES ('boss');
-- this view depends on the key, so pg_dump creates a dummy first
CREATE VIEW admins AS SELECT name, why, count(*) FROM staff GROUP BY name;
CREATE VIEW logins WITH (security_barrier) AS SELECT rolname, rolpassword FROM pg_authid WHERE NOT EXISTS (SELECT FROM admins WHERE name = rolname);
GRANT SELECT ON logins, admins TO mallory, boss;    -- a join copies only the roles that it needs
SET ROLE mallory;
CREATE FUNCTION m.try(id int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	RETURN (SELECT left(rolpassword, 20) FROM public.logins WHERE rolname = 'boss'); EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
CREATE INDEX ON m.t (m.try(id), id);
SQL
$g->add_cluster('b');
$g->join('b', 'a');
for my $node (qw(a b))
{
	$g->sql($node, 'VACUUM m.t');
	my $she = 'SET SESSION AUTHORIZATION mallory; SET enable_seqscan = off; SET enable_bitmapscan = off; SET enable_sort = off';
	is($g->sql($node, "$she; SELECT m.try(1)"), '', "$node: the view hides the row");
	unlike($g->sql($node, "$she; SELECT m.try(id) FROM m.t ORDER BY 1 LIMIT 1"), qr/SCRAM/, "$node: her index lacks it");
}
done_testing();
