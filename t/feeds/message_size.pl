# A message of a feed has at most 128 MB, and a row at most 32 MB.
#
# A larger message is refused at once, both in a call and as a reply. The replies come from a mock of a server, and the
# worker's peak of memory shows that it has not read them. A larger row waits, and the other rows go on.
use strict;
use warnings;

use IO::Socket::INET;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Feeds;

my $MB = 1024 * 1024;
my $SCHEMA = 'CREATE TABLE doc (id int PRIMARY KEY, body text); CREATE TABLE price (id int PRIMARY KEY)';
my $hq = feed_group(['a'], $SCHEMA);
my $shop = feed_group(['s'], $SCHEMA);
my $IDS = '(SELECT id FROM doc)';

sub message { return $_[0] . pack('N', 4 + length $_[1]) . $_[1] }
sub peak_mb { return (slurp_file("/proc/$_[0]/status") =~ /^VmHWM:\s*(\d+)/m)[0] / 1024 }

# Let the shop connect to a mock, which answers the call with `start`, and then repeats `filling` up to 300 MB.
sub reply_is_refused
{
	my ($start, $filling, $pattern, $what) = @_;
	my $listener = IO::Socket::INET->new(Listen => 5, LocalAddr => '127.0.0.1', Timeout => $PostgreSQL::Test::Utils::timeout_default) or die $@;
	my $dsn = 'host=127.0.0.1 dbname=x user=x sslmode=disable port=' . $listener->sockport;
	my $log_size = -s $shop->node('s')->logfile;
	local $SIG{PIPE} = 'IGNORE';

	$shop->ddl("SELECT replp2p.add_partner('mock', dsn => '$dsn'), replp2p.refresh_feed('mock'), replp2p.receive_table('mock', 'price')");
	my $worker = $shop->pid('s', 'feed');
	my $client = $listener->accept or die "accept: $!";
	close $listener;
	sysread $client, my $bytes, 10000;
	print $client message('R', pack('N', 0)), message('Z', 'I');
	sysread $client, $bytes, 10000;
	print $client message('1', ''), message('2', ''), message('T', pack('nZ*NnNnNn', 1, 'message', 0, 0, 17, -1, -1, 1)), $start;
	for (my $sent = 0; $sent < 300 * $MB && print $client $filling; $sent += length $filling) { }
	close $client;
	ok($shop->wait_until(sub { slurp_file($shop->node('s')->logfile, $log_size) =~ /has failed/ }), "$what fails");
	like(slurp_file($shop->node('s')->logfile, $log_size), $pattern, 'with a reason');
	cmp_ok(peak_mb($worker), '<', 100, 'and takes no memory');
}

my $TOO_LARGE = qr/has failed: .*more than 128 MB/;
reply_is_refused('D' . pack('NnN', 1000 * $MB, 1, 1000 * $MB - 10), 'x' x $MB, $TOO_LARGE, 'a reply of 1000 MB');
reply_is_refused('D' . pack('NnN', 129 * $MB, 1, 129 * $MB - 10), 'x' x $MB, $TOO_LARGE, 'a reply of 129 MB');
reply_is_refused('E' . pack('N', 1000 * $MB) . 'M', 'x' x $MB, $TOO_LARGE, 'an error of 1000 MB');
reply_is_refused('', message('D', pack('nN', 1, $MB) . 'x' x $MB), qr/has failed: .*not one row/, 'a reply of many rows');
$shop->ddl(q{SELECT replp2p.drop_partner('mock')});

partners($hq, 'shop', $shop, 'hq');
flow($hq, 'shop', $shop, 'hq', $_) foreach qw(doc price);

my $reply = $hq->sql('a', q{SET ROLE shop; CALL replp2p.feed(convert_to(repeat(repeat('x', 1024), 128 * 1024) || 'x', 'SQL_ASCII'))});
like(pack('H*', $reply =~ s/^\\x//r), qr/more than 128 MB/, 'a call with a larger message is refused');

$hq->sql('a', qq{INSERT INTO doc VALUES (1, 'a'), (2, repeat(repeat('x', 1024), 33 * 1024)), (3, 'c'); INSERT INTO price VALUES (1)});
arrives($shop, $IDS, '(1) (3)', 'a row that is too large does not stop the others');
arrives($shop, 'price', '(1)', 'nor other tables');
is($shop->sql('s', 'SELECT key FROM replp2p.waiting_rows'), '{"id": "2"}', 'its key waits');
ok($hq->wait_until(sub { $hq->findings('a', 'feeds') =~ /table "doc" has a row that is too large/ }), 'the sender has a finding');

$shop->ddl(q{SELECT replp2p.refresh_feed('hq')});
ok($shop->eventually('s', q{SELECT bool_and(state = 'current') AND EXISTS (TABLE replp2p.waiting_rows) FROM replp2p.feeds}),
	'a comparison ends, and the key waits again');
$shop->ddl(q{SELECT replp2p.stop_table('hq', 'doc'); DELETE FROM doc; SELECT replp2p.receive_table('hq', 'doc')});
arrives($shop, $IDS, '(1) (3)', 'a first copy leaves the row out, too');

$hq->sql('a', q{UPDATE doc SET body = repeat(repeat('y', 1024), 31 * 1024) WHERE id = 2});
arrives($shop, $IDS, '(1) (2) (3)', 'the row follows when it fits');
ok($hq->wait_until(sub { $hq->findings('a', 'feeds') eq '' }), 'which ends the finding');

done_testing();
