# A failover keeps the unsent writes although another member is lost or slow.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Failover;

cases([],
	'Another member replaces a sponsor that is lost during the copy, and after the copy rejoin() helps' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $FAILOVER_CONF, schema => 'CREATE TABLE item (id int PRIMARY KEY)');

		# Fail over, and stop the sponsor at a crash point of the join. Return its name.
		my sub sponsor_lose
		{
			my ($standby, $point) = @_;

			$g->node('a')->stop('immediate');
			stops_in_failover($g, $standby, $point);
			my ($sponsor) = $standby->log_text =~ /admitted to group "\w+" by node "(\w+)"/;
			my $token = $g->sql($sponsor, 'SELECT replp2p.current_token()');
			$g->sql($_, "SELECT replp2p.wait_for_token('$token')") foreach 'b', 'c';
			$g->node($sponsor)->stop('immediate');
			$g->set('a', 'replp2p.crash_point', '');
			kill 'CONT', $g->pid('a', 'join');
			return $sponsor;
		}

		my $standby = standby_add($g, 'standby');
		sends_nothing($g);
		$g->sql('a', 'INSERT INTO item VALUES (1)');
		my $sponsor = sponsor_lose($standby, 'join_between_snapshots');
		ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the node joins by another member') or die unsent_report($g);
		$g->node($sponsor)->start;
		$g->sync;
		is(join(' ', $g->sql_all('TABLE item')), '1 1 1', 'and publishes its unsent write') or diag unsent_report($g);

		$g->set('a', 'replp2p.crash_point', undef);
		$sponsor = sponsor_lose(standby_add($g, 'second'), 'join_before_commit');
		$g->eventually('a', q{SELECT phase = 'catching up' FROM replp2p.stat_join}) or die unsent_report($g);
		$g->sql('a', 'SELECT replp2p.rejoin()');
		ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'rejoin() begins again without the sponsor')
		  or die unsent_report($g);
		$g->sql('a', 'INSERT INTO item VALUES (2)');
		$g->node($sponsor)->start;
		$g->sync;
		is(join(' ', $g->sql_all('SELECT sum(id) FROM item')), '3 3 3', 'all nodes have all rows');
	},

	'The unsent writes are published also if a running member is slow to apply' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $FAILOVER_CONF, schema => 'CREATE TABLE item (id text PRIMARY KEY);
			CREATE TABLE busy (id serial PRIMARY KEY)');

		foreach my $pair ([qw(b c)], [qw(c b)])
		{
			my ($slow, $other) = @$pair;
			my $standby = standby_add($g, "standby_$slow");
			my $session = $g->node($slow)->background_psql('postgres');

			# a lock like that of REINDEX, which the server ends after 18 s
			$session->query_safe(q{SET idle_in_transaction_session_timeout = '18s'; BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK busy IN SHARE MODE});
			my $id = $g->sql($other, 'INSERT INTO busy DEFAULT VALUES RETURNING id');
			$g->eventually('a', "SELECT count(*) = 1 FROM busy WHERE id = $id") or die 'not applied';
			sends_nothing($g);
			$g->sql('a', "INSERT INTO item VALUES ('$slow')");
			$g->node('a')->stop('immediate');
			takes_over($g, $standby);
			$session->quit;
			$g->sync;
			is(join(' ', $g->sql_all("SELECT count(*) FROM item WHERE id = '$slow'")), '1 1 1',
				"$slow is slow: the acknowledged row is on all nodes") or diag unsent_report($g);
		}
	});

done_testing();
