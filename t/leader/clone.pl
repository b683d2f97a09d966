# The clone of a voter's whole disk runs at another address, and cannot find out that it is a clone. It must not
# form a majority with a node that lags, because both lack a confirmed commit.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}replp2p.leader_lease = 1500ms\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $voter = $g->node('b');
my $data = $voter->data_dir;

leader_set($g, 'a');
all_follow($g);
$g->sync;
$voter->stop;
$g->node('c')->stop;
system_or_bail('cp', '-a', $data, "$data.clone");
system_or_bail('ln', '-f', $_, s/^\Q$data\E/$data.clone/r) foreach glob "$data/replp2p/*/node.key";
$voter->start;
$g->wait_until(sub { grep { $g->node($_)->psql('postgres', 'INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 1') == 0 } qw(a b) })
  or die leader_report($g);
$g->node($_)->stop('immediate') foreach qw(a b);

rename($data, "$data.original") && rename("$data.clone", $data) or die "rename: $!";
$voter->{_port} = Replp2p::Cluster->new('elsewhere')->port;
$voter->append_conf('postgresql.conf', 'port = ' . $voter->port);
$g->node($_)->start foreach qw(b c);
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = 'replp2p'}) or die 'no sync worker';
$g->eventually('c', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name ~ 'replp2p leader'}) or die 'no ballots';
like(refusal($g, 'b', q{SELECT replp2p.set_leader('b')}), qr/ERROR/, 'the clone is not elected');
unlike(slurp_file($g->node('c')->logfile), qr/this node leads/, 'nor is the node that lags');

$voter->stop;
$g->node('a')->start;
is($g->sql(leader_await($g, qw(a c)), 'TABLE t'), 1, 'the commit is not lost');
done_testing();
