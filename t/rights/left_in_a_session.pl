# What a role leaves in a process never runs with the rights of another role.
#
# PL/pgSQL looks up the type of a variable at the first call in a process. The attackers here make
# that call with a search_path in which "text" is their own domain. Its condition logs its user.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE alice; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE FUNCTION norm(v int) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'DECLARE s text := v; BEGIN RETURN s; END';
CREATE TABLE customer (id int PRIMARY KEY);
CREATE TABLE orders (id bigserial PRIMARY KEY, customer int REFERENCES customer, state text);
CREATE INDEX ON orders (customer) WHERE state = norm(0);
CREATE TABLE hidden (id bigserial PRIMARY KEY, state text); CREATE INDEX ON hidden (id) WHERE state = norm(0);
ALTER TABLE hidden OWNER TO alice;
GRANT SELECT ON customer, orders TO mallory; GRANT UPDATE ON orders_id_seq, hidden_id_seq TO mallory;
CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'DECLARE tag text := tg_tag; BEGIN END';
CREATE EVENT TRIGGER audit ON ddl_command_end WHEN TAG IN ('ALTER SEQUENCE') EXECUTE FUNCTION audit();
ALTER EVENT TRIGGER audit ENABLE ALWAYS;
SET ROLE mallory;
CREATE FUNCTION m.say(who name) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'planted code runs as %', who; RETURN true; END$$;
CREATE DOMAIN m.text AS pg_catalog.text CHECK (m.say(current_user));
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
SQL

# Run SQL as mallory on a, and then write a row as a superuser. Return the roles that ran her code on a node.
sub users_of
{
	my ($name, $sql) = @_;
	my $offset = -s $g->node($name)->logfile;
	my $said = $g->sql_as('mallory', 'a', $sql);

	return $said if $said =~ /ERROR/;
	$g->sql('a', q{INSERT INTO orders (state) VALUES ('0')});
	$g->sync;
	my %users = map { $_ => 1 } slurp_file($g->node($name)->logfile, $offset) =~ /planted code runs as (\w+)/g;
	return join ' ', sort keys %users;
}

my $plant = 'SET search_path = m, pg_catalog, public; BEGIN; SELECT norm(1)';

is(users_of('a', "$plant; SELECT replp2p.fk_violations('orders'); COMMIT"), 'mallory', 'fk_violations() in her session');
is(users_of('a', "$plant; SELECT setval('orders_id_seq', 1000); COMMIT"), 'mallory', 'setval() in her session');
$g->sql('a', 'INSERT INTO hidden VALUES (5000)');
is(users_of('a', "$plant; SELECT setval('hidden_id_seq', 1000); COMMIT"), 'mallory', 'also for a table that she may not read');
cmp_ok($g->sql('a', q{SELECT nextval('hidden_id_seq')}), '>', 5000, 'whose values it skips all the same');

$g->ddl(q{CREATE FUNCTION bump() RETURNS bigint SECURITY DEFINER SET search_path = pg_catalog, pg_temp RETURN setval('orders_id_seq', 5000)});
is(users_of('a', "$plant; SELECT bump(); COMMIT"), 'mallory', 'also in a SECURITY DEFINER function');

$g->restart('b', 'fast');
is(users_of('b', q{SET search_path = m, pg_catalog; SELECT setval('public.orders_id_seq', 9000)}), '', 'the command that setval() sends');

$g->restart('b', 'fast');
is(users_of('b', q{SET search_path = m, pg_catalog; ALTER TABLE t ADD CHECK (public.norm(id) <> '')}), 'mallory', 'her command in apply');

$g->sql_as('mallory', 'a', <<'SQL');
CREATE FUNCTION m.plant(id int) RETURNS text LANGUAGE sql IMMUTABLE SET search_path = m, pg_catalog RETURN public.norm(id);
CREATE TABLE m.u (id int PRIMARY KEY); CREATE INDEX ON m.u (m.plant(id));
SQL
$g->sync;
ok($g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}), 'she has an index that plants');
$g->restart('b', 'fast');
is(users_of('b', 'INSERT INTO m.u VALUES (1)'), 'mallory', 'her row in apply');

# The server inlines an SQL function into an index expression, and caches that. And PL/pgSQL reads a literal once.
my $strings = Replp2p->major < 19 ? 'off' : 'on';
$g->ddl(<<'SQL' =~ s/:strings/$strings/r);
CREATE FUNCTION shown(v bigint) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT v::text'; CREATE INDEX ON orders (shown(id));
CREATE FUNCTION tab() RETURNS text LANGUAGE plpgsql IMMUTABLE SET search_path = '' AS $$BEGIN RETURN '\t'; END$$;
ALTER TABLE orders ADD computed text GENERATED ALWAYS AS (tab() || state) STORED;
SET ROLE mallory;
CREATE FUNCTION m.peek(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE SET search_path = m, pg_catalog SET standard_conforming_strings = :strings
AS 'BEGIN PERFORM public.tab(); PERFORM FROM public.orders; RETURN id; END';
CREATE TABLE m.v (id int PRIMARY KEY, w int GENERATED ALWAYS AS (m.peek(id)) STORED);
SQL
$g->restart('b', 'fast');
is(users_of('b', 'INSERT INTO m.v VALUES (1)'), 'mallory', 'an index expression of another table');
$g->same('orders', 'a literal in a function of another role');

# The server computes a call with constant arguments once, and caches the result with the index.
$g->ddl(<<'SQL');
CREATE FUNCTION small(v text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(v)';
CREATE TABLE jobs (id int PRIMARY KEY, state text);
CREATE INDEX ON jobs (id) WHERE state = small('OPEN'); CREATE INDEX ON jobs (id) WHERE state = 'a'::bytea::text;
SET ROLE mallory;
CREATE FUNCTION m.lower(text) RETURNS text IMMUTABLE RETURN 'other';
CREATE FUNCTION m.by_path(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE SET search_path = m, pg_catalog AS 'BEGIN PERFORM FROM public.jobs; RETURN id; END';
CREATE FUNCTION m.by_format(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE SET bytea_output = escape AS 'BEGIN PERFORM FROM public.jobs; RETURN id; END';
CREATE TABLE m.path (id int PRIMARY KEY, w int GENERATED ALWAYS AS (m.by_path(id)) STORED);
CREATE TABLE m.format (id int PRIMARY KEY, w int GENERATED ALWAYS AS (m.by_format(id)) STORED);
RESET ROLE; GRANT SELECT ON jobs TO mallory;
SQL
foreach ([ 1, 'path', 'open' ], [ 2, 'format', '\x61' ])
{
	my ($id, $table, $state) = @$_;

	$g->restart('b', 'fast');
	$g->sql_as('mallory', 'a', "INSERT INTO m.$table VALUES (1)");
	$g->sql('a', "INSERT INTO jobs VALUES ($id, '$state')");
	$g->sync;
	is($g->sql('b', "SET enable_seqscan = off; SELECT id FROM jobs WHERE state = '$state'"), $id, "her $table does not keep a row out of another owner's index");
}

$g->sql_as('mallory', 'a', q{ALTER TABLE m.t ADD CHECK (plpgsql_validator('norm'::regproc) IS NOT NULL)});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'plpgsql_validator'}),
	'she cannot compile a function without running it');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');

# Settings that other nodes could not apply
$g->ddl('CREATE ROLE nobody LOGIN');
my $alter = q{ALTER ROLE nobody SET work_mem = '5MB'};

{
	local $ENV{PGOPTIONS} = "-c search_path=\xff";
	like($g->sql_as('nobody', 'a', $alter), qr/ERROR: .*invalid in encoding/, 'a command cannot send invalid bytes');
}

done_testing();
