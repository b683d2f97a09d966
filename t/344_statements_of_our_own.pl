# A statement that apply issues itself gives the code of other roles no right of the table's owner.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE mallory; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE alice; CREATE SCHEMA al AUTHORIZATION alice;
SET ROLE mallory; GRANT USAGE ON SCHEMA m TO PUBLIC;
CREATE TABLE m.keys (id int PRIMARY KEY, v int); INSERT INTO m.keys VALUES (1); GRANT SELECT, REFERENCES ON m.keys TO alice;
CREATE UNLOGGED TABLE m.calls (what text, reads bool);
CREATE FUNCTION m.note(text, bool) RETURNS void SECURITY DEFINER LANGUAGE sql AS 'INSERT INTO m.calls VALUES ($1, $2)';
CREATE DOMAIN m.d AS text;
CREATE FUNCTION m.try(what text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('session_replication_role') <> 'replica' THEN RETURN 0; END IF;
	PERFORM m.note(what, true) FROM al.secret;
	RETURN 0;
EXCEPTION WHEN insufficient_privilege THEN
	PERFORM m.note(what, false);
	RETURN 0;
END $$;
CREATE FUNCTION m.f(i int, what text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN i + m.try(what); END';
CREATE FUNCTION m.positive(i int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN i > 0; END';
SET ROLE alice;
CREATE TABLE al.secret (v text); INSERT INTO al.secret VALUES ('hidden');
CREATE TABLE al.refers (id int PRIMARY KEY REFERENCES m.keys); INSERT INTO al.refers VALUES (1);
CREATE TABLE al.p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE al.rest PARTITION OF al.p DEFAULT;
CREATE INDEX ON al.p (m.f(id, 'move'));
CREATE TABLE al.checked (id int PRIMARY KEY);
CREATE TABLE al.emptied (id int PRIMARY KEY);
CREATE FUNCTION al.nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER fires AFTER TRUNCATE ON al.emptied WHEN ('x'::m.d <> '') EXECUTE FUNCTION al.nothing();
ALTER TABLE al.emptied ENABLE REPLICA TRIGGER fires;
SQL

sub reads_nothing
{
	my ($what, $name) = @_;

	$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.relaxed_constraints') or die 'a constraint stays relaxed';
	is($g->sql('b', "SELECT bool_or(reads) FROM m.calls WHERE what = '$what'"), 'f', $name);
}

$g->ddl_at_once(b => 'INSERT INTO al.p VALUES (1)', a => 'SET ROLE alice; CREATE TABLE al.one PARTITION OF al.p FOR VALUES IN (1)');
reads_nothing('move', 'a row moves to a new partition');

$g->ddl_at_once(b => 'INSERT INTO al.checked VALUES (-1)', a => 'SET ROLE alice; ALTER TABLE al.checked ADD CHECK (m.positive(id))');
$g->ddl(q{SET ROLE mallory; CREATE OR REPLACE FUNCTION m.positive(i int) RETURNS bool IMMUTABLE LANGUAGE plpgsql
	AS $$BEGIN RETURN m.try('check') = 0; END$$});
reads_nothing('check', 'a relaxed CHECK is validated');

# the failing CHECK lets b relax the foreign key, too
$g->ddl(<<'SQL');
SET ROLE mallory; CREATE STATISTICS m.s ON (id + m.f(0, 'key')) FROM m.keys;
ALTER TABLE m.keys ALTER v TYPE bigint, ADD CONSTRAINT fails CHECK (current_setting('session_replication_role') <> 'replica');
ALTER TABLE m.keys DROP CONSTRAINT fails;
SQL
reads_nothing('key', 'a relaxed foreign key is validated');

$g->ddl(<<'SQL');
SET ROLE alice; CREATE FUNCTION al.own(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
REVOKE ALL ON FUNCTION al.own FROM PUBLIC; CREATE UNIQUE INDEX ON al.refers (id) WHERE al.own(id);
RESET ROLE; CREATE TRIGGER for_clients AFTER TRUNCATE ON m.keys WHEN (true) EXECUTE FUNCTION al.nothing();
TRUNCATE al.refers, m.keys;
SQL
is($g->sql('b', 'SELECT count(*) FROM m.keys'), 0, 'a trigger that does not fire takes no right from the index of another owner');

$g->ddl(q{SET ROLE mallory; ALTER DOMAIN m.d ADD CHECK (query_to_xml('TABLE al.secret', false, true, '')::text::int > 0)});
$g->sql('a', 'TRUNCATE al.emptied');
$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes');
like($g->sql('b', 'SELECT error_message FROM replp2p.failed_changes'), qr/cannot run with the rights of role "alice"/,
	'the condition of a TRUNCATE trigger uses a domain');
done_testing();
