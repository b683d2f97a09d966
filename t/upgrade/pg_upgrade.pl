# pg_upgrade of a node makes a clone of the node, which is not a node itself, and says so.
#
# The test upgrades a node of a group of two by pg_upgrade, which contrib/docs/upgrades.md advises
# against ("Not with pg_upgrade"). pg_upgrade must end without an error, because the old cluster may
# be unusable by then. From PostgreSQL 17 on it also copies the replication slot of the node.
# Nothing would ever use that slot, so it must be dropped, or the new cluster keeps its WAL forever.
# Then the test makes the database a node again, as upgrades.md says.
#
# This needs a second server of another major version: see t/upgrade/major_upgrade.pl.
use strict;
use warnings;
use File::Basename qw(dirname);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my ($old, $new, $majors_differ) = Replp2p->two_servers;
my $carries_slots = Replp2p::server_version($old) >= 170000;
if (!$majors_differ)
{
	done_testing();
	exit;
}

# PostgreSQL 18 has checksums by default, and pg_upgrade requires the same on both sides
my @checksums = (initdb => ['--data-checksums']);
my $g = Replp2p->group([qw(a b)], install_path => dirname($old), @checksums, conf => "autovacuum = off\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my $node = $g->node('a');
$g->sql('a', "INSERT INTO t VALUES (1, 'before')");
$g->sync;

# Some minor versions set an option of columns that earlier ones do not know, even those of a newer
# major version. Then pg_upgrade fails for any database, and the available packages may be such a
# pair.
$g->sql('a', "UPDATE pg_attribute SET attoptions = NULL WHERE attoptions::text ~ 'pg_attver='");

# pg_upgrade refuses a slot with unread commits, so autovacuum is off. If the server has the setting
# output_plugin_libraries, pg_upgrade also refuses a slot whose plugin is not listed.
my $end = $g->sql('a', 'SELECT pg_current_wal_insert_lsn()');
ok($g->eventually('a', "SELECT confirmed_flush_lsn >= '$end' FROM pg_replication_slots"), 'all is captured');
my $allows = `$new/postgres --describe-config` =~ /^output_plugin_libraries\t/m;
my $upgraded = $g->add_cluster('upgraded', install_path => dirname($new), @checksums, no_extension => 1,
	conf => $allows ? "output_plugin_libraries = 'pgoutput, replp2p'\n" : '');
$_->stop foreach $node, $upgraded;
chdir $PostgreSQL::Test::Utils::tmp_check or die $!;
command_ok([ "$new/pg_upgrade", '--no-sync', '--retain', '-d', $node->data_dir, '-D', $upgraded->data_dir, '-b', $old, '-B', $new,
		'-s', $node->host, '-p', $node->port, '-P', $upgraded->port ], 'pg_upgrade of a node');
my ($server_log) = glob $upgraded->data_dir . '/pg_upgrade_output.d/*/log/pg_upgrade_server.log';
unlike(slurp_file($server_log), qr/ replp2p \w+ (?:LOG|WARNING|ERROR|FATAL):/, 'no worker runs in its servers');
$upgraded->start;
ok($g->eventually('upgraded', 'SELECT count(*) = 0 FROM pg_replication_slots'), 'no slot keeps WAL in the new cluster');

# The messages on both sides
$upgraded->psql('postgres', 'SELECT * FROM replp2p.health()', stderr => \my $message);
like($message, qr/ERROR:  this database is a clone of a node, not a node\n.*HINT:  Run DROP EXTENSION/s, 'health() there');
$g->sql('b', sprintf("SELECT replp2p.set_node_dsn('a', '%s')", $g->dsn_of('upgraded')));
ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'members' AND detail ~ 'there is no node in this database'"),
	'and of the other member');

# The repair
$g->sql('b', "SELECT replp2p.evict_node('a')");
$g->{names} = ['b'];
$g->sql('upgraded', 'DROP EXTENSION replp2p; DROP TABLE t');
Replp2p::create_extension($upgraded);
$g->join('upgraded', 'b');
$g->sql($_, "INSERT INTO t VALUES (ascii('$_'), 'after')") foreach $g->names;
$g->sync;
$g->same('t', 'the upgraded database is a node of its own');
$_->stop foreach $upgraded, $g->node('b');
done_testing();
