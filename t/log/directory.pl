# The change logs can be on another file system. While a member is down, health() says when the disk
# will be full, and that the member can be evicted. Nothing is left when the node ends. A clone of
# the node has a link to the same logs, and leaves them alone.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $disk = PostgreSQL::Test::Utils::tempdir;
my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1s\n",
	options => { a => { conf => "replp2p.dead_after = 1s\nreplp2p.log_directory = '$disk'\n" } },
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');

my ($link) = glob($g->node('a')->data_dir . '/replp2p/*/log');
like(readlink($link), qr/^\Q$disk\E\//, 'the logs are in the directory of the setting');
$g->sql($_, "INSERT INTO t VALUES (ascii('$_'), '$_')") foreach 'a', 'b';
$g->sync;
$g->restart('a', 'fast');
$g->up('a');
$g->sync;
$g->same('t', 'the node works with them');

my $a = $g->node('a');
my $clone = Replp2p::Cluster->new('clone');
$a->stop('fast');
mkdir $clone->basedir;
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $a->data_dir, $clone->data_dir);
$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
$clone->start;
ok($g->wait_until(sub { slurp_file($clone->logfile) =~ /change logs in .* may be in use by another server/ }),
	'a clone does not write to the logs');
$a->start;
$g->up('a');
# an operator decides for the clone by mistake, and then gets rid of it
$clone->safe_psql('postgres', 'SELECT replp2p.confirm_node()');
ok($g->wait_until(sub { slurp_file($clone->logfile) =~ /change log .* is in use by another server/ }),
	'not even if an operator decides for it while the node is running');
$clone->safe_psql('postgres', 'DROP EXTENSION replp2p CASCADE');
ok($g->wait_until(sub { slurp_file($clone->logfile) =~ /removed slot, origins and files/ }), 'the clone becomes a usual database');
like(slurp_file($clone->logfile), qr/change logs in directory "\Q$disk\E.*" are not removed/, 'says that it leaves the logs');
$clone->stop;
$g->sql('a', 'SELECT replp2p.confirm_node()');
$g->sql($_, "INSERT INTO t VALUES (ascii('$_') + 100, '$_')") foreach 'a', 'b';
$g->restart('a', 'fast');
$g->up('a');
$g->sync;
$g->same('t', 'and the node goes on');

# The node was moved, and the operator says so. Then the logs are its own.
my ($key) = glob($a->data_dir . '/replp2p/*/node.key');
$a->stop('fast');
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $key, "$key.moved");
rename("$key.moved", $key) or die $!;
$a->start;
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'clones' AND status = 'CRITICAL'}),
	'a node whose files were moved waits for the operator');
$g->set('b', 'replp2p.unreachable_peers', 'a');
$g->set('a', 'replp2p.unreachable_peers', 'b');
ok($g->eventually('a', 'SELECT NOT bool_or(connected) FROM replp2p.stat_links'), 'it has no contact');
$a->psql('postgres', 'SELECT replp2p.confirm_node()', stderr => \my $refused);
like($refused, qr/cannot be confirmed, because it has no contact with another member/, 'it might be an older backup');
$g->set($_, 'replp2p.unreachable_peers', undef) foreach 'a', 'b';
$g->sql('a', 'SELECT replp2p.confirm_node()');
$g->sql($_, "INSERT INTO t VALUES (ascii('$_') + 200, '$_')") foreach 'a', 'b';
$g->sync;
$g->same('t', 'and then goes on with its logs');

$g->node('b')->stop;
# so much that any disk would be full in a week
$g->sql('a', "INSERT INTO t SELECT i, (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 100) j)
	FROM generate_series(1000, 16000) i");
my $finding = "FROM replp2p.health() WHERE check_name = 'log_size' AND detail ~ 'disk of the change logs will be full in '";
ok($g->eventually('a', "SELECT count(*) = 1 $finding"), 'health() says when the disk will be full');
like($g->sql('a', "SELECT hint $finding"), qr/Start node "b".*evict_node\(\)/, 'and what to do');

$g->set('a', 'replp2p.max_log_size', '16MB');
like($g->sql('a', "SELECT detail || ' ' || hint FROM replp2p.health() WHERE check_name = 'log_size' AND detail ~ 'of 16 MB'"),
	qr/kept for node "b" If node "b" is down, start it/, 'also if the logs are too large');

$g->sql('a', "SELECT replp2p.evict_node('b')");
ok($g->eventually('a', "SELECT count(*) = 0 $finding"), 'evicting the member ends that');
$g->sql('a', 'SELECT replp2p.leave_group()');
ok($g->wait_until(sub { !glob("$disk/*") }), 'a node that has left leaves nothing there');

done_testing();
