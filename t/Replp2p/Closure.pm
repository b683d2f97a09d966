# Replp2p::Closure: what the tests of closed and reloaded tables share.
package Replp2p::Closure;

use strict;
use warnings;

use Exporter 'import';
use Test::More;

our @EXPORT = qw($LONG_TIMEOUT begun closing waiting output ends_well);

our $LONG_TIMEOUT = "SET replp2p.ddl_lock_timeout = '" . ($ENV{PG_TEST_TIMEOUT_DEFAULT} // 180) . "s';";

# Return a session that has run SQL in a transaction, and keeps that open.
sub begun
{
	my ($g, $name, $sql) = @_;
	my $session = $g->node($name)->background_psql('postgres', on_error_stop => 0);

	$session->query_safe("\\set VERBOSITY verbose\nSET client_min_messages = error; $LONG_TIMEOUT BEGIN; $sql");
	return $session;
}

# Start a client with a command, and return it when its node has closed a table.
sub closing
{
	my ($g, $name, $sql, $table) = @_;
	my $client = $g->psql($name, "$LONG_TIMEOUT\n$sql;\n");

	$g->eventually($name, "SELECT count(*) > 0 FROM replp2p.closed_tables WHERE relation = '$table'::regclass")
	  or die "$sql does not close $table: " . output($client);
	return $client;
}

# Start a client, and return it when it waits for the lock of a table.
sub waiting
{
	my ($g, $name, $sql) = @_;
	my $client = $g->psql($name, "\\set VERBOSITY verbose\n$sql;\n");

	$g->eventually($name, "SELECT wait_event = 'relation' FROM pg_stat_activity WHERE application_name = '$client->{application}'")
	  or die "$sql does not wait";
	return $client;
}

# Wait for the end of a client, and return its output.
sub output
{
	my ($client) = @_;

	$client->{handle}->finish;
	return $client->{output};
}

# Test that all tables are open and equal, and that no node lists one as unverified.
sub ends_well
{
	my ($g, $what) = @_;

	$g->sync;
	ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.closed_tables'), "all tables are open on $_") foreach $g->names;
	is(join('', map { $g->sql($_, 'SELECT relation FROM replp2p.doubted_tables') } $g->names), '', 'none is unverified');
	is($g->sql(($g->names)[0], 'SELECT * FROM replp2p.verify()'), '', $what // 'the nodes are equal');
}

1;
