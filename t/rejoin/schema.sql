-- The tables of t/rejoin/differences.pl, t/rejoin/backups.pl and t/rejoin/base_backup.pl.
CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL, filler text DEFAULT repeat('x', 100));
INSERT INTO t SELECT i, 0 FROM generate_series(1, 6000) i;
CREATE TABLE named (id int PRIMARY KEY, name text UNIQUE, double int GENERATED ALWAYS AS (id * 2) STORED);
INSERT INTO named SELECT i, 'n' || i FROM generate_series(1, 1000) i;
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
INSERT INTO counted SELECT i, 0 FROM generate_series(1, 50) i;
CREATE TABLE increments (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE keyless (v int);
CREATE TABLE numbered (id serial PRIMARY KEY, v text);
CREATE TABLE archive (id serial PRIMARY KEY, v text);
CREATE TABLE same (id int PRIMARY KEY);
INSERT INTO same SELECT generate_series(1, 100);
CREATE TABLE anew (id int PRIMARY KEY);
INSERT INTO anew VALUES (1);
CREATE TABLE child (id int PRIMARY KEY, t int REFERENCES t);
INSERT INTO child SELECT i, i FROM generate_series(1, 10) i;
CREATE FUNCTION forbid() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION $$a join fires no triggers$$; END';
CREATE TRIGGER forbid AFTER INSERT OR DELETE ON child FOR EACH ROW EXECUTE FUNCTION forbid();
