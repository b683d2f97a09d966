# A server that shuts down hands over its last commits, refuses writes that it could not hand over, and says what is unsent.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my %SIGNALS = (smart => 'TERM', fast => 'INT');
my $WAITS = qr/waiting until another replp2p node stores the last transactions/;
my $UNSENT = qr/WARNING: +replp2p node "a" stops with commits that may be unsent/;

# Wait until the log of a has this text.
sub logged
{
	my ($g, $text) = @_;
	return $g->wait_until(sub { $g->node('a')->log_text =~ $text });
}

sub shutdown_begin
{
	my ($g, $mode) = @_;

	$g->node('a')->disconnect;
	$g->node('a')->log_forget;
	kill $SIGNALS{$mode}, $g->node('a')->{_pid};
	logged($g, qr/received $mode shutdown request/) or die 'the shutdown does not begin';
}

sub shutdown_await
{
	my ($g) = @_;

	$g->wait_until(sub { $g->is_gone($g->node('a')->{_pid}) }) or die 'the server does not stop';
	$g->node('a')->_update_pid(0);
}

sub has_rows
{
	my ($g, $n, $what) = @_;
	ok($g->eventually('b', "SELECT count(*) = $n FROM t"), $what);
}

# Start both servers, so that the next case can have them.
sub come_back
{
	my ($g) = @_;

	$_->start foreach grep { !$_->{_pid} } $g->nodes;
	$g->sync;
	$g->same('t');
	$g->eventually($_, 'SELECT bool_and(connected) FROM replp2p.stat_links') foreach $g->names;
}

cases([qw(a b)], { schema => 'CREATE TABLE t (id int PRIMARY KEY)' },
	'In a smart shutdown, peers stay until the last client has gone and its commits are fetched' => sub {
		my ($g) = @_;
		my $client = $g->node('a')->background_psql('postgres');
		my $capture = $g->pid('a', 'capture');

		shutdown_begin($g, 'smart');
		$client->query_safe('INSERT INTO t VALUES (1)');
		has_rows($g, 1, 'a client goes on writing');
		kill 'STOP', $capture;
		$client->query_safe('INSERT INTO t VALUES (2)');
		$client->quit;
		ok(logged($g, $WAITS), 'the server waits for capture');
		kill 'CONT', $capture;
		shutdown_await($g);
		has_rows($g, 2, 'the last commit has arrived');
		unlike($g->node('a')->log_text, $UNSENT, 'nothing is unsent');
		come_back($g);
	},

	'In a smart shutdown, a node refuses writes when its last peer has gone' => sub {
		my ($g) = @_;
		my ($client, $writer) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1 .. 2;

		$writer->query_safe('BEGIN; INSERT INTO t VALUES (1)');
		shutdown_begin($g, 'smart');
		$g->node('b')->stop;
		ok($g->wait_until(sub { $client->query_safe('SHOW transaction_read_only') eq 'on' }), 'it tells its clients');
		is(scalar $client->query("INSERT INTO t VALUES (2);\n\\echo :SQLSTATE\n"), '25006', 'a new write fails');
		is(scalar $writer->query("COMMIT;\n\\echo :SQLSTATE\n"), '25006', 'and so does an open one');
		like($writer->{stderr}, qr/its server is shutting down/, 'with the reason');
		like($g->node('a')->log_text, qr/no other member is connected.*\n.*\n.*HINT: .*fast shutdown/, 'the log says so, too');
		$_->quit foreach $client, $writer;
		shutdown_await($g);
		come_back($g);
	},

	'A fast shutdown hands over the last commits' => sub {
		my ($g) = @_;
		my $capture = $g->suspend('a', 'capture');

		$g->sql('a', 'SET synchronous_commit = off; INSERT INTO t VALUES (1)');
		shutdown_begin($g, 'fast');
		ok(logged($g, $WAITS), 'the server waits for capture');
		kill 'CONT', $capture;
		shutdown_await($g);
		has_rows($g, 1, 'the commit has arrived');
		come_back($g);
	},

	'A fast shutdown gives up on a peer that hangs, and logs what is unsent' => sub {
		my ($g) = @_;
		my $gossip = $g->suspend('b', 'gossip');

		$g->sql('a', 'INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)');
		shutdown_begin($g, 'fast');
		shutdown_await($g);
		kill 'CONT', $gossip;
		like($g->node('a')->log_text, qr/$UNSENT\n.*has confirmed: \d+\.\n/, 'the warning');
		come_back($g);
	});

done_testing();
