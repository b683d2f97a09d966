# What a node sends for setval(), CLUSTER and RESET ALL works on the other nodes, for each caller.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);

sub nothing_fails
{
	$g->sync;
	is(join('', $g->sql_all(q{SELECT command, error FROM replp2p.schema_changes WHERE state <> 'applied'})), '', $_[0]);
	$g->sql_all('SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = $$failed$$');
}

$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN IN ROLE pg_monitor; CREATE ROLE owner;
CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO eve;
CREATE TABLE closed.t (id serial PRIMARY KEY); ALTER TABLE closed.t OWNER TO owner;
CREATE SEQUENCE of_predefined; ALTER SEQUENCE of_predefined OWNER TO pg_database_owner;
CREATE SEQUENCE busy; CREATE SEQUENCE given; ALTER SEQUENCE given OWNER TO owner; CREATE SEQUENCE replaced; ALTER SEQUENCE replaced OWNER TO owner;
GRANT UPDATE ON ALL SEQUENCES IN SCHEMA public, closed TO eve; GRANT SELECT ON busy TO pg_monitor WITH GRANT OPTION;
SQL

my $holder = $g->node('b')->background_psql('postgres');
my $first = $holder->query_safe(q{SET ROLE eve; BEGIN; SELECT nextval('busy')});
$g->sql_as('eve', 'a', q{SELECT setval('busy', 900000)});
nothing_fails('setval() does not wait for the users of a sequence');
my $next = $holder->query_safe(q{SELECT nextval('busy')});
cmp_ok($next, '>', 900000, 'they get a greater value');
is(($next - $first) % $g->sql('b', q{SELECT increment_by FROM pg_sequences WHERE sequencename = 'busy'}), 0, 'which belongs to their node');
$holder->quit;

$g->sql_as('eve', 'a', q{SELECT setval('closed.t_id_seq', 5000), setval('of_predefined', 5000)});
nothing_fails('it needs no right of the owner');
$g->sql_as('eve', 'a', q{DO 'BEGIN END'; ALTER ROLE eve SET plpgsql.extra_errors = 'all'; ALTER ROLE eve SET role = none});
$g->sync;
$g->sql('b', 'CREATE TEMP TABLE flushes_wal (); SELECT pg_switch_wal()');
$g->restart('b', 'immediate');
$g->ready('b');
is($g->sql('b', q{SELECT least(nextval('closed.t_id_seq'), nextval('of_predefined')) > 5000}), 't', 'and survives a crash');

my $stored = q{SELECT useconfig FROM pg_user WHERE usename = 'eve'};
$g->sql_as('eve', 'a', q{DO 'BEGIN END'; ALTER ROLE eve RESET ALL});
nothing_fails('RESET ALL can remove the setting "role"');
is(join('', $g->sql_all($stored)), '', 'and that of a module which only the client has loaded');
$g->sql_as('eve', 'a', q{DO 'BEGIN END'; ALTER ROLE eve SET plpgsql.extra_errors = 'all'; ALTER ROLE eve SET work_mem = 999});
$g->sql_as('eve', 'a', 'ALTER ROLE eve RESET ALL');
$g->sync;
is(join('', $g->sql_all($stored)), '', 'or only the worker');

$g->write_at_once(a => q{SET ROLE eve; SELECT setval('given', 5000)}, b => 'ALTER SEQUENCE given OWNER TO CURRENT_USER');
nothing_fails('a concurrent change of the owner does not make setval() fail');

$g->sql('a', 'CLUSTER closed.t USING t_pkey');
nothing_fails('CLUSTER needs no right of the owner');

like($g->sql_as('eve', 'a', 'SET ROLE pg_monitor; GRANT SELECT ON busy TO owner'), qr/predefined role "pg_monitor"/, 'a predefined role sends no command');
is(eval { $g->sql('a', <<'SQL') }, 7, 'but can have temporary objects');
SET ROLE pg_database_owner; CREATE TEMP TABLE x (id int PRIMARY KEY); CLUSTER x USING x_pkey; CREATE TEMP VIEW v AS SELECT 7; TABLE v
SQL

is(eval { $g->sql('a', <<'SQL') }, 2000000, 'the caller of setval() can be gone at the commit');
BEGIN; SAVEPOINT s; CREATE ROLE brief SUPERUSER; SET ROLE brief; SELECT setval('busy', 2000000); ROLLBACK TO s; COMMIT
SQL
$g->sql('a', q{SET replp2p.replicate_roles = off; CREATE ROLE only_here IN ROLE eve; SET ROLE only_here; SELECT setval('busy', 3000000)});
nothing_fails('or exist on one node only');

$g->ddl_alone('b', 'DROP SEQUENCE replaced; CREATE SEQUENCE replaced; ALTER SEQUENCE replaced OWNER TO owner');
$g->sql_as('eve', 'a', q{SELECT setval('replaced', 5000)});
$g->sync;
is($g->sql('b', q{SELECT last_value < 5000, role FROM replaced, replp2p.schema_changes WHERE state = 'failed'}), 't|eve',
	'setval() does not reach another sequence of that name');
like(eval { $g->sql('a', 'SET ROLE pg_database_owner; CREATE TABLE made AS SELECT 1 AS id') } // $@, qr/predefined role/, 'a predefined role creates no table');
$g->ddl('CREATE TABLE owned (id int PRIMARY KEY); ALTER TABLE owned OWNER TO pg_database_owner');
eval { $g->sql('a', 'SET ROLE pg_database_owner; CREATE INDEX CONCURRENTLY half ON owned (id)') };
is($g->sql('a', q{SELECT to_regclass('half')}), '', 'and leaves no index on one node');
done_testing();
