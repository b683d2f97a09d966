# Code of a table's owner that takes too long stops only the changes that need it.
#
# mallory has an index on b whose function does not end. Changes to her table come from a. Those of c
# must arrive on b all the same, whatever the function does to go on. Whoever cancels or ends apply
# himself still can.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
CREATE ROLE mallory;
CREATE SCHEMA m AUTHORIZATION mallory;
SET ROLE mallory;
CREATE TABLE m.slow (id int PRIMARY KEY, v int);
CREATE TABLE m.restless (id int PRIMARY KEY);
RESET ROLE;
CREATE TABLE other (id serial PRIMARY KEY, v text);
SQL
foreach my $name ('b', 'c')
{
	$g->add_cluster($name, conf => "replp2p.change_timeout = 1s\n");
	$g->join($name, 'a');
}
$g->ddl_alone('b', <<'SQL');
SET ROLE mallory;
CREATE FUNCTION m.work(v int) RETURNS void LANGUAGE plpgsql AS 'BEGIN END';
CREATE FUNCTION m.f(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN PERFORM m.work(v); RETURN v; END';
CREATE INDEX ON m.slow (m.f(v));
SQL

sub work
{
	my ($body) = @_;
	$g->ddl_alone('b', "SET ROLE mallory; CREATE OR REPLACE FUNCTION m.work(v int) RETURNS void LANGUAGE plpgsql AS \$\$ BEGIN $body END \$\$");
}

sub fails
{
	my ($pattern, $what) = @_;
	my $message = "SELECT string_agg(relation || ': ' || error_message, ' ') FROM replp2p.failed_changes";
	ok($g->wait_until(sub { $g->sql('b', $message) =~ $pattern }), $what) or diag($g->sql('b', $message));
}

my $id = 0;

# c must not see the change, else its own ones depend on it.
sub slow_change
{
	$id++;
	$g->sql('c', 'SELECT replp2p.pause_apply()');
	$g->sql('a', "INSERT INTO m.slow VALUES ($id, $id)");
}

sub others_flow
{
	my ($what) = @_;
	$g->sql('c', "INSERT INTO other (v) VALUES ('$what')");
	ok($g->eventually('b', "SELECT count(*) = 1 FROM other WHERE v = '$what'"), "$what: changes of another node arrive");
}

sub all_flows
{
	$g->sql('c', 'SELECT replp2p.resume_apply()');
	$g->sync;
}

my $too_long = qr/m\.slow: code of the owner of table m\.slow took too long and was canceled/;

#
# What the function may do to take long.
#

my $lock = $g->node('b')->background_psql('postgres');
$lock->query_safe('SELECT pg_advisory_lock(1)');
my $pid = $g->pid('b', 'apply');

foreach my $way (
	[ 'it sleeps', 'PERFORM pg_sleep(1000);' ],
	[ 'it computes', 'LOOP END LOOP;' ],
	[ 'it waits for a lock', 'PERFORM pg_advisory_xact_lock(1);' ],
	[ 'it catches its cancellation', 'BEGIN PERFORM pg_sleep(1000); EXCEPTION WHEN query_canceled THEN NULL; END;' ])
{
	my ($what, $body) = @$way;

	work($body);
	slow_change();
	others_flow($what);
	if ($what =~ /lock/)
	{
		ok($g->eventually('b', q{SELECT state = 'blocked' AND last_error ~ 'waits for a lock on table m.slow held by PID' FROM replp2p.stat_lag WHERE origin = 'a'}),
			"$what: the change is retried, and the holder of the lock is named");
	}
	else { fails($too_long, "$what: the change fails, and says why") }
	work('');
	$g->sql('b', 'SELECT replp2p.retry_failed(id) FROM replp2p.failed_changes');
	all_flows();
	is($g->sql('b', "SELECT v FROM m.slow WHERE id = $id"), $id, "$what: it is applied once the function is fast");
}
is($g->pid('b', 'apply'), $pid, 'apply has not ended');
$lock->quit;

work('LOOP BEGIN PERFORM pg_sleep(1000); EXCEPTION WHEN query_canceled THEN NULL; END; END LOOP;');
slow_change();
fails($too_long, 'code that does not let itself be canceled: the change fails');
isnt($g->pid('b', 'apply'), $pid, 'for that, apply had to end');
others_flow('it cannot be canceled');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
all_flows();
is($g->sql('b', "SELECT count(*) FROM m.slow WHERE id = $id"), 0, 'it can be skipped');

work("RAISE EXCEPTION 'busy' USING ERRCODE = 'lock_not_available';");
slow_change();
others_flow('it pretends to wait for a lock');
fails(qr/m\.slow: busy/, 'it pretends to wait for a lock: the change fails, since nobody has one');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
all_flows();

#
# A function that changes its table whenever apply reads the definition of the table. Each call is fast.
#

$g->ddl_alone('b', <<'SQL');
SET ROLE mallory;
CREATE FUNCTION m.grant_again() RETURNS int LANGUAGE plpgsql AS 'BEGIN GRANT SELECT ON m.restless TO PUBLIC; RETURN 1; END';
CREATE FUNCTION m.restless() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN m.grant_again(); END';
ALTER TABLE m.restless ADD v int DEFAULT m.restless();
SQL
$g->sql('c', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO m.restless VALUES (1)');
others_flow('it changes its table');
fails(qr/m.restless: .* cannot change the schema/, 'it changes its table: the change fails, and says why');
$g->ddl_alone('b', 'ALTER FUNCTION m.grant_again OWNER TO CURRENT_USER; ALTER FUNCTION m.restless OWNER TO CURRENT_USER;
	ALTER FUNCTION m.grant_again SECURITY DEFINER');
ok($g->eventually('b', 'SELECT v = 1 FROM m.restless'), 'it changes its table: a function that runs as a superuser may, and the change is applied');
all_flows();

#
# A constraint that the server validates later, because a row violates it on this node. Its condition
# calls only a function of the server.
#

my $port = $g->node('a')->port;
$g->sql('a', <<"SQL");
SET ROLE mallory;
CREATE TABLE m.checked (id int PRIMARY KEY);
INSERT INTO m.checked VALUES (1);
SQL
$g->sync;
$g->sql('a', <<"SQL");
SET ROLE mallory;
ALTER TABLE m.checked ADD CONSTRAINT sleeps CHECK (CASE WHEN current_setting('m.sleep', true) = 'on'
	THEN pg_sleep(1000) IS NULL ELSE current_setting('port') = '$port' END);
SQL
ok($g->eventually('b', "SELECT NOT convalidated FROM pg_constraint WHERE conname = 'sleeps'"), 'a constraint is not valid yet');
my $log = -s $g->node('b')->logfile;
$g->node('b')->append_conf('postgresql.conf', 'm.sleep = on');
$g->node('b')->reload;
$g->node('b')->wait_for_log(qr/could not validate constraint "sleeps": its code took too long/, $log);
others_flow('a constraint that sleeps');
$g->node('b')->append_conf('postgresql.conf', 'm.sleep = off');
$g->node('b')->reload;

#
# A cast that verify() needs to show a row of b.
#

$g->sql('a', <<'SQL');
SET ROLE mallory;
CREATE TYPE m.mood AS ENUM ('good');
CREATE TABLE m.shown (id int PRIMARY KEY, v m.mood);
SQL
$g->sync;
$g->ddl_alone('b', <<'SQL');
SET ROLE mallory;
CREATE FUNCTION m.as_json(m.mood) RETURNS json LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1000); RETURN ''1''; END';
CREATE CAST (m.mood AS json) WITH FUNCTION m.as_json(m.mood);
SQL
$g->change_alone('b', 'm.shown', q{INSERT INTO m.shown VALUES (1, 'good')});
like($g->sql('c', q{SELECT * FROM replp2p.verify('m.shown')}), qr/good/, 'a cast that sleeps does not delay a comparison');
$g->ddl('DROP TABLE m.shown');

#
# A large row takes longer than the limit although no code of its owner runs.
#

$g->set('b', 'replp2p.change_timeout', '250ms');
$g->sql('a', q{INSERT INTO other SELECT 0, string_agg(repeat(md5(i::text), 50), '') FROM generate_series(1, 50000) i});
all_flows();
is($g->sql('b', 'SELECT length(v) FROM other WHERE id = 0'), 80000000, 'a large row has more time');
$g->sql('a', 'DELETE FROM other WHERE id = 0');

#
# Without a limit: health() says what is going on, and an operator can cancel or end it.
#

$g->set('b', 'replp2p.change_timeout', '0');
$g->eventually('b', "SELECT setting = '0' FROM pg_settings WHERE name = 'replp2p.change_timeout'");
work('PERFORM pg_sleep(1000);');
others_flow('the limit is off');
is($g->findings('b', 'slow_changes'), '', 'health() finds nothing');
slow_change();
ok($g->wait_until(sub { $g->findings('b', 'slow_changes') =~ /^a change to table m\.slow, made by node "a", has been running/ }),
	'health() names the change that takes long');
$pid = $g->pid('b', 'apply');
$g->sql('b', "SELECT pg_cancel_backend($pid)");
ok($g->eventually('b', "SELECT last_error = 'canceling statement due to user request' FROM replp2p.stat_lag WHERE origin = 'a'"),
	'an operator can cancel it');
ok($g->wait_until(sub { $g->findings('b', 'slow_changes') ne '' }), 'it is tried again');
$g->sql('b', "SELECT pg_terminate_backend($pid)");
ok($g->wait_until(sub { $g->pid('b', 'apply') != $pid }), 'and end apply');
work('');
$g->sql('b', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'");
all_flows();
$g->same('other');
is($g->findings('b', 'slow_changes'), '', 'health() finds nothing any more');

done_testing();
