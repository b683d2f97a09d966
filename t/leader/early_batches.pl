# A leader sends commits before it has flushed them. After a crash, other nodes can then have transactions that it
# has lost. It comes back as the same member, and all nodes agree on which of them count.
#
# A client that has stopped with the server's lock for writing the WAL stands for a slow disk.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $RESERVE_SEQS = 128;
my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}autovacuum = off\n", schema => <<'SQL');
CREATE TABLE item (id int PRIMARY KEY, n int UNIQUE); INSERT INTO item SELECT i, i FROM generate_series(1, 100) i;
CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL;
CREATE TABLE holder (id int PRIMARY KEY);
CREATE TABLE document (id int PRIMARY KEY, n int, body text); ALTER TABLE document ALTER body SET STORAGE EXTERNAL;
CREATE TABLE cart (id serial PRIMARY KEY); CREATE TABLE placed (id int PRIMARY KEY);
SQL
$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere'), replp2p.set_placement('placed', nodes => '{a}')});
my $rows = q{SELECT (SELECT string_agg(id || '=' || n, ' ' ORDER BY id) FROM item WHERE id <> n OR id > 100),
	(SELECT count(*) FROM item WHERE id <= 100), (SELECT string_agg(n::text, ' ' ORDER BY n) FROM log)};
my $members = 'SELECT string_agg(node_name || epoch, $$ $$ ORDER BY node_name) FROM replp2p.stat_members';
my $members_before = $g->sql('a', $members);

sub marker { my ($point) = @_; return $g->node('a')->data_dir . "/replp2p/stopped_at_$point" }

sub wal_waiters
{
	my ($type) = @_;
	return $g->sql('a', "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'WALWrite' AND backend_type = '$type'");
}

sub a_leads
{
	leader_set($g, 'a');
	all_follow($g);
	$g->sync;
	return;
}

# Let a crash while these transactions wait for its flush. Return whether it has sent them to the receivers.
sub crash_try
{
	my ($receivers, @transactions) = @_;
	my ($holder, @clients, $is_sent);

	# the first commit after a change of the members or the schema is not early
	$g->sql('a', 'INSERT INTO holder VALUES (0); DELETE FROM holder');

	my $seq = $g->seq('a') + @transactions;

	# capture does not read beyond a record of the background writer without a flush
	my @stopped = ($g->suspend('a', $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'})));

	unlink map { marker($_) } qw(commit_holds_wal capture_after_serve);
	$g->set('a', 'replp2p.crash_point', 'stop:commit_holds_wal,stop:capture_after_serve');
	push @stopped, my $capture = $g->suspend('a', 'capture');
	$holder = $g->psql('a', "INSERT INTO holder VALUES (1);\n");
	push @stopped, $g->stopped_at('a', 'commit_holds_wal');
	@clients = map { $g->psql('a', "$_;\n") } @transactions;
	$g->wait_until(sub { wal_waiters('client backend') >= @clients }) or die "the clients do not commit\n";
	kill 'CONT', $capture;
	$g->wait_until(sub { ($is_sent = -e marker('capture_after_serve')) || wal_waiters('replp2p capture') }) or die "capture hangs\n";
	$g->eventually($_, "SELECT known_seq >= $seq FROM replp2p.stat_lag WHERE origin = 'a'") or die "$_ has not got them\n"
	  foreach $is_sent ? @$receivers : ();

	server_quit($g, 'a', @stopped);
	$_->{handle}->finish foreach $holder, @clients;
	$g->node('a')->append_conf('postgresql.auto.conf', "replp2p.crash_point = ''");
	return $is_sent;
}

# A commit of one of our workers between them makes capture wait for the flush. Then nothing is sent, and nothing stays.
sub crash_after_sending
{
	my @arguments = @_;

	foreach (1 .. 4)
	{
		return -s $g->node('a')->logfile if crash_try(@arguments);
		$g->node('a')->start;
		leader_set($g, 'a', leader_await($g, grep { $g->node($_)->{_pid} } $g->names));
	}
	die "a sends nothing before its flush\n";
}

sub all_have
{
	my ($expected, $what) = @_;

	all_follow($g);
	$g->sync;
	is_deeply([ $g->sql_all($rows) ], [ ($expected) x 3 ], $what);
	return;
}

a_leads();
my $offset = crash_after_sending([qw(b c)], 'INSERT INTO item VALUES (101, 101)', 'UPDATE item SET n = -1 WHERE id = 1',
	'DELETE FROM item WHERE id = 2', 'INSERT INTO log VALUES (1)');
my $leader = leader_await($g, qw(b c));
is($g->sql($leader, $rows), '1=-1 101=101|99|1', 'the next leader has what a has never flushed');
$g->sql($leader, 'UPDATE item SET n = -101 WHERE id = 101');
$g->node('a')->start;
all_have('1=-1 101=-101|99|1', 'a gets its own transactions back');
like(slurp_file($g->node('a')->logfile, $offset), qr/regained 4 transactions/, 'also into its change log');
unlike(slurp_file($g->node('a')->logfile, $offset), qr/afresh|all rows of table "public.item"/, 'and copies only their rows');

a_leads();
$g->node('b')->stop;
crash_after_sending(['c'], 'INSERT INTO log VALUES (2)', 'DELETE FROM item WHERE id = 3');
$g->node('c')->stop;
$g->node($_)->start foreach qw(a b);
$g->sql(leader_await($g, qw(a b)), 'INSERT INTO log VALUES (3); UPDATE item SET n = -3 WHERE id = 3');
$g->node('c')->start;
all_have('1=-1 3=-3 101=-101|99|1 3', 'what only a node that was off has got is void, and a goes on without that node');

a_leads();
$g->node('c')->stop;
crash_after_sending(['b'], 'INSERT INTO log VALUES (4)');
$g->node('a')->append_conf('postgresql.auto.conf', 'replp2p.leader_priority = 0');
$g->node('a')->start;
is($g->sql(leader_await($g, 'b'), 'SELECT max(n) FROM log'), 4, 'a votes for a cut that it had lost');
$g->eventually('a', 'SELECT replp2p.is_ready()') or die leader_report($g);
$g->set('a', 'replp2p.leader_priority', undef);
$g->node('b')->stop;
$g->restart('a', 'fast');
$g->node('c')->start;
leader_await($g, qw(a c));
ok($g->eventually('c', 'SELECT max(n) = 4 FROM log'), 'and passes the transaction on to a node that has missed it');
$g->node('b')->start;
all_have('1=-1 3=-3 101=-101|99|1 3 4', 'all nodes have it');

a_leads();
$g->set('b', 'replp2p.leader_priority', 0);
$g->node('c')->stop;
crash_after_sending(['b'], 'INSERT INTO log VALUES (5)');
$g->node('a')->start;
is($g->sql(leader_await($g, 'a'), 'INSERT INTO log VALUES (6); SELECT count(*) FROM log'), 4, 'a leads again if the node that has more cannot');
$g->node('c')->start;
all_have('1=-1 3=-3 101=-101|99|1 3 4 6', 'the lost transaction is void then');

foreach my $table (qw(cart placed))
{
	a_leads();
	ok(!crash_try([], "INSERT INTO $table VALUES (" . ($table eq 'cart' ? 'DEFAULT' : 1) . ')'),
		"a flushes first if a rewind could not restore what it has written: $table");
	$g->node('a')->start;
	all_follow($g);
}

a_leads();
my $seq = $g->seq('a');
$g->restart('a', 'fast');
all_follow($g);
cmp_ok($g->seq('a'), '<', $seq + $RESERVE_SEQS, 'a clean restart skips no seqs');

# Capture reads an unchanged value again at the commit. By then its page can have left the buffers without a flush.
# A reload wakes capture, which so follows the transaction page by page.
$g->node('a')->append_conf('postgresql.conf', "wal_buffers = 32kB\nfsync = on");
$g->restart('a', 'fast');
a_leads();
$g->sql('a', q{INSERT INTO document SELECT i, 0, repeat('x', 3000) FROM generate_series(1, 30) i});
my $page = q{INSERT INTO document SELECT max(id) + 1, 0, repeat('x', 7000) FROM document; SELECT pg_reload_conf();};
$g->sql('a', join '', map { "BEGIN; UPDATE document SET n = 1 WHERE id = $_;" . $page x 6 . 'COMMIT;' } 1 .. 30);
$g->sync;
is($g->sql('b', 'SELECT sum(n * length(body)) FROM document'), 90_000, 'capture finds a value whose WAL buffer is used again');

is($g->sql('a', 'SELECT * FROM replp2p.verify()'), '', 'verify() finds nothing');
is($g->sql('a', $members), $members_before, 'no node has joined again');
is($g->findings($_, 'own_log'), '', "$_ is not taken for a restored backup") foreach $g->names;

done_testing();
