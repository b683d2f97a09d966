# However the code of a table fails, that table is named, and no other one is set aside.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
my $port = $g->node('b')->port;
$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve;
CREATE TABLE acl (name text PRIMARY KEY); GRANT SELECT, INSERT ON acl TO eve;
CREATE FUNCTION is_listed(text) RETURNS boolean LANGUAGE plpgsql AS $$BEGIN RETURN $1 IN (TABLE public.acl); END$$;
SQL

sub as_eve
{
	my $output = $g->sql_as('eve', 'a', $_[0]);
	die $output if $output =~ /ERROR/;
}

sub function
{
	my ($name, $condition, $action) = @_;
	return "CREATE FUNCTION $name(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql
		AS \$\$BEGIN IF current_setting('port') = '$port' AND $condition THEN $action; END IF; RETURN i; END\$\$;";
}

# The constraint of this table runs $action on b, after the last change of the transaction.
sub deferred
{
	my ($name, $action) = @_;
	as_eve(function($name, "public.is_listed('$name')", $action) . "
		CREATE TABLE $name (id int PRIMARY KEY, v int, EXCLUDE ($name(v) WITH =) INITIALLY DEFERRED);
		BEGIN; INSERT INTO $name VALUES (1, 1), (2, 1); DELETE FROM $name WHERE id = 1; INSERT INTO acl VALUES ('$name'); COMMIT");
}

sub goes_on
{
	my ($name, $what) = @_;
	ok($g->eventually('b', "SELECT is_listed('$name')"), $what);
}

deferred('skipped', q{RAISE 'too late'});
ok($g->eventually('b', 'SELECT key, error_message FROM replp2p.failed_changes', '{"id": 2}|too late'), 'a deferred check blames its own row');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
goes_on('skipped', 'which can be skipped');

$g->set('b', 'replp2p.set_aside_after', '1s');
as_eve(function('forges', 'true', 'RAISE disk_full') . q{CREATE TABLE forges (id int PRIMARY KEY, EXCLUDE (forges(id) WITH =));
	INSERT INTO forges VALUES (1); INSERT INTO acl VALUES ('forges')});
goes_on('forges', 'a function cannot pretend a full disk');

as_eve(<<'SQL');
CREATE TABLE one (id int PRIMARY KEY); CREATE TABLE two (id int PRIMARY KEY);
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'no'; END$$;
CREATE TRIGGER refuse AFTER TRUNCATE ON two EXECUTE FUNCTION refuse(); ALTER TABLE two ENABLE REPLICA TRIGGER refuse;
TRUNCATE one, two; INSERT INTO acl VALUES ('truncates');
SQL
goes_on('truncates', 'nor fail in a TRUNCATE of two tables');

$g->set('b', 'replp2p.change_timeout', '500ms');
deferred('sleeps', 'PERFORM pg_sleep(100)');
goes_on('sleeps', 'nor be slow in a deferred check');
deferred('stays', 'LOOP BEGIN PERFORM pg_sleep(100); EXCEPTION WHEN query_canceled THEN END; END LOOP');
goes_on('stays', 'nor end the worker there');
is($g->sql('b', q{SELECT string_agg(relation::text, ' ' ORDER BY relation::text) FROM replp2p.aside_tables}),
	'forges one sleeps stays two', 'only her tables are set aside');
done_testing();
