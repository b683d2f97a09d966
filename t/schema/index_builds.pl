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

# Let that function hang on a node, until the returned session quits.
sub brake
{
	my ($g, $name) = @_;
	my $session = $g->node($name)->background_psql('postgres');

	$session->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
	return $session;
}

# Keep a concurrent build on a node from ending, until the returned session quits.
sub old_snapshot
{
	my ($g, $name) = @_;
	my $session = $g->node($name)->background_psql('postgres');

	$session->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
	return $session;
}

# Return how often apply has ended a schema worker on b.
sub interruptions
{
	return scalar(() = $_[0]->node('b')->log_text =~ /terminating background worker "replp2p schema"/g);
}

sub rejoin_begin
{
	my ($g, $name, $sponsor) = @_;

	$g->sync;
	$g->sql($sponsor, "SELECT replp2p.evict_node('$name')");
	$g->sql($name, sprintf("SELECT replp2p.rejoin('%s')", $g->sql($sponsor, 'SELECT replp2p.create_invite()')));
}

my $TABLES = <<"SQL";
CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL); INSERT INTO t VALUES (1, 1);
CREATE TABLE parent (id int NOT NULL, v int NOT NULL) PARTITION BY RANGE (v);
$HANGS
SQL
my $ATTACH = 'ALTER TABLE parent ATTACH PARTITION t DEFAULT';

# The commands that need the unique index i on t (v): what precedes the index, and the command.
my @NEEDING = (
	[ 'A foreign key', '', 'CREATE TABLE child (v int PRIMARY KEY REFERENCES t (v))' ],
	[ 'CLUSTER ON', '', 'ALTER TABLE t ADD w int; ALTER TABLE t CLUSTER ON i' ],
	[ 'A new partition', 'CREATE UNIQUE INDEX ON parent (v)', $ATTACH ],
	[ 'An index of the parent', $ATTACH, 'CREATE UNIQUE INDEX ON parent (v)' ]);

sub needing_case
{
	my ($name, $before, $command) = @{ $_[0] };

	return "$name waits for its index, and lets it be built" => sub {
		my ($g) = @_;

		$g->ddl("$TABLES $before");
		my $reader = old_snapshot($g, 'b');

		$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)');
		$g->eventually('b', "SELECT count(*) = 1 $BUILDERS AND wait_event = 'virtualxid'") or die 'no build';
		$g->sql('a', "BEGIN; $command; COMMIT");
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes
			WHERE error_message ~ 'index "i" is not built yet; a build waits for the session'}), 'apply says for what it waits');
		is(interruptions($g), 1, 'it has interrupted the build once');
		$reader->quit;
		$g->sync;
		ok($g->eventually('b', $ALL_BUILT), 'all indexes are valid');
		is($g->schema('b'), $g->schema('a'), 'the schemas are equal');
	};
}

cases([qw(a b)],
	(map { needing_case($_) } @NEEDING),

	'Other commands do not wait for a build, and it follows them' => sub {
		my ($g) = @_;

		$g->ddl("CREATE ROLE ana; CREATE ROLE bob; GRANT CREATE ON SCHEMA public TO ana, bob; SET ROLE ana; $TABLES");
		my $brake = brake($g, 'b');

		$g->sql('a', 'SET ROLE ana; CREATE INDEX CONCURRENTLY i ON t (hangs(v))');
		$g->eventually('b', "SELECT count(*) = 1 $BUILDERS AND wait_event = 'PgSleep'") or die 'no build';
		$g->sql('a', <<~'SQL');
			BEGIN; SET ROLE ana; CREATE TABLE twin (LIKE t INCLUDING INDEXES);
			CREATE MATERIALIZED VIEW shown AS SELECT 1; RESET ROLE;
			ALTER TABLE t ADD w int; ALTER TABLE t RENAME v TO u; ALTER TABLE t RENAME TO s; ALTER INDEX i RENAME TO j;
			REASSIGN OWNED BY ana TO bob; DROP OWNED BY ana; DROP ROLE ana; INSERT INTO s VALUES (2, 2); COMMIT
			SQL
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM s'), 2, 'rows go on');
		$brake->quit;
		ok($g->eventually('b', $ALL_BUILT), 'the index and the view are filled for their new owner');
		is($g->schema('b'), $g->schema('a'), 'the schemas are equal');
		is($g->sql('b', 'SET enable_seqscan = off; SELECT count(*) FROM s WHERE hangs(u) > 0'), 2, 'the index has all rows');
	},

	'TRUNCATE and DROP do not wait for a build' => sub {
		my ($g) = @_;

		$g->ddl($TABLES);
		foreach my $command ("DROP INDEX i; DROP FUNCTION hangs; $HANGS", 'TRUNCATE t')
		{
			my $brake = brake($g, 'b');

			$g->sql('a', 'CREATE INDEX CONCURRENTLY i ON t (hangs(v))');
			$g->eventually('b', "SELECT count(*) = 1 $BUILDERS AND wait_event = 'PgSleep'") or die 'no build';
			$g->sql('a', "BEGIN; $command; COMMIT");
			$g->sync;
			$brake->quit;
		}
		ok($g->eventually('b', $ALL_BUILT), 'nothing is left to do');
		is($g->schema('b'), $g->schema('a'), 'the schemas are equal');
	},

	'A client cannot put another index in the place of one that is not built' => sub {
		my ($g) = @_;

		$g->ddl("$TABLES CREATE UNIQUE INDEX ON parent (v)");
		$g->change_alone('b', 't', 'INSERT INTO t VALUES (2, 1)');
		$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)');
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE error ~ 'is duplicated'}), 'the build fails');
		ok($g->eventually('b', q{WITH put_off AS (UPDATE replp2p.schema_states SET next_attempt = now() + '5 min'
			WHERE state = 'waiting' RETURNING 1) SELECT count(*) = 1 FROM put_off}), 'and is to be retried');
		$g->change_alone('b', 't', 'DELETE FROM t WHERE id = 2');
		like($g->sql_as($g->sql('b', 'SELECT user'), 'b', $ATTACH), qr/index "i" is not built yet/, 'the command is refused');
		$g->sql('b', 'UPDATE replp2p.schema_states SET next_attempt = now()');
		ok($g->eventually('b', $ALL_BUILT), 'the next attempt succeeds');
	},

	'A unique index that is built concurrently becomes the key of its table' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (team int NOT NULL, person int NOT NULL, v int); INSERT INTO t VALUES (1, 1, 0)');
		my $reader = old_snapshot($g, 'b');

		$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY once ON t (team, person); UPDATE t SET v = 1');
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_progress_create_index WHERE command = 'CREATE INDEX CONCURRENTLY'}),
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
			CREATE INDEX plain ON part (upper(v)); ALTER TABLE part CLUSTER ON plain;
			COMMIT;
			SQL
		ok($g->eventually('b', $ALL_BUILT), 'all indexes are valid');
		is($g->sql('b', q{SET enable_seqscan = off; SELECT id FROM t WHERE lower(v) = 'one'}), 1, 'and have the rows');
	},

	'The indexes of one table are built one at a time' => sub {
		my ($g) = @_;

		$g->ddl("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); $HANGS");
		my $brake = brake($g, 'b');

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
	},

	'A node that joins gets what its sponsor has not filled yet, and so does one that joins again' => sub {
		my ($g) = @_;

		$g->ddl($TABLES);
		my $brake = brake($g, 'b');

		$g->sql('a', <<~'SQL');
			BEGIN; CREATE ROLE ana; ALTER TABLE t OWNER TO ana; GRANT CREATE ON SCHEMA public TO ana; SET ROLE ana;
			CREATE INDEX i ON t (hangs(v)); CREATE MATERIALIZED VIEW shown AS SELECT 1 / pg_try_advisory_xact_lock_shared(1)::int;
			ALTER TABLE t RENAME v TO u; ALTER TABLE t RENAME TO s; ALTER INDEX i RENAME TO "J";
			ALTER MATERIALIZED VIEW shown RENAME TO seen; COMMENT ON INDEX "J" IS E'it\'s\n\\';
			ALTER INDEX "J" ALTER 1 SET STATISTICS 7; ALTER INDEX "J" DEPENDS ON EXTENSION plpgsql; COMMIT
			SQL
		$g->sync;
		$g->add_cluster('c');
		$g->join('c', 'b');
		ok($g->eventually('c', $ALL_BUILT), 'the new node has filled all');
		is($g->sql('c', 'TABLE seen'), 1, 'also the view');
		is($g->schema('c'), $g->schema('a'), 'its schema is equal');

		rejoin_begin($g, 'c', 'b');
		ok($g->eventually('c', 'SELECT replp2p.is_ready()'), 'it joins again by that sponsor') or diag $g->findings('c', 'ready');

		rejoin_begin($g, 'b', 'a');
		$g->eventually('b', "SELECT count(*) = 0 $BUILDERS") or die 'the builds go on';
		$brake->quit;
		ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'the sponsor itself joins again') or diag $g->findings('b', 'ready');
		ok($g->eventually($_, $ALL_BUILT), "$_ has filled all") foreach qw(b c);
		is($g->sql('b', 'TABLE seen'), 1, 'also the view');
		$g->same_database;
	});

done_testing();
