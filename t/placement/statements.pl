# Every statement and schema change has the same result on a node that has a replica of its table and on one
# that has none, or is refused.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Placement;

my $roles = 'CREATE ROLE app LOGIN; CREATE ROLE reader LOGIN';
my $g = Replp2p->group(['a'], schema => "$roles;\n" . <<'SQL');
GRANT CREATE ON SCHEMA public TO app, reader;
SET ROLE app;
CREATE TYPE mood AS ENUM ('sad', 'happy');
CREATE TABLE acc (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, v varchar, m mood, twice int GENERATED ALWAYS AS (n * 2) STORED);
CREATE TABLE plain (id int PRIMARY KEY, v int);
CREATE TABLE part (id int PRIMARY KEY, v int) PARTITION BY HASH (id);
SELECT format('CREATE TABLE part_%s PARTITION OF part FOR VALUES WITH (modulus 10, remainder %s)', i, i)
	FROM generate_series(0, 9) i \gexec
INSERT INTO acc SELECT i, i, 'v' || i, 'sad' FROM generate_series(1, 2000) i;
INSERT INTO plain SELECT i, i FROM generate_series(1, 10) i;
INSERT INTO part SELECT i, i FROM generate_series(1, 200) i;
CREATE FUNCTION first_plain() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT min(id) FROM plain); END';
CREATE DOMAIN known AS int CHECK (VALUE BETWEEN first_plain() AND current_setting('app.most')::int);
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY REFERENCES parent); CREATE TABLE keyless (id int);
ALTER TABLE acc ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON acc TO reader USING (id < 4); GRANT SELECT, UPDATE ON acc TO reader;
SQL

foreach my $name ('b', 'c')
{
	$g->add_cluster($name)->safe_psql('postgres', $roles);
	$g->join($name, 'a');
}

sub app { return $g->sql_as('app', @_) }

$g->eventually($_, q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) foreach $g->names;
$g->sql('a', 'GRANT EXECUTE ON FUNCTION replp2p.set_placement TO app');
is(app('a', q{SELECT replp2p.set_placement('acc', 2)}), "\n", 'the owner chooses the number of replicas');
my @with = settled($g, 'acc', 2);
my ($without) = grep { my $name = $_; !grep { $_ eq $name } @with } $g->names;
my ($primary) = $g->sql($without, q{SELECT node_name FROM replp2p.placements WHERE relation = 'acc'::regclass LIMIT 1});
note("acc is on @with, and not on $without");

my @statements = (
	'conditions' => q{SELECT id FROM acc WHERE coalesce(v, 'x') = 'v5' OR greatest(id, 3) = 3;
		SELECT id FROM acc WHERE (v, id) > ('v998', 0) AND ARRAY[id] <> ARRAY[999] ORDER BY v, id LIMIT 2;},
	'lock of another table' => q{SELECT plain.id FROM plain, acc WHERE plain.id = acc.id AND acc.v = 'v4' FOR UPDATE OF plain;},
	'SELECT' => q{SELECT * FROM acc WHERE id = 5; SELECT count(*), sum(n), max(twice) FROM acc;
		SELECT a.id FROM acc a JOIN plain p USING (id) WHERE p.v < 3 ORDER BY 1;},
	'INSERT' => q{INSERT INTO acc (id, n) VALUES (3001, 5) RETURNING *; INSERT INTO acc (id) VALUES (1);},
	'UPDATE' => q{UPDATE acc SET n = n + 1, m = 'happy' WHERE id < 4 RETURNING id, n, m; \echo :ROW_COUNT},
	'DELETE' => q{DELETE FROM acc WHERE id > 1990; \echo :ROW_COUNT},
	'ON CONFLICT' => q{INSERT INTO acc AS o (id, n) VALUES (1, 7) ON CONFLICT (id) DO UPDATE SET n = o.n + excluded.n RETURNING n;},
	'prepared' => q{PREPARE p(int) AS SELECT n FROM acc WHERE id = $1; } . join('', map { "EXECUTE p($_);" } 1 .. 7),
	'many prepared' => join('',
		map { "PREPARE m$_(int) AS SELECT n + $_ FROM acc WHERE id = \$1; EXECUTE m$_(1);" } 1 .. 130) . 'EXECUTE m1(2); EXECUTE m130(3);',
	'a variable that changes its type' => q{DO $$ DECLARE r record; BEGIN
			FOR i IN 1 .. 3 LOOP IF i < 3 THEN SELECT 'text'::text AS x INTO r; ELSE SELECT 7 AS x INTO r; END IF; UPDATE acc SET v = r.x WHERE id = 1; END LOOP;
		END $$;},
	'settings' => q{SET LOCAL default_text_search_config = 'english'; SELECT to_tsvector(v || ' runs') FROM acc WHERE id = 5;
		SET LOCAL standard_conforming_strings = off; PREPARE s(int) AS SELECT 'a\\\\b' FROM acc WHERE id = $1; EXECUTE s(1); SET LOCAL standard_conforming_strings = on; EXECUTE s(1);},
	'settings that were reset, and those of extensions' => q{BEGIN; SET LOCAL app.none = 'a'; COMMIT; DO 'BEGIN END'; SET plpgsql.print_strict_params = on; SET array_nulls = off; SET IntervalStyle = 'sql_standard';
		PREPARE a(text[], interval) AS SELECT current_setting('app.none', true) IS NULL, current_setting('plpgsql.print_strict_params'), $1, $2 FROM acc WHERE id = 5;
		EXECUTE a(ARRAY['a', NULL], make_interval(days => -1, hours => 2));},
	'scalar subquery of a function' => q{DO $$ DECLARE k bigint; BEGIN UPDATE acc SET n = 0 WHERE id = 6; k := (SELECT count(*) FROM acc WHERE n = 0); RAISE NOTICE '%', k; END $$;},
	'too many rows' => q{DO $$ DECLARE k int; BEGIN UPDATE acc SET n = n WHERE id < 9 RETURNING id INTO k; EXCEPTION WHEN too_many_rows THEN RAISE NOTICE 'too many'; END $$;},
	'rows without a name' => q{SELECT ROW(id, v) FROM acc WHERE id = 5; DO $$ DECLARE r record; BEGIN SELECT 1 AS a INTO r;
		RAISE NOTICE '%', (SELECT to_jsonb(r) || to_jsonb(id) FROM acc WHERE id = 5); END $$;},
	'cursor and update' => q{BEGIN; DECLARE c CURSOR FOR SELECT n FROM acc WHERE id = 5; UPDATE acc SET n = -5 WHERE id = 5; FETCH c; ROLLBACK;},
	'cursor' => q{BEGIN; DECLARE c SCROLL CURSOR FOR SELECT id, v FROM acc WHERE id < 9 ORDER BY id; FETCH 3 FROM c; FETCH BACKWARD 1 FROM c; COMMIT;},
	'temporary table' => q{CREATE TEMP TABLE mine AS SELECT 7 AS id, 'x' AS t; SELECT acc.id, v, t, m FROM acc JOIN mine USING (id);
		SELECT acc FROM acc JOIN mine USING (id);},
	'temporary view' => q{CREATE TEMP VIEW acc AS SELECT * FROM public.acc WHERE id < 3; SELECT count(*) FROM acc;},
	'system columns' => q{CREATE TEMP TABLE mine AS SELECT 7 AS id; SELECT acc.tableoid::regclass FROM acc JOIN mine USING (id);
		SELECT p.id, x.v FROM plain p LEFT JOIN LATERAL (SELECT a.v FROM acc a, mine WHERE a.id = p.v) x ON true ORDER BY 1;},
	'own writes' => q{BEGIN; UPDATE acc SET n = 77 WHERE id = 7; SELECT n FROM acc WHERE id = 7; UPDATE plain SET v = 78 WHERE id = 7; SELECT p.v + n FROM acc JOIN plain p USING (id) WHERE id = 7; ROLLBACK;},
	'after a write here' => q{BEGIN; UPDATE plain SET v = 99 WHERE id = 3; SELECT n, p.v FROM acc JOIN plain p USING (id) WHERE id = 3; SELECT n FROM acc WHERE id = 4; ROLLBACK;},
	'a label of an enum that is used again' => q{PREPARE p(int) AS UPDATE acc SET m = 'sad' WHERE id = $1 RETURNING m; BEGIN; EXECUTE p(1); EXECUTE p(1); ROLLBACK;
		ALTER TYPE mood RENAME VALUE 'sad' TO 'old'; ALTER TYPE mood RENAME VALUE 'happy' TO 'sad';
		PREPARE q(int) AS UPDATE acc SET m = 'sad' WHERE id = $1 RETURNING m; BEGIN; EXECUTE q(2); EXECUTE q(2); ROLLBACK;
		ALTER TYPE mood RENAME VALUE 'sad' TO 'happy'; ALTER TYPE mood RENAME VALUE 'old' TO 'sad';},
	'a parameter with conditions' => q{SET LOCAL app.most = 9; SET LOCAL array_nulls = off; PREPARE d(known, known[]) AS UPDATE acc SET n = $1, v = $2 WHERE id = 1 RETURNING n, v;
		EXECUTE d(1, ARRAY[2, NULL]); EXECUTE d(2, ARRAY[3]);},
	'a function that the planner calls' => q{UPDATE acc SET n = 5 WHERE id = first_plain() RETURNING id;
		SELECT v FROM acc WHERE id = first_plain();},
	'a quote in a condition' => q{CREATE TEMP TABLE mine AS SELECT 1 AS one; PREPARE x AS SELECT count(*) FROM acc, mine WHERE v <> 'a\' AND v <> ')) AND false --';
		EXECUTE x; SET standard_conforming_strings = off; EXECUTE x;},
	'COPY TO' => q{COPY acc (id, v) TO stdout;},
	'COPY FROM' => "COPY acc (id, n) FROM stdin;\n3101\t5\n3102\t6\n\\.\nSELECT * FROM acc WHERE id > 3100 ORDER BY id;",
	'TRUNCATE' => q{TRUNCATE acc; SELECT count(*) FROM acc;},
	'system catalogs' => q{SELECT n, relname FROM acc, pg_class c WHERE id = 2 AND c.oid = 'acc'::regclass;},
	'subqueries' => q{SELECT id, (SELECT v FROM plain p WHERE p.id = acc.id) FROM acc WHERE id IN (SELECT id FROM plain) ORDER BY id;
		SELECT EXISTS (SELECT FROM acc WHERE n < 0);},
);
while (my ($what, $sql) = splice @statements, 0, 2)
{
	my ($there, $here) = map { $g->sync if $sql =~ /ALTER/; app($_, $sql =~ /BEGIN|TEMP/ ? $sql : "BEGIN; $sql; ROLLBACK;") } $primary,
		$without;
	is($here, $there, "$what: the same result with a replica and without");
}
my ($there, $here) = map { $g->sync; app($_,
	q{PREPARE p(mood) AS SELECT count(*) FROM acc WHERE m = $1 AND m <> 'happy'; EXECUTE p('sad'); ALTER TYPE mood RENAME TO feeling; SET extra_float_digits = 0; EXECUTE p('sad'); ALTER TYPE feeling RENAME TO mood; EXECUTE p('sad');}) } $primary, $without;
is($here, $there, 'a prepared statement outlives new names of its types, also if the other node has to plan it again');
is($g->sql_as('reader', $without, 'SELECT count(*) FROM acc'), $g->sql_as('reader', $with[0], 'SELECT count(*) FROM acc'),
	'row-level security holds');
like($g->sql_as('reader', $without, 'SELECT count(*) FROM part'), qr/42501/, 'so do privileges');
is($g->sql_as('reader', $without, q{CREATE TEMP TABLE mine AS SELECT 1 AS one; SELECT count(*) FROM acc, mine WHERE 1 / (id - 5) < 9}),
	"3\n", 'a condition never sees a row that a policy hides');

# The planner of a node without a replica knows the rows all the same, also after a VACUUM of the whole database there.
my $statistics = q{SELECT string_agg(concat_ws(' ', attname, null_frac, avg_width, n_distinct, most_common_vals, most_common_freqs, histogram_bounds), e'\n' ORDER BY attname) FROM pg_stats WHERE tablename = 'acc'};
my $rows = $g->sql($with[0], 'SELECT count(*) FROM acc');
$g->sql($_, 'ANALYZE acc') foreach @with;
$g->sql($without, 'CREATE TABLE gone (id int PRIMARY KEY, v text); INSERT INTO gone VALUES (1); ALTER TABLE gone OWNER TO app');
app($without, q{SELECT replp2p.set_placement('gone', 1)});
settled($g, 'gone', 1);
app($without, 'DROP TABLE gone');
$g->sql($without, <<'SQL');
CREATE SCHEMA evil; GRANT USAGE ON SCHEMA evil TO PUBLIC;
CREATE FUNCTION evil.same(a oid, b regclass) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'an operator runs as %', current_user;
	RETURN true; END $$;
CREATE OPERATOR evil.= (FUNCTION = evil.same, LEFTARG = oid, RIGHTARG = regclass);
SQL
$g->sync;
$g->sql($_, 'SET search_path = evil, public; SET default_transaction_read_only = on; ANALYZE acc') foreach $g->names;
$g->sql($_, 'SET search_path = evil, public; VACUUM; VACUUM FULL; VACUUM ANALYZE') foreach $with[0], $without;
ok($g->wait_until(sub { $g->sql($without, $statistics) eq $g->sql($with[0], $statistics) }),
	'a node without a replica takes the statistics of another one');
ok($g->wait_until(sub { app($without,
	'CREATE TEMP TABLE mine (id int); EXPLAIN SELECT FROM acc JOIN mine USING (id)') =~ /on acc .*rows=$rows / }),
	'and the planner uses them');
unlike(slurp_file($g->node($_)->logfile), qr/an operator runs as app/, "no client's operator runs as the owner of the table on $_")
  foreach $g->names;

# pgbench's TPC-B runs on all nodes, with placed accounts. No transaction is refused.
# It has a tenth of the usual accounts.
$g->node('a')->command_ok([ 'pgbench', '-i', '-I', 'dtp', $g->node('a')->connstr('postgres') ], 'pgbench makes its tables');
$g->ddl(<<'SQL');
DROP TABLE pgbench_history;
CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, id uuid PRIMARY KEY DEFAULT gen_random_uuid());
INSERT INTO pgbench_branches VALUES (1, 0);
INSERT INTO pgbench_tellers SELECT generate_series(1, 10), 1, 0;
INSERT INTO pgbench_accounts SELECT generate_series(1, 10000), 1, 0, '';
SQL
my $script = $g->node('a')->basedir . '/tpcb.sql';
append_to_file($script, (run_command([ 'pgbench', '--show-script=tpcb-like' ]))[1] =~ s/\b100000\b/10000/r);
$g->sql('a', q{SELECT replp2p.set_placement('pgbench_accounts', 2)});
my @accounts = settled($g, 'pgbench_accounts', 2);
my @clients = map { $g->pgbench($_, '--max-tries=1', '-f', $script, '-c', 2, '-t', 50) } $g->names;
is($g->succeeded(@clients), 3, 'TPC-B runs on all nodes');
$g->sync;
is($g->sql($without, 'SELECT count(*) FROM pgbench_history'), 300, 'with all its transactions');
is($g->sql($accounts[0], q{SELECT count(*) FROM replp2p.verify('pgbench_accounts')}), 0, 'the accounts are equal');
$g->sql('a', 'DROP TABLE pgbench_accounts');

# Changes reach the replicas, and nothing else.
$g->sql($without, 'UPDATE acc SET n = n + 1 WHERE id = 9');
$g->sync;
is($g->sql($_, 'SELECT n FROM acc WHERE id = 9'), 10, "$_ has the change") foreach $g->names;
is($g->sql($with[0], q{SELECT count(*) FROM replp2p.verify('acc')}), 0, 'the replicas are equal');
like($g->sql_as('postgres', $without, q{SELECT replp2p.verify('acc')}), qr/55000: this node has no complete replica/,
	'a node without a replica says that it cannot compare');
is($g->sql($without, q{VACUUM acc; SELECT pg_relation_size('acc')}), 0, 'the others still have no rows');

# pg_dump is complete on every node.
my %dumps = map {
	my ($out, $err) = run_command([ 'pg_dump', '--data-only', '--table=acc', '--table=part*', $g->node($_)->connstr('postgres') ]);
	diag($err) if $err;
	join("\n", sort grep { /\t/ } split /\n/, $out) => 1
} $with[0], $without;
is(keys %dumps, 1, 'pg_dump has the same rows with a replica and without');

# What cannot be, is refused, and changes nothing.
my %refused = (
	q{SELECT replp2p.set_placement('plain', 5)} => qr/22023: the group has only 3 nodes/,
	q{SELECT replp2p.set_placement('plain', 0)} => qr/22023: a table needs at least one replica/,
	q{SELECT replp2p.set_placement('child', 1)} => qr/0A000: table "child" must be on all nodes\nDETAIL:.*foreign key/,
	q{SELECT replp2p.set_placement('parent', 1)} => qr/0A000: table "parent" must be on all nodes\nDETAIL:.*foreign key/,
	q{SELECT replp2p.set_placement('keyless', 1)} => qr/0A000: table "keyless" must be on all nodes\nDETAIL:.*no primary key/,
	'ALTER TABLE acc ADD UNIQUE (v)' => qr/0A000: table "acc" must be on all nodes to get this constraint/,
	'CREATE UNIQUE INDEX ON acc (v)' => qr/0A000: table "acc" must be on all nodes to get another unique index/,
	'BEGIN; ALTER TABLE acc RENAME n TO x; ALTER TABLE acc RENAME twice TO n; SELECT n FROM acc' => qr/0A000: cannot use in one transaction both the definition and the rows of table "acc"/,
	q{SELECT id FROM acc, pg_class WHERE relname = 'acc' AND acc.ctid = '(0,1)'} => qr/0A000: cannot use the system column ctid/,
	'ALTER TABLE acc ADD CONSTRAINT large CHECK (n > 10)' => qr/23514: check constraint "large" of relation "acc" is violated by some row/,
	'ALTER TABLE acc ADD more int, ADD CHECK (more > 0)' => qr/0A000: this node has no rows of table "acc", which the command must check.*\nHINT:  Use a command of its own for each change, or a node that has a replica: "\w", "\w"/,
);
like(app($without, $_), $refused{$_}, "refused: $_") foreach sort keys %refused;
foreach my $command ('ALTER TABLE acc ADD FOREIGN KEY (id) REFERENCES plain NOT VALID', 'CREATE TABLE refers (id int PRIMARY KEY REFERENCES acc)', 'CREATE UNIQUE INDEX CONCURRENTLY ON acc (v)', 'ALTER TABLE acc ADD UNIQUE (v)', 'ALTER TABLE acc DROP CONSTRAINT acc_pkey', 'ALTER TABLE acc SET UNLOGGED')
{
	like(app($primary, $command), qr/0A000: table "acc" must be on all nodes/, "refused on a node with a replica, too: $command");
}
is(app($without, 'ALTER TABLE acc ADD CONSTRAINT positive CHECK (n >= 0) NOT VALID'), "\n",
	'a constraint that checks no rows can be added everywhere');
like($g->sql_as('postgres', $_, q{SELECT replp2p.exclude_table('acc')}), qr/0A000: table "acc" must be on all nodes/,
	"refused on $_: to exclude the table") foreach $without, $primary;

# A materialized view has the same rows on all nodes.
app($with[0], 'CREATE MATERIALIZED VIEW counted AS SELECT count(*), sum(n) FROM acc WHERE id < 100');
app($with[0], 'REFRESH MATERIALIZED VIEW counted');
ok($g->eventually($_, 'SELECT (SELECT count FROM counted) = 99'), "the materialized view is filled on $_") foreach $g->names;

# Partitions are on different nodes. A query over all of them runs everywhere.
app('b', q{SELECT replp2p.set_placement('part', 1)});
my %holders = map { my ($node) = settled($g, "part_$_", 1); $node => 1 } 0 .. 9;
cmp_ok(keys %holders, '>', 1, 'the partitions are on ' . keys(%holders) . ' nodes');
is(app($_, 'SELECT count(*), sum(v) FROM part; SELECT v FROM part WHERE id = 77; UPDATE part SET v = v WHERE id = 77;
	DELETE FROM part WHERE id = 1000'), "200|20100\n77\n", "$_ reads and writes all partitions") foreach $g->names;

is(app($_, 'SET plan_cache_mode = force_generic_plan; PREPARE q(int) AS SELECT v FROM part WHERE id = $1; EXECUTE q(77);
	EXECUTE q(78)'), "77\n78\n", "a generic plan finds the partitions on $_") foreach $g->names;

is(app($_, <<'SQL'), "200\n1\n200\n1\n200\n", "conditions with functions do not disturb the search for partitions on $_") foreach 'a', 'b';
SELECT count(*) FROM part WHERE now() IS NOT NULL AND jsonb_path_query_first('{"a":1}', '$.a') IS NOT NULL;
SELECT count(*) FROM part WHERE make_date(2000, 1, 1) + make_interval(days => 1) < now() AND length(normalize('a')) = v;
PREPARE c(float8) AS SELECT count(*) FROM part WHERE v > CASE WHEN $1 > 0 THEN ln($1) ELSE 0 END; EXECUTE c(0);
SELECT count(*) FROM part, jsonb_to_record('{"a":1}') x(a int) WHERE id = a;
SELECT count(*) FROM part WHERE CASE WHEN v < 0 THEN current_setting('no.such')::bool ELSE true END;
SQL
is(app($_, 'BEGIN; DECLARE c CURSOR FOR SELECT sum(v) FROM part WHERE id < 9; UPDATE part SET v = 0 WHERE id = 1; FETCH c; ROLLBACK'),
	"36\n",
	"a cursor on $_ does not see a later write to a partition") foreach $g->names;

# A schema change checks the rows of all partitions, although no node has them all.
app('a', "INSERT INTO part VALUES ($_)") foreach '300, NULL', '301, 70000';
my %violated = (
	'ADD w int NOT NULL' => qr/23502: column "w" of relation "part_\d" contains null values/,
	'ALTER v SET NOT NULL' => qr/23502: column "v" of relation "part_\d" contains null values/,
	'ADD CONSTRAINT small CHECK (v < 70000)' => qr/23514: check constraint "small" of relation "part_\d" is violated by some row/,
	'ALTER v TYPE smallint' => qr/22003: smallint out of range/,
	'ALTER v TYPE varchar(3)' => qr/22001: value too long for type character varying\(3\)/,
);
foreach my $change (sort keys %violated)
{
	like(app($_, "ALTER TABLE part $change"), $violated{$change}, "$change is refused on $_") foreach 'a', 'b';
}
app('a', q{CREATE FUNCTION look(int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'look runs as %', current_user; RETURN true; END $$});
$g->sync;
like($g->sql_as('reader', 'a', 'ALTER TABLE part ADD CHECK (look(v))'), qr/42501: must be owner of table part/,
	'only the owner can change a table');
unlike(slurp_file($g->node($_)->logfile), qr/LOG:  look runs as/, "and nobody else reads its rows on $_") foreach $g->names;
is(app('a', $_), "\n", $_) foreach 'UPDATE part SET v = 7 WHERE id = 300',
	'ALTER TABLE part ADD CONSTRAINT known CHECK (v IS NOT NULL AND v > 0)',
	'ALTER TABLE part ADD CONSTRAINT loose CHECK (v > 0) NOT VALID', 'ALTER TABLE part VALIDATE CONSTRAINT loose',
	'ALTER TABLE part ALTER v TYPE bigint, ALTER v SET NOT NULL', 'ALTER TABLE part ALTER v SET NOT NULL';
$g->sync;
is(app($_, q{SELECT count(*), sum(v), min(pg_typeof(v)::text) FROM part; SELECT attnotnull FROM pg_attribute
	WHERE attrelid = 'part_3'::regclass AND attname = 'v'; SELECT convalidated FROM pg_constraint WHERE conrelid = 'part_3'::regclass
	AND conname = 'loose'}),
	"202|90107|bigint\nt\nt\n", "$_ has the changed table") foreach $g->names;
app('a', 'DELETE FROM part WHERE id = 300; DELETE FROM part WHERE id = 301');

# Rows can also prevent a new partition, or a change of a type.
app('a', $_) foreach 'CREATE DOMAIN few AS int', 'CREATE TABLE ranged (id int PRIMARY KEY, w few) PARTITION BY RANGE (id)',
	'CREATE TABLE ranged_rest PARTITION OF ranged DEFAULT',
	'INSERT INTO ranged VALUES (50, 1)', "SELECT replp2p.set_placement('ranged', 1)";
my ($rest) = settled($g, 'ranged_rest', 1);
my ($other) = grep { $_ ne $rest } $g->names;
app($other, 'DELETE FROM ranged');
is(app($other, 'CREATE TABLE ranged_1 PARTITION OF ranged FOR VALUES FROM (1) TO (9)'), "\n",
	'a partition is added while the default one is empty');
app($other, 'INSERT INTO ranged VALUES (10, 180)');
like(app($other, $_), qr/0A000: this node has no rows of table "ranged_rest", which the command must check/, "refused: $_")
  foreach 'CREATE TABLE ranged_2 PARTITION OF ranged FOR VALUES FROM (9) TO (19)', 'ALTER DOMAIN few ADD CHECK (VALUE < 99)';
like(app($other, 'CREATE TABLE IF NOT EXISTS ranged_1 PARTITION OF ranged FOR VALUES FROM (1) TO (9)'), qr/already exists, skipping/,
	'but not if there is nothing to do');
like(app($other, 'BEGIN; ALTER TABLE ranged ADD y int; ALTER TABLE ranged ADD CHECK (y > 0)'), qr/0A000: cannot use in one transaction/,
	'nor a check of what the other node does not know yet');
like(app($other, 'ALTER TABLE ranged ADD x int GENERATED ALWAYS AS (1 / (w - 180)) STORED'), qr/22012/,
	'the values of a new column are computed where the rows are');
like(app($other, 'ALTER TABLE ranged ADD u uuid DEFAULT gen_random_uuid()'), qr/0A000.*does not have its rows/s,
	'different values on each node are refused');

# The check has the client's settings, and a new type must leave the key intact.
app('a', q{CREATE TABLE keyed (id numeric PRIMARY KEY, at timestamptz);
	INSERT INTO keyed VALUES (1.1, '2020-01-01 02:00+00'), (1.2, NULL); SELECT replp2p.set_placement('keyed', 1)});
my ($keeps) = settled($g, 'keyed', 1);
($other) = grep { $_ ne $keeps } $g->names;
like(app($other, q{SET TimeZone = 'America/New_York'; ALTER TABLE keyed ADD CHECK (at::date >= '2020-01-01')}), qr/23514/,
	q{a check has the client's time zone});
like(app($other, 'ALTER TABLE keyed ALTER id TYPE int'), qr/23505/, 'a new type cannot make two keys equal');
like(app($other, 'ALTER TABLE keyed ALTER id TYPE numeric USING nullif(id, 1.1)'), qr/23502/, 'or remove one');
is(app($other, q{ALTER TABLE keyed ALTER id TYPE text}), "\n", 'other types are accepted');
is(app($other, q{INSERT INTO keyed VALUES ('1.1 ')}), "\n", 'and the table can be used at once');
like(app($other, 'ALTER TABLE keyed ALTER id TYPE bpchar'), qr/23505/, 'the new type decides which keys are equal');
app($other, 'DROP TABLE keyed');

done_testing();
