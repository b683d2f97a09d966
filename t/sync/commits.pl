# Commits wait until other nodes have them, as synchronous_commit says.
#
# One node has synchronous_standby_names = 'replp2p'. Its commits wait for what the other one stores and applies, and
# nobody sees them meanwhile. The sync worker can end, and the server can crash: no commit returns without an
# acknowledgement.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use lib 'contrib/torture';
use Torture::Links;

my $g = Replp2p->group([ 'a', 'b' ], conf => 'replp2p.dead_after = 2s', schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $n = 0;

# Begin to insert the next row on a at this level, in the background.
sub insert
{
	my ($level) = @_;
	$n++;
	return $g->client('a', '', 'psql', '-XAtq', '-c', "SET synchronous_commit = $level", '-c', "INSERT INTO t VALUES ($n)");
}

# Test that a commit waits, and no other session sees the row.
sub waits
{
	my ($what, $id) = @_;
	$id //= $n;
	ok($g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}), "$what: the commit waits")
		or diag($g->sql('a', 'SELECT pid, state, wait_event, query FROM pg_stat_activity'));
	is($g->sql('a', "SELECT count(*) FROM t WHERE id = $id"), 0, "$what: nobody sees it");
}

sub is_standby
{
	return $g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = 'replp2p' AND sync_state = 'sync'});
}

is($g->findings('a', 'synchronous'), '', 'without the setting, health() has nothing to say');
$g->set('a', 'synchronous_standby_names', 'replp2p');
ok(is_standby(), 'the server has a synchronous standby');
is($g->succeeded(map { insert($_) } qw(off local remote_write on remote_apply)), 5, 'commits of all levels return');
is(scalar(() = $g->node('a')->log_text =~ /is now a synchronous standby/g), 1, 'the log names the standby once');

# After a pause, the other node has to hear that a commit waits. It answers then, and not with its next gossip.
$g->set($_, 'replp2p.gossip_interval', '1min') foreach $g->names;
my $begun = time;
foreach (1 .. 3)
{
	sleep 3;					# so long nobody waits
	is($g->succeeded(insert('remote_apply')), 1, 'the first commit after a pause returns');
}
cmp_ok(time - $begun, '<', 40, 'before the next gossip');
$g->set($_, 'replp2p.gossip_interval', undef) foreach $g->names;

# The workers of the node are stopped meanwhile, and could tell nobody of this commit.
$g->sql('a', 'CREATE DATABASE other');
is($g->node('a')->psql('other', 'CREATE DATABASE twin TEMPLATE postgres', timeout => 60), 0, 'a clone of the database is made');

# Not applied, but stored.
$g->sql('b', 'SELECT replp2p.pause_apply()');
is($g->succeeded(map { insert($_) } qw(remote_write on)), 2, 'the other node stores them');
my $waiting = insert('remote_apply');
waits('not applied');
$g->sql('b', 'SELECT replp2p.resume_apply()');
is($g->succeeded($waiting), 1, 'it returns when it is applied');
is($g->sql('b', 'SELECT count(*) FROM t'), $n, 'and visible there');

# The process that gets the acknowledgement releases the commit.
$g->sql('b', 'SELECT replp2p.pause_apply()');
$waiting = insert('remote_apply');
waits('not applied again');
my @bystanders = split ' ', $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE backend_type IN ('replp2p sync', 'walsender')});
$g->suspend('a', $_) foreach @bystanders;
$g->sql('b', 'SELECT replp2p.resume_apply()');
is($g->succeeded($waiting), 1, 'a commit returns although the sync worker and its walsender are stopped');
kill 'CONT', @bystanders;

# Not stored: the other node is down.
$g->node('b')->stop;
$g->node('a')->safe_psql('other', 'CREATE TABLE o (id int)');
pass('a commit in another database does not wait if nothing is outstanding');
$waiting = insert('on');
waits('not stored');
is($g->succeeded(insert('local')), 1, 'a local commit returns');
ok($g->eventually('a', q{SELECT detail LIKE '%waiting for other nodes%missing: "b"%' FROM replp2p.health() WHERE check_name = 'synchronous' AND heard IS NULL}),
	'health() says for whom commits wait') or diag($g->findings('a', 'synchronous'));

# Without the worker, they go on waiting.
my $worker = $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p sync'});
kill 'TERM', $worker;
ok($g->eventually('a', qq{SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p sync' AND pid <> $worker}),
	'the worker is restarted');
ok(is_standby(), 'and connected');
waits('after the end of the worker', $n - 1);
$g->node('b')->start;
is($g->succeeded($waiting), 1, 'it returns when the other node has it');

# After a crash, the first commit waits for all that came before.
$g->node('b')->stop;
is($g->succeeded(insert('local')), 1, 'a local commit that the other node lacks');
$g->restart('a', 'immediate');
ok(is_standby(), 'after a crash, the server has a synchronous standby');
$waiting = insert('on');
waits('after a crash');
$g->node('b')->start;
is($g->succeeded($waiting), 1, 'it returns when the other node has it');

# Timeout.
$g->node('b')->stop;
$g->set('a', 'replp2p.synchronous_timeout', '1s');
is($g->succeeded(insert('on')), 1, 'with a timeout, a commit returns alone');
is($g->succeeded(insert('on')), 1, 'the next one, too');
like(slurp_file($g->node('a')->logfile), qr/WARNING:  commits no longer wait for other nodes/, 'the log says so');
like($g->findings('a', 'synchronous'), qr/do not wait/, 'and health()');
$g->node('b')->start;
ok($g->wait_until(sub { slurp_file($g->node('a')->logfile) =~ /commits wait for the acknowledgements of other nodes again/ }),
	'when it is back, commits wait again');
$g->set('a', 'replp2p.synchronous_timeout', undef);
$g->sync;
$g->same('t');

# Bad values.
foreach my $bad ('0', '-1', '', 'b,', '1, b', 'all, b')
{
	my ($rc, undef, $err) = $g->node('a')->psql('postgres', "ALTER SYSTEM SET replp2p.synchronous_nodes = '$bad'");
	ok($rc != 0 && $err =~ /DETAIL:/, "synchronous_nodes cannot be '$bad'") or diag($err);
}
foreach my $good ('majority', 'all', 'b', 'a, b')
{
	$g->set('a', 'replp2p.synchronous_nodes', $good);
	is($g->succeeded(insert('remote_apply')), 1, "commits return with synchronous_nodes = $good");
}
foreach my $many ('2', 'b, c')
{
	$g->set('a', 'replp2p.synchronous_nodes', $many);
	ok($g->eventually('a', q{SELECT detail LIKE 'commits wait for 2 other nodes, but only 1%' FROM replp2p.health() WHERE check_name = 'synchronous' AND heard IS NULL}),
		"health() warns if synchronous_nodes = $many asks for too many") or diag($g->findings('a', 'synchronous'));
}
$g->set('a', 'replp2p.synchronous_nodes', undef);

# The nodes are far from each other. A commit takes one round trip, however many others wait.
my $trip_ms = 300;
my $links = Torture::Links->new($g->node('a')->basedir, [ $g->node('a'), $g->node('b') ]);
foreach ([ 'a', 'b' ], [ 'b', 'a' ])
{
	my ($from, $to) = @$_;
	my $dsn = $g->dsn_of($to) =~ s/port=\d+/'port=' . $links->port($from, $to)/er;
	$g->sql($to, "SELECT replp2p.set_node_dsn('$to', '$dsn')");
	ok($g->eventually($from, "SELECT dsn = '$dsn' FROM replp2p.stat_members WHERE node_name = '$to'"), "$from has the new dsn of $to");
}
$links->delay($trip_ms / 2, $links->pairs);
ok($g->eventually($_, "SELECT bool_and(connected AND rtt > interval '200 ms') FROM replp2p.stat_links"), "$_ is far away") foreach 'a', 'b';
my $script = $g->node('a')->basedir . '/far.sql';
append_to_file($script, "\\set pause random(1, $trip_ms)\n\\sleep :pause ms\nINSERT INTO t SELECT 1000 + nextval('far');\n");
$g->sql('a', 'CREATE SEQUENCE far');
foreach my $level ('on', 'remote_apply')
{
	local $ENV{PGOPTIONS} = "-c synchronous_commit=$level";
	my ($report) = run_command([ 'pgbench', '-n', '-r', '-c', 8, '-t', 4, '-f', $script, $g->node('a')->connstr('postgres') ]);
	my ($waited_ms) = $report =~ /([\d.]+)(?: +\d+)? +INSERT INTO t/;
	Replp2p::figure(sprintf('synchronous_commit = %s: a commit takes %.2f round trips', $level, $waited_ms / $trip_ms));
	like($report, qr{actually processed: 32/32}, "$level: commits wait for nodes that are far away") or diag($report);
}
$links->heal;

# Off again.
$g->node('b')->stop;
$waiting = insert('on');
waits('before the setting is removed');
$g->set('a', 'synchronous_standby_names', undef);
is($g->succeeded($waiting), 1, 'without the setting, no commit waits');
ok($g->eventually('a', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'replp2p sync'}), 'and there is no worker');
$g->node('b')->start;

done_testing();
