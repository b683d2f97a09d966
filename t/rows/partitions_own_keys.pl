# A row that is outside of its partition replaces no row of another one, and the nodes do not differ in silence.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE p (id int NOT NULL, tenant text NOT NULL) PARTITION BY LIST (tenant);
CREATE TABLE big PARTITION OF p (PRIMARY KEY (id)) FOR VALUES IN ('alice', 'bob');
CREATE TABLE rest PARTITION OF p (PRIMARY KEY (id)) DEFAULT;
INSERT INTO p VALUES (1, 'alice'), (2, 'carol');
CREATE TABLE q (id int, tenant text, mail text, PRIMARY KEY (id, tenant)) PARTITION BY LIST (tenant);
CREATE TABLE q_big PARTITION OF q (UNIQUE (mail)) FOR VALUES IN ('alice');
CREATE TABLE q_rest PARTITION OF q DEFAULT;
INSERT INTO q VALUES (1, 'alice', 'a@x');
CREATE TABLE bag (id int, tenant text) PARTITION BY LIST (tenant);
CREATE TABLE bag_rest PARTITION OF bag DEFAULT;
SQL

sub reattach
{
	return "BEGIN; ALTER TABLE $_[0] DETACH PARTITION $_[1]; ALTER TABLE $_[0] ATTACH PARTITION $_[1] FOR VALUES IN ($_[2]); COMMIT";
}

foreach (
	[ 'a wider partition', 'p', q{1, 'eve'}, reattach('p', 'big', q{'alice', 'bob', 'eve'}) ],
	[ 'the default partition', 'p', q{2, 'bob'}, reattach('p', 'big', q{'alice', 'eve'}) ],
	[ 'a partition with a second key', 'q', q{2, 'eve', 'a@x'}, reattach('q', 'q_big', q{'alice', 'eve'}) ],
	[ 'a partition where its delete would miss it', 'p', q{3, 'dave'},
		q{CREATE TABLE new PARTITION OF p (PRIMARY KEY (id)) FOR VALUES IN ('dave')} ])
{
	my ($what, $parent, $row, $command) = @$_;
	my $rows = "TABLE $parent ORDER BY id";
	my $before = $g->sql('a', $rows);
	my ($tenant) = $row =~ /('\w+')/;

	$g->write_at_once(b => "INSERT INTO $parent VALUES ($row); DELETE FROM $parent WHERE tenant = $tenant", a => $command);
	ok($g->eventually('a', q{SELECT true FROM replp2p.failed_changes, replp2p.skip_failed(id) WHERE error_message ~ 'cannot move'}),
		"no late row moves into $what") or die;
	my $token = $g->sql('b', 'SELECT replp2p.current_token()');
	$g->wait_until(sub {
		$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes'); # the delete, if it can tell its partition
		return eval { $g->sql('a', "SELECT replp2p.wait_for_token('$token', '100 ms')"); 1 };
	});
	$g->sync;
	is($g->sql($_, $rows), $before, "the old rows stay on $_") foreach qw(a b);
}

$g->ddl_at_once(a => 'CREATE TABLE bag_unknown PARTITION OF bag FOR VALUES IN (NULL)',
	b => 'INSERT INTO bag VALUES (1), (2); DELETE FROM bag WHERE id = 1');
is($g->sql($_, 'SELECT id FROM bag'), 2, "$_ lets a delete follow a row that has moved by a NULL") foreach qw(a b);

$g->ddl(<<'SQL');
CREATE TABLE top (id int, day int, region int) PARTITION BY LIST (region);
CREATE TABLE mid PARTITION OF top (PRIMARY KEY (id, day)) FOR VALUES IN (1) PARTITION BY LIST (day);
CREATE TABLE mid_rest PARTITION OF mid DEFAULT;
SQL
$g->ddl_at_once(a => 'CREATE TABLE mid_5 PARTITION OF mid FOR VALUES IN (5)', b => 'INSERT INTO top VALUES (1, 5, 1)');
is($g->sql('a', 'SELECT id FROM mid_5'), 1, 'a row moves between partitions that have the key of a common parent');

SKIP:
{
	skip 'newer servers refuse this table', 1 if $g->sql('a', 'SHOW server_version_num') >= 160000;
	$g->ddl(q{CREATE TABLE computes (id int PRIMARY KEY, tenant text NOT NULL GENERATED ALWAYS AS ('fred') STORED);
		ALTER TABLE p ATTACH PARTITION computes FOR VALUES IN ('fred'); INSERT INTO computes VALUES (2)});
	is($g->sql('b', 'SELECT tenant FROM p WHERE id = 2 ORDER BY 1'), "carol\nfred", 'a row does not move by a value that is not computed yet');
}

$g->ddl(q{CREATE TYPE mood AS ENUM ('fine')});
like($g->sql_as($g->sql('a', 'SELECT current_user'), 'a', "CREATE TABLE hashed (k $_) PARTITION BY HASH (k)"), qr/cannot replicate the hash partitions/,
	"a hash of $_ differs between nodes, and is refused") foreach 'mood', 'mood[]', 'regclass';
like(eval { $g->sql('a', 'CREATE TABLE hashed (id int, k mood) PARTITION BY HASH (id, (ARRAY[k]))') } // $@,
	qr/cannot replicate the hash/, 'also in an expression');
$g->ddl_alone('a', 'CREATE TABLE hashed (k mood) PARTITION BY HASH (k)');
$g->ddl(q{CREATE FUNCTION k() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
	CREATE TABLE computed (id int) PARTITION BY HASH ((id + k()));
	CREATE OR REPLACE FUNCTION k() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END'});
like($g->node('a')->safe_psql('postgres', q{SELECT detail FROM replp2p.preflight() WHERE check_name = 'tables'}), qr/hash .*: public.hashed/, 'preflight() names such a table, and calls no function of a key');

$g->ddl('CREATE SCHEMA m; CREATE TABLE m.top (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE m.stage (LIKE m.top INCLUDING ALL);
	CREATE ROLE mallory; GRANT USAGE ON SCHEMA m TO mallory; ALTER TABLE m.top OWNER TO mallory; ALTER TABLE m.stage OWNER TO mallory;
	CREATE TABLE m.other PARTITION OF m.top FOR VALUES IN (1); ALTER TABLE m.other OWNER TO mallory');
$g->write_at_once(b => 'INSERT INTO m.stage VALUES (1)', a => q{SET ROLE mallory; SET search_path = m;
	ALTER TABLE top ATTACH PARTITION m.stage FOR VALUES IN (length(set_config('search_path', 'public', false)))});
ok($g->eventually('a', q{SELECT bool_or(error_message ~ 'partition bound') FROM replp2p.failed_changes}),
	'a table counts as attached although its bound has changed search_path');
done_testing();
