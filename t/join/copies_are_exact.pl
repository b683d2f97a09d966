# A copy stores the rows that the donor has, whatever the triggers and CHECK constraints of the table say.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, n int, at timestamptz CHECK (at::date >= '2020-01-01'));
SET TimeZone = 'Asia/Tokyo'; INSERT INTO t SELECT i, 0, '2020-01-01' FROM generate_series(1, 3000) i;
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n + 1; RETURN NEW; END';
CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
CREATE FUNCTION keeps() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER keeps BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION keeps();
ALTER TABLE t ENABLE ALWAYS TRIGGER f, ENABLE REPLICA TRIGGER keeps
SQL
$g->same('t', 'a join');

foreach my $writes ('DELETE FROM t WHERE id = 1', 'UPDATE t SET at = now() WHERE id = 2')
{
	$g->sql('b', 'SELECT replp2p.pause_apply()');
	$g->sql('a', $writes);
	$g->lose_slot('b');
	$g->sql('b', 'SELECT replp2p.rejoin()');
	$g->ready('b');
	$g->same('t', "a node that has missed $writes");
}

$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
$g->eventually('b', q{SELECT pg_relation_size('t') = 0}) or die 'no shell';
$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a, b}')});
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.aside_tables') or die 'no replica';
$g->same('t', 'a new replica');

$g->ddl(<<'SQL');
CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF p DEFAULT;
CREATE TRIGGER f BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE p ENABLE ALWAYS TRIGGER f
SQL
$g->write_at_once(b => 'INSERT INTO p VALUES (1, 0)', a => 'CREATE TABLE one PARTITION OF p FOR VALUES IN (1)');
ok($g->eventually('b', q{SELECT error_message ~ 'could change them' FROM replp2p.failed_changes}), 'no trigger changes a row that moves');
$g->ddl_alone('b', 'ALTER TABLE p ENABLE TRIGGER f');
$g->sync;
$g->same('one', 'the hint lets it move');
done_testing();
