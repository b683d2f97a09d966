# Code of a table's owner that takes too long stops only the changes that need it.
#
# alice has an index on b whose function does not end. Changes to her table come from a. Those of c must arrive
# on b all the same. The server's own work on a large row, and a wait for a lock, do not count as slow code.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b c)], schema => <<'SQL');
CREATE ROLE alice;
CREATE SCHEMA m AUTHORIZATION alice;
SET ROLE alice;
CREATE TABLE m.slow (id int PRIMARY KEY, v int);
CREATE TABLE m.large (id int PRIMARY KEY, v int[]);
RESET ROLE;
CREATE TABLE other (id serial PRIMARY KEY, v text);
SQL
$g->set('b', 'replp2p.change_timeout', '500ms');
$g->ddl_alone('b', <<'SQL');
SET ROLE alice;
CREATE FUNCTION m.work() RETURNS void LANGUAGE plpgsql AS 'BEGIN END';
CREATE FUNCTION m.f(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN PERFORM m.work(); RETURN v; END';
CREATE INDEX ON m.slow (m.f(v));
CREATE INDEX ON m.large USING gin (v) WITH (fastupdate = off);
SQL

my $failed = 'FROM replp2p.failed_changes';
my $too_long = 'code of the owner of table m.slow took too long and was canceled';
my $id = 0;

sub work
{
	$g->ddl_alone('b', "SET ROLE alice; CREATE OR REPLACE FUNCTION m.work() RETURNS void LANGUAGE plpgsql AS \$\$ BEGIN $_[0] END \$\$");
}

# Send a change for which b runs this code. c must not see the change, or else its own ones depend on it.
sub slow_change
{
	work($_[0]);
	$id++;
	$g->sql('c', 'SELECT replp2p.pause_apply()');
	$g->sql('a', "INSERT INTO m.slow VALUES ($id, $id)");
}

sub is_listed
{
	my ($message, $what) = @_;
	ok($g->eventually('b', "SELECT error_message $failed", $message), $what);
}

sub others_flow
{
	my ($what) = @_;
	$g->sql('c', "INSERT INTO other (v) VALUES ('$what')");
	ok($g->eventually('b', "SELECT count(*) = 1 FROM other WHERE v = '$what'"), "$what: changes of another node arrive");
}

# Wait for all nodes. Return whether b has the row of the last slow_change().
sub all_flows
{
	$g->sql('c', 'SELECT replp2p.resume_apply()');
	$g->sync;
	return $g->sql('b', "SELECT count(*) FROM m.slow WHERE id = $id");
}

#
# A slow function is canceled. The operator mends it, skips the change, or sets the table aside.
#

my $pid = $g->pid('b', 'apply');
slow_change('PERFORM pg_sleep(1000);');
is_listed($too_long, 'a function that sleeps is canceled');
others_flow('it sleeps');
work('');
$g->sql('b', "SELECT replp2p.retry_failed(id) $failed");
is(all_flows(), 1, 'the change is applied once the function is fast');

slow_change('LOOP END LOOP;');
is_listed($too_long, 'a function that computes is canceled');
$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");
is(all_flows(), 0, 'the change can be skipped');

slow_change('PERFORM pg_sleep(1000);');
is_listed($too_long, 'the next change fails, too');
$g->sql('b', q{SELECT replp2p.set_aside('m.slow')});
is(all_flows(), 0, 'the table can be set aside');
work('');
$g->sql('b', q{SELECT replp2p.sync_table('m.slow', from_node => 'a')});
$g->same('m.slow');
is($g->pid('b', 'apply'), $pid, 'apply has not ended');

#
# What does not count.
#

sub is_slow { return $g->findings('b', 'slow_changes') =~ /^a change to table m\.slow, made by node "a", has been running/ }

my $log = -s $g->node('b')->logfile;
my $lock = $g->node('b')->background_psql('postgres');
$lock->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
slow_change('SET LOCAL lock_timeout = 0; PERFORM pg_advisory_xact_lock(1);');
ok($g->wait_until(\&is_slow), 'a function waits for a lock for longer than the limit');
$lock->quit;
is(all_flows(), 1, 'and continues when the lock is free');

$g->set('b', 'replp2p.change_timeout', '50ms');
$g->sql('a', 'INSERT INTO m.large SELECT 1, array_agg(i) FROM generate_series(1, 500000) i');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM m.large'), 'a large row is applied, although its index takes longer than the limit');
unlike(slurp_file($g->node('b')->logfile, $log), qr/took too long/, 'neither was canceled');
$g->set('b', 'replp2p.change_timeout', '500ms');

#
# A cast that verify() needs to show a row of b.
#

$g->ddl(q{SET ROLE alice; CREATE TYPE m.mood AS ENUM ('good'); CREATE TABLE m.shown (id int PRIMARY KEY, v m.mood)});
$g->ddl_alone('b', <<'SQL');
SET ROLE alice;
CREATE FUNCTION m.as_json(m.mood) RETURNS json LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1000); RETURN ''1''; END';
CREATE CAST (m.mood AS json) WITH FUNCTION m.as_json(m.mood);
SQL
$g->change_alone('b', 'm.shown', q{INSERT INTO m.shown VALUES (1, 'good')});
like($g->sql('c', q{SELECT * FROM replp2p.verify('m.shown')}), qr/good/, 'a cast that sleeps does not delay a comparison');

#
# Without a limit: health() says what is going on, and an operator can cancel or end it.
#

$g->set('b', 'replp2p.change_timeout', '0');
others_flow('the limit is off');
is($g->findings('b', 'slow_changes'), '', 'health() finds nothing');
slow_change('PERFORM pg_sleep(1000);');
ok($g->wait_until(\&is_slow), 'health() names the change that takes long');
$g->sql('b', "SELECT pg_cancel_backend($pid)");
ok($g->eventually('b', "SELECT last_error = 'canceling statement due to user request' FROM replp2p.stat_lag WHERE origin = 'a'"),
	'an operator can cancel it');
foreach (1 .. 2)
{
	my $sleeps = "FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND wait_event = 'PgSleep'";
	ok($g->eventually('b', "SELECT count(*) = 1 $sleeps"), 'it is tried again');
	$g->sql('b', "SELECT pg_terminate_backend(pid, 60000) $sleeps");
}
is_listed('the apply worker has ended twice during this change', 'it is listed when the operator has ended two workers');
$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");
is(all_flows(), 0, 'and can be skipped');
is($g->findings('b', 'slow_changes'), '', 'health() finds nothing any more');

done_testing();
