# A join over a distant or breaking line. The new nodes reach the sponsor a through a proxy, which
# counts requests and bytes, and can break connections.
#
#   - b joins 200 small tables with few requests. It gets no old changes, except an anchor.
#   - No connection of c carries more than 64 kB. That is less than the schema, a table without a
#     key, and a single row. Meanwhile a client writes. The join needs one attempt, and gets few
#     bytes twice.
#   - While d has no connection, a table is rewritten. d must not continue with its block numbers.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $dir = $PostgreSQL::Test::Utils::tmp_check;
my $LIMIT = 64 * 1024;

# Pass bytes until one side closes. Only the sessions of a copy are counted, and broken: after $LIMIT
# bytes if the file "thin" exists, and at once if "cut" exists.
sub relay
{
	my ($client, $server) = @_;
	my $select = IO::Select->new($client, $server);
	my $left = -e "$dir/thin" ? $LIMIT : 1e12;
	my $copies = 0;

	until ($copies && ($left <= 0 || -e "$dir/cut"))
	{
		foreach my $from ($select->can_read(0.1))
		{
			sysread($from, my $bytes, 16384) or return;
			$copies ||= $bytes =~ /replp2p join /;
			$left -= length $bytes if $from == $server;
			append_to_file("$dir/" . ($from == $server ? 'answers' : 'requests'), length($bytes) . "\n") if $copies;
			print { $from == $client ? $server : $client } $bytes or return;
		}
	}
}

# Start the proxy; return its port and process id.
sub start_proxy
{
	my ($to) = @_;
	my $listener = IO::Socket::INET->new(Listen => 20, LocalAddr => '127.0.0.1') or die "proxy: $@";
	my $pid = fork() // die "fork: $!";
	return ($listener->sockport, $pid) if $pid;

	setpgrp;
	$SIG{TERM} = 'DEFAULT';
	$SIG{CHLD} = 'IGNORE';
	while (my $client = $listener->accept)
	{
		next if fork();
		my $server = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $to);
		relay($client, $server) if $server;
		POSIX::_exit(0);
	}
	POSIX::_exit(0);
}

# Return the number of requests and the bytes of the answers since the last call.
sub traffic
{
	my @requests = split /\n/, slurp_file("$dir/requests");
	my $bytes = 0;

	$bytes += $_ foreach split /\n/, slurp_file("$dir/answers");
	unlink "$dir/requests", "$dir/answers";
	return (scalar @requests, $bytes);
}

my $g = Replp2p->group([]);
my ($port, $proxy) = start_proxy($g->add_cluster('a')->port);
my $test = $$;
END { local $?; kill 'TERM', -$proxy if $proxy && $$ == $test }

$g->sql('a', <<'SQL');
DO $$ BEGIN FOR i IN 1..200 LOOP
	EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, %I int); INSERT INTO t%1$s VALUES (1)', i, repeat('long name ', 6));
END LOOP; END $$;
CREATE FUNCTION noise(kb int) RETURNS bytea LANGUAGE sql RETURN (SELECT string_agg(sha512(random()::text::bytea), '') FROM generate_series(1, kb * 16));
CREATE TABLE keyless AS SELECT i, md5(i::text) FROM generate_series(1, 10000) i;
CREATE TABLE doc (id int PRIMARY KEY, n int, v bytea);
INSERT INTO doc VALUES (1, 0, noise(500));
CREATE TABLE old (LIKE doc INCLUDING ALL);
-- one row on a page, so that there are two pieces
CREATE TABLE wide (id int PRIMARY KEY, v char(500)) WITH (fillfactor = 10);
SQL
$g->sql('a', sprintf("SELECT replp2p.create_group('a', '%s')", $g->dsn_of('a') =~ s/port=\d+/port=$port/r));
$g->ready('a');
push @{ $g->{names} }, 'a';

sub equal
{
	my ($name, $what) = @_;
	$g->sync;
	is(join(' ', grep { $g->digest($name, $_) ne $g->digest('a', $_) } qw(t1 t2 t100 t200 keyless doc wide)), '', $what);
}

sub begin_join
{
	my ($name, $conf) = @_;
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');

	$g->add_cluster($name, conf => $conf);
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, $g->dsn_of($name), $invite));
}

# Commit on a node. Return the node's last seq, when that is stable on all nodes.
sub stable_commit
{
	my ($name, $sql) = @_;

	$g->sql($name, $sql);
	$g->sync;
	my $seq = $g->sql($name, 'SELECT seq FROM replp2p.stat_capture');
	$g->eventually($_, "SELECT stable_seq >= $seq FROM replp2p.stat_log WHERE origin = '$name'") or die 'not stable'
	  foreach $g->names;
	return $seq;
}

sub oldest { return $g->sql($_[0], "SELECT oldest_seq FROM replp2p.stat_log WHERE origin = '$_[1]'") }

$g->add_cluster('b', conf => "replp2p.join_workers = 1\n");
$g->join('b', 'a');
my ($requests, $bytes) = traffic();
cmp_ok($requests, '<', 50, "the copy of 200 small tables takes $requests requests");
ok($g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'replp2p keeper'"),
	'the snapshot is not kept after the join');

#
# A breaking line, and old changes.
#

# a worker of the new member b can commit right after this transaction
my $large = $g->seq('b') + 1;
stable_commit('b', 'INSERT INTO old VALUES (1, 0, noise(200))');
my $old = stable_commit('a', 'TRUNCATE old');
my $anchor = stable_commit('a', 'UPDATE doc SET n = 1');
stable_commit('a', "INSERT INTO t1 VALUES ($_)") foreach 2 .. 4;

append_to_file("$dir/thin", '');
append_to_file("$dir/write.sql", "UPDATE t2 SET id = id + 1;\nINSERT INTO keyless VALUES (0);\n");
my $load = $g->load('a', "$dir/write.sql", 20);
begin_join('c', "replp2p.join_workers = 2\nreplp2p.crash_point = 'stop:join_before_commit'\n");
ok($g->eventually('a', "SELECT stored_seq > $large FROM replp2p.stat_log WHERE origin = 'b'"),
	'a quiet node follows its large transaction with an empty one');
ok($g->wait_until(sub { -e $g->node('c')->data_dir . '/replp2p/stopped_at_join_before_commit' }), 'the copy ends') or die;
kill 'CONT', $g->pid('c', 'join');
$g->ready('c');
push @{ $g->{names} }, 'c';
ok($g->halt($load), 'a client has written all the time');
unlink "$dir/thin";
equal('c', 'the tables have arrived over a breaking line');
my $log = slurp_file($g->node('c')->logfile);
cmp_ok(scalar(() = $log =~ /continuing on a new one/g), '>', 10, 'which broke often');
is(scalar(() = $log =~ /admitted to group/g), 1, 'in one attempt');
cmp_ok((traffic())[1], '<', 3 * $bytes, 'and few bytes came twice');
cmp_ok(oldest('c', 'b'), '>', $large, 'the new node has not got a stable transaction');
cmp_ok(oldest('c', 'a'), '>', $old, 'also of its sponsor');
cmp_ok(oldest('c', 'a'), '<=', $anchor, 'but it has the anchor of a large value');

#
# The sponsor's tables are not locked while no connection exists.
#

$g->sql('a', "INSERT INTO wide SELECT i, 'w' FROM generate_series(1, 2500) i; DELETE FROM wide WHERE id <= 1000");
begin_join('d', "replp2p.join_workers = 1\nreplp2p.crash_point = 'stop:join_after_piece'\n");
ok($g->wait_until(sub { -e $g->node('d')->data_dir . '/replp2p/stopped_at_join_after_piece' }), 'd has one piece') or die;
append_to_file("$dir/cut", '');
$g->sql('a', 'SET replp2p.replicate_ddl = off; CLUSTER wide USING wide_pkey');
unlink "$dir/cut";
kill 'CONT', $g->pid('d', 'join');
$g->ready('d');
push @{ $g->{names} }, 'd';
equal('d', 'a table that was rewritten between two connections is complete');
like(slurp_file($g->node('d')->logfile), qr/table "wide" was truncated, rewritten or dropped/, 'because the attempt has failed');

$g->stop;
done_testing();
