# A node accepts everyday SQL, and the other databases of its server notice nothing of it.
# Settings that are stored for the role for peers do not disturb other nodes.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([]);
my $node = $g->add_cluster('a', conf => "max_worker_processes = 8\nmax_parallel_workers = 8\n");

# Return the output and the errors of commands in a database without the extension.
sub elsewhere
{
	my (undef, $output, $errors) = $node->psql('other', $_[0]);
	return $output . $errors;
}

$g->sql('a', <<'SQL');
CREATE EXTENSION IF NOT EXISTS replp2p; CREATE DATABASE other; CREATE TABLE t (id int PRIMARY KEY);
CREATE ROLE ann LOGIN; CREATE ROLE bob; CREATE ROLE club; GRANT club TO ann WITH ADMIN OPTION; GRANT SELECT ON t TO ann, bob, club;
SQL

# A parallel query has all worker slots until the test releases a lock.
elsewhere(<<'SQL');
CREATE TABLE big WITH (parallel_workers = 8) AS SELECT generate_series(1, 10000) n; CREATE TABLE gate ();
CREATE FUNCTION passes(int) RETURNS bool PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN true; END';
SQL
my ($gate, $report) = map { $node->background_psql('other', on_error_stop => 0) } 1, 2;

$gate->query_safe('BEGIN; LOCK gate');
$report->query_until(qr/go/, <<'SQL');
SET max_parallel_workers_per_gather = 8; SET parallel_setup_cost = 0;
\echo go
SELECT count(*) AS n FROM big WHERE passes(n) \gset
SQL
$g->eventually('a', q{SELECT count(*) >= 5 FROM pg_stat_activity WHERE backend_type = 'parallel worker'}) or die 'no parallel query';
$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
ok($g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'no free slot'}), 'health() says that a worker lacks a slot');
$gate->quit;
is($report->query('SELECT :n'), 10000, 'a parallel query in another database survives create_group()');
$report->quit;
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'the node starts after it');
push @{ $g->{names} }, 'a';

$g->eventually('a', q{SELECT count(*) = 2 FROM pg_db_role_setting WHERE setrole::regrole::text IN ('bob', 'club')}) or die 'the roles are not adopted';
is(elsewhere("SET ROLE ann; $_"), '', "accepted in another database: $_")
  foreach 'GRANT club TO bob', 'CREATE DOMAIN pg_temp.text AS varchar(2)',
  q{DO $$BEGIN EXECUTE format('ALTER ROLE ann IN DATABASE other SET search_path = %s x', repeat('x,', 30000)); END$$};
like(elsewhere(<<'SQL'), qr/Output: setval/, 'a function that calls setval() is inlined there');
CREATE SEQUENCE s; CREATE FUNCTION restart() RETURNS bigint RETURN setval('s', 1); EXPLAIN VERBOSE SELECT restart();
SQL
is(elsewhere(q{CREATE SCHEMA s; BEGIN; ALTER SCHEMA s RENAME TO r; SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND objsubid = 1}),
	0, 'and the name of a schema is not locked');

my ($peer) = $g->dsn_of('a') =~ /user=(\w+)/;

$g->sql('a', "ALTER ROLE $peer SET $_")
  foreach 'statement_timeout = 1', 'idle_session_timeout = 1', 'default_transaction_read_only = on', 'default_transaction_isolation = serializable';
$g->add_cluster('b');
$g->join('b', 'a');
$g->sql('a', 'INSERT INTO t VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'a node joins and replicates, whatever timeouts the role for peers has');

is($g->sql_as('ann', 'a', $_), "\n", "accepted on a node: $_")
  foreach 'CREATE TEMP TABLE line (n int)', 'CREATE TEMP VIEW path AS SELECT', 'SELECT 1 INTO TEMP x; ALTER TABLE x RENAME TO text';
$g->sql('a', 'INSERT INTO t VALUES (2)');
ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'these commands hold up nothing');
done_testing();
