# Power cuts of the leader, and of all nodes, lose no confirmed commit and no row that a reader has seen. Each node
# comes back automatically, as the same member.
#
# "make check-power" runs this test. Each server has an ext4 file system on a loop device, which loses all that was
# not flushed. Flushes of WAL are slow, so that a cut often comes between a write and its flush.
#
#   RP_LEADER_CUTS   the number of cuts of the leader; by default 100
#   RP_GROUP_CUTS    the number of cuts of all nodes; by default 30
#   RP_SEED          repeats the random choices
use strict;
use warnings;
use IO::File;
use List::Util qw(pairs shuffle);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Bank;
use Replp2p::Leader;
use Replp2p::Power;
use Time::HiRes qw(time);

my $CUTS_PER_COMPARISON = 20;
my $MEMBERS = 'SELECT node_name, node_id, epoch FROM replp2p.stat_members ORDER BY 1, 2, 3';
my $REWINDS = q{SELECT event_key FROM replp2p.events WHERE event = 'rewound'};    # of the latest 1000 events

$ENV{RP_DISKS} or BAIL_OUT('RP_DISKS is not set: use "make check-power"');
local @SIG{qw(INT TERM)} = (sub { local @SIG{qw(INT TERM)} = ('IGNORE') x 2; exit 1 }) x 2;    # which stops the servers

my ($leader_cuts, $group_cuts) = ($ENV{RP_LEADER_CUTS} // 100, $ENV{RP_GROUP_CUTS} // 30);
my $seed = $ENV{RP_SEED} // int(rand(1e6));
my ($g, $bank, $members, @restart_seconds, %rewinds);

# Each function gets the leader and its followers, and returns the nodes that are still off.
my @LEADER_CUTS = pairs(
	'the leader restarts at once' => sub {
		my ($leader) = @_;

		$g->power_cut($leader);
		$g->power_on($leader);
		return;
	},
	'the leader restarts after an election' => sub {
		my ($leader) = @_;

		$g->power_cut($leader);
		return $leader;
	},
	'a follower fails with the leader, and stays off' => sub {
		my ($leader, $follower) = @_;

		$g->power_cut($leader, $follower);
		$g->power_on($leader);
		return $follower;
	},
	'a follower fails before the leader, and stays off' => sub {
		my ($leader, $follower) = @_;

		$g->power_cut($follower);
		clients_work();
		$g->power_cut($leader);
		$g->power_on($leader);
		return $follower;
	},
	'the only follower with the last commits stays off' => sub {
		my ($leader, $stale, $current) = @_;

		$g->power_cut($stale);
		clients_work();
		$g->power_cut($leader, $current);
		$g->power_on($leader, $stale);
		return $current;
	});

my $GROUP_CUT = [
	'all nodes fail' => sub {
		my @names = @_;

		$g->power_cut(@names);
		my $began = time;
		$g->power_on(shuffle @names);
		$bank->commit;
		push @restart_seconds, time - $began;
		return;
	} ];

sub clients_work { return $bank->advances(20 + int rand 150) }

sub file_overwrite
{
	my ($path, $text, $is_flushed) = @_;
	my $file = IO::File->new($path, O_WRONLY | O_CREAT) or die "$path: $!";

	$file->syswrite($text) or die "$path: $!";
	$file->sync or die "$path: $!" if $is_flushed;
	return $file->close;
}

# Test the disks themselves. The flush of one file must not save the write to another one.
sub disk_loses_unflushed
{
	my ($name) = @_;
	my ($lost, $kept) = map { Replp2p::Power->disk_folder($name) . "/$_" } qw(lost kept);

	file_overwrite($_, 'old', 1) foreach $lost, $kept;
	file_overwrite($lost, 'new', 0);
	file_overwrite($kept, 'new', 1);
	Replp2p::Power->disks_cut($name);
	return is(slurp_file($lost) . ' ' . slurp_file($kept), 'old new', "disk $name keeps only the flushed write");
}

sub cut_is_survived
{
	my ($what, $cut) = @_;

	Replp2p::time_limit_start();
	clients_work();
	my $leader = leader_await($g, $g->names);
	note "$what; $leader leads";
	my @off = $cut->($leader, shuffle grep { $_ ne $leader } $g->names);
	my $has_commit = $bank->commit;
	is($bank->faults, '', "$what: a leader accepts writes, and has lost nothing") or die leader_report($g);

	$g->power_on(@off);
	$g->eventually($_, $has_commit) or die "$what: $_ does not come back\n" . leader_report($g) foreach $g->names;
	all_follow($g);
	return;
}

sub group_is_sound
{
	my ($what) = @_;

	$bank->stop;
	my $has_commit = $bank->commit;
	$g->eventually($_, $has_commit) or die leader_report($g) foreach $g->names;
	$g->eventually($_, q{SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'client backend' AND backend_xid IS NOT NULL})
	  or die "a client of $_ does not end" foreach $g->names;
	$g->sync;
	is($bank->faults, '', "$what: nothing is lost");
	$g->same($_, "$what: $_ is the same on all nodes") foreach qw(entry account token);
	is($g->sql(leader_await($g, $g->names), 'SELECT * FROM replp2p.verify()'), '', "$what: verify() finds nothing");
	ok($g->eventually($_, q{SELECT check_name, detail FROM replp2p.health() WHERE status = 'CRITICAL'}, ''), "$what: $_ is healthy")
	  foreach $g->names;
	is_deeply([ $g->sql_all($MEMBERS) ], [ ($members) x 3 ], "$what: all nodes are the same members");
	return;
}

sub figures_print
{
	my @seconds = sort { $a <=> $b } @restart_seconds;

	Replp2p::figure("cuts: $leader_cuts of the leader, $group_cuts of all nodes");
	Replp2p::figure('confirmed commits: ' . $bank->count('confirmed'));
	Replp2p::figure('rewinds: ' . keys %rewinds);
	Replp2p::figure(sprintf('median seconds from the restart of all nodes until a commit: %.2f',
		($seconds[ $#seconds / 2 ] + $seconds[ @seconds / 2 ]) / 2)) if @seconds;
	return;
}

Replp2p::seed($seed);
disk_loses_unflushed($_) or BAIL_OUT('the disks are of no use for this test') foreach qw(a b c);

$g = Replp2p::Power->group([qw(a b c)], initdb => ['--wal-segsize=1'], schema => Replp2p::Bank->schema, conf => <<"CONF");
${LEADER_CONF}replp2p.leader_lease = 1s
shared_buffers = 16MB
min_wal_size = 4MB
max_wal_size = 16MB
recovery_init_sync_method = syncfs
CONF
leader_set($g, 'a');
all_follow($g);
$members = $g->sql('a', $MEMBERS);

srand $seed;
my @cuts = shuffle((map { $LEADER_CUTS[ $_ % @LEADER_CUTS ] } 0 .. $leader_cuts - 1), ($GROUP_CUT) x $group_cuts);
my $done = 0;
$bank = Replp2p::Bank->new($g);
while (my @round = splice @cuts, 0, $CUTS_PER_COMPARISON)
{
	$bank->start;
	foreach my $cut (@round)
	{
		srand($seed + ++$done);    # new sessions use random numbers, too
		cut_is_survived("cut $done, $cut->[0]", $cut->[1]);
	}
	group_is_sound("after $done cuts");
	$rewinds{$_} = 1 foreach map { split /\n/ } $g->sql_all($REWINDS);
}
cmp_ok($bank->count('seen'), '>', 0, 'the readers have seen rows');
figures_print();
done_testing();
