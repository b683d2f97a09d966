# A key is compared as its index does, which can differ from its column. The test changes a row while a replica moves,
# and between two attempts of a join.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE EXTENSION citext; CREATE TABLE t (k citext NOT NULL, v int); INSERT INTO t VALUES ('a', 1), ('A', 100);
CREATE UNIQUE INDEX i ON t (k text_ops); ALTER TABLE t REPLICA IDENTITY USING INDEX i;
CREATE FUNCTION waits(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN 1; END';
CREATE INDEX ON t (waits(v));
SQL
my $is_shell = 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied';
my $holder = $g->node('b')->background_psql('postgres');

$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
$g->eventually('b', $is_shell) or die;
$holder->query_safe('SELECT pg_advisory_lock(1)');
$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{b}')});
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
$g->sql('a', 'UPDATE t SET v = v + 1 WHERE v < 100') foreach 1, 2;
$holder->quit;
$g->eventually('a', $is_shell) or die;
is($g->sql('b', 'TABLE t ORDER BY v'), "a|3\nA|100", 'the new replica has both rows');

$g->ddl(q{CREATE TABLE u (LIKE t); INSERT INTO u VALUES ('a', 1), ('A', 100); INSERT INTO u SELECT i, i FROM generate_series(101, 999) i;
	CREATE UNIQUE INDEX j ON u (k text_ops); ALTER TABLE u REPLICA IDENTITY USING INDEX j; CREATE INDEX ON u (waits(v))});
$holder = $g->add_cluster('c')->background_psql('postgres');
$holder->query_safe('SELECT pg_advisory_lock(1)');
$g->sql('c', sprintf(q{SELECT replp2p.join_group('c', '%s', '%s')}, $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->eventually('c', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
$g->ddl('UPDATE u SET v = v + 1 WHERE v < 100');
$g->node('c')->restart;
$g->ready('c');
is($g->sql('c', 'TABLE u ORDER BY v LIMIT 2'), "a|2\nA|100", 'so has the new node');

$g->ddl_at_once(a => 'DELETE FROM u WHERE v = 2', b => 'UPDATE u SET v = 3 WHERE v = 2');
$g->sql('b', q{SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts});
is($g->sql('b', 'TABLE u ORDER BY v LIMIT 1'), 'A|100', 'revert_conflict() deletes only its own row');
done_testing();
