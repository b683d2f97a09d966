# What a disk or a crash can do to a change log:
#   - A torn end is cut off at the next start, and nothing is lost. The node pulls the end of
#     another origin's log again, and decodes the end of its own log again.
#   - A flipped bit in the log of another origin is found at the next start, or when apply or a
#     backend that serves a peer reads it. The node cuts the log there and pulls the rest again,
#     byte for byte.
#   - A flipped bit in the node's own log is never sent and never silently dropped. The server log
#     has an error, and health() reports CRITICAL. The other members get the changes from each
#     other.
#
# SEED repeats the choice of bits.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(qr/^capture: change log .*(?:has lost its end|is damaged)/);

my $seed = $ENV{SEED} // int(rand(1_000_000));
note("seed $seed");
srand($seed);

# c gets the changes of a from b while its link to a is cut
my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => 'CREATE TABLE t (id int, v text)');
my $id = 0;
my ($a, $b, $c) = map { $g->node($_) } ('a', 'b', 'c');
my $own = $g->log_folder('a', 'a');
my $foreign = $g->log_folder('b', 'a');

sub last_segment { return Replp2p->last_segment($_[0]) }

sub content
{
	my ($file) = @_;
	return '' unless -e $file;	# the node may be about to write it again
	return Replp2p->log_records(scalar slurp_file($file));
}

sub size { return length content($_[0]) }

# Overwrite bytes of a file, or cut it there if `bytes` is undefined.
sub spoil
{
	my ($file, $offset, $bytes) = @_;
	open(my $f, '+<:raw', $file) or die "$file: $!";
	if (defined $bytes)
	{
		seek($f, $offset, 0);
		print $f $bytes;
	}
	else
	{
		truncate($f, $offset);
	}
	close($f);
}

# Flip a random bit in [from, to) of a file.
sub flip
{
	my ($file, $from, $to) = @_;
	my $offset = $from + int(rand($to - $from));
	my $bit = int(rand(8));
	my $size = size($file);

	spoil($file, $offset, chr(ord(substr(slurp_file($file), $offset, 1)) ^ (1 << $bit)));
	note("flipped bit $bit of byte $offset, of $size");
}

# Return the places [from, to) of the batches in a log file after an offset: see p2p_logrec.h.
sub batches
{
	my ($bytes, $from) = @_;
	my @places;

	for (my $at = 0; $at < length $bytes;)
	{
		my ($length, $crc, $type) = unpack('V V C', substr($bytes, $at, 12));
		push @places, [ $at, $at + 12 + $length ] if $type == 1 && $at >= $from;
		$at += 12 + $length;
	}
	return @places;
}

# Write several transactions, which make several batches.
sub write_on
{
	my ($name) = @_;
	foreach (1 .. 10)
	{
		$id++;
		$g->sql($name, "INSERT INTO t SELECT $id, md5(x::text) FROM generate_series(1, 20) x");
	}
}

# Wait until b has applied everything of a.
sub b_has
{
	my $token = $g->sql('a', 'SELECT replp2p.current_token()');
	$g->sql('b', "SELECT replp2p.wait_for_token('$token', '1 minute')");
}

sub whole
{
	my ($what) = @_;
	$g->up($_) foreach $g->names;
	$g->sync;
	is($g->sql('c', "SELECT count(*) || ' ' || count(DISTINCT (id, v)) FROM t"), $id * 20 . ' ' . $id * 20, "$what: nothing is lost, nothing twice");
	$g->same('t', "$what: all nodes are the same");
}

# Wait until a check of health() reports CRITICAL.
sub critical
{
	my ($name, $check) = @_;
	return $g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE status = 'CRITICAL' AND check_name = '$check' AND heard IS NULL");
}

# Return the batches of a that a node has, as the records of a foreign log.
sub batches_on
{
	my $bytes = content(last_segment($g->log_folder($_[0], 'a')));

	return join '', map { substr($bytes, $_->[0], $_->[1] - $_->[0]) } batches($bytes, 0);
}

# Damage b's log of origin a while b is stopped. Test that the log is as before after the start.
# An emptied log begins where that of its source does. A node has not got what was stable when it
# joined, so the logs of a, b and c can begin with different batches.
sub offline_foreign
{
	my ($what, $damage) = @_;
	$b->stop('immediate');
	my $file = last_segment($foreign);
	my $before = content($file);
	my $offset = -s $b->logfile;
	$damage->($file);
	$b->start;
	$b->wait_for_log(qr/removed \d+ bytes from the end of change log.*\n.*now ends at sequence number \d+\./, $offset);
	my $is_emptied = slurp_file($b->logfile, $offset) =~ /now ends at sequence number 0\./;
	my @expected = $is_emptied ? map { batches_on($_) } ('a', 'c') : $before;
	ok($g->wait_until(sub { my $now = content(last_segment($foreign) // $file); grep { $_ eq $now } @expected }),
		"$what: the log is the same again, byte for byte");
	write_on('a');
	whole($what);
}

write_on('a');
write_on('b');
write_on('c');
whole('before');
foreach my $file (map { last_segment($_) } $own, $foreign)
{
	ok($g->wait_until(sub { -s $file > size($file) }), "a small sync prepares space in $file");
}

offline_foreign('a foreign log with half a record at its end',
	sub { spoil($_[0], size($_[0]), substr(content($_[0]), 0, 150)) });
offline_foreign('a foreign log with a hole at its end', sub { spoil($_[0], size($_[0]), "\0" x 5000 . 'x') });
offline_foreign('a foreign log that has lost its end', sub { spoil($_[0], size($_[0]) - 7) });
offline_foreign('a foreign log with a flipped bit', sub { flip($_[0], 0, size($_[0])) });

offline_foreign('a foreign log whose first batch is damaged', sub { flip($_[0], 0, 100) });

# both logs have prepared space after their records; this is no damage, and new records go there
{
	my $what = 'prepared space';
	write_on('a');
	b_has();
	ok($g->eventually($_, 'SELECT bool_and(durable_seq = stored_seq) FROM replp2p.stat_log'), "$what: all is durable on $_") foreach ('a', 'b');
	$_->stop('immediate') foreach ($a, $b);
	my @files = map { last_segment($_) } ($own, $foreign);
	my %offset = map { $_ => -s $_->logfile } ($a, $b);
	# Only a small sync of the file prepares space, and a batch can be durable in the WAL before that.
	spoil($_, -s $_, "\0" x 65536) foreach @files;
	unlike(substr(slurp_file($_), size($_)), qr/[^\0]/, "$what: nothing is in it") foreach @files;
	$_->start foreach ($a, $b);
	write_on('a');
	whole($what);
	unlike(slurp_file($_->logfile, $offset{$_}), qr/removed \d+ bytes/, "$what: " . $_->name . ' has removed nothing')
	  foreach ($a, $b);
}

# apply finds the damage while the server runs
{
	my $what = 'a flipped bit that apply meets';
	$g->sql('b', 'SELECT replp2p.pause_apply()');
	my $file = last_segment($foreign);
	my $size = size($file);
	write_on('a');
	my $known = $g->sql('a', "SELECT seq FROM replp2p.stat_capture");
	$g->eventually('b', "SELECT stored_seq >= $known FROM replp2p.stat_log WHERE origin = 'a'");
	my $before = content($file);
	my $offset = -s $b->logfile;
	flip($file, $size, size($file));
	# start another apply process, because this one may have the undamaged bytes in memory
	kill 'TERM', $g->pid('b', 'apply');
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	$b->wait_for_log(qr/change log of origin "a" is damaged; checking all of it/, $offset);
	ok($g->wait_until(sub { content($file) eq $before }), "$what: the log is the same again, byte for byte");
	whole($what);
}

# A backend that serves c finds the damage while the server runs. The bit flips anywhere, or in the
# place where a batch has its last seq. Then the batch seems to end after everything that is
# published, and the backend must not wait for that.
foreach my $place ('', ' in the end of a span')
{
	my $what = "a flipped bit$place that a relay meets";
	$g->set('c', 'replp2p.unreachable_peers', 'a');
	$c->stop;
	my $file = last_segment($foreign);
	my $size = size($file);
	write_on('a');
	b_has();
	my $before = content($file);
	my $offset = -s $b->logfile;
	my ($batch) = batches($before, $size);
	# header of a record, then of a batch: see p2p_logrec.h, p2p_batch.h
	my ($from, $to) = $place ? ($batch->[0] + 12 + 53, $batch->[0] + 12 + 60) : ($size, size($file));
	flip($file, $from, $to);
	$c->start;
	$b->wait_for_log(qr/change log of origin "a" is damaged; checking all of it/, $offset);
	ok($g->wait_until(sub { content($file) eq $before }), "$what: the log is the same again, byte for byte");
	whole($what);
	is($g->sql('c', "SELECT source FROM replp2p.stat_lag WHERE origin = 'a'"), 'b', "$what: c got it through b");
	is($g->sql('c', "SELECT refused_batches FROM replp2p.stat_server"), 0, "$what: nothing spoiled was sent");
}

# the node's own log: a crash between write and fsync leaves a torn end
{
	my $what = 'a torn tail of the own log';
	my $offset = -s $a->logfile;
	my $pid = $a->{_pid};
	# the server may crash before it has answered even this, because capture sometimes writes a
	# position
	eval { $g->set('a', 'replp2p.crash_point', 'log_after_write') };
	$a->wait_for_log(qr/parameter "replp2p.crash_point" changed/, $offset);
	$id++;
	eval { $a->psql('postgres', "INSERT INTO t SELECT $id, md5(x::text) FROM generate_series(1, 20) x", stderr => \my $stderr) };
	ok($g->wait_until(sub { !kill(0, $pid) }), "$what: the server died in the middle");
	$a->_update_pid(-1);
	my $file = last_segment($own);
	spoil($file, size($file) - 5);
	$a->start;
	$a->wait_for_log(qr/removed \d+ bytes from the end of change log/, $offset);
	$g->set('a', 'replp2p.crash_point', undef);
	$g->up('a');
	# the WAL decides whether the transaction was committed
	$id-- if $g->sql('a', "SELECT count(*) FROM t WHERE id = $id") eq '0';
	write_on('a');
	whole($what);
}

# the node's own log: a bit flips in batches that only a and b have
{
	my $what = 'a flipped bit in the own log';
	$g->set('c', 'replp2p.unreachable_peers', 'b');
	$c->stop;
	my $file = last_segment($own);
	my $size = size($file);
	write_on('a');
	b_has();
	my $seq = $g->sql('a', 'SELECT seq FROM replp2p.stat_capture');
	my $before = content($file);
	my $offset = -s $a->logfile;
	# choose a batch that is followed by others with their positions
	my @batches = batches($before, $size);
	my ($from, $to) = @{ $batches[ int(rand(@batches / 2)) ] };
	flip($file, $from, $to);
	$c->start;
	$a->wait_for_log(qr/change log ".*" is damaged/, $offset);
	ok($g->eventually('c', "SELECT count(*) > 0 FROM replp2p.stat_links WHERE node_name = 'a' AND last_error LIKE '%damaged on this disk'"),
		"$what: who asks for it is told");
	ok(critical('a', 'own_log'), "$what: health() is CRITICAL");
	is($g->sql('c', "SELECT stored_seq < $seq FROM replp2p.stat_log WHERE origin = 'a'"), 't', "$what: it is not served");
	is($g->sql('c', 'SELECT refused_batches FROM replp2p.stat_server'), 0, "$what: nothing spoiled was sent");

	$g->set('c', 'replp2p.unreachable_peers', undef);
	write_on('a');
	whole("$what: the others help one another");

	$offset = -s $a->logfile;
	$a->restart;
	$a->wait_for_log(qr/change log segment ".*" is damaged at byte/, $offset);
	ok(critical('a', 'workers'), "$what: a start refuses to go on, health() is CRITICAL");
	is($g->sql('a', 'SELECT replp2p.is_ready(true)'), 'f', "$what: it accepts no writes");

	# "restore the file from a backup"
	$a->stop;
	spoil($file, $from, substr($before, $from, $to - $from));
	$a->start;
	$g->up('a');
	whole("$what: with the file restored");
	is($g->sql('a', "SELECT count(*) FROM replp2p.health() WHERE status = 'CRITICAL' AND heard IS NULL"), 0, "$what: nothing is critical any more");
}

# the node's own log: a part is missing that was durable and confirmed to the slot
{
	my $what = 'an own log that has lost its end';
	my $file = last_segment($own);
	my $size = size($file);
	write_on('a');
	b_has();
	my $lsn = $g->sql('a', 'SELECT pg_current_wal_flush_lsn()');
	$g->sql('a', "SELECT pg_logical_emit_message(true, 'test', 'so that the slot moves')");
	$g->eventually('a', "SELECT confirmed_lsn >= '$lsn' FROM replp2p.stat_capture");
	$a->stop('immediate');
	my $before = content($file);
	my $offset = -s $a->logfile;
	spoil($file, $size);
	$a->start;
	$a->wait_for_log(qr/change log of this node has lost its end/, $offset);
	ok(critical('a', 'own_log'), "$what: health() is CRITICAL");
	$a->stop;
	spoil($file, 0, $before);
	$a->start;
	$g->up('a');
	write_on('a');
	whole("$what: with the file restored");
}

# the same when there is no backup of the file
{
	my $what = 'a damaged own log that nobody can restore';
	my $file = last_segment($own);
	my $size = size($file);
	foreach (1 .. 3)	# each sync writes a position, and damage before two of them cannot come from a crash
	{
		write_on('a');
		$g->eventually('a', 'SELECT bool_and(durable_seq = stored_seq) FROM replp2p.stat_log');
	}
	b_has();
	$a->stop;
	flip($file, @{ (batches(content($file), $size))[0] });
	$a->start;
	ok($g->eventually('a', "SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'own_log' AND hint ~ 'rejoin'"), "$what: health() says what to do");
	$g->sql('a', 'SELECT replp2p.rejoin()');
	$g->ready('a');
	write_on('a');
	whole($what);
}

$g->stop;
done_testing();
