# A temporary type cannot change what the function of an index computes.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE DOMAIN address AS text;
CREATE FUNCTION norm(v text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(v::text)';
CREATE FUNCTION trimmed(v text) RETURNS text IMMUTABLE LANGUAGE sql SET search_path = public, pg_temp AS 'SELECT trim(v::address)';
CREATE TABLE users (id int PRIMARY KEY, mail text); CREATE UNIQUE INDEX ON users (trimmed(norm(mail)));
INSERT INTO users VALUES (1, 'admin@example.com'); GRANT INSERT ON users TO eve;
SQL

# With a shorter type, her row would not be a duplicate on her own node.
my $insert = q{INSERT INTO public.users VALUES (2, 'ADMIN@example.com')};

like($g->sql_as('eve', 'a', $_->[0]), qr/cannot have the name of built-in type "text"/, $_->[1])
  for [ "CREATE DOMAIN pg_temp.text AS varchar(2); $insert", 'a domain cannot hide a built-in type' ],
  [ "CREATE DOMAIN pg_temp.x AS varchar(2); ALTER DOMAIN pg_temp.x RENAME TO text; $insert", 'nor by RENAME' ],
  [ 'CREATE TYPE pg_temp.text AS ENUM ()', 'nor can an enum' ],
  [ <<"SQL", 'nor a domain that is renamed before its command ends' ];
CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS \$\$BEGIN $insert; ALTER DOMAIN pg_temp.text RENAME TO y; RETURN true; END\$\$;
CREATE DOMAIN pg_temp.hook AS int CHECK (pg_temp.f());
CREATE DOMAIN pg_temp.text AS varchar(2) CHECK ('{1}'::pg_temp.hook[] IS NOT NULL);
SQL
like($g->sql_as('eve', 'a', "CREATE DOMAIN pg_temp.address AS varchar(2); $insert"), qr/duplicate key/,
	'a search_path that ends with pg_temp protects other types');
like($g->sql_as('eve', 'a', "CREATE TEMP TABLE text (v varchar(2)); $insert"), qr/function lower\(text\) does not exist/,
	'a table can have such a name, and her row then fails as on a single server');
is($g->sql_as('eve', 'a', q{CREATE TEMP TABLE users AS SELECT 3 AS id, 'eve@example.com'; INSERT INTO public.users TABLE users}), "\n",
	'a temporary table can have the name of a permanent one');
$g->sync;
$g->same('users');
done_testing();
