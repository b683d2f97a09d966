# A former leader with void commits comes back, although the group or its own address has changed, or it fails again.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;

cases([],
	'If it comes back at another address, it tells that like any node' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $former = $g->node('a');
		my $port = Replp2p::Cluster->new('elsewhere')->port;
		my $dsn = $g->sql('a', 'SELECT quote_literal(dsn) FROM replp2p.local_node') =~ s/port=\d+/port=$port/r;

		$g->sql('a', 'INSERT INTO t VALUES (1)');
		void_commit($g, 'a', 'INSERT INTO t VALUES (2)');
		$former->{_port} = $port;
		$former->append_conf('postgresql.conf', "port = $port");
		$former->start;
		$g->eventually('a', q{SELECT status = 'rewinding' FROM replp2p.local_node}) or die leader_report($g);
		$g->sql('a', "SELECT replp2p.set_node_dsn('a', $dsn)");
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all('TABLE t') ], [ (1) x 3 ], 'it comes back without the void commit');
	},

	# It must store the log of the new member, because the leader's commits depend on that. Otherwise nothing is
	# chosen any more.
	'It serves as a voter while the third node is replaced' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id serial PRIMARY KEY)');

		leader_set($g, 'a');
		all_follow($g);
		$g->set('a', 'replp2p.rejoin', 'manual');
		my $capture = capture_stop($g, 'a');
		my $client = $g->psql('a', "INSERT INTO t VALUES (1);\n");
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
		isolate($g, 'a');
		my $leader = leader_await($g, qw(b c));
		my $third = $leader eq 'b' ? 'c' : 'b';
		kill 'CONT', $capture;
		$client->{handle}->finish;
		$g->sql($leader, 'INSERT INTO t VALUES (2)');
		$g->lose_slot($third);
		$g->eventually($leader, 'SELECT NOT replp2p.is_leader()') or die leader_report($g);
		isolate($g);
		leader_await($g, $leader);

		$g->sql($third, 'SELECT replp2p.rejoin()');
		$g->eventually($third, 'SELECT voter AND replp2p.is_ready() FROM replp2p.stat_members WHERE self') or die leader_report($g);
		$g->sql('a', 'SELECT replp2p.rejoin()');
		all_follow($g);
		$g->sql(leader_await($g, $g->names), 'INSERT INTO t VALUES (3)');
		$g->sync;
		is($g->sql($_, 'SELECT sum(id) FROM t'), 5, "$_ has the rows of the group") for $g->names;
	},

	# It applies nothing, and so does not learn of the evictions.
	'It comes back after half of the other members have been replaced, and a new one has led' => sub {
		my $g = Replp2p->group([qw(a b c d e)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');

		leader_set($g, 'a');
		all_follow($g);
		$g->set('a', 'replp2p.rejoin', 'manual');
		my $capture = capture_stop($g, 'a');
		my $client = $g->psql('a', "INSERT INTO t VALUES (1);\n");
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
		isolate($g, 'a');
		leader_await($g, qw(b c d e));
		kill 'CONT', $capture;
		$client->{handle}->finish;
		isolate($g);
		leader_set($g, 'b');
		$g->sql('b', 'INSERT INTO t VALUES (2)');

		foreach my $name (qw(d e))
		{
			$g->lose_slot($name);
			$g->sql($name, 'SELECT replp2p.rejoin()');
			$g->eventually($name, 'SELECT voter AND replp2p.is_ready() FROM replp2p.stat_members WHERE self')
			  or die leader_report($g);
		}
		leader_set($g, 'd');
		$g->sql('d', 'INSERT INTO t VALUES (3)');
		leader_set($g, 'b');
		$g->set('a', 'replp2p.rejoin', undef);
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'it comes back') or die $g->findings('a', 'leader');
		is($g->sql('a', 'SELECT sum(id) FROM t'), 5, 'with the rows of the group');
	},

	'It goes on after a crash at each step' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}restart_after_crash = on\n",
			schema => q{CREATE TABLE t (id int PRIMARY KEY, n text); INSERT INTO t VALUES (1, '1')});

		foreach my $case ([ rewind_before_commit => q{INSERT INTO t SELECT generate_series(2, 20000), repeat('x', 1000)} ],
			[ rewind_after_commit => 'TRUNCATE t' ], [ join_before_index => 'CREATE SEQUENCE s; ALTER SEQUENCE s MAXVALUE 5000; ALTER TABLE t DROP n' ])
		{
			my ($point, $sql) = @$case;

			void_commit($g, 'a', $sql);
			$g->node('a')->append_conf('postgresql.auto.conf', "replp2p.crash_point = '$point'");
			$g->node('a')->start;
			eval { $g->crashed_at('a', $point); 1 } or die $@, leader_report($g);
			all_follow($g);
			$g->sync;
			is_deeply([ $g->sql_all('TABLE t') ], [ ('1|1') x 3 ], $point);
		}
	},

	'Void commits stay void for a node that was down, and for a backup that has them' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $leader = void_commit($g, 'a', 'INSERT INTO t VALUES (1); CREATE ROLE eve LOGIN');
		my ($third) = grep { $_ ne $leader } qw(b c);

		$g->sql($leader, 'CREATE ROLE eve LOGIN; GRANT SELECT ON t TO eve');
		$g->node($third)->stop;
		$g->node('a')->start;
		$g->eventually('a', 'SELECT replp2p.is_ready()') or die leader_report($g);
		leader_set($g, 'a');
		$g->sql('a', 'INSERT INTO t VALUES (2)');
		$g->node($third)->start;
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all('SET ROLE eve; TABLE t') ], [ (2) x 3 ], 'although their origin has led again');

		my $data = $g->node('a')->data_dir;
		void_commit($g, 'a', 'INSERT INTO t VALUES (3)');
		PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $data, "$data.backup");
		$g->node('a')->start;
		all_follow($g);
		leader_set($g, 'a');
		$g->sql('a', 'SELECT pg_current_xact_id();' x 100 . 'UPDATE t SET id = 2');
		$g->sync;
		$g->node('a')->stop;
		rename($data, "$data.lost") && rename("$data.backup", $data) or die $!;
		$g->node('a')->start;
		$g->eventually('a', q{SELECT bool_or(detail ~ 'restored') FROM replp2p.health()}) or die leader_report($g);
		$g->sql('a', 'SELECT replp2p.rejoin()');
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all('TABLE t') ], [ (2) x 3 ], 'although the group has a later transaction of their origin');
	},

	# The rows are equal, so the rewind keeps the one that the void transaction has written.
	'A void write does not win a conflict' => sub {
		my $g = Replp2p->group([qw(a b c d e)], conf => $LEADER_CONF,
			schema => 'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)');

		$g->sql('a', q{SELECT replp2p.set_writable('t', 'anywhere')});
		leader_set($g, 'a');
		all_follow($g);
		$g->sync;
		$g->set('e', 'replp2p.unreachable_peers', 'a,b,c,d');
		isolate($g, 'e');
		$g->eventually('e', 'SELECT NOT bool_or(leader) FROM replp2p.stat_members') or die leader_report($g);
		$g->sql('e', 'BEGIN READ WRITE; UPDATE t SET n = 5; COMMIT');
		my $leader = commit_strand($g, 'a', 'UPDATE t SET n = 0; DELETE FROM t WHERE id = 2');
		$g->sql($leader, 'INSERT INTO t SELECT generate_series(3, 200)');
		$g->node('a')->start;
		$g->eventually('a', 'SELECT replp2p.is_ready()') or die leader_report($g);
		isolate($g);
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all('SELECT sum(n) FROM t') ], [ (10) x 5 ], 'an older write arrives after the rewind');
	});

done_testing();
