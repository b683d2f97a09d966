# A role gains nothing by the OID of another session's temporary table.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
CREATE DOMAIN m.d AS int; CREATE TABLE m.t (id int PRIMARY KEY, x m.d); INSERT INTO m.t VALUES (1);
CREATE FUNCTION m.touch() RETURNS bool LANGUAGE plpgsql AS $$BEGIN PERFORM currval(oid) FROM pg_class WHERE relname = 'x'; RETURN true; END$$;
CREATE FUNCTION m.lock() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
	IF EXISTS (SELECT FROM pg_class WHERE relname = 'v') THEN LOCK pg_settings IN SHARE MODE; RAISE feature_not_supported; END IF;
	RETURN true; END$$;
SQL
my $victim = $g->node('b')->background_psql('postgres');
my $oid = $victim->query_safe("CREATE TEMP TABLE x (); CREATE TEMP VIEW v AS TABLE pg_settings; SELECT 'x'::regclass::oid");
my $default = "ALTER DOMAIN m.d SET DEFAULT '$oid'::regclass::int";

like($g->sql_as('mallory', 'b', $_), qr/names temporary objects/, $_)
  foreach $default, "CREATE TEMP TABLE y (); CREATE FUNCTION m.f(y, m.t, regclass DEFAULT '$oid') RETURNS int RETURN 1";

foreach my $function ('touch', 'lock')
{
	$g->sql('a', "SET ROLE mallory; ALTER TABLE m.t ADD CONSTRAINT $function CHECK (m.$function())");
	ok($g->eventually('b', 'SELECT attempts >= 3 FROM replp2p.failed_changes'), "$function: a lock by her code gets nothing dropped");
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->sync;
}

$g->sql('a', "SET ROLE mallory; $default");
ok($g->eventually('b', q{SELECT error_message ~ 'names temporary objects' FROM replp2p.failed_changes}), 'a receiver refuses the constant, too');
$victim->quit;
$g->sync;
is($g->sql('b', 'SELECT id, x FROM m.t'), '1|', 'the column outlives the session');

my $hers = $g->node('b')->background_psql('postgres');
$hers->query_safe('SET client_min_messages = warning; SET ROLE mallory; CREATE TEMP TABLE y (); CREATE FUNCTION m.f(y) RETURNS int RETURN 1');
$hers->query_safe('CREATE FUNCTION m.g() RETURNS int RETURN m.f(NULL)');
like($g->sql_as('mallory', 'b', 'ALTER DOMAIN m.d SET DEFAULT m.g()'), qr/names temporary objects/, 'an indirect dependency is refused');
$g->sql('a', 'REASSIGN OWNED BY mallory TO CURRENT_USER');
ok($g->eventually('b', q{SELECT nspowner <> 'mallory'::regrole FROM pg_namespace WHERE nspname = 'm'}), 'her own session stops no REASSIGN OWNED');
$hers->quit;
done_testing();
