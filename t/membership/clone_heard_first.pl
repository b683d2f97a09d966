# After a restart, a member hears a clone before its original, and the clock of the clone is ahead.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 4s\n");
my $clone = Replp2p::Cluster->new('clone');
my %clock = Replp2p->faked_clock('clone');

$g->node($_)->stop foreach 'a', 'b';
system_or_bail('cp', '-a', $g->node('a')->data_dir, $clone->data_dir);
$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
{
	local @ENV{ keys %{ $clock{env} } } = values %{ $clock{env} };
	$clone->start;
}
Replp2p->set_clock('clone', 3600);
$g->node('b')->start;
$g->eventually('b', q{SELECT bool_or(detail ~ 'copied|clone') FROM replp2p.health()}) or die 'the clone is not heard';
$g->node('a')->start;
ok($g->eventually('b', q{SELECT bool_or(detail ~ '"a" is running twice') FROM replp2p.health() WHERE heard IS NULL}), 'it follows the original');
done_testing();
