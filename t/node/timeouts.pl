# Timeouts in postgresql.conf are meant for clients. None of them ends a link between nodes, the
# copy of a join, or apply.
#
# All timeouts are one second. The copy, a wait of apply, a stream of changes, and the pause between
# two gossip rounds all take longer.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my @timeouts = qw(statement_timeout lock_timeout idle_session_timeout idle_in_transaction_session_timeout);
push @timeouts, 'transaction_timeout' if Replp2p->major >= 17;

# the sessions of this test have no timeouts; the servers and their connections do not inherit that
$ENV{PGOPTIONS} = CORE::join ' ', map { "-c $_=0" } @timeouts;
my $g = Replp2p->group([ 'a', 'b' ],
	env => { PGOPTIONS => '' },
	conf => CORE::join('', map { "$_ = '1s'\n" } @timeouts) . "replp2p.gossip_interval = '1500ms'\n",
	schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (1, 'one');
CREATE FUNCTION takes_long(int) RETURNS boolean LANGUAGE plpgsql AS
	'BEGIN PERFORM pg_catalog.pg_sleep(0.4); RETURN true; END';
CREATE TABLE slow (id int PRIMARY KEY CHECK (takes_long(id)));
INSERT INTO slow SELECT generate_series(1, 4);
SQL
is($g->sql('b', 'SELECT count(*) FROM slow'), 4, 'a join has copied for longer');

# Backends of a node that serve its peer.
my $serving = "FROM pg_stat_activity WHERE query ~* '^call replp2p.exchange' AND application_name IN ('replp2p a', 'replp2p b')";
my $served = "SELECT string_agg(pid::text, ' ' ORDER BY pid) $serving";
$g->sync;
my %before;
foreach my $name ($g->names)
{
	$g->eventually($name, "SELECT count(*) = 2 $serving");
	$before{$name} = $g->sql($name, $served);
}

# a client on b locks the row for longer than any timeout, and apply waits for it
my $holder = $g->client('b', '', 'psql', '-XAtq', '-c', 'BEGIN', '-c', 'SELECT FROM t WHERE id = 1 FOR UPDATE',
	'-c', 'SELECT pg_sleep(2)', '-c', 'COMMIT');
$g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'");
$g->sql('a', "UPDATE t SET v = 'changed' WHERE id = 1");
ok($g->eventually('b', "SELECT count(*) > 0 FROM pg_stat_activity
	WHERE backend_type = 'replp2p apply' AND wait_event_type = 'Lock'"), 'apply waits for a client');
is($g->succeeded($holder), 1, 'the client ends');

# changes that come one by one are the rows of one statement
PostgreSQL::Test::Utils::append_to_file("$PostgreSQL::Test::Utils::tmp_check/trickle.sql",
	"INSERT INTO t VALUES (:client_id * 1000000 + (random() * 999999)::int + 2) ON CONFLICT DO NOTHING;\n");
is($g->succeeded(map {
		$g->pgbench($_, '-f', "$PostgreSQL::Test::Utils::tmp_check/trickle.sql", '-R', 10, '-T', 4)
	} $g->names), 2, 'changes go both ways for longer');
$g->sync;
$g->same('t');

foreach my $name ($g->names)
{
	is($g->sql($name, $served), $before{$name}, "$name: its peer has kept its connections");
	is($g->sql($name, 'SELECT errors + restarts FROM replp2p.stat_apply'), 0, "$name: apply has met no error");
	unlike(slurp_file($g->node($name)->logfile), qr/(?:FATAL|ERROR): .*time-?out/, "$name: the log has no timeout");
}

$g->stop;
done_testing();
