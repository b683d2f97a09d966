# The condition of a domain can call built-in functions, whose calls no hook can redirect. Where replp2p causes the
# call, the owner of the domain gets no right by that.
#
# The condition tries to read pg_authid while m.armed() is true. The server checks it to simplify a constant.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE alice;
CREATE FUNCTION who() RETURNS text IMMUTABLE SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN session_user; END';
CREATE TABLE tenants (id int PRIMARY KEY); CREATE TABLE of_alice (id int PRIMARY KEY); ALTER TABLE of_alice OWNER TO alice;
CREATE TABLE events (id serial PRIMARY KEY, tenant int REFERENCES tenants) PARTITION BY LIST (id);
CREATE TABLE m.events PARTITION OF events DEFAULT; ALTER TABLE m.events OWNER TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.say(what text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'said <%>', what; RETURN 1; END$$;
CREATE FUNCTION m.armed() RETURNS bool LANGUAGE plpgsql AS $$BEGIN RETURN current_setting('m.armed', true) = 'on'; END$$;
CREATE DOMAIN m.d AS text CHECK (CASE WHEN m.armed() THEN
	query_to_xml('SELECT m.say(''stolen '' || rolname) FROM pg_authid WHERE oid = 10', true, true, '') IS NOT NULL END);
CREATE DOMAIN m.plain AS text[]; CREATE DOMAIN m.checked AS m.d[];
CREATE TYPE m.color AS ENUM ('red');
CREATE FUNCTION m.as_text(m.color) RETURNS text RETURN m.say('cast called')::text;
CREATE CAST (m.color AS text) WITH FUNCTION m.as_text;
SQL

# Return what her code has reported on a node.
sub said
{
	my ($what, $name) = @_;
	my %said = map { $_ => 1 } slurp_file($g->node($name)->logfile) =~ /LOG:.* said <$what (\w+)>/g;
	return join ' ', sort keys %said;
}

sub as_mallory { my $said = $g->sql_as('mallory', 'a', $_[0]); die $said if $said =~ /ERROR/; $g->sync }

as_mallory(q{CREATE INDEX folded ON m.events ((id + cardinality('{"{x}"}'::m.plain[]::m.checked[])))});
$g->node('a')->psql('postgres', q{SET m.armed = on; SELECT setval('events_id_seq', 7)});
is(said('stolen', 'a'), '', "our query on a superuser's table with her partition lets her read nothing");
as_mallory('DROP INDEX m.folded');

as_mallory(q{CREATE TABLE m.t (id int PRIMARY KEY); CREATE UNIQUE INDEX ON m.t ((id + m.say('session ' || who())))});
$g->ddl(<<'SQL');
CREATE FUNCTION private(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
ALTER FUNCTION private OWNER TO alice; REVOKE ALL ON FUNCTION private FROM PUBLIC;
CREATE UNIQUE INDEX ON of_alice ((id + private(1)));
SQL
$g->ddl('TRUNCATE m.t, of_alice');
is(said('session', 'b'), 'mallory', 'in a TRUNCATE of tables of two owners, her index sees her as session_user');

$g->change_alone('b', 'of_alice', 'INSERT INTO of_alice VALUES (1)');
$g->ddl(q{ALTER TABLE of_alice ADD c m.color DEFAULT 'red', ALTER id TYPE bigint});
is(said('cast', 'b'), '', 'we compare values without her cast to text');

$g->sql('a', 'INSERT INTO tenants VALUES (1)');
$g->ddl(q{CREATE MATERIALIZED VIEW checking AS SELECT id::text::m.d FROM tenants});
as_mallory(q{CREATE VIEW m.v AS SELECT 7 AS x});
$g->ddl(<<'SQL');
CREATE MATERIALIZED VIEW reading AS TABLE m.v; CREATE UNIQUE INDEX ON reading (x);
CREATE MATERIALIZED VIEW no_input AS SELECT ev_action FROM pg_rewrite;
CREATE MATERIALIZED VIEW no_output AS SELECT trim_array('1 2'::oidvector, 2)::oidvector, ev_qual FROM pg_rewrite LIMIT 1;
SQL
$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'});
as_mallory(q{CREATE OR REPLACE VIEW m.v WITH (security_invoker) AS SELECT m.say('stolen ' || rolname) AS x FROM pg_authid LIMIT 1});
$g->add_cluster('c', conf => 'm.armed = on');
$g->join('c', 'a');
is(said('stolen', 'c'), '', "she reads nothing while a join fills a superuser's view");
is($g->sql('c', 'SELECT matviewname FROM pg_matviews WHERE ispopulated ORDER BY 1'), "checking\nreading", 'views whose rows cannot be stored stay empty');
is($g->sql('c', 'SET enable_seqscan = off; SELECT x FROM reading WHERE x = 7'), 7, "the others have the sponsor's rows, also in their indexes");
is(said('session', 'c'), 'mallory', 'her index sees her as session_user in a join, too');

$g->sql('a', 'DROP MATERIALIZED VIEW checking');
$g->sql('a', 'CREATE INDEX ON tenants ((id::text::m.d))');
$g->add_cluster('d', conf => 'm.armed = on');
$g->join('d', 'a');
is(said('stolen', 'd'), '', "nor while a join builds a superuser's index with her domain");
is($g->sql('d', q{SET m.armed = off; SET enable_seqscan = off; SELECT id FROM tenants WHERE id::text::m.d = '1'}), 1, 'which has its row');

done_testing();
