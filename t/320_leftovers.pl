# One process runs the code of all owners. What one of them leaves open is of no use to the next one.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => q{CREATE EXTENSION dblink; SELECT lo_from_bytea(4711, 'secret')});
my $dsn = $g->node('a')->connstr('postgres');

# On other nodes, each of the two tables runs the statements in its rows as its owner.
$g->sql('b', 'CREATE ROLE eve; CREATE UNLOGGED TABLE results (t name, result text); GRANT INSERT ON results TO eve');
$g->sql('b', <<'SQL');
CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql SET search_path = public AS $$
DECLARE result text;
BEGIN
	BEGIN EXECUTE NEW.statement INTO result; EXCEPTION WHEN others THEN result = SQLERRM; END;
	INSERT INTO results VALUES (TG_TABLE_NAME, result);
	RETURN NULL;
END$$
SQL
$g->sql('b', "CREATE TABLE $_ (statement text PRIMARY KEY); CREATE TRIGGER run AFTER INSERT ON $_ FOR EACH ROW EXECUTE FUNCTION run();
	ALTER TABLE $_ ENABLE REPLICA TRIGGER run") foreach qw(audited hers);
$g->sql('b', 'ALTER TABLE hers OWNER TO eve');

foreach (
	[ 'a large object', 'lo_open(4711, 262144)', 'loread(0, 9)', qr/^0\ninvalid large-object descriptor/ ],
	[ 'a connection of dblink', "dblink_connect('audit', \$d\$$dsn\$d\$)", 'dblink_get_connections() IS NULL', qr/^OK\ntrue/ ],
	[ 'its unnamed connection', "dblink_connect(\$d\$$dsn\$d\$)", q{dblink_exec('CHECKPOINT')}, qr/^OK\nconnection not available/ ])
{
	my ($what, $open, $use, $expected) = @$_;

	$g->sql('b', "BEGIN; INSERT INTO audited VALUES (\$\$SELECT $open\$\$); INSERT INTO hers VALUES (\$\$SELECT $use\$\$); COMMIT");
	$g->sync;
	like($g->sql('a', 'SELECT result FROM results ORDER BY t; DELETE FROM results'), $expected, "$what is closed");
}
done_testing();
