# A client that has a lock holds up only what needs that lock.
#
# Apply goes on with the changes of other nodes, names the client, and ends its session if it is idle. It
# also gets the lock of a row that clients update all the time.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.blocker_timeout = 0\nmax_prepared_transactions = 5\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT i, 0 FROM generate_series(1, 10) i;
CREATE TABLE other (id int PRIMARY KEY);
CREATE TABLE tracked (id int PRIMARY KEY);
CREATE TABLE fresh (id int PRIMARY KEY);
CREATE TABLE u (id int PRIMARY KEY, v int UNIQUE);
CREATE TABLE free (id int PRIMARY KEY, v int UNIQUE);
SQL

# Open a session on b that has run this, and stays as it is.
sub session
{
	my ($sql) = @_;
	my %s = (in => "$sql\n\\echo done\n", out => '');
	$s{handle} = IPC::Run::start([ 'psql', '-XAtq', $g->node('b')->connstr('postgres') ], '<', \$s{in}, '>', \$s{out}, '2>&1');
	$s{handle}->pump until $s{out} =~ /done/;
	return \%s;
}

sub blocked
{
	my ($error, $what) = @_;
	ok($g->eventually('b', "SELECT state = 'blocked' AND last_error ~ '$error' FROM replp2p.stat_lag WHERE origin = 'a'"), $what)
		or diag($g->sql('b', 'SELECT * FROM replp2p.stat_lag'));
}

my $local = $g->node('b')->background_psql('postgres');
$local->query_safe('SET replp2p.replicate_ddl = off; BEGIN; ALTER TABLE free RENAME v TO w');
$g->sql('a', 'INSERT INTO free VALUES (100, 100)');
blocked('waits for a lock on table public.free', 'a change waits');
$local->query_safe('COMMIT');
ok($g->eventually('b', q{SELECT last_error ~ 'no column' FROM replp2p.stat_lag WHERE origin = 'a'}),
	'if it then fails, the client is no longer named');
$local->query_safe('ALTER TABLE free RENAME w TO v');
$local->quit;
$g->sync;

# The name that it gives itself does not protect it: nodes that connect have such names.
my $idle = session(q{SET application_name = 'replp2p join c'; BEGIN; UPDATE t SET v = 1 WHERE id = 1;});
# what c writes does not depend on the change that b cannot apply
$g->sql('c', q{SELECT replp2p.pause_apply('a')});
$g->sql('a', 'UPDATE t SET v = 2 WHERE id = 1');
blocked('waits for a lock on table public.t held by PID [0-9]+, idle in transaction for ', 'an idle client is named');
$g->sql('c', 'INSERT INTO other VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other'), 'changes of other nodes are applied');
ok($g->eventually('b', q{SELECT hint LIKE '%SELECT pg_terminate_backend(%' FROM replp2p.health() WHERE check_name = 'apply' AND heard IS NULL}),
	'health() says how to end it');
$g->set('b', 'replp2p.blocker_timeout', '1s');
ok($g->eventually('b', 'SELECT v = 2 FROM t WHERE id = 1'), 'its session is ended');
$idle->{handle}->finish;
$g->sql('c', q{SELECT replp2p.resume_apply('a')});

# Apply waits behind a client that waits for the idle one.
$idle = session('BEGIN; SELECT FROM t WHERE id = 4 FOR UPDATE;');
my $waiting = $g->client('b', '', 'psql', '-XAtqc', 'UPDATE t SET v = 8 WHERE id = 4');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND backend_type = 'client backend'}),
	'a client waits for an idle one');
$g->sql('a', 'UPDATE t SET v = 9 WHERE id = 4');
ok($g->eventually('b', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE state = 'idle in transaction'}),
	'the session of the idle one is ended');
$idle->{handle}->finish;
is($g->succeeded($waiting), 1, 'and the other one goes on');
$g->sync;
$g->same('t', 'after that');

# A client that works is only named.
my $busy = $g->client('b', '', 'psql', '-XAtqc', 'BEGIN; UPDATE t SET v = 3 WHERE id = 2; SELECT pg_sleep(4); COMMIT');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'}), 'a client works');
$g->sql('a', 'UPDATE t SET v = 4 WHERE id = 2');
blocked('held by PID [0-9]+, active for ', 'it is named');
is($g->succeeded($busy), 1, 'and can finish');

# So is one that is idle only between its statements. It goes on until the change has waited for more than the timeout.
$g->set('b', 'replp2p.blocker_timeout', '5s');
$busy = $g->client('b', '', 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-c', 'BEGIN; UPDATE t SET v = 5 WHERE id = 2',
	(map { ('-c', '\! sleep 0.2', '-c', 'SELECT') } 1 .. 40), '-c', 'COMMIT');
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction'});
$g->sql('a', 'UPDATE t SET v = 6 WHERE id = 2');
is($g->succeeded($busy), 1, 'a long transaction of short statements can finish');
$g->set('b', 'replp2p.blocker_timeout', '1s');

$g->sql('b', q{BEGIN; UPDATE t SET v = 5 WHERE id = 3; PREPARE TRANSACTION 'forgotten'});
$g->sql('a', 'UPDATE t SET v = 6 WHERE id = 3');
blocked('held by a prepared transaction', 'a prepared transaction is named');
$g->sql('b', q{ROLLBACK PREPARED 'forgotten'});
$g->sync;
$g->same('t', 'after all of them');

# A table lock.
$idle = session('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK t IN SHARE MODE;');
$g->sql('a', 'INSERT INTO t VALUES (11)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM t WHERE id = 11'), 'an idle client with the lock of a table');
$idle->{handle}->finish;

# To apply inserts after local deletes, apply reads the log of this node, and at its start those of all nodes. They
# describe other tables, too.
my $locked = $g->client('b', '', 'psql', '-XAtq', '-c', 'INSERT INTO fresh VALUES (1)', '-c', 'DELETE FROM fresh', '-c', 'BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK fresh; SELECT pg_sleep(1000)');
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$g->sql('b', 'DELETE FROM other WHERE id = 1');
$g->sql('a', 'INSERT INTO other VALUES (3)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 3'), 'a table that is only in the log is locked');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'});
$g->sql('a', 'INSERT INTO other VALUES (4)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 4'), 'apply can start meanwhile');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$locked->{handle}->finish;

# After each local write to a table with a conflict handler, apply looks at the row again. The table is locked
# as soon as the write commits.
$g->sql('a', q{SELECT replp2p.set_conflict_handler('tracked', 'vector_clock')});
$g->sync;
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
$g->sql($_, 'INSERT INTO tracked VALUES (2)') foreach 'a', 'b';
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
$g->sync;
is($g->sql('b', 'SELECT count(*) > 0 FROM replp2p.siblings'), 't', 'a table has siblings');
my $writing = $g->node('b')->background_psql('postgres');
$writing->query_safe('BEGIN; INSERT INTO tracked VALUES (1)');
my $locking = $g->client('b', '', 'psql', '-XAtqc', 'BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK tracked; SELECT pg_sleep(1000)');
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_locks WHERE NOT granted AND relation = 'tracked'::regclass});
$writing->query_safe('COMMIT');
$writing->quit;
$g->sql('a', 'INSERT INTO other VALUES (2)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 2'), 'a locked table that apply has to look at holds up nothing else');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'});
$g->sql('a', 'INSERT INTO other VALUES (5)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 5'), 'nor does it keep apply from starting');
$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$locking->{handle}->finish;
$g->sync;
$g->same('tracked', 'with a conflict handler');
# A client has the lock of a table to which a displaced row is to return.
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO u VALUES (1, 5); INSERT INTO free VALUES (1, 5)');
$g->sql('b', 'INSERT INTO u VALUES (2, 5); INSERT INTO free VALUES (2, 5)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql('b', 'SELECT * FROM u'), '2|5', 'a row is displaced');
my $apply = $g->suspend('b', 'apply');
$g->sql('b', 'DELETE FROM u WHERE id = 2; DELETE FROM free WHERE id <> 1');
$g->captured('b');
$idle = session('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK u IN SHARE MODE;');
kill 'CONT', $apply;
$g->sql('a', 'INSERT INTO other VALUES (6)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM other WHERE id = 6'), 'other tables are not held up by that');
ok($g->eventually('b', 'SELECT * FROM free', '1|5'), 'nor are their displaced rows');
$idle->{handle}->finish;
ok($g->eventually('b', 'SELECT * FROM u', '1|5'), 'then the row returns');

# Clients of all nodes update one row all the time.
my $script = "$PostgreSQL::Test::Utils::tmp_check/hot.sql";
append_to_file($script, "UPDATE t SET v = v + 1 WHERE id = 5;\n");
my @clients = map { $g->pgbench($_, '-f', $script, '-c', 4, '-T', 5) } $g->names;
is($g->succeeded(@clients), 3, 'a row that is always locked');
$g->sync;
$g->same('t', 'it is the same everywhere');

done_testing();
