# A command does not run on another node if one of its names denotes another object there.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve; CREATE SCHEMA e AUTHORIZATION eve; GRANT CREATE ON SCHEMA public TO eve;
CREATE TABLE t (id int PRIMARY KEY, v varchar); CREATE TABLE secret (id int PRIMARY KEY);
CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id);
CREATE FUNCTION f() RETURNS int RETURN 1; CREATE FUNCTION allows(bigint) RETURNS bool RETURN false;
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
SQL
my $path = 'SET search_path = e, public;';
my $unapplied = q{FROM replp2p.schema_changes WHERE state IN ('failed', 'blocked')};

# Test that b refuses the command of an administrator after that of eve, and names an object.
sub refused
{
	my ($command, $of_eve, $object) = @_;

	$g->ddl_at_once(b => "SET ROLE eve; $of_eve", a => "$path $command");
	like($g->sql('b', "SELECT error $unapplied"), qr/would use \Q$object\E here/, $command);
	$g->sql($_, "SELECT replp2p.skip_failed(id) $unapplied") foreach qw(a b);
}

refused('ALTER FUNCTION f OWNER TO postgres; ALTER FUNCTION f SECURITY DEFINER', 'CREATE FUNCTION e.f() RETURNS int RETURN 2', 'function e.f()');
refused('CREATE POLICY few ON t USING (ALLOWS(id))', 'CREATE FUNCTION allows(int) RETURNS bool RETURN true', 'function public.allows(pg_catalog.int4)');
refused('CREATE VIEW low AS SELECT lower(v) FROM t', q{CREATE FUNCTION lower(varchar) RETURNS text RETURN ''}, 'function public.lower(pg_catalog.varchar)');
refused(q{CREATE VIEW alike AS SELECT v LIKE 'x' FROM t},
	'CREATE FUNCTION yes(varchar, varchar) RETURNS bool RETURN true; CREATE OPERATOR ~~ (leftarg = varchar, rightarg = varchar, function = yes)',
	'operator public.~~(pg_catalog.varchar,pg_catalog.varchar)');
refused('GRANT SELECT ON secret TO PUBLIC', 'CREATE VIEW e.secret AS TABLE public.secret', 'relation e.secret');
$g->ddl_at_once(b => 'ALTER FUNCTION lower(varchar) RENAME TO gone', a => 'CREATE VIEW masked AS SELECT lower(v) FROM t');
like($g->sql('b', "SELECT error $unapplied"), qr/would not use function public.lower/, 'a built-in function does not stand in for a missing one');
$g->sql('b', "SELECT replp2p.skip_failed(id) $unapplied");

# Objects that a command does not name may differ.
$g->ddl_at_once(b => 'CREATE TRIGGER fire BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION fire()', a => 'CREATE TABLE fire PARTITION OF p DEFAULT');
is($g->sql('b', "SELECT count(*) $unapplied"), 0, 'a new partition gets a trigger that its origin did not have');
$g->ddl('CREATE FUNCTION slug(text) RETURNS text IMMUTABLE RETURN $1; CREATE TABLE pages (slug varchar(9))');
foreach my $node (qw(a b))
{
	$g->ddl_alone($node, 'CREATE INDEX own ON pages (slug(slug))');
	$g->ddl("ALTER TABLE pages ALTER slug TYPE text; CREATE TABLE pages_$node (LIKE pages INCLUDING ALL, PRIMARY KEY (slug))");
	is($g->sql('b', "SELECT count(*) $unapplied"), 0, "commands rebuild and copy an index that only $node has");
	$g->ddl_alone($node, 'DROP INDEX own');
}
$g->ddl_alone('a', 'DROP VIEW e.secret');
$g->ddl('DROP TABLE secret CASCADE');
is($g->sql('b', q{SELECT count(*) FROM pg_class WHERE relname = 'secret'}), 0, 'DROP cascades to an object of the same name');

# The same can happen on one node, because other nodes follow the order of commits.
my $open = $g->node('a')->background_psql('postgres');
$open->query_safe("BEGIN; $path ALTER TABLE u ADD n int");
$g->sql('a', 'CREATE TABLE e.u (id int PRIMARY KEY)');
$open->query_safe('COMMIT');
$open->quit;
Test::More->builder->is_passing or die 'names are not checked';
ok($g->eventually('b', "SELECT error ~ 'would use relation e.u here' $unapplied"), 'a command does not alter a table that is newer than itself');
$g->ddl_alone('b', 'ALTER TABLE public.u ADD n int');
$g->sync;
is($g->sql('b', q{SELECT attrelid::regclass FROM pg_attribute WHERE attname = 'n'}), 'u', 'with a qualified name, it counts as done');

$g->ddl_alone('b', 'CREATE FUNCTION slug(varchar) RETURNS text IMMUTABLE RETURN $1');
$g->sql('a', 'CREATE TABLE apart (LIKE t, EXCLUDE (slug(v) WITH =))');
ok($g->eventually('b', "SELECT error ~ 'would use function public.slug' $unapplied"), 'a constraint beside LIKE is checked');
done_testing();
