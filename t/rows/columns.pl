# Columns whose values are not simply those that were sent: a table has another shape on this node, or the
# node computes a column itself.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)], { conf => "replp2p.allow_different_owners = on\n" },
	# Also the owner of a table is altered on b alone.
	'Apply waits for a session that alters the table, and then stores the row as the table is now' => sub {
		my ($g) = @_;

		# Let a session on b alter table t while apply waits for its lock. Row 2 arrives at that time.
		my sub altered_meanwhile
		{
			my ($what, $alter, $row) = @_;

			$g->ddl_alone($_, 'DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, v text)') foreach $g->names;
			$g->sql('a', "INSERT INTO t VALUES (1, 'a')");
			$g->sync;
			my $session = $g->psql('b', <<~"SQL");
				SET replp2p.replicate_ddl = off;
				BEGIN;
				$alter;
				DO \$\$ BEGIN
					WHILE NOT EXISTS (SELECT FROM pg_locks l JOIN pg_stat_activity USING (pid)
						WHERE NOT l.granted AND backend_type = 'replp2p apply') LOOP
						PERFORM pg_sleep(0.01), pg_stat_clear_snapshot();
					END LOOP;
				END \$\$;
				COMMIT;
				SQL
			$g->eventually('b', "SELECT count(*) > 0 FROM pg_locks
				WHERE mode = 'AccessExclusiveLock' AND granted AND locktype = 'relation'");
			$g->sql('a', "INSERT INTO t VALUES (2, 'b')");
			is($g->succeeded($session), 1, "$what: the session that alters the table ends");
			$g->sync;
			is($g->sql('b', "SELECT to_jsonb(t) FROM t WHERE id = 2"), $row, "$what: the row is right");
		}

		altered_meanwhile('a column more', 'ALTER TABLE t ADD c text', '{"c": null, "v": "b", "id": 2}');
		altered_meanwhile('a column with a default', 'ALTER TABLE t ADD n int NOT NULL DEFAULT 7',
			'{"n": 7, "v": "b", "id": 2}');
		altered_meanwhile('a column of another place', 'ALTER TABLE t DROP v, ADD n int DEFAULT 7, ADD v text',
			'{"n": 7, "v": "b", "id": 2}');
		altered_meanwhile('a column of another type', 'ALTER TABLE t DROP v, ADD v name', '{"v": "b", "id": 2}');
		altered_meanwhile('another key index', 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD c int, ADD PRIMARY KEY (id)',
			'{"c": null, "v": "b", "id": 2}');
		altered_meanwhile('another table', 'DROP TABLE t; CREATE TABLE t (v text, id int PRIMARY KEY)',
			'{"v": "b", "id": 2}');
		altered_meanwhile('another owner', 'CREATE ROLE other; ALTER TABLE t OWNER TO other; GRANT ALL ON SCHEMA public TO other',
			'{"v": "b", "id": 2}');
		unlike($g->node('b')->log_text, qr/was terminated by signal/, 'no process has crashed');
		$g->ddl_alone($_, 'DROP TABLE t') foreach $g->names;
		$g->ddl_alone('b', 'DROP OWNED BY other; DROP ROLE other');
	},

	# The server relies on the constraint. So the change fails with a clear error.
	'A NULL for a column that is NOT NULL only on this node is never stored, however the row arrives' => sub {
		my ($g) = @_;

		my $started = $g->sql('b', 'SELECT pg_postmaster_start_time()');
		$g->ddl(<<~'SQL');
			CREATE TABLE keyed (id int PRIMARY KEY, v text, w text);
			CREATE TABLE keyless (v text);
			CREATE TABLE generated (id int PRIMARY KEY, v text, w text GENERATED ALWAYS AS (v || '!') STORED);
			CREATE TABLE counted (id int PRIMARY KEY, v text, n int NOT NULL DEFAULT 0);
			SQL
		$g->sql('a', "SELECT replp2p.set_column_merge('counted', 'n', 'counter')");
		$g->sync;
		$g->sql('a', "INSERT INTO keyed VALUES (1, 'a', 'a')");
		$g->sync;

		my sub refused
		{
			my ($what, $table, $column, $write) = @_;

			$g->ddl_alone('b', "ALTER TABLE $table ALTER $column SET NOT NULL");
			$g->sql('a', $write);
			ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), "$what: the change fails");
			is($g->sql('b', 'SELECT sqlstate, error_message FROM replp2p.failed_changes'),
				"23502|null value in column \"$column\" of table \"public.$table\" violates its not-null constraint on this node",
				"$what: and says why");
			is($g->sql('b', "SELECT count(*) FROM $table WHERE $column || '' IS NULL"), 0, "$what: no NULL is stored");
			$g->ddl_alone('b', "ALTER TABLE $table ALTER $column DROP NOT NULL");
			$g->sync;
			$g->same($table, "$what: applied once the column allows it");
			$g->sql('a', "DELETE FROM $table WHERE $column IS NULL") if $table eq 'keyed';
			$g->sync;
		}

		refused('an insert', 'keyed', 'v', 'INSERT INTO keyed VALUES (2)');
		refused('an update', 'keyed', 'v', 'UPDATE keyed SET v = NULL WHERE id = 1');
		refused('many inserts', 'keyed', 'w',
			"INSERT INTO keyed SELECT i, 'v', nullif(i, 150)::text FROM generate_series(101, 200) i");
		refused('a table without a key', 'keyless', 'v', 'INSERT INTO keyless VALUES (NULL)');
		refused('a generated column', 'generated', 'w', 'INSERT INTO generated VALUES (1)');
		refused('a table with a merge', 'counted', 'v', 'INSERT INTO counted VALUES (1)');

		# If a key has no row here, apply reserves it with a row that has only the key. The server must be
		# able to read that row.
		$g->ddl('CREATE TABLE strict (id int PRIMARY KEY, v text NOT NULL, n numeric NOT NULL, k int NOT NULL, x "char" NOT NULL);
			' .
			'ALTER TABLE strict REPLICA IDENTITY FULL');
		$g->sync;
		$g->sql('a', "INSERT INTO strict VALUES (1, 'v', 1, 1, 'x')");
		$g->sync;
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'UPDATE strict SET n = 2');
		$g->sql('b', 'DELETE FROM strict');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		$g->sync;
		$g->same('strict', 'a key without a row');
		is($g->sql('b', 'SELECT pg_postmaster_start_time()'), $started, 'the server has run all the time');
	});

cases([],
	# They are not sent, a join does not copy them, and they are not stored if they are virtual. On PostgreSQL
	# 18 and later the tables also have uuidv7() keys and NOT NULL constraints that are not valid, and the
	# servers have different settings of io_method.
	'Each node computes generated columns itself, and a conflict handler sees those of each version' => sub {
		my $is_18 = Replp2p->major >= 18;
		my $kind = $is_18 ? 'VIRTUAL' : 'STORED';
		my $key = $is_18 ? 'uuidv7()' : 'gen_random_uuid()';
		my $g = Replp2p->group([ 'a', 'b' ],
			options => { $is_18 ? (a => { conf => "io_method = 'worker'\n" }, b => { conf => "io_method = 'sync'\n" }) : () },
			schema => <<~"SQL");
				CREATE TABLE t (id uuid PRIMARY KEY DEFAULT $key, twice int NOT NULL GENERATED ALWAYS AS (n * 2) $kind, n int,
					word text GENERATED ALWAYS AS (upper(v)) $kind, v text);
				CREATE TABLE whole (LIKE t INCLUDING ALL);
				ALTER TABLE whole REPLICA IDENTITY FULL;
				CREATE TABLE judged (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) $kind);
				CREATE FUNCTION greater_twice(older judged, newer judged, conflict replp2p.conflict) RETURNS judged
				LANGUAGE sql IMMUTABLE RETURN CASE WHEN older.twice > newer.twice THEN older ELSE newer END;
				CREATE TABLE kept (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) $kind);
				-- the server calls SQL functions of its own here, which it must inline
				CREATE TABLE coded (id int PRIMARY KEY, code text GENERATED ALWAYS AS ('A' || id) $kind);
				CREATE INDEX ON coded (md5(id || 'x'));
				INSERT INTO t (n, v) VALUES (1, 'copied');
				INSERT INTO whole (n, v) VALUES (1, 'copied');
				INSERT INTO judged VALUES (1, 0);
				INSERT INTO kept VALUES (1, 0);
				SQL

		foreach my $table ('t', 'whole')
		{
			my $rows = "SELECT string_agg(concat_ws(' ', n, twice, v, word), ', ' ORDER BY n, v) FROM $table";
			is($g->sql('b', $rows), '1 2 copied COPIED', "$table: copied");
			$g->sql('b', "INSERT INTO $table (n, v) VALUES (2, 'new'), (3, 'gone')");
			$g->sync;
			$g->sql('a', "UPDATE $table SET n = n + 10 WHERE n < 3; DELETE FROM $table WHERE n = 3");
			$g->sync;
			is($g->sql($_, $rows), '11 22 copied COPIED, 12 24 new NEW', "$table: written on both nodes, seen by $_")
				foreach $g->names;
			$g->same($table);
		}

		# Let both nodes set n of row 1 without seeing each other's change.
		my sub concurrently
		{
			my ($table, %n) = @_;
			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql($_, "UPDATE $table SET n = $n{$_} WHERE id = 1") foreach sort keys %n;
			$g->sql_all('SELECT replp2p.resume_apply()');
			$g->sync;
		}

		$g->sql('a', "SELECT replp2p.set_conflict_handler('judged', 'custom', 'greater_twice(judged, judged, replp2p.conflict)')");
		$g->sql('a', "SELECT replp2p.set_conflict_handler('kept', 'vector_clock')");
		$g->sync;
		concurrently('judged', a => 5, b => 3);
		is($g->sql($_, 'SELECT n, twice FROM judged'), '5|10', "a handler decides by a generated column on $_") foreach $g->names;
		concurrently('judged', a => 6, b => 7);
		is($g->sql($_, 'SELECT n, twice FROM judged'), '7|14', "and the other way round on $_") foreach $g->names;
		concurrently('kept', a => 1, b => 2);
		ok($g->eventually($_, q{SELECT string_agg(row::text, ' ' ORDER BY row) = '{"n": 1, "id": 1} {"n": 2, "id": 1}'
			FROM replp2p.siblings}), "siblings have what was written on $_") foreach $g->names;

		SKIP:
		{
			skip 'no virtual columns before PostgreSQL 18', 3 unless $is_18;
			$g->sql('b', 'CREATE EXTENSION pageinspect');
			foreach my $table ('t', 'judged', 'kept')
			{
				is($g->sql('b', <<~"SQL"), 0, "$table: no virtual value is stored");
					SELECT count(*) FROM heap_page_item_attrs(get_raw_page('$table', 0), '$table'),
						(SELECT attnum FROM pg_attribute WHERE attrelid = '$table'::regclass AND attgenerated = 'v') a
					WHERE t_attrs[attnum] IS NOT NULL
					SQL
			}
		}

		SKIP:
		{
			skip 'no NOT NULL constraints without validity before PostgreSQL 18', 3 unless $is_18;
			$g->sql('a', <<~'SQL');
				CREATE TABLE lenient (id int PRIMARY KEY, v text);
				INSERT INTO lenient VALUES (1, NULL);
				ALTER TABLE lenient ADD CONSTRAINT has_v NOT NULL v NOT VALID;
				SQL
			$g->add_cluster('c', conf => "max_active_replication_origins = 2\n");
			$g->join('c', 'a');
			is($g->sql('c', "SELECT status FROM replp2p.health() WHERE check_name = 'replication_origins'"), 'WARNING',
				'health() warns of a group that grows beyond the replication origins');
			is($g->sql('c', 'SELECT count(*) FROM lenient WHERE v IS NULL'), 1,
				'a join copies a row that came before its constraint');
			$g->sql('c', "INSERT INTO lenient VALUES (2, 'two'); UPDATE lenient SET v = 'one' WHERE id = 1");
			ok($g->eventually('a', "SELECT string_agg(v, ' ' ORDER BY id) = 'one two' FROM lenient"),
				'and replicates such a table');
		}
	});

done_testing();
