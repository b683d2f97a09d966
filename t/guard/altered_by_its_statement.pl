# A function that changes the table of its own statement reads no memory, and hides no write from other nodes.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN;
CREATE TABLE log (who text, amount int); INSERT INTO log VALUES ('x', 1), ('y', 2); GRANT SELECT, UPDATE, DELETE ON log TO eve;
CREATE TABLE parted (gone int, id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED, v text) PARTITION BY HASH (id);
CREATE TABLE part PARTITION OF parted FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE parted DROP gone;
SQL

# The row violates the bound of its table, so the error would show it.
sub insert_after
{
	my ($type, $value, $change) = @_;

	return $g->sql_as('eve', 'a', <<SQL);
CREATE TEMP TABLE top (k int, j int, v $type) PARTITION BY LIST (k);
CREATE TEMP TABLE middle PARTITION OF top FOR VALUES IN (1) PARTITION BY LIST (j);
CREATE FUNCTION pg_temp.alters() RETURNS int LANGUAGE plpgsql AS 'BEGIN ALTER TABLE top $change; RETURN 1; END';
CREATE FUNCTION pg_temp.folded() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.alters(); END';
INSERT INTO middle SELECT 2, pg_temp.folded(), $value;
SQL
}

like(insert_after('name', 'user', 'ALTER v TYPE int8 USING NULL'), qr/42804/, 'an address is not shown as a number');
like(insert_after('int8', 1, 'ALTER v TYPE text USING NULL'), qr/42804/, 'a number is not used as an address');

$g->ddl($_) for 'INSERT INTO parted (id) VALUES (1), (2)', 'INSERT INTO parted (id) SELECT id + 2 FROM parted ORDER BY random()',
	'INSERT INTO parted (id) SELECT DISTINCT id + 4 FROM parted UNION ALL SELECT 9 LIMIT 5';
is($g->sql('b', 'SELECT sum(twice) FROM parted'), 90, 'dropped and generated columns are no obstacle');

$g->ddl('ALTER TABLE part REPLICA IDENTITY NOTHING');
$g->ddl($_) for q{INSERT INTO parted (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET v = 'new'},
	q{WITH w AS (INSERT INTO parted (id) VALUES (2), (3) ON CONFLICT (id) DO UPDATE SET v = 'new' RETURNING id) TABLE w LIMIT 1};
is($g->sql('b', 'SELECT count(v) FROM parted'), 3, 'an upsert is sent if only the parent of its partition has a replica identity');

my $function = <<'SQL';
CREATE FUNCTION pg_temp.undoes(command text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	BEGIN EXECUTE command; RAISE 'undo'; EXCEPTION WHEN others THEN END;
	RETURN pg_relation_size('public.log') > 0;
END$$;
SQL
like($g->sql_as('eve', 'a', "$function $_ WHERE pg_temp.undoes('GRANT SELECT ON log TO eve')"), qr/ERROR:  0A000/, "without a key, this fails: $_")
	for 'UPDATE log SET amount = 100', 'DELETE FROM log';
unlike($g->sql_as('eve', 'a', "$function UPDATE log SET amount = 3 WHERE pg_temp.undoes('CREATE TEMP TABLE other ()')"), qr/ERROR/,
	'but not after another rollback');
$g->sync;
is($g->sql($_, 'SELECT sum(amount) FROM log'), 6, "$_ has the rows") for qw(a b);

# The executor prunes partitions after it has opened the target, and before the statement runs.
unlike($g->sql_as('eve', 'a', $function . <<'SQL'), qr/ERROR/, 'a rollback while the executor starts');
CREATE TEMP TABLE p (k int) PARTITION BY LIST (k);
CREATE TEMP TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TEMP TABLE p2 PARTITION OF p FOR VALUES IN (2);
CREATE FUNCTION pg_temp.grants() RETURNS int LANGUAGE plpgsql AS $$
BEGIN GRANT SELECT ON log TO eve; RAISE 'undo'; EXCEPTION WHEN others THEN RETURN 1; END$$;
CREATE FUNCTION pg_temp.prunes() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.grants(); END';
UPDATE log SET amount = 4 FROM (SELECT count(*) FROM p WHERE k = pg_temp.prunes()) c WHERE pg_relation_size('log') > c.count;
SQL
$g->sync;
is($g->sql($_, 'SELECT sum(amount) FROM log'), 8, "hides no row from $_") for qw(a b);

# A session cancels itself while it reads the table's definition again, after a GRANT of another session.
my $other = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
$other->query_safe('SELECT pg_advisory_lock(2)');
my $writer = $g->psql('a', <<'SQL');
CREATE FUNCTION pg_temp.cancels(key int) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	BEGIN PERFORM pg_advisory_xact_lock(key)::text = '' AND pg_cancel_backend(pg_backend_pid()) AND pg_relation_size('pg_am') > 0;
	EXCEPTION WHEN query_canceled THEN END;
	RETURN pg_relation_size('public.log') > 0;
END$$;
UPDATE log SET amount = 100 WHERE who = 'x' AND pg_temp.cancels(1) AND pg_temp.cancels(2);
SQL
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
$g->sql_as('eve', 'a', 'GRANT SELECT ON log TO eve');
$other->quit;
$writer->{handle}->finish;
$g->sync;
$g->same('log', 'a canceled rebuild hides no row either');
done_testing();
