# Existing and concurrent rows get the same value in a new column on all nodes, whatever else the command does.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE DOMAIN positive int CHECK (VALUE > 0); CREATE TABLE t (id int PRIMARY KEY, n int);
CREATE TABLE filled (id int PRIMARY KEY); INSERT INTO filled VALUES (1), (2);
CREATE TABLE keyless AS TABLE filled; CREATE TABLE empty (id int PRIMARY KEY); CREATE TABLE unfit (id int PRIMARY KEY);
SQL

$g->ddl('ALTER TABLE filled ADD r float8 DEFAULT random(), ALTER r SET DEFAULT 0');
$g->same('filled');
like($g->sql_as($g->sql('a', 'SELECT user'), 'a', 'ALTER TABLE keyless ADD r float8 DEFAULT random(), ALTER r SET DEFAULT 0'),
	qr/ERROR.*volatile default/, 'without a key, a replaced default is refused');

$g->ddl_at_once(b => 'INSERT INTO empty VALUES (1)', a => 'ALTER TABLE empty ADD i int, ALTER i SET DEFAULT 5');
is($g->sql($_, 'TABLE empty'), '1|', "the later default does not count on $_") for qw(a b);

$g->ddl('ALTER TABLE unfit ADD d positive DEFAULT 0');
is($g->sql('b', 'SELECT count(d) FROM unfit'), 0, 'the default of an empty table need not fit its domain');

$g->ddl_at_once(b => 'INSERT INTO t VALUES (1, 1)', a => q{ALTER TABLE t ALTER n TYPE bigint, ADD i int NOT NULL DEFAULT 2 + 3, ADD d positive DEFAULT 6, ADD l text[] DEFAULT '{x}';
	ALTER TABLE t ALTER i SET DEFAULT 9});
is($g->sql($_, 'TABLE t'), '1|1|5|6|{x}', "$_ has the row") for qw(a b);
done_testing();
