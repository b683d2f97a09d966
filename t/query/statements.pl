# Each constant SQL statement of the library is valid. So a typo or a renamed column fails here, also
# if no other test runs the statement.
#
# The test takes the strings from the built library, where macros are expanded, and prepares those that
# begin like a statement. It only counts those with a placeholder of printf. It also checks the SQL
# functions of the install script, whose bodies CREATE EXTENSION does not parse.
use strict;
use warnings;
use List::Util qw(uniq);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $node = Replp2p->cluster('a', no_extension => 1);
$node->safe_psql('postgres', <<'SQL');
CREATE ROLE installer SUPERUSER;
SET ROLE installer;
CREATE EXTENSION replp2p;
RESET ROLE;

-- one statement calls pg_repack, which may not be installed
CREATE SCHEMA repack;
CREATE FUNCTION repack.repack_drop(oid, integer) RETURNS void LANGUAGE sql AS '';

CREATE FUNCTION error_of(command text) RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	EXECUTE command;
	DEALLOCATE ALL;
	RETURN NULL;
EXCEPTION WHEN OTHERS THEN
	RETURN SQLERRM;
END
$$;
SQL

# Return the strings of the library that begin like a statement. The last bytes of another constant can
# precede a string, and look like text.
sub statements
{
	my ($beginning) = @_;
	my $folder = $node->safe_psql('postgres', q{SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'});
	my ($library) = grep { -f } map { "$folder/replp2p.$_" } qw(so dylib);

	return uniq map { /^.{0,7}?(?<![ (])($beginning\S.*)/s }
	  slurp_file($library) =~ /([\t\n -~]{8,})\0/g;
}

# Return whether a statement has a placeholder of printf. One in quotes is for format() of SQL.
sub has_placeholder { return $_[0] =~ s/'[^']*'//gr =~ /%\w/ }

# The first partner of a group gets these tables.
$node->safe_psql('postgres', join ';', 'CREATE SCHEMA replp2p_feeds', statements(qr/CREATE TABLE replp2p_feeds\./));

my @all = statements(qr/(?:SELECT|INSERT|UPDATE|DELETE|WITH|TABLE) /);
my @constant = grep { !has_placeholder($_) } @all;
Replp2p::figure(sprintf('%d statements are prepared; %d have placeholders', scalar @constant, @all - @constant));
cmp_ok(scalar @constant, '>', 400, 'the statements of the library are found');

# The library passes the types of parameters. The server misses one only after it has checked all the rest.
my $list = join ', ', map { "\$statement\$$_\$statement\$" } @constant;
is($node->safe_psql('postgres', <<"SQL"), '', 'the server can prepare each constant statement');
SELECT error || ': ' || statement FROM unnest(ARRAY[$list]) statement, error_of('PREPARE p AS ' || statement) error
WHERE error NOT LIKE 'could not determine data type of parameter %'
SQL

is($node->safe_psql('postgres', <<'SQL'), '', 'the body of each SQL function is valid');
SELECT error || ': ' || proname FROM pg_proc p, error_of(format('SELECT fmgr_sql_validator(%s)', p.oid)) error
WHERE pronamespace = 'replp2p'::regnamespace AND prolang = (SELECT oid FROM pg_language WHERE lanname = 'sql')
	AND error IS NOT NULL
SQL

$node->safe_psql('postgres', 'ALTER ROLE installer NOSUPERUSER');
is($node->safe_psql('postgres', <<'SQL'), 't', 'the queries belong to a superuser, whatever becomes of the installer');
SELECT bool_and(rolsuper) FROM pg_proc JOIN pg_roles r ON r.oid = proowner
WHERE pronamespace = 'replp2p'::regnamespace AND proname ^@ '_'
SQL

$node->stop;
done_testing();
