# Code of an owner stays under the rules of apply, also outside of her own functions, and while a table is opened.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE FUNCTION runs(text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; RETURN 1; END';
CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve;
CREATE FUNCTION opens(text) RETURNS refcursor LANGUAGE plpgsql AS 'DECLARE c refcursor; BEGIN OPEN c FOR EXECUTE $1; RETURN c; END';
CREATE FUNCTION in_apply(text) RETURNS text RETURN CASE current_setting('session_replication_role') WHEN 'replica' THEN $1 ELSE 'SELECT' END;
CREATE DOMAIN d AS int; CREATE TABLE checked (id serial PRIMARY KEY); CREATE INDEX ON checked ((id::d + 1));
CREATE TABLE plain (id int PRIMARY KEY); CREATE UNLOGGED TABLE u (i int); CREATE UNLOGGED TABLE script (body text);
CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM public.runs(body) FROM public.script; RETURN 1; END';
CREATE TABLE opened (id int PRIMARY KEY); CREATE INDEX ON opened ((id + f()));
SQL

# Return the error of the change that fails on b, and skip it. `applied` is true if it has not failed.
sub error_of
{
	my ($applied) = @_;

	$g->eventually('b', "SELECT EXISTS (TABLE replp2p.failed_changes) OR $applied") or die;
	my $error = $g->sql('b', 'SELECT error_message, replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->sync;
	return $error;
}

foreach my $call (q{cursor_to_xml(opens(%s), 1, true, true, '')}, 'runs(%s)')
{
	$g->ddl(sprintf "ALTER DOMAIN d ADD CONSTRAINT c CHECK ($call IS NOT NULL)", q{in_apply('EXPLAIN ANALYZE CREATE TABLE IF NOT EXISTS public.n AS SELECT')});
	my $id = $g->sql('a', 'INSERT INTO checked DEFAULT VALUES RETURNING id');
	like(error_of("$id IN (TABLE checked)"), qr/cannot change the schema/, "no table is created by $call");
	$g->ddl('ALTER DOMAIN d DROP CONSTRAINT c');
}

$g->ddl('INSERT INTO plain VALUES (0)');
$g->sql_as('eve', 'a', q{ALTER TABLE plain ADD CHECK (id <> 0 OR runs(in_apply('CREATE TABLE public.m ()')) = 1)});
like(error_of(q{to_regclass('m') IS NOT NULL}), qr/cannot change the schema/, 'nor by such a function in her command');

$g->ddl(q{CREATE FUNCTION follows() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN COMMENT ON TABLE public.u IS 'seen'; END$$});
$g->ddl_alone('b', q{CREATE EVENT TRIGGER follows ON ddl_command_end WHEN TAG IN ('CREATE VIEW') EXECUTE FUNCTION follows();
	ALTER EVENT TRIGGER follows ENABLE ALWAYS});
$g->ddl('SET ROLE eve; CREATE VIEW v AS SELECT');
is($g->sql('b', q{SELECT obj_description('u'::regclass)}), 'seen', "a superuser's event trigger can still run commands");

# Apply runs a backlog in subtransactions. The function fails while it has pinned a page of a new file.
my $pid = $g->pid('b', 'apply');
$g->sql('b', q{INSERT INTO script VALUES ('TRUNCATE public.u; INSERT INTO public.u VALUES (0); SELECT 1 / i FROM public.u')});
$g->write_at_once(a => <<'SQL');
SET synchronous_commit = off;
DO 'BEGIN FOR i IN 1..600 LOOP INSERT INTO plain VALUES (i); INSERT INTO opened SELECT i WHERE i = 510; COMMIT; END LOOP; END'
SQL
like(error_of('600 IN (TABLE plain)'), qr/division by zero/, 'the change fails');
is($g->pid('b', 'apply'), $pid, 'but the worker goes on');
done_testing();
