# A constant that names the temporary schema of another session does not get that session terminated.
# An object that all nodes have cannot become temporary.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
SET ROLE mallory; CREATE TABLE m.t (id int PRIMARY KEY);
SQL
my ($victim, $hers) = map { $g->node('b')->background_psql('postgres', on_error_stop => 0) } 1, 2;
my ($pid, $schema) = split /\|/, $victim->query_safe('CREATE TEMP TABLE x (); SELECT pg_backend_pid(), pg_my_temp_schema()::regnamespace');
like($g->sql_as('mallory', 'b', "ALTER TABLE m.t ADD n regnamespace DEFAULT '$schema'"), qr/ERROR: .*temporary/, 'no permanent object can have such a constant');
$hers->query("SET SESSION AUTHORIZATION mallory; CREATE TEMP TABLE y ();
	CREATE FUNCTION pg_temp.f(m.t, regnamespace DEFAULT '$schema') RETURNS int LANGUAGE sql AS 'SELECT 1'");
$g->sql('a', 'SET ROLE mallory; DROP TABLE m.t');
ok($g->eventually('b', "SELECT to_regclass('m.t') IS NULL"), 'her command is applied');
$g->sync;
is($g->sql('b', "SELECT count(*) FROM pg_stat_activity WHERE pid = $pid"), 1, 'the session of the superuser remains');
eval { $_->quit } for $victim, $hers;

$g->ddl('SET ROLE mallory; CREATE DOMAIN m.d AS int; CREATE FUNCTION m.f() RETURNS int RETURN 1');
foreach my $sql ('ALTER DOMAIN m.d SET DEFAULT pg_temp.one()', 'ALTER DOMAIN m.d ADD CHECK (pg_temp.one() = 1)',
	'CREATE OR REPLACE FUNCTION m.f() RETURNS int RETURN pg_temp.one()', "ALTER DOMAIN m.d SET DEFAULT '$schema'::regnamespace::int",
	"CREATE FUNCTION m.g(regnamespace DEFAULT '$schema') RETURNS int RETURN 1")
{
	like($g->sql_as('mallory', 'b', "CREATE FUNCTION pg_temp.one() RETURNS int RETURN 1; $sql"), qr/ERROR: .*cannot replicate/, $sql);
}
unlike($g->sql_as('mallory', 'b', 'CREATE TEMP TABLE x ();' . 'CREATE OR REPLACE FUNCTION m.h(x) RETURNS int RETURN 1;' x 2), qr/ERROR/,
	'a new function can use a temporary table');
done_testing();
