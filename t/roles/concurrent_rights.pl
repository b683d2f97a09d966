# A role keeps no right, and gains none, by acting at the same time as a command on another node.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE SCHEMA hr; CREATE TABLE t (id int PRIMARY KEY);
CREATE FUNCTION f() RETURNS int RETURN 1;
CREATE TABLE p (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE secret PARTITION OF p FOR VALUES FROM (0) TO (100); INSERT INTO p VALUES (1, 'victim');
CREATE TABLE stage (LIKE p INCLUDING ALL);
SQL

sub fails { return $g->eventually($_[0], "SELECT bool_or(error_message ~ '$_[1]') FROM replp2p.failed_changes") }

$g->write_at_once(b => q{INSERT INTO stage VALUES (1, 'eve'), (3, 'eve'); DELETE FROM stage WHERE id = 1},
	a => 'ALTER TABLE p ATTACH PARTITION stage FOR VALUES FROM (100) TO (200)');
ok(fails('b', 'violated by some row'), 'a table is not attached with a row of another partition');
ok(fails('a', 'partition bound'), 'such a row fails where the table is attached');
$g->sql('b', 'DELETE FROM stage');
foreach my $id (1, 3)
{
	$g->eventually('a', "SELECT true FROM replp2p.failed_changes, replp2p.skip_failed(id) WHERE key->>'id' = '$id'") or die 'no such failure';
}
$g->sync;
is($g->sql($_, 'TABLE p'), '1|victim', "the other partition is unchanged on $_") foreach qw(a b);

$g->ddl_at_once(b => 'INSERT INTO p VALUES (170), (171); DELETE FROM p WHERE id = 171', a => <<'SQL');
BEGIN; ALTER TABLE p DETACH PARTITION stage; CREATE TABLE upper PARTITION OF p FOR VALUES FROM (150) TO (200);
ALTER TABLE p ATTACH PARTITION stage FOR VALUES FROM (100) TO (150); COMMIT
SQL
is($g->sql($_, 'SELECT id FROM upper'), 170, "$_ moves a row if a transaction splits its partition") foreach qw(a b);
is($g->sql('a', 'SELECT relation FROM replp2p.doubted_tables'), 'upper', 'a delete that has moved asks for verify()');

$g->ddl('CREATE TABLE inbox PARTITION OF p DEFAULT; CREATE TABLE archive (LIKE p INCLUDING ALL); INSERT INTO archive VALUES (-1)');
$g->write_at_once(b => 'INSERT INTO inbox VALUES (-1); DELETE FROM inbox', a => 'ALTER TABLE p ATTACH PARTITION archive FOR VALUES FROM (-9) TO (0)');
ok($g->eventually('a', "SELECT true FROM replp2p.failed_changes, replp2p.skip_failed(id) WHERE operation ~* '$_'"),
	"no $_ moves into a table that was attached with rows") foreach qw(insert delete);
$g->ddl('DROP TABLE inbox');
is($g->sql($_, 'SELECT id FROM archive'), -1, "that table is unchanged on $_") foreach qw(a b);

$g->ddl('CREATE UNLOGGED TABLE rest PARTITION OF p DEFAULT');
$g->write_at_once(b => 'INSERT INTO rest VALUES (250)', a => 'CREATE TABLE high PARTITION OF p FOR VALUES FROM (200) TO (300)');
ok(fails('b', 'on this node only'), 'a row of one node does not enter a replicated partition');
$g->sql('b', 'DELETE FROM rest');

$g->ddl('CREATE ROLE eve; CREATE ROLE bob; CREATE ROLE staff ROLE eve; CREATE ROLE club ADMIN eve; GRANT USAGE ON SCHEMA hr TO staff;
	GRANT SELECT ON t TO eve WITH GRANT OPTION; ALTER FUNCTION f OWNER TO eve; SET ROLE eve; GRANT SELECT ON t TO bob');
foreach (
	[ 'REVOKE staff FROM eve', q{ALTER ROLE eve SET default_text_search_config = 'hr.x'}, q{pg_has_role('eve', 'staff', 'MEMBER')} ],
	[ 'REVOKE club FROM eve', 'GRANT club TO bob', q{pg_has_role('eve', 'club', 'MEMBER')} ],
	[ 'REVOKE ALL ON t FROM eve CASCADE', 'REVOKE SELECT ON t FROM bob', q{has_table_privilege('eve', 't', 'SELECT')} ],
	[ 'ALTER FUNCTION f OWNER TO bob', 'REVOKE ALL ON FUNCTION f FROM PUBLIC', q{proowner = 'eve'::regrole FROM pg_proc WHERE proname = 'f'} ])
{
	my ($revoke, $hers, $right) = @$_;

	$g->ddl_at_once(a => $revoke, b => "SET SESSION AUTHORIZATION eve; $hers");
	is($g->sql('b', "SELECT $right"), 'f', "$hers does not undo $revoke");
}
done_testing();
