# A dump keeps handlers, merges and placements, whether it is restored into a group or before create_group().
# It also gives a working database on a server without replp2p.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE account (id serial PRIMARY KEY, n int NOT NULL, top int NOT NULL DEFAULT 0);
CREATE TABLE "A doc" (id bigint PRIMARY KEY DEFAULT replp2p.next_id());
CREATE TABLE named (id int PRIMARY KEY);
CREATE TABLE twice (id int PRIMARY KEY);
CREATE FUNCTION pick("A doc", "A doc", replp2p.conflict) RETURNS "A doc" IMMUTABLE LANGUAGE sql AS 'SELECT $2';
SQL
$g->ddl(<<'SQL');
INSERT INTO account (n) VALUES (100); INSERT INTO "A doc" DEFAULT VALUES; INSERT INTO named VALUES (1);
SELECT replp2p.set_column_merge('account', 'n', 'counter'), replp2p.set_column_merge('account', 'top', 'min');
SELECT replp2p.set_column_merge('account', 'top', 'max'), replp2p.set_conflict_handler('account', 'vector_clock');
SELECT replp2p.set_conflict_handler('"A doc"', 'custom', 'pick("A doc", "A doc", replp2p.conflict)');
SELECT replp2p.set_placement('named', nodes => '{a}'), replp2p.set_placement('twice', 2);
ALTER TABLE account RENAME n TO balance;
CREATE ROLE reader LOGIN IN ROLE pg_read_all_data;
SQL
my $handlers = 'SELECT relation::text, handler, handler_function, merges FROM replp2p.tables ORDER BY 1';
my $places = "SELECT string_agg(relation || ' ' || node_name, ', ' ORDER BY relation::text, node_name) FROM replp2p.placements";
my $expected = $g->sql('a', $handlers);
my $dump = "$PostgreSQL::Test::Utils::tmp_check/dump";
command_ok([ 'pg_dump', '-U', 'reader', '-Fc', '-f', $dump, $g->node('b')->connstr('postgres') ], 'an ordinary role can dump');

sub restore { my $name = shift; return $g->succeeded($g->client($name, '', 'pg_restore', '-e', @_, $dump, '-d')) }

foreach my $jobs (1, 3)
{
	$g->ddl('DROP TABLE account, "A doc", named, twice CASCADE');
	ok(restore('a', '-j', $jobs), "the dump is restored into a group with $jobs jobs") or die;
	is($g->sql('a', $handlers), $expected, 'handlers and merges are in force at once') if $jobs == 1;
	ok($g->eventually('b', $handlers, $expected), 'the other node has them');
	ok($g->eventually('b', $places, 'named a, twice a, twice b'), 'and the placements');
}

$g->ddl(<<'SQL');
CREATE TABLE coded (id int PRIMARY KEY, code int NOT NULL, n int NOT NULL); CREATE UNIQUE INDEX by_code ON coded (code);
ALTER TABLE coded REPLICA IDENTITY USING INDEX by_code;
SELECT replp2p.set_column_merge('coded', 'n', 'max');
SQL
run_log([ 'pg_dump', '-f', "$dump.part", '-t', 'coded', '-t', 'replp2p.restored_settings', $g->node('a')->connstr('postgres') ]);
$g->ddl("DROP TABLE coded;\n" . slurp_file("$dump.part"));
like($g->sql('b', $handlers), qr/^coded.*max/m, 'a merge waits for the index of the replica identity');
$g->ddl('DROP TABLE coded');

$g->sql_all($_) foreach 'SELECT replp2p.pause_apply()', 'UPDATE account SET balance = balance + 1', 'SELECT replp2p.resume_apply()';
$g->sync;
is($g->sql($_, 'SELECT balance FROM account, named'), 102, "the counter counts on $_") foreach $g->names;

$g->add_cluster($_) foreach 'c', 'd';
ok(restore('c'), 'it is restored into a database that is no node');
$g->sql('c', sprintf("SELECT replp2p.create_group('c', '%s')", $g->dsn_of('c')));
ok($g->eventually('c', $handlers, $expected), 'a new group gets the handlers and merges');
like($g->findings('c', 'tables'), qr/dump.*named.*twice/, 'health() names the placements that lack their nodes');
$g->join('d', 'c');
ok($g->eventually('d', $places, 'twice c, twice d'), 'a placement follows when its nodes are there');
$g->sql('c', "SELECT replp2p.set_placement('named')");
is($g->findings('c', 'tables'), '', 'a choice of the operator replaces that of the dump');

my $plain = $g->add_cluster('plain', no_extension => 1, conf => "shared_preload_libraries = ''\n");
run_log([ 'pg_restore', '-f', "$dump.sql", $dump ]);
run_log([ 'psql', '-X', '-f', 'contrib/docs/without-replp2p.sql', '-f', "$dump.sql", $plain->connstr('postgres') ]);
is($g->sql('plain', <<'SQL'), "t\n105", 'without replp2p, the tables have their rows, and generate new keys');
INSERT INTO "A doc" DEFAULT VALUES RETURNING id > (SELECT max(id) FROM "A doc");
INSERT INTO "A doc" SELECT FROM generate_series(1, 10000);
INSERT INTO account (balance) VALUES (5);
SELECT sum(balance) FROM account, named;
SQL

done_testing();
