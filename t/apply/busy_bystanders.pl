# Temporary tables cause cache invalidations. Many of these hold up no row, and use no memory in apply.
use strict;
use warnings;
use Test::More;
use Replp2p;

# reading the definition of this table takes long enough for an invalidation to arrive meanwhile
my $columns = join ', ', map { "c$_ " . ($_ % 2 ? 'positive' : 'mood') } 1 .. 1200;
# each part of a large transaction describes all these tables again; a test build allows 4000 descriptions
my $partitions = join '', map { "CREATE TABLE part_$_ PARTITION OF parts FOR VALUES WITH (MODULUS 50, REMAINDER $_);" } 0 .. 49;
my $g = Replp2p->group([qw(a b)], conf => "replp2p.batch_max_size = 16kB\n", schema => <<"SQL");
CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE TYPE mood AS ENUM ('fine');
CREATE TABLE wide (id int PRIMARY KEY, $columns);
CREATE TABLE parts (id int PRIMARY KEY, v text) PARTITION BY HASH (id); $partitions
CREATE ROLE nobody LOGIN; GRANT SELECT ON wide TO nobody;
SQL

my @floods = map { $g->psql('b', <<'SQL') } 1 .. 2;
SET SESSION AUTHORIZATION nobody; SET synchronous_commit = off;
CREATE TEMP TABLE x (i int CONSTRAINT p CHECK (i > 0));
DO $$BEGIN LOOP ALTER TABLE x RENAME CONSTRAINT p TO q; COMMIT; ALTER TABLE x RENAME CONSTRAINT q TO p; COMMIT; END LOOP; END$$;
SQL
$g->eventually('b', q{SELECT count(*) = 2 FROM pg_stat_activity WHERE query ~ '^DO'}) or die 'the sessions do not run';
foreach my $id (1 .. 5)
{
	$g->sql('a', "INSERT INTO wide (id) VALUES ($id)");
	ok($g->eventually('b', 'SELECT max(id) FROM wide', $id), "row $id arrives") or last;
}
$g->sql('a', q{INSERT INTO parts SELECT i, repeat('x', 500) FROM generate_series(1, 30000) i});
ok($g->eventually('b', 'SELECT count(*) > 0 FROM parts'), 'a large transaction for many tables arrives');
$g->sql('a', <<'SQL');
BEGIN; CREATE TABLE last (id int PRIMARY KEY); CREATE UNLOGGED TABLE counted (maps bigint);
CREATE FUNCTION maps_count() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
	INSERT INTO public.counted SELECT count(*) FROM pg_backend_memory_contexts WHERE name = 'replp2p relation map';
	RETURN NULL;
END$$;
CREATE TRIGGER maps_count AFTER INSERT ON last FOR EACH ROW EXECUTE FUNCTION maps_count();
ALTER TABLE last ENABLE REPLICA TRIGGER maps_count;
INSERT INTO parts SELECT -i, repeat('x', 500) FROM generate_series(1, 10000) i; INSERT INTO last VALUES (1); COMMIT;
SQL
$g->sync;
cmp_ok($g->sql('b', 'TABLE counted'), '<', 200, 'after a schema change, too, stale descriptions do not pile up in memory');
is(join('', PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile) =~ /replp2p apply (ERROR.*\n)/g), '', 'no change has failed');
ok($g->halt(@floods), 'the sessions have run all the time');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^DO'});
done_testing();
