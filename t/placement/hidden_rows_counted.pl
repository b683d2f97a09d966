# A shell tells no more about the rows that a policy or a view hides than its replica does.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA merger; CREATE TABLE merger.x (id int PRIMARY KEY);
CREATE TABLE t (id int PRIMARY KEY, shown bool, pin int, r regclass); INSERT INTO t VALUES (1, false, 4711, 'merger.x');
ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (shown OR shown IS NULL);
CREATE TABLE u (id int PRIMARY KEY, who name, pin int); INSERT INTO u VALUES (1, 'alice', 4711);
ALTER TABLE u ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON u USING (who = current_user);
CREATE TABLE w (id int PRIMARY KEY, who name, pin int, r regclass); INSERT INTO w VALUES (1, 'alice', 4711, 'merger.x');
ALTER TABLE w ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON w USING (pg_has_role(who, 'MEMBER')); CREATE ROLE alice;
CREATE INDEX ON w USING hash (pin);
CREATE VIEW v WITH (security_barrier) AS SELECT * FROM w WHERE pg_has_role(who, 'MEMBER');
CREATE TABLE k (id numeric PRIMARY KEY, who name); INSERT INTO k VALUES (4711, 'alice');
ALTER TABLE k ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON k USING (who = current_user);
GRANT SELECT ON k, t, u, v, w TO mallory, alice;
SQL
$g->sql('a', "SELECT replp2p.set_placement('$_', nodes => '{b}')") for qw(k t u w);
$g->eventually('a', 'SELECT count(*) = 4 FROM replp2p.aside_tables WHERE emptied') or die;
foreach my $node (qw(b a))
{
	unlike($g->sql_as('mallory', $node, <<"SQL"), qr/4711|ERROR/, "$node: bisection finds no hidden value of $_") for qw(t u v w);
DO \$\$DECLARE low int = 0; high int = 9999; plan json; BEGIN
	WHILE low < high LOOP
		EXECUTE 'EXPLAIN (ANALYZE, FORMAT JSON) SELECT pin FROM $_ WHERE pin > ' || (low + high) / 2 INTO plan;
		IF plan::text ~ 'Removed by Filter": 1' THEN low = (low + high) / 2 + 1; ELSE high = (low + high) / 2; END IF;
	END LOOP;
	RAISE NOTICE 'pin %', low;
END\$\$
SQL
	unlike($g->sql_as('mallory', $node, 'TABLE w'), qr/merger/, "$node: no error quotes a hidden value");
}
like($g->sql_as('mallory', 'a', 'EXPLAIN SELECT id FROM w WHERE id > 5 AND pin > 5 ORDER BY pin LIMIT 1'), qr/WHERE(?!.*pin).*\bid\b/,
	'a holder filters and sorts such rows only by indexed columns');
unlike($g->sql_as('mallory', 'a', 'SET enable_sort = off; EXPLAIN SELECT id FROM u ORDER BY pin LIMIT 1'), qr/ORDER BY|ERROR/,
	'also if it can compute the policy: she can make it refuse her query');

# The snapshots of failed cursors are freed, and new ones get their addresses.
my $alice = $g->node('a')->background_psql('postgres', on_error_stop => 0);
$alice->query('SET ROLE alice; BEGIN;' . join('', map { "DECLARE c$_ CURSOR FOR SELECT 1 / (pin - 4711) FROM u;" } 1 .. 8)
	  . join('', map { "SAVEPOINT s; FETCH c$_; ROLLBACK TO s; RELEASE s;" } 1 .. 8));
$g->ddl(q{UPDATE u SET who = 'nobody'});
is(scalar $alice->query(join('', map { "DECLARE d$_ CURSOR FOR SELECT count(*) FROM u; FETCH d$_;" } 1 .. 12)), join("\n", (0) x 12),
	'a new cursor does not read in the snapshot of a failed one');
$alice->{stderr} = '';
is($alice->query_safe('COMMIT; SELECT 1'), 1, 'and the commit finds no snapshot left');
$alice->quit;

# The equality of numeric is not leakproof.
my @plans = map { $g->sql_as('mallory', 'a', "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF, BUFFERS OFF) SELECT FROM k WHERE id = $_") =~ s/$_/?/gr } 4711, 4712;
like($plans[0], qr/actual rows=0/, 'she finds no hidden row by its key');
is($plans[0], $plans[1], 'and that key looks like a missing one');
done_testing();
