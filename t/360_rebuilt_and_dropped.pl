# A role without tables gets no object of its own into the command of another role, and cannot let the nodes
# disagree on what depends on a table.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE marks (id int PRIMARY KEY, v text)');
my $admin = $g->sql('a', 'SELECT current_user');
my $n = 0;

$g->ddl('CREATE ROLE nobody LOGIN; CREATE ROLE viewer LOGIN');

# Return a session of the role nobody that has run a script.
sub session_with
{
	my ($node, $script) = @_;
	my $session = $g->node($node)->background_psql('postgres');

	$session->query_safe("SET SESSION AUTHORIZATION nobody; $script");
	return $session;
}

sub goes_on
{
	$g->sql('a', 'INSERT INTO marks VALUES (' . ++$n . ')');
	ok($g->eventually('b', "SELECT max(id) = $n FROM marks"), $_[0]);
}

#
# A new column type makes the server parse constraints, indexes and statistics again. That evaluates their literals.
#

my $expression = q{((pg_temp.some_row()).n + cardinality('{1}'::pg_temp.trap[]))};
foreach my $user ("DOMAIN pg_temp.d AS int CHECK ($expression > 0)", "INDEX ON x ((i + $expression))",
	"STATISTICS pg_temp.s ON (i + $expression) FROM x")
{
	my $script = qq{CREATE FUNCTION pg_temp.some_row() RETURNS t IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE DOMAIN pg_temp.trap AS int; CREATE TEMP TABLE x (i int); CREATE $user;
		CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE LOG ''sprung by %'', 1 + 1; RETURN true; END';
		ALTER DOMAIN pg_temp.trap ADD CHECK (pg_temp.f()) NOT VALID};

	$g->ddl('DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, n int, other int)');
	my $there = session_with('b', $script);
	my $offset = -s $g->node('b')->logfile;

	$g->ddl('ALTER TABLE t ALTER other TYPE bigint, ALTER n SET NOT NULL');
	is($there->query_safe('SELECT 1'), 1, 'another column can get a new type');
	$g->sql('a', 'ALTER TABLE t ALTER n TYPE numeric');
	goes_on('another node drops the object');
	ok(!$g->node('b')->log_contains('sprung by 2', $offset), 'and runs none of its code');
	eval { $there->quit };
}

#
# A table that is an internal part of itself.
#

$g->ddl('CREATE TABLE model (id int)');
my $looped = session_with('b', q{CREATE TEMP TABLE p (a model) PARTITION BY LIST ((p IS NULL AND 'p'::regclass > 0))});
like($g->sql_as($admin, 'b', q{SELECT count(*) || ' results' FROM replp2p.verify()}), qr/^\d+ results/, 'schemas can be compared');
$g->sql('a', 'DROP TABLE model');
goes_on('the table is dropped if it prevents a command');
eval { $looped->quit };

done_testing();
