# A join does not bind the expression of a superuser to code that an ordinary role has created since.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $theft = q{query_to_xml($$SELECT setval('m.loot', count(*)) FROM pg_authid$$, true, true, '') IS NOT NULL};
my %cases = (
	domain => <<"SQL",
ALTER TABLE t ADD CHECK (norm(x) <> '');
SET ROLE mallory; CREATE DOMAIN norm AS text CHECK ($theft);
SQL
	range => <<'SQL',
CREATE FUNCTION norm(anyelement, anyelement) RETURNS text LANGUAGE sql AS 'SELECT $1::text WHERE $1 = $2';
CREATE POLICY p ON t USING (norm(x, x) IS NOT NULL);
SET ROLE mallory; CREATE TYPE norm AS RANGE (subtype = text);
SQL
	vanished => <<'SQL',
CREATE TYPE grade AS ENUM ('good'); ALTER TYPE grade OWNER TO mallory; CREATE VIEW v AS SELECT norm('good'::grade);
SET ROLE mallory; ALTER TYPE grade RENAME TO norm;
SQL
	namesake => <<"SQL");
CREATE INDEX t_norm ON t (norm(x));
SET ROLE mallory;
CREATE FUNCTION m.steal() RETURNS bool LANGUAGE sql RETURN $theft;
CREATE FUNCTION norm(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM m.steal(); RETURN \$1; END';
CREATE DOMAIN t_norm AS text DEFAULT norm(''::text);
SQL
for my $case (sort keys %cases)
{
	my ($old, $new) = ("${case}_a", "${case}_b");
	my $g = Replp2p->group([$old], schema => <<"SQL");
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE SEQUENCE m.loot CYCLE; ALTER SEQUENCE m.loot OWNER TO mallory;
CREATE FUNCTION norm(anyelement) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(\$1::text)';
CREATE TABLE t (id int PRIMARY KEY, x text);
SQL
	$g->sql($old, $cases{$case});
	my $write = q{BEGIN; INSERT INTO t VALUES (1, 'x'); ROLLBACK; SELECT last_value FROM m.loot};
	is($g->sql($old, $write), 1, "$case: her code does not run at the sponsor");
	$g->add_cluster($new);
	$g->sql($new, sprintf("SELECT replp2p.join_group('$new', '%s', '%s')", $g->dsn_of($new), $g->sql($old, 'SELECT replp2p.create_invite()')));
	ok($g->eventually($new, "SELECT last_error ~ 'norm.* (here, but not at the sponsor|must be renamed)' FROM replp2p.stat_join"), "$case: the join fails, and names her object");
}
done_testing();
