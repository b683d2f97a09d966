# setval() is never lost in silence because another node renames the sequence. An object survives one DROP and CREATE that two nodes run at once.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl('CREATE ROLE app; CREATE SCHEMA attic; ALTER DEFAULT PRIVILEGES GRANT UPDATE ON SEQUENCES TO app');

# Run a command on b, while a sets the sequence of table t.
sub race
{
	$g->ddl('DROP TABLE IF EXISTS t, attic.t; DROP SEQUENCE IF EXISTS t_id_seq; CREATE TABLE t (id serial PRIMARY KEY)');
	$g->ddl_at_once(b => $_[1], a => "SET ROLE $_[0]; SELECT setval('t_id_seq', 5000)");
}

my $raised = 'SELECT count(*) FROM pg_sequences WHERE last_value >= 5000';
my $listed = q{SELECT count(*) FROM replp2p.schema_changes WHERE state = 'failed'};
for my $case (
	[ app => 'ALTER SEQUENCE t_id_seq RENAME TO renamed' ],
	[ app => 'ALTER TABLE t SET SCHEMA attic' ],
	[ NONE => 'ALTER SEQUENCE t_id_seq RENAME TO renamed; CREATE SEQUENCE t_id_seq' ],
	[ app => 'ALTER TABLE t SET SCHEMA attic; CREATE TABLE t (id serial PRIMARY KEY)' ])
{
	race(@$case);
	is($g->sql('b', $listed), 1, "setval() is listed as failed after: $case->[1]") or next;
	ok($g->eventually('b', q{SELECT error_hint ~ 'setval' FROM replp2p.schema_states WHERE state = 'failed' AND attempts > 1}, 't'), 'the retry fails, too, with a hint');
	is($g->sql('b', $raised), 0, 'no other sequence is raised');
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = $$failed$$');
}

race(app => 'DROP TABLE t');
is($g->sql('b', $listed), 0, 'a concurrent DROP overrules setval()');
race(app => q{ALTER TABLE t RENAME TO u; ALTER SEQUENCE t_id_seq CACHE 2; SELECT setval('t_id_seq', 3000)});
is($g->sql('b', "SELECT ($listed), nextval('t_id_seq') > 5000"), '0|t', 'commands that keep the name do not');

for my $migration ('CREATE TABLE m (id serial PRIMARY KEY)', 'DROP TABLE m; CREATE TABLE m (id serial PRIMARY KEY)')
{
	$g->ddl_at_once(b => $migration, a => "$migration; SELECT setval('m_id_seq', 5000)");
	is($g->sql('b', "SELECT ($listed), nextval('m_id_seq') > 5000"), '0|t', "nor does a migration that both nodes run: $migration");
}
is(join(' ', $g->sql_all('SELECT relation FROM replp2p.doubted_tables')), 'm m', 'rows of the new table may be missing, which both nodes record');

$g->ddl('CREATE VIEW v AS SELECT 1; GRANT SELECT ON v TO app WITH GRANT OPTION');
$g->ddl_at_once(b => 'SET ROLE app; GRANT SELECT ON v TO PUBLIC', map { $_ => 'DROP VIEW v; CREATE VIEW v AS SELECT 2' } 'a', 'b');
is(join(' ', $g->sql_all(q{SELECT to_regclass('v')})), 'v v', q{a new view stays, despite a bystander's GRANT});

my $renewal = 'DROP POLICY p ON m; CREATE POLICY p ON m AS RESTRICTIVE USING (false)';
my $policies = q{SELECT count(*) FROM pg_policies WHERE tablename = 'm'};
$g->ddl('CREATE POLICY p ON m USING (true)');
$g->ddl_at_once(a => $renewal, b => $renewal);
is(join(' ', $g->sql_all($policies)), '1 1', 'such a migration does not drop a new policy either');
$g->ddl_at_once(a => "$renewal; DROP POLICY p ON m", b => join('', map { "CREATE VIEW other$_ AS SELECT 1;" } 1 .. 4) . $renewal);
is(join(' ', $g->sql_all($policies)), '0 0', 'but a second DROP does');
done_testing();
