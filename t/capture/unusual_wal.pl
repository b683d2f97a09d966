# An ordinary role writes WAL that is meant to stop capture, or to make it send something else than was
# committed.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	"Code of a table's owner cannot forge our WAL records" => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory');

		my sub mallory { return $g->sql('a', "SET SESSION AUTHORIZATION mallory; $_[0]") }

		# The first attempt fails, so that the second one can read its seq and stamp.
		# It then lists 60 transactions that end with its own.
		mallory(<<~'SQL');
			CREATE TABLE m.t (id int PRIMARY KEY);
			CREATE FUNCTION m.bytes(v bigint, n int) RETURNS bytea
				RETURN (SELECT string_agg(substr(int8send(v), 9 - i, 1), '' ORDER BY i) FROM generate_series(1, n) i);
			CREATE FUNCTION m.forge() RETURNS int LANGUAGE plpgsql AS $$
			DECLARE f record; stamp bytea; x bigint = txid_current();
			BEGIN
				SELECT * INTO STRICT f FROM replp2p.failed_changes;
				stamp = m.bytes((extract(epoch FROM f.stamp - '2000-01-01 00:00+00') * 1000000)::bigint, 8);
				BEGIN PERFORM pg_logical_emit_message(true, 'in a subtransaction', ''); EXCEPTION WHEN OTHERS THEN END;
				PERFORM pg_logical_emit_message(true, 'replp2p group', '\x013c'::bytea || m.bytes(f.seq - 59, 8)
					|| (SELECT string_agg(m.bytes(x + i * 1000, 4) || stamp, '' ORDER BY i) FROM generate_series(0, 59) i));
				RETURN 0;
			END $$;
			CREATE FUNCTION m.f(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RETURN CASE current_setting('session_replication_role') WHEN 'replica' THEN m.forge() END; END$$;
			CREATE UNIQUE INDEX ON m.t (m.f(id));
			SQL
		$g->sync;
		mallory('INSERT INTO m.t VALUES (1)');
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM m.t'), 'a function writes a message like our list of transactions');
		$g->sql('b', q{SET statement_timeout = '1 min'; DELETE FROM m.t});
		ok($g->eventually('a', 'SELECT count(*) = 0 FROM m.t'), 'capture goes on');
	},

	# Otherwise a refused duplicate would replace the row of another role there. The rest of its transaction
	# arrives whole.
	'A subtransaction that was rolled back reaches no other node, even if decoding has spilled it to disk' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE TABLE t (id int PRIMARY KEY, who text, v text);
			INSERT INTO t VALUES (5000, 'admin');
			ALTER TABLE t ENABLE ROW LEVEL SECURITY;
			CREATE POLICY p ON t USING (who = current_user);
			GRANT INSERT ON t TO mallory;
			CREATE FUNCTION big() RETURNS text RETURN (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 320000) n);
			SQL

		# The first row makes capture read the catalogs, which would tell it of the rollback later. The server then spills
		# the subtransaction because of the incomplete TOAST value, and reads more than 4096 changes back in pieces.
		my $she = $g->node('a')->background_psql('postgres');
		$she->query_safe("SET SESSION AUTHORIZATION mallory; BEGIN; INSERT INTO t VALUES (0, 'mallory', big())");
		$g->sql('a', "INSERT INTO t VALUES (-1, 'admin')");
		$g->sync;
		$she->query_safe(<<~'SQL');
			DO $$BEGIN
				INSERT INTO t SELECT n, 'mallory', CASE WHEN n = 5000 THEN big() END FROM generate_series(1, 5000) n;
			EXCEPTION WHEN unique_violation THEN NULL; END$$;
			COMMIT
			SQL
		$g->sync;
		is($g->sql($_, 'SELECT count(*), max(who) FILTER (WHERE id = 5000) FROM t'), '3|admin', "$_ has only committed rows")
		  foreach qw(a b);

		# Capture is late, so it notices the rollback while it decodes the subtransaction. The server then discards all that
		# it has read of the transaction, and with it the news that another session has changed table u.
		$g->ddl('CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE uncached (v text)');
		$g->sql('b', 'SET replp2p.replicate_ddl = off; ALTER TABLE u ADD v text');
		my $capture = $g->suspend('a', 'capture');
		$she->query_safe(q{RESET SESSION AUTHORIZATION; BEGIN; SAVEPOINT s; INSERT INTO uncached VALUES ('')});
		$g->sql('a', 'SET replp2p.replicate_ddl = off; ALTER TABLE u ADD v text');
		$she->query_safe(q{INSERT INTO uncached VALUES (big()); ROLLBACK TO s; INSERT INTO u VALUES (1, 'kept'); COMMIT});
		$she->quit;
		kill 'CONT', $capture;
		$g->sync;
		is($g->sql('b', 'TABLE u'), '1|kept', 'a later row has the new column');
	});

cases([],
	'Capture goes on after many messages, a failed speculative insertion and aborted catalog changes' => sub {
		my $g = Replp2p->group([qw(a b)], schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, n int UNIQUE, v text);
			CREATE TABLE other (id int PRIMARY KEY);
			CREATE TABLE local (id serial PRIMARY KEY, v text);
			ALTER TABLE local ALTER v SET STORAGE EXTERNAL;
			SQL
		$g->sql_all(q{SELECT replp2p.exclude_table('local')});
		my $pid = $g->pid('a', 'capture');
		my $last = 100;

		my sub goes_on
		{
			$last++;
			$g->sql('a', "INSERT INTO t VALUES ($last)");
			ok($g->eventually('b', "SELECT count(*) = 1 FROM t WHERE id = $last"), $_[0]) or die;
		}

		# A failed speculative insertion keeps the server from handing over the changes that follow.
		$g->sql('a', <<~'SQL');
			DO $$BEGIN
				INSERT INTO t VALUES (1, 1);
				BEGIN INSERT INTO t VALUES (2, 1) ON CONFLICT (id) DO NOTHING; EXCEPTION WHEN unique_violation THEN NULL; END;
				PERFORM pg_logical_emit_message(true, 'x', repeat('x', 1000000)) FROM generate_series(1, 80);
				INSERT INTO t VALUES (2, 2) ON CONFLICT DO NOTHING;
			END$$
			SQL
		goes_on('after many messages');
		is($g->sql('a', 'SELECT sum(spill_bytes + stream_bytes) FROM pg_stat_replication_slots'), 0,
			'decoding has not stored them');
		is($g->sql('b', 'SELECT n FROM t WHERE id = 2'), 2, 'an insertion after a failed one arrives');

		my $client = $g->node('a')->background_psql('postgres');

		# Capture caches a name that is rolled back. Only the shortened invalidations remove it again.
		my $columns = join(', ', map { "c$_ int" } 1 .. 1000);
		$client->query_safe('BEGIN; ALTER TABLE t RENAME v TO w;'
			  . "CREATE TYPE x AS ($columns); DROP TYPE x;" x 20
			  . q{INSERT INTO t VALUES (7); INSERT INTO local (v) VALUES (repeat('x', 9000000))});
		$g->sql('a', 'INSERT INTO other VALUES (3)');
		$g->sync;
		$client->query_safe('ROLLBACK');
		$client->quit;
		goes_on('after very many cache invalidations');
		is($g->pid('a', 'capture'), $pid, 'capture has never failed');
		# Decoding must still know in which command each catalog row has changed, before and after the subtransactions.
		$g->sql('a', <<~'SQL');
			BEGIN;
			CREATE TABLE grown (id int PRIMARY KEY);
			INSERT INTO grown VALUES (1);
			SAVEPOINT kept;
			ALTER TABLE grown ADD a int;
			INSERT INTO grown VALUES (2, 2);
			SAVEPOINT outside;
			SAVEPOINT inside;
			ALTER TABLE grown DROP a;
			RELEASE inside;
			ALTER TABLE grown ADD x int;
			ROLLBACK TO outside;
			DO $$BEGIN FOR i IN 1..300 LOOP
				BEGIN ALTER TABLE grown RENAME a TO y; PERFORM 1 / (i - i); EXCEPTION WHEN division_by_zero THEN NULL; END;
			END LOOP; END$$;
			INSERT INTO grown VALUES (3, 3);
			ALTER TABLE grown RENAME a TO b;
			INSERT INTO grown VALUES (4, 4);
			COMMIT;
			SQL
		goes_on('after subtransactions that have changed catalogs and aborted');
		is($g->sql('b', 'SELECT count(*), sum(b) FROM grown'), '4|9', 'the rows around them arrive');
	});

done_testing();
