# The ends of processes that a test expects.
#
# A test fails if any process of its servers has ended by a signal, or one of our workers with an error:
# contrib/dev/check-logs searches the logs afterwards. A test that causes such an end says so.
package Replp2p::Ends;
use strict;
use warnings;
use Exporter 'import';
use PostgreSQL::Test::Utils qw(append_to_file);

our @EXPORT = qw(may_end $SLOT_IS_MISSING $KEY_IS_LOST);

# Capture ends like this on a server from a base backup, until its node has joined again.
our $SLOT_IS_MISSING = qr/^capture: replication slot .* is missing/;

# Workers end like this if the key file is missing, or is of an earlier node. The WAL does not have that file.
our $KEY_IS_LOST = qr/^(?:capture|gossip): the key file /;

# Allow these ends in the whole test. A pattern is matched against the process and the reason, as in
# "repair: could not read table" or "apply: signal 9".
sub may_end
{
	append_to_file("$ENV{TESTDIR}/expected_ends", "$_\n") foreach @_;
}

1;
