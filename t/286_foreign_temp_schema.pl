# A constant that names the temporary schema of another session does not get that session terminated.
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
done_testing();
