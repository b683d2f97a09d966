# A displaced row comes back like the rows that have stayed in its table. If it cannot, it holds up no other one.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v text)');

# CREATE INDEX also indexes deleted rows, as long as a snapshot may see them.
sub outlive_snapshots
{
	my $xid = $g->sql('a', 'SELECT pg_current_xact_id()');
	$g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_xmin::text::bigint <= $xid") or die 'a snapshot is held';
}

$g->ddl_at_once(a => 'INSERT INTO t VALUES (1, 1)',
	a => q{INSERT INTO t SELECT 2, 2, string_agg(md5(i::text), '') FROM generate_series(1, 200) i},
	b => 'INSERT INTO t VALUES (11, 1), (12, 2)');
outlive_snapshots();
$g->ddl(<<'SQL');
SET client_encoding = LATIN1; ALTER TABLE t ADD paid bool, ADD k text NOT NULL DEFAULT chr(233);
ALTER TABLE t ALTER paid SET DEFAULT true, ALTER k SET DEFAULT 'new';
VACUUM FULL t; CREATE INDEX ON t (v)
SQL
$g->sql('a', 'DELETE FROM t');
foreach my $name (qw(a b))
{
	ok($g->eventually($name, 'SELECT id FROM t', 1), "$name goes on after a row that fits into no index");
	is($g->sql($name, 'SELECT paid, ascii(k) FROM t'), '|233', 'new columns have the values of old rows');
	is($g->sql($name, 'SELECT key FROM replp2p.displaced'), '{"id": 2}', 'the other row is kept');
}
$g->ddl('BEGIN; CREATE INDEX ON t ((100 / (id - 2))); ALTER TABLE t DROP v; ALTER TABLE t RENAME u TO w; COMMIT');
is($g->sql($_, 'SELECT row FROM replp2p.displaced'), '{"w": 2, "id": 2}', "the view on $_ does not show a dropped column") foreach qw(a b);

$g->ddl('CREATE TABLE x (id int PRIMARY KEY, u int UNIQUE)');
$g->ddl_at_once(a => 'INSERT INTO x VALUES (1, 1)', a => 'INSERT INTO x VALUES (0, 2)', b => 'INSERT INTO x VALUES (11, 1), (12, 2)');
outlive_snapshots();
$g->ddl('CREATE UNIQUE INDEX ON x ((100 / id)); DELETE FROM x');
ok($g->eventually($_, 'SELECT id FROM x', 1), "$_ goes on after a row for which a unique expression fails") foreach qw(a b);
done_testing();
