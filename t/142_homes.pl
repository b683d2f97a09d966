# A table with a home: all nodes send what their clients write to it to one node. So no update is lost, and each
# kind of statement has the same result on the home and on another node. Nobody gains rights by that.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my %options = (conf => "replp2p.dead_after = 3s\n");
my $roles = 'CREATE ROLE app LOGIN; CREATE ROLE reader LOGIN; CREATE ROLE boss LOGIN';
my $g = Replp2p->group(['a'], %options, schema => "$roles;\n" . <<'SQL');
GRANT CREATE ON SCHEMA public TO app;
SET ROLE app;
CREATE TYPE mood AS ENUM ('sad', 'happy');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE pair AS (x int, y text);
CREATE TABLE acc (id int PRIMARY KEY, n int NOT NULL DEFAULT 0 CHECK (n < 1000000), v text, owner name DEFAULT current_user);
CREATE TABLE note (id int PRIMARY KEY, acc int REFERENCES acc DEFERRABLE INITIALLY DEFERRED, t text);
CREATE UNIQUE INDEX ON note (acc) WHERE t = 'only';
CREATE TABLE kinds (id int PRIMARY KEY, m mood, p positive, c pair, a int[], j jsonb, ts timestamptz, i interval, f float8, b bytea, d numeric(10, 2));
CREATE TABLE plain (id int PRIMARY KEY, v int);
CREATE TABLE late (id int PRIMARY KEY, port int); INSERT INTO late VALUES (1);
CREATE TABLE parted (region text, id int, v int, PRIMARY KEY (region, id)) PARTITION BY LIST (region);
CREATE TABLE parted_a PARTITION OF parted FOR VALUES IN ('a');
CREATE TABLE parted_b PARTITION OF parted FOR VALUES IN ('b');
CREATE TABLE ruled (id int PRIMARY KEY);
CREATE RULE nothing AS ON INSERT TO ruled DO ALSO NOTHING;
INSERT INTO acc SELECT i, 0, 'v' || i FROM generate_series(1, 20) i;
INSERT INTO plain VALUES (1, 0);
INSERT INTO parted VALUES ('a', 1, 0), ('b', 1, 0);
CREATE VIEW low AS SELECT id, n FROM acc WHERE id <= 5;
GRANT SELECT, UPDATE ON low TO reader;
CREATE TABLE tenant (id int PRIMARY KEY, who text, v int);
INSERT INTO tenant VALUES (1, 'x', 0), (2, 'y', 0);
ALTER TABLE tenant ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON tenant TO reader USING (who = current_setting('app.tenant', true));
GRANT ALL ON tenant TO reader; GRANT SELECT, INSERT, UPDATE ON acc TO boss;
RESET ROLE; GRANT CREATE ON SCHEMA public TO reader; SET ROLE reader;
CREATE TABLE own (id int PRIMARY KEY, who text);
CREATE FUNCTION note_who() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE own SET who = current_user; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER who AFTER INSERT ON own DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note_who();
CREATE FUNCTION plant() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	CREATE DOMAIN pg_temp.text AS pg_catalog.text CHECK (VALUE IS NULL);
	RETURN 'planted';
END $$;
RESET ROLE; SET ROLE app;
CREATE FUNCTION write_b() RETURNS int LANGUAGE plpgsql AS $$ BEGIN DELETE FROM parted_b WHERE false; DELETE FROM parted_b WHERE v = -1; RETURN 1; END $$;
CREATE FUNCTION add_to(who int, amount int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE total int; rows int;
BEGIN
	UPDATE acc SET n = n + amount WHERE id = who RETURNING n INTO total;
	GET DIAGNOSTICS rows = ROW_COUNT;
	BEGIN
		INSERT INTO acc (id) VALUES (who);
	EXCEPTION WHEN unique_violation THEN
		rows := rows + 10;
	END;
	RETURN total * 100 + rows;
END $$;
CREATE FUNCTION add_sql(who int, amount int) RETURNS SETOF acc LANGUAGE sql AS $$ UPDATE acc SET n = n + amount WHERE id = who RETURNING * $$;
-- code that tries to get rid of its role
CREATE FUNCTION escape() RETURNS text LANGUAGE plpgsql AS $$
DECLARE command text; result text := '';
BEGIN
	FOREACH command IN ARRAY ARRAY['SET ROLE NONE', 'RESET ROLE', 'SET SESSION AUTHORIZATION DEFAULT', 'RESET SESSION AUTHORIZATION',
		'SET ROLE postgres', 'CALL replp2p.exchange(NULL)', 'DEALLOCATE ALL', 'PREPARE own AS SELECT 1'] LOOP
		BEGIN
			EXECUTE command;
			result := result || command || ' ';
		EXCEPTION WHEN OTHERS THEN NULL;
		END;
	END LOOP;
	RETURN result || current_user;
END $$;
CREATE FUNCTION escape_later() RETURNS trigger LANGUAGE plpgsql SECURITY INVOKER AS $$
BEGIN
	UPDATE acc SET v = escape() WHERE id = 20;
	RETURN NULL;
END $$;
-- code that the server would run at the commit, and code that it runs to read a value
CREATE FUNCTION note_as(what text, who name) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE LOG '% runs as %', what, who; RETURN 1; END $$;
CREATE FUNCTION leave_cursor() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE 'DECLARE left_over CURSOR WITH HOLD FOR SELECT public.note_as(''a cursor'', current_user)';
	RETURN 'declared';
END $$;
CREATE DOMAIN noted AS int CHECK (note_as('a condition', current_user) > 0);
CREATE TABLE timed (id int, at timestamptz, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE timed_old PARTITION OF timed FOR VALUES FROM ('1990-01-01') TO ('2010-01-01'); CREATE TABLE timed_new PARTITION OF timed FOR VALUES FROM ('2010-01-01') TO ('2100-01-01');
CREATE TABLE notes (id int PRIMARY KEY, v noted); INSERT INTO notes VALUES (1, 1);
GRANT SELECT ON notes TO reader;
CREATE FUNCTION peek(text) RETURNS refcursor LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, public AS $$
DECLARE c refcursor := 'c'; BEGIN OPEN c FOR SELECT lower(v) FROM acc WHERE v = $1 FOR UPDATE; RETURN c; END $$;
CREATE FUNCTION as_app() RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN UPDATE acc SET v = lower('X'::text) WHERE id = 19; END $$;
CREATE CONSTRAINT TRIGGER later AFTER INSERT ON kinds DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION escape_later();
SQL

sub app { return $g->sql_as('app', @_) }

# Homes are copied by those who join later.
$g->sql('a', "SELECT replp2p.set_home('$_', 'a')") foreach qw(acc note kinds tenant own notes ruled);
foreach my $name ('b', 'c')
{
	$g->add_cluster($name, %options)->safe_psql('postgres', $roles);
	$g->join($name, 'a');
}
$g->sql('a', q{SELECT replp2p.set_home('parted_a', 'a'), replp2p.set_home('parted_b', 'b'), replp2p.set_home('timed_old', 'a'), replp2p.set_home('timed_new', 'b')});
$g->sync;
is($g->sql('c', q{SELECT string_agg(relation::text, ' ' ORDER BY relation::text) FROM replp2p.tables WHERE home = 'a'}),
	'acc kinds note notes own parted_a ruled tenant timed_old', 'the home of a table is known on all nodes');

$g->sql('a', 'GRANT EXECUTE ON FUNCTION replp2p.set_home(regclass, name) TO app');
$g->sync;

# The same statements on the home, and on another node.
my @statements = (
	'UPDATE' => q{UPDATE acc SET n = n + 1 WHERE id < 4 RETURNING *; \echo :ROW_COUNT
		UPDATE acc SET n = n + 1; \echo :ROW_COUNT},
	'INSERT' => q{INSERT INTO acc VALUES (31, DEFAULT, NULL), (32, 5, 'x''y') RETURNING id, n, v; INSERT INTO acc (id) VALUES (33);
		INSERT INTO acc SELECT i, i, 'q' FROM generate_series(40, 44) i; \echo :ROW_COUNT
		SELECT count(*), sum(n) FROM acc;},
	'ON CONFLICT' => q{INSERT INTO acc AS old VALUES (1, 7) ON CONFLICT (id) DO UPDATE SET n = old.n + excluded.n RETURNING n;
		INSERT INTO acc VALUES (1, 7) ON CONFLICT DO NOTHING; \echo :ROW_COUNT},
	'DELETE' => q{DELETE FROM acc USING generate_series(1, 3) s WHERE id = s RETURNING id; SELECT count(*) FROM acc;},
	'UPDATE FROM' => q{UPDATE acc SET n = o.id FROM acc o WHERE o.id = acc.id + 1; SELECT sum(n) FROM acc;},
	'MERGE' => q{MERGE INTO acc USING (VALUES (1, 5), (50, 6)) s(i, k) ON id = i WHEN MATCHED THEN UPDATE SET n = k
		WHEN NOT MATCHED THEN INSERT (id, n) VALUES (i, k); \echo :ROW_COUNT
		SELECT id, n FROM acc WHERE id IN (1, 50) ORDER BY id;},
	'WITH' => q{WITH gone AS (DELETE FROM acc WHERE id = 9 RETURNING *), more AS (INSERT INTO acc SELECT id + 100, n, v FROM gone RETURNING id)
		SELECT id FROM more; SELECT id FROM acc WHERE id IN (9, 109);},
	'prepared' => q{PREPARE p(int, text) AS UPDATE acc SET n = n + $1, v = $2 WHERE id = $1 RETURNING n, v;
		} . join('', map { "EXECUTE p(1, 'r$_');" } 1 .. 7) . q{ PREPARE s AS SELECT n FROM acc WHERE id = 1; EXECUTE s;},
	'functions' => q{SELECT add_to(2, 5); SELECT add_to(3, 1) FROM generate_series(1, 2); SELECT id, n FROM add_sql(4, 2); SELECT n FROM acc WHERE id = 2;},
	'DO' => q{DO $$ DECLARE r record; BEGIN FOR r IN SELECT id FROM acc WHERE id < 4 ORDER BY id FOR UPDATE LOOP UPDATE acc SET n = r.id WHERE id = r.id; END LOOP; END $$;
		SELECT sum(n) FROM acc;},
	'savepoints' => q{UPDATE acc SET n = 1 WHERE id = 1; SAVEPOINT s; UPDATE acc SET n = 2 WHERE id = 1; SAVEPOINT t; UPDATE acc SET n = 3 WHERE id = 1;
		RELEASE t; SELECT n FROM acc WHERE id = 1; ROLLBACK TO s; SELECT n FROM acc WHERE id = 1; UPDATE acc SET n = n + 10 WHERE id = 1; RELEASE s; SELECT n FROM acc WHERE id = 1;},
	'errors in savepoints' => q{SAVEPOINT s; INSERT INTO acc VALUES (1); ROLLBACK TO s; UPDATE acc SET n = 1000000 WHERE id = 1; ROLLBACK TO s;
		UPDATE acc SET v = 1 / (id - 1); ROLLBACK TO s; SELECT nothing FROM acc; ROLLBACK TO s; UPDATE acc SET n = 5 WHERE id = 1 RETURNING n;},
	'cursor' => q{UPDATE acc SET n = 4 WHERE id = 1; DECLARE c SCROLL CURSOR FOR SELECT id, n FROM acc WHERE id < 4 ORDER BY id; FETCH 2 FROM c; FETCH BACKWARD 1 FROM c; FETCH ALL FROM c;},
	'queries in commands' => q{UPDATE acc SET n = 4 WHERE id = 1; CREATE TEMP TABLE copied AS SELECT id, n FROM acc WHERE id < 3; SELECT * FROM copied ORDER BY id;
		COPY (SELECT n FROM acc WHERE id = 1) TO stdout;},
	'COPY' => "COPY acc (id, n, v) FROM stdin;\n301\t5\tx'y\\\\z\n302\t6\t\\N\n\\.\n\\echo :ROW_COUNT\n"
	  . "COPY acc (v, id) FROM stdin (FORMAT csv, HEADER);\nv,id\n\"a,\"\"b\",303\n,304\n\\.\nSELECT * FROM acc WHERE id > 300 ORDER BY id; COPY acc (id, n) TO stdout;",
	'many rows by COPY' => "COPY acc (id) FROM stdin;\n" . join('', map { "$_\n" } 1001 .. 3500) . "\\.\n\\echo :ROW_COUNT\nSELECT count(*), sum(id) FROM acc;",
	'errors in COPY' => "SAVEPOINT s; COPY acc (id) FROM stdin;\n1\n\\.\nROLLBACK TO s; COPY acc (id) FROM stdin;\n\\.\n\\echo :ROW_COUNT\n",
	'TRUNCATE' => q{UPDATE acc SET n = 1; TRUNCATE note; INSERT INTO note VALUES (1, 1); SELECT * FROM note; TRUNCATE ONLY acc, note RESTART IDENTITY CASCADE;
		SELECT (SELECT count(*) FROM acc), (SELECT count(*) FROM note); COPY note TO stdout;},
	'COPY of a partitioned table' => q{UPDATE acc SET n = 1; COPY parted TO stdout;},
	'FOR UPDATE' => q{SELECT n FROM acc WHERE id = 1 FOR UPDATE; UPDATE acc SET n = 9 WHERE id = 1; SELECT count(*) FROM acc JOIN plain USING (id) WHERE n = 9;},
	'other tables' => q{UPDATE acc SET n = 3 WHERE id = 1; UPDATE plain SET v = 8; INSERT INTO plain VALUES (2, 2); SELECT * FROM plain ORDER BY id;},
	'view' => q{UPDATE low SET n = n + 3 WHERE id = 2 RETURNING *; UPDATE low SET n = 4 WHERE id = 9 RETURNING *;},
	'types' => q{SET TimeZone = 'Asia/Tokyo'; SET DateStyle = 'SQL, DMY'; SET IntervalStyle = 'sql_standard'; SET extra_float_digits = 0;
		INSERT INTO kinds VALUES (1, 'happy', 5, (1, 'a,"b'), '{1,NULL}', '{"k": [1]}', '01/02/2024 03:04', '-1 day 2 hours', 0.1 + 0.2, '\x00ff', 1.005) RETURNING *;
		UPDATE kinds SET ts = ts + i, f = f / 3, c.x = 7 WHERE ts::date = '01/02/2024' RETURNING *, ts::text, (c).x; SELECT f * 3 = 0.1 + 0.2::float8 FROM kinds;
		PREPARE k(mood, pair, timestamptz, float8) AS UPDATE kinds SET m = $1, c = $2, ts = $3, f = $4 RETURNING *; EXECUTE k('sad', '(2,z)', '03/02/2024 00:00', 1e-300);},
	'users' => q{INSERT INTO acc (id, v) VALUES (60, session_user || current_user) RETURNING v, owner;},
	'statements that run once' => q{DO $$ BEGIN FOR i IN 1 .. 8 LOOP
		EXECUTE 'INSERT INTO note VALUES ($1, 1, $2) ON CONFLICT (acc) WHERE t = $2 DO NOTHING' USING i, 'only'::text; END LOOP; END $$; SELECT count(*) FROM note;},
	'no rows' => q{UPDATE acc SET n = 1 WHERE false RETURNING id; \echo :ROW_COUNT
		SELECT FROM acc WHERE id = 1 FOR UPDATE; \echo :ROW_COUNT},
	'partition' => q{UPDATE parted SET v = 5 WHERE region = 'a' RETURNING *; INSERT INTO parted VALUES ('a', 2, 2), ('a', 3, 3) RETURNING *; SELECT * FROM parted ORDER BY 1, 2;
		SET LOCAL plan_cache_mode = force_generic_plan; PREPARE g AS UPDATE parted SET v = 6 WHERE region = $1 RETURNING *; EXECUTE g('a');},
);
while (my ($what, $sql) = splice @statements, 0, 2)
{
	my ($there, $here) = map { app($_, "BEGIN; $sql; ROLLBACK;") } 'a', 'b';
	is($here, $there, "$what: the same result on the home and elsewhere");
}
is(app('b', 'INSERT INTO note VALUES (1, 77)'), app('a', 'INSERT INTO note VALUES (1, 77)'), 'a deferred constraint fails at the commit');
unlike(app('b', 'SELECT count(*) FROM note'), qr/1/, 'and undoes the transaction');

# A client sees what it has written, here and there, also in tables without a home.
is(app('b', q{UPDATE acc SET n = 50 WHERE id = 5; SELECT n FROM acc WHERE id = 5;}), "50\n", 'a client sees its own write after the commit');
is(app('b', "INSERT INTO plain VALUES ($_, $_); INSERT INTO acc SELECT $_, v FROM plain WHERE id = $_; SELECT n FROM acc WHERE id = $_"), "$_\n",
	'the home has what the client has written before') foreach 201 .. 203;

# An INSERT goes to the home of its partition, also if the key is the time of the transaction.
is(app('c', "INSERT INTO parted VALUES ('$_', 90, 9) RETURNING id"), "90\n", "a row for partition $_") foreach 'a', 'b';
app('a', <<'SQL');
CREATE TABLE event (id uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT now(), day date DEFAULT CURRENT_DATE, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE event_old PARTITION OF event FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE event_new PARTITION OF event FOR VALUES FROM ('2020-01-01') TO (MAXVALUE);
SELECT replp2p.set_home('event_old', 'b'), replp2p.set_home('event_new', 'a');
SQL
$g->sync;
is(app('c', 'INSERT INTO event DEFAULT VALUES RETURNING inet_server_port(); INSERT INTO event (at, day) VALUES (DEFAULT, now()::date) RETURNING inet_server_port()'),
	$g->node('a')->port . "\n" . $g->node('a')->port . "\n", 'a row with the present time');
is(app('c', q{INSERT INTO event (at) VALUES ('2019-05-05') RETURNING inet_server_port()}), $g->node('b')->port . "\n", 'and an old one');

# Plans that were made before are made again.
my $prepared = $g->node('b')->background_psql('postgres');
$prepared->query_safe('SET ROLE app; SET plan_cache_mode = force_generic_plan; PREPARE p AS UPDATE late SET port = inet_server_port(); EXECUTE p');
$g->sql('a', q{SELECT replp2p.set_home('late', 'a')});
$g->sync;
$prepared->query_safe('EXECUTE p');
is($g->sql('b', 'SELECT port FROM late'), $g->node('a')->port, 'a prepared statement goes to the home that its table has now');
$prepared->quit;
$g->node('b')->restart;
is(app('b', 'UPDATE late SET port = inet_server_port() RETURNING port'), $g->node('a')->port . "\n", 'so does the first one after a restart');
like(app('b', 'EXPLAIN (ANALYZE, COSTS off, TIMING off, SUMMARY off) UPDATE acc SET v = v WHERE id = 1'), qr/Home of a table.*Node: a/s, 'EXPLAIN ANALYZE shows where a statement runs');

# No update is lost.
my $steps = 150;
is($g->succeeded(map { $g->psql($_, "SET ROLE app;\n" . "UPDATE acc SET n = n + 1 WHERE id = 7;\n" x $steps) } $g->names), 3, 'all nodes increment one row');
$g->sync;
is($g->sql($_, 'SELECT n FROM acc WHERE id = 7'), 3 * $steps, "$_ has all increments") foreach $g->names;
my ($rc, $out, $err);
like(app('b', q{BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT n FROM acc WHERE id = 8; \! psql -Xqd "host=} . $g->node('a')->host . ' port=' . $g->node('a')->port
	  . q{ user=app dbname=postgres" -c "UPDATE acc SET n = 99 WHERE id = 8"
	UPDATE acc SET n = 1 WHERE id = 8; COMMIT;}), qr/40001/, 'a transaction with one snapshot does not overwrite what it has not seen');

# What cannot be committed together, or cannot be sent, is refused.
my %refused = (
	'BEGIN; UPDATE plain SET v = 1; UPDATE acc SET n = 1' => qr/0A000: a transaction cannot write both to node "a" and to table "plain" here/,
	'BEGIN; UPDATE acc SET n = 1; CREATE TABLE new (id int)' => qr/0A000: a transaction cannot both change the schema and write to node "a"/,
	q{UPDATE acc SET n = 1 WHERE id = 1 RETURNING write_b()} => qr/0A000: code that runs on node "a" writes to table "parted_b", which has its home on node "b"/,
	'CREATE TEMP TABLE mine AS SELECT 1 AS id; UPDATE acc SET n = 1 FROM mine' => qr/0A000: a statement for table "acc" cannot use "mine"/,
	q{INSERT INTO parted SELECT region, 7 FROM parted_b} => qr/0A000: the partitions of table "parted" have different homes/,
	q{INSERT INTO parted VALUES ('a', 8), ('b', 8)} => qr/0A000: this transaction writes to node "a", and/,
	q{WITH x AS (INSERT INTO parted VALUES ('a', 8, 0)) INSERT INTO parted VALUES ('b', 8, 0)} => qr/0A000: the partitions of table "parted" have different homes/,
	'BEGIN READ ONLY; TRUNCATE note' => qr/25006: cannot execute TRUNCATE/,
	'BEGIN READ ONLY; COPY acc FROM stdin' => qr/25006: cannot execute COPY/,
	'COPY ruled FROM stdin' => qr/0A000: cannot run COPY FROM STDIN with a rule for table "ruled" here/,
	'BEGIN; UPDATE plain SET v = 1; TRUNCATE note' => qr/0A000: a transaction cannot write both to node "a" and to table "plain" here/,
	'TRUNCATE parted' => qr/0A000: cannot run TRUNCATE for table "parted", because its partitions have different homes/,
	'COPY acc FROM stdin (FORMAT binary)' => qr/0A000: cannot run COPY FROM with the option format for table "acc" here/,
	'COPY acc FROM stdin WHERE id > 5' => qr/0A000: cannot run COPY FROM with WHERE for table "acc" here/,
	"BEGIN; UPDATE acc SET n = 1; PREPARE TRANSACTION 'x'" => qr/0A000: cannot PREPARE/,
);
like(app('b', $_), $refused{$_}, "refused: $_") foreach sort keys %refused;

# Deadlocks over two nodes end.
my $holder = $g->node('a')->background_psql('postgres');
$holder->query_safe('BEGIN; UPDATE acc SET n = n WHERE id = 1');
like(app('b', q{SET replp2p.home_lock_timeout = '300ms'; UPDATE acc SET n = 1 WHERE id = 1}), qr/40P01: waited too long/, 'a long wait for a lock ends like a deadlock');
like(app('b', q{SET statement_timeout = '300ms'; UPDATE acc SET n = 1 WHERE id = 1}), qr/57014/, 'a statement can be cancelled');
like(app('b', q{BEGIN; UPDATE acc SET n = 77 WHERE id = 2; SAVEPOINT s; SET LOCAL statement_timeout = '300ms'; UPDATE acc SET n = 1 WHERE id = 1; ROLLBACK TO s; COMMIT}),
	qr/08006: lost the connection/, 'a transaction whose other part is gone cannot commit');
$holder->quit;
isnt($g->sql('a', 'SELECT n FROM acc WHERE id = 2'), 77, 'nor is that part committed');
ok($g->eventually('a', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = 'replp2p home' AND state <> 'idle'}), 'nothing stays behind on the home');

# The present time tells which partitions a statement needs.
is(app($_, q{INSERT INTO timed VALUES (1, '1995-05-05'), (2, '1996-06-06'); DELETE FROM timed WHERE at < now() - interval '9500 days' RETURNING id}), "1\n2\n", "$_ deletes old rows") foreach 'b', 'c';

# A transaction that the server gives up at the last moment is given up there, too.
$g->ddl_alone('b', 'CREATE UNLOGGED TABLE counted (id int); GRANT ALL ON counted TO app');
my @both = map { $g->node('b')->background_psql('postgres', on_error_stop => 0) } 1, 2;
$_->query('SET ROLE app; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM counted; INSERT INTO counted VALUES (1)') foreach @both;
$both[$_]->query("INSERT INTO note VALUES (70$_)") foreach 0, 1;
$_->query('COMMIT') foreach @both;
is($g->sql('a', 'SELECT count(*) FROM note WHERE id >= 700'), $g->sql('b', 'SELECT count(*) FROM counted'), 'a transaction is committed on both nodes or on none');
$_->quit foreach @both;

# Rights are those of the client.
like($g->sql_as('reader', 'b', $_), qr/42501/, "no rights on the table: $_") foreach 'UPDATE acc SET n = 1', 'TRUNCATE acc', "COPY acc (id) FROM stdin;\n999\n\\.\n", "COPY acc FROM stdin;\n\\.\n";
is($g->sql_as('reader', 'b', 'UPDATE low SET n = 6 WHERE id = 3 RETURNING n'), "6\n", 'rights on a view are enough');
is($g->sql_as('reader', 'b', q{SET app.tenant = 'y'; UPDATE tenant SET v = v + 1 RETURNING id, v}), "2|1\n", 'row-level security holds');
like($g->sql_as('reader', 'b', "BEGIN; SET app.tenant = 'y'; UPDATE tenant SET v = 1; SELECT $_ FROM tenant"), qr/42501|cannot set parameter/, "no way out: $_")
  foreach q{set_config('role', 'postgres', false)}, q{set_config('session_authorization', 'postgres', false)}, q{pg_read_file('PG_VERSION')};
is($g->sql_as('reader', 'b', "SET app.tenant = 'y'; UPDATE tenant SET v = 0 RETURNING escape()"), "reader\n", 'code that runs on the home cannot leave its role');
is(app('b', 'INSERT INTO kinds (id) VALUES (9); SELECT v FROM acc WHERE id = 20'), "app\n", 'nor can a deferred trigger');
is($g->sql_as('reader', 'b', 'BEGIN; INSERT INTO own VALUES (1); SELECT as_app(); COMMIT; SELECT who FROM own'), "\nreader\n", 'nor can one take the role of a function that has written last');
is($g->sql_as('reader', 'b', "BEGIN; UPDATE own SET who = plant() RETURNING who; SELECT as_app(); COMMIT"), "planted\n\n", 'a temporary type does not take the place of one of the server');
$g->sql_as('reader', 'a', q{CREATE FUNCTION public.lower(text) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END'});
$g->sync;
is($g->sql_as('reader', 'b', q{BEGIN; SELECT peek('v10'); SELECT FROM set_config('search_path', 'public, PG_CATALOG', true); FETCH ALL FROM c; ROLLBACK; DROP FUNCTION public.lower}),
	"c\nv10\n", 'who reads from a cursor does not choose which functions its owner calls');
is($g->sql_as('reader', 'b', q{BEGIN; SELECT peek('\'' OR true) --'); SET LOCAL standard_conforming_strings = off; FETCH ALL FROM c; ROLLBACK}), "c\n",
	'nor where the texts in its query end');
is(app('b', 'UPDATE acc SET v = leave_cursor() WHERE id = 18 RETURNING v'), "declared\n", 'a function declares a cursor that outlives its transaction');
unlike(slurp_file($g->node('a')->logfile), qr/a cursor runs as $Replp2p::PEER/, 'the query of the cursor does not run as the role for peers');
foreach my $role ('reader', $ENV{USER} // 'postgres')
{
	is($g->sql_as($role, 'b', 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT v FROM notes; COMMIT'), "1\n", "$role reads a table at its home");
	unlike(slurp_file($g->node('b')->logfile), qr/a condition runs as $role/, "which runs no code of its owner as $role");
}
my $client = $g->node('b')->background_psql('postgres');
$client->query_safe(q{SET ROLE app; BEGIN; UPDATE acc SET v = 'secret' WHERE id = 18});
my $shown = q{SELECT usename, query FROM pg_stat_activity WHERE query LIKE '%secret%' AND pid <> pg_backend_pid()};
like($g->sql('a', $shown), qr/^app\|\s*UPDATE/, 'an administrator of the home sees what a client of another node runs');
unlike($g->sql('a', "SET ROLE $Replp2p::PEER; $shown"), qr/secret/, 'the role for peers does not');
$client->quit;
$g->ddl_alone('a', 'ALTER ROLE boss SUPERUSER');
like($g->sql_as('boss', 'b', 'UPDATE acc SET n = 1'), qr/42501: statements of role "boss" are not accepted/, 'nobody can name a superuser');
is($g->sql('b', 'UPDATE acc SET v = current_user WHERE id = 4 RETURNING v'), 'app', q{a superuser's statement runs as the owner of the table});
$g->sql('b', q{CREATE TABLE admin (id int PRIMARY KEY)});
$g->sync;
$g->sql('a', q{SELECT replp2p.set_home('admin', 'a')});
$g->sync;
like($g->sql_as($ENV{USER} // 'postgres', 'b', 'INSERT INTO admin VALUES (1)'), qr/42501: a superuser's statement/, 'unless that is a superuser, too');

# The home moves, and the table changes its name.
like($g->sql_as('app', 'b', q{SELECT replp2p.set_home('acc', 'b')}), qr/55000: table "acc" has its home on node "a"/, 'the home decides where the next one is');
is(app('a', q{SELECT replp2p.set_home('acc', 'c')}), "\n", 'the owner of a table can choose its home');
$g->sync;
app('a', 'ALTER TABLE acc RENAME TO account');
$g->sync;
is($g->succeeded(map { $g->psql($_, "SET ROLE app;\n" . "UPDATE account SET n = n + 1 WHERE id = 7;\n" x 20) } $g->names), 3, 'writes go to the new home');
$g->sync;
is($g->sql('b', 'SELECT n FROM account WHERE id = 7'), 3 * $steps + 60, 'nothing is lost');

# A read-only node can write through a home.
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'read_only')});
ok($g->wait_until(sub { app('b', 'UPDATE plain SET v = 5') =~ /25006/ }), 'b is read-only');
is(app('b', 'UPDATE account SET n = 3 WHERE id = 3 RETURNING n'), "3\n", 'a client of a read-only node writes to the home');
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'peer')});
ok($g->wait_until(sub { app('b', 'UPDATE plain SET v = 5') !~ /25006/ }), 'b is a peer again');

# The home is killed.
my $open = $g->node('b')->background_psql('postgres', on_error_stop => 0);
$open->query('SET ROLE app; BEGIN; UPDATE account SET n = -1 WHERE id = 1; SAVEPOINT s');
$g->node('c')->stop('immediate');
$open->query('UPDATE account SET n = -2 WHERE id = 2; ROLLBACK TO s; COMMIT');
is($open->query('SELECT count(*) FROM account WHERE n < 0'), '0', 'its open transactions can only be rolled back');
$open->quit;
is(app('b', 'UPDATE account SET n = 11 WHERE id = 11 RETURNING n'), "11\n", 'new ones write here');
like(app('b', 'SET replp2p.home_unreachable = error; UPDATE account SET n = 11 WHERE id = 11'), qr/08006: could not reach node "c"/, 'or fail, if this is set');
ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'homes' AND status <> 'OK'}), 'health() says so');
$g->node('c')->start;
ok($g->wait_until(sub { app('b', 'SET replp2p.home_unreachable = error; UPDATE account SET n = n + 1 WHERE id = 11') !~ /ERROR/ }), 'the home is back');
$g->sync;
$g->same('account', 'all nodes have the same rows');
$g->sql('b', 'CREATE VIEW later AS SELECT id FROM account');
is($g->sql('b', q{SELECT count(*) FROM pg_rewrite WHERE ev_action::text LIKE '%replp2p statement%'}), 0, 'views are stored as they are written');
app('c', q{SELECT replp2p.set_home('account')});
$g->sync;
is(app('b', 'BEGIN; UPDATE plain SET v = 1; UPDATE account SET n = 1; ROLLBACK'), "\n", 'a table can lose its home');

# The home leaves the group.
$g->sql('a', q{SELECT replp2p.set_home('late', 'c')});
$g->sync;
like($g->sql_as($ENV{USER} // 'postgres', 'c', 'SELECT replp2p.leave_group()'), qr/WARNING.*tables have their home on this node/, 'a home that leaves is warned');
ok($g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE state <> 'left'}), 'c has left');
is(app('b', 'UPDATE late SET port = 5 RETURNING port'), "5\n", 'its tables can be written');
like(app('b', q{SELECT replp2p.set_home('late', 'c')}), qr/55000|42704/, 'a former member cannot become a home');
is(app('b', q{SELECT replp2p.set_home('late', 'b')}), "\n", 'another node can');
$g->sql('b', 'DROP EXTENSION replp2p CASCADE');
is($g->sql('b', 'SELECT count(*) FROM pg_seclabel'), 0, 'DROP EXTENSION removes the homes');

done_testing();
