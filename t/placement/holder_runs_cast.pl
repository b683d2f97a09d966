# A holder runs no code of a reader. jsonb_object_agg() is marked IMMUTABLE, but calls the cast of an enum to json.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE alice; CREATE SCHEMA m AUTHORIZATION mallory; GRANT USAGE ON SCHEMA m TO PUBLIC;
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); GRANT SELECT ON t TO mallory;
CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1); ALTER TABLE u OWNER TO alice; GRANT SELECT ON u TO mallory;
CREATE TABLE secret (s text PRIMARY KEY); INSERT INTO secret VALUES ('the loot'); ALTER TABLE secret OWNER TO alice;
CREATE FUNCTION report(anyelement) RETURNS json LANGUAGE sql AS 'SELECT to_json(s) FROM public.secret';
CREATE TYPE mood AS ENUM ('x');
CREATE FUNCTION label(mood) RETURNS json LANGUAGE sql AS 'SELECT to_json(s) FROM public.secret';
CREATE CAST (mood AS json) WITH FUNCTION label;
SET ROLE mallory;
CREATE TYPE m.lent AS ENUM ('x'); CREATE CAST (m.lent AS json) WITH FUNCTION report;
CREATE TABLE m.own (id int PRIMARY KEY); INSERT INTO m.own VALUES (1);
CREATE TYPE m.e AS ENUM ('who', 'steal');
CREATE FUNCTION m.f(m.e) RETURNS json LANGUAGE plpgsql AS $$BEGIN
	IF $1 = 'who' THEN RETURN to_json(concat_ws(' ', current_setting('port'), current_user, session_user)); END IF;
	RETURN to_json(s) FROM public.secret; END$$;
CREATE CAST (m.e AS json) WITH FUNCTION m.f;
SQL
$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{b}')") for qw(t u m.own);
$g->eventually('a', 'SELECT count(*) = 3 FROM replp2p.aside_tables WHERE emptied') or die;
my $node = $g->node('a');
my $port = $node->port;
foreach my $table (qw(t u m.own))
{
	my ($who, $loot) = map {
		join ' ', $node->psql('postgres', "SELECT jsonb_object_agg(id, '$_'::m.e) FROM $table", extra_params => [ '-U', 'mallory' ])
	} qw(who steal);
	like($who, qr/$port mallory mallory/, "$table: her cast runs in her session");
	like($loot, qr/permission denied for table secret/, "$table: it reads no secret");
}

# These functions of a superuser have the rights of their caller.
like(join(' ', $node->psql('postgres', "SELECT $_ FROM t", extra_params => [ '-U', 'mallory' ])), qr/^3 .*ERROR/, "$_ is denied")
  for "json_object_agg(id, 'x'::mood)", "jsonb_object_agg(id, 'x'::mood)", "jsonb_object_agg(id, 'x'::m.lent)";

# No other immutable function of this server turns a value of any type into JSON or XML, which uses casts.
is($g->sql('a', <<'SQL'), '', 'there is no other such function');
SELECT p.proname FROM pg_proc p LEFT JOIN pg_aggregate a ON aggfnoid = p.oid JOIN pg_proc called ON called.oid = coalesce(aggtransfn, p.oid)
WHERE p.oid < 10000 AND called.provolatile = 'i' AND p.prorettype = ANY ('{json,jsonb,xml}'::regtype[])
	AND oidvectortypes(p.proargtypes) ~ 'any|record'
SQL
done_testing();
