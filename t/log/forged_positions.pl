# A row can contain bytes that look like records of the change log. Recovery does not take them for records.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE t (id int PRIMARY KEY)');

sub crc32c
{
	my $crc = 0xffffffff;
	foreach my $byte (unpack 'C*', shift)
	{
		$crc ^= $byte;
		$crc = ($crc >> 1) ^ ($crc & 1 ? 0x82f63b78 : 0) foreach 1 .. 8;
	}
	return $crc ^ 0xffffffff;
}

my $segment = $g->last_segment($g->log_folder('a', 'a'));
$g->node('a')->stop;
my $log = PostgreSQL::Test::Utils::slurp_file($segment);

# The first record is a position. The forger knows all of it, except for the salt in its last eight bytes.
my ($length, undef, $type, $rest) = unpack 'V3 a*', $log;
my $payload = substr($rest, 0, $length - 8) . "\0" x 8;
my $forged = pack('V3', $length, crc32c(pack('V2', $type, $length) . $payload), $type) . $payload;

# Append the beginning of a batch with such a row, as a full disk leaves it.
my $end = 0;
while (my $size = unpack 'V', substr($log, $end)) { $end += 12 + $size }
truncate $segment, $end or die;
PostgreSQL::Test::Utils::append_to_file($segment, pack('V3', 1_000_000, 0, 1) . $forged x 2);

my $offset = -s $g->node('a')->logfile;
$g->node('a')->start;
$g->node('a')->wait_for_log(qr/removed \d+ bytes from the end of change log|is damaged at byte/, $offset);
unlike(PostgreSQL::Test::Utils::slurp_file($g->node('a')->logfile, $offset), qr/is damaged/, 'the torn record is no damage') or die;
$g->up('a');
$g->sql('a', 'INSERT INTO t VALUES (1)');
$g->sync;
$g->same('t', 'the node goes on');
done_testing();
