-- Scripts for t/placement/shells.pl. Each begins with a line "-- # name", and runs in a session of its own.
-- Many follow cases in the server's tests of INSERT, UPDATE, DELETE, MERGE, ON CONFLICT and cursors.
-- # reads
SELECT * FROM acc WHERE id = 5;
SELECT acc FROM acc WHERE 6::bigint = id;
SELECT id FROM acc WHERE id = 5000000000 OR id = NULL;
SELECT id FROM acc WHERE id = 4294967301;
SELECT tableoid::regclass, id FROM acc WHERE id IN (1, 2) ORDER BY 2;
SELECT id FROM acc WHERE coalesce(v, 'x') = 'v5' OR greatest(id, 3) = 3 ORDER BY 1;
SELECT id FROM acc WHERE (v, id) > ('v97', 0) AND ARRAY[id] <> ARRAY[99] ORDER BY v, id LIMIT 2;
SELECT count(*) FROM acc WHERE m = 'ok' AND v LIKE 'v1%' AND NOT n > 30 AND (n > 1) IS TRUE AND m <> ALL ('{sad}');
SELECT count(*) FROM acc WHERE CASE WHEN n > 0 THEN 100 / n > 4 ELSE m IS NULL END AND n_of(id) = n;
SELECT count(*) FROM acc WHERE CASE WHEN n < 0 THEN current_setting('no.such')::bool ELSE true END;
SELECT count(*) FROM acc WHERE 1 / (n - 7) > 0;
SELECT id FROM acc WHERE id < (SELECT max(v) FROM plain) - 7 AND now() IS NOT NULL ORDER BY 1;
SELECT count(*) FROM acc WHERE n IS DISTINCT FROM 7 AND 1 / (n - 7) > 0;
-- # a read checks no domain
SELECT * FROM paint;
SELECT c FROM paint WHERE id = (SELECT id FROM paint) FOR UPDATE;
UPDATE paint SET c = cs[2] RETURNING *;
-- # order and limit
SELECT id FROM acc ORDER BY id DESC LIMIT 3 OFFSET 2;
SELECT id, m FROM acc ORDER BY m DESC NULLS LAST, n % 7, id LIMIT 4;
SELECT id FROM acc WHERE n_of(id) > 47 ORDER BY v LIMIT 3;
SELECT n FROM acc ORDER BY n FETCH FIRST 1 ROW WITH TIES;
SELECT id FROM part ORDER BY v DESC, id LIMIT 20;
SELECT count(*) FROM (SELECT FROM acc LIMIT 150) s;
SELECT w FROM word ORDER BY w LIMIT 2;
SELECT w FROM word WHERE w < 'b' COLLATE "POSIX" ORDER BY w COLLATE "default" DESC LIMIT 5;
SELECT w FROM word WHERE c = 'x  ' AND b <> '11' ORDER BY lower(w) LIMIT 5;
SELECT c FROM word WHERE w = 'c''\'::varchar;
-- # aggregates
SELECT count(*), sum(n), avg(n), min(v), max(m), count(DISTINCT n), count(*) FILTER (WHERE n > 9) FROM acc;
SELECT m, sum(n) + 1, count(v) FROM acc GROUP BY m HAVING count(*) > 1 AND m IS NOT NULL ORDER BY 2, 1;
SELECT n / 20, bool_and(id > 3) FROM acc WHERE v <> 'v1' GROUP BY 1 ORDER BY 1;
SELECT id, v, count(*) FROM acc GROUP BY id ORDER BY id LIMIT 2;
SELECT m, n > 9, count(*) FROM acc GROUP BY ROLLUP (1, 2) ORDER BY 1, 2, 3;
SELECT string_agg(v, ',' ORDER BY id) FROM acc WHERE id < 4;
SELECT min(id), max(id) FROM acc;
SELECT count(*), sum(n) FROM acc WHERE id < 0;
SELECT count(*), sum(v), max(v) FROM part;
SELECT v, count(*), avg(id) FROM part GROUP BY v ORDER BY v;
SELECT id, count(*) FROM part GROUP BY id ORDER BY id DESC LIMIT 2;
SELECT p.id, (SELECT count(*) FROM acc WHERE n = p.v) FROM plain p ORDER BY 1;
SELECT DISTINCT m FROM acc ORDER BY 1;
-- # reads after own writes
BEGIN;
DELETE FROM acc WHERE n = 7;
UPDATE acc SET n = -id WHERE id IN (200, 3);
INSERT INTO acc (id, n) VALUES (0, 3), (1000, -100);
SELECT count(*) FROM acc WHERE 1 / (n - 7) > 0;
SELECT id, n FROM acc ORDER BY n, id LIMIT 5;
SELECT id FROM acc ORDER BY 10 / (n - 7), id LIMIT 2;
SELECT id FROM acc WHERE id > 1 ORDER BY -id LIMIT 2;
SELECT count(*), sum(n), min(id) FROM acc;
SELECT (SELECT n FROM acc WHERE id = 7), n_of(3), n_of(1000);
ROLLBACK;
-- # joins
SELECT a.id, p.v FROM acc a JOIN plain p USING (id) WHERE p.v < 3 ORDER BY 1;
SELECT p.id, x.v FROM plain p LEFT JOIN LATERAL (SELECT a.v FROM acc a WHERE a.n = p.v ORDER BY a.id LIMIT 1) x ON true ORDER BY 1;
SELECT count(*) FROM acc a JOIN acc b ON b.id = a.n JOIN part ON part.id = a.id;
CREATE TEMP TABLE mine AS SELECT id, v FROM acc WHERE id < 3;
UPDATE acc SET v = mine.v || '!' FROM mine WHERE mine.id = acc.id - 1;
SELECT n, relname FROM acc, pg_class c WHERE id = 2 AND c.oid = 'acc'::regclass;
WITH RECURSIVE r AS (SELECT 149 AS id UNION SELECT n FROM acc JOIN r USING (id)) SELECT * FROM r ORDER BY 1;
SELECT plain.id FROM plain, acc WHERE plain.id = acc.id AND acc.v = 'v4' FOR UPDATE OF plain;
-- # INSERT
INSERT INTO acc (id, n) VALUES (301, 5) RETURNING *;
INSERT INTO acc (id) VALUES (1);
INSERT INTO acc (id) VALUES (302), (302);
INSERT INTO acc (id, n) VALUES (2, 1), (303, NULL);
INSERT INTO acc (id, n) VALUES (303, 1000000), (2, 1);
INSERT INTO acc (id) SELECT generate_series(400, 200, -1);
INSERT INTO acc (id, n) SELECT id + 1000, n FROM acc;
DELETE FROM acc WHERE id > 1000;
-- # a duplicate that is found late
DO $$ BEGIN INSERT INTO acc (id) SELECT generate_series(400, 300, -1); EXCEPTION WHEN unique_violation THEN RAISE NOTICE 'caught'; END $$;
BEGIN; DELETE FROM acc WHERE id BETWEEN 250 AND 301; INSERT INTO acc (id, n) SELECT generate_series(320, 250, -1), 1; COMMIT;
WITH more AS (INSERT INTO acc (id) SELECT generate_series(400, 320, -1)) SELECT 1;
-- # UPDATE and DELETE
UPDATE acc SET n = n + 1, m = 'happy' WHERE id = 4 RETURNING *;
UPDATE acc SET (n, v) = (SELECT p.v, 'sub' FROM plain p WHERE p.id = acc.id) WHERE id BETWEEN 5 AND 8;
UPDATE acc SET n = NULL WHERE id = 9;
UPDATE acc SET n = n + 1 FROM generate_series(1, 3) WHERE id = 10 RETURNING n;
UPDATE acc SET id = 2 WHERE id = 11;
UPDATE acc SET id = 1011 WHERE id = 11 RETURNING id;
UPDATE acc SET id = id + 2000 WHERE id BETWEEN 100 AND 150;
UPDATE acc SET id = CASE id WHEN 2150 THEN 1 ELSE id + 2000 END WHERE id > 2000;
DELETE FROM acc WHERE id = 12 RETURNING *;
DELETE FROM acc USING plain WHERE acc.id = plain.v + 20;
DELETE FROM acc WHERE id = 12;
WITH gone AS (DELETE FROM acc WHERE id = 13 RETURNING *) INSERT INTO acc (id, n) SELECT id, n + 1 FROM gone RETURNING n;
WITH u AS (UPDATE acc SET n = 99 WHERE id = 14 RETURNING n) SELECT u.n, acc.n FROM u, acc WHERE id = 14;
SELECT bump(15), bump(15), n_of(15), n FROM acc WHERE id = 15;
SELECT id, n, bump(id + 1) FROM acc WHERE id BETWEEN 31 AND 34 ORDER BY id LIMIT 9;
-- # ON CONFLICT
INSERT INTO acc AS o (id, n) VALUES (1, 7), (501, 7) ON CONFLICT (id) DO UPDATE SET n = o.n + excluded.n RETURNING id, n, xmax = 0;
INSERT INTO acc (id) VALUES (1), (502), (502) ON CONFLICT DO NOTHING RETURNING id;
INSERT INTO acc (id) VALUES (1), (1) ON CONFLICT (id) DO UPDATE SET n = 3;
INSERT INTO acc (id) VALUES (503), (503) ON CONFLICT (id) DO UPDATE SET n = 3;
INSERT INTO acc (id) VALUES (2) ON CONFLICT ON CONSTRAINT acc_pkey DO UPDATE SET n = 3 WHERE false RETURNING id;
INSERT INTO acc (id) VALUES (2) ON CONFLICT (id) DO UPDATE SET id = 3;
INSERT INTO acc AS o (id) SELECT generate_series(290, 340) ON CONFLICT (id) DO UPDATE SET n = o.n + 1;
INSERT INTO part AS o VALUES (1, 1), (103, 1), (202, 1), (2, 1) ON CONFLICT (id) DO UPDATE SET v = o.v + 10 RETURNING *;
-- # MERGE
MERGE INTO acc USING (VALUES (41), (42), (43), (601)) s (k) ON id = k
	WHEN MATCHED AND id = 41 THEN DELETE WHEN MATCHED AND id = 42 THEN DO NOTHING WHEN MATCHED THEN UPDATE SET n = n + k
	WHEN NOT MATCHED THEN INSERT (id) VALUES (k);
MERGE INTO acc USING (VALUES (44), (44)) s (k) ON id = k WHEN MATCHED THEN UPDATE SET n = 1;
MERGE INTO acc USING (VALUES (45)) s (k) ON false WHEN NOT MATCHED THEN INSERT (id) VALUES (k);
MERGE INTO part USING acc ON part.id = acc.id AND acc.id < 20 WHEN MATCHED THEN UPDATE SET id = part.id + 100;
MERGE INTO plain USING acc ON plain.id = acc.id WHEN MATCHED THEN UPDATE SET v = n;
-- # partitions
UPDATE part SET id = 102 WHERE id = 22 RETURNING tableoid::regclass, *;
UPDATE part SET id = 203 WHERE id = 25;
UPDATE part SET id = 26 WHERE id = 205;
UPDATE part SET id = 28 WHERE id = 208;
INSERT INTO part VALUES (3, 0), (105, 0), (204, 0), (400, 0);
INSERT INTO part VALUES (3, 0), (105, 0), (204, 0);
INSERT INTO part_2 (id) VALUES (105);
SET plan_cache_mode = force_generic_plan;
PREPARE u (int) AS UPDATE part SET v = v + 1 WHERE id = $1 RETURNING v;
EXECUTE u (3); EXECUTE u (105); EXECUTE u (204);
DELETE FROM part WHERE v = 3;
SELECT id FROM part WHERE v = 4 ORDER BY id LIMIT 30 FOR UPDATE;
-- # keys of many types, and TOAST
SET TimeZone = 'Asia/Kolkata'; SET DateStyle = 'SQL, DMY'; SET IntervalStyle = sql_standard; SET extra_float_digits = -3; SET array_nulls = off;
SELECT k, at, n, p, md5(body), j, a, i, f FROM wide WHERE (k, at, m, n) = ('k1', '2020-01-01 00:00+00', 'ok', 1.000) AND p = (1, 'b')::pair;
SELECT count(*), max(i), sum(f), min(at) FROM wide WHERE i < '1 day' AND j @> '{"a": [1]}' AND a @> '{1}' AND k > 'k1';
INSERT INTO wide VALUES ('k1', '2020-01-01 00:00+00', 'ok', 1.00, (1, 'b'));
UPDATE wide SET f = f + 1 WHERE k = 'k1';
UPDATE wide SET body = body || 'x', k = 'k9' WHERE k = 'k2';
BEGIN; UPDATE wide SET f = 0 WHERE k = 'k3'; UPDATE wide SET f = 1 WHERE k = 'k3' RETURNING md5(body); COMMIT;
DELETE FROM wide WHERE k = 'k4' RETURNING md5(body);
INSERT INTO wide SELECT 'k8', at, m, n, p, body FROM wide WHERE k = 'k5';
INSERT INTO wide SELECT * FROM wide WHERE k = 'k5' ON CONFLICT ON CONSTRAINT wide_pkey DO UPDATE SET j = '1';
BEGIN; SELECT length(body) FROM wide WHERE k = 'k5' FOR UPDATE; COMMIT;
INSERT INTO computed (a) VALUES (1);
INSERT INTO computed (a) VALUES (2) ON CONFLICT (a) DO UPDATE SET note = 'again' RETURNING *;
UPDATE computed SET a = 2 WHERE k = 10;
-- # triggers
BEGIN;
INSERT INTO item VALUES (5, 'x', 5), (6, 'x', 13);
UPDATE item SET n = 13 WHERE id = 1;
UPDATE item SET n = n + 20 WHERE id = 2;
UPDATE item SET n = n + 20 WHERE id = 2;
DELETE FROM item WHERE id = 3;
COMMIT;
INSERT INTO item VALUES (7, 'x', 14);
UPDATE item SET n = 15 WHERE id = 4;
SELECT * FROM audit ORDER BY id;
-- # the session is local
ALTER TABLE item ALTER id RESTART 1000;
BEGIN;
SELECT set_config('app.tenant', 'x', true);
INSERT INTO item (n) VALUES (1) RETURNING id AS new \gset
SELECT lastval() = :new, currval('item_id_seq') = :new;
SELECT count(*) FROM secret;
ROLLBACK;
-- # row security and views
SET app.tenant = 'x';
SELECT count(*), sum(n) FROM secret WHERE 10 / n > 0;
SELECT id FROM secret ORDER BY 10 / n LIMIT 1;
SELECT * FROM secret WHERE id = 3;
UPDATE secret SET n = n + 1;
UPDATE secret SET tenant = 'y' WHERE id = 1;
INSERT INTO secret VALUES (3, 'x', 1);
INSERT INTO secret VALUES (3, 'x', 1) ON CONFLICT (id) DO UPDATE SET n = 9;
SELECT count(*) FROM small WHERE 10 / n > 0;
UPDATE small SET n = 9 WHERE id = 51;
UPDATE small SET n = 2 WHERE id = 51;
INSERT INTO ruled VALUES (701, 1);
-- # savepoints
BEGIN;
UPDATE acc SET n = 100 WHERE id = 61;
SAVEPOINT a;
UPDATE acc SET n = n + 1 WHERE id IN (61, 62);
DELETE FROM acc WHERE id = 63;
INSERT INTO acc (id) VALUES (801);
ROLLBACK TO a;
SELECT id, n FROM acc WHERE id IN (61, 62, 63, 801) ORDER BY 1;
INSERT INTO acc (id) VALUES (63);
ROLLBACK TO a;
SELECT 1 / (n - n) FROM acc WHERE 1 / (n - n) > 0;
ROLLBACK TO a;
UPDATE acc SET n = n + 5 WHERE id = 62;
RELEASE a;
COMMIT;
-- # cursors
BEGIN;
DECLARE c CURSOR FOR SELECT id, n FROM acc WHERE id BETWEEN 70 AND 75 ORDER BY id;
UPDATE acc SET n = -1 WHERE id IN (71, 72);
DELETE FROM acc WHERE id = 73;
FETCH 3 FROM c;
FETCH BACKWARD 2 FROM c;
FETCH ALL FROM c;
FETCH PRIOR FROM c;
FETCH FIRST FROM c;
DECLARE h CURSOR WITH HOLD FOR SELECT id, n FROM acc ORDER BY id;
DECLARE g CURSOR FOR SELECT id FROM acc ORDER BY id DESC;
MOVE 60 IN h; MOVE 150 IN g; FETCH 3 FROM h; FETCH 1 FROM g;
UPDATE acc SET n = -2 WHERE id = 75;
COMMIT;
FETCH 5 FROM h;
-- # WHERE CURRENT OF
BEGIN;
DECLARE c CURSOR FOR SELECT id FROM acc WHERE id = 80;
FETCH c;
UPDATE acc SET n = n + 1, id = 880 WHERE CURRENT OF c RETURNING id, n;
UPDATE acc SET n = n + 1 WHERE CURRENT OF c RETURNING id, n;
DELETE FROM acc WHERE CURRENT OF c RETURNING id;
DELETE FROM acc WHERE CURRENT OF c RETURNING id;
DECLARE u CURSOR FOR SELECT id FROM part WHERE id > 90 ORDER BY id FOR UPDATE;
FETCH 5 FROM u;
UPDATE part SET v = 77 WHERE CURRENT OF u RETURNING *;
COMMIT;
DO $$ DECLARE c CURSOR FOR SELECT id FROM acc WHERE n = 35; BEGIN FOR r IN c LOOP UPDATE acc SET n = 36 WHERE CURRENT OF c; END LOOP; END $$;
BEGIN;
DECLARE c CURSOR FOR SELECT id FROM acc WHERE id = 77 FOR UPDATE;
SAVEPOINT a; FETCH c; ROLLBACK TO a;
UPDATE acc SET n = 5 WHERE CURRENT OF c;
COMMIT;
-- # procedures and prepared statements
DO $$ DECLARE r record; BEGIN FOR r IN SELECT id FROM acc WHERE id BETWEEN 85 AND 88 ORDER BY id LOOP
	UPDATE acc SET n = n + r.id WHERE id = r.id + 1; IF r.id % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF; END LOOP; END $$;
PREPARE p (int, text) AS SELECT n FROM acc WHERE id >= $1 AND v <> $2 ORDER BY id LIMIT $1;
EXECUTE p (1, 'v1'); EXECUTE p (2, NULL); SET plan_cache_mode = force_generic_plan; EXECUTE p (2, 'v3');
BEGIN; UPDATE acc SET n = 1234 WHERE id = 90; PREPARE TRANSACTION 'one'; SELECT n FROM acc WHERE id = 90;
COMMIT PREPARED 'one';
SELECT n FROM acc WHERE id = 90;
SET synchronous_commit = off;
UPDATE acc SET n = n + 1 WHERE id = 90; UPDATE acc SET n = n + 1 WHERE id = 90 RETURNING n;
SET session_replication_role = replica;
UPDATE acc SET n = n + 1 WHERE id = 90 RETURNING n;
-- # REPEATABLE READ
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT count(*) FROM acc;
UPDATE acc SET n = n + 1 WHERE id = 91 RETURNING n;
INSERT INTO acc (id) VALUES (92) ON CONFLICT (id) DO UPDATE SET n = 5;
SELECT sum(n) FROM acc;
COMMIT;
-- # COPY
COPY acc (id, n) FROM stdin;
3101	5
3102	6
\.
COPY acc (id, n) FROM stdin WITH (FORMAT csv) WHERE n > 0;
3103,0
3101,1
\.
COPY part FROM PROGRAM 'seq 6 3 299 | grep -vx "10[25]\|204" | sed "s/$/,1/"' WITH (FORMAT csv);
COPY acc (id) FROM PROGRAM 'seq 9000 -1 3102';
COPY acc (id) FROM PROGRAM 'seq 9000 -1 3103';
COPY (SELECT count(*) FROM acc) TO stdout;
COPY computed (a, note) TO PROGRAM 'cat > /dev/null';
-- # more rows than work_mem
SET work_mem = '64kB';
UPDATE acc SET n = o.n + 1 FROM (SELECT id, n FROM acc ORDER BY md5(id::text)) o WHERE o.id = acc.id;
BEGIN; SELECT count(*) FROM (SELECT FROM acc ORDER BY md5(id::text) FOR UPDATE) s; DELETE FROM acc WHERE id > 3000; COMMIT;
-- # TRUNCATE
BEGIN;
UPDATE word SET c = 'y' WHERE w = 'a';
SAVEPOINT a;
TRUNCATE word;
INSERT INTO word VALUES ('a'), ('z');
SELECT w FROM word ORDER BY 1;
ROLLBACK TO a;
SELECT w, c FROM word ORDER BY 1;
TRUNCATE word; INSERT INTO word VALUES ('a'); TRUNCATE word;
COPY word (w) FROM stdin FREEZE;
B
\.
SELECT count(*), (SELECT c FROM word WHERE w = 'a') FROM word;
COMMIT;
TRUNCATE computed;
INSERT INTO computed (a) VALUES (1);
CREATE FUNCTION refill() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	RAISE NOTICE '% rows', (SELECT count(*) FROM word);
	IF TG_WHEN = 'AFTER' THEN INSERT INTO word VALUES ('B'); END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER before BEFORE TRUNCATE ON word EXECUTE FUNCTION refill();
CREATE TRIGGER after AFTER TRUNCATE ON word EXECUTE FUNCTION refill();
BEGIN; UPDATE word SET c = 'z'; TRUNCATE word; TABLE word; TRUNCATE word; COMMIT;
DELETE FROM word; TRUNCATE word;
ALTER TABLE word ADD CHECK (w = 'B');
-- # schema changes beside rows
BEGIN; ALTER TABLE acc ALTER v SET DEFAULT 'd'; GRANT SELECT (v) ON acc TO PUBLIC; INSERT INTO acc (id) VALUES (-93) RETURNING v; COMMIT;
BEGIN; UPDATE acc SET n = 5 WHERE id = 93; CREATE INDEX ON acc (n); UPDATE acc SET n = 6 WHERE id = 93; ALTER TABLE acc ADD more int DEFAULT 7; COMMIT;
UPDATE acc SET more = more + 1 WHERE id = 93 RETURNING *;
BEGIN; UPDATE acc SET more = NULL WHERE id = 94; ALTER TABLE acc ALTER more TYPE bigint; COMMIT;
ALTER TABLE acc ALTER more SET NOT NULL;
ALTER TABLE acc ADD CONSTRAINT large CHECK (more > 7);
BEGIN; DELETE FROM acc WHERE id = 94; ALTER TABLE acc ALTER more SET NOT NULL; COMMIT;
REINDEX TABLE CONCURRENTLY acc;
INSERT INTO acc (id) VALUES (93);
CREATE TEMP TABLE mine AS SELECT * FROM acc; SELECT count(*) FROM mine;
