# Schema changes are replicated.
#   - Each command that changes the schema runs on all nodes, exactly once, whether a client sends it
#     alone, among others, in a function or as CREATE TABLE AS. Afterwards pg_dump finds the same
#     schema on all nodes.
#   - What belongs to one node is not sent: temporary objects, excluded tables, databases.
#   - The command runs as the role that has run it first, with the same now() and settings.
#   - A command that was also run by hand does no harm.
#   - What cannot be replicated is refused before anything has happened.
#   - A failed command holds up only what may depend on it.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);

# Test that both nodes have the same schema.
sub same_schema
{
	my ($what) = @_;
	$g->sync;
	is($g->schema('b'), $g->schema('a'), "$what: the same schema");
}

# Test that a command fails on a node with this message, and changes nothing.
sub refused
{
	my ($name, $sql, $message, $what) = @_;
	my ($status, undef, $stderr) = $g->node($name)->psql('postgres', $sql);
	isnt($status, 0, "$what: refused");
	like($stderr, $message, "$what: with a clear message");
}

#
# What is sent.
#

$g->sql('a', <<'SQL');
CREATE SCHEMA app; SET search_path = app, public;
CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE DOMAIN percent AS int CHECK (VALUE BETWEEN 0 AND 100);
CREATE TABLE person (id int PRIMARY KEY, name text NOT NULL, feels mood DEFAULT 'ok', share percent);
CREATE TABLE pet (id int PRIMARY KEY, owner int REFERENCES person, name varchar(20) COLLATE "C");
CREATE INDEX ON pet (owner);
CREATE VIEW owners AS SELECT p.name, count(*) FROM person p JOIN pet ON owner = p.id GROUP BY 1;
CREATE MATERIALIZED VIEW names AS SELECT name FROM person;
CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 2 * $1';
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.name := NEW.name || '!'; RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE INSERT ON pet FOR EACH ROW EXECUTE FUNCTION touch();
COMMENT ON TABLE person IS 'people; with a semicolon';
GRANT SELECT ON person TO PUBLIC;
ALTER TABLE person ENABLE ROW LEVEL SECURITY;
CREATE POLICY all_of_them ON person USING (true);
SQL
same_schema('many commands in one string');
$g->sql('b', q{INSERT INTO app.person VALUES (1, 'Ana'), (2, 'Bo'); INSERT INTO app.pet VALUES (1, 1, 'Rex')});
$g->sync;
$g->same('app.pet', 'rows in the new tables');

$g->sql('b', <<'SQL');
BEGIN;
CREATE TABLE pair (id int PRIMARY KEY, v text);
INSERT INTO pair SELECT i, 'old' FROM generate_series(1, 50) i;
ALTER TABLE pair ADD c int DEFAULT 7, ADD at timestamptz DEFAULT now(), ADD who name DEFAULT current_user;
UPDATE pair SET c = id WHERE id > 40;
ALTER TABLE pair RENAME c TO d;
INSERT INTO pair (id, v, d) VALUES (51, 'new', 0);
COMMIT;
DO $$ BEGIN
	FOR i IN 1 .. 3 LOOP EXECUTE format('CREATE TABLE part_%s (id int PRIMARY KEY)', i); END LOOP;
	DROP TABLE part_2;
END $$;
SQL
same_schema('commands among rows, and in a DO block');
$g->same('pair', 'rows before and after the commands');
is($g->sql('a', 'SELECT count(*), count(DISTINCT at) FROM pair WHERE at IS NOT NULL'), '51|1', 'now() is the same in all rows');

$g->sql('a', <<'SQL');
SET DateStyle = 'SQL, DMY'; SET TimeZone = 'Asia/Tokyo';
CREATE TABLE copied AS SELECT id, v AS "Odd name", 1.5::numeric(5, 2) AS n FROM pair;
SELECT id INTO chosen FROM pair WHERE id < 10;
PREPARE q AS SELECT 1 AS one, 'x'::varchar(3) AS x; CREATE TABLE prepared AS EXECUTE q;
CREATE TABLE IF NOT EXISTS copied AS SELECT 1;
ALTER TABLE pair ADD day date DEFAULT '05/04/2020', ADD t timestamptz DEFAULT '2020-01-01 00:00';
SQL
same_schema('CREATE TABLE AS');
$g->sql('a', q{SET app.tenant = 'acme'; CREATE FUNCTION tenant() RETURNS text LANGUAGE sql STABLE AS 'SELECT current_setting($$app.tenant$$)'; ALTER TABLE pair ADD tenant text DEFAULT tenant(); ALTER TABLE pair ALTER tenant DROP DEFAULT});
$g->sync;
$g->same($_, "$_ has its rows once") foreach qw(copied chosen prepared pair);
is($g->sql($_, 'SELECT DISTINCT day, t AT TIME ZONE \'UTC\' FROM pair'), '2020-04-05|2019-12-31 15:00:00', "settings that change the meaning of a command: $_") foreach $g->names;

# The script of an extension creates a table with rows. It runs on both nodes, so the rows are not sent, too. But what
# an event trigger writes is sent.
my $extension = qx{pg_config --sharedir} =~ s/\n//r . '/extension/with_rows';
unlink glob("$extension*");
append_to_file("$extension.control", "default_version = '1'\n");
append_to_file("$extension--1.sql", 'CREATE TABLE known (id serial, v text); INSERT INTO known (v) VALUES ($$one$$), ($$two$$);');
$g->sql('a', <<'SQL');
CREATE TABLE audit (id serial PRIMARY KEY, tag text);
CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit (tag) VALUES (tg_tag); END';
CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit();
SQL
$g->sql('a', 'CREATE EXTENSION with_rows; DROP EVENT TRIGGER audit; INSERT INTO known (v) VALUES ($$of a$$)');
$g->sync;
$g->sql($_, 'INSERT INTO known (v) VALUES ($$later$$)') foreach $g->names;
$g->sync;
$g->same('known', 'rows of an extension');
is($g->sql('b', 'SELECT string_agg(tag, $$, $$ ORDER BY id) FROM audit'), 'CREATE TABLE, CREATE EXTENSION', 'the rows of an event trigger');
is($g->sql('b', 'SELECT count(*), count(DISTINCT id) FROM known'), '5|5', 'each is there once, and nodes use different values of its sequence');
$g->sql('a', 'DROP EXTENSION with_rows');

$g->sql('a', 'BEGIN; CREATE EXTENSION citext; ALTER TABLE pair ADD nick citext; COMMIT');
$g->sync;
$g->sql('b', 'CREATE FUNCTION greet(citext) RETURNS text LANGUAGE sql AS $$ SELECT $1::text $$; DROP EXTENSION citext CASCADE');
$g->sql('b', <<'SQL');
CREATE TYPE own;
CREATE FUNCTION own_in(cstring) RETURNS own LANGUAGE internal IMMUTABLE STRICT AS 'int4in';
CREATE FUNCTION own_out(own) RETURNS cstring LANGUAGE internal IMMUTABLE STRICT AS 'int4out';
CREATE TYPE own (INPUT = own_in, OUTPUT = own_out, LIKE = int4);
CREATE TABLE owned (id int PRIMARY KEY, v own); DROP FUNCTION own_out(own) CASCADE;
SQL
same_schema('extensions');

$g->sql('a', 'CREATE TABLE years (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE year PARTITION OF years DEFAULT');
$g->sql('a', $_) foreach 'CLUSTER pair USING pair_pkey', 'CLUSTER years USING years_pkey', 'CLUSTER pair';
same_schema('the index that CLUSTER has used');
like($g->schema('b'), qr/pair CLUSTER ON pair_pkey.*year CLUSTER ON year_pkey/s, 'also that of a partition');
SKIP:
{
	skip 'MAINTAIN exists from PostgreSQL 17 on', 2 if Replp2p::major() < 17;
	$g->ddl('ALTER TABLE pair SET WITHOUT CLUSTER; CREATE ROLE keeper LOGIN; GRANT MAINTAIN ON pair TO keeper');
	unlike($g->sql_as('keeper', 'a', 'CLUSTER pair USING pair_pkey'), qr/ERROR/, 'a role with MAINTAIN can run CLUSTER');
	same_schema('the index that it has used');
}

# Each server has its own tablespaces.
$g->sql('a', q{SET allow_in_place_tablespaces = on; CREATE TABLESPACE quick LOCATION ''});
$g->sql('a', <<'SQL');
CREATE TABLE placed (id int PRIMARY KEY USING INDEX TABLESPACE quick, v text) TABLESPACE quick; CREATE INDEX ON placed (v) TABLESPACE quick;
ALTER TABLE placed ADD UNIQUE (v) USING INDEX TABLESPACE quick; ALTER TABLE years SET TABLESPACE quick; ALTER TABLE pair SET TABLESPACE quick;
INSERT INTO placed VALUES (1, 'x');
SQL
$g->sync;
$g->same('placed', 'a tablespace that only one node has');
$g->sql('a', 'ALTER TABLE years SET TABLESPACE pg_default; ALTER TABLE pair SET TABLESPACE pg_default; DROP TABLE placed; DROP TABLESPACE quick');

$g->sql('a', 'CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part_a PARTITION OF parts FOR VALUES IN (1); CREATE TABLE part_b PARTITION OF parts FOR VALUES IN (2)');
$g->sql('a', 'ALTER TABLE parts DETACH PARTITION part_a CONCURRENTLY');
# b has seen nothing of a command that was interrupted
my $reader = $g->node('a')->background_psql('postgres');
$reader->query_safe('BEGIN; SELECT count(*) FROM parts');
$g->node('a')->psql('postgres', q{SET statement_timeout = '500ms'; ALTER TABLE parts DETACH PARTITION part_b CONCURRENTLY});
$reader->query_safe('COMMIT');
$reader->quit;
$g->sql('a', q{ALTER TABLE parts DETACH PARTITION part_b FINALIZE; DO $$ BEGIN
	IF EXISTS (SELECT FROM pg_constraint WHERE conname = 'part_b_id_check') THEN ALTER TABLE part_b DROP CONSTRAINT part_b_id_check; END IF; END $$});
same_schema('partitions that are detached concurrently');

$g->sql('a', 'CREATE INDEX CONCURRENTLY pair_v ON pair (v)');
$g->sql('a', 'REFRESH MATERIALIZED VIEW app.names');
$g->sync;
ok($g->eventually('b', q{SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('pair_v')}), 'an index is created concurrently');
ok($g->eventually('b', 'SELECT count(*) = 2 FROM app.names'), 'a materialized view is refreshed');
ok($g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}), 'everything is applied');
$g->sql('a', 'DROP INDEX CONCURRENTLY pair_v');
same_schema('CONCURRENTLY');

# A long query on b holds up the building of an index, but not the commands that follow.
my $long = $g->client('b', '', 'psql', '-XAtqc', 'SELECT pg_sleep(1000)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'}), 'a long query runs');
$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY pair_w ON pair (id, v)');
ok($g->eventually('b', q{SELECT phase LIKE 'waiting%' FROM pg_stat_progress_create_index}), 'the index waits for it');
$g->sql('a', 'ALTER TABLE pair RENAME v TO w; ALTER TABLE pair ADD last int; INSERT INTO pair (id) VALUES (1000)');
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM pair WHERE id = 1000'), 1, 'the commands that follow do not');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$long->{handle}->finish;
ok($g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}), 'the index is built');
same_schema('an index that was altered before it was built');
is($g->sql('b', q{SELECT count(*) FROM pg_index WHERE NOT indisvalid}), 0, 'nothing is left of the first attempt');

# A command needs an index that is built concurrently. A client that waits for both does not hold up the index.
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', <<'SQL');
CREATE UNIQUE INDEX CONCURRENTLY pair_last ON pair (id, last);
ALTER TABLE pair ADD UNIQUE USING INDEX pair_last;
SQL
my $waiting = $g->psql('b', sprintf("SELECT replp2p.wait_for_token('%s', '1 minute');\n", $g->sql('a', 'SELECT replp2p.current_token()')));
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query ~ '^SELECT replp2p.wait_for_token' AND wait_event_type = 'Extension'});
$g->sql('b', 'SELECT replp2p.resume_apply()');
is($g->succeeded($waiting), 1, 'wait_for_token() does not hold up an index that it waits for');

# It keeps the snapshot if a function has called it, which may go on after an error.
$g->sql('b', 'SELECT replp2p.pause_apply()');
my $unreached = $g->sql('a', 'INSERT INTO pair (id) VALUES (1001); SELECT replp2p.current_token()');
is($g->sql('b', <<"SQL"), 'f', 'a function catches its timeout');
CREATE FUNCTION pg_temp.arrived(token text) RETURNS bool STABLE LANGUAGE plpgsql AS \$\$
BEGIN
	PERFORM replp2p.wait_for_token(token, '10 ms');
	RETURN true;
EXCEPTION WHEN OTHERS THEN
	RETURN false;
END \$\$;
SELECT pg_temp.arrived('$unreached');
SQL
$g->sql('b', 'SELECT replp2p.resume_apply()');

# Settings that change how a command is read, or how names are written. PostgreSQL 19 has the first one no more.
my ($unusual, $e) = Replp2p->major < 19 ? ('SET standard_conforming_strings = off; SET escape_string_warning = off;', '') : ('', 'E');
$g->sql('b', "$unusual CREATE VIEW slashes AS SELECT ${e}'a\\\\b' AS x, ${e}'c\\'d' AS y;" . <<'SQL');
SET quote_all_identifiers = on;
CREATE FUNCTION named(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE kind AS ENUM ('x');
CREATE TYPE shell;
SQL
same_schema('unusual settings');

# A setting that a function keeps is that of the session, not that of apply.
$g->sql('a', q{SET work_mem = '7MB'; SET app.tenant = 'a, "b"'; SET search_path = public, app; }
	  . q{CREATE FUNCTION keeps() RETURNS int LANGUAGE sql SET work_mem FROM CURRENT SET search_path FROM CURRENT AS 'SELECT 1'; }
	  . q{ALTER FUNCTION keeps() SET app.tenant FROM CURRENT});
same_schema('SET FROM CURRENT');
is($g->sql('b', q{SELECT proconfig FROM pg_proc WHERE proname = 'keeps'}), q({work_mem=7MB,"search_path=public, app","app.tenant=a, \\"b\\""}),
	'with the values of the session');

# A new column and a rewrite in one command; an identity column.
$g->sql('a', <<'SQL');
CREATE TABLE remade (a int PRIMARY KEY, b int); INSERT INTO remade VALUES (1, 1), (2, 2);
ALTER TABLE remade ADD c int DEFAULT 5, ALTER b TYPE bigint, ADD d text[] DEFAULT '{x,y}', ADD e int GENERATED ALWAYS AS (a + 1) STORED;
SQL
same_schema('a new column and a rewrite in one command');
$g->same('remade', 'its rows');
$g->ddl('ALTER TABLE remade ADD i int GENERATED ALWAYS AS IDENTITY');
$g->same('remade', 'an identity column for existing rows');

# The definition of the table does not show that this column is a new one.
$g->sql('a', 'ALTER TABLE remade DROP b, ADD b bigint');
$g->sync;
$g->same('remade', 'a column that is dropped and added in one command is empty');
$g->sql('a', 'CREATE UNLOGGED TABLE fast (id int PRIMARY KEY); ALTER TABLE fast SET LOGGED; INSERT INTO fast VALUES (2)');
$g->sync;
$g->same('fast', 'an empty unlogged table can be replicated from now on');
$g->sql('a', q{BEGIN; ALTER TYPE app.mood ADD VALUE IF NOT EXISTS 'ok'; ALTER TYPE app.mood ADD VALUE IF NOT EXISTS 'glad' BEFORE 'ok'; COMMIT});
same_schema('values of an enum in a transaction');

# Passwords are not shown to everybody who watches the node.
$g->sql('a', q{CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; CREATE USER MAPPING FOR CURRENT_USER SERVER s OPTIONS (password 'secret'); CREATE ROLE watcher IN ROLE pg_monitor});
is($g->sql('a', q{SET ROLE watcher; SELECT command FROM replp2p.schema_changes WHERE command ~ 'SERVER s|secret|insuff' ORDER BY 1}),
	"<insufficient privilege>\nCREATE SERVER s FOREIGN DATA WRAPPER w", 'a password in a command is hidden from pg_monitor');
$g->sql('a', 'DROP SERVER s CASCADE');

# What pg_dump writes: rows with ids, and then setval().
$g->sql('a', <<'SQL');
CREATE TABLE dumped (id serial PRIMARY KEY, v text); INSERT INTO dumped SELECT i FROM generate_series(1, 100) i;
SELECT pg_catalog.setval('dumped_id_seq', 100, true);
SQL
$g->sync;
$g->sql($_, q{INSERT INTO dumped (v) SELECT 'new' FROM generate_series(1, 20)}) foreach $g->names;
$g->sync;
$g->same('dumped', 'both nodes continue after restored ids');

# In the dump of a member, other members have written rows with greater ids than the sequence has.
$g->sql('a', <<'SQL');
CREATE TABLE uneven (id serial, v text); INSERT INTO uneven SELECT i FROM generate_series(1, 300) i;
SELECT pg_catalog.setval('uneven_id_seq', 50, true); ALTER TABLE uneven ADD PRIMARY KEY (id);
SQL
$g->sync;
$g->sql($_, q{INSERT INTO uneven (v) SELECT 'new' FROM generate_series(1, 20)}) foreach $g->names;
$g->sync;
$g->same('uneven', 'and after ids that are greater than the restored value');

# Some sequences cannot be divided among the nodes.
my (undef, undef, $warning) = $g->node('a')->psql('postgres', 'CREATE SEQUENCE pool INCREMENT BY 50 MAXVALUE 10000');
like($warning, qr/WARNING:  all nodes generate the same values of sequence "pool"/, 'a sequence that all nodes use alike');

#
# What is not sent.
#

$g->sql('a', <<'SQL');
CREATE TEMP TABLE scratch (id int); CREATE INDEX ON scratch (id); ALTER TABLE scratch ADD v text; DROP TABLE scratch;
CREATE TEMP TABLE pair (x int); ALTER TABLE pair ADD y int; CREATE TEMP VIEW v AS SELECT 1; COMMENT ON TABLE pair IS 'mine';
SET replp2p.replicate_roles = off; CREATE ROLE only_here; CREATE TABLE apart (id int PRIMARY KEY);
SQL
$g->sync;
$g->sql('a', q{SELECT replp2p.exclude_table('apart'); ALTER TABLE apart ADD c int});
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM pg_roles WHERE rolname = 'only_here'}), 0, 'a role is not sent if that is turned off');
is($g->sql('b', q{SELECT count(*) FROM pg_attribute WHERE attrelid = 'apart'::regclass AND attnum > 0}), 1,
	'the schema of an excluded table is not sent');
$g->sql('a', 'DROP TABLE apart');
$g->sync;
is($g->sql('b', q{SELECT to_regclass('apart')}), 'apart', 'nor is its end');
$g->ddl_alone('b', 'DROP TABLE apart');
$g->sql('a', q{SET replp2p.replicate_roles = off; SELECT replp2p.replicate_ddl('CREATE ROLE everywhere')});
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM pg_roles WHERE rolname = 'everywhere'}), 1, 'replicate_ddl() sends a role');
$g->ddl_alone('b', 'CREATE ROLE forgotten; ALTER ROLE forgotten IN DATABASE postgres SET replp2p.adopted = on');
$g->sql('a', q{SELECT replp2p.replicate_ddl('CREATE ROLE forgotten')});
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'}), 0, 'also if one node has it already');

#
# Refused, or waiting.
#

refused('a', 'CREATE TEMP TABLE t1 (id int); DROP TABLE t1, chosen', qr/both replicated and local objects/, 'a temporary and a permanent table');
refused('a', 'CREATE TEMP TABLE t1 (id int); CREATE TABLE no (LIKE t1)', qr/defined like "t1"/, 'a table like a temporary one');
refused('a', 'SET default_transaction_read_only = on; CREATE TABLE no (id int)', qr/read-only/, 'read-only');
refused('a', q{SELECT replp2p.replicate_ddl('SELECT 1')}, qr/cannot be replicated/, 'no schema change');
refused('a', q{BEGIN; CREATE TABLE no (id int PRIMARY KEY); PREPARE TRANSACTION 'x'}, qr/cannot PREPARE a transaction that has changed the schema/,
	'a prepared transaction');

$g->ddl('GRANT CREATE ON SCHEMA public TO only_here; CREATE ROLE reader');
$g->ddl('SET ROLE only_here; CREATE TABLE theirs (id int PRIMARY KEY); INSERT INTO theirs VALUES (1)');
is($g->sql('b', q{SELECT tableowner FROM pg_tables WHERE tablename = 'theirs'}), 'only_here', 'a command runs as its role');

# A role has only its own rights, whatever its command does.
$g->sql('a', <<'SQL');
SET ROLE only_here;
CREATE FUNCTION climb() RETURNS int LANGUAGE plpgsql STABLE AS $$ BEGIN
	BEGIN EXECUTE 'RESET ROLE'; EXCEPTION WHEN OTHERS THEN NULL; END;
	BEGIN EXECUTE 'SET SESSION AUTHORIZATION DEFAULT'; EXCEPTION WHEN OTHERS THEN NULL; END;
	RETURN CASE WHEN (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN 666 ELSE 1 END;
END $$;
SQL
$g->sync;
$g->sql('a', 'SET ROLE only_here; CREATE TABLE climbed (id int PRIMARY KEY); INSERT INTO climbed VALUES (1)');
$g->sync;
$g->sql('a', 'SET ROLE only_here; ALTER TABLE climbed ADD CHECK (climb() <> 666)');
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE conrelid = 'climbed'::regclass AND contype = 'c' AND convalidated}), 1,
	'code in a command cannot become superuser');

#
# A table without a primary key has a replica identity if it has a unique index for that, the same one on all nodes.
#

# Test by which index both nodes find the rows of a table, and that they do after an update on the other one.
sub found_by
{
	my ($table, $index, $what) = @_;
	$g->sync;
	is($g->sql($_, "SELECT identity FROM replp2p.tables WHERE relation = '$table'::regclass"), $index, "$what: $_") foreach $g->names;
	return if $index eq 'none';
	$g->sql('a', "INSERT INTO $table VALUES (1, 1, 'first')");
	$g->sync;
	$g->sql('b', "UPDATE $table SET v = 'second'");
	$g->sync;
	is($g->sql('a', "SELECT v FROM $table"), 'second', "$what: an update is replicated");
	return;
}

$g->sql('a', 'CREATE TABLE friend (a int NOT NULL, b int NOT NULL, v text, CONSTRAINT friends UNIQUE (a, b))');
found_by('friend', 'friends', 'a unique constraint');
$g->sql('a', 'CREATE TABLE tag (a int NOT NULL, b int, v text); CREATE INDEX ON tag (a); CREATE UNIQUE INDEX tag_b ON tag (b)');
found_by('tag', 'none', 'an index on a column that can be NULL');
$g->sql('a', 'CREATE UNIQUE INDEX tag_a ON tag (a)');
found_by('tag', 'tag_a', 'a unique index that is created later');
$g->sql('a', 'CREATE TABLE share (a int, b int UNIQUE, v text); ALTER TABLE share ALTER b SET NOT NULL');
found_by('share', 'share_b_key', 'a column that becomes NOT NULL');
$g->sql('a', 'CREATE TABLE split (a int NOT NULL, b int, v text) PARTITION BY LIST (a); CREATE TABLE split_1 PARTITION OF split FOR VALUES IN (1); CREATE UNIQUE INDEX ON split (a)');
found_by('split_1', 'split_1_a_idx', 'an index of a partitioned table');
$g->sql('a', 'CREATE TABLE from_dump (a int NOT NULL, b int NOT NULL, v text); ALTER TABLE from_dump ADD CONSTRAINT from_dump_b UNIQUE (b); ALTER TABLE from_dump ADD CONSTRAINT from_dump_key PRIMARY KEY (a)');
found_by('from_dump', 'primary key', 'a primary key that comes after a unique index, as in a dump');
$g->sql('a', 'CREATE TABLE held (a int NOT NULL UNIQUE, b int NOT NULL, v text); ALTER TABLE held ADD PRIMARY KEY (b) DEFERRABLE');
found_by('held', 'held_a_key', 'a deferrable primary key does not serve');
$g->sql('a', 'CREATE TABLE held_only (a int PRIMARY KEY DEFERRABLE); INSERT INTO held_only VALUES (1), (2)');
found_by('held_only', 'none', 'nor does it alone');
$g->sql('a', 'UPDATE held_only SET a = a + 1');
$g->sync;
is($g->sql('b', 'SELECT sum(a) FROM held_only'), 5, 'such a table is updated like one without a key');
$g->sql('a', 'ALTER TABLE from_dump REPLICA IDENTITY USING INDEX from_dump_b; ALTER TABLE from_dump ADD c int; TRUNCATE from_dump');
found_by('from_dump', 'from_dump_b', 'an index that the user has chosen');
{
	my $reader = $g->node('a')->background_psql('postgres');
	$g->sql('a', 'CREATE TABLE busy (a int NOT NULL, b int, v text)');
	$reader->query_safe('BEGIN; SELECT * FROM busy');
	my (undef, undef, $warning) = $g->node('a')->psql('postgres', 'CREATE UNIQUE INDEX CONCURRENTLY busy_a ON busy (a)');
	like($warning, qr/WARNING: .*busy.*\n.*in use.*\nHINT:  (ALTER TABLE public.busy REPLICA IDENTITY USING INDEX busy_a)/, 'a table that is in use: a warning');
	$reader->quit;
	$g->sql('a', $warning =~ /HINT:  (.*)/);
	found_by('busy', 'busy_a', 'the command of its hint');
}
same_schema('replica identities');

#
# Run by hand, too.
#

my $manual = 'CREATE TABLE manual (id int PRIMARY KEY, c int DEFAULT 3)';
$g->ddl_alone('b', $manual);
$g->sql('a', "$manual; INSERT INTO manual VALUES (1)");
same_schema('a table that was created by hand on each node');
$g->same('manual', 'its rows');

# Old commands are forgotten when every node has applied them. A test build keeps the latest 50.
ok($g->eventually($_, q{SELECT count(*) BETWEEN 50 AND 60 FROM replp2p.schema_log}), "$_ forgets old commands")
  or diag($g->sql($_, 'SELECT count(*) FROM replp2p.schema_log')) foreach $g->names;

done_testing();
