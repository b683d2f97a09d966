# A rejoin waits for temporary objects, and gives no dropped role the rights of its successor.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
$g->ddl('CREATE ROLE nobody LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE carl LOGIN; CREATE ROLE keeper;
	CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f OWNER TO keeper; GRANT CREATE ON SCHEMA public TO keeper');

# Run statements on a, and return the client when it has reached pg_sleep().
sub sleeper
{
	my ($role, @statements) = @_;
	my $client = $g->client('a', '', 'psql', '-XAtq', '-U', $role, map { ('-c', $_) } @statements, 'SELECT pg_sleep(1000)');

	$g->eventually('a', "SELECT wait_event = 'PgSleep' FROM pg_stat_activity WHERE application_name = '$client->{application}'") or die;
	return $client;
}

sub clients_end
{
	$g->sql('a', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '$_->{application}'") foreach @_;
	$_->{handle}->finish foreach @_;
}

sub rejoin_after
{
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->sql('b', $_[0]);
	$g->lose_slot('a');
	$g->sql('a', 'SELECT replp2p.rejoin()');
}

my $renew = 'DROP ROLE %1$s; CREATE ROLE %1$s; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO %1$s';
my @clients = (sleeper('bob', 'CREATE TEMP TABLE x ()'), sleeper('nobody', 'CREATE TEMP VIEW x AS SELECT f()'));
rejoin_after(sprintf($renew, 'bob') . '; SET ROLE keeper; DROP FUNCTION f');
foreach my $client (@clients)
{
	ok($g->eventually('a', "SELECT count(*) > 0 FROM replp2p.health(), pg_stat_activity WHERE application_name = '$client->{application}'
		AND hint ~ ('PID ' || pid || ' has')"), 'health() names a session whose temporary object prevents a missed command') or die;
	clients_end($client);
}
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'the join then continues') or die;

my $carl = $g->sql('a', q{SELECT 'carl'::regrole::oid});
$g->node('a')->safe_psql('template1', 'SET ROLE carl; SELECT lo_create(0)');
rejoin_after(sprintf($renew, 'carl'));
$g->eventually('a', q{SELECT last_error ~ '"carl"' FROM replp2p.stat_join}) or die;
is($g->sql('a', "SELECT rolcanlogin, has_function_privilege(oid, 'pg_read_file(text)', 'EXECUTE') FROM pg_roles WHERE oid = $carl"), 'f|f',
	'a role that cannot be dropped loses its login, and gets nothing of its successor');
$g->sql('a', 'SET client_min_messages = error; ALTER ROLE carl RENAME TO former_carl');
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'the join continues when it is renamed') or die;
is($g->sql('a', "SELECT has_function_privilege(oid, 'pg_read_file(text)', 'EXECUTE') FROM pg_roles WHERE rolname ~ 'carl' ORDER BY rolname"),
	"t\nf", 'and creates the successor');

$g->sql('a', 'SET replp2p.replicate_roles = off; CREATE ROLE taken');
my $former = $g->sql('a', q{SELECT 'nobody'::regrole::oid});
rejoin_after('ALTER ROLE nobody RENAME TO taken; CREATE ROLE nobody; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO nobody');
$g->eventually('a', q{SELECT last_error ~ 'schema' FROM replp2p.stat_join}) or die;
is($g->sql('a', "SELECT has_function_privilege($former, 'pg_read_file(text)', 'EXECUTE')"), 'f', 'nor does one that cannot be renamed');
done_testing();
