# A node that has lost its key says so, and how it comes back. Clients get an error. DROP EXTENSION
# removes everything of the node. A new node in the same database sends nothing that was written before.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (1, 'one');
SQL
my $b = $g->node('b');
my $oid = $g->sql('b', "SELECT oid FROM pg_database WHERE datname = 'postgres'");
my $stderr;

# Return what the node has outside of its database.
sub traces
{
	return $g->sql('b', <<"SQL") . ' ' . scalar(my @folders = glob($b->data_dir . "/replp2p/$oid*"));
SELECT (SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'replp2p_$oid') || ' ' ||
	(SELECT count(*) FROM pg_replication_origin WHERE roname ~ '^replp2p_')
SQL
}

# Stop b, remove its key, and start it.
sub lose_key
{
	$b->stop('fast');
	unlink glob($b->data_dir . '/replp2p/*/node.key');
	$b->start;
	ok($g->eventually('b', "SELECT status = 'CRITICAL' FROM replp2p.health() WHERE detail ~ 'key file .* is missing'"),
		'health() says that the key is missing');
}

lose_key();
$g->sql('a', "SELECT replp2p.evict_node('b')");
$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node'), 'the node can leave without its key');
$g->sql('b', 'DROP TABLE t');
$g->{names} = ['a'];
$g->join('b', 'a');
$g->same('t', 'and join again');

$b->stop('fast');
my $slot = $b->data_dir . "/pg_replslot/replp2p_$oid";
my $kept = "$PostgreSQL::Test::Utils::tmp_check/slot";
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $slot, $kept);
$b->start;
$g->up('b');
lose_key();
like($g->sql('b', 'SELECT hint FROM replp2p.health()'), qr/Restore this file.*DROP EXTENSION.*rejoin/, 'it says what to do');
$b->psql('postgres', "INSERT INTO t VALUES (2, 'lost')", stderr => \$stderr);
like($stderr, qr/does not accept writes, because its key file is missing/, 'clients get an error');
isnt(traces(), '0 0 0', 'before: slot, origins and folder');

# The way back that health() names.
$g->sql('b', 'DROP EXTENSION replp2p');
ok($g->wait_until(sub { traces() eq '0 0 0' }), 'DROP EXTENSION removes everything') or diag(traces());
$g->sql('a', "SELECT replp2p.evict_node('b')");
$g->sql('b', "INSERT INTO t VALUES (3, 'before the new node')");
$g->sql('b', 'DROP TABLE t');
Replp2p::create_extension($b);

# While the new node waits for its slot, the server crashes, and an old slot of the same name is there. Capture
# must not use that.
my $client = $g->client('b', '', 'psql', '-XAtqc', 'SELECT pg_current_xact_id(), pg_sleep(1000)');
$g->eventually('b', "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $invite));
ok($g->eventually('b', "SELECT waits_for ~ 'transaction' FROM replp2p.stat_join"), 'the new node waits for its slot');
$b->stop('immediate');
$client->{handle}->finish;
PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $slot);
PostgreSQL::Test::Utils::system_or_bail('mv', $kept, $slot);
$b->start;
$g->ready('b');
$g->sql('b', "INSERT INTO t VALUES (4, 'of the new node')");
$g->sync;
$g->same('t');
is($g->sql('a', "SELECT string_agg(id::text, ' ' ORDER BY id) FROM t"), '1 4', 'the new node sends only its own changes');

done_testing();
