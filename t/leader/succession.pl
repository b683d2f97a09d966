# A leader hands over if its server takes no new clients, or if another node has a higher priority.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Ledger;
use Time::HiRes qw(time);

my @stopped;
END { kill 'CONT', @stopped }

# Give the nodes a, b and c these priorities, and wait until all know them.
sub priorities
{
	my ($g, @values) = @_;

	$g->set(($g->names)[$_], 'replp2p.leader_priority', $values[$_]) foreach reverse 0 .. 2;
	$g->eventually($_, q{SELECT string_agg(leader_priority::text, ' ' ORDER BY node_name) FROM replp2p.stat_members}, "@values")
	  or die leader_report($g) foreach $g->names;
}

sub group_led_by_a
{
	my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF . ($_[0] // ''),
		schema => Replp2p::Ledger->schema . 'CREATE TABLE t (id int PRIMARY KEY)');

	leader_set($g, 'a');
	all_follow($g);
	return $g;
}

sub ledger_check
{
	my ($g, $ledger) = @_;

	all_follow($g);
	$ledger->stop;
	$ledger->kept($g, 'after the handover');
	unlike($g->node($_)->log_text, qr/commits that its group has not chosen|may be unsent/, "$_ had no void or unsent commits") foreach $g->names;
}

cases([],
	'A smart shutdown moves the leader at once, and ends' => sub {
		my $g = group_led_by_a();
		my $ledger = Replp2p::Ledger->start(map { $_ => all_hosts($g) } 1, 2);
		my $pool = $g->node('a')->background_psql('postgres');

		$pool->query_safe('SELECT 1');
		$ledger->advances;
		ok($g->node('a')->stop('smart', fail_ok => 1), 'the server stops in spite of its clients');
		ok($ledger->advances, 'which write on another node');
		$g->node('a')->start;
		ledger_check($g, $ledger);

		leader_set($g, 'a');
		priorities($g, 3, 2, 1);
		my $reader = $g->node('b')->background_psql('postgres');
		$reader->query_safe('SELECT 1');
		kill 'TERM', $g->node('b')->{_pid};
		ok($g->wait_until(sub { $reader->query_safe('SELECT replp2p.is_ready()') eq 'f' }), 'a follower that shuts down is not ready');
		$g->node('a')->stop('immediate');
		is($g->sql(leader_await($g, 'c'), 'INSERT INTO t VALUES (1) RETURNING id'), 1, 'it votes, but is not elected');
		$reader->quit;
	},

	'A leader whose postmaster hangs hands over, if another node can lead' => sub {
		my $g = group_led_by_a("log_connections = on\n");
		my $session = $g->node('a')->background_psql('postgres');
		my $ledger = Replp2p::Ledger->start(map { $_ => all_hosts($g) } 1, 2);
		my $critical = q{SELECT detail FROM replp2p.health() WHERE status = 'CRITICAL'};

		priorities($g, 1, 0, 0);
		$ledger->advances;
		kill 'STOP', @stopped = $g->node('a')->{_pid};
		ok($g->wait_until(sub { $session->query_safe($critical) =~ /its server does not answer/ }), 'health() names the cause');
		is($session->query_safe('INSERT INTO t VALUES (1) RETURNING id'), 1, 'without a successor, it serves its sessions');
		$g->set('c', 'replp2p.leader_priority', 1);
		ok(leader_await($g, 'c') && $ledger->advances, 'then clients write on the successor');
		kill 'CONT', splice @stopped;
		ledger_check($g, $ledger);

		# A probe logs in as nobody.
		my $log = $g->node('b')->log_text;
		is_deeply([ grep { $log !~ /\[$_\].*(authorized|FATAL)/ } $log =~ /\[(\d+)\].*connection received: host=\[local/g ], [],
			'probes leave no line in the log');
	},

	'A leader that refuses all new clients stays' => sub {
		my $g = group_led_by_a("max_connections = 20\n");
		my $session = $g->node('a')->background_psql('postgres');
		my @clients = map { $g->client('a', '', 'psql', '-X', '-c', 'SELECT pg_sleep(3600)') } 1 .. 20;

		$g->node('a')->wait_for_log(qr/too many clients/);
		is($session->query_safe('SELECT replp2p.is_leader() FROM pg_sleep(9)'), 't', 'for three leases');
		$_->{handle}->kill_kill foreach @clients;
	},

	'The node with the highest priority leads, and one with 0 does not' => sub {
		my $g = group_led_by_a();

		priorities($g, 1, 0, 0);
		like(refusal($g, 'a', q{SELECT replp2p.set_leader('b')}), qr/leader_priority is 0/, 'set_leader() refuses 0');
		like(refusal($g, 'b', q{SELECT replp2p.evict_node('a')}), qr/no running member could lead/, 'the only candidate is not evicted');
		is($g->findings('b', 'leader'), '', '0 is no finding');
		$g->node('c')->stop;
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		$g->node('a')->stop;
		$g->node('c')->start;
		ok($g->eventually('b', q{SELECT bool_or(h::text ~ 'CRITICAL.*leader_priority') FROM replp2p.health() h}), 'unless no node leads');
		$g->set('c', 'replp2p.leader_priority', 1);
		is($g->sql(leader_await($g, 'c'), 'TABLE t'), 1, 'the next leader fetches what only such a node has');
		$g->node('a')->start;
		all_follow($g);

		priorities($g, 1, 2, 3);
		$g->node('c')->stop('immediate');
		is(leader_await($g, qw(a b)), 'b', 'an election prefers the higher priority');
		$g->node('c')->start;
		all_follow($g);
		my $ledger = Replp2p::Ledger->start(any => all_hosts($g));
		my $began = time;
		like(refusal($g, 'a', q{SELECT replp2p.set_leader('a')}), qr/WARNING: .*"c" takes over/, 'set_leader() warns of a higher one');
		{
			local $PostgreSQL::Test::Utils::timeout_default = 120;
			$g->node('c')->wait_for_log(qr/this node leads/, -s $g->node('c')->logfile);
		}
		cmp_ok(time - $began, '>=', 60, 'which takes over after a minute');
		all_follow($g);
		$g->node('c')->psql('postgres', 'ALTER SYSTEM SET replp2p.leader_priority = 0');
		$g->node('c')->reload;
		is(leader_await($g, qw(a b)), 'b', 'a leader that gets 0 hands over');
		ledger_check($g, $ledger);
	});

done_testing();
