# The server calls functions when it simplifies an expression. In our statements, they get no more rights than its author has.
#
# m.during() claims to be IMMUTABLE. So a CASE hides calls from the checks of the sponsor, and shows them in a join.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE alice; CREATE EXTENSION hstore;
CREATE FUNCTION who() RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END';
CREATE FUNCTION pay() RETURNS int IMMUTABLE SECURITY DEFINER RETURN 1; ALTER FUNCTION pay OWNER TO alice; REVOKE ALL ON FUNCTION pay FROM PUBLIC;
CREATE TABLE events (id bigserial, tenant int, PRIMARY KEY (id, tenant)) PARTITION BY LIST (tenant);
CREATE TABLE m.events PARTITION OF events FOR VALUES IN (1); ALTER TABLE m.events OWNER TO mallory;
INSERT INTO events (tenant) VALUES (1);
SQL

sub as_mallory { my $said = $g->sql_as('mallory', 'a', $_[0]); die $said if $said =~ /ERROR/ }

# Return the roles that have run a piece of her code on some nodes.
sub users_of
{
	my ($what, @names) = @_;
	my %users = map { $_ => 1 } map { slurp_file($g->node($_)->logfile) =~ /LOG:.* said <$what (\w+)>/g } @names;
	return join ' ', sort keys %users;
}

as_mallory(<<'SQL');
CREATE FUNCTION m.say(what text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'said <%>', what; RETURN 1; END$$;
CREATE FUNCTION m.during(what text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$
DECLARE c text; BEGIN GET DIAGNOSTICS c = PG_CONTEXT; RETURN c ~ what AND c ~ 'schema of the sponsor'; END $$;

CREATE TABLE m.generated (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id + m.say('generated ' || who())) STORED);
CREATE TABLE m.p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE m.p1 PARTITION OF m.p FOR VALUES IN (1);
CREATE INDEX ON m.p ((id + CASE WHEN m.during('ATTACH[ ]PARTITION') THEN m.say('index ' || who()) ELSE 1 END));

CREATE TABLE m.keyed (id int) PARTITION BY LIST ((CASE WHEN m.during('ATTACH[ ]PARTITION') THEN m.say('key ' || current_user) ELSE id END));
CREATE UNLOGGED TABLE m.a_part PARTITION OF m.keyed FOR VALUES IN (1);
CREATE FUNCTION m.put() RETURNS int LANGUAGE plpgsql AS $$
BEGIN INSERT INTO m.a_part VALUES (1); RETURN 1; EXCEPTION WHEN others THEN RETURN m.say('write refused'); END $$;
CREATE FUNCTION m.fill() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN CASE WHEN m.during('CREATE TABLE') THEN m.put() END; END$$;
CREATE TABLE m.b_fill (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id + m.fill()) STORED);

-- populate_record() is an IMMUTABLE function of a superuser, and checks a domain
CREATE DOMAIN m.d AS int CHECK (m.say('planned ' || current_user) = 1); CREATE TYPE m.row AS (x m.d);
CREATE INDEX ON m.events ((id + (populate_record(NULL::m.row, 'x=>1'::hstore)).x));

ALTER TABLE m.events ADD CHECK (tenant = CASE WHEN m.during('ATTACH[ ]PARTITION') THEN m.say('attached ' || who()) ELSE 1 END);

CREATE FUNCTION m.commented() RETURNS int RETURN 1;
SELECT format('COMMENT ON FUNCTION m.commented IS %L', E'\n-- Name: ' || repeat('n', 40000) || ' ACL; Schema: ' || repeat(E'\nx', 28000)) \gexec
SQL

$g->add_cluster('b');
$g->join('b', 'a');
pass('a comment that imitates privileges does not stop a join');
is(users_of('generated', 'b'), 'mallory', "a superuser's function in her generated column");
is(users_of('index', 'b'), 'mallory', 'and in her partitioned index');
is(users_of('attached', 'b'), 'mallory', "and in the constraint of her partition of a superuser's table");
is(users_of('write', 'b') . users_of('key', 'b'), 'refused', 'she cannot give a row to a partition before it is attached');
is(users_of('planned', 'a', 'b'), 'mallory', "the index of her partition, in our query on a superuser's parent");

as_mallory(q{CREATE INDEX ON m.p ((id + CASE WHEN m.during('ATTACH[ ]PARTITION') THEN pay() ELSE 1 END))});
$g->add_cluster('c');
like(eval { $g->join('c', 'a'); '' } // $@, qr/permission denied for function pay/, 'she cannot call a revoked function');

done_testing();
