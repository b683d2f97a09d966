# A role without tables sends no command on which that of an owner could depend, or for which it would wait.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);

$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE app; CREATE TYPE e AS ENUM (); CREATE SCHEMA s; CREATE TABLE t (id int PRIMARY KEY);
CREATE VIEW hers AS SELECT 1; ALTER VIEW hers OWNER TO eve; CREATE VIEW v AS SELECT 1;
CREATE FUNCTION f() RETURNS int IMMUTABLE RETURN 1; ALTER FUNCTION f OWNER TO eve;
CREATE MATERIALIZED VIEW m AS SELECT 1; ALTER MATERIALIZED VIEW m OWNER TO eve;
GRANT USAGE ON TYPE e TO eve WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO eve WITH GRANT OPTION;
GRANT SELECT, REFERENCES ON t, v TO eve WITH GRANT OPTION;
SET replp2p.replicate_roles = off; CREATE ROLE only_here;
SQL

like($g->sql_as('eve', 'a', "BEGIN; $_"), qr/permission denied to replicate/, "refused: $_")
  foreach 'ALTER VIEW hers SET (security_barrier)', 'ALTER FUNCTION f VOLATILE', 'REVOKE EXECUTE ON FUNCTION f FROM PUBLIC',
  'GRANT USAGE ON TYPE e TO app', 'GRANT USAGE ON SCHEMA s TO app', 'GRANT SELECT, REFERENCES (id) ON t TO app', 'GRANT ALL ON t TO app',
  'GRANT SELECT ON hers TO only_here', 'REFRESH MATERIALIZED VIEW m WITH NO DATA';
unlike($g->sql_as('eve', 'a', $_), qr/ERROR/, "allowed: $_")
  foreach 'GRANT SELECT (id) ON t TO app', 'GRANT ALL ON hers TO app', 'REFRESH MATERIALIZED VIEW m';
$g->ddl('SET SESSION AUTHORIZATION eve; GRANT USAGE ON SCHEMA s TO app');
is($g->sql('b', q{SELECT has_schema_privilege('app', 's', 'USAGE')}), 't', 'a superuser can grant in her name, as a dump does');

$g->write_at_once(a => 'ALTER VIEW v RENAME TO old; CREATE TABLE v (id int PRIMARY KEY)', b => 'SET ROLE eve; GRANT SELECT ON v TO app');
ok($g->eventually('b', q{SELECT relkind = 'r' FROM pg_class WHERE relname = 'v'}), 'her GRANT does not prevent a concurrent RENAME');

$g->write_at_once(b => 'DROP MATERIALIZED VIEW m', a => 'SET ROLE eve; REFRESH MATERIALIZED VIEW m');
$g->eventually('a', q{SELECT count(*) = 0 FROM pg_matviews}) or die;
$g->sql('a', 'SET replp2p.ddl_lock = off; CREATE TABLE m (id int PRIMARY KEY)');
ok($g->eventually('b', q{SELECT relkind = 'r' FROM pg_class WHERE relname = 'm'}), 'her REFRESH does not keep the name of a dropped view');

$g->ddl('CREATE VIEW w AS SELECT 1; GRANT SELECT ON w, hers TO PUBLIC; GRANT SELECT ON w TO eve WITH GRANT OPTION; SET ROLE eve; GRANT SELECT ON w TO app');
$g->write_at_once(
	a => 'ALTER VIEW hers OWNER TO CURRENT_USER; ALTER VIEW w RENAME TO x; CREATE VIEW w AS SELECT 2; GRANT SELECT ON w TO eve WITH GRANT OPTION',
	b => 'SET ROLE eve; REVOKE SELECT ON w FROM app; REVOKE SELECT ON hers FROM app');
ok($g->eventually('a', "SELECT count(*) = 1 FROM replp2p.schema_changes WHERE command ~ 'ON $_ FROM' AND error ~ 'a later schema change'"),
	"her REVOKE on $_ stays listed where it could have no effect") foreach 'w', 'hers';

$g->sql_all('SET replp2p.replicate_roles = off; CREATE ROLE reporter LOGIN');
$g->ddl('CREATE MATERIALIZED VIEW report AS SELECT 1; ALTER MATERIALIZED VIEW report OWNER TO reporter');
unlike($g->sql_as('reporter', 'a', 'REFRESH MATERIALIZED VIEW report'), qr/ERROR/, 'an owner need not be adopted to refresh its view');

$g->ddl('CREATE ROLE club ADMIN eve; GRANT CONNECT ON DATABASE postgres TO club');
$g->sql('b', 'SET replp2p.replicate_roles = off; GRANT club TO peer');
$g->ddl('REVOKE CONNECT ON DATABASE postgres FROM PUBLIC');
$g->sql('b', 'SET replp2p.replicate_roles = off; REVOKE club FROM peer');
is($g->sql('b', q{SELECT has_database_privilege('peer', 'postgres', 'CONNECT')}), 't', 'peers do not depend on a membership');

$g->ddl('CREATE TABLE ids (id serial PRIMARY KEY); CREATE SCHEMA AUTHORIZATION app; GRANT UPDATE ON ids_id_seq TO app');
$g->ddl_at_once(a => q{SET ROLE app; SELECT setval('ids_id_seq', 5000)}, b => 'REVOKE UPDATE ON ids_id_seq FROM app');
$g->sql('a', 'CREATE TABLE more (LIKE ids INCLUDING ALL)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_class WHERE relname = 'more'}), 'no command waits for a failed setval()');
done_testing();
