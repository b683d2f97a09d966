# A node accepts a write only if it can send it, from clients and subscriptions alike. It tells clients whether it does.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\nwal_retrieve_retry_interval = 200ms\nmax_wal_senders = 6\n",
	schema => Replp2p::Ledger->schema . 'CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE fed (id int PRIMARY KEY); CREATE ROLE anybody LOGIN');
my ($a, $b) = $g->nodes;
my $admin = $g->sql('a', 'SELECT current_user');
my $insert = 'INSERT INTO t DEFAULT VALUES';

# Return the node that libpq chooses, what JDBC sees on a, and whether a is ready for reads and for writes.
sub advice
{
	my $hosts = sprintf('host=127.0.0.1,127.0.0.1 port=%d,%d dbname=postgres target_session_attrs=read-write', $a->port, $b->port);
	my $port = $a->safe_psql('postgres', 'SHOW port', connstr => $hosts);
	return join ' ', $port == $a->port ? 'a' : 'b',
	  split ' ', $g->sql_as('anybody', 'a', 'SHOW transaction_read_only; SELECT replp2p.is_ready(), replp2p.is_ready(true)');
}

is(advice(), 'a off t|t', 'a sound node');

$g->sql('a', q{SELECT replp2p.set_node_role('a', 'read_only')});
$g->eventually('a', 'SELECT NOT replp2p.is_ready(true)');
is(advice(), 'b on t|f', 'a read-only node');
like($g->sql_as($admin, 'a', "SET default_transaction_read_only = off; SHOW transaction_read_only; $insert"),
	qr/^off\nERROR:  25006/, 'a client can override the report, but not the gate');
my $session = $a->background_psql('postgres', on_error_stop => 0);
$session->query_safe(q{CREATE TEMP TABLE mine AS SELECT 1; SELECT replp2p.set_node_role('a', 'peer')});
$g->eventually('a', 'SELECT replp2p.is_ready(true)');
is($session->query_safe("$insert; SHOW transaction_read_only"), 'off', 'a session can write again when its node can');
$session->quit;

$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', $insert);
ok($g->eventually('b', q{SELECT NOT replp2p.is_ready(max_lag => '1 ms') AND replp2p.is_ready(max_lag => '1 hour')}), 'max_lag');
like($g->sql_as($admin, 'a', q{SELECT replp2p.set_maintenance(true, '10 ms')}), qr/timed out/, 'maintenance waits for the others');
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sql('a', 'SELECT replp2p.set_maintenance(true)');
$g->same('t', 'until they have all changes');
$a->restart;
$g->up('a');
is(advice(), 'b on f|f', 'it lasts across a restart');
like($g->findings('a', 'ready'), qr/in maintenance/, 'health() names it');
$g->sql('b', $insert);
$g->sync;
$g->same('t', 'the node goes on replicating');
$g->sql('a', 'SELECT replp2p.set_maintenance(false)');
is(advice(), 'a off t|t', 'back in service');

$g->set('a', 'replp2p.unreachable_peers', 'b');
ok($g->eventually('a', q{SELECT replp2p.is_ready(true) AND NOT replp2p.is_ready(max_lag => '1 hour')}), 'a node that is cut off cannot know its lag');
$g->set('a', 'replp2p.minority_writes', 'reject');
$g->eventually('a', 'SELECT NOT replp2p.is_ready(true)');
is(advice(), 'b on t|f', 'a node in a minority');
$g->set('a', "replp2p.$_", undef) foreach 'minority_writes', 'unreachable_peers';

$g->set('a', 'max_worker_processes', 0);
$a->restart;
is(advice(), 'b on f|f', 'a node that no worker has checked');
like($g->sql_as($admin, 'a', $insert), qr/25006: .* it has not started/, 'refuses writes');
$g->set('a', 'max_worker_processes', undef);
$a->restart;
is($a->psql('postgres', $insert), 0, 'a write right after a start waits for the check');

# Rows go from a plain server into a, and from b back to another database there.
my $ledger = Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } 'a', 'b');
my $plain = Replp2p->cluster('plain', no_extension => 1, conf => 'max_wal_senders = 6');
$plain->safe_psql('postgres', 'CREATE TABLE fed (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE fed; INSERT INTO fed VALUES (0); CREATE DATABASE sink');
$g->sql('a', sprintf('CREATE SUBSCRIPTION s CONNECTION $$%s$$ PUBLICATION p', $plain->connstr('postgres')));
$g->sql('b', 'CREATE PUBLICATION p FOR TABLE fed');
$plain->safe_psql('sink', sprintf('CREATE TABLE fed (id int PRIMARY KEY); CREATE SUBSCRIPTION s CONNECTION $$%s$$ PUBLICATION p', $b->connstr('postgres')));
ok($plain->poll_query_until('sink', 'SELECT count(*) = 1 FROM fed'), 'subscriptions lead into the group and out of it');

$session = $a->background_psql('postgres', on_error_stop => 0);
$session->query_safe("BEGIN; $insert");
$g->lose_slot('a');
is(advice(), 'b on f|f', 'a node that has lost its slot');
$session->query('COMMIT');
like($session->{stderr}, qr/lost its replication slot/, 'refuses the commit of an earlier write');
$session->quit;
$plain->safe_psql('postgres', 'INSERT INTO fed SELECT generate_series(1, 50)');
$g->eventually('a', 'SELECT apply_error_count > 0 OR (SELECT count(*) > 1 FROM fed) FROM pg_stat_subscription_stats');
is($g->sql('a', 'SELECT count(*) FROM fed'), 1, 'and the rows of a subscription');
$g->set('a', 'replp2p.crash_point', 'stop:join_between_snapshots');
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->stopped_at('a', 'join_between_snapshots');
is(advice(), 'b on f|f', 'a node that joins');
kill 'CONT', $g->pid('a', 'join');
ok($plain->poll_query_until('sink', 'SELECT count(*) = 51 FROM fed'), 'they arrive after rejoin()');
ok($ledger->advances, 'clients write on both nodes');
$ledger->stop;
$ledger->kept($g, 'with subscriptions');

done_testing();
