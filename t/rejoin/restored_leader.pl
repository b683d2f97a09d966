# A group with a leader goes back in time. The base backups are older than its first election.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backup;
use Replp2p::Ends;
use Replp2p::Leader;

may_end($SLOT_IS_MISSING);

my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}wal_keep_size = 1GB\nmax_wal_senders = 4\n", schema => 'CREATE TABLE t (id serial PRIMARY KEY)');

back_up_online($g, $_) foreach $g->names;
leader_set($g, 'b');
$g->sql('b', 'INSERT INTO t SELECT FROM generate_series(1, 10)');
$g->sync;
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.leader_mode') or die;
$g->sql_all(q{SELECT pg_create_restore_point('before')});
$g->sql('b', 'DELETE FROM t');
$g->sync;
$_->stop foreach $g->nodes;
foreach my $node ($g->nodes)
{
	my ($data, $base) = ($node->data_dir, $node->basedir);

	rename($data, "$base/lost") && rename("$base/old_data", $data) or die $!;
	$node->append_conf('postgresql.conf',
		"restore_command = 'cp $base/lost/pg_wal/%f %p'\nrecovery_target_name = 'before'\nrecovery_target_action = promote");
	$node->set_recovery_mode;
	$node->start;
	$node->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()') or die;
}

like(($g->node('a')->psql('postgres', 'SELECT replp2p.restore_group()'))[2], qr/the group had a leader/, 'restore_group() speaks of the leader');
is(leader_await($g, 'a'), 'a', 'the restored node leads');
$g->sql('a', 'INSERT INTO t DEFAULT VALUES');
foreach my $name (qw(b c))
{
	$g->sql($name, 'SELECT replp2p.rejoin()');
	$g->ready($name);
	like(refusal($g, $name, 'INSERT INTO t VALUES (0)'), qr/25006: .*not the leader/, "$name refuses writes when it is back");
}
all_follow($g);
$g->node('a')->stop;
is($g->sql(leader_await($g, qw(b c)), 'INSERT INTO t DEFAULT VALUES; SELECT count(*) FROM t'), 12, 'and another node can take over, with all rows');

$g->stop;
done_testing();
