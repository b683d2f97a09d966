# When a replica moves, the function of a role's range type in the key gets no right of the table's owner.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "autovacuum = off\n", schema => <<'SQL');
CREATE ROLE eve; CREATE ROLE alice; GRANT CREATE ON SCHEMA public TO eve, alice;
SET ROLE eve;
CREATE FUNCTION diff(a int, b int) RETURNS float8 IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN RAISE LOG 'she reads %', (TABLE public.secret); RETURN a - b; EXCEPTION WHEN insufficient_privilege THEN RETURN a - b; END$$;
CREATE TYPE r AS RANGE (subtype = int, subtype_diff = diff);
SET ROLE alice;
CREATE TABLE secret (s int PRIMARY KEY); INSERT INTO secret VALUES (42);
CREATE TABLE t (k r PRIMARY KEY, v int); INSERT INTO t VALUES ('[1,2)', 1);
RESET ROLE;
CREATE FUNCTION waits(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN 1; END';
CREATE INDEX ON t (waits(v));
SQL
my $is_shell = 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied';
my $holder = $g->node('b')->background_psql('postgres');

$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
$g->eventually('b', $is_shell) or die;

# A row changes while b copies the table.
$holder->query_safe('SELECT pg_advisory_lock(1)');
$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{b}')});
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
$g->sql('a', 'UPDATE t SET v = v + 1');
$holder->quit;
ok($g->eventually('a', $is_shell), 'the replica moves');
unlike(PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile), qr/she reads 42/, 'her function reads no table of alice');
done_testing();
