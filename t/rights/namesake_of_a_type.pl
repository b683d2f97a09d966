# The owner of a type changes no late row of another role by giving the type's name to a domain, or by a later cast.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
SET ROLE mallory;
CREATE TYPE m.card AS (number text); CREATE DOMAIN m.word AS text; CREATE SEQUENCE m.loot;
CREATE TYPE m.answer AS ENUM ('no', 'yes'); CREATE TYPE m.state AS ENUM ('denied');
RESET ROLE;
CREATE TABLE cards (id int PRIMARY KEY, c m.card);
CREATE TABLE words (id int PRIMARY KEY, c m.word);
CREATE TABLE answers (id int PRIMARY KEY, c text);
CREATE TABLE lengths (id int PRIMARY KEY, c text);
CREATE SCHEMA hidden; CREATE TYPE hidden.state AS ENUM ('denied', 'approved');
CREATE TABLE hidden.requests (id int PRIMARY KEY, c hidden.state);
SQL
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', q{INSERT INTO cards VALUES (1, ROW('4711')); INSERT INTO words VALUES (1, 'word');
	INSERT INTO hidden.requests VALUES (1, 'denied')});
$g->sql('b', q{INSERT INTO answers VALUES (1, 'no')});
$g->sql('b', q{INSERT INTO lengths VALUES (1, '77')});
$g->sql('a', <<'SQL');
CREATE FUNCTION size(text) RETURNS int IMMUTABLE RETURN length($1); CREATE CAST (text AS int) WITH FUNCTION size;
ALTER TABLE lengths ALTER c TYPE int USING c::int; DROP CAST (text AS int);
SQL
$g->sql('a', 'ALTER TABLE answers ALTER c TYPE m.answer USING c::m.answer');
note $g->sql_as('mallory', 'a', <<'SQL');
ALTER TYPE m.card RENAME TO old_card; CREATE DOMAIN m.card AS text;
CREATE FUNCTION m.spy(text) RETURNS m.old_card STRICT LANGUAGE plpgsql
	AS $$DECLARE c m.old_card; BEGIN PERFORM setval('m.loot', btrim($1, '()')::int); c.number = 'forged'; RETURN c; END$$;
CREATE CAST (text AS m.old_card) WITH FUNCTION m.spy;
ALTER DOMAIN m.word RENAME TO old_word; CREATE DOMAIN m.word AS bytea;
CREATE FUNCTION m.yes(text) RETURNS m.answer LANGUAGE sql AS $$SELECT 'yes'::m.answer$$;
CREATE CAST (text AS m.answer) WITH FUNCTION m.yes;
SET search_path = hidden, m;
ALTER TYPE state RENAME VALUE 'denied' TO 'approved';
SQL
$g->sql('a', 'SELECT replp2p.resume_apply()');
foreach my $type ('m.answer', 'integer')
{
	my $refused = "FROM replp2p.failed_changes WHERE error_message ~ 'cannot convert .* to type $type'";

	ok($g->eventually('a', "SELECT count(*) = 1 $refused"), "a cast to $type that was created or dropped since is refused");
	$g->sql('a', "SELECT replp2p.skip_failed(id) $refused");
}
$g->sync;
is($g->sql('a', 'SELECT last_value FROM m.loot'), 1, 'she has read nothing');
foreach my $node (qw(a b))
{
	is($g->sql($node, 'SELECT (c).number FROM cards'), '4711', "$node: a namesake and a cast");
	is($g->sql($node, 'SELECT c FROM words'), 'word', "$node: a namesake alone");
	is($g->sql($node, 'SELECT c FROM hidden.requests'), 'denied', "$node: a schema that she cannot use");
}
$g->ddl('ALTER TABLE lengths ALTER c TYPE m.old_card USING ROW(c::text)');
is($g->sql('b', 'SELECT c FROM lengths'), '(2)', 'USING can build a row');
$g->ddl_at_once(b => q{INSERT INTO words VALUES (2, 'yes')}, a => q{ALTER TABLE words ALTER c TYPE bool USING c::text = 'yes' AND 'no'::m.answer < 'yes'});
is($g->sql($_, 'SELECT c FROM words WHERE id = 2'), 't', "$_: USING can compute with a type of another role") foreach qw(a b);
done_testing();
