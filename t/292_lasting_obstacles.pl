# A role without tables stops no replication by a lasting object that the origin of a command has not seen.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE marker (id int PRIMARY KEY)');
$g->ddl(<<'SQL');
CREATE ROLE viewer LOGIN; CREATE VIEW v AS SELECT 1 AS x; ALTER VIEW v OWNER TO viewer;
CREATE TABLE retyped (id int PRIMARY KEY, x int); CREATE TABLE dropped (id int PRIMARY KEY, x int);
CREATE ROLE leaver LOGIN CREATEDB; CREATE VIEW w AS SELECT 1; ALTER VIEW w OWNER TO leaver;
CREATE ROLE admin LOGIN IN ROLE leaver; GRANT CREATE ON SCHEMA public TO admin;
SQL
my $n = 0;

sub goes_on
{
	my ($what) = @_;
	my $arrived = 'SELECT count(*) = ' . ++$n . ' FROM marker';

	$g->sql('a', "INSERT INTO marker VALUES ($n)");
	$g->eventually('b', "SELECT ($arrived) OR EXISTS (SELECT FROM replp2p.failed_changes WHERE attempts >= 5)");
	is($g->sql('b', $arrived), 't', $what) or diag $g->sql('b', 'TABLE replp2p.failed_changes; SELECT * FROM replp2p.health()');
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->eventually('b', $arrived) or die;
}

# She has no privilege on the table, and commits when the command of a has.
sub with_rule
{
	my ($table, $command) = @_;
	my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0);

	$session->query("SET SESSION AUTHORIZATION viewer; BEGIN; CREATE RULE $table AS ON INSERT TO v DO ALSO SELECT x FROM $table");
	$g->sql('a', $command);
	eval { $session->query('COMMIT'); $session->quit };
	goes_on("$command beside a rule of her view");
}

$g->sql('b', "SET SESSION AUTHORIZATION leaver;\nCREATE DATABASE hers");
$g->sql('a', 'SET SESSION AUTHORIZATION admin; REASSIGN OWNED BY leaver TO admin');
goes_on('REASSIGN OWNED beside a database of the former owner');
with_rule('retyped', 'ALTER TABLE retyped ALTER x TYPE bigint');
with_rule('dropped', 'DROP TABLE dropped');
$g->ddl('CREATE VIEW hers AS SELECT x FROM retyped; ALTER VIEW hers OWNER TO viewer');
with_rule('hers', 'BEGIN; DROP VIEW hers; ALTER TABLE retyped ALTER x TYPE int; COMMIT');

$g->ddl('CREATE ROLE team; CREATE ROLE lead; GRANT team TO lead WITH ADMIN OPTION; GRANT team TO viewer GRANTED BY lead');
$g->ddl('DROP ROLE team, lead');
is($g->sql('b', q{SELECT rolname FROM pg_roles WHERE rolname ~ '^lead'}), '', 'a grantor is dropped with the role that it has granted');
done_testing();
