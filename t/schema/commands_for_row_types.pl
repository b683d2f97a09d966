# Commands of ordinary roles that name something unusual do not fail on other nodes.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)]);
$g->ddl('CREATE ROLE eve LOGIN; CREATE SCHEMA AUTHORIZATION eve; CREATE TABLE t (id int PRIMARY KEY)');

foreach my $command (
	'GRANT USAGE ON TYPE x TO pg_monitor',
	q{COMMENT ON TYPE x IS 'row'},
	q{COMMENT ON TYPE x[] IS 'array'},
	q{CREATE DOMAIN pg_temp.d AS int; COMMENT ON TYPE d[] IS 'array'},
	q{CREATE DOMAIN pg_temp.d AS int CONSTRAINT c CHECK (true); COMMENT ON CONSTRAINT c ON DOMAIN d IS 'check'},
	'CREATE INDEX i ON x ((1)); ALTER INDEX i DEPENDS ON EXTENSION plpgsql',
	'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1; ALTER FUNCTION pg_temp.f DEPENDS ON EXTENSION plpgsql',
	q{CREATE VIEW v AS SELECT 'pg_temp.x' AS pg_temp /* pg_temp.x */},
	'ALTER ROLE eve SET work_mem = 5000; ALTER ROLE eve RESET session_authorization',
	'CREATE FUNCTION f() RETURNS int SET work_mem = 5000 RETURN 1; ALTER FUNCTION f SET session_authorization TO DEFAULT')
{
	unlike($g->sql_as('eve', 'a', "CREATE TEMP TABLE x (); $command"), qr/ERROR/, "accepted: $command");
	$g->sync;
	is($g->sql('b', 'DELETE FROM replp2p.schema_states RETURNING error_message'), '', 'nothing fails');
}

# These commands create both a temporary and a permanent object.
my $operator = 'function = int4eq, leftarg = int, rightarg = int, negator =';
like($g->sql_as('eve', 'a', "CREATE TEMP TABLE x (); $_"), qr/cannot replicate/, "refused: $_") foreach (
	"CREATE OPERATOR pg_temp.<<< ($operator OPERATOR(eve.>>>))",
	"SET search_path = pg_temp; CREATE OPERATOR eve.<<< ($operator >>>)",
	'SET search_path = pg_temp; CREATE TYPE eve.r AS RANGE (subtype = int, multirange_type_name = m)');

$g->ddl(q{COMMENT ON TYPE t[] IS 'sent'});
is($g->sql('b', q{SELECT obj_description('t[]'::regtype)}), 'sent', 'the types of a replicated table exist everywhere');
done_testing();
