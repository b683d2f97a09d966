# A group with an elected leader.
package Replp2p::Leader;
use strict;
use warnings;
use Exporter 'import';

our @EXPORT = qw(leader_set leader_await all_follow all_hosts isolate refusal capture_stop server_quit commit_strand void_commit leader_report $LEADER_CONF);
our $LEADER_CONF = "synchronous_standby_names = 'replp2p'\nreplp2p.dead_after = 2\n";

sub leader_report
{
	my ($g) = @_;
	return join "\n", map { ("$_:", ($g->node($_)->psql('postgres', <<'SQL'))[ 1, 2 ]) } $g->names;
SELECT node_name, state, leader, voter, term FROM replp2p.stat_members;
SELECT check_name, detail FROM replp2p.health() WHERE status <> 'OK';
SQL
}

sub leader_set
{
	my ($g, $name, $caller) = @_;
	$g->sql($caller // $name, "SELECT replp2p.set_leader('$name')");
}

# Wait until one of these nodes leads, and return its name.
sub leader_await
{
	my ($g, @names) = @_;
	my $leader;

	$g->wait_until(sub { ($leader) = grep { ($g->node($_)->psql('postgres', 'SELECT replp2p.is_leader()'))[1] eq 't' } @names })
	  or die leader_report($g);
	return $leader;
}

# Wait until all nodes are active, vote, and know a leader.
sub all_follow
{
	my ($g) = @_;
	my $n = $g->names;

	$g->eventually($_, <<"SQL") or die leader_report($g) foreach $g->names;
SELECT count(*) = $n AND bool_or(leader) AND bool_or(self AND (role = 'relay' OR replp2p.is_ready()))
FROM replp2p.stat_members WHERE voter AND state = 'active'
SQL
}

# Return a connection string that leads to a node which accepts writes, or is of another kind.
sub all_hosts
{
	my ($g, $kind) = @_;
	return sprintf('host=%s port=%s dbname=postgres target_session_attrs=%s connect_timeout=2',
		join(',', map { '127.0.0.1' } $g->names), join(',', map { $_->port } $g->nodes), $kind // 'read-write');
}

# Let the other nodes cut their links with one, or without a name, with none.
sub isolate
{
	my ($g, $name) = @_;

	foreach my $other (grep { $_ ne ($name // '') } $g->names)
	{
		$g->set($other, 'replp2p.unreachable_peers', $name);
	}
}

# Stop the capture worker of a node, so that its next commits reach nobody. Return its pid.
sub capture_stop
{
	my ($g, $name) = @_;
	my $marker = $g->node($name)->data_dir . '/replp2p/stopped_at_capture_before_round';

	unlink $marker;
	$g->set($name, 'replp2p.crash_point', 'stop:capture_before_round');
	$g->wait_until(sub { -e $marker }) or die 'capture has not stopped';
	$g->set($name, 'replp2p.crash_point', undef);
	return $g->pid($name, 'capture');
}

# Let a node lead, and call commit_strand() when all nodes are equal.
sub void_commit
{
	my ($g, $name, $sql) = @_;

	leader_set($g, $name);
	all_follow($g);
	$g->sync;
	return commit_strand($g, $name, $sql);
}

# Stop a server at once, without letting these stopped processes do anything more.
sub server_quit
{
	my ($g, $name, @stopped) = @_;

	kill 'QUIT', $g->node($name)->{_pid}, @stopped;
	kill 'CONT', @stopped;
	$g->wait_until(sub { !-e $g->node($name)->data_dir . '/postmaster.pid' }) or die 'the server runs';
	$g->node($name)->{_pid} = undef;
	return;
}

# Stop the leader's server while a commit waits that no other node has. Return the next leader. In place of
# SQL, a function can let a client commit, and return that client.
sub commit_strand
{
	my ($g, $name, $sql) = @_;
	my $capture = capture_stop($g, $name);
	my $client = ref $sql ? $sql->() : $g->psql($name, "BEGIN; $sql; COMMIT;\n");
	$g->eventually($name, q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
	server_quit($g, $name, $capture);
	$client->{handle}->finish;
	return leader_await($g, grep { $_ ne $name } $g->names);
}

# Return the messages for a statement, with their SQLSTATE.
sub refusal
{
	my ($g, $name, $sql) = @_;
	return $g->sql_as('postgres', $name, $sql);
}

1;
