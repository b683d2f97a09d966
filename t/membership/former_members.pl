# The replication origins and the slots of former members are used again.
# REPLACEMENTS sets how often the nodes of the second case replace each other.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# So a few states suffice for any number of replacements. A former member's transaction that arrives after that
	# is still applied, and exactly once.
	'The replication origins of former members are dropped, even while a member is down' => sub {
		my $conf = "max_replication_slots = 4\n" . (Replp2p->major >= 18 ? "max_active_replication_origins = 4\n" : '');
		my $g = Replp2p->group([qw(a b c)], conf => $conf, schema => 'CREATE TABLE t (v text)');

		my sub has_origins
		{
			my ($name, $n) = @_;
			return $g->eventually($name, 'SELECT count(*) FROM pg_replication_origin', $n);
		}

		$g->sql($_, "INSERT INTO t VALUES ('$_')") foreach $g->names;
		$g->sync;
		$g->node('a')->stop;
		$g->sql('c', "INSERT INTO t VALUES ('late')");
		$g->eventually('b', 'SELECT count(*) = 4 FROM t') or die;
		$g->node($_)->stop foreach 'b', 'c';
		$g->node('a')->start;
		$g->up('a');
		foreach my $round (1 .. 4)
		{
			$g->sql('a', "SELECT replp2p.evict_node('c')");
			if ($round == 1)
			{
				ok(has_origins('a', 2), 'the origin is dropped while b is down') or die;
				$g->restart('a', 'immediate');
				$g->up('a');
				$g->node('c')->start;
			}
			$g->sql('c', 'DROP EXTENSION replp2p CASCADE');
			$g->sql('c', 'DROP TABLE t');
			Replp2p::create_extension($g->node('c'));
			$g->{names} = ['a'];
			$g->join('c', 'a');
			$g->sql('c', "INSERT INTO t VALUES ('$round')");
			$g->sync;
		}
		$g->node('b')->start;
		$g->up('b');
		push @{ $g->{names} }, 'b';
		$g->sync;
		foreach my $name ($g->names)
		{
			is($g->sql($name, "SELECT string_agg(v, ' ' ORDER BY v) FROM t"), '1 2 3 4 a b c late', "$name has each row once");
			ok(has_origins($name, 3), "$name has the origins of the present members only");
			is($g->findings($name, 'replication_origins'), '', 'and asks for no more');
		}
	},

	# A node joins while its sponsor is done with a former member that is not released yet. Two nodes crash while
	# they free its slot.
	'Two nodes replace each other in turn, until every sponsor and every author of a release is released' => sub {
		my $conf = "replp2p.gossip_interval = '100ms'\nrestart_after_crash = on\n";
		my $g = Replp2p->group([qw(a b)], conf => $conf, schema => 'CREATE SEQUENCE s; CREATE TABLE t (v numeric)');
		my $rounds = $ENV{REPLACEMENTS} // 8;
		alarm(30 * $rounds) if $ENV{REPLACEMENTS};
		my $write = "INSERT INTO t VALUES (nextval('s'))";
		my $formers = "SELECT count(*) FROM replp2p.members WHERE slot > 0 AND status <> 'admitted'";

		foreach my $round (1 .. $rounds)
		{
			my ($name, $sponsor) = $round % 2 ? qw(a b) : qw(b a);
			$g->sql_all($write);
			$g->sync;
			if ($round % 3 == 0)
			{
				$g->sql($name, 'SELECT replp2p.leave_group()');
				$g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
			}
			$g->sql($name, 'DROP EXTENSION replp2p CASCADE; DROP TABLE t; DROP SEQUENCE s');
			$g->sql($sponsor, "SELECT replp2p.evict_node('$name')") if $round % 3;
			Replp2p::create_extension($g->node($name));
			$g->{names} = [$sponsor];
			$g->join($name, $sponsor);
		}
		ok($g->eventually($_, $formers, 4), "$_ keeps only the latest former members") foreach $g->names;

		# While b has a pin of a former member, it is not done with that member.
		my $c = $g->add_cluster('c', conf => $conf);
		$g->join('c', 'a');
		$g->sql('b', <<~'SQL');
			INSERT INTO replp2p.displacing_rows SELECT 't', node_id, '', node_id, 1, 1, 1 FROM replp2p.members WHERE slot > 0
			SQL
		$g->sql('c', 'DROP EXTENSION replp2p CASCADE; DROP TABLE t; DROP SEQUENCE s');
		$g->sql('a', "SELECT replp2p.evict_node('c')");
		$g->{names} = [qw(a b)];
		my $done = 'SELECT count(*) = 1 FROM replp2p.members WHERE is_done AND slot > 0';
		$g->eventually('a', $done) or die;
		Replp2p::create_extension($c);
		$g->join('c', 'a');
		is($g->sql('c', "$done AND NOT has_log"), 't', 'a joining node needs no log of a member with which its sponsor is done');

		my %points = (a => 'release_before_clear', c => 'release_after_clear');
		$g->set($_, 'replp2p.crash_point', $points{$_}) foreach keys %points;
		$g->sql_all($write);
		$g->sql('b', 'DELETE FROM replp2p.displacing_rows');
		$g->crashed_at($_, $points{$_}) foreach keys %points;
		ok($g->eventually($_, $formers, 4), "$_ has freed the slot") foreach $g->names;
		$g->sql_all($write);
		$g->sync;
		$g->same('t');
		is($g->sql('c', 'SELECT count(DISTINCT v) FROM t'), 2 * $rounds + 6, 'no write is lost, and no value repeated');
		is($g->sql($_, "SELECT increment_by FROM pg_sequences WHERE sequencename = 's'"), 16, "$_ has the usual step")
		  foreach $g->names;
	});

done_testing();
