# No unknown tool replaces the file of a replicated table. A failed trigger, and a change that capture has
# skipped, stay findings of health() until stat_reset().
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED . "max_prepared_transactions = 1\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE one (id int);
CREATE TABLE other (id int);
-- no value of this type can be printed
CREATE TYPE opaque_int;
CREATE FUNCTION opaque_in(cstring) RETURNS opaque_int STRICT IMMUTABLE LANGUAGE internal AS 'int4in';
CREATE FUNCTION opaque_out(opaque_int) RETURNS cstring STRICT IMMUTABLE LANGUAGE internal AS 'shell_out';
CREATE TYPE opaque_int (INPUT = opaque_in, OUTPUT = opaque_out, LIKE = int);
CREATE TABLE odd (id int PRIMARY KEY, v opaque_int);
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
SQL

my $swap = q{UPDATE pg_class c SET relfilenode = o.relfilenode FROM pg_class o WHERE (c.relname, o.relname) IN (('one', 'other'), ('other', 'one'))};
foreach my $script ($swap, "BEGIN; SAVEPOINT s; $swap; COMMIT", "BEGIN; $swap; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'")
{
	like(($g->node('a')->psql('postgres', $script))[2], qr/cannot replace the file of table/, 'a swap of files does not commit');
}
is(scalar $g->node('a')->psql('postgres', $_), 0, "$_ works")
  foreach 'VACUUM FULL', 'CLUSTER t USING t_pkey', 'ALTER TABLE t ALTER id TYPE bigint', 'BEGIN; TRUNCATE t; SAVEPOINT s; TRUNCATE t; ROLLBACK TO s; COMMIT';
is(scalar $g->node('a')->psql('postgres', "SELECT replp2p.exclude_table('one'), replp2p.exclude_table('other'); $swap"), 0, 'excluded tables are free');

$g->ddl("CREATE TRIGGER $_ AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION fail(); ALTER TABLE t ENABLE REPLICA TRIGGER $_") foreach 'x', 'y';
$g->sql('b', 'INSERT INTO t VALUES (1)');
$g->sync;
$g->ddl('DROP TRIGGER x ON t; ALTER TRIGGER y ON t RENAME TO x; DROP TRIGGER x ON t');
$g->sql('a', "INSERT INTO odd VALUES (1, '1')");
$g->sync;
foreach my $mode ('immediate', 'fast')
{
	$g->restart('a', $mode);
	$g->up('a');
	like($g->findings('a', 'triggers'), qr/trigger "x"/, "$mode restart: a dropped trigger that has failed is a finding");
	like($g->findings('a', 'tables'), qr/changes that were not replicated/, 'and so is a skipped change');
}
$g->sql('a', 'SELECT replp2p.stat_reset()');
$g->restart('a', 'immediate');
$g->up('a');
is($g->findings('a', 'triggers') . $g->findings('a', 'tables'), '', 'stat_reset() ends both for good');

done_testing();
