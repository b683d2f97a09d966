# A promoted standby becomes the node without a call, as often as it happens, and no acknowledged write is lost.
#
# Node a runs on one of three servers. Both standbys are older than the group, so they have none of its files.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;
use Replp2p::Ends;

may_end($KEY_IS_LOST, qr/^rejoin: no other member has invited/);

my $conf = "replp2p.dead_after = 2\nmax_wal_senders = 6\nwal_retrieve_retry_interval = 100ms\n";
my @servers = Replp2p->cluster('s0', conf => $conf);
$servers[0]->safe_psql('postgres', Replp2p::Ledger->schema . 'CREATE TABLE big AS SELECT generate_series(1, 20000) id, 0 n; ALTER TABLE big ADD PRIMARY KEY (id)');
$servers[0]->safe_psql('postgres', <<'SQL');
CREATE TABLE keyless (v int); GRANT INSERT ON keyless TO PUBLIC;
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO keyless VALUES (1); RETURN NULL; END';
CREATE TRIGGER note AFTER INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION note();
SQL
$servers[0]->backup('early');
$servers[0]->append_conf('postgresql.conf', 'wal_keep_size = 128MB');    # for the third server
$servers[0]->reload;
foreach my $n (1, 2)
{
	$servers[$n] = Replp2p::Cluster->new("s$n");
	$servers[$n]->init_from_backup($servers[0], 'early');
	follow($n, 0);
}
my $hosts = 'host=127.0.0.1,127.0.0.1,127.0.0.1 dbname=postgres port=' . join ',', map { $_->port } @servers;
my $g = bless { names => ['a'], nodes => { a => $servers[0] } }, 'Replp2p';
$g->sql('a', "SELECT replp2p.create_group('a', '$hosts user=peer')");
$g->ready('a');
$g->add_cluster('b', conf => $conf);
$g->join('b', 'a');
my $members = q{SELECT count(*) FROM replp2p.membership WHERE node_name = 'a' AND change IN ('c', 'a')};

# Start a server as a standby of another one.
sub follow
{
	my ($n, $primary) = @_;

	$servers[$n]->stop if $servers[$n]->{_pid};
	$servers[$n]->append_conf('postgresql.conf', sprintf("primary_conninfo = 'host=127.0.0.1 port=%d application_name=s$n'", $servers[$primary]->port));
	$servers[$n]->set_standby_mode;
	$servers[$n]->start;
	$servers[$primary]->wait_for_catchup("s$n");
}

sub promote { $servers[ $_[0] ]->promote; takes_over(@_) }

sub takes_over
{
	my ($n) = @_;

	$g->{nodes}{a} = $servers[$n];
	$g->eventually('a', 'SELECT replp2p.is_ready(true)') or die $g->sql('a', q{SELECT * FROM replp2p.health() WHERE status <> 'OK'});
}

my $ledger = Replp2p::Ledger->start(a => "$hosts target_session_attrs=read-write", b => $g->node('b')->connstr('postgres'));
$g->position_is_current('a');
foreach my $switch ([ 0, 1 ], [ 1, 0 ])
{
	my ($from, $to) = @$switch;

	# the last writes reach the standby, but not the group
	$g->set('b', 'replp2p.unreachable_peers', 'a');
	$ledger->advances or die 'no writes';
	$g->sql('a', 'UPDATE big SET n = n + 1 WHERE id = 1; SELECT pg_switch_wal()');
	$servers[$from]->stop;
	$g->set('b', 'replp2p.unreachable_peers', '');
	promote($to);
	ok($ledger->advances, "clients write again on s$to");
	$ledger->kept($g, "from s$from to s$to");
	follow($from, $to);
	ok($servers[$from]->poll_query_until('postgres', 'SELECT count(*) = 0 FROM pg_replication_slots'), 'the demoted primary keeps no slot');
}
is($g->sql('b', 'SELECT sum(n) FROM big'), 2, 'the unsent updates are in the group');

# The standby lacks writes that the group has.
follow(2, 0);
$servers[0]->backup('late');
$servers[1]->stop;
$servers[2]->safe_psql('postgres', q{ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()});
$ledger->advances or die 'no writes';
$ledger->stop;
$g->sql('a', 'DELETE FROM big WHERE id = 2');
$g->sync;
$servers[0]->stop('immediate');
promote(2);
$ledger->kept($g, 'a standby that was behind');
$g->same('big');
is($g->sql('a', 'SELECT count(*) FROM big') . ' ' . $g->sql('a', 'SELECT count(*) FROM replp2p.conflicts'), '19999 0', 'its old rows are no writes');
unlike(join('', map { slurp_file($_->logfile) } @servers), qr/reading all rows of table "public.(big|keyless)"/, 'no failover has read a whole table');
is(join(' ', $g->sql_all('SELECT count(*) - (SELECT count(*) FROM ledger) FROM keyless')), '0 0', 'equal rows without a key are neither lost nor doubled');

# Return a new server from a backup. It has the port of a stopped one, so the dsn leads there.
sub server_replace
{
	my ($n, $name, $source, $backup) = @_;
	my $server = Replp2p::Cluster->new($name, port => $servers[$n]->port);

	$server->init_from_backup($source, $backup);
	truncate $server->data_dir . '/postgresql.auto.conf', 0;
	return $servers[$n] = $server;
}

my $first = $servers[0];
my $gave_up = q{SELECT count(*) = 1 FROM replp2p.health() WHERE detail ~ 'promoted standby, and does not take'};
$servers[2]->backup('last');
server_replace(0, 'rival', $servers[2], 'last'), follow(0, 2);
$servers[0]->promote;
ok($servers[0]->poll_query_until('postgres', $gave_up), 'a promoted standby gives up if its primary still runs');
is($g->sql('b', $members) . $g->sql('a', 'SELECT replp2p.is_ready(true)'), '4t', 'the primary stays the node');
$servers[0]->stop;

server_replace($_, "new$_", $servers[2], 'last'), follow($_, 2) foreach 0, 1;
$servers[2]->stop;
$servers[0]->promote;
$servers[1]->promote;
takes_over(0);
ok($servers[1]->poll_query_until('postgres', $gave_up), 'of two promoted standbys, one gives up');
$servers[1]->psql('postgres', 'DELETE FROM big', stderr => \my $refusal);
like($refusal, qr/does not accept writes/, 'it refuses writes');
is($g->sql('b', $members), 5, 'and only one has become the node');
$servers[$_]->stop foreach 0, 1;

$g->{nodes}{a} = server_replace(0, 'restored', $first, 'late');
$servers[0]->start;
ok($g->eventually('a', q{SELECT bool_or(status = 'CRITICAL') AND NOT bool_or(detail ~ 'joins its group again') FROM replp2p.health()}), 'a backup waits for a call');
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->ready('a');
$ledger->kept($g, 'a backup that is older than two failovers');
is($g->sql('b', 'SELECT count(*) FROM big'), 19999, 'it brings back no deleted row');

$servers[0]->stop;
$g->sql('b', q{SELECT replp2p.evict_node('a')});
server_replace(0, 'stolen', $first, 'late')->start;
$servers[0]->psql('postgres', 'SELECT replp2p.rejoin()', stderr => \$refusal);
like($refusal, qr/you were evicted from the group/, 'after evict_node(), it admits nobody');

done_testing();
