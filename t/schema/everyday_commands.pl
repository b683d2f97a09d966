# The commands of a role that owns no table are replicated like all others. If they are concurrent, or fail on one node,
# they give no role a right in silence.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n");
my $failed = q{FROM replp2p.schema_changes WHERE state <> 'applied'};
my $admin = $g->sql('a', 'SELECT current_user');

$g->ddl(<<'SQL');
CREATE ROLE ann LOGIN; CREATE ROLE bob; CREATE ROLE carl;
CREATE TABLE t (id serial PRIMARY KEY); GRANT SELECT, REFERENCES ON t TO ann WITH GRANT OPTION; GRANT SELECT ON t TO bob;
CREATE VIEW v AS SELECT 1; CREATE VIEW w AS SELECT 1; CREATE FUNCTION f() RETURNS int RETURN 1;
ALTER VIEW v OWNER TO ann; ALTER VIEW w OWNER TO ann; ALTER FUNCTION f OWNER TO ann;
SQL

sub may { my ($arguments) = @_; return join ' ', $g->sql_all("SELECT has_table_privilege($arguments)") }

foreach my $case (
	[ q{COMMENT ON VIEW v IS 'mine'}, q{obj_description('v'::regclass) = 'mine'} ],
	[ 'DROP VIEW v', q{to_regclass('v') IS NULL} ],
	[ 'GRANT EXECUTE ON FUNCTION f TO bob', q{proacl::text ~ 'bob=X/ann' FROM pg_proc WHERE proname = 'f'} ],
	[ 'GRANT SELECT ON t TO bob WITH GRANT OPTION', q{has_table_privilege('bob', 't', 'SELECT WITH GRANT OPTION')} ],
	[ 'GRANT REFERENCES ON t, public.t TO carl', q{has_table_privilege('carl', 't', 'REFERENCES')} ],
	[ 'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bob', 'count(*) = 1 FROM pg_default_acl' ],
	[ 'ALTER ROLE ann /*' . ' ' x 20000 . '*/ SET work_mem = 100', q{useconfig = '{work_mem=100}' FROM pg_user WHERE usename = 'ann'} ])
{
	my $name = substr($case->[0], 0, 60);

	unlike($g->sql_as('ann', 'a', $case->[0]), qr/ERROR|WARNING/, "accepted: $name");
	$g->sync;
	is($g->sql('b', "SELECT $case->[1]"), 't', 'and replicated');
}

#
# Stored settings
#

$g->ddl(<<'SQL');
SET ROLE ann; SET lock_timeout = '7s'; SELECT set_config('search_path', '$user,public', false);
ALTER ROLE ann SET lock_timeout FROM CURRENT; ALTER ROLE ann SET check_function_bodies FROM CURRENT;
ALTER ROLE ann SET search_path FROM CURRENT;
SQL
my $settings = q{SELECT ARRAY(SELECT unnest(rolconfig) ORDER BY 1) FROM pg_roles WHERE rolname = 'ann'};
is($g->sql('b', $settings), $g->sql('a', $settings), 'FROM CURRENT stores the values of the client');
like($g->sql_as('ann', 'a', "BEGIN ISOLATION LEVEL SERIALIZABLE; ALTER $_ SET transaction_isolation = 'serializable'; COMMIT"),
	qr/0A000: cannot replicate a stored value/, "transaction_isolation is refused: $_")
  foreach 'ROLE ann', 'FUNCTION f';
like($g->sql_as('ann', 'a', "ALTER ROLE ann SET default_text_search_config = '$_'"), qr/0A000: cannot replicate text search/, "and so is configuration $_")
  foreach 'pg_temp_99.x', 'postgres.pg_catalog.english';

#
# An object that all nodes have cannot become temporary.
#

$g->ddl('CREATE DOMAIN d AS int');
like($g->sql_as($admin, 'b', "CREATE FUNCTION pg_temp.one() RETURNS int RETURN 1; $_"), qr/ERROR: .*cannot replicate/, $_)
  foreach 'ALTER DOMAIN d SET DEFAULT pg_temp.one()', 'ALTER DOMAIN d ADD CHECK (pg_temp.one() = 1)',
  'CREATE OR REPLACE FUNCTION f() RETURNS int RETURN pg_temp.one()';
unlike($g->sql_as($admin, 'b', 'CREATE TEMP TABLE x ();' . 'CREATE OR REPLACE FUNCTION h(x) RETURNS int RETURN 1;' x 2), qr/ERROR/,
	'a new function can use a temporary table');

#
# Concurrent and failed commands
#

$g->ddl('GRANT UPDATE ON t_id_seq TO bob');
$g->ddl_at_once(a => q{SET ROLE bob; SELECT setval('t_id_seq', 5000)}, b => 'REVOKE UPDATE ON t_id_seq FROM bob');
is($g->sql('b', q{SELECT nextval('t_id_seq') > 5000}), 't', 'setval() counts although its right is revoked meanwhile');

$g->ddl_alone('b', 'CREATE VIEW obstacle AS TABLE w');
$g->sql('a', 'DROP VIEW w; CREATE TABLE IF NOT EXISTS w (id int PRIMARY KEY); INSERT INTO w VALUES (7)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'blocked' AND command ~ 'DROP VIEW'}),
	'IF NOT EXISTS waits for a DROP that has failed');
$g->ddl_alone('b', 'DROP VIEW obstacle');
$g->sync;
is($g->sql('b', 'TABLE w'), 7, 'and then creates its table');

$g->ddl('CREATE ROLE club ADMIN ann; GRANT CONNECT ON DATABASE postgres TO club');
$g->sql('b', 'SET replp2p.replicate_roles = off; GRANT club TO peer');
$g->ddl('REVOKE CONNECT ON DATABASE postgres FROM PUBLIC');
$g->sql('b', 'SET replp2p.replicate_roles = off; REVOKE club FROM peer');
is($g->sql('b', q{SELECT has_database_privilege('peer', 'postgres', 'CONNECT')}), 't', 'peers do not depend on a membership');

$g->lose_slot('a', 'SET ROLE ann; REVOKE EXECUTE ON FUNCTION f FROM bob');
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', q{SELECT last_error ~ 'another schema' FROM replp2p.stat_join}), 'rejoin() does not undo an unsent REVOKE');
done_testing();
