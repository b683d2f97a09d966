# A join creates the schema as a superuser, and code of users runs before the schema is complete.
# No role gains a right by that, and privileges keep their grantors.
#
# mallory's code writes what it has achieved into the server log of the joining node.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
GRANT CREATE ON DATABASE postgres TO mallory;
CREATE EXTENSION hstore;

CREATE TABLE mail (id int PRIMARY KEY, login name, body text);
INSERT INTO mail VALUES (1, 'boss', 'secret'), (2, 'mallory', 'hers');
ALTER TABLE mail ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON mail USING (login = current_user);
GRANT SELECT ON mail TO mallory;

CREATE SCHEMA adm; GRANT USAGE ON SCHEMA adm TO PUBLIC;
CREATE DOMAIN adm.word AS text CHECK (VALUE ~ '^\w+$');
CREATE FUNCTION adm.revoked(adm.word) RETURNS int SECURITY DEFINER RETURN 1;
CREATE FUNCTION adm.granted(adm.word) RETURNS int SECURITY DEFINER RETURN 1;
REVOKE ALL ON FUNCTION adm.revoked, adm.granted, akeys, pg_trigger_depth FROM PUBLIC;
GRANT EXECUTE ON FUNCTION adm.granted TO mallory;
REVOKE SELECT ON pg_description FROM PUBLIC;

-- the results depend on a condition
CREATE FUNCTION is_word(t text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS
	$$ BEGIN RETURN t::adm.word IS NOT NULL; EXCEPTION WHEN check_violation THEN RETURN false; END $$;
CREATE TABLE texts (t text PRIMARY KEY, w bool GENERATED ALWAYS AS (is_word(t) = is_word('a')) STORED);
INSERT INTO texts VALUES ('one'), ('one more');
CREATE INDEX ON texts (t) WHERE NOT is_word(t);
CREATE MATERIALIZED VIEW words AS SELECT t FROM texts WHERE is_word(t);

CREATE ROLE viewer LOGIN;
CREATE DOMAIN small AS int; ALTER DOMAIN small OWNER TO viewer;
CREATE VIEW seen AS SELECT 1 n; ALTER VIEW seen OWNER TO viewer;

CREATE ROLE member LOGIN; CREATE ROLE readers ROLE member; CREATE ROLE other;
CREATE SCHEMA s; CREATE SCHEMA types; GRANT USAGE ON SCHEMA s, types TO member;
CREATE TABLE s.t (id int PRIMARY KEY); CREATE TYPE types.e AS ENUM ();
CREATE FUNCTION s.f(types.e) RETURNS int RETURN 1;
GRANT SELECT ON s.t TO readers WITH GRANT OPTION;
GRANT EXECUTE ON FUNCTION s.f TO readers WITH GRANT OPTION;

CREATE ROLE zoe LOGIN; CREATE ROLE bob LOGIN;
GRANT CONNECT ON DATABASE postgres TO other, bob;
GRANT CREATE ON DATABASE postgres TO zoe WITH GRANT OPTION;
SQL

# Run statements on a as a role.
sub prepare
{
	my ($role, $sql) = @_;
	my $output = $g->sql_as($role, 'a', $sql);
	die $output if $output =~ /ERROR|WARNING/;
}

# Conditions of domains, in each place where a constant can be.
prepare('mallory', <<'SQL');
CREATE FUNCTION m.say(what text) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'said <%>', what; RETURN true; END $$;
CREATE DOMAIN m.d AS int CHECK (current_user = 'mallory' OR m.say('condition as ' || current_user));
CREATE DOMAIN m.outer AS int CHECK (VALUE <> ALL ('{0}'::m.d[]::int[]));
CREATE TYPE m.row AS (x m.d);
CREATE DOMAIN m.nested AS int CHECK ((populate_record(NULL::m.row, hstore('x', VALUE::text))).x = VALUE);
CREATE DOMAIN m.looped AS int;
CREATE FUNCTION m.lowest() RETURNS m.looped LANGUAGE plpgsql AS 'BEGIN RETURN 0; END';
ALTER DOMAIN m.looped ADD CHECK (CASE WHEN VALUE = 0 THEN true ELSE VALUE::m.d > m.lowest() END);
CREATE DOMAIN m.late AS int;
ALTER DOMAIN m.late ADD CHECK (VALUE::m.d > 0) NOT VALID;
CREATE DOMAIN m.always AS int CHECK (true);
CREATE VIEW m.v AS SELECT '{1}'::m.d[] a, '{1}'::m.outer[] b, '{1}'::m.nested[] c, '{1}'::m.looped[] d;
CREATE TABLE m.places (id int PRIMARY KEY, l m.looped, list m.d[] DEFAULT '{1}',
	folded int GENERATED ALWAYS AS (id + (populate_record(NULL::m.row, 'x=>1'::hstore)).x) STORED,
	EXCLUDE (id WITH =) WHERE (list <> '{2}'));
INSERT INTO m.places VALUES (1, 1);
CREATE INDEX ON m.places (id) WHERE list <> '{3}';
CREATE POLICY p ON m.places USING (cardinality('{1}'::m.late[]) = cardinality('{1}'::m.looped[]));
CREATE TABLE m.parts (id m.d) PARTITION BY LIST (id);
CREATE TABLE m.part PARTITION OF m.parts FOR VALUES IN (1);
CREATE TABLE m.keyed (id int) PARTITION BY LIST ((id + (populate_record(NULL::m.row, 'x=>1'::hstore)).x));
CREATE TABLE m.keyed_part PARTITION OF m.keyed (PRIMARY KEY (id)) FOR VALUES IN (2);
INSERT INTO m.keyed VALUES (1);
CREATE INDEX ON m.parts (((id + 1)::m.d));
SQL
prepare('viewer', <<'SQL');
ALTER DOMAIN small ADD CHECK (random() >= 0);
ALTER VIEW seen ALTER n SET DEFAULT cardinality('{1}'::small[]);
SQL

# Functions that the server calls for a generated column, and for an index.
prepare('mallory', <<'SQL');
CREATE FUNCTION m.try(VARIADIC queries text[]) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
DECLARE query text; result text;
BEGIN
	FOREACH query IN ARRAY queries LOOP
		BEGIN
			EXECUTE 'SELECT ' || query INTO result;
			PERFORM m.say(query || ' = ' || result);
		EXCEPTION WHEN OTHERS THEN NULL;
		END;
	END LOOP;
	RETURN 1;
END $$;
CREATE TABLE m.early (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id + m.try(
	$$adm.revoked('a')$$, $$adm.granted('a')$$, $$adm.granted('no word')$$, $$public.akeys('a=>b')$$,
	'pg_trigger_depth()', 'count(*) FROM pg_description')) STORED, list m.d[] DEFAULT '{1}');
CREATE TABLE m.indexed (id int PRIMARY KEY);
INSERT INTO m.indexed VALUES (1);
CREATE INDEX ON m.indexed (m.try('body FROM public.mail WHERE id = ' || id));
SQL

# The join creates a later version of citext.
prepare('mallory', <<'SQL');
CREATE EXTENSION citext SCHEMA m VERSION '1.4';
SELECT set_config('search_path', 'public;ALTER/**/ROLE/**/mallory/**/SUPERUSER', false);
CREATE FUNCTION m.hidden() RETURNS int RETURN 1;
SQL

# The script of this extension runs as her, so its objects are hers.
my $plain = qx{pg_config --sharedir} =~ s/\n//r . '/extension/plain';
unlink glob("$plain*");
append_to_file("$plain.control", "default_version = '1'\nsuperuser = false\n");
append_to_file("$plain--1.sql", <<'SQL');
CREATE FUNCTION definer() RETURNS name SECURITY DEFINER RETURN current_user;
CREATE TABLE plain (id serial PRIMARY KEY); CREATE VIEW plain_view AS TABLE plain;
CREATE TYPE plain_pair AS (a int); CREATE DOMAIN plain_int AS int; CREATE TYPE plain_range AS RANGE (subtype = int);
SQL
prepare('mallory', 'CREATE EXTENSION plain SCHEMA m');

my $add = 'ALTER EXTENSION citext ADD FUNCTION m.hidden()';
like($g->sql_as('mallory', 'a', $add), qr/42501: only a superuser/, 'she cannot hide an object from a join');
$g->sql('a', <<'SQL');
SELECT set_config('search_path', 'Public,"it''s",$user,a;b', false);
ALTER FUNCTION public.hstore(text, text) SET search_path FROM CURRENT;
SQL

$g->sql('a', 'SET ROLE member; GRANT SELECT ON s.t TO other; GRANT EXECUTE ON FUNCTION s.f TO other');
$g->sql('a', 'SET ROLE zoe; GRANT CREATE ON DATABASE postgres TO bob WITH GRANT OPTION');
prepare('bob', 'GRANT CREATE ON DATABASE postgres TO other, PUBLIC');

$g->add_cluster('b');
$g->join('b', 'a');

my %said = map { $_ => 1 } slurp_file($g->node('b')->logfile) =~ /LOG:.* said <(.*)>/g;
sub said { my ($pattern) = @_; return join '; ', grep { /$pattern/ } sort keys %said }

# Check that a query has the same result on both nodes.
sub same { my ($query, $name) = @_; return is($g->sql('b', $query), $g->sql('a', $query), $name) }

is(said('^condition'), '', 'no condition of a domain is evaluated as a superuser');
same(q{SELECT conname, convalidated, pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid >= 16384 ORDER BY 1},
	'the conditions are intact afterwards');
is($g->sql('b', 'SET enable_seqscan = off; SELECT t FROM texts WHERE NOT is_word(t)'), 'one more',
	'they are in force while an index is built');
is($g->sql('b', 'TABLE words'), 'one', 'and while a materialized view is filled');
is(said('no word'), '', 'and in a function of an ordinary role');

is(said('revoked'), '', 'that function cannot call a revoked function');
is(said('akeys|pg_'), '', 'nor use revoked objects of extensions and of the server');
is(said('granted'), q{adm.granted('a') = 1}, 'it can call a function that was granted');
is(said('secret'), '', 'it reads no rows that a policy hides');
is($g->sql_as('mallory', 'b', 'SELECT body FROM mail') =~ s/\s+//gr, 'hers', 'the policy works afterwards');

is($g->sql('b', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'mallory'}), 'f', 'a search_path is not executed');
is($g->sql('b', q{SELECT proconfig[1] FROM pg_proc WHERE oid = 'hstore(text, text)'::regprocedure}),
	q{search_path=public, "it's", "$user", "a;b"}, 'the search_path that a superuser has chosen arrives');

same(<<'SQL', 'she owns the objects of her extension, also a SECURITY DEFINER function');
SELECT m.definer(), ARRAY(SELECT relowner::regrole FROM pg_class WHERE relname ~ '^plain' ORDER BY relname),
	ARRAY(SELECT typowner::regrole FROM pg_type WHERE typname ~ '^plain_(pair|int|range)' ORDER BY typname)
SQL

same(<<'SQL', 'a grantor needs no right to use the schema, and gets none');
SELECT relacl, proacl, has_schema_privilege('readers', 's', 'USAGE'), has_schema_privilege('readers', 'types', 'USAGE')
FROM pg_class, pg_proc p WHERE pg_class.oid = 's.t'::regclass AND p.oid = 's.f'::regproc
SQL

my $creators = <<'SQL';
SELECT grantor::regrole::text, grantee::regrole::text, is_grantable FROM pg_database, aclexplode(datacl)
WHERE datname = current_database() AND privilege_type = 'CREATE' ORDER BY 1, 2
SQL
same($creators, 'privileges on the database keep their grantors');

# The two nodes have different versions of citext, which is no difference for pg_dump.
$g->sql('b', 'SELECT replp2p.leave_group()');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.stat_members') or die;
prepare('bob', 'REVOKE CREATE ON DATABASE postgres FROM other, PUBLIC');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('b', "SELECT replp2p.join_group('b', '" . $g->dsn_of('b') . "', '$invite', copy => 'differences')");
$g->ready('b');
same($creators, 'a node that joins again loses those that their grantors have revoked');

$g->stop;
done_testing();
