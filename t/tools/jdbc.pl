# The JDBC driver finds the leader and its followers by targetServerType.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF);
my %names = map { $g->node($_)->port => $_ } $g->names;
my $url = 'jdbc:postgresql://' . join(',', map { '127.0.0.1:' . $_->port } $g->nodes) . '/postgres?user=postgres&targetServerType=';

# Return the node that the driver chooses for each type.
sub chosen
{
	my ($ports, $errors) =
	  run_command([ qw(java -cp /usr/share/java/postgresql.jar t/tools/Port.java), map { "$url$_" } qw(primary secondary preferSecondary) ]);

	note($errors);
	return join ' ', map { $names{$_} // $_ } split ' ', $ports;
}

is(chosen(), 'a none a', 'without a leader, each node is a primary');
leader_set($g, 'b');
all_follow($g);
is(chosen(), 'b a a', 'the leader is the only primary');
leader_set($g, 'a');
all_follow($g);
is(chosen(), 'a b b', 'also after a move');
$g->kill_postmaster('a');
my $leader = leader_await($g, 'b', 'c');
is(chosen(), $leader eq 'b' ? 'b c c' : 'c b b', 'and after an election');
done_testing();
