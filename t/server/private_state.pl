# The server behaves as the files of src/pg/server expect. Each case has the name of one of these files, and
# fails if the server ignores what that file does. The tests of each subject have the details.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;

# A value that no other node could read.
my $unreadable = q{trim_array('1 2'::oidvector, 2)};
my $refused = qr/ERROR: .*cannot replicate the value/;

# Let apply on b run a block of PL/pgSQL in a trigger of table fires, which belongs to eve.
sub trigger_create
{
	my ($g, $block) = @_;

	$g->ddl(<<"SQL");
CREATE ROLE eve; CREATE TABLE fires (id int PRIMARY KEY);
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS \$\$BEGIN $block; RETURN NULL; END\$\$;
CREATE TRIGGER fire AFTER INSERT ON fires FOR EACH ROW EXECUTE FUNCTION fire();
ALTER TABLE fires ENABLE REPLICA TRIGGER fire, OWNER TO eve; ALTER FUNCTION fire OWNER TO eve
SQL
}

# Return what code on b has logged with RAISE LOG 'noted: ...'.
sub noted
{
	my ($g) = @_;

	$g->sync;
	return join ' ', $g->node('b')->log_text =~ /LOG:  noted: (.*)/g;
}

# Let only a keep the rows of table t.
sub replica_drop
{
	my ($g) = @_;

	$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
	$g->eventually('b', q{SELECT pg_relation_size('t') = 0}) or die 'b keeps its replica';
}

cases([qw(a b)],
	'array_input: an array is split at the delimiter of its elements' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE DOMAIN area AS box; CREATE DOMAIN areas AS area[]; CREATE TABLE t (id int PRIMARY KEY, v areas[]);
INSERT INTO t VALUES (1, '{"{(1,1),(0,0)}";"{(2,2),(0,0)}"}')
SQL
		is($g->sql('b', 'SELECT v[2] FROM t'), '{(2,2),(0,0)}', 'arrays of boxes are separated by semicolons');
	},
	'check_options: the guards see each row that a statement stores' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v oidvector); INSERT INTO t VALUES (1)');
		like($g->sql_as('postgres', 'a', $_), $refused, $_)
		  foreach "INSERT INTO t VALUES (2, $unreadable)", "UPDATE t SET v = $unreadable";
	},
	'check_options: an update that changes a key or a partition is noticed, whichever way it takes' => sub {
		my ($g) = @_;
		my $n = 0;

		$g->ddl(<<'SQL');
CREATE TABLE plain (id int PRIMARY KEY, v int); CREATE TABLE fired (LIKE plain INCLUDING ALL);
CREATE TABLE parted (LIKE plain INCLUDING ALL) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (100); CREATE TABLE high PARTITION OF parted DEFAULT;
CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.id := new.id + 100; RETURN new; END';
CREATE TRIGGER move BEFORE UPDATE ON fired FOR EACH ROW EXECUTE FUNCTION move();
CREATE TRIGGER move BEFORE UPDATE ON low FOR EACH ROW EXECUTE FUNCTION move()
SQL
		foreach my $case (
			[ plain => 'UPDATE plain SET id = id + 100 WHERE id = N' ],
			[ plain => 'INSERT INTO plain VALUES (N) ON CONFLICT (id) DO UPDATE SET id = N + 100' ],
			[ fired => 'UPDATE fired SET v = 1 WHERE id = N' ],
			[ fired => 'INSERT INTO fired VALUES (N) ON CONFLICT (id) DO UPDATE SET v = 1' ],
			[ parted => 'UPDATE parted SET v = 1 WHERE id = N' ])
		{
			my ($table, $update) = @$case;

			$n++;
			$g->sql('b', 'SELECT replp2p.pause_apply()');
			$g->sql('a', "INSERT INTO $table VALUES ($n)");
			$g->captured('b');
			my $capture = $g->suspend('b', 'capture');
			$g->sql('b', "INSERT INTO $table VALUES ($n);" . $update =~ s/\bN\b/$n/gr . '; SELECT replp2p.resume_apply()');
			ok($g->waits_for_capture('b'), $update);
			kill 'CONT', $capture;
			$g->sync;
		}
		$g->same($_) foreach qw(plain fired parted);
	},
	'row_routing: the guards see each row that goes to a partition' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v oidvector) PARTITION BY LIST (id);
CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2);
INSERT INTO t VALUES (1)
SQL
		like($g->sql_as('postgres', 'a', "BEGIN; $_; ROLLBACK"), $refused, $_)
		  foreach "INSERT INTO t VALUES (2, $unreadable)", "UPDATE t SET id = 2, v = $unreadable WHERE id = 1",
		  "MERGE INTO t USING (SELECT 0 n) s ON id = 1 AND id = n WHEN NOT MATCHED THEN INSERT VALUES (2, $unreadable)";
	},
	'copy_state: the guards see the rows of COPY, and a copy from a peer checks no domain' => sub {
		my ($g) = @_;

		$g->ddl("CREATE TABLE loaded (id int PRIMARY KEY, v oidvector DEFAULT $unreadable)");
		like($g->sql_as('postgres', 'a', "COPY loaded (id) FROM STDIN;\n1\n\\.\n"), $refused, 'a row of COPY');

		$g->ddl('CREATE DOMAIN small AS int; CREATE TABLE t (id int PRIMARY KEY, n small); INSERT INTO t VALUES (1, 100)');
		$g->ddl('ALTER DOMAIN small ADD CHECK (VALUE < 10) NOT VALID');
		replica_drop($g);
		$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a,b}')});
		ok($g->eventually('b', q{SELECT pg_relation_size('t') > 0}), 'a new replica gets a value that violates its domain');
		unlike($g->node('b')->log_text, qr/violates check constraint/, 'without an error');
	},
	'function_address: the function of an ordinary role does not run as a superuser' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE ROLE eve; CREATE TABLE t (id int PRIMARY KEY);
CREATE FUNCTION who(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'noted: %', current_user; RETURN $1; END$$;
ALTER FUNCTION who OWNER TO eve; CREATE INDEX ON t (who(id))
SQL
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		is(noted($g), 'eve', "in the index of a superuser's table");
	},
	'now: a trigger in apply sees the time of the origin' => sub {
		my ($g) = @_;

		trigger_create($g, q{RAISE LOG 'noted: %', extract(epoch FROM now())});
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'INSERT INTO fires VALUES (1)');
		$g->captured('a');
		my $resumed = $g->sql('b', 'SELECT extract(epoch FROM now())');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		cmp_ok(noted($g) || 'inf', '<', $resumed, 'now() is before apply began');
	},
	'plpgsql_cache: a function is compiled again after a call with the search_path of another role' => sub {
		my ($g) = @_;

		# The type of the variable is eve's domain for as long as the first compilation counts.
		$g->ddl(<<'SQL');
CREATE SCHEMA own; GRANT USAGE ON SCHEMA own TO PUBLIC; CREATE DOMAIN own.text AS pg_catalog.text;
CREATE FUNCTION typed(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
DECLARE v text; BEGIN RAISE LOG 'noted: %', pg_typeof(v)::oid = 25; RETURN $1; END$$;
CREATE TABLE t (id int PRIMARY KEY); CREATE INDEX ON t (typed(id))
SQL
		trigger_create($g, q{PERFORM set_config('search_path', 'own, pg_catalog', true); PERFORM public.typed(NEW.id)});
		$g->sql('a', "INSERT INTO $_ VALUES (1)") foreach qw(fires t);
		is(noted($g), 'f t', 'the second call has the built-in type');
	},
	'query_snapshot: a function that waits holds no snapshot' => sub {
		my ($g) = @_;

		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'CREATE TABLE t ()');
		my $token = $g->sql('a', 'SELECT replp2p.current_token()');
		my $client = $g->psql('b', "SELECT replp2p.wait_for_token('$token', '10 min');\n");
		ok($g->eventually('b', "SELECT backend_xmin IS NULL FROM pg_stat_activity
			WHERE application_name = '$client->{application}' AND state = 'active' AND wait_event_type = 'Extension'"), 'while it waits');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		is($g->succeeded($client), 1, 'its query then ends as usual');
	},
	'replica_identity: the WAL has the old rows of a table without a key' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (n int); INSERT INTO t VALUES (1), (2)');
		$g->ddl('UPDATE t SET n = 3 WHERE n = 1; DELETE FROM t WHERE n = 2');
		is($g->sql('b', 'TABLE t'), 3, 'an update and a delete find their rows');
	},
	'setting_records: settings of the server take effect and are shown as we say' => sub {
		my ($g) = @_;

		trigger_create($g, q{BEGIN PERFORM set_config('exit_on_error', 'on', true); RAISE 'an error';
			EXCEPTION WHEN raise_exception THEN RAISE LOG 'noted: caught'; END});
		$g->sql('a', 'INSERT INTO fires VALUES (1)');
		is(noted($g), 'caught', 'exit_on_error does not end a worker');

		$g->sql('b', 'SELECT replp2p.set_maintenance(true)');
		is($g->sql('b', 'SHOW transaction_read_only'), 'on', 'a node in maintenance seems to be read-only');
		$g->sql('b', 'SELECT replp2p.set_maintenance(false)');
	},
	'table_methods: a statement on a shell uses the rows of the holder' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)');
		replica_drop($g);
		like($g->sql_as('postgres', 'b', 'INSERT INTO t VALUES (1, 0)'), qr/23505/, 'an insert finds a duplicate key');
		is($g->sql('b', 'UPDATE t SET n = n + 1 RETURNING n'), 1, 'an update finds its row');
	},
	'xact_flags: a commit empties a temporary table only once' => sub {
		my ($g) = @_;

		# This kind of index evaluates its expression when x is emptied. The server has emptied y just before.
		# A query after such a COMMIT in the same block fails an assertion of the server, also without replp2p.
		is($g->sql('a', <<'SQL'), 1, 'a row that the function of an index inserts in the commit stays');
CREATE TEMP TABLE x (i int) ON COMMIT DELETE ROWS; CREATE TEMP TABLE y () ON COMMIT DELETE ROWS;
CREATE FUNCTION pg_temp.run() RETURNS int LANGUAGE plpgsql AS $$BEGIN
	IF current_setting('test.inserts', true) = 'on' THEN SET test.inserts = off; INSERT INTO y DEFAULT VALUES; END IF;
	RETURN 1;
END$$;
CREATE FUNCTION pg_temp.one() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.run(); END';
DO $$BEGIN CREATE INDEX ON x USING spgist (int4range(i, pg_temp.one())); COMMIT; END$$;
DO $$BEGIN LOCK x IN ACCESS SHARE MODE; SET test.inserts = on; COMMIT; END$$;
BEGIN; SELECT count(*) FROM y; DROP TABLE x; COMMIT
SQL
	},
	'processes: a hint names the session that has a temporary object' => sub {
		my ($g) = @_;
		my $session = $g->node('b')->background_psql('postgres');

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY)');
		my $pid = $session->query_safe('CREATE TEMP VIEW v AS TABLE t; SELECT pg_backend_pid()');
		$g->sql('a', 'SET replp2p.ddl_lock = force; DROP TABLE t');
		ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() WHERE hint ~ 'PID $pid has'"), 'it prevents DROP TABLE');
		$session->quit;
		$g->sync;
	},
	'hidden_delete: the row that reserves a key is in no scan, and is not decoded' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1)');
		$g->sql('a', q{SELECT replp2p.set_conflict_handler('t', 'by_column')});
		$g->sync;
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('a', 'UPDATE t SET v = 1');
		$g->sql('b', q{DELETE FROM t; SELECT pg_create_logical_replication_slot('watch', 'test_decoding')});
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql('b', <<~'SQL'), "0\n0\n", 'nobody sees it');
			CHECKPOINT; SELECT count(*) FROM pg_logical_slot_get_changes('watch', NULL, NULL) WHERE data ~ '^table public';
			SELECT count(*) FROM t; SELECT pg_drop_replication_slot('watch')
			SQL
		# the deleted row is (0,1), and each attempt of apply stores one
		is($g->sql('b', q{INSERT INTO t VALUES (1) RETURNING ctid > '(0,2)'}), 't', 'though it was stored');
	},
	'interrupts: a function in apply is canceled after its time limit' => sub {
		my ($g) = @_;

		trigger_create($g, q{BEGIN PERFORM pg_sleep(600); EXCEPTION WHEN query_canceled THEN RAISE LOG 'noted: canceled'; END});
		$g->set('b', 'replp2p.change_timeout', '100ms');
		$g->sql('a', 'INSERT INTO fires VALUES (1)');
		like(noted($g), qr/canceled/, 'the function gets the error');
	},
	'commit_queue: the sync worker notices that a commit waits' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY)');
		$g->set('a', 'replp2p.synchronous_timeout', '100ms');
		$g->set('a', 'synchronous_standby_names', 'replp2p');
		$g->eventually('a', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication}) or die 'no sync worker';
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		my $client = $g->psql('a', "SET synchronous_commit = remote_apply; INSERT INTO t VALUES (1);\n");
		ok($g->wait_until(sub { $g->node('a')->log_text =~ /commits no longer wait for other nodes/ }), 'the timeout ends the wait');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		is($g->succeeded($client), 1, 'the commit returns');
	},
	'reorder_buffer: decoding does not store the messages of users' => sub {
		my ($g) = @_;
		my $stored = 'SELECT sum(spill_bytes + stream_bytes) FROM pg_stat_replication_slots';
		my $before = $g->sql('a', $stored);

		$g->ddl(<<'SQL');
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
SELECT count(pg_logical_emit_message(true, 'user', repeat('x', 1000000))) FROM generate_series(1, 70); INSERT INTO t VALUES (2)
SQL
		is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'the rows around them arrive');
		is($g->sql('a', $stored), $before, 'nothing was spilled or streamed');
	});
done_testing();
