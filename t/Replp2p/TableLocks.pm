# Replp2p::TableLocks: what the tests of LOCK TABLE and TRUNCATE share.
package Replp2p::TableLocks;

use strict;
use warnings;

use Exporter 'import';
use Replp2p::Closure;

our @EXPORT = qw($CLOSED session said queued);

our $CLOSED = q{SELECT string_agg(DISTINCT relation::text, ' ') FROM replp2p.closed_tables};

# Return a session that survives errors, and shows their codes.
sub session
{
	my ($g, $name) = @_;
	my $session = Replp2p::Psql->new('psql', '-d', $g->node($name)->connstr('postgres'));

	$session->run("\\set ON_ERROR_STOP 0\n\\set VERBOSITY verbose\nSET client_min_messages = warning; $LONG_TIMEOUT");
	return $session;
}

# Run SQL in a session, and return its errors and warnings.
sub said { my ($session, $sql) = @_; $session->run($sql); return $session->messages }

# Wait until a node knows so many closures.
sub queued
{
	my ($g, $name, $count) = @_;

	$g->eventually($name, 'SELECT count(DISTINCT holder) FROM replp2p.closed_tables', $count) or die "$name lacks a closure";
	return;
}

1;
