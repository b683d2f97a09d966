# A node changes the schema only in its turn, so all nodes run the same commands in the same order.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure qw(begun);
use Test::More;

my $schema = 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 7)';
my $columns = q{SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 0};
my $blocked = q{FROM replp2p.schema_changes WHERE state = 'blocked'};

# Run SQL that waits only briefly for the turn. Return its errors.
sub with_short_timeout
{
	my ($g, $name, $sql) = @_;
	return $g->sql_as($g->sql($name, 'SELECT current_user'), $name, "SET replp2p.ddl_lock_timeout = 500; $sql");
}

# Test that a command is refused like this, as soon as the node has noticed what has happened.
sub refused
{
	my ($g, $name, $expected, $what) = @_;
	my $said;

	$g->wait_until(sub { ($said = with_short_timeout($g, $name, 'BEGIN; ALTER TABLE t ADD refused int; ROLLBACK')) =~ $expected });
	like($said, $expected, $what);
}

# Start a client with a command, and return it when it waits for the turn.
sub waiting
{
	my ($g, $name, $sql) = @_;
	my $client = $g->psql($name, "SET replp2p.ddl_lock_timeout = '10min';\n\\set VERBOSITY verbose\n$sql;\n");

	$g->eventually($name, "SELECT wait_event_type = 'Extension' FROM pg_stat_activity WHERE application_name = '$client->{application}'")
	  or die "$sql does not wait";
	return $client;
}

cases([qw(a b c)], { schema => $schema },
	'The command of a second node waits, and sees the result of the first' => sub {
		my ($g) = @_;

		$g->ddl('CREATE SEQUENCE s; CREATE MATERIALIZED VIEW m AS SELECT 1; GRANT SELECT ON m TO PUBLIC');
		my $first = begun($g, 'a', 'CREATE FUNCTION f() RETURNS int RETURN 1');
		my $pid = $first->query_safe('SELECT pg_backend_pid()');

		refused($g, 'b', qr/55P03: node "a" is changing the schema\nDETAIL:  The session with PID $pid there/,
			'after its timeout, the error names the session');
		is($g->sql('b', 'SELECT holder, voters::text[] @> $${a,b,c}$$ FROM replp2p.schema_turn'), 'a|t', 'a view shows the owner');
		unlike(with_short_timeout($g, 'b', <<~'SQL'), qr/ERROR/, 'what is no schema change of the group needs no turn');
			DROP TABLE IF EXISTS nosuch, nor.this; DROP TYPE IF EXISTS nosuch; DROP FUNCTION IF EXISTS nosuch;
			CREATE TABLE IF NOT EXISTS t (id int); CREATE TABLE IF NOT EXISTS t AS SELECT 1; CREATE SCHEMA IF NOT EXISTS public;
			CREATE UNIQUE INDEX IF NOT EXISTS t_pkey ON t (v); CREATE EXTENSION IF NOT EXISTS plpgsql; GRANT SELECT ON m TO PUBLIC;
			ALTER TABLE IF EXISTS nosuch ADD x int; ALTER TABLE t ADD IF NOT EXISTS v int, DROP CONSTRAINT IF EXISTS nosuch;
			INSERT INTO t VALUES (2, 1); SELECT setval('s', 100); REFRESH MATERIALIZED VIEW m;
			CREATE TEMP TABLE mine (id int); ALTER TABLE mine ADD x int; CREATE TEMP VIEW seen AS TABLE mine;
			CREATE FUNCTION pg_temp.g() RETURNS int RETURN 1; DROP FUNCTION pg_temp.g
			SQL
		like(with_short_timeout($g, 'b', 'GRANT INSERT ON m TO PUBLIC'), qr/55P03/, 'but a GRANT that changes something does');
		$first->query_safe('ALTER TABLE t ADD first int');
		my @clients = (waiting($g, 'b', 'ALTER TABLE t RENAME first TO second'), waiting($g, 'c', 'COMMENT ON FUNCTION f IS $$x$$'));
		$first->query_safe('COMMIT');
		$first->quit;
		is($g->succeeded(@clients), 2, 'the commands find the new column and function');
		$g->sync;
		is($g->sql($_, $columns), 'id v second', "on $_") foreach $g->names;
	},

	'A transaction that blocks an earlier change fails, and an idle one is ended' => sub {
		my ($g) = @_;
		my $first = begun($g, 'a', 'CREATE INDEX ON t (v)');    # it does not close the table
		my $writer = waiting($g, 'b', 'BEGIN; UPDATE t SET v = 8; ALTER TABLE t ADD second int');

		$first->query_safe('COMMIT');
		$writer->{handle}->finish;
		like($writer->{output}, qr/40001: cannot change the schema: this transaction blocks/, 'the writer can retry');
		$g->set('a', 'replp2p.blocker_timeout', '1s');
		$first->query_safe('BEGIN; ALTER TABLE t ADD idle int');
		$g->sql('b', 'ALTER TABLE t ADD third int');
		eval { $first->quit };
		$g->sync;
		is($g->sql($_, "$columns AND NOT attisdropped"), 'id v third', "on $_") foreach $g->names;
	},

	'All nodes change one table as fast as they can, and a series of commands takes one turn' => sub {
		my ($g) = @_;
		my $turn = 'SELECT turn FROM replp2p.schema_turn';
		my @clients = map {
			my $name = $_;
			$g->psql($name, join '', map { "BEGIN; ALTER TABLE t RENAME v TO w; ALTER TABLE t ALTER w TYPE numeric USING w * 2 + ascii('$name');
				ALTER TABLE t RENAME w TO v; COMMIT;\n" } 1 .. 8)
		} $g->names;

		is($g->succeeded(@clients), 3, 'no command fails');
		$g->sync;
		$g->same('t', 'the result is the same');
		$g->turn_is_free('a');
		my $before = $g->sql('a', $turn);
		$g->sql('a', 'COMMENT ON TABLE t IS $$x$$;' x 40);
		cmp_ok($g->sql('a', $turn), '<=', $before + 5, 'the turn stays with its owner');
	},

	'Nothing passes a command that fails, and a node that skips it gets no turn until it is verified' => sub {
		my ($g) = @_;

		$g->ddl_alone('b', 'CREATE VIEW shown AS SELECT 1 AS x');
		$g->sql('a', 'CREATE VIEW shown AS SELECT 2 AS y');
		$g->sql('a', 'INSERT INTO t VALUES (2)');
		ok($g->eventually('b', "SELECT error ~ 'already exists' $blocked"), 'a view is blocked');
		ok($g->eventually('c', q{SELECT count(*) > 0 FROM replp2p.health()
			WHERE node_name = 'b' AND status = 'CRITICAL' AND check_name = 'apply'}), 'the other nodes show that');
		is($g->sql('b', 'SELECT count(*) FROM t'), 1, 'the next row waits');
		refused($g, 'b', qr/earlier changes of other nodes are not applied here yet/, 'and so do the commands of that node');
		$g->sql('c', 'COMMENT ON TABLE t IS $$it still votes$$');
		$g->sql('b', "SELECT replp2p.skip_failed(id) $blocked");
		$g->sync;
		like($g->sql('b', 'SELECT key FROM replp2p.verify()'), qr/shown/, 'verify() finds the view');
		refused($g, 'b', qr/this node has skipped a schema change/, 'the node gets no turn');
		like($g->findings('b', 'schema'), qr/has skipped a command/, 'health() says so');
		$g->ddl_alone('b', 'DROP VIEW shown; CREATE VIEW shown AS SELECT 2 AS y');
		is($g->sql('b', 'SELECT key FROM replp2p.verify()'), '', 'the schema is equal');
		$g->sql('b', 'DROP VIEW shown');
		$g->sync;
	},

	'Requests and votes pass through a third node, and a node that is cut off is refused' => sub {
		my ($g) = @_;

		$g->set('a', 'replp2p.unreachable_peers', 'c');
		$g->set('c', 'replp2p.unreachable_peers', 'a');
		my $first = begun($g, 'a', 'ALTER TABLE t ADD first int');
		my $second = waiting($g, 'c', 'ALTER TABLE t RENAME first TO second');
		$first->query_safe('COMMIT');
		$first->quit;
		is($g->succeeded($second), 1, 'the two ends take turns');
		$g->turn_is_free($_) foreach $g->names;
		$g->set('c', 'replp2p.unreachable_peers', 'a,b');
		refused($g, 'c', qr/too few nodes can be reached\nDETAIL:.* missing: "[ab]", "[ab]"\.\nHINT:.*evict_node.*force/, 'the minority');
		$g->sql('b', 'ALTER TABLE t ADD third int');
		$g->set($_, 'replp2p.unreachable_peers', undef) foreach 'a', 'c';
		$g->sync;
		is($g->sql($_, $columns), 'id v second third', "on $_") foreach $g->names;
	},

	'A vote survives a crash, and the turn of a lost node ends only by its return or its eviction' => sub {
		my ($g) = @_;
		my $lost = qr/node "c" has the turn, and cannot be reached/;

		# Only b knows of the turn of c, and forgets all but its vote.
		$g->turn_is_free($_) foreach $g->names;
		$g->set('a', 'replp2p.unreachable_peers', 'b,c');
		my $session = begun($g, 'c', 'ALTER TABLE t ADD first int');
		$g->set('c', 'replp2p.unreachable_peers', 'a,b');
		$g->set('b', 'replp2p.unreachable_peers', 'c');
		$session->query_safe('COMMIT');
		$session->quit;
		$g->node('c')->stop('immediate');
		$g->restart('b', 'immediate');
		$g->set('a', 'replp2p.unreachable_peers', undef);
		refused($g, $_, $lost, "$_ gets no turn") foreach 'b', 'a';
		like($g->findings('a', 'schema'), qr/node "c" has the turn/, 'health() names the owner');
		$g->node('c')->start;
		$g->set($_, 'replp2p.unreachable_peers', undef) foreach 'b', 'c';
		$g->sql('a', q{SET replp2p.ddl_lock_timeout = '10min'; ALTER TABLE t RENAME first TO second});

		$g->set('c', 'replp2p.crash_point', 'stop:turn_before_end');
		$g->sql('c', 'ALTER TABLE t ADD third int');
		$g->stopped_at('c', 'turn_before_end');
		$g->eventually('a', $columns, 'id v second third') or die;
		$g->node('c')->stop('immediate');
		refused($g, 'a', $lost, 'a turn without an end');
		$g->sql('a', q{INSERT INTO t VALUES (2); SELECT replp2p.evict_node('c')});
		$g->sql('b', q{SET replp2p.ddl_lock_timeout = '10min'; ALTER TABLE t DROP third});
		ok($g->eventually('a', "$columns AND NOT attisdropped", 'id v second'), 'the eviction ends it');
	});

cases([qw(a b)], { schema => $schema },
	'After force on both sides, apply stops and names both commands, even if they are equal' => sub {
		my ($g) = @_;
		my $cents = 'ALTER TABLE t ALTER v TYPE bigint USING v * 100';

		like(with_short_timeout($g, 'a', 'ALTER SYSTEM SET replp2p.ddl_lock = force'), qr/only in one session/, 'no server always forces');
		$g->write_at_once(map { $_ => "$cents; INSERT INTO t VALUES (ascii('$_'), 700)" } 'a', 'b');
		foreach my $name ($g->names)
		{
			ok($g->eventually($name, "SELECT count(*) = 1 $blocked"), "$name stops");
			like($g->sql($name, 'SELECT error_detail FROM replp2p.failed_changes'), qr/^(Node "[ab]" ran: \Q$cents\E\n?){2}$/,
				'and names both commands');
			is($g->sql($name, 'SELECT array_agg(DISTINCT v) FROM t'), '{700}', 'no price is converted twice');
		}
	},

	'Of two nodes, the last owner can go on alone, and so can the one that stays when the other is stopped' => sub {
		my ($g) = @_;
		my $tie_breaker = 'SELECT tie_breaker FROM replp2p.schema_turn WHERE holder IS NULL';

		$g->sql('b', 'ALTER TABLE t ADD first int');
		ok($g->eventually('a', $tie_breaker, 'b'), 'the last owner breaks a tie');
		$g->set('a', 'replp2p.unreachable_peers', 'b');
		refused($g, 'a', qr/too few nodes can be reached\nDETAIL:.* missing: "b"/, 'the other one is refused');
		$g->sql('b', 'ALTER TABLE t ADD second int');
		$g->set('a', 'replp2p.unreachable_peers', undef);
		$g->sql('b', 'SELECT replp2p.set_maintenance(true)');
		ok($g->eventually('a', $tie_breaker, 'a'), 'a node in maintenance names the other one');
		$g->sql('b', 'SELECT replp2p.set_maintenance(false)');
		# a votes for a turn that b withdraws at its shutdown
		my $session = begun($g, 'b', 'ALTER TABLE t ADD aborted int');
		$g->node('b')->stop('fast');
		$session->{run}->kill_kill;
		$g->sql('a', q{COMMENT ON TABLE t IS 'b was stopped in its turn'});
		$g->node('b')->start;
		foreach my $mode (qw(fast smart))
		{
			$g->sync;
			$g->sql('b', "ALTER TABLE t ADD b_$mode int");
			$g->node('b')->stop($mode);
			$g->restart('a', 'immediate') if $mode eq 'smart';
			$g->sql('a', "ALTER TABLE t ADD a_$mode int");
			$g->node('b')->start;
			$g->eventually('b', q{SELECT connected FROM replp2p.stat_links}) or die;
			$g->sql('a', 'INSERT INTO t SELECT max(id) + 1 FROM t');
			$g->sql('b', 'INSERT INTO t SELECT min(id) - 1 FROM t');
		}
		$g->sync;
		is($g->sql($_, $columns), 'id v first second b_fast a_fast b_smart a_smart', "on $_") foreach $g->names;
	});

cases(['a'], { schema => $schema },
	'The only member of a group gets the turn after a restart' => sub {
		my ($g) = @_;

		$g->restart('a', 'fast');
		$g->sql('a', 'ALTER TABLE t ADD first int');
		is($g->sql('a', $columns), 'id v first', 'the command has run');
	});

done_testing();
