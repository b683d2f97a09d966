# Other nodes build some indexes in the background. Each build ends, and so does each command that needs its index.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my $ALL_BUILT = q{SELECT (SELECT bool_and(indisvalid) FROM pg_index) AND bool_and(state = 'applied') FROM replp2p.schema_changes};
my $BUILDERS = q{FROM pg_stat_activity WHERE backend_type = 'replp2p schema'};

# A function that does not return while a client of its node has advisory lock 1.
my $HANGS = <<'SQL';
CREATE FUNCTION hangs(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	WHILE NOT pg_try_advisory_xact_lock_shared(1) LOOP
		PERFORM pg_sleep(0.05);
	END LOOP;
	RETURN id;
END $$;
SQL

cases([qw(a b)],
	'A unique index that is built concurrently becomes the key of its table' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (team int NOT NULL, person int NOT NULL, v int); INSERT INTO t VALUES (1, 1, 0)');
		my $reader = $g->node('b')->background_psql('postgres');

		# the build waits for this snapshot
		$reader->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
		$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY once ON t (team, person); UPDATE t SET v = 1');
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_progress_create_index WHERE command = 'REINDEX CONCURRENTLY'}),
			'the other node builds it concurrently, too');
		$reader->quit;
		$g->sync;
		is($g->sql('b', q{SELECT indisreplident FROM pg_index WHERE indexrelid = 'once'::regclass}), 't', 'it is the key there');
		$g->same('t');
	},

	'A transaction can use the index that it creates' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE ana; GRANT CREATE ON SCHEMA public TO ana; SET ROLE ana;
			CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF t DEFAULT;
			INSERT INTO t VALUES (1, 'One');
			BEGIN;
			CREATE INDEX of_all ON ONLY t (lower(v)); CREATE INDEX of_part ON part (lower(v));
			ALTER INDEX of_all ATTACH PARTITION of_part;
			COMMIT;
			SQL
		ok($g->eventually('b', $ALL_BUILT), 'all indexes are valid');
		is($g->sql('b', q{SET enable_seqscan = off; SELECT id FROM t WHERE lower(v) = 'one'}), 1, 'and have the rows');
	},

	'The indexes of one table are built one at a time' => sub {
		my ($g) = @_;
		my $brake = $g->node('b')->background_psql('postgres');

		$g->ddl("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); $HANGS");
		$brake->query_safe('SELECT pg_advisory_lock(1)');
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'CREATE INDEX CONCURRENTLY ON t (hangs(id)); CREATE INDEX CONCURRENTLY ON t (hangs(-id));
			CREATE MATERIALIZED VIEW later AS SELECT 1');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		$g->sync;
		$g->eventually('b', "SELECT count(*) = 1 $BUILDERS AND wait_event = 'PgSleep'");
		# a command that takes long lets a second process start
		$g->sql('b', q{UPDATE replp2p.schema_states SET since = since - interval '1 h'});
		ok($g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'later'}), 'another process has passed the second index');
		is($g->sql('b', "SELECT count(*) $BUILDERS AND wait_event_type = 'Lock'"), 0, 'none waits for the first build');
		$brake->quit;
		ok($g->eventually('b', $ALL_BUILT), 'all are built');
		unlike($g->node('b')->log_text, qr/deadlock detected/, 'without a deadlock');
	});

done_testing();
