# Temporary objects with invalid names or in long chains, and a command that waits for the lock of the
# database, stop no replication.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_stack_depth = 200kB\n", schema => <<'SQL');
CREATE TABLE marker (id int PRIMARY KEY); CREATE TYPE pair AS (x int); CREATE FUNCTION f() RETURNS bool RETURN true;
SQL

my $session = do { local $ENV{PGOPTIONS} = "-c my.name=x\xffx"; $g->node('a')->background_psql('postgres') };
$session->query_safe(q{DO $$BEGIN EXECUTE 'CREATE TEMP TABLE t (x int CONSTRAINT "' || current_setting('my.name') || '" CHECK (f()))'; END$$});
$g->sql('a', 'SET client_min_messages = error; DROP FUNCTION f CASCADE; INSERT INTO marker VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) FROM marker', 1), 'a command drops a temporary constraint with an invalid name');

my $chain = $g->node('b')->background_psql('postgres');
$chain->query_safe(<<'SQL');
CREATE FUNCTION pg_temp.f0() RETURNS bool RETURN NULL::pair IS NULL;
DO $$BEGIN FOR i IN 1..3500 LOOP
	EXECUTE format('CREATE FUNCTION pg_temp.f%s() RETURNS bool RETURN pg_temp.f%s()', i, i - 1);
	IF i % 200 = 0 THEN COMMIT; END IF;
END LOOP; END$$;
SQL
$g->sql('a', 'ALTER TYPE pair ADD ATTRIBUTE y int; CREATE TABLE paired (id int PRIMARY KEY, p pair); INSERT INTO paired VALUES (1, (1, 2))');
ok($g->eventually('b', 'SELECT p FROM paired', '(1,2)'), 'a long chain of temporary functions uses a type that changes');

my ($holder, $waiter) = map { $g->node('a')->background_psql('template1', on_error_stop => 0) } 1, 2;
$holder->query(q{BEGIN; COMMENT ON DATABASE postgres IS 'x'});
$waiter->query_until(qr/go/, "\\echo go\nALTER DATABASE postgres RENAME TO other;\n");
$g->node('a')->poll_query_until('template1', 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted') or die;
$session->query_safe('INSERT INTO marker VALUES (2)');
ok($g->eventually('b', 'SELECT count(*) FROM marker', 2), 'the workers go on while a rename of the database waits');
$_->quit foreach $holder, $waiter, $session, $chain;
done_testing();
