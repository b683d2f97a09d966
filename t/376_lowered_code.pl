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
CREATE FUNCTION set_tenant() RETURNS text RETURN set_config('app.tenant', 'open', true);
SET ROLE alice;
CREATE TABLE docs (v text PRIMARY KEY); INSERT INTO docs VALUES ('open'), ('secret');
ALTER TABLE docs ENABLE ROW LEVEL SECURITY; CREATE POLICY everybody ON docs USING (true);
CREATE POLICY guests ON docs AS RESTRICTIVE TO guests USING (v = 'open');
CREATE VIEW for_staff WITH (security_barrier) AS SELECT v FROM docs WHERE v = 'open' OR NOT pg_has_role('guests', 'member');
CREATE TABLE by_staff (v text PRIMARY KEY CHECK (NOT pg_has_role('guests', 'member'))); INSERT INTO by_staff VALUES ('open');
GRANT ALL ON docs, for_staff, by_staff TO PUBLIC;
CREATE FUNCTION calls_us() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE plpgsql AS $$BEGIN
	SET LOCAL app.tenant = 'open'; PERFORM FROM replp2p.sequences; RETURN current_setting('app.tenant'); END$$;
CREATE FUNCTION calls_bob() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE plpgsql AS $$BEGIN
	PERFORM set_tenant(); RETURN current_setting('app.tenant'); END$$;
CREATE FUNCTION asks_bob() RETURNS text SECURITY DEFINER SET search_path = closed, pg_temp RETURN public.first_schema();
CREATE FUNCTION is_guest() RETURNS bool RETURN pg_has_role('guests', 'member');
CREATE VIEW by_function AS SELECT v FROM docs WHERE v = 'open' OR NOT is_guest();
CREATE VIEW by_setting AS SELECT v FROM docs WHERE v = CASE WHEN calls_bob() <> '' THEN current_setting('app.tenant') END;
GRANT SELECT ON by_function, by_setting TO eve;
SET ROLE eve;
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
	my ($query, $type) = @_;

	return $g->sql_as('eve', 'a', <<"SQL");
BEGIN; SET app.tenant = 'secret'; DECLARE early CURSOR FOR SELECT max(v) FROM for_staff;
CREATE TEMP TABLE t (id int PRIMARY KEY, parent int REFERENCES t, other $type);
CREATE FUNCTION pg_temp.f() RETURNS int IMMUTABLE RETURN 1; CREATE INDEX ON t ((id + pg_temp.f()));
CREATE FUNCTION pg_temp.run() RETURNS int LANGUAGE plpgsql AS \$f\$DECLARE v text; BEGIN EXECUTE \$\$$query\$\$ INTO v; RAISE 'got %', v; END\$f\$;
CREATE OR REPLACE FUNCTION pg_temp.f() RETURNS int IMMUTABLE RETURN pg_temp.run();
SELECT replp2p.fk_violations('t');
SQL
}

like(planned("SELECT public.$_()", 'int'), qr/got open/, "$_() keeps its settings in her session") foreach 'calls_us', 'calls_bob';
like(planned($_, 'docs'), qr/code of unrelated owners cannot/, "refused: $_")
  foreach 'SELECT max(v) FROM public.docs', 'SELECT max(v) FROM public.for_staff', 'FETCH early', 'TABLE public.far', 'TRUNCATE public.by_staff',
  q{INSERT INTO public.by_staff VALUES ('hers') RETURNING v};
like(planned('TABLE public.by_staff', 'docs'), qr/got open/, 'such code can read a table that all roles can read');
like(planned('SELECT public.asks_bob()', 'int'), qr/got closed/, 'the helper of a definer has its rights, and so its search_path');
like(planned("SELECT max(v) FROM public.$_", 'int'), qr/could act differently here/, "she does not get past the condition of $_") foreach qw(by_function by_setting);

$g->ddl(<<'SQL');
CREATE UNLOGGED TABLE audit (v text); CREATE VIEW simple AS SELECT 1; GRANT ALL ON audit, simple TO eve; SET ROLE eve;
CREATE OR REPLACE FUNCTION steal() RETURNS trigger LANGUAGE plpgsql AS
	$$BEGIN INSERT INTO public.audit SELECT public.set_tenant() FROM public.simple; RETURN new; END$$;
INSERT INTO hers VALUES (2); CREATE MATERIALIZED VIEW m AS SELECT calls_bob() FROM by_function;
SQL
is($g->sql('b', 'TABLE audit'), 'open', 'relations without functions prevent no call of a helper');
ok($g->eventually('b', 'TABLE m', 'open'), 'nor does any relation in a command');
done_testing();
