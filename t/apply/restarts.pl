# The apply worker starts again, and continues after its last commit.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	# Only a commit counts as progress. PostgreSQL 16 and later also record the position of a replication
	# origin when a transaction aborts.
	'A change that fails, or is being applied, when the node stops is applied after the restart' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t VALUES (1, 'one');
			SQL

		$g->ddl_alone('a', 'ALTER TABLE t ADD COLUMN more text');
		$g->sql('a', "INSERT INTO t VALUES (2, 'two', 'more'); UPDATE t SET v = 'after it' WHERE id = 1");
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'a change fails');
		$g->restart('b', 'fast');
		$g->up('b');
		$g->ddl_alone('b', 'ALTER TABLE t ADD COLUMN more text');
		$g->sync;
		$g->same('t', 'it is applied after a restart, once it can be');

		my $blocker = $g->client('b', '', 'psql', '-XAtq', '-c', 'BEGIN', '-c', 'SELECT FROM t WHERE id = 1 FOR UPDATE',
			'-c', 'SELECT pg_sleep(600)');
		$g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'");
		$g->sql('a', "INSERT INTO t VALUES (3, 'three'); UPDATE t SET v = 'last' WHERE id = 1");
		ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity
			WHERE backend_type = 'replp2p apply' AND wait_event_type = 'Lock'"), 'a change waits for a client');
		$g->restart('b', 'fast');
		$blocker->{handle}->finish;
		$g->up('b');
		$g->sync;
		$g->same('t', 'it is applied after a restart in the middle');
	});

# Two ends of the worker during one change usually mean that the change ends it.
my %stops = (
	'a fast shutdown' => sub { $_[0]->restart('b', 'fast') },
	'an immediate shutdown' => sub { $_[0]->restart('b', 'immediate') },
	'a kill of the postmaster' => sub {
		my ($g) = @_;

		# the worker notices its wait at the next tick of its timer
		$g->eventually('b', q{SELECT count(*) > 0 FROM pg_locks WHERE waitstart < now() - interval '0.5 s'});
		$g->kill_postmaster('b');
		$g->node('b')->start;
	});

sub restarted_twice
{
	my ($g, $how, $wait_event) = @_;

	foreach (1, 2)
	{
		$g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND wait_event = '$wait_event'")
		  or die 'the change does not wait';
		$stops{$how}->($g);
		$g->up('b');
	}
	ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND wait_event = '$wait_event'"),
		"after $how, twice, the change runs again");
	is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 0, 'and has not failed');
	return;
}

cases([qw(a b)], { conf => "max_prepared_transactions = 1\nreplp2p.change_timeout = 1h\n" },
	'Restarts do not count against a change that waits for a lock' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)');
		$g->sql('b', q{BEGIN; SELECT FROM t FOR UPDATE; PREPARE TRANSACTION 'x'});
		$g->sql('a', 'UPDATE t SET v = 1');
		restarted_twice($g, 'a kill of the postmaster', 'transactionid');
		$g->sql('b', q{COMMIT PREPARED 'x'});
		$g->sync;
		$g->same('t');
	},
	'Shutdowns do not count against a change that is running' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY);
			CREATE TABLE go (id int PRIMARY KEY);
			CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS
				'BEGIN WHILE NOT EXISTS (SELECT FROM public.go) LOOP PERFORM pg_sleep(0.1); END LOOP; RETURN NULL; END';
			CREATE TRIGGER slow AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION slow();
			ALTER TABLE t ENABLE REPLICA TRIGGER slow;
			SQL
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		restarted_twice($g, $_, 'PgSleep') foreach 'a fast shutdown', 'an immediate shutdown';
		$g->sql('b', 'INSERT INTO go VALUES (1)');
		$g->sync;
		$g->same('t');
	});

cases([qw(a b c)],
	# A batch is read as a whole or not at all. So the pass over the logs at the start must read the batch
	# that is only partly applied, and use the part that is. Here a deletes a row and empties a table, and
	# then changes a row that b holds locked. All of this is in one batch, because capture on a is stopped in
	# the meantime. c had changed the deleted row and filled the table, earlier and concurrently, and b
	# receives these changes last.
	'After a restart between two transactions of one batch, apply knows what the first one has deleted' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			CREATE TABLE emptied (id int PRIMARY KEY);
			INSERT INTO t VALUES (1, 'start'), (2, 'start');
			SQL

		$g->turn_is_free('a');    # the end of the turn is a batch of its own
		$g->batches_untimed('a');
		$g->sync;
		$g->sql($_, "SELECT replp2p.pause_apply('c')") foreach ('a', 'b');
		$g->sql('c', "UPDATE t SET v = 'earlier' WHERE id = 1; INSERT INTO emptied VALUES (1)");

		my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0);
		$session->query_safe('BEGIN; SELECT v FROM t WHERE id = 2 FOR UPDATE');

		my $batches = $g->sql('a', 'SELECT captured_batches FROM replp2p.stat_capture');
		my $capture = $g->suspend('a', 'capture');
		$g->sql('a', 'BEGIN; DELETE FROM t WHERE id = 1; SET replp2p.ddl_lock = force; TRUNCATE emptied; COMMIT');
		$g->sql('a', "UPDATE t SET v = 'later' WHERE id = 2");
		kill 'CONT', $capture;
		$g->sql('a', 'SELECT replp2p.current_token()');
		is($g->sql('a', 'SELECT captured_batches FROM replp2p.stat_capture'), $batches + 1,
			'two transactions are in one batch');

		my $waits = "FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND wait_event_type = 'Lock'";
		ok($g->eventually('b', "SELECT count(*) = 1 $waits"), 'the second one waits for a row');
		is($g->sql('b', 'SELECT count(*) FROM t WHERE id = 1'), 0, 'the first one is applied');
		my $apply = $g->pid('b', 'apply');
		kill 'TERM', $apply;
		ok($g->eventually('b', "SELECT count(*) = 1 $waits AND pid <> $apply"), 'apply has started again, and waits again');
		$session->query_safe('ROLLBACK');
		$session->quit;

		$g->sync('a');
		$g->sql($_, "SELECT replp2p.resume_apply('c')") foreach ('a', 'b');
		$g->sync;
		$g->same($_) foreach ('t', 'emptied');
		is($g->sql('b', 'SELECT id, v FROM t'), '2|later', 'what was deleted stays so');
		is($g->sql('b', 'SELECT count(*) FROM emptied'), 0, 'what was emptied stays so');
	});

done_testing();
