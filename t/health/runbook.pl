# The runbook works as written. The test brings a node into each kind of trouble that
# the manual describes. It waits until health() names it, and then pastes the commands of
# the manual into psql or a shell. It replaces only hosts, folders and the invite. No command may fail.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(
	$SLOT_IS_MISSING,
	$KEY_IS_LOST,
	qr/^(?:capture|gossip): could not create directory/,
	qr/^capture: the change log of this node is missing/);

$Replp2p::DB = 'app';
$Replp2p::PEER = 'replp2p_peer';
my $HOUR = 3600;
my $page = join "\n", map { slurp_file("contrib/docs/$_.md") } qw(operations recovery errors);
my $conf = "replp2p.dead_after = 2s\n";
my $g = Replp2p->group([ 'berlin', 'lisbon' ], conf => $conf,
	options => { lisbon => { Replp2p->faked_clock('lisbon') } },
	schema => 'CREATE TABLE customer (id int PRIMARY KEY)');
my $lisbon = $g->node('lisbon');
my $invite = '';
my $last = 0;

# Return the block of a section that begins like this.
sub block
{
	my ($heading, $first) = @_;
	my ($section) = $page =~ /^#+ \Q$heading\E\n(.*?)(?=^#|\z)/ms or die "the manual has no section \"$heading\"";
	my ($block) = grep { /^ *\Q$first\E/ } $section =~ /^ *```\w*\n(.*?)^ *```$/msg;
	die "no block of \"$heading\" begins with $first" unless defined $block;
	return $block =~ s/^ +//mgr;
}

# Paste a block into psql on a node.
sub paste
{
	my ($name, $heading, $first) = @_;
	my $text = block($heading, $first);
	my ($out, $err) = ('', '');

	$text =~ s/host=(\w+)(?:-2)?\.example/'host=127.0.0.1 port=' . $g->node($1)->port/ge;
	$text =~ s/'replp2p1:\.\.\.'/'$invite'/;
	$g->node($name)->disconnect;	# the block may drop the database
	IPC::Run::run([ 'psql', '-XAtq', $g->node($name)->connstr('app') ], '<', \$text, '>', \$out, '2>', \$err);
	unlike($err, qr/ERROR|FATAL|invalid/, "$heading: $first");
	$invite = $1 if $out =~ /(replp2p1:\S+)/;
	return;
}

# Test that health() on a node soon names the trouble and the way out.
sub named
{
	my ($name, $detail, $hint) = @_;
	ok($g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE status <> 'OK' AND detail ~ '$detail' AND hint ~ '$hint'"),
		"health() on $name: $detail") or diag($g->sql($name, 'SELECT * FROM replp2p.health()'));
}

# Test that what clients write on each node reaches the other one.
sub works
{
	my ($what) = @_;
	foreach my $name ('berlin', 'lisbon')
	{
		$last++;
		$g->sql($name, "INSERT INTO customer VALUES ($last)");
	}
	$g->sync;
	$g->same('customer', $what);
}

# Stop lisbon, change its files, and start it.
sub change_files
{
	my ($change) = @_;
	$lisbon->stop('fast');
	$change->($lisbon->data_dir);
	$lisbon->start;
}

sub run { return system_or_bail(@_) }

#
# A clock was ahead, and is set back.
#

# Of two clocks, the later one is the group's time. So berlin may apply the changes only when it sees that the
# clock of lisbon is right again.
$g->sql('berlin', 'SELECT replp2p.pause_apply()');
Replp2p->set_clock('lisbon', $HOUR);
$g->sql('lisbon', 'INSERT INTO customer VALUES (-1)');
Replp2p->set_clock('lisbon', 0);
$g->sql('lisbon', 'INSERT INTO customer VALUES (-2)');
my $now = $g->sql('berlin', 'SELECT clock_timestamp()');
$g->eventually('berlin', <<"SQL");
SELECT last_contact > timestamptz '$now' + interval '0.5 s' AND clock_offset BETWEEN '-1 min' AND '1 min'
FROM replp2p.stat_links JOIN replp2p.stat_members USING (node_name)
SQL
$g->sql('berlin', 'SELECT replp2p.resume_apply()');
named('berlin', 'changes of node "lisbon" are held', 'accept_stamps');
paste('berlin', 'A clock is ahead', 'SELECT replp2p.accept_stamps');
works('a clock that is set back');

#
# A node has moved.
#

my $port = PostgreSQL::Test::Cluster::get_free_port();
$lisbon->stop;
$lisbon->append_conf('postgresql.conf', "port = $port");
$lisbon->{_port} = $port;
$lisbon->start;
named('berlin', 'not been able to connect to node "lisbon" since .*, although that node is running: ', "set_node_dsn\\(''lisbon''");
paste('lisbon', 'A node has moved', 'SELECT replp2p.set_node_dsn');
works('a node that has moved');

change_files(sub { run('cp', '-a', $_[0], "$_[0].new"); run('rm', '-r', $_[0]); run('mv', "$_[0].new", $_[0]) });
named('lisbon', 'files were copied or moved', 'confirm_node');
paste('lisbon', 'Move the files of a node', 'SELECT replp2p.confirm_node');
works('files that have moved');

$g->set('lisbon', 'max_slot_wal_keep_size', '1GB');
named('berlin', 'max_slot_wal_keep_size is 1024 MB', 'Set max_slot_wal_keep_size to -1');
paste('lisbon', 'A setting of the server does not suit', 'ALTER SYSTEM SET max_slot_wal_keep_size');
ok($g->eventually('lisbon', q{SELECT status = 'OK' FROM replp2p.health() WHERE check_name = 'settings' AND heard IS NULL}), 'the setting is right');

#
# The owner of a table has an index whose function fails.
#

$g->ddl_alone('lisbon', q{CREATE FUNCTION code(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$});
$g->ddl_alone('lisbon', 'CREATE INDEX customer_code ON customer (code(id)) WHERE id > 1000');
$g->sql('berlin', 'INSERT INTO customer VALUES (1001), (1002)');
named('lisbon', 'the changes of node "berlin" cannot be applied', 'failed_changes');
paste('lisbon', 'Code of a table fails for each change', 'SELECT DISTINCT pg_describe_object');
paste('lisbon', 'Code of a table fails for each change', 'SET replp2p.replicate_ddl');
$g->ddl_alone('lisbon', 'DROP FUNCTION code');
works('code that failed');

#
# A clone takes the place of the node.
#

my $clone = Replp2p::Cluster->new('clone');
mkdir $clone->basedir;
change_files(sub { run('cp', '-a', $_[0], $clone->data_dir) });
$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
$clone->start;
named('berlin', 'node "lisbon" is running twice', 'Stop that clone');
$lisbon->stop;
$lisbon = $g->{nodes}{lisbon} = $clone;
paste('lisbon', 'A node is running twice', 'SELECT replp2p.confirm_node');
works('a clone that is the node now');

#
# A node has lost its state.
#

sub rejoins
{
	my ($what) = @_;
	paste('lisbon', 'Join again', 'SELECT replp2p.rejoin');
	works($what);
}

# Wait until a check is the only one that finds something critical, or does not know.
sub only_finding
{
	my ($check) = @_;
	ok($g->eventually('lisbon', "SELECT string_agg(DISTINCT check_name, ' ') = '$check' FROM replp2p.health()
		WHERE heard IS NULL AND (status IN ('CRITICAL', 'UNKNOWN') OR check_name ~ 'worker' AND status <> 'OK')"),
		"$check: nothing that only follows from that");
}

my $snapshot = $lisbon->data_dir . '.old';
change_files(sub { run('cp', '-a', $_[0], $snapshot) });
works('before the restore');
change_files(sub { run('rm', '-r', $_[0]); run('mv', $snapshot, $_[0]) });
$lisbon->psql('app', 'SELECT replp2p.confirm_node()', stderr => \my $refused);
like($refused, qr/has lost transactions .* replp2p.rejoin\(\)/s, 'a snapshot that was restored cannot be confirmed');
named('lisbon', 'restored from an older backup', 'rejoin');
rejoins('a snapshot that was restored');

change_files(sub { run('rm', '-r', glob("$_[0]/pg_replslot/replp2p_*")) });
named('berlin', 'replication slot .* is missing', 'rejoin');
only_finding('capture');
$lisbon->psql('app', 'SELECT replp2p.confirm_node()', stderr => \$refused);
like($refused, qr/has lost its replication slot.* replp2p.rejoin\(\)/s, 'nor can a node without a slot, such as a base backup');
rejoins('a slot that was lost');

change_files(sub { run('rm', '-r', glob("$_[0]/replp2p/*/log")) });
named('berlin', 'change log of this node is missing', 'rejoin');
only_finding('own_log');
rejoins('change logs that were lost');

change_files(sub { run('rm', glob("$_[0]/replp2p/*/node.key")) });
named('lisbon', 'key file .* is missing', 'rejoin');
paste('berlin', 'Join again', 'SELECT replp2p.evict_node');
$g->sql('lisbon', "SELECT replp2p.rejoin('$invite')");
$g->ready('lisbon');
works('a key that was lost');

#
# The disk fills up.
#

paste('berlin', 'The disk fills up', 'SELECT origin');
change_files(sub {
	my ($log) = glob("$_[0]/replp2p/*/log");
	my ($oid) = $log =~ m{/(\d+)/log$};
	my $disk = PostgreSQL::Test::Utils::tempdir;
	my $script = block('The disk fills up', 'mv ') =~ s{/bigdisk}{$disk}gr =~ s/16384/$oid/gr;
	local $ENV{PGDATA} = $_[0];
	run('sh', '-e', '-c', $script);
});
works('change logs on another disk');

my ($disk) = map { readlink } glob($lisbon->data_dir . '/replp2p/*/log');
change_files(sub { run('mv', $disk, "$disk.away") });
named('lisbon', "there is no folder \"$disk\"", 'mount it');
only_finding('own_log');
$lisbon->psql('app', 'SELECT replp2p.rejoin()', stderr => \my $unmounted);
like($unmounted, qr/the folder "$disk" of the change logs is missing.*Mount its disk/s, 'rejoin() says so, too');
run('mv', "$disk.away", $disk);
$g->up('lisbon');
works('a disk that was not mounted');

change_files(sub { run('rm', '-r', $disk) });
mkdir $disk, 0700;
named('lisbon', 'change log of this node is missing', 'rejoin');
rejoins('a disk that was lost');

#
# The database is dropped.
#

my $stderr;
$lisbon->psql('postgres', 'DROP DATABASE app', stderr => \$stderr);
like($stderr, qr/it is a member of a replp2p group.*leave_group.*FORCE.*evict_node/s, 'DROP DATABASE is refused');
paste('lisbon', 'Remove a node', '\connect');
paste('berlin', 'Remove a node', 'SELECT replp2p.evict_node');
$lisbon->safe_psql('postgres', 'CREATE DATABASE app');
Replp2p::create_extension($lisbon);
$g->{names} = ['berlin'];
$g->join('lisbon', 'berlin');
works('a database that was dropped');

#
# The node leaves and comes back.
#

paste('lisbon', 'Remove a node', 'SELECT replp2p.leave_group');
ok($g->eventually('lisbon', 'SELECT count(*) = 0 FROM replp2p.stat_members'), 'lisbon has left');
paste('lisbon', 'Empty a database', '\connect');
my $preflight = sprintf("SELECT string_agg(check_name || ' ' || detail, ' ') FROM replp2p.preflight('%s') WHERE status <> 'OK'", $g->dsn_of('berlin'));
is($g->sql('lisbon', $preflight), '', 'preflight() has nothing against a join');
$g->sql('lisbon', 'CREATE TABLE customer (id int PRIMARY KEY, email text UNIQUE)');
is($g->sql('lisbon', $preflight), 'dsn relations that exist both here and in the database of the dsn: 1 (public.customer)',
	'but against a table that is in the way');
$g->sql('lisbon', 'DROP TABLE customer');
$g->{names} = ['berlin'];
$g->join('lisbon', 'berlin');
works('a database that was emptied');

done_testing();
