# A notification reaches the listeners of each node once, after its rows. Rows never depend on its delivery.
#
# Each case has a listener for channel c on each node. heard() sends a last notification, and returns all before it.
# t/leader/voters.pl has a leader, a follower and a relay.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my %listeners;

sub listen_all
{
	my ($g) = @_;

	%listeners = map { $_ => $g->node($_)->background_psql('postgres') } $g->names;
	$_->query_safe('LISTEN c') foreach values %listeners;
}

# Return the payloads that each node has delivered since the last call, in the order of the nodes.
sub heard
{
	my ($g, $sender) = @_;

	$g->sync;
	$g->sql($sender // 'a', "NOTIFY c, 'end'");
	return [
		map {
			my ($listener, $text) = ($listeners{$_}, '');

			$g->wait_until(sub { ($text .= $listener->query('SELECT')) =~ /payload "end"/ }) or die "$_ has heard only: $text";
			join ' ', grep { $_ ne 'end' } $text =~ /with payload "([^"]*)"/g;
		} $g->names
	];
}

sub with_listeners
{
	my ($case) = @_;

	return sub { listen_all(@_); $case->(@_); $_->quit foreach values %listeners };
}

my $LONGEST = 'x' x 7999;

# what, SQL on a, the payloads on a, and those on b if they differ
my @statements = (
	[ 'NOTIFY alone', "NOTIFY c, '1'", '1' ],
	[ 'in order, without duplicates', q{SELECT pg_notify('c', (i % 10)::text) FROM generate_series(1, 30) i}, '1 2 3 4 5 6 7 8 9 0' ],
	[ 'the longest payload', "NOTIFY c, '$LONGEST'", $LONGEST ],
	[ 'a rollback', "BEGIN; NOTIFY c, '1'; ROLLBACK; NOTIFY c, '2'", '2' ],
	[   'savepoints', q{BEGIN; NOTIFY c, '1'; SAVEPOINT s; NOTIFY c, '2'; NOTIFY c, '1'; SAVEPOINT t; NOTIFY c, '3'; RELEASE t;
			ROLLBACK TO s; NOTIFY c, '4'; NOTIFY c, '2'; COMMIT}, '1 4 2' ],
	[ 'a read-only transaction', "BEGIN READ ONLY; NOTIFY c, '1'; COMMIT", '1' ],
	[   'PL/pgSQL', q{DO $$DECLARE x text; BEGIN PERFORM pg_notify('c', '1'); x := pg_notify('c', '2'); COMMIT;
			BEGIN NOTIFY c, '3'; RAISE 'no'; EXCEPTION WHEN OTHERS THEN NOTIFY c, '4'; END; END$$}, '1 2 4' ],
	[ 'SQL functions', q{SELECT as_text('1'), as_tree('2')}, '1 2' ],
	[   'a parallel query', q{SELECT set_config(name, 'on', false) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
			SELECT count(*), in_parallel() FROM pg_class}, '1' ],
	[   'the setting, with a cached plan', q{PREPARE p AS SELECT pg_notify('c', current_setting('replp2p.replicate_notify'));
			EXECUTE p; SET replp2p.replicate_notify = off; EXECUTE p}, 'on off', 'on' ],
	[ 'a trigger that fires on both nodes', 'INSERT INTO t VALUES (1)', 'row', 'row replica' ],
	[   'an event trigger on one node, and one on both', q{
			CREATE EVENT TRIGGER origin ON ddl_command_end WHEN TAG IN ('CREATE VIEW') EXECUTE FUNCTION command();
			CREATE EVENT TRIGGER always ON ddl_command_end WHEN TAG IN ('DROP VIEW') EXECUTE FUNCTION command();
			ALTER EVENT TRIGGER always ENABLE ALWAYS; CREATE VIEW v AS SELECT; DROP VIEW v}, 'CREATE DROP' ]);

cases([qw(a b)], { conf => "synchronous_standby_names = 'replp2p'\nsynchronous_commit = local\nmaintenance_work_mem = 1MB\n",
		schema => 'CREATE TABLE t (id int PRIMARY KEY)' },
	# A TRUNCATE makes a group fail, so the members before it are applied twice. This case is the first,
	# because apply makes no groups for a while after many schema changes.
	'Transactions that share a commit, or are retried, each notify once' => with_listeners(sub {
		my ($g) = @_;
		my $shared = q{SELECT transactions_applied - commits_applied FROM replp2p.stat_apply};
		my $before = $g->sql('b', $shared);

		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', ("NOTIFY c, 'same';" x 40) . "BEGIN; NOTIFY c, 'empty'; SET replp2p.ddl_lock = force; TRUNCATE t; COMMIT");
		my $seq = $g->seq('a');
		$g->eventually('b', "SELECT stored_seq >= $seq FROM replp2p.stat_log WHERE origin = 'a'") or die 'b lacks them';
		unlike($listeners{b}->query('SELECT'), qr/payload/, 'nothing is delivered before it is applied');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		is_deeply(heard($g), [ (('same ' x 40) . 'empty') x 2 ], 'none is folded or repeated');
		cmp_ok($g->sql('b', $shared), '>', $before, 'some have shared a commit');
	}),

	'Each way to notify reaches both nodes' => with_listeners(sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE FUNCTION as_text(text) RETURNS void LANGUAGE sql AS $$SELECT pg_notify('c', $1)$$;
			CREATE FUNCTION as_tree(text) RETURNS void RETURN pg_notify('c', $1);
			CREATE FUNCTION in_parallel() RETURNS void PARALLEL RESTRICTED LANGUAGE plpgsql AS $$BEGIN PERFORM pg_notify('c', '1'); END$$;
			CREATE FUNCTION command() RETURNS event_trigger LANGUAGE plpgsql AS
				$$BEGIN PERFORM pg_notify('c', split_part(TG_TAG, ' ', 1)); END$$;
			CREATE FUNCTION added() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_notify('c', TG_NAME); RETURN NULL; END$$;
			CREATE TRIGGER "row" AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION added();
			CREATE TRIGGER replica AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION added();
			ALTER TABLE t ENABLE ALWAYS TRIGGER "row", ENABLE REPLICA TRIGGER replica;
			CREATE ROLE alice LOGIN;
			SQL
		foreach (@statements)
		{
			my ($what, $sql, $here, $there) = @$_;

			$g->sql('a', $sql);
			is_deeply(heard($g), [ $here, $there // $here ], $what);
		}
		is($g->sql($_, 'SELECT count(*) FROM replp2p.sent_notifications'), 0, "nothing piles up on $_") foreach $g->names;

		$g->sql_as('alice', 'a', q{SELECT pg_notify('c', 'alice')});
		is_deeply(heard($g), [ 'alice', 'alice' ], 'an ordinary role');
		$g->ddl_alone('a', 'REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC');
		like($g->sql_as('alice', 'a', q{SELECT pg_notify('c', 'alice')}), qr/permission denied for function pg_notify/,
			'it needs the privilege for pg_notify()');
		$g->ddl_alone('a', 'GRANT EXECUTE ON FUNCTION pg_notify TO PUBLIC');
	}),

	# That client holds the server's lock for notifications.
	'Apply goes on while a client that has notified waits for another node' => with_listeners(sub {
		my ($g) = @_;

		$g->sql('a', 'SELECT replp2p.pause_apply()');
		my $client = $g->psql('b', "SET synchronous_commit = remote_apply; NOTIFY c, 'b';\n");
		ok($g->eventually('b', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}), 'the client of b waits');
		$g->sql('a', "SET synchronous_commit = remote_apply; NOTIFY c, '1'; NOTIFY c, '2'; INSERT INTO t VALUES (1)");
		is($g->sql('b', 'SELECT count(*) FROM t'), 1, 'b applies the commits of a');
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		is($g->succeeded($client), 1, 'its commit returns');
		my $text = '';
		ok($g->wait_until(sub { ($text .= $listeners{b}->query('SELECT')) =~ /"b".*"1".*"2"/s }), 'b delivers them afterwards');
	}),

	# t/apply/triggers.pl fills the queue of the server.
	'A large transaction has more notifications than a node can keep' => with_listeners(sub {
		my ($g) = @_;

		$g->sql('a', q{BEGIN; NOTIFY c, 'first'; SELECT count(pg_notify('other', repeat('x', 7000) || i)) FROM generate_series(1, 700) i;
			NOTIFY c, 'last'; INSERT INTO t VALUES (1); COMMIT});
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM t'), 1, 'its row arrives');
		my $text = '';
		ok($g->wait_until(sub { ($text .= $listeners{b}->query('SELECT')) =~ /"first"/ }), 'so do its first notifications');
		unlike($text, qr/"last"/, 'the rest is dropped');
		is_deeply(heard($g), [ 'first last', '' ], 'later ones arrive');
		like($g->node('b')->log_text, qr/dropped notifications of other nodes: they need more/, 'the log says why');
		ok($g->eventually('b', q{SELECT bool_or(detail ~ 'notifications .* dropped') FROM replp2p.health() WHERE heard IS NULL}),
			'health() warns');
	}));

done_testing();
