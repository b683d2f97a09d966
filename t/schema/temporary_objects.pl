# If a temporary object prevents a command of another node, apply waits, and health() gives the command that clears the
# way. Only a session that stays idle is ended.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.blocker_timeout = 0\n", schema => 'CREATE TABLE marks (id int PRIMARY KEY)');
my $n = 0;

$g->ddl(<<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE leaver LOGIN; CREATE ROLE admin IN ROLE leaver; GRANT CREATE ON SCHEMA public TO admin;
CREATE TABLE t (id int PRIMARY KEY, a int, b int, c int, d int, e int, f int, other int);
CREATE VIEW shown AS SELECT e FROM t; CREATE VIEW hers AS SELECT 1; ALTER VIEW hers OWNER TO leaver;
GRANT SELECT ON t TO nobody; CREATE TYPE pair AS (x int); CREATE DOMAIN checked AS int;
SQL

# Return a session on b that has run a script, and its PID.
sub session_with
{
	my ($script, $role) = @_;
	my $session = $g->node('b')->background_psql('postgres', extra_params => [ '-U', $role // 'nobody' ]);

	return ($session, $session->query_safe("$script; SELECT pg_backend_pid()"));
}

# Run a command on a, and write a row after it.
sub command { $g->sql('a', $_[0]); $g->sql('a', 'INSERT INTO marks VALUES (' . ++$n . ')'); return }
sub arrives { return $g->eventually('b', "SELECT max(id) = $n FROM marks") }
sub exists_session { return $g->sql('b', "SELECT count(*) FROM pg_stat_activity WHERE pid = $_[0]") }

# Wait until a hint of health() on b matches, and return the command at its end.
sub remedy
{
	my $query = "SELECT hint FROM replp2p.health() WHERE heard IS NULL AND hint ~ '$_[0]'";

	$g->eventually('b', "SELECT EXISTS ($query)") or die $g->sql('b', 'TABLE replp2p.failed_changes');
	return $g->sql('b', $query) =~ s/^.*?: //sr;
}

# Wait until apply has tried the failing command so many more times.
sub retried
{
	my $attempts = $g->sql('b', 'SELECT attempts FROM replp2p.failed_changes');

	$g->eventually('b', "SELECT attempts >= $attempts + $_[0] FROM replp2p.failed_changes") or die;
	return;
}

my ($bystander, $bystander_pid) = session_with('CREATE TEMP VIEW v AS SELECT other FROM t');

# A new column type makes the server parse constraints again, which evaluates their literals.
my $trap = <<'SQL';
CREATE DOMAIN pg_temp.trap AS int;
CREATE DOMAIN pg_temp.d AS t CHECK ((VALUE).d > cardinality('{1}'::pg_temp.trap[]));
CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE LOG ''sprung by %'', 1 + 1; RETURN true; END';
ALTER DOMAIN pg_temp.trap ADD CHECK (pg_temp.f()) NOT VALID
SQL

foreach my $case (
	[ 'CREATE TEMP VIEW v AS SELECT a FROM t', 'ALTER TABLE t ALTER a TYPE bigint' ],
	[ 'CREATE TEMP VIEW v AS SELECT a FROM t', 'ALTER TABLE t DROP a' ],
	[ 'CREATE TEMP VIEW v AS TABLE shown', 'BEGIN; DROP VIEW shown; ALTER TABLE t ALTER e TYPE bigint; COMMIT' ],
	[ 'CREATE TEMP TABLE r (r t[])', 'ALTER TABLE t ADD g int DEFAULT 1' ],
	[ 'CREATE TEMP TABLE x OF pair', 'ALTER TYPE pair ADD ATTRIBUTE y int' ],
	[ 'CREATE FUNCTION pg_temp.f(pair) RETURNS int RETURN 1', 'DROP TYPE pair' ],
	[ 'CREATE TEMP TABLE c AS SELECT 1::checked', 'ALTER DOMAIN checked ADD CHECK (VALUE > 0)' ],
	[ 'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1', 'SET ROLE admin; REASSIGN OWNED BY leaver TO admin', 'leaver' ],
	[ $trap, 'ALTER TABLE t ALTER d TYPE bigint' ])
{
	my ($session, $pid) = session_with($case->[0], $case->[2]);

	command($case->[1]);
	$g->sql('b', remedy("PID $pid has"));
	ok(arrives(), "health() names the session, and its command clears the way: $case->[1]");
	$session->{run}->kill_kill;
}
ok(!$g->node('b')->log_contains('sprung by 2'), 'apply runs no code of a temporary object');

my ($session, $pid) = session_with('CREATE TEMP TABLE x ()', 'leaver');
command('DROP ROLE leaver');
ok(arrives(), 'rows do not wait for DROP ROLE');
is($g->sql('b', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'leaver'}), 'f', 'the role cannot log in meanwhile');
like(remedy("PID $pid has"), qr/pg_terminate_backend\($pid\)/, 'health() names the session');
$session->quit;
ok($g->eventually('b', q{SELECT to_regrole('leaver') IS NULL}), 'the role is dropped when that has ended');

($session, $pid) = session_with('CREATE TEMP VIEW v AS SELECT b FROM t');
command('ALTER TABLE t DROP b');
remedy("PID $pid has");
retried(2);
is($session->query_safe('SELECT count(*) FROM v; DROP VIEW v'), 0, 'without a timeout, an idle session keeps its view');
ok(arrives(), 'replication goes on when it drops the view');

# The session is busy until the gate opens.
my $gate = $g->node('b')->background_psql('postgres');
$gate->query_safe('SELECT pg_advisory_lock(1)');
$session->query_until(qr/go/, "CREATE TEMP VIEW v AS SELECT c FROM t;\n\\echo go\nSELECT pg_advisory_lock(1);\n");
$g->eventually('b', "SELECT wait_event = 'advisory' FROM pg_stat_activity WHERE pid = $pid") or die;
$g->set('b', 'replp2p.blocker_timeout', '500ms');
command('ALTER TABLE t DROP c');
remedy("PID $pid has");
retried(4);
is(exists_session($pid), 1, 'a busy session outlasts the timeout');
$gate->quit;
ok(arrives(), 'replication goes on when it has been idle for that time');
is(exists_session($pid), 0, 'because it is ended');
$session->{run}->kill_kill;

$g->ddl_alone('b', 'CREATE VIEW lasting AS SELECT f FROM t');
command('ALTER TABLE t ALTER f TYPE bigint');
$g->eventually('b', 'SELECT attempts >= 5 FROM replp2p.failed_changes') or die;
is(exists_session($bystander_pid), 1, 'an idle session stays if its view is not the cause');
$g->ddl_alone('b', 'DROP VIEW lasting');
arrives() or die;

$g->node('b')->stop('immediate');
$bystander->{run}->kill_kill;
$g->node('b')->start;
command('ALTER TABLE t DROP other');
$g->sql('b', remedy('has ended'));
ok(arrives(), 'health() gives the command that drops a view which a crash has left');
is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');
done_testing();
