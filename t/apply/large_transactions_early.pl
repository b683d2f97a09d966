# A large transaction arrives in parts, and apply begins with the first part (src/pg/apply/choose/early.c).
# Nothing of it is visible before it is complete. While apply waits for parts, it gives way to a
# client, to another origin and to an operator. It also gives up if no further part arrives. Then it
# rolls back without a trace, and applies the transaction when all parts are here. Nothing is lost
# if the origin or the receiver crashes in between.
#
# The transfer stops when b asks a for further parts: the backend on a stops there (crash point
# serve_further_parts). Apply on b stops when it waits for a part for the first time
# (apply_early_wait). So the test can do anything in between. c gets the changes of a through b.
# Node b has no parallel workers: large_transactions.pl shows those.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# A reply has 2 MB, or about 1400 of the rows of table t, which cannot be compressed.
my $ROWS_PER_REPLY = 1400;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL',
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE once (id int);
CREATE TABLE hot (id int PRIMARY KEY, v text);
CREATE TABLE emptied (id int PRIMARY KEY);
CREATE DOMAIN small AS int CONSTRAINT little CHECK (VALUE < 100);
CREATE TABLE limited (id int PRIMARY KEY, n int);
INSERT INTO hot VALUES (1, 'start'), (2, 'start');
INSERT INTO emptied VALUES (1);
SQL
	options => { a => { conf => "replp2p.batch_max_size = 64kB\n" }, b => { conf => "log_min_messages = debug1\nreplp2p.apply_workers = 0\n" } });
my ($a, $b) = ($g->node('a'), $g->node('b'));
$g->set($_, 'replp2p.connect_timeout', '10min') foreach 'a', 'b', 'c';    # so that no node gives up a stopped process
$g->set('c', 'replp2p.unreachable_peers', 'a');
$g->eventually('c', "SELECT bool_and(cut = (node_name = 'a')) FROM replp2p.stat_links");
$g->sync;

# Does apply on b have an open transaction that writes?
my $applying = <<'SQL';
SELECT count(*) > 0 FROM pg_locks JOIN pg_stat_activity USING (pid)
WHERE backend_type = 'replp2p apply' AND locktype = 'transactionid'
SQL
my ($log_start, $errors);
my ($from, $next) = (1, 1);    # the ids of the last large transaction begin at $from, and end before $next
my $transactions = 0;

sub marker
{
	my ($name) = @_;
	return $g->node($name)->data_dir . '/replp2p/stopped_at_' . ($name eq 'a' ? 'serve_further_parts' : 'apply_early_wait');
}

# Arm the crash points: the next process that reaches one stops.
sub arm
{
	foreach my $name (@_)
	{
		my $point = $name eq 'a' ? 'stop:serve_further_parts' : 'stop:apply_early_wait';

		unlink marker($name);
		$g->set($name, 'replp2p.crash_point', $point);
	}
	$log_start = -s $b->logfile;
	$errors = errors();
}

sub errors { return $g->sql('b', 'SELECT errors FROM replp2p.stat_apply') }

# Return SQL for a transaction with `first` before its large part, which needs more than this many replies.
sub large
{
	my ($first, $replies) = @_;

	$from = $next;
	$next += $ROWS_PER_REPLY * ($replies // 1) + 800;
	$transactions++;
	return "BEGIN; INSERT INTO once VALUES ($from); $first; INSERT INTO t SELECT x," .
		" (SELECT string_agg(md5(x || '.' || y), '') FROM generate_series(1, 45) y)" .
		" FROM generate_series($from, $next - 1) x; COMMIT";
}

sub go_on
{
	my ($name) = @_;
	kill 'CONT', split /\n/, $g->sql($name, $name eq 'b' ? "SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"
		: "SELECT pid FROM pg_stat_activity WHERE query ~* '^call replp2p.exchange'");
}

# Start a client on b with a statement that may have to wait.
sub client
{
	my ($sql) = @_;
	my $client = $b->background_psql('postgres', on_error_stop => 1);

	$client->query_until(qr/begins/, "\\echo begins\n$sql;\n");
	return $client;
}

# End a client. Return whether its statement has succeeded.
sub done
{
	my ($client) = @_;
	my $answer = $client->query_safe('SELECT 1');

	$client->quit;
	return $answer eq '1';
}

# Kill all processes of a node, also stopped ones. Return true when they are gone.
sub killed
{
	my ($name) = @_;
	my @pids = split /\n/, $g->sql($name, 'SELECT pid FROM pg_stat_activity');
	my $postmaster = $g->node($name)->{_pid};

	$g->node($name)->kill9;
	kill 'KILL', @pids;
	return $g->wait_until(sub { !kill(0, $postmaster) && !grep { !$g->is_gone($_) } @pids });
}

# Return why early attempts of apply have ended.
sub reasons
{
	return join '; ', slurp_file($b->logfile, $log_start) =~ /when they are complete: (.*)/g;
}

sub rows_on_b { return $g->sql('b', "SELECT (SELECT count(*) FROM t) || ' ' || (SELECT count(*) FROM once)") }

sub complete
{
	my ($what) = @_;

	$g->sync;
	is(rows_on_b(), ($next - 1) . " $transactions", "$what: it is there, once");
	my @different = grep { my $t = $_; my $expected = $g->digest('a', $t); grep { $g->digest($_, $t) ne $expected } 'b', 'c' }
		"(SELECT * FROM t WHERE id >= $from)", 'once', 'hot', 'emptied', 'limited';
	is("@different", '', "$what: all nodes are the same");
	is($g->sql('b', "SELECT count(*) FROM replp2p.failed_changes"), 0, "$what: nothing has failed");
}

# Begin a transfer that stops in the middle, while apply works on the first parts.
sub begin
{
	my ($what, $first, $replies) = @_;
	my $before = rows_on_b();

	arm('a', 'b');
	$g->sql('a', large($first // 'SELECT 1', $replies));
	ok($g->wait_until(sub { -e marker('a') }), "$what: the transfer stops in the midst");
	ok($g->wait_until(sub { -e marker('b') }), "$what: apply waits for a part");
	is($g->sql('b', $applying), 't', "$what: it has begun");
	is(rows_on_b(), $before, "$what: but nobody sees anything");
}

# Test that the attempt from begin() has ended for this reason, and left nothing.
sub ended
{
	my ($what, $why) = @_;

	ok($g->wait_until(sub { reasons() ne '' }), "$what: apply gives way");
	is(reasons(), $why, "$what: for that reason");
	ok($g->eventually('b', "SELECT NOT ($applying)"), "$what: its locks are gone");
	is($g->sql('b', "SELECT (SELECT count(*) FROM replp2p.failed_changes), (SELECT state = 'error' FROM replp2p.stat_lag WHERE origin = 'a')"),
		'0|f', "$what: nothing has failed");
	is(errors(), $errors, "$what: and there is no error");
}

# no further part arrives
begin('silence', undef, 3);
go_on('b');
ended('silence', 'timed out while waiting for the next part of the transaction');
arm('b');
unlink marker('a');
go_on('a');
ok($g->wait_until(sub { -e marker('a') }), 'more has come, and is not all');
$g->sql('c', "UPDATE hot SET v = 'c' WHERE id = 2");
ok($g->eventually('b', "SELECT v = 'c' FROM hot WHERE id = 2"), 'apply has looked at it');
is(reasons(), '', 'but has not begun early again');
ok(!-e marker('b'), 'nor waited');
go_on('a');
complete('silence');

# a client needs a row that apply has locked
begin('a client', "UPDATE hot SET v = 'a' WHERE id = 1");
my $client = client("UPDATE hot SET v = 'client' WHERE id = 1");
ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted"), 'a client waits');
go_on('b');
ok(done($client), 'and gets on');
ended('a client', 'another process is waiting for a lock that apply holds');
go_on('a');
complete('a client');
is($g->sql('b', 'SELECT v FROM hot WHERE id = 1'), 'client', 'it has written after what it could not see');

# a client needs a table that apply has locked
begin('DDL');
$client = client('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK TABLE t IN ACCESS EXCLUSIVE MODE; COMMIT');
ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'relation' AND NOT granted"), 'a client waits for a table');
go_on('b');
ok(done($client), 'and gets it');
ended('DDL', 'another process is waiting for a lock that apply holds');
go_on('a');
complete('DDL');

# a client has locked a row that apply needs
{
	my $s = $b->background_psql('postgres', on_error_stop => 1);

	arm('a', 'b');
	$s->query_safe("BEGIN; UPDATE hot SET v = 'busy' WHERE id = 1");
	$g->sql('a', large("UPDATE hot SET v = 'a' WHERE id = 1"));
	ok($g->wait_until(sub { -e marker('a') }), 'busy: the transfer stops in the midst');
	ended('busy', 'could not lock table "public.hot" or a row in it');
	$s->query_safe('COMMIT');
	$s->quit;
	go_on('a');
	complete('busy');
}

# another origin has a transaction to apply
begin('another origin');
$g->sql('c', "UPDATE hot SET v = 'other' WHERE id = 2");
my $seq = $g->sql('c', 'SELECT seq FROM replp2p.stat_capture');
ok($g->eventually('b', "SELECT stored_seq >= $seq FROM replp2p.stat_log WHERE origin = 'c'"), 'another origin has something');
go_on('b');
ok($g->eventually('b', "SELECT v = 'other' FROM hot WHERE id = 2"), 'it is applied');
ended('another origin', 'transactions of another origin are ready');
go_on('a');
complete('another origin');

# an operator
begin('pause');
$g->sql('b', "SELECT replp2p.pause_apply('a')");
go_on('b');
ended('pause', 'the members or the requests to apply have changed');
go_on('a');
$g->sql('b', "SELECT replp2p.resume_apply('a')");
complete('pause');

# a transaction that must be applied alone
arm('a');
$g->sql('a', large('SET replp2p.ddl_lock = force; TRUNCATE emptied'));
ok($g->wait_until(sub { -e marker('a') }), 'truncate: the transfer stops in the midst');
ended('truncate', 'transaction must be complete and applied alone');
go_on('a');
complete('truncate');

# an error is reported only when the whole transaction is here
$g->ddl_alone('b', 'CREATE INDEX only_small ON limited ((n::small))');
arm('a');
$g->sql('a', large('INSERT INTO limited VALUES (1, 1000)'));
ok($g->wait_until(sub { -e marker('a') }), 'failure: the transfer stops in the midst');
ended('failure', 'value for domain public.small violates check constraint "little"');
go_on('a');
ok($g->eventually('b', "SELECT count(*) = 1 AND min(error_message) ~ 'little' FROM replp2p.failed_changes"), 'it fails when it is here');
$g->ddl_alone('b', 'DROP INDEX only_small; SELECT replp2p.retry_failed(id) FROM replp2p.failed_changes');
complete('failure');

# the origin is killed in the middle
begin('origin killed');
ok(killed('a'), 'origin killed: it is gone');
go_on('b');
ended('origin killed', 'timed out while waiting for the next part of the transaction');
$a->start;
$g->up('a');
complete('origin killed');

# the receiver is killed in the middle
begin('receiver killed');
ok(killed('b'), 'receiver killed: it is gone');
$b->adjust_conf('postgresql.conf', 'shared_preload_libraries', "''");	# so nothing comes yet
$b->start;
is(rows_on_b(), ($from - 1) . ' ' . ($transactions - 1), 'receiver killed: nothing of it is there');
$b->stop;
$b->adjust_conf('postgresql.conf', 'shared_preload_libraries', "'replp2p'");
$b->start;
$g->up('b');
go_on('a');
complete('receiver killed');
$g->same('t');

$g->stop;
done_testing();
