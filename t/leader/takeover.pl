# No client keeps a node from taking over, and no node leads that lacks a confirmed commit.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;

cases([],
	'A node takes over in spite of readers and waiting commits, but not while it lacks a skipped change' => sub {
		my $g = Replp2p->group([qw(a b c)],
			conf => "${LEADER_CONF}max_prepared_transactions = 2\nreplp2p.synchronous_nodes = all\nwal_retrieve_retry_interval = 200ms\n",
			schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE cart (id serial PRIMARY KEY); INSERT INTO item VALUES (0)');
		my $plain = Replp2p->cluster('plain', no_extension => 1);

		$plain->safe_psql('postgres', 'CREATE TABLE item (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE item');
		$g->sql('b', sprintf('CREATE SUBSCRIPTION s CONNECTION $$%s$$ PUBLICATION p WITH (copy_data = off, disable_on_error)',
			$plain->connstr('postgres')));
		$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere')});
		my $listener = $g->node('a')->background_psql('postgres');
		my $listener_pid = $listener->query_safe('LISTEN news; SELECT pg_backend_pid()');
		leader_set($g, 'a');
		all_follow($g);

		$plain->safe_psql('postgres', 'TRUNCATE item');
		ok($g->eventually('b', 'SELECT NOT subenabled FROM pg_subscription, item'), 'a subscription cannot truncate on a follower');
		like(refusal($g, 'b', q{BEGIN; PREPARE TRANSACTION 'p'}), qr/cannot prepare/,
			'not even an empty transaction can be prepared');

		$g->ddl_alone('b', 'CREATE INDEX failing ON item ((1 / (id - 7)))');
		$g->sql('a', 'INSERT INTO item VALUES (7)');
		$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes');
		$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		$g->sync;
		like($g->findings('b', 'leader'), qr/lacks a skipped change/, 'health() says that a node cannot take over');
		like(refusal($g, 'a', q{SELECT replp2p.set_leader('b')}), qr/does not apply all/, 'so does set_leader()');
		$g->ddl_alone('b', 'DROP INDEX failing');
		$g->sql('b', q{SELECT replp2p.repair('item', 'a', dry_run => false); SELECT FROM replp2p.verify('item')});
		ok($g->wait_until(sub { $g->findings('b', 'leader') eq '' }), 'until it is repaired');
		like(join(' ', $g->node('a')->psql('postgres', q{SELECT 'moved' FROM replp2p.set_leader('b'); SELECT 1})),
			qr/^2 moved .*FATAL/, 'the session that has moved the leader runs no further statement');
		ok($g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $listener_pid"),
			'an idle listener ends with the tenure');
		all_follow($g);

		# On both followers, a reader blocks apply, and a commit waits for the leader that is lost.
		my @clients = map { $g->psql($_, "SELECT pg_sleep(3600) FROM item;\n") } 'a', 'c';
		$g->eventually($_, q{SELECT bool_or(wait_event = 'PgSleep') FROM pg_stat_activity}) foreach 'a', 'c';
		$g->sql('b', 'ALTER TABLE item ADD n int');
		$g->node('b')->stop('immediate');
		push @clients, map { $g->psql($_, "SET synchronous_commit = on; INSERT INTO cart DEFAULT VALUES;\n") } 'a', 'c';
		my $leader = leader_await($g, 'a', 'c');
		is($g->sql($leader, 'INSERT INTO item VALUES (8, 8) RETURNING n'), 8, 'one of them takes over all the same');

		my $follower = $leader eq 'a' ? 'c' : 'a';
		my $idle = $g->node($follower)->background_psql('postgres');
		$idle->query_safe('CREATE TEMP TABLE dropped_at_exit ()');
		ok($g->node($follower)->stop('fast'), 'a temporary table does not delay a shutdown');
	},

	'An election waits for the slots of parallel queries, and these show no void rows' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY); CREATE SEQUENCE s;
			CREATE FUNCTION f() RETURNS int PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN RETURN (TABLE t); END'
			SQL
		my $parallel = 'SET max_parallel_workers = 1024; SET ' . (Replp2p::major() < 16 ? 'force_parallel_mode' : 'debug_parallel_query') . ' = on';
		leader_set($g, 'a');
		all_follow($g);

		is($g->sql('a', "$_; SELECT replp2p.is_ready(true)"), 't', "$_ returns on the leader")
		  foreach 'VACUUM FULL', 'REINDEX SYSTEM postgres';

		my $slots = $g->sql('b', 'SHOW max_worker_processes');
		my @readers = map { $g->psql($_, "$parallel; SELECT pg_sleep(900);\n") } qw(b c) x $slots;
		$g->eventually($_, "SELECT count(*) = $slots FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
		  or die 'no queries' foreach qw(b c);

		my $capture = capture_stop($g, 'a');
		my $writer = $g->psql('a', "INSERT INTO t VALUES (1);\n");
		# otherwise it could wait for a lock of the next client
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no wait';
		push @readers, $g->psql('a', "BEGIN; LOCK pg_settings; SELECT nextval('s'); COMMIT;\n");
		ok($g->eventually('a', q{SELECT count(*) = 2 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}),
			'a lock on a system view spares no commit its wait');
		isolate($g, 'a');
		ok($g->wait_until(sub { grep { $g->sql($_,
			q{SELECT count(*) FROM replp2p.health() WHERE detail ~ 'leader.*no free slot'}) } qw(b c) }),
			'health() says that the elected node lacks a worker slot');
		$g->sql($_, q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ 'pg_sleep.900' AND pid <> pg_backend_pid()})
		  foreach qw(b c);
		ok(leader_await($g, 'b', 'c'), 'a node takes over when the queries have ended');
		kill 'CONT', $capture;
		$writer->{handle}->finish;
		like($g->sql_as('postgres', 'a', "$parallel; SELECT f()"), qr/57P03/, 'a parallel worker reads no void row');

		$_->{handle}->finish foreach @readers;
	},

	'The snapshot of a forgotten transaction prevents no election' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}replp2p.blocker_timeout = 8s\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)');

		$g->ddl('CREATE ROLE ann LOGIN');
		leader_set($g, 'a');
		all_follow($g);
		my @sessions = map { $g->node($_)->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'ann' ]) } 'b', 'c';
		$_->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1') foreach @sessions;
		$g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY ON t (v)');
		ok($g->eventually($_, q{SELECT count(*) = 1 FROM pg_locks WHERE locktype = 'virtualxid'
			AND waitstart < now() - interval '10 s'}),
			"while the group has a leader, the index on $_ waits for the snapshot") foreach 'b', 'c';
		$g->node('a')->stop;
		ok(leader_await($g, 'b', 'c'), 'the snapshots prevent no election');
		$_->{run}->kill_kill foreach @sessions;
	},

	# The clone runs at another address, and cannot find out that it is a clone. Both lack a confirmed commit.
	"The clone of a voter's disk forms no majority with a node that lags" => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}replp2p.leader_lease = 1500ms\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $voter = $g->node('b');
		my $data = $voter->data_dir;

		leader_set($g, 'a');
		all_follow($g);
		$g->sync;
		$voter->stop;
		$g->node('c')->stop;
		system_or_bail('cp', '-a', $data, "$data.clone");
		system_or_bail('ln', '-f', $_, s/^\Q$data\E/$data.clone/r) foreach glob "$data/replp2p/*/node.key";
		$voter->start;
		$g->wait_until(sub { grep { $g->node($_)->psql('postgres',
			'INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 1') == 0 } qw(a b) })
		  or die leader_report($g);
		$g->node($_)->stop('immediate') foreach qw(a b);

		rename($data, "$data.original") && rename("$data.clone", $data) or die "rename: $!";
		$voter->{_port} = Replp2p::Cluster->new('elsewhere')->port;
		$voter->append_conf('postgresql.conf', 'port = ' . $voter->port);
		$g->node($_)->start foreach qw(b c);
		$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = 'replp2p'})
		  or die 'no sync worker';
		$g->eventually('c', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name ~ 'replp2p leader'})
		  or die 'no vote messages';
		like(refusal($g, 'b', q{SELECT replp2p.set_leader('b')}), qr/ERROR/, 'the clone is not elected');
		unlike($g->node('c')->log_text, qr/this node leads/, 'nor is the node that lags');

		$voter->stop;
		$g->node('a')->start;
		is($g->sql(leader_await($g, qw(a c)), 'TABLE t'), 1, 'the commit is not lost');
	},

	'A reader that is refused anyway does not keep a former leader from rewinding' => sub {
		# slow() stands for the rewrite of a large table
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<~'SQL');
			CREATE TABLE customer (id int PRIMARY KEY); CREATE TABLE orders (id int PRIMARY KEY, total int); INSERT INTO orders VALUES (1, 1);
			CREATE FUNCTION slow(x int) RETURNS bigint IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_catalog.pg_sleep(2); RETURN x; END';
			SQL
		my $leader = void_commit($g, 'a', 'INSERT INTO customer VALUES (1)');
		my %errors;

		$g->sql($leader, $_) foreach 'ALTER TABLE orders ALTER total TYPE bigint USING slow(total)', 'ALTER TABLE customer ADD note text';
		$g->node('a')->start;
		ok( $g->wait_until(sub {
				my ($code) = refusal($g, 'a', 'SELECT FROM customer JOIN orders USING (id)') =~ /ERROR: +(\w+)/ or return 1;
				$errors{$code} = 1;
				return 0;
			}),
			'the reader gets rows in the end');
		is(join(' ', keys %errors), '57P03', 'and only one kind of error before');
	});

done_testing();
