# A join copies the settings of a role. Its open verify() and its temporary functions do not disturb apply.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $long = 'app.' . 'x' x 50 . '.only_this_tenant_id';
my $g = Replp2p->group([ 'a', 'b' ], schema => qq{
	CREATE ROLE eve LOGIN; ALTER ROLE eve SET $long = 7;
	CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE x (id int PRIMARY KEY); CREATE TABLE y (id int PRIMARY KEY); GRANT SELECT ON x TO eve});
like($g->sql_as('eve', 'b', "SELECT current_setting('$long')"), qr/^7$/m, 'a join copies a setting with a long name');

$g->ddl_alone('a', 'GRANT EXECUTE ON FUNCTION replp2p.verify TO eve');
$g->sql('a', 'SELECT replp2p.verify()');
my $eve = $g->node('a')->background_psql('postgres');
my $verified = 'SELECT count(*) FROM replp2p.verified_tables';
$eve->query_safe('SET ROLE eve; SET client_min_messages = error; BEGIN; SELECT replp2p.verify()');
$g->ddl('DROP TABLE x, y');
ok($g->eventually('a', $verified, 2), 'apply does not wait for the result of her verify()');
$eve->quit;
ok($g->eventually('a', $verified, 1), 'and deletes it later');

$eve = $g->node('b')->background_psql('postgres', on_error_stop => 0);
$eve->query_safe(q{SET ROLE eve; SET synchronous_commit = off; CREATE FUNCTION pg_temp.f0(t, t, replp2p.conflict) RETURNS int RETURN 1});
$eve->query_until(qr/go/, <<'SQL');
\echo go
DO $$BEGIN FOR i IN 0 .. 1e6 LOOP EXECUTE format('ALTER FUNCTION pg_temp.f%s RENAME TO f%s', i, i + 1); COMMIT; PERFORM pg_sleep(0.001); END LOOP; END$$;
SQL
$g->ddl('BEGIN;' . 'ALTER TABLE t RENAME id TO k; ALTER TABLE t RENAME k TO id;' x 20 . 'COMMIT');
is($g->sql('b', q{SELECT count(*) FROM replp2p.table_changes c WHERE c::text ~ 'pg_temp'}), 0, 'her renames do not count as those of another command');
$g->sql('b', q{SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query ^@ 'DO $$'});
$eve->quit;
done_testing();
