# LOCK TABLE and TRUNCATE under load, in deadlocks, and with members that restart, are behind or are down.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure;
use Replp2p::Ends;
use Replp2p::Leader;
use Replp2p::TableLocks;
use Test::More;

my $schema = q{CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (0, 0);
	CREATE TABLE u (LIKE t INCLUDING ALL); CREATE TABLE w (LIKE t INCLUDING ALL)};
my $add_one = 'BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK t; UPDATE t SET v = v + 1 WHERE id = 0; COMMIT';

may_end(qr/^capture: signal 9/);

sub left_out { my ($g, $name) = @_; return scalar(() = $g->node($name)->log_text =~ /locks of tables go on without/g) }

# Kill a process, and wait until its server has shut down for that reason.
sub crash_server
{
	my ($g, $name, $pid) = @_;

	$g->crash($name, $pid);
	$g->wait_until(sub { !-e $g->node($name)->data_dir . '/postmaster.pid' }) or die "$name does not shut down";
	$g->node($name)->stop('immediate', fail_ok => 1);
	return;
}

# Each step is [node, first statement, second statement]. Return the errors of the second statements.
sub cycle
{
	my ($g, @steps) = @_;
	my @sessions = map { session($g, $_->[0]) } @steps;

	is(said($sessions[$_], "BEGIN; $steps[$_][1]"), '', "$steps[$_][0]: $steps[$_][1]") foreach keys @steps;
	$sessions[$_]->start("$steps[$_][2]; COMMIT") foreach keys @steps;
	return join ' ', map { $_->finish; $_->messages =~ /ERROR:\s+(\w+)/g } @sessions;
}

cases([qw(a b c)], { schema => $schema },
	'Clients of all nodes add to a sum under a lock, beside writers' => sub {
		my ($g) = @_;
		my @clients = map { $g->psql($_, "$add_one;\n" x 25) } $g->names, $g->names;

		push @clients, $g->psql('c', join '', map { "INSERT INTO t VALUES ($_);\n" } 1 .. 25);
		is($g->succeeded(@clients), 7, 'none fails');
		ends_well($g);
		is($g->sql('a', 'SELECT sum(v), count(*) FROM t'), '150|26', 'the sum is exact');
	},

	'A job archives and truncates a table, and a migration replaces it, while other nodes insert' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE log (id serial PRIMARY KEY); CREATE TABLE archive (id int PRIMARY KEY)');
		my @writers = map { $g->psql($_, "INSERT INTO log DEFAULT VALUES;\n" x 600) } qw(b c);
		my $copy = 'CREATE TABLE n (LIKE log INCLUDING ALL); INSERT INTO n TABLE log; ALTER SEQUENCE log_id_seq OWNED BY n.id; DROP TABLE log; ALTER TABLE n RENAME TO log';
		$g->eventually('a', 'SELECT count(*) > 0 FROM log');
		$g->sql('a', "$LONG_TIMEOUT BEGIN; LOCK log; " . ($_ == 3 ? $copy : 'INSERT INTO archive TABLE log; TRUNCATE log') . '; COMMIT') foreach 1 .. 8;
		is($g->succeeded(@writers), 2, 'no writer fails');
		ends_well($g);
		is($g->sql('a', 'SELECT count(*) FROM (TABLE log UNION ALL TABLE archive) x'), 1200, 'no row is lost');
	},

	'A large transaction is applied to a table that it has closed' => sub {
		my ($g) = @_;

		$g->sql('a', 'BEGIN; LOCK u; INSERT INTO u SELECT generate_series(1, 150000); COMMIT');
		is($g->sql('b', 'BEGIN; LOCK u; SELECT count(*) FROM u; COMMIT'), 150000, 'and the next lock sees it');
		is(left_out($g, 'b'), 0, 'without leaving out a member');
	},

	'A lock gets a table that is never idle, and one that autovacuum has' => sub {
		my ($g) = @_;
		my $script = "$PostgreSQL::Test::Utils::tmp_check/overlapping.sql";

		append_to_file($script, "INSERT INTO w SELECT random() * 2e9 FROM pg_sleep(0.1 + random() / 5) ON CONFLICT DO NOTHING;\n");
		my @writers = $g->load('b', $script, 100, '-c', 3);
		$g->eventually('a', 'SELECT count(*) > 2 FROM w');
		is($g->sql_as('postgres', 'a', 'BEGIN; LOCK w; COMMIT'), "\n", 'the writers overlap');
		$g->halt(@writers);
		$g->ddl('ALTER TABLE u SET (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1); INSERT INTO u SELECT generate_series(1, 100000)');
		$g->set('b', autovacuum_naptime => 1);
		$g->eventually('b', q{SELECT count(*) > 0 FROM pg_locks WHERE relation = 'u'::regclass AND mode = 'ShareUpdateExclusiveLock'})
		  or die 'autovacuum does not come';
		is($g->sql_as('postgres', 'a', 'TRUNCATE u'), "\n", 'autovacuum');
		like($g->node('b')->log_text, qr/canceling autovacuum task/, 'gives way');
	},

	'A cycle across nodes has one victim' => sub {
		my ($g) = @_;
		my $id = 0;
		my $write = sub { "INSERT INTO $_[0] VALUES (" . ++$id . ')' };

		foreach my $case (
			[ 'two locks', [ a => 'LOCK t', 'LOCK u' ], [ b => 'LOCK u', 'LOCK t' ] ],
			[ 'two that have written', [ a => $write->('t'), 'LOCK u' ], [ b => $write->('u'), 'TRUNCATE t' ] ],
			[ 'two that share a lock', [ a => 'LOCK t IN SHARE MODE', $write->('t') ], [ b => 'LOCK t IN SHARE MODE', $write->('t') ] ],
			[ 'a writer', [ a => 'LOCK t', 'LOCK u' ], [ b => $write->('u'), $write->('t') ] ],
			[ 'three nodes', [ a => 'LOCK t', $write->('u') ], [ b => 'LOCK u', 'LOCK w' ], [ c => $write->('w'), $write->('t') ] ],
			[ 'a migration', [ a => 'ALTER TABLE t ADD x int', 'ALTER TABLE u ADD x int' ], [ b => 'LOCK u', 'LOCK t' ] ])
		{
			my ($what, @steps) = @$case;

			is(cycle($g, @steps), '40P01', $what);
			$g->eventually($_, $CLOSED, '') foreach $g->names;
		}
		ends_well($g);
	},

	'A lock fails if the changes of other nodes wait for its transaction' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		said($session, 'BEGIN; UPDATE t SET v = 1');
		$g->sql('b', 'UPDATE t SET v = 2; INSERT INTO u VALUES (1)');
		like(said($session, 'TRUNCATE u; COMMIT'), qr/40P01: deadlock detected/, 'instead of losing a row');
		ends_well($g);
		is($g->sql('a', 'SELECT count(*) FROM u'), 1, 'which is there');
	},

	'A member that restarts is awaited, also by a node that has just started' => sub {
		my ($g) = @_;

		$g->set($_, 'replp2p.dead_after', 120) foreach $g->names;
		my $capture = $g->suspend('b', 'capture');
		$g->sql('b', 'UPDATE t SET v = 10');
		crash_server($g, 'b', $capture);
		$g->node('a')->stop('immediate');
		$g->node('a')->start;
		my $session = session($g, 'a');
		$session->start($add_one);
		queued($g, 'c', 1);
		$g->node('b')->start;
		is($session->finish . $session->messages, '', 'the lock');
		ends_well($g);
		is($g->sql('c', 'SELECT v FROM t'), 11, 'sees the commit that the member had not sent');
	},

	'A chain of long waits is no deadlock and leaves nobody out, but a member that is behind is awaited once' => sub {
		my ($g) = @_;
		my ($holder, $writer, $locker) = map { session($g, $_) } qw(a b c);

		$g->set($_, 'replp2p.dead_after', 3) foreach $g->names;
		said($holder, 'BEGIN; LOCK t');
		said($writer, 'BEGIN; INSERT INTO u VALUES (1)');
		$writer->start('UPDATE t SET v = v + 1; COMMIT');
		$locker->start('BEGIN; LOCK u; SELECT count(*) FROM u; COMMIT');
		$g->eventually('b', q{SELECT max(since) < now() - interval '9 s' AND count(*) = 2 FROM replp2p.closed_tables}) or die 'the lock does not wait';
		ok($g->wait_until(sub { $g->findings('b', 'schema') =~ /cannot write, because node \W?a\W.*\.t\)/ }), 'health() names the table');
		said($holder, 'COMMIT');
		$writer->finish;
		is($writer->messages . $locker->finish . $locker->messages, 1, 'each has waited for the other');

		$g->sql('c', q{SELECT replp2p.pause_apply('a')});
		$g->sql('a', $add_one) foreach 1 .. 3;
		is(left_out($g, 'a'), 1, 'only the first lock waits for a member that does not answer');
		$g->sql('c', 'SELECT replp2p.resume_apply()');
		ends_well($g);
		said($writer = session($g, 'c'), 'BEGIN; INSERT INTO t VALUES (1)');
		like(said($holder, 'BEGIN; LOCK t NOWAIT; ROLLBACK'), qr/55P03/, 'when it has caught up, it counts again');
		said($writer, 'COMMIT');
	},

	'A node goes on alone, and so do the writers of a node that has died' => sub {
		my ($g) = @_;
		my $holder = session($g, 'c');

		$g->set($_, 'replp2p.dead_after', 2) foreach $g->names;
		said($holder, 'BEGIN; LOCK t');
		$g->node($_)->stop('immediate') foreach qw(c b);
		is($g->sql_as('postgres', 'a', "$add_one; TRUNCATE u"), "\n", 'without a majority');
		$g->node($_)->start foreach qw(b c);
		ends_well($g);
	},

	'A prepared transaction keeps its tables closed after a restart' => sub {
		my ($g) = @_;

		$g->set($_, 'replp2p.dead_after', 120) foreach $g->names;
		$g->set('a', max_prepared_transactions => 1);
		$g->restart('a');
		$g->sql('a', q{BEGIN; LOCK t; UPDATE t SET v = 10; PREPARE TRANSACTION 'p'});
		$g->node('a')->stop('immediate');
		$g->node('a')->start;
		$g->sql('a', 'BEGIN; LOCK u; COMMIT');
		my $writer = waiting($g, 'b', 'UPDATE t SET v = v + 1');
		$g->sql('a', q{COMMIT PREPARED 'p'});
		is(output($writer) . $g->sql('b', 'SELECT v FROM t'), 11, 'the writer comes after it');
	},

	'After a session has filled a column, the drop of another one closes the table for good' => sub {
		my ($g) = @_;
		my ($move, $drop) = ('ALTER TABLE t ADD n int; UPDATE t SET n = v', 'ALTER TABLE t DROP v');
		my $session = session($g, 'a');
		my $strict = q{SELECT bool_or(NOT '' = ANY (confirmed_by)) FROM replp2p.closed_tables};

		$g->ddl('INSERT INTO t VALUES (1, 1)');
		$g->turn_is_free($_) foreach $g->names;
		$g->set($_, 'replp2p.dead_after', 4) foreach $g->names;
		is(said($session, "BEGIN; $drop") . $g->sql('b', $strict), 'f', 'a drop alone is a precaution');
		said($session, "ROLLBACK; BEGIN; $move; COMMIT; BEGIN; $drop");
		is($g->sql('b', $strict), 't', 'it is strict after a backfill of an earlier transaction');
		said($session, 'ROLLBACK; ALTER TABLE t DROP n');

		$session = session($g, 'a');
		is(said($session, "BEGIN; $move; $drop"), '', 'and of the same one');
		my $capture = $g->suspend('a', 'capture');
		said($session, 'COMMIT');
		crash_server($g, 'a', $capture);
		my $writer = session($g, 'b');
		$writer->start('INSERT INTO t VALUES (2, 2)');
		$g->sql('b', 'BEGIN; LOCK u; COMMIT');    # returns when a counts as dead
		is($g->sql_as('postgres', 'b', q{SET lock_timeout = '2s'; DELETE FROM t}) =~ s/.*(55P03).*/$1/sr, '55P03', 'it does not lapse after a crash');
		$g->node('a')->start;
		is($writer->finish . $writer->messages, '', 'the writer goes on when the node is back');
		ends_well($g);
		is($g->sql('c', 'SELECT count(n) FROM t'), 3, 'no value is lost');
	});

cases([qw(a b c)], { schema => $schema, conf => $LEADER_CONF },
	'With a leader, only the tables that are writable anywhere are closed' => sub {
		my ($g) = @_;

		$g->ddl(q{SELECT replp2p.set_writable('u', 'anywhere')});
		leader_set($g, 'a');
		all_follow($g);
		foreach my $case ([ a => 'TRUNCATE t, u' ], [ b => 'LOCK t, u' ])
		{
			my $session = session($g, $case->[0]);

			is(said($session, "BEGIN; $case->[1]") . $g->sql('c', $CLOSED), 'u', "$case->[1] on $case->[0]");
			said($session, 'COMMIT');
			$g->eventually('c', $CLOSED, '');
		}
	});

done_testing();
