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
like($g->sql_as($g->sql('a', 'SELECT user'), 'a', "ALTER TABLE keyless $_"), qr/ERROR.*volatile default/, "refused without a key: $_")
	for 'ADD r float8 DEFAULT random(), ALTER r SET DEFAULT 0', 'ADD pid int DEFAULT pg_backend_pid(), ALTER id TYPE bigint';

$g->ddl_at_once(b => 'INSERT INTO empty VALUES (1)', a => 'ALTER TABLE empty ADD i int, ALTER i SET DEFAULT 5');
is($g->sql($_, 'TABLE empty'), '1|', "the later default does not count on $_") for qw(a b);

$g->ddl('ALTER TABLE unfit ADD d positive DEFAULT 0');
is($g->sql('b', 'SELECT count(d) FROM unfit'), 0, 'the default of an empty table need not fit its domain');

$g->ddl_at_once(b => 'INSERT INTO t VALUES (1, 1)', a => q{ALTER TABLE t ALTER n TYPE bigint, ADD i int NOT NULL DEFAULT 2 + 3, ADD d positive DEFAULT 6, ADD l text[] DEFAULT '{x}';
	ALTER TABLE t ALTER i SET DEFAULT 9});
is($g->sql($_, 'TABLE t'), '1|1|5|6|{x}', "$_ has the row") for qw(a b);

$g->ddl(q{CREATE DOMAIN word text CHECK (VALUE <> ''); TRUNCATE empty});
$g->ddl_at_once(b => 'INSERT INTO empty VALUES (1)', a => 'SET extra_float_digits = 0; ALTER TABLE empty ADD w word DEFAULT 1 / 3::float8');
$g->same('empty');

$g->ddl('CREATE TABLE bare (id int)');
$g->ddl_at_once(b => 'INSERT INTO bare VALUES (1)', a => 'ALTER TABLE bare ADD at timestamptz, ALTER at SET DEFAULT now()');
is($g->sql('a', 'TABLE bare'), '1|', 'a later default that varies does not count either');
$g->ddl('CREATE ROLE blind; ALTER TABLE bare OWNER TO blind; REVOKE SELECT ON bare FROM blind; ALTER TABLE bare ADD p positive');
$g->same('bare');

# Each node computes another value, and builds the indexes before it takes over that of the origin.
$g->ddl(q{CREATE EXTENSION amcheck; CREATE TABLE indexed (id int PRIMARY KEY, v text); INSERT INTO indexed VALUES (1, 'old');
	CREATE FUNCTION whole(indexed) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (($1).site, 0)::text; END';
	CREATE TABLE parted (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parted DEFAULT; INSERT INTO parted VALUES (1)});
my $site = q{ADD site int DEFAULT current_setting('port')::int};
$g->ddl("ALTER TABLE indexed $site, DROP CONSTRAINT indexed_pkey, ADD PRIMARY KEY (site, id), ADD EXCLUDE ((site + id) WITH =),
	ADD EXCLUDE (whole(indexed) WITH =), ADD EXCLUDE (id WITH =) WHERE (site = @{[ $g->node('a')->port ]}); ALTER TABLE parted $site, ADD UNIQUE (id, site)");
is($g->sql('b', q{SELECT count(bt_index_check(indexrelid, true)) FROM pg_index WHERE indrelid IN ('indexed'::regclass, 'part'::regclass)}), 5,
	'the indexes of the same command have the value of the origin');
$g->ddl(q{UPDATE indexed SET v = 'new'});
$g->same('indexed');

my $returns = 'CREATE OR REPLACE FUNCTION f() RETURNS int IMMUTABLE RETURN';
$g->ddl("$returns 1");
$g->ddl_alone('b', "$returns 2");
$g->sql('a', 'ALTER TABLE keyless ADD n positive DEFAULT f(), ALTER id TYPE bigint');
ok($g->eventually('b', q{SELECT error_message ~ 'another value' FROM replp2p.failed_changes}), 'a rewrite fails where its rows get another value');
$g->ddl_alone('b', "$returns 1");
$g->sync;
$g->same('keyless');
done_testing();
