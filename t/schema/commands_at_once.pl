# Other nodes run commands in commit order. So no session can rename what the command of an open transaction has used.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve; CREATE SCHEMA m; GRANT USAGE ON SCHEMA m TO eve; CREATE TYPE m.state AS ENUM ('denied', 'approved'); CREATE TYPE m.pair AS (x int, y int); CREATE TYPE m.other AS ENUM ('x');
CREATE DOMAIN states AS m.state[]; CREATE VIEW m.v AS SELECT 1 AS i;
CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE m.u (id int PRIMARY KEY, s m.state);
CREATE FUNCTION f(m.other) RETURNS int RETURN 1; CREATE FUNCTION plain(int) RETURNS int RETURN 1;
SQL
my $admin = $g->sql('a', 'SELECT current_user');
my ($one, $two) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1, 2;
my $relabel = q{ALTER TYPE m.state RENAME VALUE 'denied' TO 'refused'};
my $rename = 'ALTER TYPE m.other RENAME TO another';

sub beside
{
	my ($open, $command) = @_;

	$one->query_safe("BEGIN; $open");
	my $output = $g->sql_as($admin, 'a', "BEGIN; SET LOCAL lock_timeout = '100ms'; $command; ROLLBACK");
	$one->query_safe('ROLLBACK');
	return $output;
}

like(beside(@$_), qr/lock timeout/, "$_->[1] waits for $_->[0]")
  foreach [ 'CREATE TABLE n (s m.state)', $relabel ], [ q{ALTER TABLE t ADD s states DEFAULT '{denied}'}, $relabel ],
  [ q{CREATE TABLE n AS SELECT 'denied'::m.state AS s}, $relabel ], [ q{CREATE VIEW n AS SELECT id FROM m.u WHERE s = 'denied'}, $relabel ],
  [ 'CREATE TABLE n (p m.pair[])', 'ALTER TYPE m.pair DROP ATTRIBUTE x' ], [ 'CREATE TABLE n (r m.v)', 'ALTER VIEW m.v RENAME TO w' ],
  [ 'ALTER FUNCTION f(m.other) SECURITY DEFINER', $rename ], [ 'DROP FUNCTION f(m.other)', $rename ],
  [ 'REVOKE ALL ON FUNCTION f(m.other) FROM PUBLIC', $rename ], [ q{ALTER TYPE m.other ADD VALUE 'y'}, $rename ],
  [ 'CREATE VIEW n AS SELECT plain(1)', 'ALTER FUNCTION plain RENAME TO simple' ], [ 'CREATE INDEX ON m.u (s)', 'ALTER SCHEMA m RENAME TO x' ],
  [ 'GRANT INSERT ON ALL TABLES IN SCHEMA m TO eve', 'ALTER SCHEMA m RENAME TO x' ],
  [ 'GRANT SELECT (id) ON t TO PUBLIC', 'ALTER TABLE t RENAME TO n' ], [ $relabel, 'CREATE TABLE n (s m.state)' ];
unlike(beside(@$_), qr/ERROR/, "$_->[1] does not wait for $_->[0]")
  foreach [ 'CREATE TABLE n (s m.state)', $rename ], [ 'CREATE TABLE n (s m.state)', 'CREATE TABLE o (s m.state)' ],
  [ 'ALTER TABLE t RENAME TO n', 'ALTER TABLE m.u RENAME TO o' ];

# Let a command wait for a transaction, which then commits. Returns the errors of the command.
sub after
{
	my ($first, $command) = @_;

	$one->query_safe("BEGIN; $first");
	$two->{stderr} = '';
	$two->query_until(qr/go/, "\\echo go\n$command;\n");
	$g->eventually('a', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND backend_type = 'client backend'}) or die;
	$one->query_safe('COMMIT');
	$two->query('SELECT');
	return $two->{stderr};
}

like(after($relabel, q{CREATE VIEW n AS SELECT id FROM m.u WHERE s = 'denied'}), qr/another session has changed the schema/,
	'a command fails if its label is renamed while it runs');
unlike(after('ALTER TABLE t RENAME TO old; CREATE TABLE t (id int PRIMARY KEY)', 'ALTER TABLE t ADD v int'), qr/ERROR/,
	'a command that has waited for a table goes on with the new one');
unlike(after('ALTER TYPE m.pair ADD ATTRIBUTE z int', 'ALTER TYPE m.pair ADD ATTRIBUTE w int'), qr/ERROR/, 'and so does one that has waited for a composite type');

$g->ddl('CREATE TABLE m.twin (id int PRIMARY KEY); CREATE TABLE twin (id int PRIMARY KEY)');
after('ALTER TABLE m.twin RENAME TO gone', 'SET search_path = m, public; GRANT SELECT (id) ON twin TO eve; RESET search_path');
$g->sync;
my $granted = q{SELECT attrelid::regclass FROM pg_attribute WHERE attacl::text ~ 'eve='};
is($g->sql('b', $granted), $g->sql('a', $granted), 'a GRANT that has waited for a rename reaches the same table everywhere');

$one->query_safe('BEGIN; ALTER TABLE m.u ADD n int; GRANT SELECT ON ALL TABLES IN SCHEMA m TO PUBLIC; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO eve');
is($g->sql('a', q{SELECT count(*) FROM pg_locks WHERE classid = 'pg_type'::regclass}), 0, 'a command does not lock the types that it does not name');
$one->query_safe('REVOKE ALL ON FUNCTION plain FROM PUBLIC');
$g->sql('a', 'CREATE VIEW m.secret AS SELECT 1; CREATE FUNCTION plain(text) RETURNS int RETURN 2');
$one->query_safe('COMMIT');
$g->sync;
is($g->sql('b', q{SELECT has_table_privilege('eve', 'm.secret', 'SELECT'), has_table_privilege('eve', 'm.v', 'SELECT')}), 'f|t',
	'GRANT gives away no table that is created before its commit');
is($g->sql('b', q{SELECT has_function_privilege('public', 'plain(int)', 'EXECUTE')}), 'f', 'REVOKE finds its function beside a new one of that name');
$g->ddl('CREATE ROLE x; CREATE ROLE y; GRANT SELECT ON t TO x WITH GRANT OPTION; GRANT SELECT (id) ON t TO y WITH GRANT OPTION; GRANT x, y TO eve');
like($g->sql_as($admin, 'a', 'SET ROLE eve; GRANT SELECT (id) ON t TO PUBLIC'), qr/several possible grantors/, 'nodes cannot choose different grantors');
$g->ddl('CREATE ROLE heir; GRANT SELECT ON twin TO eve WITH GRANT OPTION; SET ROLE eve; GRANT SELECT ON twin TO heir WITH GRANT OPTION;
	RESET ROLE; GRANT INSERT ON twin TO heir WITH GRANT OPTION; SET ROLE heir; GRANT SELECT, INSERT ON twin TO x, y WITH GRANT OPTION');
unlike($g->sql_as($admin, 'a', 'SET ROLE eve; REVOKE SELECT ON twin FROM heir CASCADE'), qr/ERROR/, 'a grantee cannot prevent a REVOKE that way');
$g->ddl('GRANT CREATE ON DATABASE postgres TO eve');
unlike($g->sql_as($admin, 'a', 'SET ROLE eve; CREATE SCHEMA p GRANT USAGE ON SCHEMA p TO x GRANT SELECT ON ALL TABLES IN SCHEMA p TO x;
	CREATE SCHEMA AUTHORIZATION eve GRANT USAGE ON SCHEMA eve TO x'), qr/ERROR/,
	'CREATE SCHEMA can grant its own schema');
$g->ddl('SET ROLE eve; CREATE SCHEMA e CREATE VIEW v AS SELECT 1 GRANT SELECT ON v TO x; SET ROLE x; GRANT SELECT (id) ON t TO PUBLIC');

$g->ddl('CREATE ROLE z; GRANT CREATE ON SCHEMA e TO z; GRANT SELECT ON e.v TO z');
$one->query_safe('BEGIN; SET LOCAL ROLE eve; REVOKE SELECT ON ALL TABLES IN SCHEMA e FROM z');
$g->sql('a', 'SET ROLE z; CREATE VIEW e.new AS SELECT 1');
$one->query_safe('COMMIT');
$g->sync;
is($g->sql('b', q{SELECT has_table_privilege('z', 'e.v', 'SELECT')}), 'f', "another role's new view does not make a REVOKE fail");

$g->ddl('CREATE FUNCTION p.f(m.other) RETURNS int RETURN 1; REVOKE ALL ON FUNCTION p.f FROM PUBLIC;
	GRANT EXECUTE ON FUNCTION p.f TO x WITH GRANT OPTION; GRANT USAGE ON SCHEMA m TO x; SET ROLE x; GRANT EXECUTE ON FUNCTION p.f TO z');
$one->query_safe('BEGIN; SET LOCAL ROLE x; REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA p FROM z');
$g->sql('a', $rename);
$one->query_safe('COMMIT');
$g->sync;
is($g->sql('b', q{SELECT has_function_privilege('z', 'p.f(m.another)', 'EXECUTE')}), 'f', 'REVOKE finds a function whose argument type was renamed');

# each update of the catalog row takes a command id
my $version = q{SELECT cmin::text::int FROM pg_class WHERE oid = 'e.v'::regclass};
$g->ddl('GRANT SELECT ON ' . join(', ', ('e.v') x 500) . ' TO y');
cmp_ok($g->sql('b', $version), '<', 100, 'a name that is repeated costs other nodes one update');
$_->quit foreach $one, $two;
is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');
done_testing();
