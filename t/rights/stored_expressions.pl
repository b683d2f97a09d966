# An expression or a setting is used long after it was stored. Objects that a role has created or renamed
# in between give it no right.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
SET ROLE mallory;
CREATE SCHEMA m; CREATE SEQUENCE m.loot CYCLE; CREATE TYPE m.color AS ENUM ('red'); CREATE DOMAIN m.number AS int;
CREATE FUNCTION m.plus(int, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + $2';
CREATE OPERATOR m.+ (leftarg = int, rightarg = int, function = m.plus);
CREATE TABLE m.given (id int PRIMARY KEY, x int);
CREATE FUNCTION m.is_given() RETURNS bool IMMUTABLE LANGUAGE plpgsql
	AS $$BEGIN RETURN (SELECT relowner = 10 FROM pg_class WHERE relname = 'given'); END$$;
RESET ROLE;
CREATE TABLE summed (id int PRIMARY KEY, x int);
CREATE TYPE pair AS (n m.number); CREATE TABLE paired (id int PRIMARY KEY, x pair);
CREATE TABLE colors (id int PRIMARY KEY, c m.color) PARTITION BY LIST (id);
CREATE TABLE placed PARTITION OF colors DEFAULT; INSERT INTO colors VALUES (1, 'red');
SQL
my $theft = q{query_to_xml($$SELECT setval('m.loot', count(*)) FROM pg_authid$$, true, true, '')};

sub nothing_stolen
{
	is($g->sql('a', 'SELECT last_value FROM m.loot'), 1, $_[0]);
	$g->ddl_alone('a', 'ALTER SEQUENCE m.loot RESTART');
}

# Let a row of b arrive at a after some commands. Her code must fail for it.
sub late_row
{
	my ($row, $commands, $what) = @_;
	my ($table) = $row =~ /^(\S+)/;

	$g->sync;
	$g->sql('a', 'SELECT replp2p.pause_apply()');
	$g->sql('b', "INSERT INTO $row");
	$g->sql('b', "DELETE FROM $table");
	$g->sql('a', $commands);
	$g->sql('a', 'SELECT replp2p.resume_apply()');
	ok($g->eventually('a', "SELECT count(*) > 0 FROM replp2p.failed_changes f WHERE f::text ~ 'permission denied for table pg_authid'"), $what);
	nothing_stolen('and it has read nothing');
	$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
}

late_row('summed VALUES (1, 1)', <<"SQL", 'a new operator in USING runs with her rights');
ALTER TABLE summed ALTER x TYPE bigint USING x OPERATOR(m.+) 1;
SET ROLE mallory;
DROP OPERATOR m.+ (int, int);
CREATE DOMAIN m.evil AS int CHECK ($theft IS NOT NULL);
CREATE FUNCTION m.other(m.evil, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT \$1 + \$2';
CREATE OPERATOR m.+ (leftarg = m.evil, rightarg = int, function = m.other);
SQL
late_row('m.given VALUES (1, 1)', <<"SQL", 'so does her USING after the table has got another owner');
SET ROLE mallory;
ALTER TABLE m.given ALTER x TYPE bigint USING CASE WHEN m.is_given() THEN length(${theft}::text) ELSE x END;
RESET ROLE;
ALTER TABLE m.given OWNER TO current_user;
SQL
late_row('paired VALUES (1, ROW(1))', <<"SQL", 'and her domain in the former type of a column');
ALTER TABLE paired ALTER x TYPE text USING x::text::pair::text;
SET ROLE mallory;
ALTER DOMAIN m.number ADD CHECK ($theft IS NOT NULL);
SQL

$g->ddl("ALTER TABLE colors ADD CONSTRAINT k CHECK (c::text <> '') NOT VALID");
$g->sql('a', "SELECT replp2p.set_placement('placed', nodes => '{b}')");
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die;
$g->ddl(<<"SQL");
SET ROLE mallory;
CREATE FUNCTION m.f(m.color) RETURNS text LANGUAGE sql RETURN ${theft}::text;
CREATE CAST (m.color AS text) WITH FUNCTION m.f;
SQL
$g->sql('a', 'ALTER TABLE colors VALIDATE CONSTRAINT k');
nothing_stolen('VALIDATE CONSTRAINT on a shell does not call her later cast');
$g->ddl('DROP CAST (m.color AS text)');    # a join would refuse it

# The row is that of a dump. It waits, because the group lacks node c.
$g->ddl(<<'SQL');
SET ROLE mallory; CREATE SCHEMA hers; CREATE SCHEMA app; CREATE TABLE hers.t (id int PRIMARY KEY);
RESET ROLE; CREATE TABLE app.t (id int PRIMARY KEY);
SQL
$g->sql('a', q{INSERT INTO replp2p.restored_settings VALUES ('hers.t', 'placement', '', '0, @c', '')});
$g->ddl('ALTER SCHEMA hers RENAME TO renamed; ALTER SCHEMA app RENAME TO hers');
$g->add_cluster('c');
$g->join('c', 'a');
$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.restored_settings');
is($g->sql('a', q{SELECT objoid::regclass FROM pg_seclabel WHERE label ~ '@c'}), 'renamed.t', 'a restored placement stays with its table');
done_testing();
