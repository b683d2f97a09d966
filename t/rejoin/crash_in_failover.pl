# A promoted standby crashes at each step of its join.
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
$standby->append_conf('postgresql.conf', "restart_after_crash = on\nreplp2p.crash_point = 'leave_before_row,leave_after_row,join_between_snapshots,join_before_commit,join_after_commit,join_before_resend'");
$standby->reload;
$g->node('a')->stop('immediate');
$standby->promote;
$g->{nodes}{a} = $standby;
$standby->poll_query_until('postgres', 'SELECT replp2p.is_ready(true)') or die unsent_report($g);
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'it accepts writes') or die unsent_report($g);
$g->sync;
is(join(' ', $g->sql_all($rows)), '1|1 1|1', 'the transaction is on both nodes, once') or diag unsent_report($g);
done_testing();
