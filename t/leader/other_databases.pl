# A leader lets only the commits of its own database wait, and these wait for no other group.
use strict;
use warnings;
use Replp2p;
use Replp2p::Program;
use Test::More;

my $TABLE = 'CREATE TABLE t (id serial PRIMARY KEY)';
my $INSERT = 'INSERT INTO t DEFAULT VALUES';
my $g = Replp2p->group([qw(a b c)], schema => $TABLE,
	conf => "max_worker_processes = 24\nmax_prepared_transactions = 1\nreplp2p.leader_lease = 20s\n");
my $a = $g->node('a');

sub returns
{
	my ($database, $sql) = @_;
	my $result = eval { $a->safe_psql($database, $sql, timeout => $PostgreSQL::Test::Utils::timeout_default) };

	return defined $result;
}

# Return whether a commit waits for other nodes. It is canceled then.
sub waits
{
	my ($database, $sql) = @_;
	my $waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND datname = '$database'";
	my $client = $a->background_psql($database, on_error_stop => 0);

	$client->query_until(qr/go/, "\\echo go\n$sql;\n");
	my $waits = $g->eventually('a', "SELECT count(*) = 1 $waiting");
	$waits &&= $g->sql('a', "SELECT count(pg_cancel_backend(pid)) $waiting");
	$client->quit;
	return $waits;
}

# The other member of the group "shop" is down.
my $d = $g->add_cluster('d');
$g->sql('a', 'CREATE DATABASE shop; CREATE DATABASE plain');
Replp2p::create_extension($a, 'shop');
$a->safe_psql($_, $TABLE) foreach qw(shop plain);
$a->safe_psql('shop', sprintf(q{SELECT replp2p.create_group('a', '%s'); SELECT replp2p.wait_for_ready()}, Replp2p::dsn($a, 'shop')));
$g->sql('d', sprintf(q{SELECT replp2p.join_group('d', '%s', '%s')}, $g->dsn_of('d'), $a->safe_psql('shop', 'SELECT replp2p.create_invite()')));
$g->ready('d');
$a->poll_query_until('shop', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
$d->stop;

program_like([ qw(leader a -d), $a->connstr('postgres') ], 0, qr/is leading/, 'the program sets a leader');
ok(returns('shop', $INSERT), 'the other group commits without its member') or BAIL_OUT('the next commits would wait, too');
ok(returns('shop', "BEGIN; $INSERT; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'"), 'also in two phases');
ok(returns('postgres', $INSERT), 'the leader does not wait for that member');

ok(waits('shop', "SET synchronous_commit = on; $INSERT"), 'a session can ask for more');
ok(waits('shop', "BEGIN; $INSERT; PREPARE TRANSACTION 'p'; SET synchronous_commit = on; COMMIT PREPARED 'p'"), 'also for the second phase');
$g->set('a', 'replp2p.synchronous_nodes', 'all');
ok(waits('shop', $INSERT), 'and so can the operator');
$g->set('a', 'replp2p.synchronous_nodes', undef);
$g->set('a', 'synchronous_standby_names', '1 (replp2p)');
ok(waits('shop', $INSERT), 'a setting that the program has not made holds for all groups');
$g->set('a', 'synchronous_standby_names', 'replp2p');

my $capture = $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p capture' AND datname = current_database()});
$g->suspend('a', $capture);
my $client = $g->psql('a', "$INSERT;\n");
ok($g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'}), 'a commit of the leader waits');
ok(returns($_, $INSERT), "one in database $_ passes it") foreach qw(shop plain);
is($g->sql('a', 'SELECT count(*) FROM t'), 1, 'it is still invisible');
kill 'CONT', $capture;
is($g->succeeded($client), 1, 'until a majority has it');

done_testing();
