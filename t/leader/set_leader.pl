# set_leader() switches the mode on, moves the leader and switches the mode off, while clients write.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Psql;

my $g = Replp2p->group([qw(a b)], conf => "${LEADER_CONF}max_prepared_transactions = 2\n", schema => Replp2p::Ledger->schema . <<'SQL');
CREATE TABLE item (id serial PRIMARY KEY, n int); CREATE UNLOGGED TABLE cache (id int);
CREATE TABLE cart (id serial PRIMARY KEY); CREATE TABLE line (cart int PRIMARY KEY REFERENCES cart);
SQL
my $insert = 'INSERT INTO item DEFAULT VALUES RETURNING id';
my $modes = sub { join ' ', $g->sql_all(q{SELECT replp2p.is_leader(), current_setting('transaction_read_only')}) };

# Return the nodes that libpq chooses as primary, as standby, and for a reader that prefers a standby.
sub chosen
{
	my %names = map { $g->node($_)->port => $_ } $g->names;
	return join ' ', map { $names{ (run_command([ 'psql', '-XAtc', 'SHOW port', all_hosts($g, $_) ]))[0] } // 'none' }
	  'primary', 'standby', 'prefer-standby options=--default_transaction_read_only=on';
}

like(refusal($g, 'a', q{SELECT replp2p.set_leader('a')}), qr/at least 3 voters/, 'two nodes are too few');
$g->add_cluster('c');
$g->join('c', 'a');
$g->sync;
like(refusal($g, 'a', q{SELECT replp2p.set_leader('x')}), qr/ERROR: .*"x"/, 'an unknown node');
like(refusal($g, 'a', q{SELECT replp2p.set_leader('a')}), qr/"c": its setting synchronous_standby_names/, 'a server without the setting');
$g->set('c', 'synchronous_standby_names', 'replp2p, other');
like(refusal($g, 'a', q{SELECT replp2p.set_leader('a')}), qr/"c": its setting synchronous_standby_names/, 'or with an alternative');
$g->set('c', 'synchronous_standby_names', 'replp2p');
$g->eventually('c', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication});
is($modes->(), 'f|off f|off f|off', 'nothing has changed');

# Open a session on a, and leave it idle after a script.
sub idle
{
	my ($script) = @_;
	my $session = Replp2p::Psql->new('psql', '-d', $g->node('a')->connstr('postgres') . ' application_name=idle');

	return defined $session->run($script) ? $session : die $session->messages;
}

my @idle = map { idle($_) } '', 'SELECT pg_advisory_lock_shared(2)';
my $ledger = Replp2p::Ledger->start(any => all_hosts($g), c => $g->node('c')->connstr('postgres'));
my $early = $g->node('b')->background_psql('postgres', on_error_stop => 0);
$g->sql_all('INSERT INTO cache VALUES (1)');
$g->sql('b', 'INSERT INTO item (n) SELECT generate_series(1, 9)');
$early->query_safe('BEGIN; TRUNCATE line');
my ($has_read, $reads) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1, 2;
$has_read->query_safe('PREPARE p AS TABLE cache; EXECUTE p');
$reads->query_safe('BEGIN; TABLE cache');
$ledger->advances;
leader_set($g, 'a', 'b');
$reads->query('INSERT INTO cart DEFAULT VALUES');
like($reads->{stderr}, qr/began before/, 'a transaction that has read without a leader cannot write');
is(scalar $has_read->query('BEGIN; INSERT INTO cart VALUES (0) RETURNING id; ROLLBACK'), 0, 'the next one of a session can');
$_->quit foreach $has_read, $reads;
is($modes->(), 't|off f|on f|on', 'one node accepts writes');
is(chosen(), 'a b b', 'libpq takes the followers for standbys');
$early->query('COMMIT');
like($early->{stderr}, qr/not the leader/, 'an earlier transaction of another node cannot commit');
$early->quit;
my $id = $g->sql('a', $insert);
is($g->sql('a', 'SELECT count(*), max(id), (TABLE cache) FROM item'), "10|$id|1", 'the leader has all earlier rows, and gives the greatest id');
is($g->sql('a', $insert), $id + 1, 'its ids are consecutive');
is($g->sql('a', "BEGIN; $insert; ALTER TABLE item ADD more int; SELECT lastval(); ROLLBACK"), join("\n", ($id + 2) x 2), 'a schema change keeps lastval()');
all_follow($g);
my $port = $g->node('a')->port;
like(refusal($g, 'b', $_), qr/25006: .* not the leader\nDETAIL: .*"a".* port=$port/, "a follower refuses $_")
  foreach $insert, 'CREATE TABLE more ()', 'TRUNCATE item', 'SELECT FROM item FOR UPDATE', q{SELECT nextval('item_id_seq')};
like(refusal($g, 'a', "BEGIN; $insert; PREPARE TRANSACTION 'p'"), qr/cannot prepare/, 'no prepared transactions');
like(refusal($g, 'a', "SELECT replp2p.$_"), qr/on the leader/, "the leader refuses $_") foreach 'leave_group()', 'set_maintenance(true)';
like($g->sql('c', q{SELECT detail FROM replp2p.health() WHERE check_name = 'leader'}), qr/"a" leads/, 'health() names the leader');

like(refusal($g, 'a', q{SELECT replp2p.set_writable('cart', 'anywhere')}), qr/foreign key line_cart_fkey/, 'no foreign key between the two kinds');
$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere'), replp2p.set_writable('line', 'anywhere')});
like(refusal($g, 'a', 'CREATE TABLE more (cart int REFERENCES cart)'), qr/foreign key more_cart_fkey/, 'nor a new one');
$g->sync;
my $term = $g->sql('a', 'SELECT term FROM replp2p.stat_members WHERE self');
isolate($g, 'b');
ok($g->wait_until(sub { $g->findings('b', 'leader') =~ /no leader is known/ }), 'a node that is cut off knows no leader');
$g->sql('b', 'WITH c AS (INSERT INTO cart DEFAULT VALUES RETURNING id) INSERT INTO line TABLE c');
like(refusal($g, 'b', "SELECT replp2p.$_"), qr/majority/, "it cannot call $_") foreach 'set_leader()', q{set_leader('b')}, q{evict_node('a')};
isolate($g);
all_follow($g);
ok($g->eventually('a', 'SELECT count(*) = 1 FROM line'), 'it has written the tables that are writable anywhere');
is($g->sql('a', 'SELECT term FROM replp2p.stat_members WHERE self AND leader'), $term, 'and has caused no election');

my $lock = $g->node('b')->background_psql('postgres', on_error_stop => 0);
$g->set('b', 'replp2p.blocker_timeout', 0);
$lock->query_safe('BEGIN; LOCK item');
$g->sql('a', $insert);
like(refusal($g, 'a', q{SELECT replp2p.set_leader('b')}), qr/far behind/, 'a node that is behind cannot lead');
$lock->query_safe('ROLLBACK; BEGIN; SELECT FROM item');
$g->sync;
my $blocker = $g->psql('a', "SELECT pg_advisory_lock(1), pg_sleep(3600);\n");
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_locks WHERE locktype = 'advisory' AND objid = 1});
$id = $g->sql('a', q{BEGIN; SELECT max(nextval('item_id_seq')) FROM generate_series(1, 2000); ROLLBACK});
$g->sql('a', "INSERT INTO item VALUES ($id)");
push @idle, map { idle($_) } '', 'SET work_mem = 999', q{SELECT replp2p.set_leader('a')};
my $peers = $g->sql('a', q{SELECT array_agg(pid) FROM pg_stat_activity WHERE application_name IN ('replp2p b', 'replp2p c')});
ok(eval { push @idle, idle(q{LISTEN news; SELECT replp2p.set_leader('b')}) }, 'the session that moves the leader gets its answer');
ok($g->eventually('a', q{SELECT count(*) FROM pg_stat_activity WHERE application_name = 'idle'}, 0), 'it ends, like all idle ones');
is($g->sql('a', "SELECT array_agg(pid) \@> '$peers' FROM pg_stat_activity"), 't', 'those of peers stay');
is($g->succeeded($blocker), 0, 'a move ends the sessions of the former leader');
all_follow($g);
is($modes->(), 'f|on t|off f|on', 'the leader has moved');
is(chosen(), 'b a a', 'libpq follows it');
is($g->node('a')->safe_psql('postgres', 'SHOW port', connstr => all_hosts($g, 'primary options=--default_transaction_read_only=off')),
	$port, 'a peer can tell a follower from a physical standby');
like($g->sql('b', $insert) - $id, qr/^([1-9]\d{0,2}|100[01])$/, 'ids neither go back, nor jump far');
is($g->sql('b', 'TABLE cache'), '', 'unlogged tables are empty');
$lock->query($insert);
like($lock->{stderr}, qr/began before/, 'a transaction that has read as a follower cannot write');
$lock->query('ROLLBACK');
ok($ledger->advances('any'), 'clients find the new leader');

$g->sql('c', 'SELECT replp2p.set_leader()');
is($modes->(), 'f|off f|off f|off', 'all nodes accept writes again');
is(chosen(), 'a none a', 'and none is a standby');
like(scalar $lock->query($insert), qr/^\d+$/, 'that ends no session');
$lock->quit;
ok($ledger->advances, 'clients write on several nodes');
ok($g->eventually($_, q{SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'replp2p leader'}), "$_ has no leader worker") foreach $g->names;
$ledger->stop;
$ledger->kept($g, 'after all moves');
is($g->sql('a', 'SELECT count(*) FROM replp2p.stat_members'), 3, 'no node had to join again');
done_testing();
