# A role that may change no replicated table stops neither replication nor a join by its commands.
#
# nobody and locker own nothing. keeper owns a function. To make their commands fail on b, locker holds
# a lock there, or a role exists on a only.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE locker LOGIN; CREATE ROLE keeper LOGIN; CREATE ROLE limited;
GRANT CONNECT ON DATABASE postgres TO nobody, locker, keeper, limited;
CREATE TABLE marker (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY);
CREATE FUNCTION f(int) RETURNS text RETURN 'secret'; GRANT EXECUTE ON FUNCTION f TO nobody WITH GRANT OPTION;
CREATE FUNCTION g() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION f, g FROM PUBLIC;
CREATE FUNCTION kept() RETURNS int RETURN 1; ALTER FUNCTION kept OWNER TO keeper;
SQL
my $failed = q{FROM replp2p.schema_changes WHERE state = 'failed'};
my $marks = 0;
my $admin = $g->sql('a', 'SELECT current_user');

# Check that b applies a row that a writes now.
sub goes_on
{
	$g->sql('a', 'INSERT INTO marker VALUES (' . ++$marks . ')');
	ok($g->eventually('b', "SELECT count(*) = 1 FROM marker WHERE id = $marks"), $_[0]);
}

# Return a session of a role on a node.
sub session
{
	my ($role, $name) = @_;

	return $g->node($name)->background_psql('postgres', extra_params => [ '-U', $role ]);
}

#
# Stored settings
#

# the server parses the whole string before it runs the first command
my $strings = Replp2p::major() < 19 ? 'off' : 'on';

$g->node('a')->command_ok([ 'psql', '-X', '-U', 'nobody', '-d', 'postgres', '-c', "SET standard_conforming_strings = $strings;" . <<'SQL' ], 'one string');
ALTER ROLE U&"nobody" UESCAPE '\' SET standard_conforming_strings FROM CURRENT
SQL
goes_on('a stored setting does not change how its command is parsed');
$g->ddl(<<'SQL');
SET ROLE nobody; SET lock_timeout = '7s'; SELECT set_config('search_path', '$user,public', false);
ALTER ROLE nobody SET lock_timeout FROM CURRENT; ALTER ROLE nobody SET check_function_bodies FROM CURRENT;
ALTER ROLE nobody SET search_path FROM CURRENT;
SQL
my $settings = q{SELECT ARRAY(SELECT unnest(rolconfig) ORDER BY 1) FROM pg_roles WHERE rolname = 'nobody'};

is($g->sql('b', $settings), $g->sql('a', $settings), 'FROM CURRENT stores the values of the client');
$g->ddl('ALTER ROLE nobody RESET standard_conforming_strings');

my $serializable = q{BEGIN ISOLATION LEVEL SERIALIZABLE; ALTER %s SET transaction_isolation = 'serializable'; COMMIT};

like($g->sql_as(/ROLE/ ? 'keeper' : $admin, 'a', sprintf($serializable, $_)), qr/0A000: cannot replicate a stored value/, "transaction_isolation is refused: $_")
  foreach 'ROLE keeper', 'FUNCTION kept';
like($g->sql_as('keeper', 'a', "ALTER ROLE keeper SET default_text_search_config = '$_'"), qr/0A000: cannot replicate text search/, "and so is configuration $_")
  foreach 'pg_temp_99.x', 'postgres.pg_catalog.english';

#
# Temporary objects
#

like($g->sql_as($admin, 'a', 'SET ROLE nobody; CREATE TEMP TABLE x (c int); GRANT EXECUTE ON FUNCTION f(x.c%TYPE) TO limited'),
	qr/0A000: .* depends on a temporary object/, '%TYPE of a temporary table is refused');

my $cast = 'CREATE TYPE pg_temp.e AS ENUM (); CREATE CAST (pg_temp.e AS int) WITH INOUT';

like($g->sql_as('nobody', 'a', $_), qr/0A000: cannot create a cast/, "refused: $_")
  foreach $cast, 'CREATE TYPE pg_temp.r AS RANGE (subtype = int); CREATE CAST (pg_temp.r[] AS pg_temp.r_multirange) WITH FUNCTION pg_temp.r_multirange(pg_temp.r[])';

#
# Locks
#

my $holder = session('locker', 'b');

$holder->query_safe(q{BEGIN; ALTER ROLE locker PASSWORD 'b'});
$g->sql_as('locker', 'a', q{ALTER ROLE locker PASSWORD 'a';} x 200 . q{ALTER ROLE locker SET work_mem = '5MB'});
goes_on('rows do not wait for commands that need a lock of their own role');
$holder->query_safe('ROLLBACK');
$holder->quit;
$g->sql('b', "SELECT replp2p.skip_failed(id) $failed AND command ~ 'PASSWORD'");
ok($g->eventually('b', q{SELECT rolconfig = '{work_mem=5MB}' FROM pg_roles WHERE rolname = 'locker'}), 'such a command runs later');

#
# Failed commands
#

$g->ddl('CREATE ROLE absent');
$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE absent RENAME TO hidden');
$g->sql('a', 'SET ROLE nobody; GRANT EXECUTE ON FUNCTION f TO absent, limited');
$g->sql('a', 'SET ROLE keeper; GRANT EXECUTE ON FUNCTION kept TO absent');
$g->ddl(<<'SQL');
CREATE OR REPLACE FUNCTION f(int) RETURNS text RETURN 'mended'; ALTER FUNCTION kept OWNER TO CURRENT_USER;
GRANT EXECUTE ON FUNCTION f, g TO locker; REVOKE EXECUTE ON FUNCTION g FROM locker;
SQL
is($g->sql('b', 'SELECT f(1)'), 'mended', 'an administrator does not wait for a failed command of such a role');
isnt($g->sql('b', q{SELECT proowner::regrole FROM pg_proc WHERE proname = 'kept'}), 'keeper', 'not even to take a function from its owner');

$g->ddl_alone('b', 'ALTER FUNCTION f OWNER TO keeper');
$g->ddl(q{CREATE OR REPLACE FUNCTION f(int) RETURNS text RETURN 'retried'});
$g->ddl_alone('b', 'ALTER FUNCTION f OWNER TO CURRENT_USER');
ok($g->eventually('b', q{SELECT f(1) = 'retried'}), 'nor if the command of the administrator is retried');

$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE hidden RENAME TO absent');
ok($g->eventually('b', "SELECT count(*) = 1 AND bool_and(error ~ 'a later schema change' AND command ~ 'kept') $failed"),
	'the failed command succeeds at last, and that of the former owner stays listed');
$g->ddl_alone('b', 'GRANT EXECUTE ON FUNCTION kept TO absent');
$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");

my $functions = q{SELECT proname, proowner::regrole, ARRAY(SELECT unnest(proacl)::text ORDER BY 1) FROM pg_proc WHERE proname IN ('f', 'g', 'kept') ORDER BY 1};

is($g->sql('b', $functions), $g->sql('a', $functions), 'and the nodes agree');

#
# Joins
#

# Start a join of b.
sub join_again
{
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');

	$g->sql('b', "SELECT replp2p.join_group('b', '" . $g->dsn_of('b') . "', '$invite', copy => 'differences')");
}

$g->sql('b', 'SELECT replp2p.leave_group()');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.stat_members') or die;
$g->sql('b', 'DROP EXTENSION replp2p');
my $older = session('nobody', 'b');

$older->query_safe($cast);
Replp2p::create_extension($g->node('b'));

# Commands about roles are not replicated from another database.
my $verifier = $g->sql('a', q{SELECT rolpassword FROM pg_authid WHERE rolname = 'locker'});

$g->node('a')->safe_psql('template1', 'SET ROLE nobody;' . sprintf($serializable, 'ROLE nobody'));
$g->node('a')->safe_psql('template1', "ALTER ROLE nobody PASSWORD '\$$verifier'");
my $reorders = session('keeper', 'a');

$reorders->query_safe('CREATE FUNCTION pg_temp.early(z) RETURNS int RETURN 1');
join_again();
ok($g->eventually('b', q{SELECT last_error ~ 'cast from .* depends on a temporary object' FROM replp2p.stat_join}),
	'a join names a temporary cast that is older than the extension');
$older->quit;
is(eval { $g->ready('b'); '' } // $@, '', 'neither a stored setting nor the order of the dump stops it');
$reorders->quit;
is($g->sql('b', q{SELECT rolpassword FROM pg_authid WHERE rolname = 'nobody'}), $verifier, 'a verifier with a leading "$" arrives')
  if Replp2p::major() < 18;
$g->stop;
done_testing();
