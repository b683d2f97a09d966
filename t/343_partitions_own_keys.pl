# A late row moves to another partition, and the partitions have keys that their parent lacks.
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

foreach (
	[ 'a wider partition', 'p', 'big', q{'alice', 'bob', 'eve'}, q{1, 'eve'} ],
	[ 'the default partition', 'p', 'big', q{'alice', 'eve'}, q{2, 'bob'} ],
	[ 'a partition with a second key', 'q', 'q_big', q{'alice', 'eve'}, q{2, 'eve', 'a@x'} ])
{
	my ($what, $parent, $partition, $bound, $row) = @$_;
	my $rows = "TABLE $parent ORDER BY id";
	my $before = $g->sql('a', $rows);
	my ($tenant) = $row =~ /('\w+')/;

	$g->write_at_once(b => "INSERT INTO $parent VALUES ($row); DELETE FROM $parent WHERE tenant = $tenant",
		a => "BEGIN; ALTER TABLE $parent DETACH PARTITION $partition;
			ALTER TABLE $parent ATTACH PARTITION $partition FOR VALUES IN ($bound); COMMIT");
	ok($g->eventually('a', q{SELECT true FROM replp2p.failed_changes WHERE error_message ~ 'cannot move' AND operation ~* 'insert'}),
		"no late row moves into $what that has rows") or die;
	my $token = $g->sql('b', 'SELECT replp2p.current_token()');
	$g->wait_until(sub {
		$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		return $g->sql_as('postgres', 'a', "SELECT replp2p.wait_for_token('$token', '100 ms')") !~ /ERROR/;
	});
	$g->sync;
	is($g->sql($_, $rows), $before, "the old rows stay on $_") foreach qw(a b);
}

$g->ddl_at_once(a => 'CREATE TABLE bag_unknown PARTITION OF bag FOR VALUES IN (NULL)',
	b => 'INSERT INTO bag VALUES (1), (2); DELETE FROM bag WHERE id = 1');
is($g->sql($_, 'SELECT id FROM bag'), 2, "$_ lets a delete follow a row that has moved by a NULL") foreach qw(a b);

$g->ddl_at_once(a => q{CREATE TABLE new PARTITION OF p (PRIMARY KEY (id)) FOR VALUES IN ('dave')},
	b => q{INSERT INTO p VALUES (3, 'dave'); DELETE FROM p WHERE id = 3});
is($g->sql('a', q{SELECT count(*) FROM replp2p.doubted_tables WHERE relation = 'new'::regclass}), 1,
	'if a delete cannot follow its row, health() asks for verify()');
done_testing();
