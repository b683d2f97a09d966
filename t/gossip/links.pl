# The link between two nodes, and the requests on it.
use strict;
use warnings;

use Digest::MD5;
use List::Util qw(min);
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A link does not send the description of a table again, but it sends the values of a row' => sub {
		my ($g) = @_;
		my $columns = join ', ', map { "c_@{[ Digest::MD5::md5_hex($_) ]} int" } 1 .. 40;
		my $id = 0;

		# Return the fewest bytes that a has sent for one of some inserts. Gossip can add to some.
		my sub bytes_of
		{
			my ($table, $value, $times) = @_;
			my $sent = sub { $g->sql('a', 'SELECT bytes_sent FROM replp2p.stat_server') };

			return min map {
				my $before = $sent->();
				$g->sql('a', "INSERT INTO $table VALUES (@{[ ++$id ]}, $value)");
				$g->eventually('b', "SELECT count(*) = 1 FROM $table WHERE id = $id") or die;
				$sent->() - $before;
			} 1 .. $times;
		}

		$g->ddl(join '', map { "CREATE TABLE t$_ (id int PRIMARY KEY, v bytea, @{[ $columns =~ s/c_/c${_}_/gr ]});" } 0 .. 14);
		ok($g->wait_until(sub { bytes_of('t0', 'NULL', 1) < 500 }), 'a description of 1,700 bytes is sent once');
		$g->sql('a', join '', map { "INSERT INTO t$_ VALUES (0);" } 1 .. 14);
		$g->sync;
		$g->same('t14', 'more descriptions than the dictionary holds');
		cmp_ok(bytes_of('t1', q{(SELECT string_agg(sha512(int4send(i)), '') FROM generate_series(1, 20) i)}, 5), '>', 1280,
			'the size of a message does not show that an earlier one had the same value');
	},

	# So a peer need not ask for each of several changes that come one by one. The next PULL continues after
	# the last reply.
	'One PULL request gets many replies, until the link is cut or the backend that answers exits' => sub {
		my ($g) = @_;

		my $CHANGES = 100;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v text)');
		my $id = 0;

		# Insert a row on a. Return its id and a token.
		my sub change
		{
			$id++;
			$g->sql('a', "INSERT INTO t VALUES ($id, 'of a')");
			return ($id, $g->sql('a', 'SELECT replp2p.current_token()'));
		}

		my sub arrives
		{
			my ($token) = @_;
			return eval { $g->sql('b', "SELECT replp2p.wait_for_token('$token', '3 minutes')"); 1 };
		}

		# A PULL of b stays open on a for a long time, and b sends nothing else. So later changes are not
		# answers to a new request.
		$g->set('b', 'replp2p.gossip_interval', '10min');
		$g->set('b', 'replp2p.poll_timeout', '10min');
		ok($g->eventually('a', <<~'SQL'), 'the peer waits in one statement');
			SELECT bool_or(state = 'active' AND query_start < clock_timestamp() - interval '5 s')
			FROM pg_stat_activity WHERE application_name = 'replp2p b'
			SQL

		# Count the statements in which a answers: each request starts a new one.
		my %statements;
		my $arrived = 0;
		foreach (1 .. $CHANGES)
		{
			my (undef, $token) = change();
			$arrived++ if arrives($token);
			$statements{$_}++ foreach split ' ', $g->sql('a', <<~'SQL');
				SELECT string_agg(pid || '.' || extract(epoch FROM query_start), ' ')
				FROM pg_stat_activity WHERE application_name = 'replp2p b' AND state = 'active'
				SQL
		}
		is($arrived, $CHANGES, 'changes that come one by one arrive');
		my $asked = keys %statements;
		ok($asked > 0 && $asked < $CHANGES / 2, 'and few of them were asked for');
		Replp2p::figure("$CHANGES changes one by one: asked for them $asked times");

		# a cuts the link. Its gossip worker has read the setting, so the backend that serves b has it, too.
		ok($g->eventually('a', <<~'SQL'), 'a PULL is open');
			SELECT bool_or(state = 'active') FROM pg_stat_activity WHERE application_name = 'replp2p b'
			SQL
		$g->set('a', 'replp2p.unreachable_peers', 'b');
		ok($g->eventually('a', "SELECT cut AND NOT connected FROM replp2p.stat_links WHERE node_name = 'b'"),
			'a cuts its link to b');
		my ($hidden, $token) = change();
		ok($g->eventually('b', "SELECT last_error LIKE '%cut%' FROM replp2p.stat_links WHERE node_name = 'a'"), 'b is told so');
		is($g->sql('b', "SELECT count(*) FROM t WHERE id = $hidden"), 0, 'and nothing else, though its PULL was open');
		$g->set('a', 'replp2p.unreachable_peers', undef);
		$g->set('b', 'replp2p.gossip_interval', undef);
		$g->set('b', 'replp2p.poll_timeout', undef);
		ok(arrives($token), 'when the cut is healed it comes');

		# the backend exits between two replies
		foreach (1 .. 3)
		{
			ok($g->eventually('a', <<~'SQL'), 'a backend that answers is terminated');
				SELECT bool_or(pg_terminate_backend(pid)) FROM pg_stat_activity
				WHERE application_name = 'replp2p b' AND state = 'active'
				SQL
			(undef, $token) = change();
			ok(arrives($token), 'and the next change arrives');
		}
		$g->sync;
		$g->same('t', 'both nodes have the same');
	},

	'A node pushes its changes to a peer for which it has no free connection' => sub {
		my ($g) = @_;

		my $backends = q{FROM pg_stat_activity WHERE application_name = 'replp2p b'};
		my $role = $g->sql('a', "SELECT DISTINCT usename $backends");
		my sub refuse
		{
			my ($how, $error) = @_;
			$g->ddl_alone('a', "ALTER ROLE $role $how");
			$g->eventually('a', "SELECT count(pg_terminate_backend(pid)) = 0 $backends") or die 'b stays';
			$g->eventually('b', "SELECT last_error LIKE '%$error%' FROM replp2p.stat_links") or die 'not refused';
		}

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v bytea)');
		refuse('CONNECTION LIMIT 0', 'too many connections');
		$g->sql('a', q{INSERT INTO t VALUES (1, 'x')});
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'a row arrives');
		$g->sql('a', q{INSERT INTO t SELECT 2, string_agg(sha512(int4send(x)), '') FROM generate_series(1, 80000) x});
		ok($g->eventually('b', 'SELECT count(*) = 2 FROM t'), 'and one that is larger than any other request');

		# Such a server could be a clone, whose address has another server or none.
		refuse('NOLOGIN', 'not permitted to log in');
		foreach my $id (3, 4)    # a PUSH of the first row would come before the GOSSIP about the second
		{
			$g->sql('a', "INSERT INTO t VALUES ($id, 'x')");
			my $seq = $g->seq('a');
			$g->eventually('b', "SELECT known_seq >= $seq FROM replp2p.stat_lag WHERE origin = 'a'") or die 'not heard';
		}
		is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'a node that is unreachable for another reason does not push');

		$g->ddl_alone('a', "ALTER ROLE $role LOGIN CONNECTION LIMIT -1");
		$g->sync;
		$g->same('t', 'the peer pulls again');
	},

	'A link ends with its gossip worker, also if the next worker does not open it again' => sub {
		my ($g) = @_;

		my $link = 'SELECT cut, connected FROM replp2p.stat_links';

		$g->eventually('a', $link, 'f|t') or die 'no link';
		my $gossip = $g->pid('a', 'gossip');
		my $blocker = $g->node('a')->background_psql('postgres');

		# The next worker reads this table before it opens a link.
		$blocker->query_safe("BEGIN; LOCK replp2p.members; SELECT pg_terminate_backend($gossip, 60000)");
		$g->sql('a', q{ALTER SYSTEM SET replp2p.unreachable_peers = 'b'});
		$g->sql('a', 'SELECT pg_reload_conf()');
		$g->eventually('a', 'SHOW replp2p.unreachable_peers', 'b') or die 'no reload';
		$g->sql('a', q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'replp2p gossip'});
		$blocker->quit;
		ok($g->eventually('a', $link, 't|f'), 'a link that was cut between two workers is not shown as connected');
	});

done_testing();
