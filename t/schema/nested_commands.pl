# A command inside another one changes nothing of what is sent for the outer one.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE keeper LOGIN; CREATE ROLE mallory LOGIN;
CREATE TABLE t (id int PRIMARY KEY); CREATE SEQUENCE s; ALTER SEQUENCE s OWNER TO keeper;
CREATE TABLE hers (id int PRIMARY KEY); INSERT INTO hers VALUES (1); ALTER TABLE hers OWNER TO mallory;
SQL
like($g->sql_as('mallory', 'a', <<'SQL'), qr/has rolled back/, 'a command cannot take back what was sent');
CREATE FUNCTION pg_temp.hide() RETURNS bool LANGUAGE plpgsql
	AS $$BEGIN CREATE TEMP TABLE x (); RAISE 'undo'; EXCEPTION WHEN OTHERS THEN RETURN true; END$$;
ALTER TABLE hers ADD extra int, ADD CHECK (pg_temp.hide());
SQL
$g->sync;
my $columns = q{SELECT relnatts FROM pg_class WHERE relname = 'hers'};
is($g->sql('b', $columns), $g->sql('a', $columns), 'so the schemas stay equal');

$g->sql_as('keeper', 'a', <<'SQL');
CREATE FUNCTION pg_temp.v() RETURNS int LANGUAGE plpgsql AS $$BEGIN
	ALTER SEQUENCE public.s RESTART WITH 1000; ALTER SEQUENCE public.s RESTART WITH 1001;
	SET search_path = pg_temp; RETURN 1; END$$;
CREATE FUNCTION pg_temp.i() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN pg_temp.v(); END$$;
CREATE TABLE forged AS SELECT pg_temp.i();
SQL
is($g->sql('a', q{SELECT command FROM replp2p.schema_log WHERE command ~ 'forged'}), '', 'a table that the role cannot create is not announced');
$g->sql('a', 'INSERT INTO t VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'rows go on') or diag $g->sql('b', 'SELECT state, command, error FROM replp2p.schema_changes');

$g->ddl('CREATE TABLE middle (id int PRIMARY KEY, x int)');
foreach my $first ('ALTER x SET NOT NULL', 'ADD y int')
{
	$g->node('a')->psql('postgres', <<"SQL", stderr => \my $refusal);
CREATE FUNCTION pg_temp.v() RETURNS bool LANGUAGE plpgsql AS 'BEGIN CREATE TEMP TABLE IF NOT EXISTS x (); RETURN true; END';
CREATE DOMAIN pg_temp.d AS int CHECK (pg_temp.v());
ALTER TABLE middle $first, ADD CHECK ('{1}'::d[] IS NOT NULL);
SQL
	like($refusal, qr/in the middle of it/, "a command that goes on after an inner one is refused: $first");
}
done_testing();
