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
	my ($here, $there) = map { session_with($_, $script) } 'a', 'b';
	my $offset = -s $g->node('b')->logfile;

	like($g->sql_as($admin, 'a', 'ALTER TABLE t ALTER n TYPE bigint'), qr/2BP01: .*temporary object/, "the origin refuses to rebuild a temporary $user");
	$g->ddl('ALTER TABLE t ALTER other TYPE bigint, ALTER n SET NOT NULL');
	is($there->query_safe('SELECT 1'), 1, 'another column can get a new type');
	$here->query_safe('DISCARD TEMP');
	$g->sql('a', 'ALTER TABLE t ALTER n TYPE numeric');
	goes_on('another node drops the object');
	ok(!$g->node('b')->log_contains('sprung by 2', $offset), 'and runs none of its code');
	eval { $_->quit } foreach $here, $there;
}

#
# Constants that name what the server drops later.
#

my $toast = $g->sql('b', q{SELECT reltoastrelid FROM pg_class WHERE relname = 'marks'});
like($g->sql_as('nobody', 'b', <<"SQL"), qr/names a TOAST relation/, 'an inner command does not hide a constant of the outer one');
CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN CREATE TEMP TABLE y (); RETURN true; END';
CREATE DOMAIN pg_temp.k AS int CHECK (pg_temp.f());
CREATE DOMAIN pg_temp.d AS int CHECK ('{1}'::pg_temp.k[] IS NOT NULL) CHECK ('$toast'::regclass IS NOT NULL);
SQL

my $reader = session_with('b', 'BEGIN; DECLARE c CURSOR FOR SELECT FROM pg_class');
$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY late ON marks (v)');
$g->eventually('b', q{SELECT to_regclass('late_ccnew') IS NOT NULL});
like($g->sql_as('nobody', 'b', "CREATE TEMP VIEW x AS SELECT '$_'::regclass"), qr/names an invalid index/, "no temporary view keeps $_ from being dropped")
  foreach 'late', 'late_ccnew';
$reader->quit;

#
# A table that is an internal part of itself.
#

$g->ddl('CREATE TABLE model (id int)');
my $looped = session_with('b', q{CREATE TEMP TABLE p (a model) PARTITION BY LIST ((p IS NULL AND 'p'::regclass > 0))});
like($g->sql_as($admin, 'b', q{SELECT count(*) || ' results' FROM replp2p.verify()}), qr/^\d+ results/, 'schemas can be compared');
$g->sql('a', 'DROP TABLE model');
goes_on('the table is dropped if it prevents a command');
eval { $looped->quit };

#
# The owner of only views and functions.
#

$g->ddl(<<'SQL');
CREATE VIEW v AS SELECT n FROM t; CREATE RULE r AS ON DELETE TO v DO INSTEAD DELETE FROM t WHERE other = 1;
ALTER VIEW v ALTER n SET DEFAULT (NULL::t).other;
CREATE MATERIALIZED VIEW m AS SELECT 1; CREATE FUNCTION f() RETURNS numeric RETURN (SELECT n FROM t);
ALTER VIEW v OWNER TO viewer; ALTER TABLE m OWNER TO viewer; ALTER FUNCTION f OWNER TO viewer;
SQL
like($g->sql_as('viewer', 'a', "BEGIN; $_; ROLLBACK"), qr/42501: permission denied to replicate/, "refused: $_")
  foreach 'DROP VIEW v', 'DROP FUNCTION f', 'DROP RULE r ON v', 'ALTER RULE r ON v RENAME TO s', 'ALTER VIEW v RENAME n TO m',
  'CREATE OR REPLACE RULE r AS ON DELETE TO v DO INSTEAD NOTHING', 'ALTER VIEW v ALTER n DROP DEFAULT',
  'ALTER FUNCTION f DEPENDS ON EXTENSION plpgsql',
  'CREATE OR REPLACE TRIGGER g INSTEAD OF UPDATE ON v FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()';
unlike($g->sql_as('viewer', 'a', $_), qr/ERROR/, "allowed: $_")
  foreach 'GRANT SELECT ON v TO nobody', 'REFRESH MATERIALIZED VIEW m';

#
# A setval() of a role without tables fails on a node where the sequence is being altered.
#

$g->ddl('CREATE SEQUENCE s; GRANT UPDATE ON s TO nobody');
my $holder = session_with('b', 'RESET SESSION AUTHORIZATION; RESET ROLE; SET replp2p.replicate_ddl = off; BEGIN; ALTER SEQUENCE s CACHE 2');
$g->sql_as('nobody', 'a', q{SELECT setval('s', 1000000)});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'failed'}), 'setval() is set aside');
$g->sql('a', q{CREATE TABLE numbered (id bigint PRIMARY KEY DEFAULT nextval('s'))});
goes_on('a table that uses the sequence does not wait for it');
is($holder->query_safe('SELECT 1'), 1, 'although the lock is still held');
$holder->quit;
done_testing();
