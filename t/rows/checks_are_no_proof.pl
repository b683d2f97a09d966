# A row of another node can violate a valid CHECK. So that CHECK proves neither NOT NULL nor a partition bound.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF p DEFAULT;
CREATE TABLE t (LIKE p INCLUDING ALL); CREATE TABLE whole (LIKE p INCLUDING ALL);
CREATE FUNCTION okay(whole) RETURNS bool IMMUTABLE RETURN $1.n IS NOT NULL
SQL

$g->ddl_at_once(b => 'INSERT INTO t VALUES (1); INSERT INTO rest VALUES (5); INSERT INTO whole VALUES (1)',
	a => 'ALTER TABLE whole ADD CHECK (okay(whole))',
	a => 'ALTER TABLE t ADD CHECK (n IS NOT NULL), ADD CHECK (id = 2); ALTER TABLE rest ADD CHECK (id <> 5)');

my @commands = (
	'ALTER TABLE t ALTER n SET NOT NULL',
	'ALTER TABLE p ATTACH PARTITION t FOR VALUES IN (2)',
	'CREATE TABLE five PARTITION OF p FOR VALUES IN (5)');
like(eval { $g->sql('a', "BEGIN; $_; ROLLBACK") } // $@, qr/contains null values|violated by some row/, "refused: $_")
  foreach @commands, 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (n)', 'ALTER TABLE whole ALTER n SET NOT NULL',
  'ALTER TABLE t SET UNLOGGED; ALTER TABLE t ALTER n SET NOT NULL';

$g->sql('a', 'UPDATE t SET id = 2, n = 1; DELETE FROM rest');
$g->ddl($_) foreach @commands;
$g->same('p', 'all nodes accept the commands after a correction');
done_testing();
