# Flow control is on by default on the leader, and only there.
use strict;
use warnings;

use Replp2p;
use Replp2p::Leader;
use Test::More;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => $LEADER_CONF, schema => <<'SQL');
CREATE TABLE slow (n int);
CREATE FUNCTION rest() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN NULL; END';
CREATE TRIGGER rest AFTER INSERT ON slow FOR EACH ROW EXECUTE FUNCTION rest();
ALTER TABLE slow ENABLE REPLICA TRIGGER rest;
SQL
my $FLOW = 'SELECT DISTINCT state, max_lag FROM replp2p.stat_flow';

foreach ([ 'a', 'b' ], [ 'b', 'a' ])
{
	my ($leader, $follower) = @$_;

	leader_set($g, $leader);
	all_follow($g);
	ok($g->eventually($leader, $FLOW, 'applying|00:00:10'), "on for the leader $leader");
	ok($g->eventually($follower, $FLOW, 'off|'), "off for $follower");
}

my $writer = $g->psql('b', "DO 'BEGIN LOOP INSERT INTO slow SELECT generate_series(1, 50); COMMIT; END LOOP; END';\n");
ok($g->eventually('b', 'SELECT sum(delayed_transactions) > 10 FROM replp2p.stat_flow'), 'slow followers delay a writer');
# a commit on a leader ignores a cancellation, so it is repeated
ok($g->eventually('b', "SELECT count(pg_cancel_backend(pid)) = 0 FROM pg_stat_activity WHERE application_name = '$writer->{application}'"),
	'it can be canceled');
$writer->{handle}->kill_kill;

$g->set('b', 'replp2p.max_lag', 0);
ok($g->eventually('b', $FLOW, 'off|'), '0 switches it off on a leader');

$g->stop;
done_testing();
