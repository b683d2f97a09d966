# While commits wait for a dead member, the group can change: a node joins, and the dead one is evicted.
#
# The copy of the joining node contains commits that still wait, and that nobody sees on their own node. Beside replp2p,
# a real standby can be one of the nodes for which commits wait. All databases of the server share one queue, so health()
# says which of them holds it up.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ],
	conf => "synchronous_standby_names = 'replp2p'\nreplp2p.synchronous_nodes = all\nmax_wal_senders = 6\nhot_standby = on\nreplp2p.dead_after = 2s\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');

# Insert a row on a, in the background.
sub insert
{
	my ($id) = @_;
	return $g->client('a', '', 'psql', '-XAtq', '-c', 'SET synchronous_commit = remote_apply', '-c', "INSERT INTO t VALUES ($id, 'waits')");
}

sub waiting
{
	my ($name, $count) = @_;
	return $g->eventually($name, "SELECT count(*) = $count FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
}

# a member counts when a knows that it has joined
ok($g->eventually('a', q{SELECT count(*) = 3 FROM replp2p.stat_members WHERE state = 'active'}), 'all have joined');

# Commits wait for a moment all the time while a node joins by the same one.
my $script = $g->node('a')->basedir . '/load.sql';
append_to_file($script, "\\set id random(1000, 1000000)\nINSERT INTO t VALUES (:id) ON CONFLICT DO NOTHING;\n");
my $load = $g->pgbench('a', '-n', '-f', $script, '-c', 8, '-T', 600);
my @more = (conf => "synchronous_standby_names = 'replp2p'\nreplp2p.synchronous_nodes = all\nmax_wal_senders = 6\n");
$g->add_cluster('d', @more);
$g->join('d', 'a');
pass('a node joins while commits wait for members that answer');
$g->halt($load);
$g->sync;
$g->sql('a', q{DELETE FROM t; INSERT INTO t VALUES (10, 'old'), (11, 'old')});
$g->sync;

$g->node('c')->stop('immediate');
my @clients = map { insert($_) } 1 .. 3;
push @clients, $g->client('a', '', 'psql', '-XAtq', '-c', q{BEGIN; SAVEPOINT s; UPDATE t SET v = 'new' WHERE id = 10; RELEASE s; DELETE FROM t WHERE id = 11; COMMIT});
ok(waiting('a', 4), 'commits wait for a dead member');
my $shown = q{SELECT string_agg(id || v, ',' ORDER BY id) FROM t};
is($g->sql('a', $shown), '10old,11old', 'and are invisible');

$g->add_cluster('e', @more);
$g->join('e', 'a');
ok(waiting('a', 4), 'a node joins meanwhile');
is($g->sql('e', $shown), '1waits,2waits,3waits,10new', 'and has what they have written');
my (undef, undef, $err) = $g->node('e')->psql('postgres', q{SELECT * FROM replp2p.verify('t')});
like($err, qr/could not compare the tables on all nodes.*Node "c"/s, 'the other nodes can be compared');
unlike($err, qr/Node "[abde]"|in time/, 'although commits wait on one of them');

# The server has not marked the rows as committed: then this would see the new version, and not wait.
(undef, undef, $err) = $g->node('a')->psql('postgres', q{SET synchronous_commit = local; SET lock_timeout = '100ms'; UPDATE t SET v = v || '!' WHERE id = 10});
like($err, qr/lock timeout/, 'another session waits for the lock of such a commit');
is($g->sql('a', $shown), '10old,11old', 'and sees nothing of it');

$g->sql('a', q{SELECT replp2p.evict_node('c')});
is($g->succeeded(@clients), 4, 'the commits return when the dead member is evicted');
@{ $g->{names} } = grep { $_ ne 'c' } @{ $g->{names} };
$g->sync;
$g->same('t');

# A real standby beside replp2p.
$g->node('a')->backup('backup');
my $standby = Replp2p::Cluster->new('standby');
$standby->init_from_backup($g->node('a'), 'backup', has_streaming => 1);
$standby->append_conf('postgresql.conf', "synchronous_standby_names = ''\n");
$standby->start;
$g->set('a', 'synchronous_standby_names', 'FIRST 2 (replp2p, standby)');
ok($g->eventually('a', q{SELECT count(*) = 2 FROM pg_stat_replication WHERE sync_state = 'sync'}), 'replp2p and a standby are synchronous');
is($g->succeeded(insert(4)), 1, 'a commit returns');
is($standby->safe_psql('postgres', 'SELECT count(*) FROM t'), 5, 'the standby shows it');
is($g->sql('b', 'SELECT count(*) FROM t'), 5, 'and the other nodes');
$standby->stop;
@clients = insert(5);
ok(waiting('a', 1), 'without the standby, a commit waits');
$standby->start;
is($g->succeeded(@clients), 1, 'until it is back');
$standby->stop;
$g->set('a', 'synchronous_standby_names', 'replp2p');

# Another database of the server belongs to a group of its own.
sub other { my ($name, $sql) = @_; return $g->node($name)->safe_psql('other', $sql) }
sub health_says
{
	my ($pattern) = @_;
	return $g->eventually('a', "SELECT detail LIKE '$pattern' FROM replp2p.health() WHERE check_name = 'synchronous' AND heard IS NULL");
}
my %other = map { $_ => Replp2p::dsn($g->node($_), 'other') } 'a', 'b';
foreach my $name ('a', 'b')
{
	$g->sql($name, 'CREATE DATABASE other');
	Replp2p::create_extension($g->node($name), 'other');
}
other('a', "SELECT replp2p.create_group('a', '$other{a}')");
other('a', q{SELECT replp2p.wait_for_ready('3 minutes')});
other('a', 'CREATE TABLE o (id int PRIMARY KEY); INSERT INTO o VALUES (1)');
$g->set('a', 'replp2p.synchronous_nodes', 1);
@clients = insert(6);
ok($g->eventually('a', 'SELECT count(*) = 1 FROM t WHERE id = 6'), 'a new group with a single node holds up no commit')
	or BAIL_OUT('the next commits would wait, too');
is($g->succeeded(@clients), 1, 'it returns');

my $invite = other('a', 'SELECT replp2p.create_invite()');
other('b', "SELECT replp2p.join_group('b', '$other{b}', '$invite')");
other('b', q{SELECT replp2p.wait_for_ready('3 minutes')});
other('b', 'SELECT replp2p.leave_group()');
ok($g->node('a')->poll_query_until('other', q{SELECT state = 'left' FROM replp2p.stat_members WHERE node_name = 'b'}), 'its second node leaves');
@clients = insert(7);
ok(waiting('a', 1), 'now commits wait for another one');
ok(health_says('%waiting for other nodes%database "other"%0 of 1 nodes%'), 'health() names the database that holds them up')
	or diag($g->findings('a', 'synchronous'));
$g->set('a', 'replp2p.synchronous_nodes', 'majority');
is($g->succeeded(@clients), 1, 'they return when the setting asks for no other node there');

# Capture does not read the WAL.
my $capture = $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p capture' AND datname = current_database()});
$g->suspend('a', $capture);
@clients = insert(8);
ok(health_says('%waiting for other nodes%capture worker has not read%'), 'health() says that commits wait for capture')
	or diag($g->findings('a', 'synchronous'));
kill 'CONT', $capture;
is($g->succeeded(@clients), 1, 'they return when it continues');

done_testing();
