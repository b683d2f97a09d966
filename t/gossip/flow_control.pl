# Flow control: who waits for a slow member, who does not, and what ends a wait.
#
# Node b needs minutes for its backlog, and the role "heavy" has written far more than its share. So each
# of its transactions waits for the whole replp2p.max_lag. t/core/test_flow.c tests the rates.
use strict;
use warnings;

use Replp2p;
use Test::More;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE heavy LOGIN;
CREATE ROLE light LOGIN ROLE heavy;
CREATE TABLE slow (id int PRIMARY KEY);
CREATE TABLE t (n int);
CREATE TABLE emptied (n int);
CREATE TABLE excluded (n int);
GRANT ALL ON t, emptied, excluded TO light;
GRANT CREATE ON SCHEMA public TO light;
CREATE FUNCTION rest() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.01); RETURN NULL; END';
CREATE TRIGGER rest AFTER INSERT ON slow FOR EACH ROW EXECUTE FUNCTION rest();
ALTER TABLE slow ENABLE REPLICA TRIGGER rest;
SQL
my $superuser = $g->sql('a', 'SELECT current_user');
my $INSERT = 'INSERT INTO t VALUES (1)';
my $MUCH = 'INSERT INTO t SELECT generate_series(1, 100000)';

sub becomes { return $g->eventually('a', 'SELECT state FROM replp2p.stat_flow', $_[0]) }
sub delayed { return $g->sql('a', 'SELECT delayed_transactions FROM replp2p.stat_flow') }

# Start a client, and return it as soon as it has begun to wait, or has ended.
sub start
{
	my ($role, $sql) = @_;
	my $before = delayed();
	my $run = $g->client('a', "$sql;\n\\q\n", 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-U', $role);

	$g->wait_until(sub { $run->{handle}->pump_nb; !$run->{handle}->pumpable || delayed() > $before });
	$run->{waits} = delayed() > $before;
	return $run;
}

sub cancel
{
	my ($run) = @_;
	$g->sql('a', "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = '$run->{application}'");
}

# Return "waits" if a client waits and can be canceled, "runs" if it does not wait, or else its output.
sub outcome
{
	my $run = start(@_);

	cancel($run) if $run->{waits};
	return 'runs' if $run->{handle}->finish && !$run->{waits};
	return $run->{output} =~ /canceling statement due to user request/ ? 'waits' : $run->{output};
}

# Test that an action lets a waiting transaction commit before replp2p.max_lag has passed.
sub ends_wait
{
	my ($what, $action) = @_;

	becomes('limiting');
	outcome('heavy', $MUCH);
	my $run = start('heavy', "SET statement_timeout = '45s'; INSERT INTO emptied VALUES (1)");
	$action->();
	ok($g->succeeded($run) && $run->{waits}, "a wait ends when $what");
}

ok(becomes('off'), 'it is off by default');
$g->sql('a', "SELECT replp2p.exclude_table('excluded')");
$g->set('a', 'replp2p.max_lag', '1min');
ok(becomes('applying'), 'a reload switches it on');
is(outcome('heavy', $INSERT), 'runs', 'a member that keeps up delays nobody');

$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'DO $$ BEGIN FOR i IN 1 .. 30000 LOOP INSERT INTO slow VALUES (i); COMMIT; END LOOP; END $$');
$g->sql('b', 'SELECT replp2p.resume_apply()');
ok(becomes('limiting'), 'a slow member limits the writes');
is(outcome('heavy', "BEGIN; $MUCH; ROLLBACK; $MUCH"), 'runs', 'a rollback costs nothing');
is($g->sql('a', 'SELECT node_name, delayed_roles, expected_lag > max_lag FROM replp2p.stat_flow'),
	'b|{heavy}|t', 'the view names the member and the role');

is(outcome('heavy', $_), 'waits', "waits: $_") foreach $INSERT, "WITH w AS ($INSERT) SELECT", "EXPLAIN ANALYZE $INSERT",
  'SELECT FROM t LIMIT 1 FOR UPDATE', 'COPY t FROM PROGRAM $$true$$', 'TRUNCATE t', 'CREATE TABLE made AS SELECT 1',
  "SET ROLE light; $INSERT", "BEGIN; SELECT txid_current(); $INSERT";
is(outcome('heavy', $_), 'runs', "runs: $_") foreach 'SELECT count(*) FROM t', "EXPLAIN $INSERT", 'INSERT INTO excluded VALUES (1)';
like(outcome('heavy', 'SET replp2p.max_lag = 0'), qr/cannot be changed now/, 'a session cannot switch it off');
is(outcome('light', $INSERT), 'runs', 'another role does not wait');

my $run = start('heavy', "DO 'BEGIN $INSERT; EXCEPTION WHEN query_canceled THEN $INSERT; END'");
my $before = delayed();
cancel($run);
ok($g->wait_until(sub { delayed() > $before }), 'a transaction that catches the cancellation waits again');
cancel($run);
$run->{handle}->finish;

outcome($superuser, $MUCH);
is(outcome($superuser, $INSERT), 'waits', 'the writes of a superuser wait, too');
is(outcome($superuser, $_), 'runs', "but not: $_") foreach 'SELECT replp2p.create_invite()',
  'SELECT replp2p.pause_apply(); SELECT replp2p.resume_apply()', "BEGIN; CREATE TABLE locking (); $INSERT; COMMIT";

ends_wait('apply needs its lock', sub { $g->sql('b', 'SET replp2p.ddl_lock = force; TRUNCATE emptied') });
like($g->findings('a', 'flow_control'), qr/slowed down for node "b", which needs .* waits 00:/, 'health() reports the delay');
ok($g->eventually('b', "SELECT node_name FROM replp2p.health() WHERE check_name = 'flow_control' AND status = 'WARNING'", 'a'),
	'also on the other node');

ends_wait('it has lasted for replp2p.max_lag', sub { $g->set('a', 'replp2p.max_lag', '5s') });
$g->set('a', 'replp2p.max_lag', '1min');
$g->eventually('a', "SELECT max_lag = '1min' AND state = 'limiting' FROM replp2p.stat_flow");

ends_wait('the member is paused', sub { $g->sql('b', 'SELECT replp2p.pause_apply()') });
ok(becomes('stalled'), 'the view says so');
is($g->findings('a', 'flow_control'), '', 'and the finding is gone');
$g->sql('b', 'SELECT replp2p.resume_apply()');

my $blocker = $g->node('b')->background_psql('postgres');
ends_wait('the member is blocked', sub { $blocker->query_safe('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK slow') });
$blocker->quit;

my $gossip = $g->pid('a', 'gossip');
ends_wait('gossip hangs', sub { $g->suspend('a', $gossip) });
kill 'CONT', $gossip;
ends_wait('the member is down', sub { $g->node('b')->stop('immediate') });
ok(becomes('ignored'), 'the view says so');

$g->sql('a', 'SELECT replp2p.stat_reset()');
is(delayed(), 0, 'stat_reset() clears the counters');
$g->node('a')->stop;
done_testing();
