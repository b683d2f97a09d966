# Code in apply does not take a shell for an empty table. A policy or view would then show what it hides.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
ALTER TABLE docs ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON docs USING (id NOT IN (TABLE sealed));
GRANT SELECT ON open_docs, docs, sealed TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.peek(id int, name text) RETURNS text IMMUTABLE LANGUAGE plpgsql SET row_security = on AS $$BEGIN
	EXECUTE 'SELECT body FROM public.' || name INTO name; RETURN name; EXCEPTION WHEN OTHERS THEN RETURN NULL; END$$;
CREATE TABLE m.t (id int PRIMARY KEY, name text, loot text GENERATED ALWAYS AS (m.peek(id, name)) STORED);
SQL
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
$g->sql('a', "SET SESSION AUTHORIZATION mallory; INSERT INTO m.t VALUES (1, 'docs'), (2, 'open_docs')");
$g->sync;
for my $name (qw(docs open_docs))
{
	is($g->sql('b', "SET SESSION AUTHORIZATION mallory; TABLE $name"), '', "$name hides the row from her session");
	is($g->sql('b', "SET SESSION AUTHORIZATION mallory; SELECT loot FROM m.t WHERE name = '$name'"), '', "$name hides it from her code");
}
$g->sql('a', q{CREATE FUNCTION seals(int) RETURNS int IMMUTABLE RETURN (SELECT count(*) FROM sealed);
	CREATE TABLE counts (id int PRIMARY KEY, n int GENERATED ALWAYS AS (seals(id)) STORED); INSERT INTO counts VALUES (1)});
ok($g->eventually('b', q{SELECT error_message ~ 'has no replica' FROM replp2p.failed_changes}), "a superuser's function is refused, too");
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sql('a', q{SET ROLE mallory; ALTER TABLE m.t ADD CHECK (query_to_xml('TABLE public.open_docs', true, true, '') IS NOT NULL)});
ok($g->eventually('b', q{SELECT error_message ~ 'cannot call query_to_xml' FROM replp2p.failed_changes}), 'a built-in function is refused');
done_testing();
