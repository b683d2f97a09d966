# Roles are replicated, if they belong to the group. A join creates them, and takes over the owner, the
# privileges and the settings of the database. The databases of a and b have different names.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
CREATE ROLE staff; CREATE ROLE "Shop owner" CREATEROLE; CREATE ROLE unrelated; CREATE ROLE namesake LOGIN;
CREATE ROLE ana LOGIN PASSWORD 'first secret' CONNECTION LIMIT 7 VALID UNTIL '2999-01-01 00:00+02' IN ROLE staff, pg_monitor;
ALTER ROLE ana SET search_path = "$user", public; ALTER ROLE staff SET search_path = '';
SELECT set_config('search_path', '$user,public', false); ALTER ROLE namesake SET search_path FROM CURRENT;
ALTER ROLE ana IN DATABASE postgres SET DateStyle = 'German, DMY';
ALTER DATABASE postgres OWNER TO "Shop owner"; ALTER DATABASE postgres SET app.tenant = 'a=b';
REVOKE ALL ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO staff, peer;
CREATE TABLE item (id int PRIMARY KEY); GRANT SELECT ON item TO staff, namesake;
SQL
my %database = (a => 'postgres', b => 'shop', c => 'beside');
my %server = (a => $g->node('a'), b => $g->add_cluster('b', no_extension => 1));
$server{c} = $server{b};

sub sql { return $server{ $_[0] }->safe_psql($database{ $_[0] }, $_[1]) }
sub soon { return $server{ $_[0] }->poll_query_until($database{ $_[0] }, $_[1]) }

# Return what SQL prints as an error or notice.
sub said
{
	my ($name, $sql) = @_;
	return ($server{$name}->psql($database{$name}, $sql))[2];
}

# Run SQL on a node, and wait until all nodes have applied it.
sub everywhere
{
	my ($name, $sql) = @_;
	sql($name, $sql);
	sql($name, 'SELECT replp2p.wait_for_replication()');
}

sub join_by_a
{
	my ($name) = @_;
	$server{$name}->safe_psql('postgres', "CREATE DATABASE $database{$name}");
	Replp2p::create_extension($server{$name}, $database{$name});
	sql($name, sprintf(q{SELECT replp2p.join_group('%s', '%s', '%s'); SELECT replp2p.wait_for_ready('3 minutes')},
			$name, Replp2p::dsn($server{$name}, $database{$name}), sql('a', 'SELECT replp2p.create_invite()')));
}

# Test that both servers have the same roles, apart from those that do not belong to the group.
sub same_roles
{
	my ($what) = @_;
	my $roles = <<'SQL';
SELECT to_jsonb(r) - 'oid', ARRAY(SELECT roleid::regrole || ' ' || admin_option FROM pg_auth_members WHERE member = r.oid ORDER BY 1),
	ARRAY(SELECT (setdatabase = 0) || ' ' || unnest(setconfig) FROM pg_db_role_setting s LEFT JOIN pg_database d ON d.oid = setdatabase
		WHERE setrole = r.oid AND coalesce(datname = current_database(), true) ORDER BY 1)
FROM pg_authid r WHERE oid >= 16384 AND rolname NOT IN ('unrelated', 'namesake', 'outsider', 'peer') ORDER BY rolname;
SELECT datdba::regrole, ARRAY(SELECT e::text FROM unnest(datacl) e ORDER BY 1),
	(SELECT setconfig FROM pg_db_role_setting WHERE setrole = 0 AND setdatabase = d.oid)
FROM pg_database d WHERE datname = current_database();
SQL
	is(sql('b', $roles), sql('a', $roles), $what);
}

my $failed = q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'};
my $findings = q{SELECT hint FROM replp2p.preflight() WHERE check_name = 'roles' AND status <> 'OK' AND detail !~ 'outsider'};

#
# A join.
#

$server{b}->safe_psql('postgres', 'CREATE ROLE namesake');
sql('a', q{SET replp2p.replicate_roles = off; CREATE ROLE outsider SUPERUSER LOGIN PASSWORD 'own'; GRANT SELECT ON item TO outsider});
join_by_a('b');
is(sql('b', q{SELECT rolsuper, rolcanlogin, rolpassword FROM pg_authid WHERE rolname = 'outsider'}), 'f|f|',
	'of a role that is not adopted, a join gets only the name');
same_roles('a join creates the roles, and takes over the database');
is(sql('b', q{SELECT count(*) FROM pg_roles WHERE rolname = 'unrelated' OR rolname = 'namesake' AND rolcanlogin}), 0,
	'but no role that the database does not need, and it alters none that exists');
everywhere('a', 'SET ROLE "Shop owner"; CREATE SCHEMA sales; CREATE TABLE public.sold (id int PRIMARY KEY)');
is(sql('b', $failed), 0, 'the owner of the database can change the schema');

#
# Commands.
#

everywhere('b', <<'SQL');
CREATE USER bo PASSWORD 'second secret' IN ROLE staff; CREATE ROLE old_name; ALTER ROLE old_name RENAME TO new_name;
SET ROLE "Shop owner"; CREATE ROLE clerk ROLE bo; RESET ROLE;
ALTER ROLE ana WITH ENCRYPTED PASSWORD 'third '
'secret' NOINHERIT; REVOKE pg_monitor FROM ana; GRANT clerk TO ana WITH ADMIN OPTION;
ALTER ROLE bo SET work_mem = '5MB'; ALTER ROLE bo IN DATABASE shop SET work_mem = '6MB'; ALTER ROLE ana IN DATABASE shop RESET ALL;
DO $$ BEGIN CREATE ROLE in_block PASSWORD 'fourth secret' LOGIN; END $$; ALTER ROLE new_name PASSWORD '';
GRANT CREATE ON DATABASE shop TO clerk; SET ROLE clerk; CREATE SCHEMA filed;
SQL
everywhere('a', q{SET SESSION AUTHORIZATION ana; ALTER ROLE CURRENT_USER PASSWORD 'fifth secret'});
is(sql($_, $failed), 0, "all commands are applied: $_") foreach qw(a b);
same_roles('roles, memberships, settings and privileges on the database');
everywhere('a', 'DROP ROLE in_block, new_name');
same_roles('DROP ROLE');

everywhere('a', q{SET password_encryption = md5; ALTER ROLE bo PASSWORD 'sixth secret'});
like(sql('b', q{SELECT rolpassword FROM pg_authid WHERE rolname = 'bo'}), qr/^SCRAM/, 'only a SCRAM verifier travels');
like(said('a', sprintf("ALTER ROLE bo PASSWORD 'md5%s'", '0' x 32)), qr/ERROR: .*MD5 hash/, 'an MD5 hash is refused');
like(sql('a', $findings), qr/scram-sha-256/, 'preflight() names one that a join would not copy');
everywhere('a', q{ALTER ROLE bo PASSWORD 'seventh secret'});
like(said('a', 'ALTER TABLE sold OWNER TO clerk; ALTER ROLE clerk RENAME TO other'), qr/ERROR: .*owns replicated tables/,
	'the owner of a table keeps its name');

#
# Settings of the database.
#

my $settings = 'SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setrole = 0';
sql('b', 'ALTER DATABASE shop SET temp_tablespaces = pg_default');
everywhere('a', <<'SQL');
ALTER DATABASE postgres RESET app.tenant; ALTER DATABASE postgres SET replp2p.ddl_lock_timeout = '1min';
SET search_path = "A, b", public; ALTER DATABASE postgres SET search_path FROM CURRENT;
GRANT SET ON PARAMETER app.most TO "Shop owner"; SET ROLE "Shop owner"; ALTER DATABASE postgres SET app.most = 5; RESET ROLE;
SET replp2p.replicate_roles = off; ALTER ROLE ALL IN DATABASE postgres SET TIME ZONE 'Asia/Tokyo';
SQL
is(sql('b', $settings), qq{temp_tablespaces=pg_default\nsearch_path="A, b", public\napp.most=5\nTimeZone=Asia/Tokyo},
	'settings of the database are replicated, unless they describe the node');
everywhere('a', q{CREATE FUNCTION most(int) RETURNS text IMMUTABLE RETURN current_setting('app.most', true);
	CREATE TABLE limited (id int PRIMARY KEY, most text GENERATED ALWAYS AS (most(id)) STORED); INSERT INTO limited VALUES (1)});
is(sql('b', 'SELECT most FROM limited'), 5, 'apply sees them');
everywhere('a', 'DROP TABLE limited; ALTER DATABASE postgres RESET ALL');
is(sql('b', $settings), 'temp_tablespaces=pg_default', "RESET ALL keeps what describes another node");
sql('b', 'ALTER DATABASE shop RESET temp_tablespaces');

#
# Roles that do not belong to the group.
#

like(said('a', 'ALTER ROLE unrelated LOGIN'), qr/NOTICE: .*not replicated/, 'a command about another role says that it stays here');
like(said('a', 'DROP ROLE unrelated, bo'), qr/ERROR: .*both replicated and local roles/, 'one about both kinds is refused');
my $peer = q{SELECT to_jsonb(r) FROM pg_authid r WHERE rolname = 'peer'};
my $peer_before = sql('b', $peer);
everywhere('a', q{ALTER ROLE peer IN DATABASE postgres SET replp2p.adopted = on; ALTER ROLE peer PASSWORD 'own'; ALTER ROLE ALL SET app.x = 1});
is(sql('b', "$peer; $failed"), "$peer_before\n0", 'the role for peers is never replicated');
sql('a', 'ALTER ROLE ALL RESET app.x');

everywhere('b', 'GRANT INSERT ON item TO namesake');
is(sql('a', q{SELECT has_table_privilege('namesake', 'item', 'INSERT')}), 't', 'a server can use a role that it had before its join');
my $alter = q{ALTER ROLE namesake PASSWORD 'eighth secret'};
like(eval { sql('a', $alter) } // $@, qr/node "b" has an unrelated role "namesake"/, 'a command about that role is refused');
sql('b', sql('b', $findings) =~ /run: (.*;)/);
everywhere('a', $alter);
is(sql('b', q{SELECT rolpassword IS NOT NULL FROM pg_authid WHERE rolname = 'namesake'}), 't',
	'it works after the command that preflight() names');

same_roles('at the end');

#
# Two nodes on one server.
#

join_by_a('c');
everywhere($_, "CREATE ROLE of_$_; ALTER ROLE of_$_ LOGIN; CREATE ROLE brief; DROP ROLE brief; GRANT staff TO of_$_") foreach qw(a b c);
everywhere('c', 'ALTER ROLE ana CREATEDB; ALTER ROLE of_a CREATEDB');
everywhere('a', 'ALTER ROLE bo IN DATABASE postgres SET work_mem = 777');
is(sql($_, 'SELECT count(*) FROM pg_db_role_setting s JOIN pg_database d ON d.oid = setdatabase'
	  . q{ WHERE datname = current_database() AND 'work_mem=777' = ANY (setconfig)}), 1, "a setting for the database: $_") foreach qw(b c);
is(sql($_, $failed), 0, "each command runs once on a server: $_") foreach qw(a b c);
same_roles('the nodes of a server share their roles');

# One of the two nodes is behind, while a name passes to another role. b runs the commands about roles.
sub reach { my ($name) = @_; sql($name, sprintf q{SELECT replp2p.wait_for_token('%s', '1 minute')}, sql('a', 'SELECT replp2p.current_token()')) }
sub waits { return soon($_[0], "SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ '$_[1]'") }

everywhere('a', 'CREATE ROLE first; CREATE ROLE maker; CREATE SCHEMA made; GRANT ALL ON SCHEMA made TO PUBLIC; CREATE ROLE heir');
sql('b', 'SELECT replp2p.pause_apply()');
sql('a', 'ALTER ROLE first RENAME TO former; CREATE ROLE first; GRANT SELECT ON item TO first');
ok(waits('c', '"first" of this server is not the one'), 'a node that is ahead waits for the new role');
sql('b', 'SELECT replp2p.resume_apply()');
reach('c');
is(sql('c', q{SELECT has_table_privilege('first', 'item', 'SELECT'), has_table_privilege('former', 'item', 'SELECT')}), 't|f', 'which gets the right');

sql('c', 'SELECT replp2p.pause_apply()');
sql('a', 'SET ROLE maker; CREATE FUNCTION made.f() RETURNS int SECURITY DEFINER RETURN 1; RESET ROLE; ALTER ROLE maker RENAME TO made; CREATE ROLE maker');
ok(waits('b', 'waits for node "c"'), 'a role stays as it is for a node that is behind');
sql('c', 'SELECT replp2p.resume_apply()');
reach($_) foreach qw(b c);
is(sql('c', q{SELECT proowner::regrole FROM pg_proc WHERE proname = 'f'}), 'made', 'so its command runs as the right role');

everywhere('a', 'CREATE TABLE left_over (id int PRIMARY KEY); ALTER TABLE left_over OWNER TO first');
sql('c', 'SELECT replp2p.pause_apply()');
sql('a', 'BEGIN; REASSIGN OWNED BY first TO heir; DROP OWNED BY first; DROP ROLE first; COMMIT');
reach('b');
sql('c', 'SELECT replp2p.resume_apply()');
reach('c');
is(sql('b', q{SELECT count(*) FROM pg_roles WHERE rolname ~ '^first'}), 0, 'the last node that needs a role drops it');

everywhere('a', 'CREATE ROLE modest SUPERUSER; SET ROLE modest; ALTER ROLE modest NOSUPERUSER; RESET ROLE');
is(sql('b', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'modest'}), 'f', 'a superuser can give up his own power');

everywhere('a', <<'SQL');
ALTER ROLE modest SET role = staff;
CREATE FUNCTION acts(a int, OUT who text) LANGUAGE sql SET role = staff SET work_mem = '1MB' AS 'SELECT current_user::text';
CREATE PROCEDURE later() LANGUAGE sql AS 'SELECT 1'; ALTER PROCEDURE later SET role = staff;
SQL
is(sql('b', q{SELECT rolconfig, acts(1), ARRAY(SELECT proconfig::text FROM pg_proc WHERE proname IN ('acts', 'later') ORDER BY proname)
	FROM pg_roles WHERE rolname = 'modest'}), '{role=staff}|staff|{"{role=staff,work_mem=1MB}","{role=staff}"}',
	'commands can store a value for the setting "role"');

#
# No password is shown.
#

my $blocker = $server{b}->background_psql('shop');
$blocker->query_safe('BEGIN; SET LOCAL replp2p.replicate_roles = off; ALTER ROLE bo CONNECTION LIMIT 5');
sql('a', q{SET SESSION AUTHORIZATION bo; ALTER ROLE bo PASSWORD 'tenth secret'});
ok(soon('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes}), 'a command waits for a lock');
foreach my $name (qw(a b))
{
	unlike(sql($name, 'TABLE replp2p.schema_changes; TABLE replp2p.failed_changes; TABLE replp2p.conflicts; SELECT * FROM replp2p.health()'),
		qr/secret|SCRAM-SHA/, "no view shows a password or a verifier: $name");
}
$blocker->quit;
unlike(slurp_file($server{b}->logfile), qr/secret|SCRAM-SHA/, 'nor does the log');
unlike(sql('a', 'TABLE replp2p.schema_log'), qr/secret/, 'and no password is stored');

done_testing();
