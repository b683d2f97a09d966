--
-- Sequences of a node: which definitions they get, and how commands on them behave.
--
CREATE EXTENSION replp2p;
CREATE FUNCTION own_dsn() RETURNS text LANGUAGE sql AS $$
	SELECT format('host=127.0.0.1 port=%s dbname=%s user=regress_replp2p_node',
		current_setting('port'), current_database())
$$;
CREATE ROLE regress_replp2p_node LOGIN;
GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO regress_replp2p_node;
CREATE SCHEMA shop;
SET search_path = shop, public;
CREATE TABLE item (id serial PRIMARY KEY, v text);
INSERT INTO item (v) SELECT 'early' FROM generate_series(1, 20);
CREATE SEQUENCE down INCREMENT BY -1;
CREATE SEQUENCE pool INCREMENT BY 50;
CREATE SEQUENCE old_pool INCREMENT BY 50;
SELECT setval('old_pool', 3000000001);
CREATE SEQUENCE full_pool INCREMENT BY 50;
SELECT setval('full_pool', 200000001);
CREATE SEQUENCE own_pool INCREMENT BY 50 MAXVALUE 1000000;
CREATE SEQUENCE circle MAXVALUE 9999 CYCLE;
CREATE SEQUENCE tiny AS smallint;
CREATE SEQUENCE late START 1000;
CREATE VIEW definitions AS
	SELECT seqrelid::regclass AS relation, seqstart, seqincrement, seqmin, seqmax
	FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid
	WHERE c.relnamespace = 'shop'::regnamespace ORDER BY relname;

-- without a group nothing changes
SELECT relation, divided, increment, last_value, warning FROM replp2p.sequences ORDER BY relation::text;
SELECT replp2p.next_id();

-- nor in a group of one
SELECT replp2p.create_group('one', own_dsn()) IS NOT NULL AS id;
SELECT replp2p.wait_for_ready('1 minute');
SELECT nextval('item_id_seq'), nextval('item_id_seq');
SELECT relation FROM replp2p.sequences WHERE divided OR warning IS NOT NULL;

-- this test has one server, so a row stands for a second member; commands divide sequences from now on
INSERT INTO replp2p.membership
	SELECT author_id, author_epoch, 1000, 'a', subject_id, 2, 'two', dsn, public_key, made_at, 0, signature,
		decode(repeat('0001', 64), 'hex')
	FROM replp2p.membership;
SELECT format('ALTER SEQUENCE %s CACHE 1', relation) FROM definitions \gexec
SELECT * FROM definitions;
SELECT * FROM replp2p.sequences WHERE relation::text !~ 'public' ORDER BY relation::text;
SELECT status, detail FROM replp2p.health() WHERE check_name = 'sequences';

-- the node goes on with its next own value
INSERT INTO item (v) VALUES ('x'), ('y') RETURNING id;
SELECT nextval('down'), nextval('pool'), nextval('late'), nextval('tiny'), nextval('circle');
SELECT nextval('down'), nextval('pool'), nextval('late'), nextval('tiny'), nextval('circle');

-- setval(): returns what it is given, and leads to the next own value
SELECT setval('item_id_seq', 100), nextval('item_id_seq');
SELECT setval('item_id_seq', 113), nextval('item_id_seq');
SELECT setval('item_id_seq', 113, false), nextval('item_id_seq');
SELECT setval('item_id_seq', 1, false), nextval('item_id_seq');
SELECT setval('down', -100), nextval('down');
SELECT setval('pool', 7), nextval('pool');
SELECT setval('pool', 500000000), nextval('pool');
SELECT setval('pool', 0);
SELECT nextval('old_pool'), nextval('full_pool'), nextval('own_pool');
SELECT setval('item_id_seq', max(id)) FROM item;
SELECT nextval('item_id_seq');
DO $$ BEGIN PERFORM setval('item_id_seq', 300); END $$;
SELECT nextval('item_id_seq');
SELECT setval('item_id_seq', 3000000000);
-- the text depends on the server's version
\set VERBOSITY sqlstate
SELECT setval('item', 1);
\set VERBOSITY default
SELECT setval(NULL, 1);

-- commands
ALTER SEQUENCE item_id_seq RESTART WITH 500;
SELECT nextval('item_id_seq');
ALTER SEQUENCE item_id_seq RESTART;
SELECT nextval('item_id_seq');
TRUNCATE item RESTART IDENTITY;
INSERT INTO item (v) VALUES ('x'), ('y') RETURNING id;
ALTER SEQUENCE item_id_seq INCREMENT BY 1;
SELECT nextval('item_id_seq'), nextval('item_id_seq');
CREATE TABLE identified (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v text);
INSERT INTO identified (v) VALUES ('x'), ('y') RETURNING id;
ALTER TABLE identified ALTER id RESTART WITH 1000;
INSERT INTO identified (v) VALUES ('x'), ('y') RETURNING id;
ALTER TABLE identified ALTER id SET INCREMENT BY 10;
INSERT INTO identified (v) VALUES ('x'), ('y') RETURNING id;
ALTER TABLE identified ALTER id SET INCREMENT BY 1;
INSERT INTO identified (v) VALUES ('x'), ('y') RETURNING id;

-- pools of an ORM keep their increment, and stay in the range of the node
ALTER SEQUENCE pool RESTART WITH 1000;
SELECT nextval('pool'), nextval('pool');
ALTER SEQUENCE pool RESTART WITH 500000000;
SELECT nextval('pool');
ALTER SEQUENCE pool INCREMENT BY 100;
SELECT nextval('pool'), nextval('pool');
ALTER SEQUENCE pool INCREMENT BY 50 CACHE 1;
SELECT nextval('pool'), nextval('pool');
ALTER SEQUENCE pool RESTART;
SELECT nextval('pool'), nextval('pool');
ALTER SEQUENCE full_pool START WITH 3000000001 RESTART;
SELECT nextval('full_pool'), nextval('full_pool');
SELECT setval('pool', 134217001), nextval('pool');
SELECT nextval('pool') FROM generate_series(1, 15);
ALTER SEQUENCE pool CACHE 5;
SELECT nextval('pool');
SELECT used_percent, warning FROM replp2p.sequences WHERE relation = 'pool'::regclass;
ALTER SEQUENCE IF EXISTS nothing RESTART WITH 5;
-- the text of the server's error depends on its version
\set VERBOSITY sqlstate
ALTER SEQUENCE item RESTART WITH 5;
\set VERBOSITY default
ALTER SEQUENCE pool AS bigint;
SELECT nextval('pool');
CREATE SEQUENCE restored_pool START WITH 1073741901 INCREMENT BY 50 MINVALUE 1073741875 MAXVALUE 1207959503;
SELECT setval('restored_pool', 1073742901);
SELECT nextval('restored_pool');
SELECT * FROM definitions WHERE relation::text LIKE '%pool';
DO $$ BEGIN CREATE TABLE done (id bigserial PRIMARY KEY, v text); INSERT INTO done (v) VALUES ('x'), ('y'); END $$;
SELECT id FROM done;
BEGIN;
CREATE SEQUENCE undone;
ROLLBACK;

-- a sequence that comes from the dump of a node is recognized
CREATE SEQUENCE restored START WITH 5 INCREMENT BY 16 MINVALUE -1023 NO MAXVALUE CACHE 1;
SELECT setval('restored', 37, true);
SELECT nextval('restored');
SELECT * FROM definitions WHERE relation = 'restored'::regclass;

-- almost at the end
SELECT setval('tiny', 30000), nextval('tiny');
SELECT status, detail FROM replp2p.health() WHERE check_name = 'sequences';

-- rights are those of setval()
CREATE ROLE regress_replp2p_user;
GRANT USAGE ON SCHEMA shop TO regress_replp2p_user;
GRANT USAGE ON SEQUENCE late TO regress_replp2p_user;
SET ROLE regress_replp2p_user;
SELECT setval('late', 5000);
SELECT relation, last_value FROM replp2p.sequences;
CREATE TEMPORARY SEQUENCE mine;
SELECT setval('mine', 3), nextval('mine');
SELECT replp2p.next_id() < replp2p.next_id() AS ascending;
BEGIN READ ONLY;
SELECT replp2p.next_id();
ROLLBACK;
RESET ROLE;
DROP SEQUENCE mine;

-- DROP EXTENSION gives the users' definitions back
DROP EXTENSION replp2p;
SELECT * FROM definitions;
SELECT nextval('item_id_seq'), setval('item_id_seq', 100), nextval('item_id_seq');

SET client_min_messages = warning;
DROP SCHEMA shop CASCADE;
RESET client_min_messages;
RESET search_path;
DROP FUNCTION own_dsn();
DROP ROLE regress_replp2p_user, regress_replp2p_node;
