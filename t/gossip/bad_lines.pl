# What has arrived of a change stays, even within one batch, and a backlog needs no further request.
#
# The other nodes reach a and c through the relay contrib/torture/links.c. One row is one batch. The line is
# so slow that the row would need minutes, until the test lifts the limit. So no result depends on timing.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Test::More;
use lib 'contrib/torture';
use Torture::Links;

my $ROW_BYTES = 6_400_000;
my $SLOW_KB = 64;

my $tamper = Replp2p->client_program('tamper');
my $g = Replp2p->group([qw(a b c)], schema => 'CREATE TABLE t (id int PRIMARY KEY, v bytea)');
my $links = Torture::Links->new($g->node('a')->basedir, [ map { $g->node($_) } qw(a b c) ]);
my $id = 0;

sub reroute
{
	my ($from, $to) = @_;
	my $dsn = $g->dsn_of($to) =~ s/port=\d+/'port=' . $links->port($from, $to)/er;

	$g->sql($to, "SELECT replp2p.set_node_dsn('$to', '$dsn')");
	$g->eventually($_, "SELECT dsn = '$dsn' FROM replp2p.stat_members WHERE node_name = '$to'") or die 'old dsn' foreach $g->names;
}

sub insert
{
	$id++;
	$g->sql('a', "INSERT INTO t SELECT $id, string_agg(sha512(int8send($id * 1000000 + x)), '') FROM generate_series(1, $ROW_BYTES / 64) x");
}

sub has_row { return $g->eventually($_[0], "SELECT count(*) = 1 FROM t WHERE id = $id") }
sub arrived { return $g->sql('b', q{SELECT arrived_bytes FROM replp2p.stat_lag WHERE origin = 'a'}) }
sub received { return $g->sql('b', 'SELECT sum(bytes_received) FROM replp2p.stat_links') }

# Wait until b has 60 kB more of the row.
sub advances
{
	my $goal = arrived() + 60_000;
	return $g->eventually('b', "SELECT arrived_bytes > $goal AND state = 'receiving' FROM replp2p.stat_lag WHERE origin = 'a'");
}

# Let b reach all nodes except these.
sub cut
{
	my $names = join ',', @_;

	$g->set('b', 'replp2p.unreachable_peers', $names);
	$g->eventually('b', "SELECT bool_and(connected <> (node_name = ANY ('{$names}'))) FROM replp2p.stat_links") or die 'not cut';
}

# Insert a row that only a and c have.
sub insert_without_b
{
	cut('a', 'c');
	insert();
	has_row('c') or die 'c lacks the row';
}

reroute('b', $_) foreach qw(a c);
$g->sync;

#
# The connections are reset again and again.
#

insert_without_b();
my $before = received();
$links->rate('a', 'b', $SLOW_KB);
cut('c');
foreach my $break (1 .. 4)
{
	ok(advances(), "stat_lag shows that the row is arriving, before break $break");
	my $errors = $g->sql('b', q{SELECT errors FROM replp2p.stat_links WHERE node_name = 'a'});
	$links->tear([ 'b', 'a' ]);
	$g->eventually('b', "SELECT errors > $errors AND connected FROM replp2p.stat_links WHERE node_name = 'a'") or die 'no break';
}
ok($g->wait_until(sub { $g->findings('b', 'members') =~ /the link to node "a" keeps breaking: \d+ times/ }), 'health() names the link');

advances() or die 'stuck';
cut('a');
ok(has_row('b'), 'another peer sends the rest');
cmp_ok(received() - $before, '<', $ROW_BYTES + 100_000, 'hardly anything has been received twice');
is(arrived(), 0, 'stat_lag shows no incomplete transaction');
$g->sql('b', 'SELECT replp2p.stat_reset()');
unlike($g->findings('b', 'members'), qr/keeps breaking/, 'stat_reset() forgets the breaks');
$links->rate('a', 'b', 0);

#
# c sends a wrong beginning, and a continues it.
#

insert_without_b();
my $seq = $g->seq('a');
$g->eventually('c', "SELECT stored_seq >= $seq FROM replp2p.stat_log WHERE origin = 'a'") or die 'not stored';
system_or_bail($tamper, $g->last_segment($g->log_folder('c', 'a')), $seq, 'front');
$links->rate('c', 'b', $SLOW_KB);
cut('a');
advances() or die 'c sends nothing';
cut('c');
ok(has_row('b'), 'a row arrives although a relay has spoiled its beginning');
like($g->node('b')->log_text, qr/a batch of origin "a" does not match its beginning from another member/, 'b has noticed that');
is($g->sql('b', 'SELECT refused_batches FROM replp2p.stat_server'), 0, 'and does not blame a');
$links->rate('c', 'b', 0);

#
# a has no connection for b, and pushes.
#

my $backends = q{FROM pg_stat_activity WHERE application_name = 'replp2p b'};
my $role = $g->sql('a', "SELECT DISTINCT usename $backends");
reroute('a', 'b');
$g->set('c', 'replp2p.unreachable_peers', 'b');
$g->ddl_alone('a', "ALTER ROLE $role CONNECTION LIMIT 0");
$g->eventually('a', "SELECT count(pg_terminate_backend(pid)) = 0 $backends") or die 'b stays';
$links->rate('a', 'b', $SLOW_KB);
$before = received();
insert();
foreach my $break (1 .. 2)
{
	ok(advances(), "a pushes the row, before break $break");
	$links->tear([ 'a', 'b' ]);
}
$links->rate('a', 'b', 0);
ok(has_row('b'), 'the pushed row arrives');
cmp_ok(received() - $before, '<', $ROW_BYTES + 100_000, 'and hardly anything of it twice');
$g->ddl_alone('a', "ALTER ROLE $role CONNECTION LIMIT -1");

#
# On a long line, b does not have to ask for the rest of a backlog.
#

$g->set('b', "replp2p.$_", '10min') foreach qw(connect_timeout poll_timeout);
$g->set('c', 'replp2p.unreachable_peers', 'a, b');
$links->delay(10, [ 'a', 'b' ], [ 'b', 'a' ]);
$g->eventually('b', q{SELECT connected AND rtt > interval '5 ms' FROM replp2p.stat_links WHERE node_name = 'a'}) or die 'near';
$g->sql('a', "SELECT pg_terminate_backend(pid, 60000) $backends");
$g->sql('a', 'INSERT INTO t VALUES (' . ++$id . ')');
has_row('b') or die 'no PULL is open';
$links->cut([ 'b', 'a' ]);
insert();
ok(has_row('b'), 'three times the limit of a PULL arrives while b can send nothing');

$links->heal;
$g->set($_, 'replp2p.unreachable_peers', undef) foreach qw(b c);
$g->sync;
$g->same('t', 'all nodes have the same rows');

done_testing();
