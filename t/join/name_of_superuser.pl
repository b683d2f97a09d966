# A join gives no member and no object to a superuser that only has the name of an ordinary role of the group.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE mallory LOGIN CREATEROLE; CREATE TABLE t (i int PRIMARY KEY); GRANT SELECT ON t TO mallory');
$g->add_cluster('b');
my $super = $g->sql('b', 'SELECT current_user');
# as after initdb -U boss
$g->sql('b', "UPDATE pg_authid SET rolname = 'boss' WHERE oid = 10; CREATE ROLE $super SUPERUSER LOGIN");
$g->sql('a', q{CREATE ROLE boss; GRANT boss TO mallory; CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f OWNER TO boss});
eval { $g->join('b', 'a') };
like($@, qr/"boss" is a superuser here, .* but not at the sponsor/, 'its function stops the join');
$g->sql('b', 'CREATE ROLE ops IN ROLE boss');
$g->sql('a', 'CREATE ROLE ops; ALTER FUNCTION f OWNER TO ops');
ok($g->eventually('b', q{SELECT last_error ~ '"ops" is a superuser here' FROM replp2p.stat_join}), 'so does that of a member of a superuser');
$g->sql('a', 'DROP FUNCTION f');
ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'which continues without that function');
is($g->sql('b', q{SELECT count(*) FROM pg_auth_members WHERE roleid = 10 AND member <> 'ops'::regrole}), 0, 'the superuser has no new member');
unlike($g->sql_as('mallory', 'b', q{SET ROLE boss; SELECT 'read ' || count(*) FROM pg_authid}), qr/read \d/, 'she cannot read pg_authid');

$g->sql('a', 'CREATE FUNCTION g() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION g OWNER TO boss');
ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.schema_changes c WHERE c::text ~ 'is a superuser here'}), 'apply gives it no function either');

$g->sql('a', q{ALTER ROLE ops LOGIN PASSWORD 'known'; ALTER DEFAULT PRIVILEGES FOR ROLE ops GRANT ALL ON TABLES TO mallory});
ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.schema_changes c WHERE c::text ~ '"ops"+ is a superuser here'}), 'nor a password');
is($g->sql('b', q{SELECT rolcanlogin, (SELECT count(*) FROM pg_default_acl) FROM pg_roles WHERE rolname = 'ops'}), 'f|0', 'nor default privileges');
done_testing();
