# A leader dies with a void commit, and comes back at another address. health() names a remedy that works.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $former = $g->node('a');
my $port = Replp2p::Cluster->new('elsewhere')->port;
my $dsn = $g->sql('a', 'SELECT quote_literal(dsn) FROM replp2p.local_node') =~ s/port=\d+/port=$port/r;

leader_set($g, 'a');
all_follow($g);
$g->sql('a', 'INSERT INTO t VALUES (1)');
capture_stop($g, 'a');
my $client = $g->psql('a', "INSERT INTO t VALUES (2);\n");
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
$former->stop('immediate');
$client->{handle}->finish;
my $leader = leader_await($g, qw(b c));
$former->{_port} = $port;
$former->append_conf('postgresql.conf', "port = $port");
$former->start;
ok($g->eventually('a', q{SELECT bool_or(hint ~ 'rejoin\(dsn') FROM replp2p.health() WHERE check_name = 'leader'}), 'the hint');
$g->sql($leader, "SELECT replp2p.set_node_dsn('a', $dsn)");
ok($g->wait_until(sub { $former->psql('postgres', "SELECT replp2p.rejoin(dsn => $dsn)") == 0 }), 'rejoin() takes the address')
  or die refusal($g, 'a', "SELECT replp2p.rejoin(dsn => $dsn)");
all_follow($g);
$g->sync;
is_deeply([ $g->sql_all('TABLE t') ], [ (1) x 3 ], 'it comes back without the void commit');
done_testing();
