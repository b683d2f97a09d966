# How transactions share batches. If they are rare, each is a batch of its own, and is sealed at
# once, whatever replp2p.batch_delay says. After many commits in a short time capture pauses after a
# batch, and commits do not wake it. What is committed during the pause is in the next batch. A
# session that waits for capture ends the pause.
#
# To simulate many commits in a short time, the test stops capture (SIGSTOP) while they are made, so
# that capture reads them all at once.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id serial PRIMARY KEY, v int)');
$g->set('a', 'replp2p.batch_delay', '10s');
$g->sync;

sub captured
{
	return split /\|/,
	  $g->sql('a', 'SELECT captured_transactions, captured_batches, log_syncs FROM replp2p.stat_capture');
}

my $committed = 0;

# Commit n transactions one after another.
sub commits
{
	my ($n) = @_;
	$committed += $n;
	$g->sql('a', "DO 'BEGIN FOR i IN 1..$n LOOP INSERT INTO t (v) VALUES (i); COMMIT; END LOOP; END'");
}

# a few transactions, one after another
{
	my ($transactions, $batches) = captured();
	foreach my $n (1 .. 5)
	{
		commits(1);
		$g->eventually('a', "SELECT captured_transactions = $transactions + $n FROM replp2p.stat_capture");
	}
	is((captured())[1], $batches + 5, 'each of a few transactions is a batch of its own');
}

# many at once
my $many = 3000;

sub many_at_once
{
	my ($transactions) = captured();
	my $capture = $g->suspend('a', 'capture');
	commits($many);
	kill 'CONT', $capture;
	$g->eventually('a', "SELECT captured_transactions = $transactions + $many FROM replp2p.stat_capture");
}

{
	my ($transactions, $batches, $syncs) = captured();
	many_at_once();
	my @now = captured();
	cmp_ok($now[1] - $batches, '<=', 3, "$many transactions are in a batch or two");
	cmp_ok($now[2] - $syncs, '<=', 3, 'with as many syncs');
}

# Capture pauses between batches. Any signal of the server ends the pause, so there are several attempts.
{
	my ($transactions, $batches, $token, @now);
	foreach (1 .. 5)
	{
		many_at_once();
		($transactions, $batches) = captured();
		commits(1) foreach 1 .. 20;
		$token = $g->sql('a', 'SELECT replp2p.current_token()');
		@now = captured();
		last if $now[1] - $batches <= 2;
	}
	is($now[0], $transactions + 20, 'a session that waits for capture ends its pause');
	cmp_ok($now[1] - $batches, '<=', 2, 'what has come meanwhile shares a batch');
	is($g->sql('b', "SELECT replp2p.wait_for_token('$token', '1 minute')"), '', 'the other node gets it');
}

# batches are compressed
sub received
{
	$g->sync;
	return $g->sql('b', q{SELECT bytes_received FROM replp2p.stat_links WHERE node_name = 'a'});
}

{
	my %bytes;
	foreach my $level (0, 9)
	{
		$g->set('a', 'replp2p.compression_level', $level);
		my $before = received();
		many_at_once();
		$bytes{$level} = received() - $before;
	}
	cmp_ok($bytes{9}, '<', 0.97 * $bytes{0}, 'replp2p.compression_level makes changes smaller');
	Replp2p::figure("$many changes have $bytes{0} bytes, or $bytes{9} at level 9");
}

$g->sync;
$g->same('t');
is($g->sql('b', 'SELECT count(*) FROM t'), $committed, 'nothing is lost');
$g->stop;
done_testing();
