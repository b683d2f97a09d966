# Neither a wrong clock nor a rolling restart leaves a group without a node that accepts writes.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;

cases([],
	'A clock that was ahead on the leader stops neither apply, nor an election, nor a rewind' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF,
			options => { a => { Replp2p->faked_clock('a'), conf => "${LEADER_CONF}checkpoint_timeout = 1d\n" } },
			schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE cart (id int PRIMARY KEY)');

		$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere')});
		leader_set($g, 'a');
		all_follow($g);
		Replp2p->set_clock('a', 8 * 3600);
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		Replp2p->set_clock('a', 0);
		ok($g->eventually($_, 'SELECT count(*) = 1 FROM t'), "$_ applies the commit") or return foreach 'b', 'c';
		$g->node('c')->restart;
		all_follow($g);
		$g->sql('b', 'BEGIN READ WRITE; INSERT INTO cart VALUES (1); COMMIT');
		ok($g->eventually('c', 'SELECT count(*) = 1 FROM cart'), "a restarted node applies a follower's later write");
		$g->sql(commit_strand($g, 'a', 'INSERT INTO t VALUES (2)'), 'INSERT INTO t VALUES (3)');
		$g->node('a')->start;
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all('SELECT sum(id) FROM t') ], [ (4) x 3 ], 'another node takes over, and the first returns');
	},

	'After its start, a voter is not ready until the leader has reached it, or is lost' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}replp2p.dead_after = 10\n");
		my $dsn = $g->sql('a', q{SELECT dsn FROM replp2p.members WHERE node_name = 'c'});
		my $port = $g->node('c')->port;
		my $dsn_set = sub { $g->sql($_, "SET client_min_messages = error; SELECT replp2p.set_node_dsn('c', \$\$$dsn\$\$)") foreach @_ };

		leader_set($g, 'a');
		all_follow($g);
		$g->node('c')->stop;
		$dsn =~ s/port=$port/port=1/ or die $dsn;
		$dsn_set->('a', 'b');
		$g->node('c')->start;
		$g->eventually('c', q{SELECT now() > pg_postmaster_start_time() + 1.5 * current_setting('replp2p.dead_after')::interval});
		is($g->sql('c', 'SELECT replp2p.is_ready()'), 'f', 'it is not ready while the leader has a wrong address');
		$g->node($_)->stop('immediate') foreach 'a', 'b';
		ok($g->eventually('c', 'SELECT replp2p.is_ready()'), 'it is ready when it sees no leader');
	});

done_testing();
