# The clock of one node steps back and forth, by an hour and by milliseconds, while all three nodes
# write the same rows. All nodes end the same, with everything that each node has committed. The
# stamps of each origin always increase, as the WAL of the nodes that applied them proves.
# Three things that wait for a time of day must not wait an hour because the clock was set back: the
# retry of a failed change, the position that capture writes, and the restart of a worker.
#
# SEED repeats the choices of the clients.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use List::Util qw(min);
use Time::Local qw(timegm);
use Replp2p;

my $EACH = 30;				# transactions of the stepping node between two steps, at least
my $seed = $ENV{SEED} // int(rand(1_000_000_000));
Replp2p::seed($seed);

# Steps forward stay below replp2p.max_clock_skew, so that nothing is held. Steps back can have any
# size.
my @STEPS = (-3600, 0, 300, -5, 0.5, -3600, 299.9, -0.001, -86400, 0, 120, -3600);

my $g = Replp2p->group([ 'a', 'b', 'steps' ],
	conf => "max_wal_size = '4GB'\nwal_keep_size = '4GB'\n",
	options => { steps => { Replp2p->faked_clock('steps') } },
	schema => <<"SQL");
CREATE TABLE hot (id int PRIMARY KEY, n int, v text);
CREATE TABLE ledger (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), node int);
INSERT INTO hot SELECT x, 0, 'start' FROM generate_series(1, 40) x;
SQL

my %start = map { $_ => $g->sql($_, 'SELECT pg_current_wal_insert_lsn()') } $g->names;

# Each transaction changes only one hot row, so that none blocks another forever.
my $script = "$PostgreSQL::Test::Utils::tmp_check/steps.pgbench";
append_to_file($script, <<'SQL');
\set id random(1, 40)
\set op random(1, 10)
\set r random(1, 1000000)
\if :op <= 7
UPDATE hot SET n = n + 1, v = :r WHERE id = :id;
\elif :op <= 8
DELETE FROM hot WHERE id = :id;
\else
INSERT INTO hot VALUES (:id, 0, 'new') ON CONFLICT (id) DO UPDATE SET v = 'again';
\endif
INSERT INTO ledger (node) VALUES (:me);
SQL
my $me = 0;
my @load = map {
	$g->load($_, $script, 150, '-c', 2, '--random-seed', $seed + $me, '-D', 'me=' . $me++)
} $g->names;

# Wait until the stepping node has written some more transactions.
sub writes_on
{
	my $due = $EACH + $g->sql('steps', 'SELECT count(*) FROM ledger WHERE node = 2');
	return $g->eventually('steps', "SELECT count(*) >= $due FROM ledger WHERE node = 2");
}

my $written = writes_on();
foreach my $step (@STEPS)
{
	Replp2p->set_clock('steps', $step);
	$written += writes_on();
}
is($written, 1 + @STEPS, 'it wrote on after each step');
ok($g->halt(@load), 'no client noticed');
ok($g->eventually($_, "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name ~ '^pgbench'"),
	"the last commit on $_ is done") foreach $g->names;
my %ledger;
foreach my $node (0 .. 2)
{
	$ledger{$node} = $g->sql(($g->names)[$node], "SELECT count(*) FROM ledger WHERE node = $node");
}

$g->sync;
$g->same('hot');
$g->same('ledger');
foreach my $node (0 .. 2)
{
	is($g->sql($_, "SELECT count(*) FROM ledger WHERE node = $node"), $ledger{$node},
		"on $_ is all that node $node has committed") foreach $g->names;
}
ok($g->eventually($_, "SELECT sum(lag_transactions) = 0 FROM replp2p.stat_lag"), "no lag remains on $_")
	foreach $g->names;
Replp2p::figure('conflicts met on a: ' . $g->sql('a', 'SELECT sum(conflicts) FROM replp2p.stat_lag'));

# Return the bytes of a WAL record, without the headers of pages.
sub wal_record
{
	my ($name, $lsn, $length) = @_;
	my ($page_size, $segment_size) = (8192, 16 << 20);
	my $bytes = '';

	while (length $bytes < $length)
	{
		$lsn += $lsn % $segment_size ? 24 : 40 if $lsn % $page_size == 0;
		my $file = sprintf('%s/pg_wal/%08X%08X%08X', $g->node($name)->data_dir, 1, $lsn >> 32, ($lsn & 0xFFFFFFFF) / $segment_size);
		open(my $f, '<:raw', $file) or die "$file: $!";
		sysseek($f, $lsn % $segment_size, 0);
		$lsn += sysread($f, $bytes, min($length - length $bytes, $page_size - $lsn % $page_size), length $bytes) || die "$file ends";
	}
	return $bytes;
}

# Return the subtransactions in the note of a commit group, each as [origin, seq, stamp]: see
# wal_note.c and commit_group_note.c. The short form has only the origin of the commit record.
sub grouped
{
	my ($record, $origin) = @_;
	my $magic = pack('L', 0x72703201);
	my ($kind, $note) = $record =~ /\A.{24}.*?\Q$magic\E.{4}(.)(.*)\z/s or die 'not a note';

	return map { [ reverse unpack('x4 q Q S', $_) ] } unpack('(a22)*', $note) if ord $kind == 8;
	die 'not the note of a commit group' if ord $kind != 5;
	my ($seq, @stamps) = unpack('Q (x4 q)*', $note);
	return map { [ $origin, $seq++, $_ ] } @stamps;
}

# Return a time of pg_waldump as a stamp: microseconds since 2000.
sub stamp
{
	my ($year, $month, $day, $hour, $minute, $second, $us) = $_[0] =~ /\d+/g;

	return (timegm($second, $minute, $hour, $day, $month - 1, $year) - timegm(0, 0, 0, 1, 0, 2000)) * 1_000_000 + $us;
}

# Return the commits of a node from its WAL: [time, transactions of other nodes in it], each of
# those as [origin, seq, stamp]. If there are several, each has a subtransaction or two, and the
# last note before the commit record lists them.
sub commits
{
	my ($name) = @_;
	local $ENV{TZ} = 'UTC';
	my $log = $g->node($name)->data_dir . '/pg_wal';
	my $file = $g->sql($name, "SELECT pg_walfile_name('$start{$name}')");
	# apply commits asynchronously
	$g->sql($name, q{SELECT pg_logical_emit_message(true, 'flush', '')});
	my $end = $g->sql($name, 'SELECT pg_current_wal_flush_lsn()');
	my ($out, $err) = run_command([ 'pg_waldump', '-p', $log, '-s', $start{$name}, '-e', $end, $file ]);
	my (@commits, %note);

	foreach my $line (split /\n/, $out)
	{
		my ($length, $xid, @lsn) = $line =~ m{/ *(\d+), tx: +(\d+), lsn: (\w+)/(\w+),} or next;
		$note{$xid} = [ hex($lsn[0]) << 32 | hex($lsn[1]), $length ] if $line =~ /desc: NOOP/;
		my ($time) = $line =~ /desc: COMMIT (\S+ \S+) UTC/ or next;
		my ($origin, $high, $low, $at) = $line =~ m{origin: node (\d+), lsn (\w+)/(\w+), at (\S+ \S+) UTC};
		my @applied = $origin ? [ $origin, hex($high) << 32 | hex($low), stamp($at) ] : ();

		if ($origin && $line =~ /subxacts: ([\d ]+)/)
		{
			my @subxacts = split ' ', $1;
			my @noted = grouped(wal_record($name, @{ $note{$xid} }), $origin);
			my ($named, %seen) = "@{ $applied[0] }";

			@applied = grep { !$seen{"@$_"}++ } @noted;
			my ($last) = grep { $_->[0] == $origin } reverse @applied;
			die "the note does not fit $line" if @noted != @subxacts || "@$last" ne $named;
		}
		push @commits, [ $time, @applied ];
	}
	return @commits;
}

# The clock stepped back, and the stamps did not.
my $back = 0;
my $last = '';
foreach my $commit (grep { !$_->[1] } commits('steps'))
{
	$back++ if $commit->[0] lt $last;
	$last = $commit->[0];
}
cmp_ok($back, '>=', grep({ $STEPS[$_] < $STEPS[ $_ - 1 ] } 1 .. $#STEPS), 'commit times have stepped back each time');
Replp2p::figure("commits before their predecessor: $back");

foreach my $name ($g->names)
{
	my (%seq, %stamp, @wrong);
	my $applied = 0;

	foreach my $transaction (map { @$_[ 1 .. $#$_ ] } commits($name))
	{
		my ($origin, $seq, $at) = @$transaction;
		$applied++;
		push @wrong, "origin $origin: seq $seq after $seq{$origin}"
			if $seq{$origin} && $seq != $seq{$origin} + 1;
		push @wrong, "origin $origin: seq $seq has $at after $stamp{$origin}"
			if $stamp{$origin} && $at <= $stamp{$origin};
		$seq{$origin} = $seq;
		$stamp{$origin} = $at;
	}
	cmp_ok($applied, '>=', 2 * $EACH, "$name has applied what the others wrote");
	is("@wrong[0 .. ($#wrong < 4 ? $#wrong : 4)]", '', "each once and in order, by seq and by stamp, on $name");
}

# A failed change is retried, although the clock was set back in between.
Replp2p->set_clock('steps', 0);
$g->ddl_alone($_, 'CREATE TABLE later (id int PRIMARY KEY)') foreach ('a', 'b');
$g->sql('a', 'INSERT INTO later VALUES (1)');
ok($g->eventually('steps', "SELECT last_error LIKE '%does not exist%' FROM replp2p.stat_lag WHERE origin = 'a'"),
	'a change cannot be applied');
Replp2p->set_clock('steps', -3600);
$g->ddl_alone('steps', 'CREATE TABLE later (id int PRIMARY KEY)');
$g->sync('a');
is($g->sql('steps', 'SELECT count(*) FROM later'), 1, 'with its cause gone it is, within the hour');

# Capture writes positions and releases WAL, although its last position is in the future.
my $lsn = $g->sql('steps', 'SELECT pg_current_wal_insert_lsn()');
$g->sql('a', "INSERT INTO later VALUES (2)");
$g->sql('steps', "INSERT INTO later VALUES (3)");
Replp2p->set_clock('steps', -7200);
$g->sql('a', "INSERT INTO later VALUES (4)");
$g->sync;
ok($g->eventually('steps', "SELECT confirmed_lsn > '$lsn' FROM replp2p.stat_capture"), 'its slot moves on');

# A worker that ends is started again, although its pause ends in the future.
Replp2p->set_clock('steps', 0);
my $pid = $g->pid('steps', 'gossip');
$g->sql('steps', "SELECT pg_terminate_backend($pid, 60000)");
Replp2p->set_clock('steps', -7200);
ok($g->eventually('steps', "SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p gossip' AND pid <> $pid"),
	'a worker is started again');
$g->sql('b', "INSERT INTO later VALUES (5)");
$g->sync;
$g->same('later');

# A node joins while its clock is set back again and again.
$g->add_cluster('joins', Replp2p->faked_clock('joins'));
$g->sql('joins', sprintf(q{SELECT replp2p.join_group('joins', '%s', '%s')}, $g->dsn_of('joins'), $g->sql('a', 'SELECT replp2p.create_invite()')));
my $offset = 0;
ok($g->wait_until(sub {
	Replp2p->set_clock('joins', $offset -= 60);
	return $g->sql('joins', 'SELECT status FROM replp2p.local_node') eq 'active';
}), 'a join ends, whatever its clock does');
push @{ $g->{names} }, 'joins';
$g->sync;
$g->same('later', 'and has copied all');

$g->stop;
done_testing();
