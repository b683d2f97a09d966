# One process runs the code of all owners. What one of them leaves open is of no use to the next one.
use strict;
use warnings;
use List::Util;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => q{CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw; SELECT lo_from_bytea(4711, 'secret')});
my $dsn = $g->node('a')->connstr('postgres');

# On other nodes, each of the two tables runs the statements in its rows as its owner.
$g->sql('b', 'CREATE ROLE eve; CREATE UNLOGGED TABLE results (at timestamptz, result text); GRANT INSERT ON results TO eve');
$g->sql('b', <<'SQL');
CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql SET search_path = public AS $$
DECLARE result text;
BEGIN
	BEGIN EXECUTE NEW.statement INTO result; EXCEPTION WHEN others THEN result = SQLERRM; END;
	INSERT INTO public.results VALUES (clock_timestamp(), result);
	RETURN NULL;
END$$
SQL
$g->sql('b', "CREATE TABLE $_ (statement text, id uuid PRIMARY KEY DEFAULT gen_random_uuid()); CREATE TRIGGER run AFTER INSERT ON $_ FOR EACH ROW EXECUTE FUNCTION run();
	ALTER TABLE $_ ENABLE REPLICA TRIGGER run") foreach qw(audited hers);
$g->sql('b', 'ALTER TABLE hers OWNER TO eve');
$g->sync;

$g->ddl(<<'SQL' . sprintf "ALTER SERVER s OPTIONS (host '%s', port '%d')", $g->node('a')->host, $g->node('a')->port);
CREATE FUNCTION secret() RETURNS text IMMUTABLE RETURN 'secret'; REVOKE ALL ON FUNCTION secret FROM public;
CREATE FUNCTION folded() RETURNS text LANGUAGE plpgsql SET search_path = public AS 'BEGIN RETURN secret(); END';
CREATE FUNCTION file() RETURNS text LANGUAGE plpgsql SET search_path = public AS $$BEGIN RETURN pg_read_file('PG_VERSION'); END$$;
CREATE FUNCTION is_open() RETURNS bool IMMUTABLE LANGUAGE plpgsql SET search_path = public
	AS $$BEGIN RETURN current_setting('app.state', true) IS DISTINCT FROM 'closed'; END$$;
CREATE TABLE jobs (id int); CREATE INDEX ON jobs (id) WHERE (id > 0) = is_open();
CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname 'postgres'); CREATE USER MAPPING FOR PUBLIC SERVER s;
CREATE FOREIGN TABLE far () SERVER s OPTIONS (table_name 'jobs'); GRANT SELECT ON far TO eve;
SQL

# Let one transaction evaluate expressions on node a. Each follows the name of its table.
sub results
{
	my @inserts = List::Util::pairmap { "INSERT INTO $a VALUES (\$\$SELECT $b\$\$);" } @_;

	$g->sql('b', "BEGIN; @inserts COMMIT");
	$g->sync;
	return $g->sql('a', q{SELECT string_agg(result, '; ' ORDER BY at) FROM results; DELETE FROM results});
}

like(results(audited => 'lo_open(4711, 262144)', hers => 'loread(0, 9)'), qr/^0; invalid large-object/, 'a large object is closed');
is(results(audited => "dblink_connect('audit', \$d\$$dsn\$d\$)", map { $_ => 'dblink_get_connections() IS NULL' } qw(audited hers)),
	'OK; false; true', 'a connection of dblink lasts until the code of another role runs');
is(results(audited => "dblink_connect(\$d\$$dsn\$d\$)", hers => q{dblink_exec('CHECKPOINT')}),
	'OK; connection not available', 'so does the unnamed one');
is(results(audited => 'count(*) FROM far'), 0, 'a superuser needs no password for a foreign table');
like(results(hers => 'count(*) FROM far'), qr/password .*required/, 'she does');
like(results(audited => "$_()", hers => "$_()"), qr/^\w+\s*; permission denied/, "the privileges in $_() are checked again") foreach qw(folded file);

my ($foreseen, undef, $drawn) = split /; /, results(hers => 'setseed(0)::text || random()', hers => 'setseed(0)', audited => 'random()');
isnt($drawn, $foreseen, 'she does not choose random numbers for others');

$g->ddl(<<'SQL');
CREATE TABLE asks (statement text PRIMARY KEY); ALTER TABLE asks OWNER TO eve;
CREATE TRIGGER run AFTER INSERT ON asks FOR EACH ROW WHEN (table_to_xml('far', true, true, '') IS NOT NULL) EXECUTE FUNCTION run();
ALTER TABLE asks ENABLE REPLICA TRIGGER run;
CREATE DOMAIN alone AS text CHECK (dblink_get_connections() IS NULL); ALTER DOMAIN alone OWNER TO eve;
CREATE TABLE indexed (id int PRIMARY KEY, s text); CREATE INDEX ON indexed ((s::alone)); INSERT INTO indexed VALUES (1, '');
ALTER TABLE indexed OWNER TO eve;
CREATE FUNCTION helper() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'; ALTER FUNCTION helper OWNER TO eve;
CREATE FUNCTION uses() RETURNS text RETURN public.dblink_get_connections() IS NOT NULL; ALTER FUNCTION uses OWNER TO eve;
ALTER FUNCTION run RESET search_path
SQL
my $connect = "public.dblink_connect('audit', \$d\$$dsn\$d\$)";
is(results(audited => "$connect || public.helper() || public.dblink_disconnect('audit')"), 'OK1OK', 'a running function keeps its connection');
is(results(audited => $connect, audited => 'public.uses()'), 'OK; false', 'but her function does not get it from a caller');
results(audited => 'count(*) FROM public.far');
is(results(asks => 1), '', 'a built-in function gets no connection of another role');
results(audited => $connect);
my $offset = -s $g->node('a')->logfile;
$g->sql('b', 'ALTER TABLE indexed ALTER s TYPE varchar(9)');
$g->eventually('a', q{SELECT pg_typeof(s) <> 'text'::regtype FROM indexed});
ok(!$g->node('a')->log_contains(qr/alone_check/, $offset), 'nor does her index when a superuser builds it');

$g->restart('a', 'fast');
$g->sync;
results(hers => q{set_config('app.state', 'closed', true), query_to_xml('TABLE public.jobs', true, true, '')});
$g->sql('b', 'INSERT INTO jobs VALUES (1)');
$g->sync;
is($g->sql('a', 'SET enable_seqscan = off; SELECT count(*) FROM jobs WHERE id > 0'), 1, 'her custom settings do not reach an index');

# The session of a peer evaluates functions of indexes when it plans the read of a placed table.
foreach my $table (qw(opens looks))
{
	$g->ddl("CREATE FUNCTION $table() RETURNS int IMMUTABLE RETURN 0; CREATE TABLE $table (id int PRIMARY KEY); CREATE INDEX ON $table ((id + $table()))");
	$g->sql('a', "SELECT replp2p.set_placement('$table', nodes => '{a}')");
}
$g->ddl('ALTER TABLE looks OWNER TO eve; ALTER FUNCTION looks OWNER TO eve');
$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables');
my $on_a = sprintf q{RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN IF current_setting('port') = '%d' THEN}, $g->node('a')->port;
$g->ddl("CREATE OR REPLACE FUNCTION opens() $on_a PERFORM public.dblink_connect(random()::text, \$d\$$dsn\$d\$); END IF; RETURN 0; END\$\$");
$g->ddl("CREATE OR REPLACE FUNCTION looks() $on_a RAISE 'connected: %', public.dblink_get_connections() IS NOT NULL; END IF; RETURN 0; END\$\$");
like(eval { $g->sql('b', 'SELECT FROM opens WHERE id > 0; SELECT FROM looks WHERE id > 0') } // $@, qr/connected: f/, 'she gets no connection there');
done_testing();
