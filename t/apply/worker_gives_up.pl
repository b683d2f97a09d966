# A parallel worker gives up where a table only seems simple.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE TABLE filler (n int);
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'start');
CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql
	AS $$BEGIN RAISE LOG 'called in %', current_setting('application_name'); RETURN 1; END$$;
CREATE TABLE coded (id int PRIMARY KEY, code int UNIQUE, tags int[]); CREATE INDEX ON coded USING gin (tags);
CREATE TABLE hashed (k int) PARTITION BY HASH ((k + f()));
CREATE TABLE indirect (k int, r regclass); CREATE INDEX ON indirect (satisfies_hash_partition(r, 1, 0, k));
SQL
my $node = $g->add_cluster('b');
$node->stop;
system_or_bail('pg_resetwal', '--epoch', 1, $node->data_dir);
$node->start;
$g->join('b', 'a');
$g->set('b', 'replp2p.eager_workers', 'on');
$g->sync;
pause($g, 'a', 'b');
workers_start($g, 'b', 'a');

$g->sql('a', "INSERT INTO indirect VALUES (1, 'hashed')");
drain($g, 'b', 'a');
is(join(',', slurp_file($node->logfile) =~ /LOG: +called in replp2p (.*apply)/g), 'apply',
	'a function that a built-in one calls runs only in the apply worker');

my $run = sub { "INSERT INTO coded SELECT i, i, ARRAY[i % 2] FROM generate_series($_[0], $_[0] + 99) i" };
$g->sql('a', $run->(1));
is(drain($g, 'b', 'a'), 1, 'a worker stores many rows in a table with a second key');
$g->sql('b', 'INSERT INTO coded VALUES (0, 150)');
$g->sql('a', $run->(101));
is(drain($g, 'b', 'a'), 0, 'but not if one of them meets a row in that key');
is($g->sql('b', q{SET enable_seqscan = off; SELECT count(*) FROM coded WHERE code = 150; SELECT count(*) FROM coded WHERE tags @> '{1}'}),
	"1\n100", 'the indexes are right');

# After a wraparound, the version of a frozen row is checked in the log, which has the former name.
$g->sql('a', 'SET replp2p.ddl_lock = off; ALTER TABLE t RENAME TO renamed;' . filler(200) . "UPDATE renamed SET v = 'earlier'");
$g->sql('b', "UPDATE t SET v = 'later'");
$g->sql('b', 'VACUUM FREEZE t')
  until $g->sql('b', "SELECT age(relfrozenxid) < (SELECT age(xmin) FROM t) FROM pg_class WHERE relname = 't'") eq 't';
drain($g, 'b', 'a');
is($g->sql('b', 'SELECT v FROM renamed'), 'later', 'a frozen row keeps its version');
$g->stop;
done_testing();
