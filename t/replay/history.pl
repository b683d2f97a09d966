# The migrations in the folder RP_HISTORY run on a group as on a plain server: see t/Replp2p/Replay.pm.
#
# contrib/dev/replay runs this file, and reads the report from file descriptor 3.
use strict;
use warnings;
use Replp2p::Replay;
use Test::More;

my $folder = $ENV{RP_HISTORY} or BAIL_OUT('RP_HISTORY is not set: use contrib/dev/replay');

$SIG{$_} = sub { exit 1 } foreach qw(INT TERM HUP);    # which stops the servers
open(my $report, '>&=', 3) or die "file descriptor 3: $!";
$report->autoflush;
isnt(Replp2p::Replay->run($folder, $report), 'FAILED', 'the group behaves like the plain server');
done_testing();
