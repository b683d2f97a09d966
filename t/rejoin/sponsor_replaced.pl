# The sponsor of a rejoin becomes a new member before its invite is used. Its heir accepts the invite, but only once.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b c)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id serial PRIMARY KEY)');

# Let a begin to join again, and stop its server at a crash point. Then replace its sponsor.
sub sponsor_replace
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
is($g->sql('b', q{SELECT count(*) FROM replp2p.membership WHERE change = 'a' AND node_name = 'a'}), 3, 'each invite has admitted once');
done_testing();
