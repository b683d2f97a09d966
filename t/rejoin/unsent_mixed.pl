# rejoin() publishes unsent writes with partitions, TOAST, generated columns and COPY, beside one that conflicts.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE TABLE p (id int PRIMARY KEY, x int, v text, g int GENERATED ALWAYS AS (id*2) STORED) PARTITION BY RANGE(id);
ALTER TABLE p DROP x;
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (500);
CREATE TABLE p2 PARTITION OF p DEFAULT;
CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON UPDATE CASCADE ON DELETE SET NULL DEFERRABLE) PARTITION BY RANGE(id);
CREATE TABLE c1 PARTITION OF c DEFAULT;
CREATE TABLE l (p int REFERENCES p, v text);
INSERT INTO p SELECT generate_series(1,1000);
INSERT INTO c SELECT id,id FROM p;
CREATE VIEW big AS SELECT string_agg(md5(i::text),'') v FROM generate_series(1,1000) i;
SQL
$g->sync;
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->lose_slot('a', <<'SQL');
UPDATE p SET v='a' WHERE id=1;
UPDATE p SET v=(TABLE big) WHERE id=2;
UPDATE p SET id=2000 WHERE id=3;
DELETE FROM p WHERE id=4;
INSERT INTO l SELECT 2000, v FROM big;
COPY l(p) FROM PROGRAM 'seq 10 19';
BEGIN;
SAVEPOINT s;
INSERT INTO l VALUES (5);
ROLLBACK TO s;
INSERT INTO p VALUES (6) ON CONFLICT (id) DO UPDATE SET v='u';
COMMIT;
VACUUM FREEZE l;
SQL
$g->sql('b', q{UPDATE p SET v='b' WHERE id=1; INSERT INTO l SELECT 7,v FROM big});
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->ready('a');
$g->sync;
is($g->sql('b', q{SELECT count(*), sum(length(v)), max(g), (SELECT count(*)||' '||sum(length(v)) FROM l) FROM p}), '999|32002|4000|12 64000', 'the rows in the group')
  or diag $g->sql('a', q{SELECT relation, left(lost_row::text, 60), message FROM replp2p.conflicts LIMIT 8; SELECT * FROM replp2p.health() WHERE status <> 'OK'});
is($g->sql('a', 'SELECT * FROM replp2p.verify(); SELECT * FROM replp2p.fk_violations()'), '', 'equal, and no orphan');
done_testing();
