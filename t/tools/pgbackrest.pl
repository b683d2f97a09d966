# pgBackRest restores one node, a copy that is only looked at, and the whole group to a point in time.
use strict;
use warnings;
use File::Path qw(rmtree);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING, $KEY_IS_LOST, qr/^rejoin: /);

my $folder = $PostgreSQL::Test::Utils::tmp_check;
my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.dead_after = 2\narchive_mode = on\n", schema => Replp2p::Ledger->schema . <<'SQL');
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counted VALUES (1, 0);
CREATE TABLE placed (id int PRIMARY KEY); INSERT INTO placed VALUES (1);
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter'); SELECT replp2p.set_placement('placed', 2, '{b,c}')});
$g->eventually('a', q{SELECT pg_relation_size('placed') = 0}) or die 'a keeps its replica';
my $config = "--config=$folder/pgbackrest.conf";
append_to_file("$folder/pgbackrest.conf",
	"[global]\nrepo1-path=$folder/repo\nlock-path=$folder\nspool-path=$folder\nlog-level-file=off\nstart-fast=y\ncompress-type=lz4\n");

sub backrest
{
	my ($name, @arguments) = @_;
	system_or_bail('pgbackrest', $config, "--stanza=$name", @arguments);
}

sub archive
{
	my ($name) = @_;
	backrest($name, 'check');
}

sub restore
{
	my ($name, $server, @options) = @_;

	rmtree($server->data_dir);
	backrest($name, 'restore', '--pg1-path=' . $server->data_dir, @options);
	$server->append_conf('postgresql.conf', 'port = ' . $server->port);
	$server->start;
	$server->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()') or die 'the recovery does not end';
}

sub ledger { return Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } $g->names) }

my $ledger = ledger();
foreach my $name ($g->names)
{
	my $server = $g->node($name);

	append_to_file("$folder/pgbackrest.conf", sprintf("[$name]\npg1-path=%s\npg1-port=%d\npg1-socket-path=%s\n", $server->data_dir, $server->port, $server->host));
	backrest($name, 'stanza-create');
	$g->set($name, 'archive_command', "pgbackrest $config --stanza=$name archive-push %p");
	backrest($name, 'backup', '--type=full');
}

my $copy = Replp2p::Cluster->new('copy');
my $membership = $g->sql('a', q{SELECT count(*) FROM replp2p.membership WHERE change IN ('a', 'e')});
restore('b', $copy, '--archive-mode=off');
ok($copy->poll_query_until('postgres', q{SELECT bool_or(status = 'CRITICAL') FROM replp2p.health()}), 'health() names a copy that is only looked at');
isnt($copy->psql('postgres', 'DELETE FROM ledger'), 0, 'it refuses writes');
ok($ledger->advances, 'the node itself goes on');
is($g->sql('a', q{SELECT count(*) FROM replp2p.membership WHERE change IN ('a', 'e')}), $membership, 'and so does the group');
$copy->stop;

# The last writes are only in the archive.
$g->set($_, 'replp2p.unreachable_peers', 'a') foreach 'b', 'c';
$ledger->advances;
$g->node('a')->stop;
$g->set($_, 'replp2p.unreachable_peers', '') foreach 'b', 'c';
restore('a', $g->node('a'));
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($ledger->advances, 'a restored node accepts writes after rejoin()');
$ledger->stop;
$ledger->kept($g, 'one node');

my $time = $g->sql('a', 'SELECT now()');
$g->sql($_, 'INSERT INTO ledger DEFAULT VALUES; UPDATE counted SET n = n + 100') foreach $g->names;
$g->ddl('DROP TABLE ledger');
archive($_), $g->node($_)->stop foreach $g->names;
restore($_, $g->node($_), '--type=time', "--target=$time", '--target-action=promote') foreach $g->names;
$g->node('a')->psql('postgres', 'SELECT replp2p.rejoin()', stderr => \my $refusal);
like($refusal, qr/HINT.*restore_group/, 'rejoin() names the call for a whole group');
$g->sql('a', 'SELECT replp2p.restore_group()');
$g->node('b')->psql('postgres', 'SELECT replp2p.restore_group()', stderr => \$refusal);
like($refusal, qr/already restored on node "a"/, 'a second node cannot begin another history');
$g->sql($_, 'SELECT replp2p.rejoin()') foreach 'b', 'c';
$g->ready($_) foreach 'b', 'c';
my $later = ledger();
ok($later->advances, 'all nodes accept writes');
$later->stop;
$ledger->kept($g, 'up to the point in time');
$later->kept($g, 'after the restore');
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach $g->names;
$g->sql($_, 'UPDATE counted SET n = n + 1') foreach $g->names;
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach $g->names;
$g->sync;
is(join(' ', $g->sql_all('SELECT n FROM counted')), '3 3 3', 'the counter has gone back, and still merges');
ok($g->eventually($_, 'SELECT count(*) = 1 FROM placed'), "$_ reads the placed table") foreach $g->names;
like(join('', map { $g->findings($_, 'conflicts') } 'b', 'c'), qr/taken back/, 'health() warns that its rows are those of one backup');

done_testing();
