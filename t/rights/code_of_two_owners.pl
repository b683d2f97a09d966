# A table can use the code of other roles. It runs as the table's owner, and is planned as for a client.
# But if that owner is a superuser, the code of an ordinary role runs as its own owner.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE app LOGIN; CREATE SCHEMA s AUTHORIZATION app;
CREATE ROLE lib LOGIN; CREATE SCHEMA util AUTHORIZATION lib; GRANT USAGE ON SCHEMA util TO app;
CREATE FUNCTION say(what text) RETURNS int IMMUTABLE LANGUAGE plpgsql
	AS $$BEGIN RAISE LOG 'said <% %/%>', what, current_user, session_user; RETURN 1; END$$;
CREATE FUNCTION iif(bool, int, int) RETURNS int LANGUAGE sql AS 'SELECT CASE WHEN $1 THEN $2 ELSE $3 END';
SET ROLE lib;
CREATE FUNCTION util.iif(bool, int, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT CASE WHEN $1 THEN $2 ELSE $3 END';
CREATE FUNCTION util.squeeze(v text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN trim(v); END';
CREATE FUNCTION util.norm(v text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM public.say(v); RETURN util.squeeze(v); END';
CREATE DOMAIN util.checked AS text CHECK (query_to_xml(format('SELECT public.say(%L)', VALUE), true, true, '') IS NOT NULL);
CREATE FUNCTION util.as_checked(v text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT v::util.checked::text';
CREATE FUNCTION util.padded(v text, n int DEFAULT public.say('default')) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN v; END';
CREATE VIEW util.config AS SELECT 'body' AS v; GRANT SELECT ON util.config TO app;
CREATE FUNCTION util.audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM public.say(v) FROM util.config; RETURN NULL; END';
SET ROLE app;
CREATE DOMAIN s.word AS text CHECK (VALUE <> '');
CREATE FUNCTION s.reads() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE ''TABLE public.'' || NEW.name; RETURN NULL; END';
SQL

# Return current_user/session_user of the calls of say() with this text on a node.
sub users_of
{
	my ($what, $name) = @_;
	my %users = map { $_ => 1 } slurp_file($g->node($name)->logfile) =~ /LOG:.* said <$what (\S+)>/g;
	return join ' ', sort keys %users;
}

sub indexes_are_built { $g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}) or die }

# The owner of a table, what is added to it, the text in its row, and as whom b runs the code.
my @cases = (
	[ app => 'CREATE INDEX ON %s (util.norm(v))', 'function', 'app/app' ],
	[ app => 'ALTER TABLE %s ADD g util.checked GENERATED ALWAYS AS (v) STORED', 'domain', 'app/app' ],
	[ app => 'CREATE TRIGGER t AFTER INSERT ON %1$s FOR EACH ROW EXECUTE FUNCTION util.audit(); ALTER TABLE %1$s ENABLE REPLICA TRIGGER t',
		'body', 'app/app' ],
	[ app => 'ALTER TABLE %s ADD g int GENERATED ALWAYS AS (util.iif(n > 0, 1 / n, 0)) STORED', 'inlined', '' ],
	[ app => 'CREATE INDEX ON %s (util.iif(n > 0, 1 / n, 0))', 'inlined_index', '' ],
	[ app => 'CREATE INDEX ON %s (iif(n > 0, 1 / n, 0))', 'inlined_volatile', '' ],
	[ postgres => 'CREATE INDEX ON %s (util.norm(v))', 'su_function', 'lib/lib' ],
	[ postgres => 'CREATE INDEX ON %s (util.as_checked(v))', 'su_sql', 'lib/lib' ],
	[ postgres => 'ALTER TABLE %s ADD g util.checked GENERATED ALWAYS AS (v) STORED', 'su_domain', 'lib/lib' ],
	[ postgres => 'CREATE INDEX ON %s ((v::util.checked))', 'su_cast', 'lib/lib' ],
	[ postgres => 'CREATE TRIGGER t AFTER INSERT ON %1$s FOR EACH ROW WHEN (NEW.v::util.checked = \'\') EXECUTE FUNCTION util.audit();'
		  . 'ALTER TABLE %1$s ENABLE REPLICA TRIGGER t', 'su_when', 'lib/lib' ],
	[ postgres => 'ALTER TABLE %1$s ALTER v TYPE util.checked, ADD w s.word; CREATE INDEX ON %1$s (say(v))', 'su_columns', 'postgres/postgres' ],
);
my $schema = '';
foreach (@cases)
{
	my ($owner, $part, $what) = @$_;
	$schema .= "SET ROLE $owner; CREATE TABLE s.t_$what (v text PRIMARY KEY, n int);" . sprintf($part, "s.t_$what") . ";\n";
}
$g->ddl($schema);
indexes_are_built();
$g->ddl(join '', map { "INSERT INTO s.t_$_->[2] (v, n) VALUES ('$_->[2]', 0);" } @cases);
foreach (@cases)
{
	my ($owner, undef, $what, $users) = @$_;
	is($g->sql('b', "SELECT count(*) FROM s.t_$what") . ' ' . users_of($what, 'b'), "1 $users", "$what in a table of $owner");
}
$g->ddl('SET ROLE app; ALTER TABLE s.t_inlined ADD CHECK (util.iif(n > 0, 1 / n, 0) = 0)');
$g->ddl('SET ROLE app; CREATE UNIQUE INDEX ON s.t_inlined (util.iif(n > 0, 1 / n, 0))');
indexes_are_built();
is($g->sql('b', q{SELECT convalidated FROM pg_constraint WHERE conname = 't_inlined_n_check'}), 't', 'a command inlines, too');
like($g->sql('a', q{SELECT string_agg(detail, ' ') FROM replp2p.preflight() WHERE check_name = 'code_owners'}),
	qr/^(?!.*t_function).*t_su_domain/, "preflight() names a superuser's table with such code");

# The trigger of app is the first code in apply that loads the index of the superuser.
$g->ddl(<<'SQL');
CREATE TABLE cached (v text PRIMARY KEY); CREATE INDEX ON cached (util.as_checked(v));
CREATE FUNCTION util.inner(v text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT v::util.checked::text'; ALTER FUNCTION util.inner OWNER TO lib;
CREATE FUNCTION wrapper(v text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT util.inner(v)';
CREATE TABLE nested (v text PRIMARY KEY); CREATE INDEX ON nested (wrapper(v)); GRANT SELECT ON cached, nested TO app;
SET ROLE app; CREATE TABLE s.first (name text PRIMARY KEY);
CREATE TRIGGER t AFTER INSERT ON s.first FOR EACH ROW EXECUTE FUNCTION s.reads(); ALTER TABLE s.first ENABLE REPLICA TRIGGER t;
SQL
indexes_are_built();
$g->restart('b', 'fast');
foreach (qw(cached nested))
{
	$g->ddl("INSERT INTO s.first VALUES ('$_'); INSERT INTO $_ VALUES ('$_')");
	is(users_of($_, 'b'), 'lib/lib', "a body that another role could inline does not run as a superuser: $_");
}

$g->ddl(<<'SQL');
CREATE TABLE late (id int PRIMARY KEY);
CREATE TRIGGER t AFTER TRUNCATE ON late WHEN ('truncate'::util.checked = '') EXECUTE FUNCTION util.audit();
ALTER TABLE late ENABLE REPLICA TRIGGER t; TRUNCATE late
SQL
is(users_of('truncate', 'b'), 'lib/lib', 'nor does a domain in the condition of a TRUNCATE trigger');
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO late VALUES (1)');
$g->sql('b', q{SET replp2p.ddl_lock = force; ALTER TABLE late ADD c util.checked DEFAULT 'fill'});
my $offset = -s $g->node('b')->logfile;
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sync;
unlike(slurp_file($g->node('b')->logfile, $offset), qr/apply LOG:.* said <fill postgres/, 'nor that of a column which a late row lacks');

# Our own statements are exempt from FORCE ROW LEVEL SECURITY. The functions of a table are not.
$g->ddl(<<'SQL');
SET ROLE lib; CREATE TABLE util.forced (v text PRIMARY KEY); INSERT INTO util.forced VALUES ('secret');
ALTER TABLE util.forced ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE VIEW util.hides AS TABLE util.forced; GRANT SELECT ON util.hides TO app;
SET ROLE app; CREATE FUNCTION s.peek(int) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT (TABLE util.hides)';
CREATE FUNCTION s.look(int) RETURNS text IMMUTABLE RETURN (TABLE util.hides);
CREATE TABLE s.peeks (id int PRIMARY KEY, g text GENERATED ALWAYS AS (s.peek(id)) STORED, h text GENERATED ALWAYS AS (s.look(id)) STORED);
INSERT INTO s.peeks VALUES (1)
SQL
is($g->sql('b', 'TABLE s.peeks'), '1||', 'a function in SQL sees no row that a policy hides');
$g->ddl('DROP TABLE s.peeks');

$g->ddl('CREATE TABLE padded (v text PRIMARY KEY, g text GENERATED ALWAYS AS (util.padded(v)) STORED)');
$g->ddl(<<'SQL');
SET ROLE lib; CREATE OR REPLACE FUNCTION util.padded(v text, n int DEFAULT length(query_to_xml('SELECT public.say(''argument'')', true, true, '')::text))
RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN v; END';
RESET ROLE; INSERT INTO padded VALUES ('')
SQL
is(users_of('argument', 'b'), 'lib/lib', 'nor does a default argument');
$g->ddl('DROP TABLE padded');

# A join creates the schema as a superuser. ATTACH PARTITION would evaluate the key for the rows of a partition.
$g->ddl(<<'SQL');
SET ROLE lib;
CREATE TABLE util.keyed (id int) PARTITION BY LIST (id); CREATE UNLOGGED TABLE util.a_part PARTITION OF util.keyed FOR VALUES IN (1);
CREATE FUNCTION util.put() RETURNS int LANGUAGE plpgsql AS $$
BEGIN INSERT INTO util.a_part VALUES (1); RETURN 1; EXCEPTION WHEN others THEN RETURN public.say('refused'); END $$;
CREATE FUNCTION util.fill() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN util.put(); END';
CREATE TABLE util.b_fill (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id + util.fill()) STORED);
CREATE FUNCTION util.commented() RETURNS int RETURN 1;
DO $$BEGIN EXECUTE format('COMMENT ON FUNCTION util.commented IS %L',
	E'\n-- Name: ' || repeat('n', 40000) || ' ACL; Schema: ' || repeat(E'\nx', 28000)); END$$;
SQL
$g->add_cluster('c');
$g->join('c', 'a');
pass('a comment that imitates privileges does not stop a join');
is(users_of('refused', 'c'), 'lib/lib', 'a function in a join runs as its owner, and can write to no table');
unlike(users_of($_, 'c'), qr/postgres/, "a join does not run $_ as a superuser") foreach qw(su_function su_sql su_domain su_cast);

# Neither setval() nor the COPY of a shell would call a function of the table on a plain server.
$g->ddl(<<'SQL');
CREATE ROLE reader LOGIN; GRANT USAGE ON SCHEMA util TO reader;
SET ROLE lib; CREATE TABLE util.planned (id serial PRIMARY KEY, v text); CREATE INDEX ON util.planned (id) WHERE v = util.norm('planned');
GRANT SELECT ON util.planned TO reader; GRANT UPDATE ON util.planned_id_seq TO reader
SQL
unlike($g->sql_as('reader', 'a', q{SELECT setval('util.planned_id_seq', 7)}), qr/ERROR/, 'a reader can call setval()');
$g->sql('a', q{SELECT replp2p.set_placement('util.planned', nodes => '{b}')});
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;
like($g->sql_as('reader', 'a', 'COPY util.planned TO STDOUT'), qr/42501: cannot call function util.norm/, 'but cannot copy such a shell');
unlike(users_of('planned', 'a'), qr/reader\//, 'the function never runs as the reader');

$g->ddl('CREATE TABLE mixed (v text PRIMARY KEY, g s.word GENERATED ALWAYS AS (util.norm(v)) STORED)');
$g->sql('a', q{INSERT INTO mixed VALUES ('mixed')});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'cannot use code of both'}),
	"a superuser's table that computes a domain of one role by a function of another one fails visibly");
$g->ddl_alone($_, 'ALTER FUNCTION util.norm OWNER TO app') foreach $g->names;
$g->sync;
is(users_of('mixed', 'b'), 'app/app', 'until both have one owner');

done_testing();
