# A stranger cannot hold up a node, and a member cannot hold it up by false claims.
use strict;
use warnings;

use IO::Socket::INET;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# a cannot reach b, and gets its changes by way of others. h has none of them. But with the key of h,
	# t/client/peer.c tells a that h stores more of them than anybody else. a finds out, asks c instead, and names h.
	'A member stops nobody by the claim that it stores the changes of others, or that a node is evicted' => sub {
		my $peer = Replp2p->client_program('peer');

		my $g = Replp2p->group([ 'a', 'b', 'c', 'h' ], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my %origin = map { split / /, $_, 2 }
			split /\n/, $g->sql('a', "SELECT node_name || ' ' || node_id || ' ' || epoch FROM replp2p.stat_members");
		my $links = "SELECT undelivered FROM replp2p.stat_links WHERE node_name";

		$g->sync;
		$g->set('a', 'replp2p.unreachable_peers', 'b');
		$g->set('h', 'replp2p.unreachable_peers', 'b, c');
		$g->eventually('h', "SELECT count(*) = 2 FROM replp2p.stat_links WHERE NOT connected");
		$g->eventually('a', "SELECT NOT connected FROM replp2p.stat_links WHERE node_name = 'b'");

		my ($key) = glob($g->node('h')->data_dir . '/replp2p/*/node.key');
		my ($id) = $origin{a} =~ /^(\w+)/;
		my $group = $g->sql('a', "SELECT encode(group_id, 'hex') FROM replp2p.local_node");
		my ($out, $err) = ('', '');
		IPC::Run::run([ $peer, $g->dsn_of('a'), $group, $id, $key ], '<', \"connect\nhello\nboast $origin{h} $origin{b}\n",
			'>', \$out, '2>', \$err) or die "peer: $err";
		like($out, qr/^gossip /m, 'a has heard what h claims') or diag($out);
		ok($g->eventually('a', "SELECT ($links = 'h') > 0"), 'a asks h, and counts that it delivers nothing');

		foreach my $row (1 .. 3)
		{
			$g->sql('b', "INSERT INTO t VALUES ($row)");
			ok($g->eventually('a', "SELECT count(*) = $row FROM t"), "a gets row $row of b")
				or diag($g->sql('a', 'SELECT origin, source, state FROM replp2p.stat_lag'),
					$g->sql('a', 'TABLE replp2p.stat_links'));
		}
		is($g->sql('a', "$links = 'c'"), 0, 'a has counted nothing of the kind about c');
		like($g->findings('a', 'members'),
			qr/node "h" does not follow the protocol: this node did not get transactions of node "b"/,
			'health() names h');

		# h answers a as if a was evicted. The signature of the freeze that should prove it is not valid.
		$g->ddl_alone('h', <<~'SQL');
			CREATE FUNCTION forget_signature() RETURNS trigger LANGUAGE plpgsql AS
				$$ BEGIN NEW.signature := decode(repeat('00', 64), 'hex'); RETURN NEW; END $$;
			CREATE TRIGGER forget_signature BEFORE INSERT ON replp2p.membership FOR EACH ROW EXECUTE FUNCTION forget_signature();
			ALTER TABLE replp2p.membership ENABLE ALWAYS TRIGGER forget_signature;
			UPDATE replp2p.members SET status = 'evicted' WHERE node_name = 'a';
			SQL
		$g->node('h')->restart;
		ok($g->eventually('a', "SELECT count(*) > 0 FROM replp2p.health()
			WHERE detail LIKE 'node \"h\" does not follow the protocol: this node was told without proof that it is evicted%'"),
			'a names h for an eviction without proof') or diag($g->findings('a', 'members'),
				$g->sql('a', 'TABLE replp2p.stat_links'));
		is($g->sql('a', 'SELECT state FROM replp2p.stat_members WHERE self'), 'active', 'and stays a member');
	},

	'A stranger without the key of a member can make a node neither wait for a lock nor fill its memory' => sub {
		my $g = Replp2p->group([qw(a b)]);

		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		$g->sql('a', 'DELETE FROM replp2p.invites WHERE used_at IS NULL');
		$g->add_cluster('c');
		my $blocker = $g->node('a')->background_psql('postgres');
		$blocker->query_safe(q{BEGIN; SELECT replp2p.set_node_role('b', 'read_only')});
		like($g->sql_as($g->sql('c', 'SELECT current_user'), 'c',
			sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'), $invite)),
			qr/invite was not created/, 'a request without a valid invite is refused before the list of members is locked');
		$blocker->quit;

		my sub message { return $_[0] . pack('N', 4 + length $_[1]) . $_[1] }

		# Answer at the address of b, and send one message again and again. Returns whether a has closed the connection.
		my sub flood
		{
			my ($server, $greeting, $message) = @_;
			my $client = $server->accept;
			my $request;

			local $SIG{PIPE} = 'IGNORE';
			# refuse TLS and GSSAPI
			syswrite $client, 'N' while sysread($client, $request, 4096) == 8;
			syswrite $client, message('R', pack 'N', 0) . $greeting;
			return scalar grep { !defined syswrite $client, $message } 1 .. 3000;
		}

		$g->node('b')->stop;
		my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $g->node('b')->port, Listen => 5, ReuseAddr => 1)
		  or die $!;
		my $long = 'x' x 20000;
		ok(flood($server, '', message('S', "name\0$long\0")), 'a link is closed if its login does not end');
		ok(flood($server, message('S', "is_superuser\0off\0") . message('Z', 'I'), message('A', pack('N', 0) . "channel\0$long\0")),
			'or if only notifications arrive');
	});

done_testing();
