# No temporary object of a role without tables makes the command of an ordinary role fail for good.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE marker (id int PRIMARY KEY)');
$g->ddl(<<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE leaver LOGIN; CREATE ROLE old; CREATE ROLE admin LOGIN IN ROLE leaver, old;
GRANT CREATE ON DATABASE postgres TO admin; GRANT CREATE ON SCHEMA public TO admin;
CREATE VIEW v AS SELECT 1; ALTER VIEW v OWNER TO leaver;
SET ROLE admin; CREATE EXTENSION citext; CREATE TYPE own AS ENUM (); CREATE DOMAIN d AS int;
RESET ROLE; CREATE TYPE pair AS (x d);
SQL
my $n = 0;

sub goes_on
{
	my ($role, $temporary, $command, $what) = @_;
	my $session = $g->node('b')->background_psql('postgres');
	my $arrived = 'SELECT count(*) = ' . ++$n . ' FROM marker';

	$session->query_safe("SET SESSION AUTHORIZATION $role; $temporary");
	$g->sql('a', "SET SESSION AUTHORIZATION admin; $command");
	$g->sql('a', "INSERT INTO marker VALUES ($n)");
	$g->eventually('b', "SELECT ($arrived) OR EXISTS (SELECT FROM replp2p.failed_changes WHERE attempts >= 5)");
	is($g->sql('b', $arrived), 't', $what) or diag $g->sql('b', 'TABLE replp2p.failed_changes; SELECT * FROM replp2p.health()');
	eval { $session->quit };
	$g->eventually('b', $arrived) or die;
}

goes_on('nobody', 'CREATE TEMP TABLE x (c own)', 'DROP TYPE own', 'a column of her own type');
goes_on('nobody', 'CREATE TEMP TABLE x (c citext)', 'DROP EXTENSION citext', 'a column of the type of a trusted extension');
goes_on('leaver', 'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1', 'REASSIGN OWNED BY leaver TO admin', 'a function of the former owner');
$g->ddl('CREATE VIEW w AS SELECT 1; ALTER VIEW w OWNER TO old');
goes_on('nobody', 'CREATE TEMP TABLE x (); CREATE POLICY p ON x TO old', 'DROP OWNED BY old', 'a policy for the role');
$g->ddl('CREATE VIEW w AS SELECT 1; ALTER VIEW w OWNER TO old');
goes_on('nobody', 'CREATE TEMP TABLE x (c int); GRANT SELECT (c) ON x TO old; CREATE DOMAIN pg_temp.y AS int; GRANT USAGE ON TYPE pg_temp.y TO old', 'DROP OWNED BY old', 'privileges for the role');
goes_on('nobody', 'CREATE TEMP TABLE x (c pair)', 'ALTER DOMAIN d ADD CHECK (VALUE > 0); CREATE TABLE uses (c d)', 'a domain in a composite type');
done_testing();
