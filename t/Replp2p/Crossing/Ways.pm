# The ways in which the changes of t/crossing/features.pl reach another node.
package Replp2p::Crossing::Ways;
use strict;
use warnings;
use List::Util qw(pairkeys sum0 uniq);
use PostgreSQL::Test::Utils qw(slurp_file system_or_bail);
use Replp2p::Backlog;
use Replp2p::Crossing;
use Replp2p::Ends;
use Replp2p::Feeds;
use Replp2p::Leader;
use Replp2p::Program;

# The function `take` gets a Replp2p::Crossing and cells. It writes them, and returns a sentence that proves the way.
# It dies if they have taken another one.
#
#   writers     the numbers of writers with which it runs
#   detour      returns why a cell rightly takes another way, or nothing. It gets the table, the change and the writers.
#   refuses     a change that replp2p refuses here, and the message
#   fires       apply writes the rows, so replica triggers fire on b
#   discards    the node has changes of the second writer, too, which it must lose
#   compares    the nodes that must have the rows in the end, if not all
#   feeds       the node of another group must have the rows, too, unless they take a detour
#   undo        runs after the comparison, and restores the group
#   leader      a leads meanwhile
#   no_rules    it runs before any table has a conflict handler or a merge
my %LED = (writers => [1], leader => 1, refuses => [ prepared => qr/cannot prepare/ ]);
my @WAYS = (
	early => { take => \&early, undo => \&ballast_drop, detour => \&early_detour, writers => [ 1, 2 ], fires => 1, no_rules => 1 },
	large => { take => \&large, undo => \&ballast_drop, writers => [ 1, 2 ], fires => 1 },
	large_parallel => { take => \&large_parallel, undo => \&ballast_drop, detour => \&large_parallel_detour, writers => [ 1, 2 ], fires => 1 },
	live => { take => \&live, writers => [ 1, 2 ], fires => 1 },
	parallel => { take => \&parallel, detour => \&parallel_detour, writers => [ 1, 2 ], fires => 1 },
	two_origins => { take => \&two_origins, detour => \&not_placed_there, writers => [2] },
	late_rows => { take => \&late_rows, undo => \&late_rows_undo, writers => [ 1, 2 ], fires => 1 },
	relay => { take => \&relay, undo => \&relay_undo, writers => [ 1, 2 ], fires => 1, compares => [qw(a b c)] },
	follower => { take => \&follower, %LED, fires => 1 },
	follower_parallel => { take => \&parallel, detour => \&parallel_detour, %LED, fires => 1 },
	rewind => { take => \&rewind, %LED, discards => 1 },
	join => { take => \&join_copy, detour => \&not_placed_there, undo => \&new_node_remove, writers => [ 1, 2 ] },
	backup => { take => \&backup, detour => \&not_placed_there, undo => \&new_node_remove, writers => [1] },
	rejoin => { take => \&rejoin, writers => [ 1, 2 ] },
	repair => { take => \&repair, writers => [1], discards => 1, compares => [qw(a b)] },
	subscriber => { take => \&subscriber, detour => \&subscriber_detour, writers => [ 1, 2 ] },
	feed => { take => \&feed, detour => \&feed_detour, undo => \&feed_undo, writers => [ 1, 2 ], feeds => 1 },
);
my %WAYS = @WAYS;

sub names { return pairkeys @WAYS }
sub way { return $WAYS{ $_[0] } }

sub tables_of { return uniq map { $_->[0] } @_ }
sub counter { return $_[0]->sql('b', "SELECT $_[1] FROM replp2p.stat_apply") }

# Return the cells that take a way, and those that take a detour.
sub cells_divide
{
	my ($x, $detour, @cells) = @_;
	my @divided = ([], []);

	push @{ $divided[ $detour->(@$_, $x->writers) ? 1 : 0 ] }, $_ foreach @cells;
	return @divided;
}

# Return a function that returns what a node has logged since this call.
sub log_from_now
{
	my ($node) = @_;
	my $offset = -s $node->logfile // 0;

	return sub { slurp_file($node->logfile, $offset) };
}

#
# Apply.
#

sub live
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my ($transactions, $conflicts) = map { counter($g, $_) } 'transactions_applied', 'conflicts';

	if ($x->writers == 1)
	{
		$x->write(\@cells);
		$x->settle;
		$transactions = counter($g, 'transactions_applied') - $transactions;
		die "b has applied only $transactions transactions\n" if $transactions < @cells;
		return "b has applied $transactions transactions";
	}
	# Both write at once while they apply, in the same order of tables. So a statement can fail.
	$g->sql_all('SELECT replp2p.resume_apply()');
	my @clients = map { $x->start(@$_, '-v', 'ON_ERROR_STOP=0') }
	  [ a => $x->script(1, \@cells) ], [ b => $x->script(2, [ $x->rival_cells_take(tables_of(@cells)) ]) ];

	$x->finish(@clients);
	my @codes = map { $_->{output} =~ /ERROR:  (\w{5}: .*)/g } @clients;
	die "a client has got the error $_\n" foreach grep { !/^(?:40001|40P01|23505|23P01|23503|21000|25P02|42704)/ } @codes;
	$x->settle;
	die "b has applied nothing\n" if counter($g, 'transactions_applied') == $transactions;
	return sprintf('b has met %d conflicts', counter($g, 'conflicts') - $conflicts);
}

sub needs_old_rows { return $_[0]->has('no_key') && $_[1] !~ /^(?:insert|copy|upsert)/ }

# The list is that of "Keep up with the other nodes" in the manual.
sub parallel_detour
{
	my ($table, $change) = @_;

	return 'serial apply for a TRUNCATE' if $change eq 'truncate';
	return 'serial apply for a replica trigger or an exclusion constraint' if $table->has(qw(trigger exclusion temporal));
	return 'serial apply for updates and deletes without a key' if needs_old_rows($table, $change);
	return 'serial apply for a change of the key' if $change eq 'update_key';
	return;
}

# Node b gives each group of a backlog to a parallel worker, also where that gains nothing.
sub parallel
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my ($direct, $others) = cells_divide($x, \&parallel_detour, @cells);
	my ($commits, $parallel, $given_up) = (0, 0, 0);

	# Apply remembers each key that has had siblings, and lets no parallel worker commit a change of it.
	$g->sql('b', 'SELECT pg_terminate_backend(pid, 60000) FROM replp2p.stat_apply');
	$g->set('b', 'replp2p.eager_workers', 'on');
	$g->set('b', 'log_min_messages', 'debug1');
	$g->sql('b', q{SELECT replp2p.pause_apply('a')});
	workers_start($g, 'b', 'a');
	# A backlog for each change proves the way for each. But a second writer must not have seen any of them.
	foreach my $change ($x->writers == 1 ? uniq map { $_->[1] } @$direct : '')
	{
		my @before = map { counter($g, $_) } 'commits_applied', 'parallel_commits';
		my $log = log_from_now($g->node('b'));

		backlog_apply($x, $change ? grep { $_->[1] eq $change } @$direct : @cells);
		my ($all, $by_workers) = map { counter($g, $_) - shift @before } 'commits_applied', 'parallel_commits';
		my $failed = () = $log->() =~ /parallel apply DEBUG:  will retry a commit group/g;

		die "no parallel worker has got a commit group $change\n" if @$direct && $by_workers + $failed == 0;
		$commits += $all;
		$parallel += $by_workers;
		$given_up += $failed;
	}
	backlog_apply($x, @$others) if $x->writers == 1;
	$g->set('b', $_, undef) foreach 'replp2p.eager_workers', 'log_min_messages';
	# on a busy machine, a worker gives up now and then
	die "parallel workers have made only $parallel of $commits commits\n" if $x->writers == 1 && $parallel < $commits / 2;
	return "$parallel of $commits commits were parallel, and workers have given up $given_up groups";
}

sub backlog_apply
{
	my ($x, @cells) = @_;
	my $g = $x->group;

	$x->write(\@cells);
	stored($g, 'b', 'a');
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	$x->applied_await('b', 'a');
	$g->sql('b', q{SELECT replp2p.pause_apply('a')});
}

# Node c has the changes of both writers in one commit, for two tables at a time. Half of them go through a backlog.
sub two_origins
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @tables = tables_of(@cells);
	my $vector = 'SELECT vector FROM replp2p.applied_vector';
	my ($rounds, $shared, $half) = (0, 0, int(@tables / 4));

	$x->receiver_set('c');
	while (my %chosen = map { $_->name => 1 } splice @tables, 0, 2)
	{
		my $before = $g->sql('c', $vector);

		$g->set('c', 'replp2p.eager_workers', 'on') if $rounds++ == $half;
		pause($g, 'c');
		$x->write([ grep { $chosen{ $_->[0]->name } } @cells ]);
		stored($g, 'c', $_) foreach 'a', 'b';
		resume($g, 'c');
		$x->applied_await('c', $_) foreach 'a', 'b';
		$shared += $g->sql('c', $vector) ne $before;
	}
	$g->set('c', 'replp2p.eager_workers', undef);
	# a TRUNCATE, and a conflict in a second unique key, have a commit of their own
	die "no commit has had both origins\n" if $shared == 0 && $rounds > 5 && !Replp2p::Crossing::Changes::empties($cells[0][1]);
	return "c has applied both origins in one commit in $shared of $rounds rounds";
}

# 9 MB that cannot be compressed. A part has 4 MB, and a reply no further part after 2 MB.
my $BALLAST = q{INSERT INTO ballast SELECT (SELECT string_agg(sha512((i * 16 + j)::text::bytea), '') FROM generate_series(1, 16) j)
	FROM generate_series(1, 9000) i};
my $TABLES_IN_A_REPLY = 40;
my $GIVES_WAY = 'when they are complete: ';    # in a debug message of apply

sub ballast_drop { $_[0]->group->ddl('TRUNCATE ballast') }

# One transaction in many parts. It is applied when it is complete, if any table has a handler or a merge.
sub large
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my $batches = q{SELECT captured_batches FROM replp2p.stat_capture};
	my $before = $g->sql('a', $batches);

	$x->write(\@cells, together => $BALLAST);
	$g->captured('a');
	my $parts = $g->sql('a', $batches) - $before;
	die "the transaction has only one part\n" if $parts < 2;
	return "the transaction has $parts parts";
}

sub large_parallel_detour
{
	return $_[0]->has_rule ? 'the apply worker has a large transaction with a handler or a merge' : parallel_detour(@_);
}

# A parallel worker of b gets a large transaction for each change. It gives up at many conflicts of a second writer.
sub large_parallel
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my ($direct, $others) = cells_divide($x, \&large_parallel_detour, @cells);
	my @changes = uniq map { $_->[1] } @$direct;
	my $before = counter($g, 'parallel_commits');
	my $displaced = $g->sql('b', 'SELECT count(*) FROM replp2p.displaced_rows');

	$g->set('a', 'replp2p.batch_max_size', '64kB');
	foreach my $change (@changes)
	{
		$x->write([ grep { $_->[1] eq $change } @$direct ], together => $BALLAST =~ s/9000/400/r);
	}
	$g->captured('a');
	$g->set('a', 'replp2p.batch_max_size', undef);
	$x->write($others);
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	$x->applied_await('b', 'a');
	my $parallel = counter($g, 'parallel_commits') - $before;
	die "workers have committed only $parallel of @{[ scalar @changes ]} large transactions\n"
	  if $x->writers == 1 && !$displaced && $parallel < @changes / 2;
	return "workers have made $parallel commits for @{[ scalar @changes ]} large transactions";
}

sub early_detour
{
	my ($table, $change, $writers) = @_;

	return 'no transaction is applied early beside a handler or a merge: see the way "large"' if $table->has_rule;
	return 'a TRUNCATE is applied when its transaction is complete' if $change eq 'truncate';
	return 'updates and deletes without a key are applied when their transaction is complete' if needs_old_rows($table, $change);
	return 'a conflict in a second unique key is applied when its transaction is complete'
	  if $writers == 2 && $table->has_second_key;
	return;
}

sub early
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my ($direct, $others) = cells_divide($x, \&early_detour, @cells);
	my @tables = tables_of(@$direct);
	my $transactions = 0;

	$g->set($_, 'replp2p.connect_timeout', '10min') foreach $g->names;    # no node gives up a stopped process
	$g->set('c', 'replp2p.unreachable_peers', 'a');
	$g->set('b', 'log_min_messages', 'debug1');
	$g->set('b', 'replp2p.apply_workers', 0);    # the way "large_parallel" has them
	$g->sql('b', q{SELECT replp2p.pause_apply('a')});
	while (my %chosen = map { $_->name => 1 } splice @tables, 0, $TABLES_IN_A_REPLY)
	{
		early_transaction($x, grep { $chosen{ $_->[0]->name } } @$direct);
		$transactions++;
	}
	$g->set('b', $_, undef) foreach 'log_min_messages', 'replp2p.apply_workers';
	$g->set('c', 'replp2p.unreachable_peers', undef);
	$g->set($_, 'replp2p.connect_timeout', undef) foreach $g->names;
	$x->write($others, together => $BALLAST);
	return "b has written all rows of $transactions transactions before their ends have arrived";
}

# The first reply has all cells, and a stops before the second one. Apply on b stops when it waits for that.
# A conflict can end the early attempt.
sub early_transaction
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my %points = (a => 'serve_further_parts', b => 'apply_early_wait');
	my $log = log_from_now($g->node('b'));

	$g->set($_, 'replp2p.crash_point', "stop:$points{$_}") foreach keys %points;
	$x->write(\@cells, together => $BALLAST);
	my $server = $g->stopped_at('a', $points{a});

	$g->sql('b', 'SELECT replp2p.resume_apply()');
	$x->await('b to apply early', sub { -s $g->node('b')->data_dir . "/replp2p/stopped_at_$points{b}" || $log->() =~ /$GIVES_WAY/ });
	my ($reason) = $log->() =~ /$GIVES_WAY(.*)/;
	die "the early attempt has given way: $reason\n" if $reason && !($x->writers == 2 && $reason =~ /conflict/);
	my $apply = !$reason && $g->stopped_at('b', $points{b});
	my $xid = $apply && $g->sql('b', "SELECT backend_xid FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE pid = $apply AND relation = 'ballast'::regclass");

	$g->set($_, 'replp2p.crash_point', undef) foreach keys %points;
	unlink $g->node($_)->data_dir . "/replp2p/stopped_at_$points{$_}" foreach keys %points;
	kill 'CONT', $server;
	stored($g, 'b', 'a');
	kill 'CONT', $apply if $apply;
	die "apply has not reached the ballast early\n" unless $xid || $reason;
	$x->applied_await('b', 'a');
	$g->sql('b', q{SELECT replp2p.pause_apply('a')});
	die "the early attempt was rolled back\n" if $xid && !$g->sql('b', "SELECT count(*) FROM ballast WHERE xmin = '$xid'");
}

# Return the commands that alter a table, or undo that. A table with a handler would be closed for a rewrite.
sub alteration
{
	my ($table, $is_undone) = @_;
	my $alter = 'ALTER TABLE ' . $table->name;
	my $rewrite = $table->has_rule ? '' : "$alter ALTER w TYPE bigint USING w + 10;";

	return $is_undone ? "BEGIN; $alter DROP added; $alter RENAME renamed TO v; COMMIT;\n"
	  : "BEGIN; $alter ADD added int DEFAULT 7; $alter RENAME v TO renamed; $rewrite COMMIT;\n";
}

# Node b alters each table before it has the rows, and before a has the command.
sub late_rows
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @tables = tables_of(@cells);
	my $script = join '', map { alteration($_) } @tables;
	my $altered = q{SELECT count(*) FROM pg_attribute WHERE attname = 'renamed'};

	pause($g, 'a', 'b');
	my $applied = counter($g, 'transactions_applied');
	$x->write(\@cells);
	$x->finish($x->start('b', "SET replp2p.ddl_lock = force;\n$script"), $x->start('plain', $script));
	die "the rows are not late\n" if $g->sql('a', $altered) || counter($g, 'transactions_applied') != $applied;
	return 'b has altered ' . @tables . ' tables before it has applied a row';
}

sub late_rows_undo
{
	my ($x, @cells) = @_;

	$x->finish(map { $x->start($_, join '', map { alteration($_, 'undone') } tables_of(@cells)) } 'a', 'plain');
	$x->settle;
}

# Node b has a link only to a node with the role relay.
sub relay
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my $name = new_node_name('relay');
	my $received = "SELECT bytes_received FROM replp2p.stat_links WHERE node_name = '$name'";

	$g->sql_all('SELECT replp2p.resume_apply()');    # the join needs them
	$g->add_cluster($name);
	$g->join($name, 'a', role => 'relay');
	$x->settle;
	$g->set('b', 'replp2p.unreachable_peers', 'a,c');
	pause($g, 'a', 'b') if $x->writers == 2;
	my $before = $g->sql('b', $received);
	$x->write(\@cells);
	stored($g, 'b', 'a');
	my $bytes = $g->sql('b', $received) - $before;
	die "b has got nothing from the relay\n" if $bytes < @cells;
	return "b has received $bytes bytes from the relay";
}

sub relay_undo
{
	my ($x) = @_;

	$x->group->set('b', 'replp2p.unreachable_peers', undef);
	new_node_remove($x);
}

#
# A leader.
#

# Let a lead, or no node.
sub leader_switch
{
	my ($x, $is_on) = @_;
	my $g = $x->group;

	if ($is_on)
	{
		$g->set($_, 'synchronous_standby_names', 'replp2p') foreach $g->names;
		$g->eventually($_, q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication}) or die "$_ has no sync worker\n"
		  foreach $g->names;
		leader_set($g, 'a');
		return all_follow($g);
	}
	$g->sql('a', 'SELECT replp2p.set_leader(NULL)');
	$g->set($_, 'synchronous_standby_names', undef) foreach $g->names;
	$g->eventually($_, 'SHOW transaction_read_only', 'off') or die "$_ remains a follower\n" foreach $g->names;
}

sub follower
{
	my ($x, @cells) = @_;
	my $proof = live($x, @cells);

	die "b does not follow a\n" if $x->group->sql('b', 'SELECT node_name FROM replp2p.stat_members WHERE leader') ne 'a';
	return "$proof of its leader";
}

# The second writer's changes are a void commit of a. It returns after b has led, and has written the cells.
sub rewind
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my $void = $x->script(2, [ $x->rival_cells_take(tables_of(@cells)) ], open => 1);
	my $blocker = $g->node('a')->background_psql('postgres');

	# A leader steps down if its capture worker stands still for long. So that is stopped only for the commit.
	$blocker->query_safe('SELECT pg_advisory_lock(1)');
	my $client = $x->start('a', "BEGIN;\n${void}SELECT pg_advisory_xact_lock(1); COMMIT;\n");

	$x->await('the void transaction', sub { $g->sql('a', q{SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'advisory'}) });
	leader_set($g, 'b', commit_strand($g, 'a', sub { $blocker->quit; $client }));
	leader_await($g, 'b');
	$x->run([ 'b', 'plain' ], 1, \@cells);
	my $log = log_from_now($g->node('a'));

	$g->node('a')->start;
	all_follow($g);
	$x->receiver_set('a');
	leader_set($g, 'a', 'b');
	all_follow($g);
	die "a has copied the whole database: $1\n" if $log->() =~ /afresh\n(.*)/;
	return 'a ' . rows_copied($log->()) . ' to take back its commit';
}

#
# Copies.
#

my $new_nodes = 0;
sub new_node_name { return $_[0] . ++$new_nodes }

sub not_placed_there { return $_[0]->has('placed') ? 'a new node reads a placed table from a holder' : () }

sub rows_copied
{
	my ($log) = @_;
	my $rows = $log =~ /copied (\d+) rows of/ ? $1 : sum0($log =~ /(\d+) rows of table .* were different/g);

	die "the node has copied no rows\n" unless $rows;
	return "has copied $rows rows";
}

sub new_node_remove
{
	my ($x) = @_;
	my $g = $x->group;
	my $name = pop @{ $g->{names} };

	$g->sql($name, 'SELECT replp2p.leave_group()');
	$g->eventually($_, "SELECT count(*) = 0 FROM replp2p.stat_members WHERE node_name = '$name' AND state <> 'left'")
	  or die "$name does not leave\n" foreach $g->names;
	$g->node($name)->teardown_node;
	system_or_bail('rm', '-rf', delete($g->{nodes}{$name})->data_dir);
}

# The new node copies the rows of a. It applies the changes of a second writer to them, which a has not seen.
sub join_copy
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my $name = new_node_name('joiner');
	my $node = $g->add_cluster($name, conf => $Replp2p::Crossing::CONF);

	$x->write(\@cells);
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	$g->join($name, 'a');
	$x->receiver_set($name);
	return 'the new node ' . rows_copied($node->log_text);
}

# A base backup of b gets the changes since then, by "replp2p add".
sub backup
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my $name = new_node_name('restored');
	my $node = $g->{nodes}{$name} = Replp2p::Cluster->new($name);

	may_end($SLOT_IS_MISSING);
	system_or_bail(qw(pg_basebackup --no-sync --checkpoint=fast -d), $g->node('b')->connstr, '-D', $node->data_dir);
	$x->write(\@cells);
	$x->settle;
	$node->append_conf('postgresql.conf', 'port = ' . $node->port);
	$node->start;
	my $run = program('add', '-d', $node->connstr('postgres'), '--name', $name, '--via', $g->node('a')->connstr('postgres'), '--yes');

	die "replp2p add has failed: $run->{out}$run->{err}" if $run->{status};
	push @{ $g->{names} }, $name;
	$x->receiver_set($name);
	die "the node has compared all tables\n" if $node->log_text =~ /comparing all tables/;
	return 'the node ' . rows_copied($node->log_text);
}

# Node b loses its slot, with the writes of a second writer, and joins again without having applied the cells.
sub rejoin
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @unsent = $x->rival_cells_take(tables_of(@cells));

	pause($g, 'b');
	$x->write(\@cells);
	$g->sql('a', 'SELECT replp2p.resume_apply()');
	$g->lose_slot('b', sub { $x->run(['b'], 2, \@unsent) });
	my $log = log_from_now($g->node('b'));

	$g->eventually('b', q{SELECT bool_or(status = 'CRITICAL') FROM replp2p.health() WHERE check_name IN ('slot', 'capture')})
	  or die "b does not miss its slot\n";
	$g->sql('b', 'SELECT replp2p.rejoin()');
	$g->ready('b');
	return 'b ' . rows_copied($log->());
}

# Neither a nor b sends its changes. Then b takes the rows of a.
sub repair
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @stores = map { $_->stores } tables_of(@cells);
	my $for_all = sub { join '', map { sprintf("SELECT $_[0];\n", $_) } @stores };
	my @placed = grep { $_->has('placed') } tables_of(@cells);
	my $list = join ',', map { $_->stores } @placed;

	# a placed table cannot be excluded, so it is placed again before the repair
	$g->sql('a', join '', map { "SELECT replp2p.set_placement('$_');\n" } map { $_->stores } @placed);
	$x->await('the end of the placements', sub { !$g->sql('a', "SELECT count(*) FROM replp2p.placements WHERE relation = ANY ('{$list}'::regclass[])") });
	$x->settle;
	$g->sql($_, $for_all->(q{replp2p.exclude_table('%s')})) foreach 'a', 'b';
	$x->write(\@cells);
	$x->run(['b'], 2, [ $x->rival_cells_take(tables_of(@cells)) ]);
	$g->ddl_alone($_, $for_all->(q{replp2p.include_table('%s')})) foreach 'a', 'b';
	$g->sql('a', join '', map { $_->commands('on_node') } @placed);
	$x->settle;
	my $client = $x->start('b', $for_all->(q{count(*) FROM replp2p.repair('%s', 'a', dry_run => false)}));

	$x->finish($client);
	my $repaired = grep { /^[1-9]\d*$/ } split /\n/, $client->{output};
	die "repair() has found no difference\n" unless $repaired;
	return "repair() has mended $repaired tables";
}

#
# A subscription of a plain server.
#

sub subscriber_detour { return $_[0]->has('no_key') ? 'a table without a key cannot publish updates' : () }

# The subscriber gets what b applies. It must not stop, and must end equal to b.
sub subscriber
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @subscribed = grep { !subscriber_detour(@$_) } @cells;
	my @stores = map { $_->stores } tables_of(@subscribed) or return 'no table has a key';
	my $node = $x->subscriber;
	my $log = log_from_now($node);
	my $await = sub {
		my ($name, $query) = @_;

		$x->await('the subscriber', sub {
			die "the subscriber has stopped: $1\n" if $log->() =~ /ERROR:  (.*)/;
			return $g->sql($name, $query) eq 't';
		});
	};

	$g->ddl_alone('b', 'CREATE PUBLICATION p FOR TABLE marker, ' . join(', ', map { "ONLY $_" } @stores));
	$g->sql('subscriber', 'TRUNCATE marker, ' . join(', ', @stores) . qq{ CASCADE;
		CREATE SUBSCRIPTION s CONNECTION '@{[ $g->node('b')->connstr ]} dbname=$Replp2p::DB' PUBLICATION p});
	$await->('subscriber', q{SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel});
	$x->write(\@cells);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$x->settle;
	my $marker = $g->sql('b', 'INSERT INTO marker SELECT count(*) FROM marker RETURNING n');

	$await->('subscriber', "SELECT EXISTS (SELECT FROM marker WHERE n = $marker)");
	die "$_->[2]\n" foreach $x->subscriber_differences(@subscribed);
	$g->sql('subscriber', 'DROP SUBSCRIPTION s');
	$g->ddl_alone('b', 'DROP PUBLICATION p');
	return 'the subscriber of b has ' . @stores . ' equal tables';
}

#
# Another group.
#

sub feed_detour { return $_[0]->has(qw(no_key placed)) ? 'a table that is placed, or has no key, has no feed' : () }

# The first comparison finds no rows in the other group, or those of an earlier pass. Later rounds bring the cells.
sub feed
{
	my ($x, @cells) = @_;
	my $g = $x->group;
	my @tables = grep { !feed_detour($_) } tables_of(@cells);
	my $feeds = sub { join '', map { "SELECT replp2p.$_[0]_table('$_[1]', $_$_[2]);\n" } "'marker'", map { $_->feeds } @tables };
	my $comparisons = 'SELECT table_name, started FROM replp2p_feeds.tables';

	$g->sql_all('SELECT replp2p.resume_apply()');    # the partner's role and the definitions are schema changes
	my $partner = $x->partner;
	$x->finish($x->start('a', "BEGIN; SELECT replp2p.add_partner('partner', role => 'partner');\n" . $feeds->('send', 'partner', '') . 'COMMIT'));
	$x->settle;
	$x->finish($x->start('partner', "BEGIN; SELECT replp2p.add_partner('group', dsn => '@{[ partner_dsn($g, 'partner') ]}');\n"
		  . $feeds->('receive', 'group', ', replace => true') . 'COMMIT'));
	$x->partner_await;
	die "after the first comparison, $_->[2]\n" foreach $x->partner_differences(@cells);

	my %before = map { $_ => 1 } split /\n/, first_sql($partner, $comparisons);
	pause($g, 'a', 'b') if $x->writers == 2;
	$x->write(\@cells);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$x->settle;
	$x->partner_await;
	my @compared = grep { !$before{$_} } split /\n/, first_sql($partner, $comparisons);

	die "the partner has compared again: @compared\n" if @compared && !Replp2p::Crossing::Changes::empties($cells[0][1]);
	feed_alter($x, @cells);
	return sprintf('the partner has compared %d tables, and %d of them again', scalar keys %before, scalar @compared);
}

# Both groups run the same migration, one after the other, and then undo it in the opposite order.
sub feed_alter
{
	my ($x, @cells) = @_;
	my @tables = grep { !feed_detour($_) } tables_of(@cells);
	my @groups = rand() < 0.5 ? qw(a partner) : qw(partner a);

	foreach my $is_undone (0, 1)
	{
		$x->finish($x->start($_, join '', map { alteration($_, $is_undone) } @tables)) foreach @groups, 'plain';
		$x->settle;
		$x->partner_await;
		die "after a migration of @groups, $_->[2]\n" foreach $is_undone ? () : $x->partner_differences(@cells);
		@groups = reverse @groups;
	}
	return;
}

sub feed_undo
{
	my ($x) = @_;

	first_sql($x->partner, q{SELECT replp2p.drop_partner('group')});
	$x->group->ddl(q{SELECT replp2p.drop_partner('partner')});
}

1;
