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

sub may_read { my ($role) = @_; return join ' ', map { $g->sql($_, "SELECT has_table_privilege('$role', 't', 'SELECT')") } $g->names }

#
# Another database of one server needs the role
#

$g->ddl(<<'SQL');
CREATE ROLE old_team; CREATE ROLE new_team; CREATE ROLE dora; CREATE ROLE carl; CREATE ROLE held LOGIN;
CREATE ROLE bob LOGIN CREATEDB PASSWORD 'old' IN ROLE old_team ROLE carl; ALTER ROLE bob SET work_mem = 999;
SQL
$g->sql('b', 'CREATE DATABASE other; GRANT CONNECT ON DATABASE other TO held');
my $bob = $g->node('b')->background_psql('other', on_error_stop => 0, extra_params => [ '-U', 'bob' ]);
$bob->query_safe('CREATE TEMP TABLE g (); SELECT lo_create(4711)');
$g->ddl('DROP ROLE dora, bob, held');
is($g->sql('b', q{SELECT rolcanlogin, rolcreatedb, to_regrole('dora'), (SELECT count(*) FROM pg_auth_members WHERE r.oid IN (roleid, member))
	FROM pg_roles r WHERE rolname = 'bob'}), 'f|f||0', 'DROP ROLE counts as done: the role loses its login, attributes and memberships');
like($g->findings('b', 'schema'), qr/held \(in other\), bob \(in other\)/, 'health() names the roles, and that database');
$g->ddl(q{CREATE ROLE stand_in LOGIN PASSWORD 'new' IN ROLE new_team; ALTER ROLE stand_in RENAME TO bob});
same_role('bob', 'a later role gets the name');
is($bob->query_safe(q{SELECT pg_has_role('new_team', 'MEMBER')}), 'f', 'a session of the former role gets none of its rights');
$bob->quit;
$g->sql('b', 'CREATE ROLE held');
$g->sync;
same_role('held', 'also if that server creates it');
my $former = $g->node('b')->safe_psql('other', 'SELECT lomowner::regrole FROM pg_largeobject_metadata');
like($former, qr/^bob_dropped_\d+$/, 'the former role keeps its objects');
$g->node('b')->safe_psql('other', "REASSIGN OWNED BY $former TO CURRENT_USER; DROP OWNED BY $former; DROP ROLE $former");
unlike($g->findings('b', 'schema'), qr/bob/, 'the hint removes it');

$g->ddl('CREATE ROLE boss CREATEROLE; SET ROLE boss; CREATE ROLE kept LOGIN');
$g->node('b')->safe_psql('other', 'SET ROLE kept; SELECT lo_create(4712)');
$g->ddl_alone('b', 'ALTER ROLE boss NOCREATEROLE');
$g->sql('a', 'SET ROLE boss; DROP ROLE kept');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'an author who may not drop a role here stops apply');
is($g->sql('b', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'kept'}), 't', 'and cannot take its login');
$g->ddl_alone('b', 'ALTER ROLE boss CREATEROLE');
$g->sync;

#
# Each node knows the generations
#

my $old = $g->node('a')->background_psql('postgres');
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$g->ddl('DROP ROLE bob; CREATE ROLE bob');
$old->query_safe('GRANT SELECT ON t TO bob; COMMIT');
$old->quit;
$g->sync;
is(may_read('bob'), 't t', 'a transaction with an older snapshot');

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
