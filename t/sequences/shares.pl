# A sponsor without free sequence numbers gets them from the first node, and keeps its own step.
# It halves its own share only if that node is down. t/core/test_numbers.c has the large groups.
use strict;
use warnings;
use Replp2p;
use Replp2p::Leader;
use Test::More;

my $conf = $LEADER_CONF . "replp2p.dead_after = 2s\n";
my $g = Replp2p->group([ 'a', 'b' ], conf => $conf, schema => 'CREATE TABLE t (id serial PRIMARY KEY)');
my $step = q{SELECT increment_by FROM pg_sequences WHERE sequencename = 't_id_seq'};
my $gifts = q{SELECT count(*) FROM replp2p.membership WHERE change = 'g'};

sub add
{
	my ($name, $sponsor) = @_;
	$g->add_cluster($name, conf => $conf);
	$g->join($name, $sponsor);
}

sub switch_off
{
	my ($name) = @_;
	$g->node($name)->stop('immediate');
	$g->{names} = [ grep { $_ ne $name } $g->names ];
}

add('c', 'b');
is($g->sql('c', $gifts), 0, 'the second member has a spare share, and no numbers move without a request');

leader_set($g, 'a');
all_follow($g);
add('d', 'c');
is($g->sql('d', $gifts), 2, 'a follower asks the leader, which answers');
$g->sql('a', 'SELECT replp2p.set_leader(NULL)');
ok($g->eventually($_, $step, 16), "$_ has the step 16") foreach $g->names;

switch_off($_) foreach 'b', 'd';
$g->sql('a', "SELECT replp2p.evict_node('d')");
add('e', 'c');
is(join(' ', $g->sql_all($step)), '16 16 16', 'a request is answered while an eviction waits for a member');

$g->sql_all('INSERT INTO t SELECT FROM generate_series(1, 100)');
$g->eventually($_, 'SELECT count(*) FROM t', 300) or die foreach $g->names;
switch_off('a');
add('f', 'c');
is(join(' ', $g->sql_all($step)), '32 16 32', 'without a donor, the sponsor shares its own values');
$g->sql_all('INSERT INTO t SELECT FROM generate_series(1, 100)');
ok($g->eventually($_, 'SELECT count(*) FROM t', 600), "all ids on $_ are different") foreach $g->names;

done_testing();
