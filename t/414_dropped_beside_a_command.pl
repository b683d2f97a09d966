# An owner cannot make a node discard a REVOKE or DROP by dropping a table of her own at the same time.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve; CREATE SCHEMA e AUTHORIZATION eve;
CREATE TABLE secret (id int PRIMARY KEY); GRANT ALL ON secret TO eve;
CREATE VIEW shown AS TABLE secret;
SQL

# She replaces her table on b, while a superuser runs a command on a. Return the result of a query on both nodes.
sub outcome
{
	my ($table, $command, $query) = @_;
	my ($name) = split / /, $table;

	$g->ddl("CREATE TABLE $table; ALTER TABLE $name OWNER TO eve; CREATE VIEW ${name}_view AS SELECT id FROM $name");
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('b', "BEGIN; DROP TABLE $name CASCADE; CREATE TABLE $name (id int PRIMARY KEY); COMMIT");
	$g->sql('a', $command);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	return join ' ', $g->sql_all($query);
}

my $failed = q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'};

is(outcome('one (id serial)', 'REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM eve', q{SELECT has_table_privilege('eve', 'secret', 'SELECT')}),
	'f f', 'a REVOKE for a schema takes effect');
is(outcome('two (id int, x shown)', 'DROP VIEW shown CASCADE', q{SELECT to_regclass('shown') IS NULL}), 't t',
	'so does a DROP that cascades to a column of her table');
is(outcome('three (id serial)', 'REVOKE ALL ON three, three_id_seq, three_view FROM eve', $failed), '0 0',
	'a REVOKE whose objects are all gone does not fail');
is(outcome('four (id int)', 'GRANT SELECT ON four, secret TO eve', q{SELECT has_table_privilege('eve', 'four', 'SELECT')}), 'f f',
	'a GRANT does not reach the new table');

$g->ddl('CREATE TABLE gone (id serial)');
$g->ddl_at_once(a => 'REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM eve; GRANT SELECT ON ALL TABLES IN SCHEMA public TO eve', b => 'DROP TABLE gone');
is(join(' ', $g->sql_all(q{SELECT has_table_privilege('eve', 'secret', 'SELECT')})), 't t', 'a GRANT for a schema follows its REVOKE');
is(outcome('fresh (id int)', 'GRANT UPDATE ON ALL TABLES IN SCHEMA public TO eve', q{SELECT has_table_privilege('eve', 'fresh', 'UPDATE')}), 'f f',
	'but does not reach a new table');

$g->ddl('CREATE TABLE twice (id int)');
$g->ddl_at_once(map { $_ => 'REVOKE DELETE ON twice, secret FROM eve; DROP TABLE twice' } qw(a b));
is(join(' ', $g->sql_all($failed)), '0 0', 'a REVOKE that both nodes have run does not fail');

like(outcome('five (id int)', 'REVOKE INSERT ON five, secret FROM eve', "SELECT has_table_privilege('eve', 'secret', 'INSERT'), ($failed)"),
	qr/^f\|0 (f\|0|t\|1)$/, 'a REVOKE that names further tables takes effect, or is listed as failed');
done_testing();
