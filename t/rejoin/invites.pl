# How a node that joins again gets its invite from the members, and for how long that is valid.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Ends;

may_end(qr/^(?:re)?join: signal 9/);

cases([],
	'rejoin() works right after a start, before the gossip worker has spoken to any member' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $data = $g->node('b')->data_dir;

		# Start b, and let its gossip worker begin only when rejoin() has asked the members once.
		my sub rejoins
		{
			my ($argument, $name) = @_;

			unlink glob("$data/replp2p/stopped_at_*");
			$g->node('b')->start;
			my $gossip = $g->stopped_at('b', 'gossip_before_incarnation');
			my $call = $g->client('b', '', 'psql', '-Xc', "SELECT replp2p.rejoin($argument)");

			kill 'CONT', $g->stopped_at('b', 'rejoin_has_asked'), $gossip;
			is($g->succeeded($call), 1, $name) and $g->ready('b');
		}

		$g->node('b')->stop;
		$g->node('b')->append_conf('postgresql.conf', q{replp2p.crash_point = 'stop:gossip_before_incarnation,stop:rejoin_has_asked'});
		system_or_bail('rm', '-r', glob("$data/pg_replslot/replp2p_*"));
		rejoins('', 'a node that has lost its slot does not count as its own clone');

		$g->node('b')->stop;
		$g->sql('a', q{SELECT replp2p.evict_node('b'); INSERT INTO t VALUES (1)});
		rejoins($g->sql('a', 'SELECT quote_literal(replp2p.create_invite())'), 'an evicted node need not know of its eviction yet');
		is($g->sql('b', 'TABLE t'), 1, 'it has the rows of the group');
	},

	# A step of the sponsor's clock has the same effect as an outage.
	"The invite outlasts a long outage, but only while the node's place is vacant" => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $folder = $g->node('b')->data_dir . '/replp2p';

		# The limit for the invites of operators does not count.
		$g->sql('a', 'SELECT replp2p.create_invite() FROM generate_series(1, 999)');
		$g->lose_slot('b');
		$g->set('b', 'replp2p.crash_point', 'stop:rejoin_has_invite');
		my $call = $g->psql('b', "SELECT replp2p.rejoin();\n");
		$g->stopped_at('b', 'rejoin_has_invite');
		my $invite = slurp_file((glob "$folder/0/*.invite")[0]);
		$g->sql('a', q{UPDATE replp2p.invites SET expires_at = now() - interval '1 day'});
		kill 'CONT', $g->pid('b', 'rejoin');
		$call->{handle}->finish;
		ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'it comes back');

		$g->sql('a', 'UPDATE replp2p.invites SET used_at = NULL, used_by = NULL');
		$g->sql('b', 'CREATE DATABASE other');
		$g->node('b')->safe_psql('other', 'CREATE EXTENSION replp2p; GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO peer');
		my $dsn = $g->sql('b', 'SELECT quote_literal(dsn || $$ dbname=other$$) FROM replp2p.local_node');
		my $join = sub { ($g->node('b')->psql('other', "SELECT replp2p.join_group('x', $dsn, '$invite')"))[2] };
		like($join->(), qr/the invite has expired/, 'an unused one expires when the place is taken');
		$g->sql('a', q{SELECT replp2p.evict_node('b')});
		like($join->(), qr/the invite has expired/, 'also if an operator has evicted the successor');
	},

	'If the sponsor becomes a new member before its invite is used, its heir accepts the invite once' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id serial PRIMARY KEY)');

		# Let a begin to join again, and stop its server at a crash point. Then replace its sponsor.
		my sub sponsor_replace
		{
			my ($point) = @_;

			$g->sync;
			$g->lose_slot('a');
			$g->set('a', 'replp2p.crash_point', "stop:$point");
			my $call = $g->psql('a', "SELECT replp2p.rejoin();\n");
			my $worker = $g->stopped_at('a', $point);
			$g->set('a', 'replp2p.crash_point', undef);
			kill 'KILL', $worker;
			$call->{handle}->finish;
			$g->wait_until(sub { !-e $g->node('a')->data_dir . '/postmaster.pid' }) or die 'it goes on';
			$g->node('a')->stop('immediate', fail_ok => 1);

			my ($sponsor) = grep { $g->sql($_, 'SELECT count(*) FROM replp2p.invites WHERE used_at IS NULL') } 'b', 'c';
			$g->eventually($_, q{SELECT count(*) = 2 FROM replp2p.members WHERE status = 'admitted'}) foreach 'b', 'c';
			$g->lose_slot($sponsor);
			$g->sql($sponsor, 'SELECT replp2p.rejoin()');
			$g->ready($sponsor);
			$g->node('a')->start;
		}

		foreach my $point (qw(rejoin_has_invite rejoin_has_left join_before_admission))
		{
			sponsor_replace($point);
			ok($g->eventually('a', 'SELECT replp2p.is_ready()'), "$point: the node comes back") or die $g->findings('a', 'ready');
			$g->sql_all('INSERT INTO t DEFAULT VALUES');
		}
		$g->sync;
		is(join(' ', $g->sql_all('SELECT count(*) FROM t')), '9 9 9', 'all nodes have all rows');
		is($g->sql('b', q{SELECT count(*) FROM replp2p.membership WHERE change = 'a' AND node_name = 'a'}), 3,
			'each invite has admitted once');
	});

done_testing();
