# A process exits at each boundary of fsync and commit, once. Each time the cluster recovers
# automatically and continues. In the end all nodes are equal, with every transaction applied
# exactly once.
#
# The test reads the crash points from the sources: each RP_CRASH_POINT("name") is a case here, and
# a point that no process reaches is a failure. The first word of the name says which process must
# reach it. The marker file that the process leaves proves that it did.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# Until the crash only a writes and b receives. So the place of a crash point says which worker
# reaches it.
my %where = (
	capture => { a => 'capture' },
	gossip => { b => 'gossip' },
	apply => { b => 'apply' },
	displaced => { b => 'apply' },
	serve => { a => 'exchange' },	# a backend that serves a peer
	log => { a => 'capture', b => 'gossip' },	# the own log, and that of another origin
	own => { a => 'capture' },
	foreign => { b => 'gossip' },
	schema => { b => 'apply' });	# schema changes of another node

my %points;
foreach my $file (glob('src/pg/*.c src/pg/*/*.c src/core/*.c'))
{
	my $source = slurp_file($file);
	$points{$1} = 1 while $source =~ /RP_CRASH_POINT\("(\w+)"\)/g;
}
cmp_ok(scalar keys %points, '>', 0, 'there are crash points in the sources');
# reached in other situations: t/membership/late_writes.pl, t/gossip/failure_detection.pl, t/placement/replicas.pl, t/compare/repair.pl, t/rejoin/differences.pl, t/rejoin/automatic.pl, t/compare/sync_table.pl,
# t/membership/no_founder_left.pl, t/leader/lost.pl, t/leader/void_commits.pl, t/apply/parallel_workers_end.pl, t/rejoin/invites.pl
delete @points{qw(leave_before_row leave_after_row gossip_before_question copy_before_snapshot table_copied placement_drop repair_before_commit repair_before_adopt join_before_differences rejoin_has_left
	release_before_clear release_after_clear leader_before_round rejoin_has_invite parallel_before_write parallel_written parallel_certified
	gossip_before_incarnation rejoin_has_asked)};

my $g = Replp2p->group([ 'a', 'b' ], conf => "restart_after_crash = on\n", schema => <<'SQL');
CREATE TABLE once (id int);
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE bulk (id int PRIMARY KEY, v text);
CREATE TABLE u (id int PRIMARY KEY, v text UNIQUE);
INSERT INTO t SELECT x, 'start' FROM generate_series(1, 50) x;
-- beside bulk, large enough for a joiner to take one of them from b, which is not its sponsor
CREATE TABLE shared (id int PRIMARY KEY, v text);
INSERT INTO shared SELECT x, repeat(md5(x::text), 30) FROM generate_series(1, 2500) x;
SQL
# the table has no key, so a transaction that is applied twice shows as two rows
my $last_id = 0;

sub marker
{
	my ($name, $point) = @_;
	return $g->node($name)->data_dir . "/replp2p/crashed_at_$point";
}

# Run SQL on a node that may be crashing. Return whether it was acknowledged.
sub attempt
{
	my ($name, $sql) = @_;
	# if psql finds no server, it can exit before it has read its query, and then psql() dies
	my $status = eval { $g->node($name)->psql('postgres', $sql, on_error_stop => 1, stderr => \my $stderr) };
	return defined $status && $status == 0;
}

# Write on a node, which may crash in the middle. Return the ids of committed transactions.
sub write_on
{
	my ($name) = @_;
	my @written;

	foreach (1 .. 5)
	{
		my $id = ++$last_id;
		my $row = 1 + $id % 50;
		push @written, $id if attempt($name,
			"BEGIN; INSERT INTO once VALUES ($id); UPDATE t SET v = '$name $id' WHERE id = $row;" .
			" SAVEPOINT s; DELETE FROM t WHERE id = $row + 1; ROLLBACK TO s; COMMIT;");
	}
	return @written;
}

# Replace the rows of bulk by enough values that cannot be compressed to fill a segment of the change log.
sub fill_segment
{
	my ($name) = @_;
	my $from = ++$last_id * 1000;

	attempt($name, "BEGIN; DELETE FROM bulk; INSERT INTO bulk SELECT $from + x, (SELECT string_agg(md5(random()::text || x || y), '')" .
		" FROM generate_series(1, 700) y) FROM generate_series(1, 800) x; COMMIT");
}

# Let two nodes insert a row each with the same unique value. One of them is displaced on both
# nodes.
my $clash = 0;

sub displace
{
	my $id = 2 * ++$clash;

	$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
	$g->sql('a', "INSERT INTO u VALUES ($id, 'clash $clash')");
	$g->sql('b', "INSERT INTO u VALUES ($id + 1, 'clash $clash')");
	$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
	$g->sync;
	is($g->sql($_, 'SELECT count(*) FROM replp2p.displaced'), '1', "a row is displaced on $_") foreach 'a', 'b';
}

# Stop a while it sends a large transaction, so that its receiver waits for the rest. The next
# function lets it continue.
sub transfer_stop
{
	$g->set('a', 'replp2p.crash_point', 'stop:serve_further_parts');
}

sub transfer_go_on
{
	$g->set('a', 'replp2p.crash_point', undef);
	kill 'CONT', split /\n/, $g->sql('a', "SELECT pid FROM pg_stat_activity WHERE query ~* '^call replp2p.exchange'");
}

my @written;

# Let a worker of the node die at the crash point, and write on a until this happens.
sub crash
{
	my ($name, $worker, $point) = @_;
	my $node = $g->node($name);
	my $offset = -s $node->logfile;
	my $parts = $point =~ /early|parts/;	# a large transaction must come in parts
	my $fill = $parts || $point =~ /rotate|trim|spool/;
	my $free = $point =~ /^displaced/;
	my $group = $point =~ /group/;	# several transactions must be queued

	displace() if $free;
	transfer_stop() if $point =~ /early/;

	# pause apply, because capture would write a position to the node's own log after its commits;
	# but only applied transactions are trimmed
	$g->sql($name, 'SELECT replp2p.pause_apply()') unless $worker eq 'apply' || $point =~ /trim/;
	# capture may reach the point before the setting is acknowledged
	eval { $g->set($name, 'replp2p.crash_point', $point =~ /^log_/ ? "$point\@$worker" : $point) };	# both write logs
	$node->wait_for_log(qr/parameter "replp2p.crash_point" changed to "$point\b/, $offset);
	my $reached = $g->wait_until(sub {
		fill_segment('a') if $fill;
		attempt('a', "DELETE FROM u WHERE v = 'clash $clash'") if $free;
		$free = 0;
		$fill = $parts;
		attempt($name, 'SELECT replp2p.pause_apply()') if $group;
		# a command that were applied twice would fail, and stop the stream
		attempt('a', 'CREATE TABLE after_' . ++$last_id . ' ()')
			if $point =~ /^schema/;
		push @written, write_on('a');
		attempt($name, 'SELECT replp2p.resume_apply()') if $group;
		return -e marker($name, $point);
	});
	$reached or die "no process has reached $point on $name";
	transfer_go_on() if $point =~ /early/;
	$node->wait_for_log(qr/replp2p: crash point $point\n/, $offset);
	$node->wait_for_log(qr/exited with exit code 2/, $offset);
	my ($who) = slurp_file($node->logfile, $offset) =~ /LOG:\s+(.*?) \(PID \d+\) exited with exit code 2/;
	# reset the setting before the marker is removed, or else the next process dies there, too
	$g->up($name);
	$g->set($name, 'replp2p.crash_point', undef);
	$node->wait_for_log(qr/parameter "replp2p.crash_point" removed from/, $offset);
	# a backend is called a client backend from PostgreSQL 18 on
	my $expected = $worker eq 'exchange' ? qr/^(?:server process|client backend)$/ : qr/^background worker "replp2p $worker"$/;
	like($who, $expected, "$point is reached on $name, by whom it should");
	$g->sql($name, 'SELECT replp2p.resume_apply()');
}

# Test that the group continues and all nodes are equal.
sub recovered
{
	my ($point, @names) = @_;

	$g->up($_) foreach @names;
	push @written, write_on($_) foreach @names;
	$g->sync;
	my $bad = 0;
	foreach my $name (@names)
	{
		my %count = map { split /\|/ } split /\n/, $g->sql($name, 'SELECT id, count(*) FROM once GROUP BY id');
		$bad += grep { ($count{$_} // 0) != 1 } @written;
		$bad += grep { $_ != 1 } values %count;
	}
	is($bad, 0, "$point: every transaction is there exactly once");
	my @different = grep {
		my $table = $_;
		my ($first, @others) = map { $g->digest($_, $table) } @names;
		grep { $_ ne $first } @others
	} 'once', 't', 'bulk', 'u', 'shared';
	is("@different", '', "$point: all nodes are the same");
	return unless $point =~ /^displaced/;
	ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.displaced')
		  && $g->eventually($_, "SELECT count(*) = $clash FROM u"), "$point: the displaced row is back on $_")
	  foreach @names;
}

foreach my $point (sort grep { !/^join_/ } keys %points)
{
	my ($part) = $point =~ /^([a-z]+)/;

	die "which process reaches $point?" unless $where{$part};
	foreach my $name (sort keys %{ $where{$part} })
	{
		my $worker = $point eq 'log_after_trim' ? 'gossip' : $where{$part}{$name};
		crash($name, $worker, $point);
		recovered($point, 'a', 'b');
		unlink marker($name, $point);
	}
}

# crash points of a join: the join continues automatically
my $n = 0;
foreach my $point (sort grep { /^join_/ } keys %points)
{
	my $name = 'joiner' . ++$n;
	$g->add_cluster($name, conf => "restart_after_crash = on\nreplp2p.crash_point = '$point'\n");
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, Replp2p::dsn($g->node($name)), $invite));
	ok($g->wait_until(sub { push @written, write_on('a'), write_on('b'); -e marker($name, $point) }),
		"$point is reached") or next;
	$g->eventually($name, "SELECT replp2p.wait_for_ready('1 minute') IS NOT NULL");
	push @{ $g->{names} }, $name;
	recovered($point, $g->names);
	# the next ones join a small group again
	pop @{ $g->{names} };
	$g->sql($name, 'SELECT replp2p.leave_group()');
	$g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_members');
	$g->node($name)->stop;
}

note("figure crash points: " . keys(%points));
$g->stop;
done_testing();
