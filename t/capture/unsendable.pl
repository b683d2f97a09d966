# Capture leaves no change out. Its writer fails instead. If such a change commits nevertheless, no part of its
# transaction is sent, and the node refuses writes until it has joined again.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)], { conf => "wal_retrieve_retry_interval = 200ms\n" },
	'An update is refused if it is too large together with its old row' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int, n int, a text, b text, c text); CREATE UNIQUE INDEX ON t (id);
			CREATE TABLE keyed (LIKE t, PRIMARY KEY (id)); CREATE UNLOGGED TABLE big (v text);
			SQL
		$g->sql('a', q{INSERT INTO big SELECT repeat(repeat('x', 10000), 9000)});
		my $insert = 'BEGIN; INSERT INTO t SELECT 1, 0, v, v, v FROM big';
		like($g->sql_as('postgres', 'a', "$insert; $_; ROLLBACK"), qr/too large to be replicated/, $_)
		  foreach 'UPDATE t SET n = 1', 'INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 1',
		  'MERGE INTO t USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET n = 1';
		unlike($g->sql_as('postgres', 'a', "$insert; UPDATE t SET (a, b, c) = ('', '', ''); ROLLBACK"), qr/ERROR/, 'the row can shrink');
	},

	'A function of an index cannot write during INSERT ... ON CONFLICT' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE log (id int); CREATE UNLOGGED TABLE local (id int);
			CREATE FUNCTION run(text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; RETURN 0; END';
			CREATE FUNCTION nested(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RETURN public.run(coalesce(nullif(current_setting('test.sql', true), ''), 'SELECT')); END$$;
			CREATE INDEX ON t (nested(id));
			SQL
		my sub upsert { return $g->sql_as('postgres', 'a', "SET test.sql = '$_[0]'; INSERT INTO t VALUES (1) ON CONFLICT (id) DO NOTHING") }

		like(upsert($_), qr/cannot write while/, $_)
		  foreach 'INSERT INTO log VALUES (1)', 'WITH d AS (DELETE FROM log) SELECT', 'CREATE TEMP TABLE x (); DROP TABLE x',
		  'DO $$BEGIN INSERT INTO log VALUES (1); END$$';
		$g->sql('a', 'TRUNCATE t');
		unlike(upsert('INSERT INTO local VALUES (1)'), qr/ERROR/, 'an unlogged table is free');
		$g->sql('a', 'BEGIN; INSERT INTO t VALUES (2) ON CONFLICT DO NOTHING; INSERT INTO log VALUES (2); COMMIT');
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM t, log'), 2, 'and so are later statements');
	},

	'A subscription cannot change rows of a table without a key, unless it logs old rows' => sub {
		my ($g) = @_;
		my $source = $g->node('b');

		$source->safe_psql('postgres', 'CREATE DATABASE source');
		$source->safe_psql('source', 'CREATE TABLE t (id int); ALTER TABLE t REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR TABLE t; INSERT INTO t VALUES (1), (2)');
		$g->ddl('CREATE TABLE t (id int)');
		$g->sql('a', 'CREATE SUBSCRIPTION s CONNECTION $$' . $source->connstr('source') . '$$ PUBLICATION p WITH (disable_on_error)');
		ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'it can insert');
		$g->eventually('a', q{SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel}) or die;
		$source->safe_psql('source', 'UPDATE t SET id = 10 WHERE id = 1; DELETE FROM t WHERE id = 2');
		ok($g->eventually('a', 'SELECT NOT subenabled OR (SELECT max(id) FROM t) = 10 FROM pg_subscription'), 'it has tried the update');
		like($g->node('a')->log_text, qr/subscription "s" cannot update or delete rows of table "t"/, 'and has failed');
		$g->ddl('ALTER TABLE t REPLICA IDENTITY FULL');
		$g->sql('a', 'ALTER SUBSCRIPTION s ENABLE');
		$g->eventually('a', q{SELECT array_agg(id) = '{10}' FROM t}) or die;
		$g->sync;
		is($g->sql('b', 'TABLE t'), 10, 'after the hint, no change is missing');
		$g->sql('a', 'DROP SUBSCRIPTION s');
	});

cases([],
	'A change that cannot be sent stops the node when it commits' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED, schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE bad (id int PRIMARY KEY, v jsonb);
			CREATE TABLE local (v text); ALTER TABLE local ALTER v SET STORAGE EXTERNAL;
			SQL
		my $invalid = q{INSERT INTO bad VALUES (1, jsonb_set('{}', ARRAY[0::"char"::bpchar::text], '1'))};
		my $spool = q{INSERT INTO local VALUES (repeat('x', 9000000))};
		my $client = $g->node('a')->background_psql('postgres');
		my $id = 0;

		my sub goes_on
		{
			my ($what) = @_;

			$g->ddl('INSERT INTO t VALUES (' . ++$id . ')');
			pass($what);
			return;
		}

		$g->sql_all(q{SELECT replp2p.exclude_table('local')});
		foreach my $end ('ROLLBACK', 'ROLLBACK TO s; COMMIT')
		{
			$client->query_safe("BEGIN; SAVEPOINT s; $invalid; $spool");
			goes_on('while it is spooled');
			$client->query_safe($end);
			goes_on("after $end");
		}
		$client->query_safe("BEGIN; INSERT INTO t VALUES (-1); $invalid; $spool");
		goes_on('before the commit');
		$client->query_safe('COMMIT');
		$client->quit;
		ok($g->capture_stops('a', qr/change of table "public.bad"/), 'health() names the table');
		like($g->sql_as('postgres', 'a', 'INSERT INTO t VALUES (0)'), qr/25006/, 'writes are refused');
		$g->node('a')->restart;
		ok($g->capture_stops('a', qr/change of table "public.bad"/), 'also after a restart');
		is($g->sql('b', 'SELECT count(*) FROM t WHERE id = -1'), 0, 'the rest of the transaction has not arrived');
		$g->rejoin_after('a', 'DELETE FROM bad');
		goes_on('after rejoin()');
		$g->same('t');

		# Without the library, an update of a table without a key does not log its old row.
		$g->ddl('CREATE TABLE keyless (n int); INSERT INTO keyless VALUES (1)');
		foreach my $library ('', 'replp2p')
		{
			$g->node('a')->append_conf('postgresql.conf', "shared_preload_libraries = '$library'");
			$g->node('a')->restart;
			$g->sql('a', 'UPDATE keyless SET n = 2') unless $library;
		}
		ok($g->capture_stops('a', qr/change of table "public.keyless"/), 'a missing old row stops the node, too');
		$g->rejoin_after('a', 'SELECT');
		goes_on('until rejoin()');
		$g->same('keyless');
	});

done_testing();
