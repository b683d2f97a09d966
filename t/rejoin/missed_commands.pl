# rejoin() runs each missed command, whatever pg_dump shows. It empties no table whose rows only this node has.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA AUTHORIZATION mallory; CREATE EXTENSION pg_buffercache;
CREATE TYPE U&"x\000aSTART WITH " AS ENUM ('red');
CREATE TABLE secret (id int PRIMARY KEY, c U&"x\000aSTART WITH "); CREATE POLICY p ON secret USING (c = 'red' AND id > 0);
CREATE TABLE events (k int, n int) PARTITION BY LIST (k); CREATE TABLE shared PARTITION OF events FOR VALUES IN (1);
CREATE TABLE audit PARTITION OF events FOR VALUES IN (2); CREATE UNLOGGED TABLE cache PARTITION OF events FOR VALUES IN (3);
DO $$BEGIN EXECUTE format('COMMENT ON TABLE secret IS %L', E'\nSET default_table_access_method = ' || repeat('x', 200000)
	|| repeat(E'\n-- Name: t; Type: TABLE; ', 5500)); END$$;
SQL
is($g->sql('b', q{SELECT length(obj_description('secret'::regclass)) > 200000}), 't', 'a comment that imitates pg_dump stops no join');

# Run commands on b, and let a begin to join again without them. It may have an unsent one.
sub miss
{
	$g->sync;
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->sql('b', $_[0]);
	$g->lose_slot('a', $_[1] // ());
	$g->sql('a', 'SELECT replp2p.rejoin()');
}

$g->ddl('GRANT SELECT ON information_schema._pg_user_mappings TO mallory; ALTER FUNCTION pg_buffercache_pages() SECURITY DEFINER');
miss('REVOKE SELECT ON information_schema._pg_user_mappings FROM mallory; ALTER FUNCTION pg_buffercache_pages() SECURITY INVOKER');
$g->ready('a');
is($g->sql('a', <<'SQL'), 'f|f', 'rights are gone that no dump shows');
SELECT has_table_privilege('mallory', 'information_schema._pg_user_mappings', 'SELECT'), prosecdef
FROM pg_proc WHERE proname = 'pg_buffercache_pages'
SQL

$g->ddl('GRANT SELECT ON information_schema._pg_user_mappings TO mallory');
miss('REVOKE SELECT ON information_schema._pg_user_mappings FROM mallory', q{SET ROLE mallory; ALTER ROLE mallory SET work_mem = '5MB'});
$g->ready('a');
is($g->sql('a', q{SELECT has_table_privilege('mallory', 'information_schema._pg_user_mappings', 'SELECT')}), 'f', 'also after an unsent command');

$g->sql_all(q{SELECT replp2p.exclude_table('audit')});
$g->sql('a', 'INSERT INTO events VALUES (1, -1), (2, 1), (3, 1)');
miss('DELETE FROM shared; ALTER TABLE events ADD CHECK (n > 0)');
$g->ready('a');
is($g->sql('a', 'SELECT k FROM events ORDER BY 1'), "2\n3", 'excluded and unlogged partitions keep their rows');

miss(q{SET replp2p.replicate_ddl = off; ALTER POLICY p ON secret USING (c = 'red' AND id > 100)});
ok($g->eventually('a', q{SELECT last_error ~ 'another schema.*id > 100' FROM replp2p.stat_join}), 'a name with a newline hides no difference');
done_testing();
