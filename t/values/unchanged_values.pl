# An update sends the TOAST values that it has left unchanged, even if they are gone before capture reads the update.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b)]);
my $table = 'CREATE TABLE t (id int PRIMARY KEY, n int, long text NOT NULL, packed text)';
my $partitioned = "$table PARTITION BY LIST (id);
	CREATE TABLE part (packed text, long text NOT NULL, n int, id int NOT NULL); ALTER TABLE t ATTACH PARTITION part DEFAULT";
my $values = q{(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 300) i), repeat('x', 900000)};
my $upsert = q{INSERT INTO t VALUES (1, 1, '') ON CONFLICT (id) DO UPDATE SET n = 1};
my $overwrite = q{UPDATE t SET long = 'secret', packed = 'secret'};

# Let b write, and then run a function for a, whose capture is behind.
sub behind
{
	my ($on_b, $function) = @_;

	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('b', $on_b);
	my $capture = capture_stop($g, 'a');
	$function->();
	kill 'CONT', $capture;
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
}

foreach my $case (
	[ $table, $overwrite, 'UPDATE t SET n = 1; REINDEX TABLE t' ],
	[ $table, $overwrite, 'UPDATE t SET id = 2, long = long; VACUUM FULL t' ],
	[ $table, $overwrite, 'WITH w AS (UPDATE t SET n = 1) SELECT; VACUUM FULL t' ],
	[ $table, $overwrite, 'MERGE INTO t USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET n = 1; VACUUM FULL t' ],
	[ $table, $overwrite, "$upsert; VACUUM FULL t" ],
	[ $table, $overwrite, 'BEGIN; SAVEPOINT s; UPDATE t SET n = 1; ROLLBACK TO s; UPDATE t SET n = 2; CLUSTER t USING t_pkey; COMMIT' ],
	[ $partitioned, $overwrite, 'UPDATE t SET n = 1; VACUUM FULL t' ],
	[ $partitioned, $overwrite, "EXPLAIN ANALYZE $upsert; VACUUM FULL t" ],
	[ $partitioned, $overwrite, "WITH w AS ($upsert) SELECT; VACUUM FULL t" ],
	[ $table, 'DELETE FROM t', q{UPDATE t SET n = 1; UPDATE t SET long = ''; VACUUM t} ])
{
	my ($definition, $on_b, $on_a) = @$case;

	$g->ddl("DROP TABLE IF EXISTS t; $definition; INSERT INTO t VALUES (1, 0, $values)");
	behind($on_b, sub { $g->sql('a', $on_a) });
	$g->same('t', $on_a);
}

$g->ddl(q{TRUNCATE t; ALTER TABLE t ALTER long SET STORAGE EXTERNAL; INSERT INTO t SELECT i, 0, repeat(i || ' ', 1200), repeat('y', 1800) FROM generate_series(1, 6000) i});
behind('TRUNCATE t', sub { $g->sql('a', 'BEGIN; UPDATE t SET n = 1; REINDEX TABLE t; COMMIT') });
$g->same('t', 'a transaction that is spooled');
is($g->sql('b', 'SELECT count(*) FROM replp2p.doubted_tables'), 0, 'no value was missing');

# A subscription does not use the executor.
my $source = $g->node('b');
$source->safe_psql('postgres', 'CREATE DATABASE source');
$source->safe_psql('source', "$table; CREATE PUBLICATION p FOR TABLE t");
$g->ddl(<<'SQL');
DROP TABLE t; CREATE TABLE parent (id int, n int, long text, packed text) PARTITION BY LIST ((long IS NULL));
CREATE TABLE t PARTITION OF parent (PRIMARY KEY (id)) FOR VALUES IN (false);
CREATE TABLE rest PARTITION OF parent (PRIMARY KEY (id)) DEFAULT
SQL
$g->sql('a', 'CREATE SUBSCRIPTION s CONNECTION $$' . $source->connstr('source') . '$$ PUBLICATION p WITH (copy_data = false)');

sub publish
{
	my ($n) = @_;

	$source->safe_psql('source', "INSERT INTO t VALUES (1, $n, $values) ON CONFLICT (id) DO UPDATE SET n = $n");
	$g->eventually('a', "SELECT n = $n FROM t") or die 'the subscription is behind';
}

publish(1);
$g->sync;
behind($overwrite, sub { publish(2) });
$g->same('t', 'capture reads the values of a subscription from the table');
behind('SELECT', sub { publish(3); $g->sql('a', 'VACUUM FULL t') });
$g->same('parent', 'if they are gone, a row keeps its values and its partition');
behind($overwrite, sub { publish(4); $g->sql('a', 'VACUUM FULL t') });
like($g->sql('b', 'SELECT h FROM replp2p.health() h'), qr/tables may differ/, 'after a conflict, health() warns');
done_testing();
