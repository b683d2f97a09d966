# A holder of a placed table is lost. Sessions continue with another one, a copy begins again elsewhere, and a replica
# that is missing is a finding until it is replaced.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Placement;

my %options = (conf => "replp2p.dead_after = 3s\n");
my $TABLES = 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0); CREATE TABLE plain (id serial PRIMARY KEY)';
my $COPIES = q{FROM pg_stat_activity WHERE application_name = 'replp2p join c'};
my $SHELL = q{FROM replp2p.aside_tables WHERE relation = 't'::regclass};

sub are_active
{
	my ($g) = @_;
	$g->eventually($_, q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die foreach $g->names;
}

sub place_on
{
	my ($g, $nodes) = @_;
	$g->sql('a', "SELECT replp2p.set_placement('t', nodes => '{$nodes}')");
}

sub place_on_a_and_b
{
	my ($g) = @_;

	are_active($g);
	place_on($g, 'a,b');
	$g->eventually('c', "SELECT emptied $SHELL") or die 'c keeps its rows';
	$g->sync;
}

sub session
{
	my ($g, $sql) = @_;
	my $session = $g->node('c')->background_psql('postgres', on_error_stop => 0);

	$session->query_safe($sql);
	return $session;
}

# Run more statements in a session. Return their results, and the last SQLSTATE.
sub more
{
	my ($session, $sql) = @_;
	my $out = $session->query("$sql;\n\\echo :SQLSTATE");

	$session->{stderr} = '';
	return $out;
}

# Commit a change on a holder that reaches no other node. Then run a function, and kill the holder.
sub dies_with_unsent_change
{
	my ($g, $holder, $meanwhile) = @_;
	my @gossips = map { $g->suspend($_, 'gossip') } grep { $_ ne $holder } $g->names;
	my $is_done = eval {
		$g->sql($holder, <<~"SQL");
			SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
			WHERE usename = '$Replp2p::PEER' AND application_name !~ 'fetch|join'
			SQL
		$g->sql($holder, 'UPDATE t SET v = 100 WHERE id = 1');
		$meanwhile->();
		$g->node($holder)->stop('immediate');
		1;
	};
	kill 'CONT', @gossips;
	$is_done or die $@;
	$g->eventually('c', "SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = '$holder'") or die;
}

sub comes_back
{
	my ($g, $name) = @_;

	$g->node($name)->start;
	$g->up($name);
	are_active($g);
	$g->sync;
}

# Let c begin to copy the table. Return the donor, and its backend, which has stopped before its first snapshot.
sub copy_stops_on_donor
{
	my ($g) = @_;
	my %marker = map { $_ => $g->node($_)->data_dir . '/replp2p/stopped_at_copy_before_snapshot' } qw(a b);
	my $donor;

	place_on_a_and_b($g);
	unlink values %marker;
	$g->set($_, 'replp2p.crash_point', 'stop:copy_before_snapshot') foreach qw(a b);
	place_on($g, 'a,b,c');
	$g->wait_until(sub { ($donor) = grep { -e $marker{$_} } qw(a b) }) or die 'no copy begins';
	$g->set($_, 'replp2p.crash_point', undef) foreach qw(a b);
	$g->sync;
	return ($donor, $g->stopped_at($donor, 'copy_before_snapshot'));
}

# Let c copy the table, and wait for the lock with which it completes the copy. Return the donor, and the session that
# is in the way.
sub copy_waits_for_lock
{
	my ($g) = @_;

	place_on_a_and_b($g);
	my $blocker = session($g, 'BEGIN; LOCK TABLE t IN ROW EXCLUSIVE MODE');
	place_on($g, 'a,b,c');
	$g->eventually('c', q{SELECT wait_event = 'virtualxid' FROM pg_stat_activity WHERE backend_type = 'replp2p placement'})
	  or die 'no copy begins';
	$g->sync;
	return ((grep { $g->sql($_, "SELECT count(*) $COPIES") } qw(a b))[0], $blocker);
}

sub c_gets_replica
{
	my ($g) = @_;
	ok($g->eventually('c', "SELECT count(*) = 0 $SHELL"), 'c gets its replica');
}

sub is_finding
{
	my ($g, $name, $like, $what) = @_;
	ok($g->wait_until(sub { $g->findings($name, 'placements') =~ $like }), $what);
}

cases([qw(a b c)], { %options, schema => $TABLES },
	'A session continues with another holder, but not a transaction that has read a lost change' => sub {
		my ($g) = @_;

		place_on_a_and_b($g);
		my ($reader, $writer, $open);

		# A session stays with the holder that has answered.
		$g->set('c', 'replp2p.unreachable_peers', 'b');
		$_ = session($g, 'TABLE t') foreach $reader, $writer, $open;
		$g->set('c', 'replp2p.unreachable_peers', undef);
		$g->sync;
		dies_with_unsent_change($g, 'a', sub {
			more($open, 'BEGIN');
			more($_, 'SELECT v FROM t') eq "100\n00000" or die 'another holder has answered' foreach $reader, $writer, $open;
		});
		is(more($reader, 'SELECT v FROM t'), "0\n00000", 'a session reads the table');
		is(more($writer, 'INSERT INTO plain DEFAULT VALUES'), '00000', 'and writes to an ordinary one');
		is(more($open, 'INSERT INTO plain DEFAULT VALUES'), '40001', 'a transaction fails');
		is(more($open, 'ROLLBACK; INSERT INTO t VALUES (2, 0)'), '00000', 'and the next one succeeds');
		$_->quit foreach $reader, $writer, $open;
		comes_back($g, 'a');
	},

	'A session still waits for the changes of a lost holder that another node has' => sub {
		my ($g) = @_;

		place_on_a_and_b($g);
		$g->sql('c', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'UPDATE t SET v = 1');
		$g->eventually('b', 'SELECT v = 1 FROM t');
		$g->set('c', 'replp2p.unreachable_peers', 'b');
		my $writer = session($g, q{SET statement_timeout = '1s'; TABLE t});
		$g->set('c', 'replp2p.unreachable_peers', 'a');
		is(more($writer, 'INSERT INTO plain DEFAULT VALUES'), '57014', 'a write waits for apply');
		$writer->quit;
	},

	'A copy begins again if its donor dies before this node has all its changes' => sub {
		my ($g) = @_;

		$g->set('c', 'replp2p.crash_point', 'stop:fill_awaits_donor');
		my ($donor, $backend) = copy_stops_on_donor($g);
		dies_with_unsent_change($g, $donor, sub {
			kill 'CONT', $backend;
			kill 'CONT', $g->stopped_at('c', 'fill_awaits_donor');
		});
		c_gets_replica($g);
		comes_back($g, $donor);
		$g->same('t');
	},

	'Writers do not wait for a copy whose donor hangs while the table is locked' => sub {
		my ($g) = @_;
		my ($donor, $blocker) = copy_waits_for_lock($g);
		my @backends = split /\n/, $g->sql($donor, "SELECT pid $COPIES");

		kill 'STOP', @backends;
		$blocker->quit;
		$g->eventually('c', q{SELECT count(*) = 1 FROM pg_locks WHERE relation = 't'::regclass AND mode = 'ExclusiveLock' AND granted});
		is($g->sql_as('postgres', 'c', q{SET lock_timeout = '1min'; INSERT INTO t VALUES (2, 0)}), "\n", 'a write succeeds');
		kill 'CONT', @backends;
		c_gets_replica($g);
		$g->sync;
		$g->same('t');
	},

	'Writers do not wait for a copy that has rows of a dead donor, whose changes no other node has' => sub {
		my ($g) = @_;
		my ($donor, $blocker) = copy_waits_for_lock($g);
		my $reader = session($g, 'BEGIN; LOCK TABLE t IN ACCESS SHARE MODE');    # keeps the copied rows from being dropped

		dies_with_unsent_change($g, $donor, sub {
			$blocker->quit;
			$g->eventually('c', "SELECT copying $SHELL") or die 'the rows are not copied';
		});
		is($g->sql_as('postgres', 'c', 'INSERT INTO t VALUES (2, 0)'), "\n", 'a write succeeds');
		$reader->quit;
		c_gets_replica($g);
		is($g->sql('c', 'SELECT count(*), sum(v) FROM t'), '2|0', 'it has no lost change');
		comes_back($g, $donor);
		$g->same('t');
	},

	'A copy that keeps failing is a finding, and each holder is tried' => sub {
		my ($g) = @_;

		place_on_a_and_b($g);
		my @holders = split /\n/, $g->sql('a', 'SELECT node_name FROM replp2p.placements');
		$g->ddl_alone($_, "ALTER ROLE $Replp2p::PEER CONNECTION LIMIT 0") foreach @holders;
		place_on($g, 'a,b,c');
		is_finding($g, 'c', qr/has failed \d+ times .* table "t": could not open a session/, 'health() names the error');
		is_finding($g, 'a', qr/table "t" has replicas on 2 nodes, and 3 are wanted/, 'the other nodes miss the replica');
		$g->ddl_alone($holders[1], "ALTER ROLE $Replp2p::PEER CONNECTION LIMIT -1");
		c_gets_replica($g);
		$g->ddl_alone($holders[0], "ALTER ROLE $Replp2p::PEER CONNECTION LIMIT -1");
		is_finding($g, $_, qr/^$/, "then $_ has no finding") foreach qw(a c);
	},

	'A copy begins again if the server of its donor freezes' => sub {
		my ($g) = @_;
		my ($donor) = copy_stops_on_donor($g);
		my @processes = ($g->node($donor)->{_pid}, split /\n/, $g->sql($donor, 'SELECT pid FROM pg_stat_activity'));

		kill 'STOP', @processes;
		c_gets_replica($g);
		kill 'CONT', @processes;
		like($g->node('c')->log_text, qr/could not copy from node "$donor".*\n.*the node does not answer/, 'without a timeout');
		are_active($g);
	},

	'A node that has joined later, and has written to the table, replaces a holder that died in its turn' => sub {
		my ($g) = @_;

		place_on_a_and_b($g);
		$g->add_cluster('d', %options);
		$g->join('d', 'a');
		my $migration = $g->node('b')->background_psql('postgres');
		$migration->query_safe('BEGIN; CREATE TABLE never ()');
		$g->node('b')->stop('immediate');
		$migration->{run}->kill_kill;
		$g->sql('d', 'UPDATE t SET v = 1');
		$g->sql('a', q{SELECT replp2p.evict_node('b')});
		is_finding($g, 'a', qr/table "t" has replicas on 1 nodes, and 2 are wanted/, 'health() says that a replica is missing');
		place_on($g, 'a,d');
		settled($g, 't', 2, qw(a c d));
		is($g->sql('d', 'TABLE t'), '1|1', 'the new replica has the row');
	});

done_testing();
