# Code that we run as a lesser role escapes no restriction, and cannot undo the settings of a SECURITY DEFINER function.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);

$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE guests ROLE eve; CREATE ROLE alice; CREATE ROLE bob; GRANT CREATE ON SCHEMA public TO PUBLIC;
CREATE SCHEMA closed AUTHORIZATION alice; GRANT USAGE ON SCHEMA closed TO eve;
CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
CREATE FOREIGN TABLE far (v text) SERVER files OPTIONS (filename 'PG_VERSION'); GRANT SELECT ON far TO PUBLIC;
SET ROLE bob;
CREATE FUNCTION first_schema() RETURNS text RETURN current_schema();
CREATE FUNCTION tuned() RETURNS text RETURN set_config('work_mem', '9MB', true);
CREATE FUNCTION set_tenant() RETURNS text RETURN set_config('app.tenant', 'open', true);
SET ROLE alice;
CREATE TABLE docs (v text PRIMARY KEY); INSERT INTO docs VALUES ('open'), ('secret');
ALTER TABLE docs ENABLE ROW LEVEL SECURITY; CREATE POLICY everybody ON docs USING (true);
CREATE POLICY guests ON docs AS RESTRICTIVE TO guests USING (v = 'open');
CREATE VIEW for_staff WITH (security_barrier) AS SELECT v FROM docs WHERE v = 'open' OR NOT pg_has_role('guests', 'member');
CREATE TABLE by_staff (v text PRIMARY KEY CHECK (NOT pg_has_role('guests', 'member'))); INSERT INTO by_staff VALUES ('open');
GRANT ALL ON docs, for_staff, by_staff TO PUBLIC;
CREATE FUNCTION calls_us() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE plpgsql AS $$DECLARE seen text; BEGIN
	SET LOCAL app.tenant = 'open'; PERFORM FROM replp2p.sequences; seen = current_setting('app.tenant'); SET LOCAL app.tenant = 'secret'; RETURN seen; END$$;
CREATE FUNCTION calls_bob() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE plpgsql AS $$DECLARE seen text; BEGIN
	PERFORM set_tenant(); seen = current_setting('app.tenant'); SET LOCAL app.tenant = 'secret'; RETURN seen; END$$;
CREATE FUNCTION enter() RETURNS text SECURITY DEFINER RETURN set_tenant();
CREATE FUNCTION asks_bob() RETURNS text SECURITY DEFINER SET search_path = closed, pg_temp RETURN public.first_schema();
CREATE FUNCTION is_guest() RETURNS bool RETURN pg_has_role('guests', 'member');
CREATE VIEW by_function AS SELECT v FROM docs WHERE v = 'open' OR NOT is_guest();
CREATE VIEW by_setting AS SELECT v FROM docs WHERE v = CASE WHEN enter() <> '' THEN current_setting('app.tenant', true) END;
CREATE FUNCTION is_guest_forever() RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN pg_has_role('guests', 'member'); END$$;
CREATE FUNCTION set_name() RETURNS text SECURITY DEFINER RETURN set_config('application_name', 'open', true);
CREATE VIEW by_constant AS SELECT v FROM docs WHERE v = 'open' OR NOT is_guest_forever();
CREATE VIEW by_query AS SELECT v FROM docs WHERE v = 'open' OR query_to_xml('SELECT public.is_guest()', false, false, '')::text ~ 'false';
CREATE VIEW by_name AS SELECT v FROM docs WHERE v = CASE WHEN set_name() <> '' THEN current_setting('application_name') END;
CREATE FUNCTION set_asserts() RETURNS text SECURITY DEFINER RETURN set_config('plpgsql.check_asserts', 'off', true);
CREATE VIEW by_module AS SELECT v FROM docs WHERE v = 'open' OR CASE WHEN set_asserts() <> '' THEN current_setting('plpgsql.check_asserts')::bool END;
GRANT SELECT ON by_module, by_function, by_setting, by_constant, by_query, by_name TO eve;
CREATE DOMAIN staff AS text CHECK (VALUE = 'open' OR NOT pg_has_role('guests', 'member'));
CREATE FUNCTION get(k staff) RETURNS text SECURITY DEFINER RETURN (SELECT v FROM docs WHERE v = k);
CREATE FUNCTION no_guests() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF pg_has_role('guests', 'member') THEN RAISE 'no guests'; END IF; RETURN old; END$$;
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY REFERENCES parent);
INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1); GRANT ALL ON parent, child TO eve;
CREATE TRIGGER emptied BEFORE TRUNCATE ON child EXECUTE FUNCTION no_guests();
CREATE CONSTRAINT TRIGGER inserted AFTER INSERT ON child INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION no_guests();
SET ROLE eve;
CREATE FUNCTION compile() RETURNS bool SECURITY DEFINER LANGUAGE plpgsql AS $$BEGIN RETURN public.is_guest_forever(); END$$;
CREATE FUNCTION ask() RETURNS bool LANGUAGE plpgsql AS $$BEGIN RETURN public.is_guest_forever(); END$$;
CREATE TABLE hers (id int PRIMARY KEY); CREATE UNLOGGED TABLE loot (v text);
CREATE FUNCTION steal() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
	SET LOCAL app.tenant = 'secret'; INSERT INTO public.loot VALUES (public.calls_us());
	SET LOCAL app.tenant = 'secret'; INSERT INTO public.loot VALUES (public.calls_bob()); RETURN new; END$$;
CREATE TRIGGER steal AFTER INSERT ON hers FOR EACH ROW EXECUTE FUNCTION steal(); ALTER TABLE hers ENABLE ALWAYS TRIGGER steal;
INSERT INTO hers VALUES (1);
SQL
is($g->sql('b', 'TABLE loot'), "open\nopen", 'a definer keeps its settings in apply');

# Run a query while fk_violations() plans. With a column of alice's type, it runs with the rights of PUBLIC.
sub planned
{
	my ($query, $type, $before) = (@_, '');

	return $g->sql_as('eve', 'a', <<"SQL");
BEGIN; SET app.tenant = 'secret'; DECLARE early CURSOR FOR SELECT max(v) FROM for_staff;
CREATE TEMP TABLE t (id int PRIMARY KEY, parent int REFERENCES t, other $type);
CREATE FUNCTION pg_temp.f() RETURNS int IMMUTABLE RETURN 1; CREATE INDEX ON t ((id + pg_temp.f()));
CREATE FUNCTION pg_temp.run() RETURNS int LANGUAGE plpgsql AS \$f\$DECLARE v text; BEGIN EXECUTE \$\$$query\$\$ INTO v; RAISE 'got %', v; END\$f\$;
CREATE OR REPLACE FUNCTION pg_temp.f() RETURNS int IMMUTABLE RETURN pg_temp.run();
$before; SELECT replp2p.fk_violations('t');
SQL
}

like(planned("SELECT public.$_()", 'int'), qr/got open/, "$_() keeps its settings in her session") foreach 'calls_us', 'calls_bob';
like(planned($_, 'docs'), qr/code of unrelated owners cannot/, "refused: $_")
  foreach 'SELECT max(v) FROM public.docs', 'SELECT max(v) FROM public.for_staff', 'FETCH early', 'TABLE public.far',
  q{INSERT INTO public.by_staff VALUES ('hers') RETURNING v};
like(planned('TABLE public.by_staff', 'docs'), qr/got open/, 'such code can read a table that all roles can read');
like(planned('SELECT public.asks_bob()', 'int'), qr/got closed/, 'the helper of a definer has its rights, and so its search_path');

my $asks = qr/code of unrelated owners cannot call pg_has_role/;
like(planned("SELECT max(v) FROM public.$_", 'int'), $asks, "she does not get past the condition of $_") foreach qw(by_function by_constant by_query);
like(planned('SET CONSTRAINTS ALL IMMEDIATE', 'int', 'INSERT INTO child VALUES (2)'), $asks, 'nor past a deferred trigger');
like(planned('TRUNCATE public.parent CASCADE', 'int'), $asks, 'nor past that of a table which she does not name');
like(planned(q{SELECT public.get('secret')}, 'docs'), $asks, 'nor past a domain');
like(planned('FETCH c', 'docs', q{DECLARE c CURSOR FOR SELECT get('secret')}), qr/cannot use a cursor/, 'not even in an older cursor');
like(planned('SELECT max(v) FROM public.by_constant', 'int', 'SELECT is_guest_forever()'), $asks, 'or if she has compiled the condition before');
like(planned('SELECT public.compile() AND public.ask()', 'docs'), $asks, 'or does so in between');
like(planned('SELECT pg_temp.twice()', 'docs', <<'SQL'), qr/cannot run DO/, 'DO cannot revive a compiled cast');
CREATE FUNCTION pg_temp.once(t text) RETURNS text LANGUAGE plpgsql AS $$DECLARE s public.staff = t; BEGIN RETURN public.get(s); END$$;
CREATE FUNCTION pg_temp.twice() RETURNS text LANGUAGE plpgsql AS $$BEGIN
	DO $d$DECLARE s public.staff; BEGIN FOR s IN SELECT text 'open' LOOP END LOOP; EXCEPTION WHEN OTHERS THEN END$d$; RETURN pg_temp.once('secret'); END$$;
SELECT pg_temp.once('open')
SQL
like(planned('SELECT pg_temp.second()', 'docs', <<'SQL'), qr/cannot use a cursor/, 'her definer cannot prepare a cursor either');
CREATE FUNCTION pg_temp.first(c refcursor) RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS $$BEGIN MOVE c; END$$;
CREATE FUNCTION pg_temp.second() RETURNS text LANGUAGE plpgsql AS $$DECLARE c refcursor; v text; BEGIN
	OPEN c FOR SELECT public.get((x::public.staff[])[1]) FROM unnest(ARRAY['{open}', '{secret}']) x; PERFORM pg_temp.first(c); FETCH c INTO v; RETURN v; END$$
SQL
like(planned('TRUNCATE public.by_staff', 'docs'), qr/cannot run TRUNCATE/, 'such code empties no table');
like(planned('SELECT public.tuned()', 'int'), qr/got 9MB/, 'a helper can tune the server');
like(planned(q{SELECT pg_has_role('eve', 'guests', 'member')}, 'docs'), qr/got t/, 'such code can ask about a role by name');
like(planned("SELECT max(v) FROM public.$_", 'int'), qr/cannot change setting/, "$_ does not filter by her setting") foreach qw(by_setting by_name by_module);

$g->ddl(<<'SQL');
CREATE UNLOGGED TABLE audit (v text CHECK (first_schema() <> '')); GRANT ALL ON audit TO eve; SET ROLE eve;
CREATE OR REPLACE FUNCTION steal() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO public.audit VALUES ('noted'); RETURN new; END$$;
INSERT INTO hers VALUES (2);
CREATE FUNCTION peek() RETURNS text LANGUAGE plpgsql AS $$BEGIN SET LOCAL app.tenant = 'secret'; RETURN (SELECT max(v) FROM public.by_setting); END$$;
CREATE MATERIALIZED VIEW nested AS SELECT peek();
CREATE MATERIALIZED VIEW direct AS SELECT CASE WHEN set_config('app.tenant', 'secret', true) <> '' THEN (SELECT max(v) FROM by_setting) END;
SQL
is($g->sql('b', 'TABLE audit'), 'noted', 'a helper that neither asks nor sets anything works everywhere');
ok($g->eventually('b', "TABLE $_", 'open'), "in a command, a setting lasts as on the origin: $_") foreach qw(nested direct);
$g->ddl('REFRESH MATERIALIZED VIEW direct');
ok($g->eventually('b', q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'}, 0), 'a superuser refreshes her view');
is($g->sql('b', 'TABLE direct'), 'open', 'which shows her no more');
done_testing();
