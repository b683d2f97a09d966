# A command for several objects takes effect although one of its tables is dropped on another node at the same time.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve; CREATE SCHEMA e AUTHORIZATION eve;
CREATE TABLE secret (id int PRIMARY KEY); GRANT ALL ON secret TO eve;
CREATE VIEW shown AS TABLE secret;
SQL
$g->ddl('CREATE ROLE ann');

# She replaces her table on b, while a superuser runs a command on a. Return the result of a query on both nodes.
sub outcome
{
	my ($table, $command, $query) = @_;
	my ($name) = split / /, $table;

	$g->ddl("CREATE TABLE $table; ALTER TABLE $name OWNER TO eve");
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('b', "BEGIN; DROP TABLE $name; CREATE TABLE $name (id int PRIMARY KEY); COMMIT");
	$g->sql('a', $command);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	return join ' ', $g->sql_all($query);
}

sub may { 'SELECT ' . join ', ', map { "has_table_privilege($_)" } @_ }

is(outcome('one (id int)', 'REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM eve', may(q{'eve', 'secret', 'SELECT'})), 'f f',
	'a REVOKE for a schema');
is(outcome('e.secret (id int)', 'REVOKE INSERT ON secret, e.secret FROM eve', may(q{'eve', 'secret', 'INSERT'}, q{'eve', 'secret', 'UPDATE'})),
	'f|t f|t', 'a REVOKE for two tables with the same name');
is(outcome('two (id int)', 'GRANT SELECT ON two, secret TO ann', may(q{'ann', 'secret', 'SELECT'}, q{'ann', 'two', 'SELECT'})), 't|f t|f',
	'a GRANT for two tables does not reach the new one');
is(outcome('three (id int)', 'GRANT INSERT ON ALL TABLES IN SCHEMA public TO ann', may(q{'ann', 'secret', 'INSERT'}, q{'ann', 'three', 'INSERT'})),
	't|f t|f', 'nor does one for a schema');
is(outcome('four (id int, x shown)', 'DROP VIEW shown CASCADE', q{SELECT to_regclass('shown') IS NULL}), 't t',
	'a DROP that cascades to a column of her table');
is($g->sql($_, q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'}), 0, "no command has failed on $_") for qw(a b);
done_testing();
