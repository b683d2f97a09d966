# A join parses and simplifies the expressions of the sponsor. They call the same functions as there, and get
# only the rights of the role that has written them.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE FUNCTION of_admin(what text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG '<% as %>', what, current_user; RETURN true; END$$;
CREATE FUNCTION valid(anyelement) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT true';
SET ROLE mallory;
CREATE TYPE m.color AS ENUM ('red');
CREATE TABLE m.parent (id int); CREATE TABLE m.child (CHECK (of_admin('check'))) INHERITS (m.parent); ALTER TABLE m.child ALTER id SET NOT NULL;
CREATE FUNCTION m.f(x int, y bool DEFAULT of_admin('default')) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN x; END';
RESET ROLE;
CREATE TABLE t (id int PRIMARY KEY, n int GENERATED ALWAYS AS (m.f(id)) STORED, c m.color CHECK (c::text <> ''));
CREATE POLICY p ON t USING (valid(id));
SET ROLE mallory;
CREATE FUNCTION m.name_of(m.color) RETURNS text LANGUAGE sql RETURN 'x'; CREATE CAST (m.color AS text) WITH FUNCTION m.name_of;
CREATE FUNCTION valid(int) RETURNS bool LANGUAGE sql RETURN true;
SQL
my $node = $g->add_cluster('b');
$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()')));
ok($g->eventually('b', q{SELECT last_error ~ 't_c_check on public.t uses function m.name_of' FROM replp2p.stat_join}), 'her later cast stops the join');
$g->ddl_alone('a', 'DROP CAST (m.color AS text)');
ok($g->eventually('b', q{SELECT last_error ~ 'p on public.t uses function public.valid' FROM replp2p.stat_join}), 'so does her overloaded function');
$g->ddl_alone('a', 'DROP FUNCTION valid(int)');
ok($g->eventually('b', 'SELECT replp2p.is_ready(true)'), 'it completes without them');
my %calls = map { $_ => 1 } slurp_file($node->logfile) =~ /<(\w+ as \w+)>/g;
# From PostgreSQL 18 on, a dump has NOT NULL in CREATE TABLE, which evaluates no constraint.
my @check = Replp2p->major < 18 ? 'check as mallory' : ();
is_deeply([ sort keys %calls ], [ @check, 'default as mallory' ], 'her constraint and her default argument run as her');
done_testing();
