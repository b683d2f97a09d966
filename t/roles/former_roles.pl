# A role that was dropped keeps no right, and gains none from a later role of the same name.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY);
CREATE SCHEMA open; GRANT ALL ON SCHEMA open TO PUBLIC;
SQL
my $failed = q{FROM replp2p.schema_changes WHERE state = 'failed'};

# A test: a role has the same attributes, memberships, settings and privileges on a and b.
sub same_role
{
	my ($role, $name) = @_;
	my $query = <<"SQL";
SELECT to_jsonb(r) - 'oid', has_table_privilege(oid, 't', 'SELECT'),
	ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid ORDER BY 1),
	ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setrole = r.oid ORDER BY 1)
FROM pg_authid r WHERE rolname = '$role'
SQL

	local $Test::Builder::Level = $Test::Builder::Level + 1;
	return is($g->sql('b', $query), $g->sql('a', $query) || 'no such role', $name);
}

sub failures { return join ' ', map { $g->sql($_, "SELECT count(*) $failed") } 'a', 'b' }

# Remove on b what keeps the former role bob from being dropped.
sub bob_free
{
	$g->ddl_alone('b', $_[0]);
	$g->eventually('b', "SELECT count(*) = 0 $failed") or die $g->sql('b', "SELECT command, error $failed");
	return;
}

sub may_read { my ($role) = @_; return join ' ', map { $g->sql($_, "SELECT has_table_privilege('$role', 't', 'SELECT')") } $g->names }

#
# Something on one node depends on the role
#

$g->ddl(<<'SQL');
CREATE ROLE old_team; CREATE ROLE new_team; CREATE ROLE dora; CREATE ROLE carl;
CREATE ROLE bob LOGIN CREATEDB PASSWORD 'old' IN ROLE old_team; ALTER ROLE bob SET work_mem = 999;
SQL
$g->sql('b', 'CREATE DATABASE other');
my $bob = $g->node('b')->background_psql('other', on_error_stop => 0, extra_params => [ '-U', 'bob' ]);
$bob->query_safe('CREATE TEMP TABLE g (); SELECT lo_create(4711)');
$g->ddl('DROP ROLE dora, bob');
is($g->sql('b', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'bob'}), 'f', 'a role that another database needs loses its login at once');
like($g->findings('b', 'schema'), qr/"bob" cannot be dropped.*in database other/s, 'health() names it, and that database');
$g->ddl(q{CREATE ROLE stand_in LOGIN PASSWORD 'new' IN ROLE new_team; ALTER ROLE stand_in RENAME TO bob});
is($bob->query_safe(q{SELECT pg_has_role('new_team', 'MEMBER')}), 'f', 'its session gets no right of a later role of that name');
$bob->quit;
$g->node('b')->safe_psql('other', 'REASSIGN OWNED BY bob TO CURRENT_USER; DROP OWNED BY bob');
ok($g->eventually('b', "SELECT count(*) = 0 $failed"), 'the hint frees it');
same_role('bob', 'then the new role has its name');

$g->ddl('CREATE ROLE boss CREATEROLE; SET ROLE boss; CREATE ROLE held LOGIN');
$g->node('b')->safe_psql('other', 'SET ROLE held; SELECT lo_create(4712)');
$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE boss NOCREATEROLE');
$g->ddl('SET ROLE boss; DROP ROLE held');
is($g->sql('b', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'held'}), 't', 'an author who may not drop a role cannot take its login');

# Until then, the name denotes another role on each node.
$g->ddl(q{CREATE ROLE held LOGIN PASSWORD 'new'; GRANT SELECT ON t TO held});
is(may_read('held'), 't f', 'a GRANT for the new role waits');
$g->sql('b', q{SET ROLE held; ALTER ROLE held PASSWORD 'stolen'});
my $password = $g->sql('b', q{SELECT rolpassword FROM pg_authid WHERE rolname = 'held'});
$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE boss CREATEROLE');
$g->sync;
isnt($g->sql('a', q{SELECT rolpassword FROM pg_authid WHERE rolname = 'held'}), $password, 'the former role cannot alter the new one');
ok($g->eventually('b', q{SELECT NOT rolcanlogin FROM pg_roles WHERE rolname = 'held'}), 'it loses its login when the author has the right');
$g->node('b')->safe_psql('other', 'DROP OWNED BY held');
ok($g->eventually('b', "SELECT count(*) = 0 $failed"), 'and is dropped when its objects are gone');
same_role('held', 'then the waiting commands run');

#
# Concurrent commands. Those of b have the greater version.
#

$g->ddl_at_once(
	a => q{DROP ROLE bob; CREATE ROLE bob LOGIN PASSWORD 'third'; ALTER ROLE bob PASSWORD 'fourth'},
	b => q{SET quote_all_identifiers = on; SET ROLE bob; ALTER ROLE bob PASSWORD 'stolen'; ALTER ROLE CURRENT_USER SET work_mem = 777});
same_role('bob', 'a dropped role does not alter its successor');
$g->ddl_at_once(a => 'DROP ROLE bob; CREATE ROLE bob', b => 'GRANT SELECT ON t TO bob, carl; GRANT old_team TO carl, bob');
is($g->sql('b', "SELECT command $failed AND error ~ 'cannot be dropped'"), 'DROP ROLE bob', 'a concurrent GRANT makes DROP ROLE fail');
bob_free('REVOKE SELECT ON t FROM bob');
is(may_read('bob') . ', ' . may_read('carl'), 'f f, t t', 'a GRANT is for the former role, and for its other grantees');
same_role($_, "so is a membership: $_") foreach 'bob', 'carl';
$g->ddl_at_once(a => 'DROP ROLE bob; CREATE ROLE bob; GRANT SELECT ON t TO bob', b => 'DROP ROLE bob');
is(may_read('bob'), 't t', 'a role that two nodes drop is dropped once');
$g->ddl('DROP OWNED BY bob');
is(failures(), '0 0', 'no command remains failed');

$g->ddl_at_once(
	a => 'DROP ROLE bob; CREATE ROLE bob; GRANT SELECT ON t TO bob',
	b => 'SET ROLE bob; CREATE FUNCTION open.f() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM t)');
like($g->sql('a', "SELECT error $failed"), qr/"bob", which was dropped or renamed/, 'a command of a former role does not run as its successor');
is($g->sql('b', q{SELECT has_table_privilege(proowner, 't', 'SELECT') FROM pg_proc WHERE proname = 'f'}), 'f', 'and its object does not pass to it');
bob_free('DROP FUNCTION open.f');
$g->sql('a', "SELECT replp2p.skip_failed(id) $failed");
$g->ddl('ALTER TABLE t OWNER TO bob; ALTER TABLE t OWNER TO CURRENT_USER');

$g->ddl('CREATE MATERIALIZED VIEW m AS SELECT 1; ALTER MATERIALIZED VIEW m OWNER TO old_team; CREATE ROLE ruth IN ROLE old_team');
$g->ddl_at_once(a => 'DROP ROLE ruth; CREATE ROLE ruth IN ROLE old_team', b => 'SET ROLE ruth; REFRESH MATERIALIZED VIEW m');
my $refresh = q{FROM replp2p.schema_changes WHERE state = 'waiting' AND error ~ '"ruth", which was dropped'};
ok($g->eventually('a', "SELECT count(*) = 1 $refresh"), 'nor does its REFRESH');
$g->sql('a', "SELECT replp2p.skip_failed(id) $refresh");

# Her own DROP OWNED does not revoke what a superuser has granted. So b must not forget that GRANT.
$g->ddl('SET ROLE ruth; CREATE FUNCTION open.g() RETURNS bool RETURN true');
$g->ddl_alone('a', 'CREATE FUNCTION late() RETURNS bool RETURN true');
$g->ddl('GRANT EXECUTE ON FUNCTION late TO ruth');
$g->ddl('SET ROLE ruth; DROP OWNED BY ruth');
is(failures(), '0 1', 'DROP OWNED by an ordinary role leaves a failed GRANT waiting');
$g->ddl_alone('b', 'CREATE FUNCTION late() RETURNS bool RETURN true');
$g->eventually('b', "SELECT count(*) = 0 $failed");

$g->ddl_at_once(map { $_ => 'ALTER ROLE carl RENAME TO charles' } 'a', 'b');
$g->ddl_at_once(a => 'ALTER ROLE bob RENAME TO robert; CREATE ROLE bob', b => 'GRANT new_team TO bob');
is(failures(), '1 0', 'a command for a renamed role is not left out in silence');
$g->ddl('ALTER ROLE bob LOGIN; GRANT old_team TO bob');
same_role('bob', 'and holds up no command for the new role');
$g->sql('a', "SELECT replp2p.skip_failed(id) $failed");

#
# Each node knows the generations
#

my $old = $g->node('a')->background_psql('postgres');
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$g->ddl('DROP ROLE bob; CREATE ROLE bob');
$old->query_safe('GRANT SELECT ON t TO bob; COMMIT');
$old->quit;
$g->sync;
is(may_read('bob'), 't t', 'also a transaction with an older snapshot');

$g->add_cluster('c');
$g->join('c', 'a');
$g->sql('c', 'REVOKE SELECT ON t FROM bob');
$g->sync;
is(may_read('bob'), 'f f f', 'also a node that has joined later');

#
# A node that joins again has missed the reuse of a name
#

$g->ddl(<<'SQL');
CREATE ROLE sam LOGIN; CREATE ROLE eve LOGIN; CREATE ROLE readers; GRANT SELECT ON t TO readers;
SET ROLE sam; CREATE FUNCTION open.run() RETURNS bool SECURITY DEFINER RETURN true;
SQL
my $eve = $g->sql('c', q{SELECT 'eve'::regrole::oid});
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.stat_members');
$g->sql('a', 'ALTER ROLE sam RENAME TO samuel; CREATE ROLE sam SUPERUSER; DROP ROLE eve; CREATE ROLE eve IN ROLE readers');
$g->sql('a', 'ALTER ROLE eve IN DATABASE postgres RESET ALL');
$g->sql('c', sprintf(q{SELECT replp2p.join_group('c', '%s', '%s', copy => 'differences')}, $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->ready('c');
is($g->sql('c', q{SELECT proowner::regrole FROM pg_proc WHERE proname = 'run'}), 'samuel', 'a renamed role keeps its objects');
is($g->sql('c', "SELECT count(*) FROM pg_auth_members WHERE member = $eve"), 0, 'a dropped role gets no right of its successor');
$g->ddl('GRANT INSERT ON t TO eve');
is($g->sql('c', q{SELECT has_table_privilege('eve', 't', 'INSERT')}), 't', 'commands for the successor run');

# The same for a new database on that server, in which somebody has adopted the former role.
$eve = $g->sql('c', q{SELECT 'eve'::regrole::oid});
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.stat_members');
$g->sql('a', 'DROP OWNED BY eve; DROP ROLE eve; CREATE ROLE eve CREATEDB');
$g->sql('c', 'CREATE DATABASE fresh');
Replp2p::create_extension($g->node('c'), 'fresh');
$g->node('c')->safe_psql('fresh', 'ALTER ROLE eve IN DATABASE fresh SET replp2p.adopted = on');
$g->node('c')->safe_psql('fresh',
	sprintf(q{SELECT replp2p.join_group('d', '%s dbname=fresh', '%s')}, $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')));
ok($g->wait_until(sub { $g->node('c')->safe_psql('fresh', 'SELECT detail FROM replp2p.health()') =~ /"eve"/ }),
	'a join with an empty database stops at a former role');
is($g->sql('c', "SELECT rolcreatedb FROM pg_roles WHERE oid = $eve"), 'f', 'and gives it nothing');

done_testing();
