# A promoted standby is lost during its join, and its own standby takes over.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF, schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE log (id int)');
my $rows = 'SELECT count(*), (SELECT count(*) FROM log) FROM item';
my $standby = standby_add($g, 'standby');
sends_nothing($g);
$g->sql('a', 'BEGIN; INSERT INTO item VALUES (1); INSERT INTO log VALUES (1); COMMIT');
my $second = Replp2p::Cluster->new('second', port => $g->node('a')->port);
system_or_bail('pg_basebackup', '-R', '--no-sync', '--checkpoint=fast', '-d', $standby->connstr . ' application_name=second', '-D', $second->data_dir);
$second->append_conf('postgresql.conf', 'port = ' . $second->port . "\nwal_retrieve_retry_interval = 100ms");
$g->node('a')->stop('immediate');
$second->start;
stops_in_failover($g, $standby, 'join_before_commit');
$standby->wait_for_catchup('second');
$standby->stop('immediate');
takes_over($g, $second);
$g->sync;
is(join(' ', $g->sql_all($rows)), '1|1 1|1', 'the transaction is on both nodes, once') or diag unsent_report($g);
done_testing();
