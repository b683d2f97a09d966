# Something changes while a statement or a cursor uses a shell. The client gets the right rows or an error,
# and the server does not crash.
use strict;
use warnings;
use File::Path qw(rmtree);
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Placement;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING);

cases([qw(a b)],
	"An update sends the row that it has read, also if the table's definition is read again meanwhile" => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t ALTER v SET STORAGE EXTERNAL;
			INSERT INTO t VALUES (1, 'old');
			SQL
		place($g, 'a', 't');

		# The writer waits inside heap_update(), where it stores the long value.
		my ($holder, $writer) = map { $g->node('b')->background_psql('postgres') } 1 .. 2;
		my $toast = $g->sql('b', q{SELECT reltoastrelid::regclass FROM pg_class WHERE relname = 't'});

		$holder->query_safe("SET replp2p.replicate_ddl = off; BEGIN; REINDEX TABLE $toast");
		$writer->query_until(qr/begun/, "\\echo begun\nUPDATE t SET v = repeat('b', 5000);\n");
		$g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE relation = '$toast'::regclass AND NOT granted") or die;
		$g->ddl(q{UPDATE t SET v = 'unseen'});
		$g->ddl_alone('b', 'GRANT SELECT ON t TO PUBLIC');
		$holder->query_safe('ROLLBACK');
		$writer->query_safe('SELECT');
		$_->quit for $holder, $writer;
		$g->sync;
		is($g->sql('a', 'SELECT length(v) FROM t'), 5000, 'the later update wins');
		is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE relation = 't'::regclass}), 1,
			'and the holder reports the update that it has not seen');
	},

	'A client is told to retry if the holder is ahead by a schema change' => sub {
		my ($g) = @_;
		my @changes = ('DROP v', 'RENAME v TO w', 'ALTER v TYPE text', 'ALTER id TYPE bigint', 'OWNER TO heir',
			'RENAME TO renamed', 'SET SCHEMA elsewhere');

		$g->ddl(join ';', 'CREATE ROLE heir; CREATE SCHEMA elsewhere',
			map { "CREATE TABLE t$_ (id int PRIMARY KEY, v int, k int); INSERT INTO t$_ VALUES (1, 1, 1)" } keys @changes);
		place($g, 'a', map { "t$_" } keys @changes);
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		while (my ($i, $change) = each @changes)
		{
			$g->sql('a', "ALTER TABLE t$i $change");
			like($g->sql_as('postgres', 'b', "UPDATE t$i SET v = 2 WHERE id = 1; SELECT max(v), max(id) FROM t$i"),
				qr/(ERROR:  40001.*){2}/s, $change);
		}
		$g->sql('b', 'SELECT replp2p.resume_apply()');
	},

	# Nothing would check its key, and it would replace a row.
	'A statement routes no row to a shell that is attached while it runs' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE copied (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
			CREATE TABLE moved (LIKE copied INCLUDING ALL) PARTITION BY RANGE (id);
			CREATE TABLE moved_0 PARTITION OF moved FOR VALUES FROM (10) TO (20);
			INSERT INTO moved VALUES (10, 'writer');
			CREATE TABLE copied_1 (LIKE copied INCLUDING ALL); INSERT INTO copied_1 VALUES (1, 'owner');
			CREATE TABLE moved_1 (LIKE copied INCLUDING ALL); INSERT INTO moved_1 VALUES (1, 'owner');
			CREATE FUNCTION waits() RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN PERFORM pg_advisory_xact_lock(1); PERFORM FROM pg_am; RETURN 1; END';
			CREATE FUNCTION waits_later() RETURNS int VOLATILE LANGUAGE plpgsql
				AS 'BEGIN PERFORM pg_advisory_xact_lock(1); PERFORM FROM pg_am; RETURN 1; END';
			SQL
		place($g, 'a', qw(copied_1 moved_1));
		my ($gate, $writer) = map { $g->node('b')->background_psql('postgres', on_error_stop => 0) } 1, 2;

		foreach my $case ([ copied => "COPY copied FROM STDIN WHERE waits() = 1;\n1\twriter\n\\.\n" ],
			[ moved => "UPDATE moved SET id = waits_later();\n" ])
		{
			my ($table, $statement) = @$case;

			$gate->query_safe('BEGIN; SELECT pg_advisory_xact_lock(1)');
			$writer->{stderr} = '';
			$writer->query_until(qr/go/, "\\echo go\n$statement");
			$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
			$g->ddl("ALTER TABLE $table ATTACH PARTITION ${table}_1 FOR VALUES FROM (0) TO (10)");
			$gate->query_safe('COMMIT');
			$writer->query('SELECT 1');
			like($writer->{stderr}, qr/was attached during this statement/, "a row that is $table is refused");
			$g->sync;
			is($g->sql('a', "TABLE ${table}_1"), '1|owner', 'and the existing row stays');
		}
		$_->quit foreach $gate, $writer;
	},

	# The scan must not take the value of the old key for one of the new key.
	'A function that the planner calls can change the key of a shell whose scan is planned already' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA mallory AUTHORIZATION mallory; SET ROLE mallory;
			CREATE TABLE t (id bigint PRIMARY KEY, v text NOT NULL);
			CREATE FUNCTION run(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN EXECUTE $1; RETURN true; END$$;
			CREATE FUNCTION in_planner(text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN mallory.run($1); END$$;
			SQL
		place($g, 'b', 'mallory.t');

		foreach my $node (qw(b a))    # b has an ordinary table
		{
			my (undef, undef, $error) = $g->node($node)->psql('postgres', <<~'SQL', extra_params => [ '-U', 'mallory' ]);
				BEGIN;
				SELECT (SELECT v FROM t WHERE id = 4096) WHERE in_planner('ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v)');
				ROLLBACK;
				SQL
			note $error;
			unlike($error, qr/server closed the connection|connection to server was lost/, "$node does not crash");
		}
	},

	'WHERE CURRENT OF is refused if the base row of the cursor was rolled back and vacuumed' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE writer LOGIN;
			CREATE TABLE t (id int PRIMARY KEY, v int);
			INSERT INTO t VALUES (1, 1);
			GRANT SELECT, UPDATE ON t TO writer;
			SQL
		place($g, 'b', 't');
		my $node = $g->node('a');
		my $dsn = $node->connstr('postgres');

		# The VACUUM stands for autovacuum.
		my (undef, $out, $error) = $node->psql('postgres', <<~"SQL", on_error_stop => 0, extra_params => [ '-U', 'writer' ]);
			BEGIN;
			DECLARE c CURSOR FOR SELECT * FROM (SELECT * FROM t FOR UPDATE) s ORDER BY v;
			SAVEPOINT s; FETCH c; ROLLBACK TO s;
			\\! psql -X "$dsn" -c "VACUUM (TRUNCATE false) t"
			UPDATE t SET v = 2 WHERE CURRENT OF c;
			ROLLBACK; SELECT 'alive';
			SQL
		like($out, qr/VACUUM/, 'the shell is vacuumed');
		like($error, qr/is no longer known/, 'the update is refused');
		like($out, qr/alive/, 'the server survives') or diag $error;
	},

	'A cursor does not use the ctid of a base row that was stored later, and then rolled back' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE writer LOGIN;
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t SELECT i, 'committed' FROM generate_series(1, 1000) i;
			CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO u TABLE t;
			GRANT SELECT, UPDATE ON t, u TO writer;
			SQL
		place($g, 'b', qw(t u));
		my $dsn = $g->node('a')->connstr('postgres');

		# The VACUUM stands for autovacuum.
		my sub after_rollback
		{
			my ($table, $query, $other) = @_;
			return $g->sql_as('writer', 'a', <<~"SQL");
				BEGIN;
				DECLARE locker CURSOR FOR SELECT * FROM $table FOR UPDATE;
				DECLARE c CURSOR FOR $query;
				SAVEPOINT s; MOVE ALL locker; FETCH c; ROLLBACK TO s;
				\\! psql -X "$dsn" -c "VACUUM (TRUNCATE false) $table" -c "$other"
				MOVE 400 c; FETCH 3 c;
				ROLLBACK; SELECT 'alive';
				SQL
		}
		unlike(after_rollback('t', 'TABLE t', q{BEGIN; INSERT INTO t SELECT i, 'secret' FROM generate_series(2001, 4000) i; ROLLBACK}),
			qr/secret/, 'she reads no row that was never committed');
		my $out = after_rollback('u', 'SELECT * FROM u ORDER BY id::text FOR UPDATE', 'SELECT');
		like($out, qr/alive/, 'the server survives');
		unlike($out, qr/XX00|invisible tuple|status of transaction/, 'no vacuumed slot is locked');
		note $out;
	},

	'A snapshot never sees a new replica as empty but survives a rejoin, which idle locks do not stop' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id bigserial PRIMARY KEY);
			CREATE TABLE placed (id int PRIMARY KEY);
			INSERT INTO placed VALUES (1);
			SQL

		my sub session
		{
			my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0);

			$session->query_safe(shift);
			return $session;
		}

		# Return the result or the error of the last query of a session.
		my sub last_answer
		{
			my ($session, $query) = @_;
			my $answer = $session->query($query) . $session->{stderr};

			$session->quit;
			return $answer;
		}

		my sub b_loses_slot
		{
			$g->node('b')->stop;
			rmtree(glob $g->node('b')->data_dir . '/pg_replslot/*');
			$g->sql('a', shift);
			$g->node('b')->start;
		}

		my sub b_rejoins
		{
			$g->sync;
			$g->sql('a', q{SELECT replp2p.evict_node('b')});
			$g->eventually('b', q{SELECT status = 'evicted' FROM replp2p.local_node});
			$g->sql('b', sprintf q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()'));
		}

		my $reader = session('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
		b_rejoins();
		$g->ready('b');
		is(last_answer($reader, 'SELECT count(*) FROM t'), 0, 'a rejoin that runs no command disturbs no reader');

		$g->ddl('CREATE TABLE returned (id int PRIMARY KEY); INSERT INTO returned VALUES (1)');
		$reader = session('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
		$g->sql('a', q{SELECT replp2p.set_placement('returned', nodes => '{a}')});
		$g->eventually('b', q{SELECT pg_relation_size('returned') = 0}) or die;
		$g->sql('a', q{SELECT replp2p.set_placement('returned', replicas => NULL)});
		$g->eventually('b', 'SELECT NOT EXISTS (TABLE replp2p.aside_tables) AND NOT EXISTS (TABLE pg_seclabel)') or die;
		like(last_answer($reader, 'TABLE returned'), qr/ERROR.*returned/, 'a mere reader notices that a table was away');

		my $cursor = session(q{BEGIN; DECLARE c CURSOR FOR SELECT table_to_xml(r::regclass, true, true, '') FROM unnest(ARRAY['placed']) r});
		my $early = session('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
		$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a}')});
		$g->eventually('b', q{SELECT pg_relation_size('placed') = 0}) or die;
		$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a,b}')});
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.aside_tables') or die;
		like(last_answer($cursor, 'FETCH c'), qr/ERROR.*placed/, 'a cursor notices that a replica was filled again');

		my $writer = session('BEGIN; SELECT txid_current()');	# the join waits for it
		b_rejoins();
		like(last_answer($early, 'TABLE placed'), qr/ERROR.*placed/, 'so does a transaction during a rejoin');
		$writer->quit;
		$g->ready('b');

		# A missed command waits for its lock only for a second at a time.
		$g->set('b', 'replp2p.blocker_timeout', '3s');
		foreach ([ 'rejoin', 'ALTER TABLE t ADD x int', 'TABLE t' ], [ 'restore_group', 'SELECT', 'DELETE FROM t_id_seq' ])
		{
			my ($function, $missed, $locking) = @$_;

			b_loses_slot("SET replp2p.ddl_lock = force; $missed");
			$g->node('a')->stop if $function eq 'restore_group';
			my $holder = session("SET application_name = holder; BEGIN; PREPARE p AS $locking");
			my $caller = session('SELECT 1');
			$caller->query_until(qr/started/, "\\echo started\nSELECT replp2p.$function();\n");
			ok($g->eventually('b', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = 'holder'}),
				"$function() ends an idle lock");
			$holder->{run}->kill_kill;
			$caller->quit;
			$g->ready('b');
		}
	});

done_testing();
