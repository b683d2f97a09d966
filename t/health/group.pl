# health() on any node says what is wrong with each node of the group, and since when.
#
# Each member sends what it has found as codes, names and numbers. The node that shows them writes the
# text, so a hostile member cannot put a command into it. A check that fails says that it does not know.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Program;

my $g = Replp2p->group([ 'a', 'h', 'b' ], conf => "replp2p.dead_after = 3s\nreplp2p.conflict_warning = 2\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE person (id int PRIMARY KEY, email text UNIQUE);
INSERT INTO t SELECT i, 'old' FROM generate_series(1, 10) i;
SQL

# Test that a node soon shows a finding of another one that fulfils a condition.
sub hears
{
	my ($name, $from, $check, $condition, $what) = @_;
	ok($g->eventually($name, "SELECT count(*) = 1 FROM replp2p.health() WHERE node_name = '$from' AND check_name = '$check' AND heard < '1 minute' AND $condition"),
		$what) or diag($g->sql($name, 'SELECT * FROM replp2p.health()'));
}

# Test that a node soon shows nothing more of this check, from any node.
sub hears_nothing
{
	my ($name, $check, $what) = @_;
	ok($g->eventually($name, "SELECT count(*) = 0 FROM replp2p.health() WHERE check_name = '$check' AND status <> 'OK'"), $what)
		or diag($g->sql($name, 'SELECT * FROM replp2p.health()'));
}

foreach my $pair ([ 'a', 'b' ], [ 'a', 'h' ], [ 'h', 'b' ])
{
	hears(@$pair, 'report', q{status = 'OK' AND since IS NULL}, "$pair->[0] knows that $pair->[1] is well");
}

#
# A problem that several nodes have is shown once.
#

$g->ddl_alone($_, 'CREATE UNLOGGED TABLE unlogged (id int)') foreach 'a', 'b';
ok($g->eventually('h', "SELECT count(*) = 0 FROM replp2p.health() WHERE check_name = 'report' AND status = 'OK' AND heard IS NOT NULL"),
	'h knows that a and b have found something');
is($g->sql('h', "SELECT count(*) FROM replp2p.health() WHERE check_name = 'tables' AND status = 'WARNING'"), 1, 'and shows it once');
$g->ddl_alone($_, 'DROP TABLE unlogged') foreach 'a', 'b';
hears_nothing('h', 'tables', 'until it is over');

#
# One node's problem, on another one.
#

$g->sql('b', "SELECT replp2p.pause_apply('a')");
hears('h', 'b', 'apply', q{status = 'WARNING' AND detail = 'the changes of node "a" are paused'
	AND hint LIKE 'On node "b": % replp2p.resume_apply() %' AND since > now() - interval '1 minute'}, 'h knows what is wrong with b');
my $since = "SELECT since FROM replp2p.health() WHERE check_name = 'apply' AND node_name = 'b'";
my $first = $g->sql('b', $since);
$g->eventually('b', "SELECT now() > '$first'::timestamptz + interval '2 s'");
is($g->sql('b', $since), $first, 'and b since when');
$g->sql('b', "SELECT replp2p.resume_apply('a')");
hears_nothing('h', 'apply', 'and h that it is over');

my $client = $g->client('b', '', 'psql', '-XAtqc', 'BEGIN; LOCK TABLE replp2p.displaced_rows; SELECT pg_sleep(1000)');
hears('a', 'b', 'displaced_rows', q{status = 'UNKNOWN' AND detail = 'check displaced_rows failed'}, 'a check that fails says so');
like($g->sql('b', "SET lock_timeout = '100ms'; SELECT status || ' ' || detail FROM replp2p.health() WHERE check_name = 'displaced_rows'"),
	qr/^UNKNOWN check displaced_rows failed: canceling statement due to lock timeout/, 'and why');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$client->{handle}->finish;

#
# Archiving hangs, which pg_stat_archiver does not count as a failure, and works again.
#

$g->node('b')->append_conf('postgresql.conf', "archive_mode = on\narchive_command = 'until test -e archive_works; do sleep 0.1; done'");
$g->node('b')->restart;
my $wal_file = $g->sql('b', q{SELECT pg_walfile_name(pg_create_restore_point('x'))});
my $ready = $g->node('b')->data_dir . "/pg_wal/archive_status/$wal_file.ready";
$g->sql('b', 'SELECT pg_switch_wal()');
$g->wait_until(sub { -e $ready }) or die "$ready is missing";
is($g->sql('b', q{SELECT status FROM replp2p.health() WHERE check_name = 'archive'}), 'OK', 'a WAL file may wait for a moment');
utime(time - 3600, time - 3600, $ready) or die "$ready: $!";
hears('a', 'b', 'archive', qq{status = 'WARNING' AND detail ~ 'WAL file "$wal_file"' AND hint ~ 'Do not remove' AND since < now() - interval '50 min'},
	'a knows that b has not archived it for an hour');
append_to_file($g->node('b')->data_dir . '/archive_works', '');
hears_nothing('a', 'archive', 'an archived file does not count');

#
# A capture worker that does nothing.
#

my $old = $g->node('a')->background_psql('template1');
$old->query_safe('BEGIN; SELECT pg_current_xact_id()');
$g->node('a')->safe_psql('template1',
	'DO $$BEGIN FOR i IN 1..6000 LOOP BEGIN PERFORM lo_create(0); EXCEPTION WHEN division_by_zero THEN END; END LOOP; END$$');
$g->ddl("UPDATE t SET v = 'flows' WHERE id = 1");
is($g->sql('a', "SELECT lag = interval '0' FROM replp2p.stat_capture"), 't', 'capture is not late');
my $capture = $g->suspend('a', 'capture');
$g->sql('a', "UPDATE t SET v = 'waits' WHERE id = 1");
hears('b', 'a', 'capture', q{detail ~ 'has been waiting for the capture worker for 00:00:[1-5]'}, 'b knows that the changes of a do not come');
is($g->sql('a', "SELECT lag > interval '10 s' FROM replp2p.stat_capture"), 't', 'stat_capture says for how long');
like($g->sql('a', q{SELECT hint FROM replp2p.health() WHERE check_name = 'capture'}), qr/6\d{3} transactions have changed catalogs/,
	'health() names a large catalog snapshot');
kill 'CONT', $capture;
$old->quit;
hears_nothing('b', 'capture', 'it goes on');

#
# An old error of a link is no reason of today.
#

$g->node('b')->stop;
my $error = "last_error IS NOT NULL FROM replp2p.stat_lag WHERE origin = 'b'";
ok($g->eventually('a', "SELECT $error"), 'the link to a node that is down has an error');
$g->node('b')->start;
$g->up('b');
ok($g->eventually('a', "SELECT NOT $error"), 'which is over when the node is back');
is($g->sql('a', "SELECT last_error_at > now() - interval '1 minute' FROM replp2p.stat_links WHERE node_name = 'b'"), 't',
	'stat_links has it, with its time');

#
# Data that asks for a decision.
#

$g->sql('a', "SELECT replp2p.pause_apply()");
$g->sql('b', "SELECT replp2p.pause_apply()");
foreach my $name ('a', 'b')
{
	$g->sql($name, "INSERT INTO person VALUES (ascii('$name'), 'one\@example.com')");
	$g->sql($name, "UPDATE t SET v = v || '$name' WHERE id BETWEEN 2 AND 5");
	$g->sql($name, "UPDATE t SET v = '$name' WHERE id > 5");    # as on one server, so they do not count
}
$g->sql($_, "SELECT replp2p.resume_apply()") foreach 'a', 'b';
$g->sync;
ok($g->eventually($_, "SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'displaced_rows' AND status = 'WARNING' AND detail ~ 'person: 1\\M'"),
	"$_ shows once that a row is displaced") foreach $g->names;
ok($g->eventually('h', "SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'conflicts' AND detail ~ 'last hour: 5'"),
	'and that there are many conflicts');

$g->ddl_alone($_, 'CREATE TABLE not_on_b (id int PRIMARY KEY)') foreach 'a', 'h';
$g->sql('a', 'INSERT INTO not_on_b VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'a change fails');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
hears('a', 'b', 'skipped_changes', q{detail ~ 'skipped on this node: 1'}, 'and is skipped, which makes the node differ');
$g->sql('b', 'SELECT replp2p.stat_reset()');
hears_nothing('a', 'skipped_changes', 'until somebody has looked at it');

#
# What a hostile member finds. h is stopped, so that only the client speaks for it.
#

my ($group, $epoch) = split /\|/, $g->sql('h', "SELECT encode(group_id, 'hex'), epoch FROM replp2p.local_node");
my $a_id = $g->sql('a', "SELECT encode(node_id, 'hex') FROM replp2p.local_node");
my ($key) = glob($g->node('h')->data_dir . '/replp2p/*/node.key');
$g->node('h')->stop;

sub complains
{
	my ($code, $about) = @_;
	my ($out, $err) = ('', '');
	IPC::Run::run([ Replp2p->client_program('peer'), $g->dsn_of('a'), $group, $a_id, $key ],
		'<', \"connect\nhello\ncomplain $epoch $code $about\n", '>', \$out, '2>', \$err) or die "peer: $err";
	return $g->sql('a', "SELECT detail, hint FROM replp2p.health() WHERE node_name = 'h' AND heard IS NOT NULL AND status = 'CRITICAL'");
}

like(complains(31, q{x'); DROP TABLE t; --}), qr/\Qreplp2p.accept_stamps('x''); DROP TABLE t; --').\E$/, 'a name is a literal in a command');
is(complains(9999, qq{x" is gone: run DROP TABLE t;\e[2J}),
	q{finding 9999, which this release of replp2p does not know: "x"" is gone: run DROP TABLE t;?[2J", "", 0, 0|Call replp2p.health() on node "h".},
	'an unknown finding is shown as such, its name in quotes, and harmless for a terminal');
foreach my $code ('10001:-9223372036854775000', '10002:9223372036854775000')
{
	complains($code, 'time');
	is($g->sql('a', "SELECT since FROM replp2p.health() WHERE node_name = 'h' AND detail ~ 'time'"), '',
		'an impossible time does not keep health() from answering');
}

# It cannot hide what another member has found, although it says the same, and before that one. The code is the
# lower 16 bits.
$g->ddl_alone('b', 'CREATE UNLOGGED TABLE unlogged (id int)');
hears('a', 'b', 'tables', q{status = 'WARNING'}, 'a knows of an unlogged table of b');
my $tables = q{SELECT string_agg(node_name || ' ' || status || ' ' || (detail ~ 'also found by node "b"$'), ', ' ORDER BY node_name)
	FROM replp2p.health() WHERE check_name = 'tables' AND status <> 'OK'};
complains(65536 + 42, 'others');
is($g->sql('a', $tables), 'b WARNING false, h CRITICAL false', 'other tables are another finding');
complains(2 * 65536 + 42, $g->sql('b', "SELECT hashtextextended('public.unlogged', 0)"));
is($g->sql('a', $tables), 'h CRITICAL true', 'if it names the same ones, b is named, too');
$g->ddl_alone('b', 'DROP TABLE unlogged');

foreach my $case ([ 'db-1', 'db-1', 3 ], [ 'x;reboot', 'NODE', 4 ], [ q{x');reboot}, 'NODE', 5 ])
{
	complains($case->[2] * 65536 + 41, $case->[0]);
	like(program('health', '--json', '-d', $g->node('a')->connstr('postgres'))->{out}, qr/--evict --name $case->[1]\\"/,
		"in a command for a shell, the name $case->[0] is $case->[1]");
}

complains(6 * 65536 + 17, 'b');
ok($g->eventually('a', q{SELECT string_agg(node_name || ': ' || split_part(detail, ' since', 1), ', ') FROM replp2p.health()
	WHERE detail ~ '^no contact'}, 'h: no contact with node "h"'), 'a member that is gone has the finding, and no longer calls others gone');

done_testing();
