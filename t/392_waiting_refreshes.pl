# A REFRESH replaces the waiting ones of the same view, however it is written, and no others.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE MATERIALIZED VIEW v AS TABLE t');

$g->ddl(<<'SQL');
BEGIN; INSERT INTO t VALUES (1); REFRESH MATERIALIZED VIEW v; ALTER MATERIALIZED VIEW v RENAME TO former;
CREATE MATERIALIZED VIEW v AS TABLE t WITH NO DATA; REFRESH MATERIALIZED VIEW v; COMMIT
SQL
ok($g->eventually('b', 'SELECT count(*) = 1 FROM former'), 'a view is refreshed although another one has its name now');

$g->ddl(<<'SQL');
BEGIN; CREATE MATERIALIZED VIEW w AS TABLE t WITH NO DATA; CREATE UNIQUE INDEX ON w (id);
REFRESH MATERIALIZED VIEW w; REFRESH MATERIALIZED VIEW CONCURRENTLY w; REFRESH MATERIALIZED VIEW w; COMMIT
SQL
ok($g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'w'}), 'CONCURRENTLY does not become the first one');

my $port = $g->node('b')->port;
$g->ddl("CREATE MATERIALIZED VIEW fails AS SELECT 1 / (current_setting('port')::int - $port) WITH NO DATA");
$g->ddl(join '', 'BEGIN;', (map { "REFRESH /* $_ */ MATERIALIZED VIEW fails;" } 1 .. 20), 'COMMIT');
is($g->sql('b', q{SELECT count(*) FROM replp2p.schema_states WHERE to_build = 'fails'::regclass}), 1, 'comments do not let them pile up');
done_testing();
