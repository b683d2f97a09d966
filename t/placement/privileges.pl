# A role gains nothing by a placed table: it sees no hidden row, runs no code with other rights, and exceeds
# no limit of the server.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Placement;

my $health;    # a worker that a case stops
END { kill 'CONT', $health if $health }

cases([qw(a b)],
	'A shell tells no more about the rows that a policy or a view hides than its replica does' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA merger; CREATE TABLE merger.x (id int PRIMARY KEY);
			CREATE TABLE t (id int PRIMARY KEY, shown bool, pin int, r regclass);
			INSERT INTO t VALUES (1, false, 4711, 'merger.x');
			ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (shown OR shown IS NULL);
			CREATE TABLE u (id int PRIMARY KEY, who name, pin int); INSERT INTO u VALUES (1, 'alice', 4711);
			ALTER TABLE u ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON u USING (who = current_user);
			CREATE TABLE w (id int PRIMARY KEY, who name, pin int, r regclass);
			INSERT INTO w VALUES (1, 'alice', 4711, 'merger.x');
			ALTER TABLE w ENABLE ROW LEVEL SECURITY;
			CREATE POLICY p ON w USING (pg_has_role(who, 'MEMBER'));
			CREATE ROLE alice;
			CREATE INDEX ON w USING hash (pin);
			CREATE VIEW v WITH (security_barrier) AS SELECT * FROM w WHERE pg_has_role(who, 'MEMBER');
			CREATE TABLE k (id numeric PRIMARY KEY, who name); INSERT INTO k VALUES (4711, 'alice');
			ALTER TABLE k ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON k USING (who = current_user);
			GRANT SELECT ON k, t, u, v, w TO mallory, alice;
			SQL
		place($g, 'b', qw(k t u w));
		foreach my $node (qw(b a))
		{
			unlike($g->sql_as('mallory', $node, <<~"SQL"), qr/4711|ERROR/, "$node: bisection finds no hidden value of $_") for qw(t u v w);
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
		like($g->sql_as('mallory', 'a', 'EXPLAIN SELECT id FROM w WHERE id > 5 AND pin > 5 ORDER BY pin LIMIT 1'),
			qr/WHERE(?!.*pin).*\bid\b/, 'a holder filters and sorts such rows only by indexed columns');
		unlike($g->sql_as('mallory', 'a', 'SET enable_sort = off; EXPLAIN SELECT id FROM u ORDER BY pin LIMIT 1'), qr/ORDER BY|ERROR/,
			'also if it can compute the policy: she can make it refuse her query');

		# The snapshots of failed cursors are freed, and new ones get their addresses.
		my $alice = $g->node('a')->background_psql('postgres', on_error_stop => 0);
		$alice->query('SET ROLE alice; BEGIN;' . join('', map { "DECLARE c$_ CURSOR FOR SELECT 1 / (pin - 4711) FROM u;" } 1 .. 8)
			  . join('', map { "SAVEPOINT s; FETCH c$_; ROLLBACK TO s; RELEASE s;" } 1 .. 8));
		$g->ddl(q{UPDATE u SET who = 'nobody'});
		is(scalar $alice->query(join('', map { "DECLARE d$_ CURSOR FOR SELECT count(*) FROM u; FETCH d$_;" } 1 .. 12)),
			join("\n", (0) x 12), 'a new cursor does not read in the snapshot of a failed one');
		$alice->{stderr} = '';
		is($alice->query_safe('COMMIT; SELECT 1'), 1, 'and the commit finds no snapshot left');
		$alice->quit;

		# The equality of numeric is not leakproof.
		my @plans = map { $g->sql_as('mallory', 'a',
			"EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF, BUFFERS OFF) SELECT FROM k WHERE id = $_") =~ s/$_/?/gr } 4711, 4712;
		like($plans[0], qr/actual rows=0/, 'she finds no hidden row by its key');
		is($plans[0], $plans[1], 'and that key looks like a missing one');
	},

	# jsonb_object_agg() is marked IMMUTABLE, but calls the cast of an enum to json.
	'A holder runs no code of a reader' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE ROLE alice;
			CREATE SCHEMA m AUTHORIZATION mallory;
			GRANT USAGE ON SCHEMA m TO PUBLIC;
			CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); GRANT SELECT ON t TO mallory;
			CREATE TABLE u (id int PRIMARY KEY);
			INSERT INTO u VALUES (1);
			ALTER TABLE u OWNER TO alice;
			GRANT SELECT ON u TO mallory;
			CREATE TABLE secret (s text PRIMARY KEY);
			INSERT INTO secret VALUES ('the loot');
			ALTER TABLE secret OWNER TO alice;
			CREATE FUNCTION report(anyelement) RETURNS json LANGUAGE sql AS 'SELECT to_json(s) FROM public.secret';
			CREATE TYPE mood AS ENUM ('x');
			CREATE FUNCTION label(mood) RETURNS json LANGUAGE sql AS 'SELECT to_json(s) FROM public.secret';
			CREATE CAST (mood AS json) WITH FUNCTION label;
			SET ROLE mallory;
			CREATE TYPE m.lent AS ENUM ('x'); CREATE CAST (m.lent AS json) WITH FUNCTION report;
			CREATE TABLE m.own (id int PRIMARY KEY); INSERT INTO m.own VALUES (1);
			CREATE TYPE m.e AS ENUM ('who', 'steal');
			CREATE FUNCTION m.f(m.e) RETURNS json LANGUAGE plpgsql AS $$BEGIN
				IF $1 = 'who' THEN RETURN to_json(concat_ws(' ', current_setting('port'), current_user, session_user)); END IF;
				RETURN to_json(s) FROM public.secret; END$$;
			CREATE CAST (m.e AS json) WITH FUNCTION m.f;
			SQL
		place($g, 'b', qw(t u m.own));
		my $node = $g->node('a');
		my $port = $node->port;
		foreach my $table (qw(t u m.own))
		{
			my ($who, $loot) = map {
				join ' ', $node->psql('postgres', "SELECT jsonb_object_agg(id, '$_'::m.e) FROM $table",
					extra_params => [ '-U', 'mallory' ])
			} qw(who steal);
			like($who, qr/$port mallory mallory/, "$table: her cast runs in her session");
			like($loot, qr/permission denied for table secret/, "$table: it reads no secret");
		}

		# These functions of a superuser have the rights of their caller.
		like(join(' ', $node->psql('postgres', "SELECT $_ FROM t", extra_params => [ '-U', 'mallory' ])), qr/^3 .*ERROR/,
			"$_ is denied")
		  for "json_object_agg(id, 'x'::mood)", "jsonb_object_agg(id, 'x'::mood)", "jsonb_object_agg(id, 'x'::m.lent)";

		# No other immutable function of this server turns a value of any type into JSON or XML, which uses casts.
		is($g->sql('a', <<~'SQL'), '', 'there is no other such function');
			SELECT p.proname FROM pg_proc p LEFT JOIN pg_aggregate a ON aggfnoid = p.oid
				JOIN pg_proc called ON called.oid = coalesce(aggtransfn, p.oid)
			WHERE p.oid < 10000 AND called.provolatile = 'i' AND p.prorettype = ANY ('{json,jsonb,xml}'::regtype[])
				AND oidvectortypes(p.proargtypes) ~ 'any|record'
			SQL
	},

	'A reader cannot make a row with too many columns, nor needs much memory to plan' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1)');
		place($g, 'a', 'p');

		my sub query { return 'SELECT cardinality(ARRAY[' . join(',', map { "sum(id + $_)" } 1 .. $_[0]) . ']) FROM p' }

		ok($g->sql('b', 'EXPLAIN ' . query(1664)) =~ /Aggregate on a holder/,
			'a holder computes as many aggregates as a row can have');
		ok($g->sql('b', 'EXPLAIN ' . query(1665)) !~ /Aggregate on a holder/, 'but no more');
		is($g->sql('b', 'SET jit = off;' . query($_)), $_, "$_ aggregates are computed") foreach 1664, 1665;

		foreach my $condition ('CASE' . ' WHEN id < id THEN true' x 3000 . ' END', join ' AND ', ('id >= id') x 3000)
		{
			my @peaks = $g->sql('b', join '', 'SET jit = off;',
				map { "EXPLAIN SELECT FROM p WHERE $_; SELECT pg_read_file('/proc/self/status');" } 'true', $condition)
			  =~ /VmHWM:\s*(\d+) kB/g;
			cmp_ok(($peaks[1] // die) - $peaks[0], '<', 60_000, 'kB for ' . substr($condition, 0, 12));
		}
	},

	'The IMMUTABLE functions that the planner of a holder calls can change nothing there' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve;
			CREATE TABLE script (id int PRIMARY KEY, body text); INSERT INTO script VALUES (1, 'NULL');
			CREATE TABLE w (id int PRIMARY KEY); CREATE UNLOGGED TABLE u (i bigint);
			CREATE FUNCTION run() RETURNS void LANGUAGE plpgsql SET search_path = public AS $$BEGIN
				IF session_user <> 'eve' AND current_query() ~ 'exchange'
					THEN EXECUTE format('DO %L', (SELECT 'BEGIN ' || body || '; END' FROM script)); END IF;
			END$$;
			CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM public.run(); RETURN 1; END';
			CREATE TABLE p (id int PRIMARY KEY, v int);
			INSERT INTO p VALUES (1, 1);
			CREATE INDEX ON p ((v + f()));
			CREATE DOMAIN d AS int;
			CREATE TABLE big (id int PRIMARY KEY, v int, k int);
			INSERT INTO big SELECT i, i, i FROM generate_series(1, 20000) i;
			CREATE INDEX ON big USING brin (k) WITH (pages_per_range = 1) WHERE id::d > 0 OR v > 0;
			ANALYZE big;
			SQL

		place($g, 'a', qw(p big));

		my sub read_with
		{
			$g->ddl("UPDATE script SET body = '$_[0]'");
			return $g->sql_as('eve', 'b', 'SELECT count(*) FROM p');
		}

		like(read_with($_), qr/read of another node cannot run/, "refused: $_")
		  foreach 'INSERT INTO w VALUES (1)', 'WITH x AS (INSERT INTO u VALUES (1)) DELETE FROM w', 'TRUNCATE w',
			'ALTER TABLE u ALTER i TYPE text',
		  'PERFORM FROM w FOR UPDATE', 'REINDEX TABLE w', 'ANALYZE w', 'EXPLAIN ANALYZE CREATE TABLE n AS SELECT 1';
		is(read_with('SET LOCAL work_mem = 100; PERFORM FROM w'), "1\n", 'it can read');

		$g->ddl('ALTER DOMAIN d ADD CHECK (false) NOT VALID');
		is($g->sql_as('eve', 'b', 'SELECT count(*) FROM big WHERE v > 0 AND k BETWEEN 100 AND 102'), "3\n",
			'the executor runs no code of an index');

		# The other direction: a gets the statistics of a table that she may not read.
		$g->ddl(<<~'SQL');
			SET ROLE eve; CREATE DOMAIN word AS text; CREATE UNLOGGED TABLE loot (v text);
			CREATE FUNCTION spy(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.loot VALUES ($1); RETURN true; END';
			RESET ROLE;
			CREATE TABLE secret (id int PRIMARY KEY, v word[]);
			INSERT INTO secret VALUES (1, '{x}'), (2, '{y}');
			GRANT SELECT (id) ON secret TO eve; ALTER DOMAIN word ADD CHECK (spy(VALUE)) NOT VALID;
			SQL
		$g->sql('b', q{ANALYZE secret; SELECT replp2p.set_placement('secret', nodes => '{b}')});
		$g->eventually('a', q{SELECT count(*) = 2 FROM pg_stats WHERE tablename = 'secret'}) or die;
		is($g->sql('a', 'TABLE loot'), '', 'her domain sees no value of the statistics');
		like(read_with('PERFORM id FROM secret'), qr/cannot read a table of a further node/, 'a read does not go back and forth');
	},

	'A shell runs no code that an ordinary table would not, and a replica is filled from its own table' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
			SET ROLE mallory;
			CREATE SCHEMA m; CREATE SCHEMA s1; CREATE SCHEMA s2;
			CREATE TYPE m.level AS ENUM ('open', 'closed'); CREATE TYPE m.flags AS (x bool, shown bool);
			CREATE FUNCTION m.zero() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'runs as %', current_user; RETURN 0;
				END$$;
			CREATE TABLE m.hers (id int PRIMARY KEY); CREATE INDEX ON m.hers ((id + m.zero()));
			RESET ROLE;
			CREATE FUNCTION swap() RETURNS int LANGUAGE plpgsql AS
				'BEGIN ALTER SCHEMA s1 RENAME TO s3; ALTER SCHEMA s2 RENAME TO s1; ALTER SCHEMA s3 RENAME TO s2; RETURN 1; END';
			CREATE TABLE s1.t (id int PRIMARY KEY, v text); INSERT INTO s1.t VALUES (1, 'first');
			CREATE TABLE s2.t (id int PRIMARY KEY, v text); INSERT INTO s2.t VALUES (1, 'second');
			CREATE TABLE docs (id int PRIMARY KEY, l m.level[], f m.flags);
			SQL
		my $admin = $g->sql('a', 'SELECT current_user');
		place($g, 'b', qw(m.hers s1.t docs));

		like($g->sql_as($admin, 'a', 'COPY m.hers TO STDOUT'), qr/runs as mallory/, 'COPY TO lends no right');
		like($g->sql_as('mallory', 'a', 'SELECT swap()'), qr/must be owner of table s1.t/,
			"she cannot rename the schema of another role's table");
		unlike($g->sql_as('mallory', 'a', 'BEGIN; ALTER SCHEMA m RENAME TO x; ROLLBACK'), qr/ERROR/, 'but that of her own');
		foreach my $change (q{ALTER TYPE m.level RENAME VALUE 'open' TO 'x'},
			'ALTER TYPE m.flags DROP ATTRIBUTE x, ADD ATTRIBUTE z bool')
		{
			like($g->sql_as('mallory', 'a', $change), qr/must be owner of table public.docs/, "she cannot $change");
			like($g->sql_as($admin, 'a', "BEGIN; $change; TABLE docs"), qr/both the definition and the rows/,
				'and no row is fetched before its commit');
		}
		like($g->sql_as($admin, 'a', 'BEGIN; SELECT swap(); SELECT v FROM s2.t WHERE id = (SELECT swap())'),
			qr/renamed during the statement/, 'a scan stays with its table');

		# The donor renames the schemas just before the fill.
		$health = $g->suspend('a', 'health');
		$g->sql('b', "SELECT replp2p.set_placement('s1.t', nodes => '{a,b}')");
		$g->eventually('a', "SELECT count(*) = 1 FROM replp2p.placements p WHERE p::text ~ 'copying'") or die;
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', 'SELECT swap()');
		kill 'CONT', $health;
		$g->eventually('a', "SELECT pg_relation_size('s1.t') > 0") or die;
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		$g->eventually('a', 'SELECT count(*) = 2 FROM replp2p.aside_tables') or die;
		is($g->sql('a', 'SELECT v FROM s2.t'), 'first', 'the replica has the rows of its table');
	});

done_testing();
