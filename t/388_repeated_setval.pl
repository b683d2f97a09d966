# setval() reaches the other nodes when it is repeated, has no effect when it is refused, and holds up no rows.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl('CREATE ROLE eve LOGIN; CREATE TABLE t (id serial PRIMARY KEY); CREATE SEQUENCE pool INCREMENT 50; GRANT UPDATE ON t_id_seq, pool TO eve');

my $own = $g->sql('a', q{SELECT start_value + 1000 * increment_by FROM pg_sequences WHERE sequencename = 't_id_seq'});
$g->ddl("BEGIN; SELECT setval('t_id_seq', $own); $_") foreach qw(ROLLBACK COMMIT);
is($g->sql('b', "SELECT nextval('t_id_seq') > $own"), 't', 'an import that is retried raises the sequence everywhere');

# The planner calls this function, so each search for stored values is slow.
$g->ddl(<<'SQL');
CREATE TABLE large (id int PRIMARY KEY, v int DEFAULT nextval('pool'));
CREATE FUNCTION slow() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(0.2); RETURN 1; END$$;
CREATE STATISTICS large_s ON (v + slow()) FROM large;
SQL
$g->sql_as('eve', 'a', "SELECT setval('pool', 1001);" x 40);
$g->ddl('INSERT INTO t DEFAULT VALUES');
my $postponed = q{SELECT count(*) FROM replp2p.schema_changes WHERE state = 'failed'};
ok($g->node('b')->log_contains('setval\(\) is postponed'), 'rows do not wait for all her calls for a pool');
cmp_ok($g->sql('b', $postponed), '<=', 1, 'these do not pile up');
$g->ddl('DROP STATISTICS large_s');
ok($g->eventually('b', $postponed, 0), 'they are applied later');

$g->ddl(q{SELECT replp2p.set_node_role('b', 'read_only')});
my $before = $g->sql('b', 'SELECT last_value FROM t_id_seq');
like($g->sql_as('eve', 'b', q{SELECT setval('t_id_seq', 1000000)}), qr/25006/, 'a read-only node refuses setval()');
is($g->sql('b', 'SELECT last_value FROM t_id_seq'), $before, 'and keeps its value');
done_testing();
