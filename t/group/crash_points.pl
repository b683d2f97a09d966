# A process exits at each boundary of fsync and commit, once. Each time the cluster recovers
# automatically and continues. In the end all nodes are equal, with every transaction applied
# exactly once.
#
# The first word of the name of a crash point says which process must reach it. The marker file that
# the process leaves proves that it did.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::CrashPoints;

# Until the crash only a writes and b receives. So the place of a crash point says which worker
# reaches it.
my %where = (
	capture => { a => 'capture' },
	gossip => { b => 'gossip' },
	apply => { b => 'apply' },
	displaced => { b => 'apply' },
	serve => { a => 'exchange' },	# a backend that serves a peer
	log => { a => 'capture', b => 'gossip' },	# the own log, and that of another origin
	own => { a => 'capture' },
	foreign => { b => 'gossip' },
	schema => { b => 'apply' });	# schema changes of another node

# Other files try the points of a join, of a rewind and of a closed table.
my @points = grep { !/^(?:join|rewind|closure)_/ } crash_points();
cmp_ok(scalar @points, '>', 0, 'there are crash points in the sources');

my $g = Replp2p->group([ 'a', 'b' ], conf => "restart_after_crash = on\n", schema => $Replp2p::CrashPoints::SCHEMA . <<'SQL');
CREATE TABLE bulk (id int PRIMARY KEY, v text);
ALTER TABLE bulk ALTER v SET STORAGE EXTERNAL;
CREATE TABLE u (id int PRIMARY KEY, v text UNIQUE);
SQL
my $serial = 0;

# Replace the rows of bulk by enough values to fill a segment of the change log. They cannot be compressed, because
# each is longer than the window of lz4.
sub fill_segment
{
	my ($name) = @_;
	my $from = ++$serial * 1000;

	attempt($g, $name, <<"SQL");
BEGIN;
DELETE FROM bulk;
INSERT INTO bulk SELECT $from + x, v
FROM (SELECT string_agg(md5(random()::text), '') AS v FROM generate_series(1, 2800)) value, generate_series(1, 200) x;
COMMIT
SQL
}

# Let two nodes insert a row each with the same unique value. One of them is displaced on both
# nodes.
my $clash = 0;

sub displace
{
	my $id = 2 * ++$clash;

	$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
	$g->sql('a', "INSERT INTO u VALUES ($id, 'clash $clash')");
	$g->sql('b', "INSERT INTO u VALUES ($id + 1, 'clash $clash')");
	$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
	$g->sync;
	is($g->sql($_, 'SELECT count(*) FROM replp2p.displaced'), '1', "a row is displaced on $_") foreach 'a', 'b';
}

# Stop a while it sends a large transaction, so that its receiver waits for the rest. The next
# function lets it continue.
sub transfer_stop
{
	$g->set('a', 'replp2p.crash_point', 'stop:serve_further_parts');
}

sub transfer_go_on
{
	$g->set('a', 'replp2p.crash_point', undef);
	kill 'CONT', split /\n/, $g->sql('a', "SELECT pid FROM pg_stat_activity WHERE query ~* '^call replp2p.exchange'");
}

# Let a worker of the node die at the crash point, and write on a until this happens.
sub crash
{
	my ($name, $worker, $point) = @_;
	my $node = $g->node($name);
	my $offset = -s $node->logfile;
	my $parts = $point =~ /early|parts/;	# a large transaction must come in parts
	my $fill = $parts || $point =~ /rotate|trim|spool/;
	my $free = $point =~ /^displaced/;
	my $group = $point =~ /group/;	# several transactions must be queued

	displace() if $free;
	transfer_stop() if $point =~ /early/;

	# pause apply, because capture would write a position to the node's own log after its commits;
	# but only applied transactions are trimmed
	$g->sql($name, 'SELECT replp2p.pause_apply()') unless $worker eq 'apply' || $point =~ /trim/;
	# capture may reach the point before the setting is acknowledged
	eval { $g->set($name, 'replp2p.crash_point', $point =~ /^log_/ ? "$point\@$worker" : $point) };	# both write logs
	$node->wait_for_log(qr/parameter "replp2p.crash_point" changed to "$point\b/, $offset);
	my $reached = $g->wait_until(sub {
		fill_segment('a') if $fill;
		attempt($g, 'a', "DELETE FROM u WHERE v = 'clash $clash'") if $free;
		$free = 0;
		$fill = $parts;
		attempt($g, $name, 'SELECT replp2p.pause_apply()') if $group;
		# a command that were applied twice would fail, and stop the stream
		attempt($g, 'a', 'CREATE TABLE after_' . ++$serial . ' ()') if $point =~ /^schema/;
		write_on($g, 'a');
		attempt($g, $name, 'SELECT replp2p.resume_apply()') if $group;
		return -e crash_marker($g, $name, $point);
	});
	$reached or die "no process has reached $point on $name";
	transfer_go_on() if $point =~ /early/;
	$g->crashed_at($name, $point);
	$node->wait_for_log(qr/exited with exit code 2/, $offset);
	my ($who) = slurp_file($node->logfile, $offset) =~ /LOG:\s+(.*?) \(PID \d+\) exited with exit code 2/;
	# reset the setting before the marker is removed, or else the next process dies there, too
	$g->up($name);
	$g->set($name, 'replp2p.crash_point', undef);
	$node->wait_for_log(qr/parameter "replp2p.crash_point" removed from/, $offset);
	# a backend is called a client backend from PostgreSQL 18 on
	my $expected = $worker eq 'exchange' ? qr/^(?:server process|client backend)$/ : qr/^background worker "replp2p $worker"$/;
	like($who, $expected, "$point is reached on $name, by whom it should");
	$g->sql($name, 'SELECT replp2p.resume_apply()');
}

foreach my $point (@points)
{
	my ($part) = $point =~ /^([a-z]+)/;

	die "which process reaches $point?" unless $where{$part};
	foreach my $name (sort keys %{ $where{$part} })
	{
		my $worker = $point eq 'log_after_trim' ? 'gossip' : $where{$part}{$name};
		crash($name, $worker, $point);
		recovered($g, $point, qw(bulk u));
		if ($part eq 'displaced')
		{
			ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.displaced')
				  && $g->eventually($_, "SELECT count(*) = $clash FROM u"), "$point: the displaced row is back on $_")
			  foreach $g->names;
		}
		$g->ddl('DELETE FROM bulk');	# it need not be compared again
		unlink crash_marker($g, $name, $point);
	}
}

$g->stop;
done_testing();
