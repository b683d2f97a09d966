# With replp2p.rejoin = manual, a promoted standby is not a node, and says so. It has no change logs
# and no slot of the node, even if the server synchronizes slots (PostgreSQL 17). It writes nothing
# into the group, whether it was made before or after the database became a node, and clients get an error.
# If the former primary is lost, the standby can take its place.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(
	$KEY_IS_LOST,
	qr/^rejoin: (?:no other member has invited|the dsn does not connect)/);

my $syncs = Replp2p->major >= 17;
my $a = Replp2p->cluster('a', conf => "max_wal_senders = 6\nreplp2p.rejoin = manual\n");
$a->safe_psql('postgres', 'CREATE TABLE t (id int PRIMARY KEY, v text)');

# Start a standby of a with its own physical slot.
sub standby
{
	my ($name) = @_;
	my $standby = Replp2p::Cluster->new($name);
	$a->safe_psql('postgres', "SELECT pg_create_physical_replication_slot('$name')");
	$a->backup($name);
	$standby->init_from_backup($a, $name, has_streaming => 1);
	my $to = $a->connstr('postgres');
	$to =~ s/'/''/g;
	$standby->append_conf('postgresql.conf', "primary_slot_name = '$name'\nprimary_conninfo = '$to'\nhot_standby_feedback = on\n");
	$standby->append_conf('postgresql.conf', "sync_replication_slots = on\n") if $syncs;
	$standby->start;
	return $standby;
}

my %standby = (before => standby('before'));
my $g = bless { names => [], nodes => { a => $a } }, 'Replp2p';
$a->safe_psql('postgres', sprintf("SELECT replp2p.create_group('a', '%s')", $g->dsn_of('a')));
$g->ready('a');
push @{ $g->{names} }, 'a';
$g->add_cluster('b');
$g->join('b', 'a');
$g->sql('a', "INSERT INTO t VALUES (1, 'one')");
$g->sync;
$standby{after} = standby('after');
$g->sql('a', "INSERT INTO t VALUES (2, 'two')");
$g->sync;
if ($syncs)
{
	is($g->sql('a', "SELECT failover FROM pg_replication_slots WHERE slot_name ~ '^replp2p_'"), 'f', "the node's slot is not for standbys");
	$standby{after}->poll_query_until('postgres', "SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type = 'slotsync worker'");
}
$a->wait_for_catchup($_, 'replay') foreach 'before', 'after';

# A standby is promoted while the primary runs. It must not take its place.
my ($out, $err);
$g->{nodes}{promoted} = $standby{after};
$standby{after}->append_conf('postgresql.conf', "replp2p.dead_after = '1s'\n");
$standby{after}->promote;
$standby{after}->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()');
$standby{after}->reload;
my $rejoin = sprintf("SELECT replp2p.rejoin(dsn => '%s')", $g->dsn_of('promoted'));
isnt($standby{after}->psql('postgres', $rejoin, stderr => \$err), 0, 'a promoted standby does not join while the primary runs');
like($err, qr/another server runs as this node.*HINT:  Stop one of the two servers.*DROP EXTENSION/s, 'and nobody is told to evict that one');
delete $g->{nodes}{promoted};
is($g->sql('b', q{SELECT state FROM replp2p.stat_members WHERE node_name = 'a'}), 'active', 'the primary is a member');
$a->stop('fast');

foreach my $name ('after', 'before')
{
	my $standby = $standby{$name};
	$standby->promote if $name eq 'before';
	$standby->poll_query_until('postgres', 'SELECT NOT pg_is_in_recovery()');
	my $stderr;
	$standby->psql('postgres', "INSERT INTO t VALUES (3, 'of a promoted standby')", stderr => \$stderr);
	like($stderr, qr/this node does not accept writes/, "$name: clients get an error") if $name eq 'after';
}
ok($standby{after}->poll_query_until('postgres', "SELECT count(*) = 1 FROM replp2p.health()
	WHERE status = 'CRITICAL' AND check_name = 'capture' AND detail ~ 'slot.*missing' AND hint ~ 'replp2p.rejoin'"),
	'a standby made after the node says what to do') or diag($standby{after}->safe_psql('postgres', 'SELECT * FROM replp2p.health()'));
my $before = $standby{before};
my $critical = "SELECT hint FROM replp2p.preflight() WHERE status = 'CRITICAL'";
ok($before->poll_query_until('postgres', "SELECT detail ~ 'promoted standby, and does not take' AND hint ~ 'DROP EXTENSION' FROM replp2p.health()"),
	'one made before it says so, too');
isnt($before->psql('postgres', "INSERT INTO t VALUES (5, 'lost')", stderr => \$err), 0, 'clients get an error there, too');
like($err, qr/does not accept writes, because its key file is missing/, 'which says why');
like($before->safe_psql('postgres', $critical), qr/promoted standby, save what only it has, run DROP EXTENSION/, 'which says what to do');
$before->safe_psql('postgres', 'DROP EXTENSION replp2p');
Replp2p::create_extension($before);
is($before->safe_psql('postgres', $critical), '', 'and that it can be a node then');
$g->sql('b', "INSERT INTO t VALUES (4, 'of b')");
is($g->sql('b', 'SELECT string_agg(id::text, $$ $$ ORDER BY id) FROM t'), '1 2 4', 'the group has got nothing of them');

# The standby takes the place of the node that is lost.
$g->{nodes}{a} = $standby{after};
$standby{after}->psql('postgres', 'SELECT replp2p.rejoin()', stderr => \$err);
like($err, qr/the dsn does not connect/, 'it needs a dsn of its own') or diag($err);
is($standby{after}->psql('postgres', $rejoin, stderr => \$err), 0, 'it waits until the former primary is known to be down') or diag($err);
$g->ready('a');
$g->sql('a', "INSERT INTO t VALUES (6, 'of the new a')");
$g->sync;
is($g->sql($_, 'SELECT string_agg(id::text, $$ $$ ORDER BY id) FROM t'), '1 2 4 6', "the promoted standby is a member again: $_") foreach 'a', 'b';

$_->stop foreach values %standby, $g->node('b');
done_testing();
