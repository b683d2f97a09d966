# A record that is too large to be read does not stop capture. Only PostgreSQL 15 writes such a record.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_wal_size = 4GB\nlogical_decoding_work_mem = 64kB\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY)');

SKIP:
{
	skip 'the server refuses such records', 2 if $g->sql('a', 'SHOW server_version_num') >= 160000;

	# The message is the first record of a subtransaction, whose rows are then streamed.
	$g->sql('a', <<'SQL');
BEGIN;
INSERT INTO t VALUES (0);
SAVEPOINT s;
SELECT pg_logical_emit_message(true, repeat('p', 10000), repeat(repeat('x', 1024), 1048575));
INSERT INTO t SELECT generate_series(1, 5000);
COMMIT;
SQL
	ok($g->eventually('b', 'SELECT count(*) = 5001 FROM t'), 'the rows before and after a message of 1 GB arrive');

	# The update has stored a new TOAST value before it writes its huge record.
	$g->ddl('CREATE TABLE big (id int PRIMARY KEY DEFAULT 1, v text); ALTER TABLE big ALTER v SET STORAGE EXTERNAL, REPLICA IDENTITY FULL');
	$g->sql('a', q{SELECT replp2p.exclude_table('big')});
	$g->sql('a', q{INSERT INTO big SELECT i, repeat(repeat('x', 1024), 1048574 + i) || repeat('x', 800) FROM generate_series(1, 1) i});
	$g->sql('a', <<'SQL');
CHECKPOINT;
BEGIN; SAVEPOINT s; UPDATE big SET id = 2, v = repeat('y', 10000); INSERT INTO t VALUES (-1); COMMIT;
SQL
	ok($g->eventually('b', 'SELECT count(*) = 5002 FROM t'), 'and those after the update of such a row');
}

done_testing();
