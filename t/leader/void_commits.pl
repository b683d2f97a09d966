# Leaders come back without their void commits, of each kind, until the group has released former members.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}restart_after_crash = on\n", schema => <<'SQL');
CREATE TABLE item (id int PRIMARY KEY, n int UNIQUE); INSERT INTO item VALUES (1, 1), (2, 2);
CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES (1), (1);
CREATE TABLE cart (id int PRIMARY KEY, n int); INSERT INTO cart VALUES (1, 0);
SQL
my $state = q{SELECT (SELECT array_agg(i ORDER BY id) FROM item i), (SELECT sum(n) FROM log), (SELECT count(*) FROM pg_user WHERE usename = 'eve')};
my $before = $g->sql('a', $state);
my $rounds = 0;

$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere')});
leader_set($g, 'a');
all_follow($g);

# Let the leader commit something that becomes void, and that overwrites a write of another node. Return both leaders.
sub void_commit
{
	my ($sql, $crash_point) = @_;
	my $former = leader_await($g, $g->names);
	my @others = grep { $_ ne $former } $g->names;

	$g->sync;
	$g->sql($others[0], 'UPDATE cart SET n = ' . ++$rounds);
	$g->sync;
	my $capture = capture_stop($g, $former);
	my $client = $g->psql($former, "BEGIN; $sql; UPDATE cart SET n = -1; COMMIT;\n");
	$g->eventually($former, q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}) or die 'no commit';
	isolate($g, $former);
	my $leader = leader_await($g, @others);
	kill 'CONT', $capture;
	$client->{handle}->finish;
	$g->set($former, 'replp2p.crash_point', $crash_point);
	isolate($g);
	return ($former, $leader);
}

sub is_undone
{
	my ($what) = @_;

	all_follow($g);
	$g->sync;
	is_deeply([ $g->sql_all("$state, n FROM cart") ], [ ("$before|$rounds") x 3 ], $what);
}

foreach my $sql ('DELETE FROM item; DELETE FROM log', 'TRUNCATE item, log', 'INSERT INTO item SELECT i, i FROM generate_series(3, 20000) i',
	'CREATE ROLE eve LOGIN')
{
	void_commit($sql);
	is_undone($sql);
}

my ($former, $leader) = void_commit('ALTER TABLE item ADD more int');
ok($g->eventually($former, q{SELECT bool_or(detail ~ 'schema') FROM replp2p.health() WHERE check_name = 'ready'}), 'a void schema change waits');
$g->sql($former, 'SET replp2p.replicate_ddl = off; ALTER TABLE item DROP more');
is_undone('until it is undone');

my $migration = 'CREATE TABLE draft (id int); CREATE INDEX ON draft (id); ALTER TABLE draft RENAME TO more';
($former, $leader) = void_commit("$migration; INSERT INTO more VALUES (1)");
$g->sql($leader, "BEGIN; $migration; INSERT INTO more VALUES (2); ALTER TABLE more RENAME id TO n; COMMIT");
is_undone('or repeated on the leader');
is($g->sql($former, 'TABLE more'), 2, 'with the rows of the leader');

ok($g->eventually($_, 'SELECT count(released_stamp) > 0 FROM replp2p.members'), "$_ has released former leaders") foreach $g->names;
($former) = void_commit('UPDATE item SET n = -n', 'rejoin_has_invite');
ok($g->wait_until(sub { -e $g->node($former)->data_dir . '/replp2p/crashed_at_rejoin_has_invite' }), 'elections go on after that');
is_undone('a crash after its eviction does not keep a former leader out');
done_testing();
