# A former leader with void commits joins again, although the group or its own address has changed.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;

cases([],
	'If it comes back at another address, health() names a remedy that works' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $former = $g->node('a');
		my $port = Replp2p::Cluster->new('elsewhere')->port;
		my $dsn = $g->sql('a', 'SELECT quote_literal(dsn) FROM replp2p.local_node') =~ s/port=\d+/port=$port/r;

		leader_set($g, 'a');
		all_follow($g);
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		capture_stop($g, 'a');
		my $client = $g->psql('a', "INSERT INTO t VALUES (2);\n");
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
		$former->stop('immediate');
		$client->{handle}->finish;
		my $leader = leader_await($g, qw(b c));
		$former->{_port} = $port;
		$former->append_conf('postgresql.conf', "port = $port");
		$former->start;
		ok($g->eventually('a', q{SELECT bool_or(hint ~ 'rejoin\(dsn') FROM replp2p.health() WHERE check_name = 'leader'}),
			'the hint');
		$g->sql($leader, "SELECT replp2p.set_node_dsn('a', $dsn)");
		ok($g->wait_until(sub { $former->psql('postgres', "SELECT replp2p.rejoin(dsn => $dsn)") == 0 }), 'rejoin() takes the address')
		  or die refusal($g, 'a', "SELECT replp2p.rejoin(dsn => $dsn)");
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
		all_follow($g);
		$g->sql(leader_await($g, $g->names), 'INSERT INTO t VALUES (3)');
		$g->sync;
		is($g->sql($_, 'SELECT sum(id) FROM t'), 5, "$_ has the rows of the group") for $g->names;
	},

	# It applies nothing, and so does not learn of the evictions.
	'It joins again after half of the other members have been replaced, and a new one has led' => sub {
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
		$g->eventually('b', q{SELECT NOT voter FROM replp2p.stat_members WHERE node_name = 'a'}) or die leader_report($g);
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
	});

done_testing();
