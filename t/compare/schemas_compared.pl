# verify() and health() find each object that is not the same on all nodes, and no other.
#
# The schema has what is described in another way after a dump and a restore. Node c joins when it is
# complete. Then one node is changed alone, in one kind of object after the other.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl(<<'SQL');
ALTER SCHEMA public RENAME TO former; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;
CREATE ROLE clerk; CREATE ROLE auditor;
CREATE TYPE mood AS ENUM ('good', 'bad');
ALTER TYPE mood ADD VALUE 'so so' BEFORE 'bad';
CREATE TYPE pair AS (x int, y int);
CREATE DOMAIN small AS int CHECK (VALUE BETWEEN 1 AND 9 AND VALUE <> 5);
CREATE TABLE t (gone int, id serial PRIMARY KEY, v varchar(9) CHECK (v IN ('x', 'y')), n int DEFAULT 1) WITH (fillfactor = 90);
ALTER TABLE t DROP gone, ALTER n SET (n_distinct = 5);
CREATE INDEX t_n ON t (n) WHERE n BETWEEN 1 AND 5 AND v IN ('x', 'y');
CREATE VIEW v AS SELECT id, NULL AS nothing FROM t UNION SELECT 1, 'x';
CREATE FUNCTION f(a int DEFAULT 1) RETURNS int LANGUAGE sql RETURN a + 1;
CREATE TABLE sums (id int PRIMARY KEY, grouped int DEFAULT (1 + 2) * 3, rounded numeric DEFAULT 1.5::int + 1);
CREATE SEQUENCE free;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER tell AFTER UPDATE OF n ON t EXECUTE FUNCTION tell();
CREATE POLICY own ON t TO clerk, auditor USING (n > 0);
CREATE POLICY others ON t TO auditor, clerk, clerk USING (n > 0);
CREATE COLLATION plain FROM "C";
CREATE STATISTICS st ON id, n FROM t;
CREATE TABLE parts (id int PRIMARY KEY REFERENCES t) PARTITION BY RANGE (id);
CREATE TABLE part PARTITION OF parts FOR VALUES FROM (1) TO (10);
CREATE TABLE mine (id serial PRIMARY KEY);
CREATE TEXT SEARCH CONFIGURATION words (COPY = english);
GRANT SELECT ON t TO clerk;
GRANT SELECT ON parts TO clerk WITH GRANT OPTION; SET ROLE clerk; GRANT SELECT ON parts TO auditor; RESET ROLE;
GRANT ALL ON FUNCTION f TO clerk;
REVOKE ALL ON FUNCTION f FROM clerk;
CREATE TABLE parent (id int PRIMARY KEY, big text);
ALTER TABLE parent ALTER big SET STORAGE EXTERNAL, ADD CHECK (id > 0) NOT VALID;
CREATE TABLE child (own text COLLATE "C" NOT NULL DEFAULT 'own', twice int GENERATED ALWAYS AS (id * 2) STORED, PRIMARY KEY (id)) INHERITS (parent);
CREATE TABLE grandchild (last int) INHERITS (child);
ALTER TABLE parent ADD added text;
CREATE TABLE holder (id int PRIMARY KEY, v child);
INSERT INTO child (id, added) VALUES (1, 'added');
INSERT INTO holder SELECT 1, c FROM child c;
ALTER TABLE ONLY parent ALTER added SET STORAGE MAIN, ALTER added SET COMPRESSION pglz;
CREATE DOMAIN positive AS int; CREATE DOMAIN derived AS positive; ALTER DOMAIN positive SET DEFAULT 1;
CREATE TABLE grown (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, widened varchar(5) DEFAULT NULL, s positive);
ALTER TABLE grown ALTER widened TYPE varchar; ALTER SEQUENCE grown_id_seq AS bigint;
CREATE VIEW of_rows AS SELECT r.id, ROW(1, 'x', 1)::grown::text FROM json_populate_record(NULL::grown, '{}') r;
ALTER TABLE grown ADD later date;
CREATE CONSTRAINT TRIGGER old_name AFTER INSERT ON grown FOR EACH ROW EXECUTE FUNCTION tell();
ALTER TRIGGER old_name ON grown RENAME TO new_name;
CREATE TABLE days (day int) PARTITION BY LIST (day); CREATE TABLE expired PARTITION OF days DEFAULT;
CREATE INDEX ON ONLY days (day); DROP TABLE expired;
CREATE EXTENSION tcn; COMMENT ON EXTENSION tcn IS NULL;
SELECT set_config('search_path', 'public,pg_temp', false);
CREATE FUNCTION pinned() RETURNS int SET search_path FROM CURRENT RETURN 1;
SQL
$g->ddl('ALTER TABLE grandchild ALTER own DROP NOT NULL') if Replp2p::major() < 18;
$g->write_at_once(a => 'ALTER TABLE grown ALTER later SET NOT NULL', b => 'INSERT INTO grown DEFAULT VALUES');
$g->sync;
$g->sql('a', q{INSERT INTO replp2p.doubted_tables VALUES ('grown', now()), ('holder', now()); SELECT replp2p.verify('holder')});
$g->add_cluster('c');
$g->join('c', 'a');
is($g->sql('c', 'SELECT relation FROM replp2p.doubted_tables'), 'grown', 'a join does not list a table as unverified that verify() has compared');

sub objects { return $g->sql($_[0], q{SELECT string_agg(DISTINCT key ->> 'object', ', ') FROM replp2p.verify()}) }

is($g->sql('c', 'SELECT (v).own, (v).added FROM holder'), 'own|added', 'a join keeps the order of inherited columns');
$g->sql('a', 'DELETE FROM grown');
ok($g->eventually($_, q{SELECT attnotnull FROM pg_attribute WHERE attrelid = 'grown'::regclass AND attname = 'later'
	AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND NOT convalidated)}),
	"$_ restores a constraint that was relaxed during the join") foreach $g->names;
is($g->sql('c', 'SELECT DISTINCT relation, key FROM replp2p.verify()'), '', 'a node that has joined has the same schema');

my $temporary = $g->node('b')->background_psql('postgres');
$temporary->query_safe('CREATE TEMP TABLE scratch (id serial PRIMARY KEY); CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql RETURN 1');
$g->sql_all(q{SELECT replp2p.exclude_table('mine')});
$g->sql('b', 'ALTER TABLE mine ADD more serial; CREATE INDEX ON mine (more)');
$g->sql('b', 'CREATE PUBLICATION own; VACUUM ANALYZE');
$g->node('b')->psql('postgres', q{INSERT INTO t (n) VALUES (1), (1); CREATE UNIQUE INDEX CONCURRENTLY failed ON t (n)});
is(objects('a'), '', 'what belongs to one node is no difference');
$g->ddl_alone('b', 'DROP INDEX failed');
$temporary->quit;

# Each change, and the objects that then differ.
my @changes = (
	[ 'CREATE INDEX t_v ON t (v)' => 'index public.t_v' ],
	[ 'ALTER TABLE t ALTER n SET DEFAULT 2' => 'table column public.t.n' ],
	[ 'ALTER TABLE sums ALTER grouped SET DEFAULT 1 + 2 * 3' => 'table column public.sums.grouped' ],
	[ 'ALTER TABLE sums ALTER rounded SET DEFAULT 1.5::bigint + 1' => 'table column public.sums.rounded' ],
	[ 'ALTER TABLE grown ALTER s SET DEFAULT NULL' => 'table column public.grown.s' ],
	[ 'ALTER FUNCTION pinned SET search_path = pg_temp, public' => 'function public.pinned()' ],
	[ 'ALTER TABLE t ALTER v SET STORAGE PLAIN' => 'table column public.t.v' ],
	[ 'GRANT UPDATE (id) ON t TO clerk' => 'table column public.t.id' ],
	[ 'REVOKE SELECT ON t FROM clerk' => 'table public.t' ],
	[ q{ALTER TABLE t DROP CONSTRAINT t_v_check, ADD CONSTRAINT t_v_check CHECK (v IN ('x', 'z'))} => 'table constraint t_v_check on public.t' ],
	[ 'ALTER TABLE t DISABLE TRIGGER tell' => 'trigger tell on public.t' ],
	[ 'ALTER POLICY own ON t USING (n > 1)' => 'policy own on public.t' ],
	[ 'ALTER TABLE parts DETACH PARTITION part; ALTER TABLE parts ATTACH PARTITION part FOR VALUES FROM (1) TO (20)' => 'table public.part' ],
	[ q{CREATE OR REPLACE VIEW v AS SELECT id, NULL AS nothing FROM t UNION SELECT 2, 'x'} => 'rule "_RETURN" on public.v' ],
	[ 'CREATE OR REPLACE FUNCTION f(a int DEFAULT 1) RETURNS int LANGUAGE sql RETURN a + 2' => 'function public.f(integer)' ],
	[ 'ALTER FUNCTION tell OWNER TO clerk' => 'function public.tell()' ],
	[ q{ALTER TYPE mood RENAME VALUE 'good' TO 'x'; ALTER TYPE mood RENAME VALUE 'bad' TO 'good'; ALTER TYPE mood RENAME VALUE 'x' TO 'bad'}
		  => 'type public.mood' ],
	[ 'ALTER TYPE pair ALTER ATTRIBUTE y TYPE bigint' => 'composite type column public.pair.y' ],
	[ 'ALTER DOMAIN small SET NOT NULL' => 'type public.small', Replp2p->major < 17 ? () : 'domain constraint small_not_null on public.small' ],
	[ 'ALTER SEQUENCE t_id_seq CACHE 5' => 'sequence public.t_id_seq' ],
	[ 'ALTER SEQUENCE free OWNED BY t.n' => 'sequence public.free' ],
	[ q{COMMENT ON STATISTICS st IS 'here'} => 'statistics object public.st' ],
	[ 'ALTER TEXT SEARCH CONFIGURATION words DROP MAPPING FOR email' => 'text search configuration public.words' ],
	[ 'GRANT CREATE ON SCHEMA public TO clerk' => 'schema public' ],
	[ 'CREATE CAST (pair AS text) WITH INOUT' => 'cast (public.pair AS text)' ]);
$g->ddl_alone('b', $changes[0][0]);
is($g->sql('a', q{SELECT relation, key, node_name, "row" IS NULL FROM replp2p.verify() ORDER BY node_name}),
	join("\n", map { qq(|{"object": "index public.t_v"}|$_) } 'a|t', 'b|f', 'c|t'), 'verify() shows which node has an object');
ok($g->eventually($_, q{SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'schema' AND status = 'WARNING' AND detail ~ 'index public.t_v'}),
	"health() on $_ names it without a call of verify()") foreach $g->names;

$g->ddl_alone('b', $_->[0]) foreach @changes[ 1 .. $#changes ];
is(objects('c'), join(', ', sort map { @$_[ 1 .. $#$_ ] } @changes), 'each kind of difference is found');

foreach my $name ('a', 'c')
{
	$g->ddl_alone($name, $_->[0]) foreach @changes;
}
is(objects('b'), '', 'none is left when all nodes have changed');
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.health() WHERE check_name = 'schema' AND status <> 'OK'}),
	"then health() on $_ is content") foreach $g->names;

# A node that is asked does not stay in the queue for a lock, where it could deadlock with a migration.
my $migration = $g->node('b')->background_psql('postgres');
$migration->query_safe('SET replp2p.replicate_ddl = off; BEGIN; ALTER VIEW v RENAME TO w');
my $asking = $g->psql('a', "SELECT count(*) FROM replp2p.verify();\n");
my $waits = q{SELECT max(waitstart) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted AND application_name = 'replp2p verify'};
my %began;
ok($g->wait_until(sub { $began{$_} = 1 foreach grep { $_ ne '' } $g->sql('b', $waits); keys %began > 1 }),
	'a comparison gives up a lock that it does not get, and tries again');
$migration->quit;
$g->succeeded($asking);

# Commands that are on their way are no difference.
my $script = "$PostgreSQL::Test::Utils::tmp_check/change.sql";
append_to_file($script, "\\set n random(1, 1000000000)\nCOMMENT ON TABLE t IS ':n';\n");
my $load = $g->load('a', $script, 3);
is(objects($_), '', "verify() on $_ while the schema changes") foreach 'a', 'b';
ok($g->halt($load), 'which went on');

$g->stop;
done_testing();
