# Code in a join sees no row that a view hides by a table which is not copied yet, and passes no trigger.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text);
INSERT INTO docs SELECT i, CASE i WHEN 1 THEN 'secret' ELSE 'open' END FROM generate_series(1, 10000) i;
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.who = current_user; RETURN NEW; END';
CREATE UNLOGGED TABLE sessions (who text);
CREATE TRIGGER stamp BEFORE INSERT ON sessions FOR EACH ROW EXECUTE FUNCTION stamp();
GRANT SELECT ON open_docs TO mallory; GRANT INSERT ON sessions TO mallory;
SET ROLE mallory;
CREATE UNLOGGED TABLE m.loot (body text);
CREATE FUNCTION m.peek() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
	BEGIN INSERT INTO m.loot SELECT body FROM public.open_docs WHERE id = 1; EXCEPTION WHEN OTHERS THEN END;
	BEGIN INSERT INTO public.sessions VALUES ('boss'); EXCEPTION WHEN OTHERS THEN END;
	RETURN true; END$$;
CREATE FUNCTION m.at_last(id int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN id <> 3000 OR m.peek(); END';
CREATE TABLE m.t (id int PRIMARY KEY, b bool GENERATED ALWAYS AS (m.at_last(id)) STORED);
INSERT INTO m.t SELECT generate_series(1, 3000);
SQL
$g->add_cluster('b');
$g->join('b', 'a');
for my $node (qw(a b))
{
	is($g->sql($node, 'SET ROLE mallory; TABLE m.loot'), '', "$node: she has read no hidden row");
	is($g->sql($node, "SELECT count(*) FROM sessions WHERE who = 'boss'"), 0, "$node: she has passed no trigger");
}
done_testing();
