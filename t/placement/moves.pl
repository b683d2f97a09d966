# Replicas of tables move while other things happen: schema changes, a node that is down, an eviction. A copy that is being made holds up
# nobody, and a table stays usable.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# Without blocker_timeout, only a copy that gives way lets a schema change through.
my %options = (conf => "replp2p.dead_after = 3s\nreplp2p.blocker_timeout = 0\n");
my $g = Replp2p->group(['a'], %options, schema => <<'SQL');
CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
CREATE FUNCTION slowly(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_sleep(0.5) FROM pg_locks WHERE pid = pg_backend_pid() AND relation = 'public.big_1'::regclass AND mode = 'RowExclusiveLock'
		AND current_setting('app.fast', true) IS NULL;
	RETURN true;
END $$;
CREATE TABLE big (id int PRIMARY KEY, pad text, x int DEFAULT 1, y int DEFAULT 2) PARTITION BY RANGE (id);
CREATE TABLE big_1 PARTITION OF big FOR VALUES FROM (1) TO (9999);
INSERT INTO big SELECT i, repeat('x', 1000) FROM generate_series(1, 2000) i;
CREATE TABLE part (id int PRIMARY KEY, v int) PARTITION BY HASH (id);
SELECT format('CREATE TABLE part_%s PARTITION OF part FOR VALUES WITH (modulus 16, remainder %s)', i, i) FROM generate_series(0, 15) i \gexec
INSERT INTO part SELECT i, i FROM generate_series(1, 200) i;
SQL
foreach my $name ('b', 'c')
{
	$g->add_cluster($name, %options)->safe_psql('postgres', 'CREATE ROLE app LOGIN');
	$g->join($name, 'a');
}

sub app { return $g->sql_as('app', @_) }

# Wait until all nodes at once see so many replicas of the partitions of a table, and no move. A node that is not active yet could
# still cause one.
sub settled
{
	my ($table, $replicas, $what) = @_;
	my $sql = "SELECT count(*) = $replicas AND bool_and(state = 'active') AND (SELECT bool_and(state = 'active') FROM replp2p.stat_members)"
	  . " FROM replp2p.placements WHERE relation::text ~ '^$table'";
	return ok($g->wait_until(sub { !grep { $g->sql($_, $sql) ne 't' } $g->names }), $what);
}

$g->sql('a', q{SELECT replp2p.set_placement('big', 1)});
settled('big', 1, 'one node has the table');
my $donor = $g->sql('a', 'SELECT node_name FROM replp2p.placements');
app($donor, 'CREATE INDEX slow ON big (slowly(id))');
$g->sql($donor, q{SELECT replp2p.set_placement('big', 2)});
$g->eventually($donor, q{SELECT count(*) = 1 FROM replp2p.placements WHERE state = 'copying'});
my $copier = $g->sql($donor, q{SELECT node_name FROM replp2p.placements WHERE state = 'copying'});
my ($third) = grep { $_ ne $donor && $_ ne $copier } $g->names;

# Wait until the copy is under way, which would take a quarter of an hour. Return the pid of the worker.
sub copying
{
	my $pid;
	$g->wait_until(sub { $pid = $g->sql($copier, q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p placement' AND wait_event = 'PgSleep'}) })
	  or die 'no copy begins';
	return $pid;
}

my $worker = copying();
$g->sql($third, q{SELECT replp2p.set_placement('big', 2)});
$g->sync;
is(copying(), $worker, 'the list changes while the copy goes on');

foreach my $name ($donor, $copier, $third)
{
	copying();
	is(app($name, "SET lock_timeout = '1min'; ALTER TABLE big ADD from_$name int"), "\n", "a schema change on $name does not wait for the copy");
	$g->sync;
}
like($g->findings($third, 'placements'), qr/replicas on 1 nodes, and 2 are wanted/, 'a replica counts only when it is complete');
ok($g->wait_until(sub { $g->findings($copier, 'placements') =~ /has failed \d+ times/ }), 'a copy that keeps giving way is a finding');

# The donor is ahead by a schema change, after which the names of the columns still fit.
$worker = copying();
$g->sql($copier, 'SELECT replp2p.pause_apply()');
app($donor, 'BEGIN; ALTER TABLE big RENAME x TO z; ALTER TABLE big RENAME y TO x; ALTER TABLE big RENAME z TO y; COMMIT');
$g->node($copier)->append_conf('postgresql.conf', 'app.fast = on');
$g->node($copier)->reload;
$g->sql($copier, "SELECT pg_terminate_backend($worker)");
$g->eventually($copier, q{SELECT pg_relation_size('big_1') > 2e6 AND NOT EXISTS (SELECT FROM pg_stat_progress_copy)});
$g->sql($copier, 'SELECT replp2p.resume_apply()');
settled('big', 2, 'the replica is complete in the end');
is($g->sql($copier, q{SELECT count(*) FROM replp2p.verify('big')}), 0, 'and is complete');
is($g->sql($copier, 'SELECT DISTINCT x, y FROM big'), '2|1', 'the schema change was not applied twice to its rows');

# A node waits to drop its replica, and the client that it waits for changes its mind.
my $awaits_client = q{SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p placement' AND wait_event = 'virtualxid'};
my $reader = $g->node($copier)->background_psql('postgres', on_error_stop => 0);
$reader->query_safe('BEGIN; SELECT FROM big LIMIT 1');
$g->sql($donor, q{SELECT replp2p.set_placement('big', 1)});
ok($g->eventually($copier, $awaits_client), 'the drop waits for the client, outside of the queue of the table');
my $reader_pid = $reader->query_safe('SELECT pg_backend_pid()');
ok($g->eventually($copier, "SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'placements' AND detail ~ 'PID $reader_pid holds a lock'"),
	'health() names the session that the node waits for');
is(app($copier, q{SET lock_timeout = '8s'; SELECT count(*) FROM big}), "2000\n", 'and others do not wait for long');
my $logged = -s $g->node($copier)->logfile;
$reader->query(q{SELECT replp2p.set_placement('big', 2); COMMIT});
$reader->quit;
settled('big', 2, 'the node keeps its replica');
unlike(slurp_file($g->node($copier)->logfile, $logged), qr/deadlock detected/, 'without a deadlock');

# A writer waits for the last step of a fill, and another process needs its lock. Then the worker ends.
$g->sql($donor, "SELECT replp2p.set_placement('big', nodes => '{$donor}')");
settled('big', 1, 'the replica is dropped');
$g->eventually($copier, q{SELECT pg_relation_size('big_1') = 0});
my $holder = $g->node($copier)->background_psql('postgres');
$holder->query_safe('BEGIN; LOCK TABLE big_1 IN ROW EXCLUSIVE MODE');
$g->sql($donor, "SELECT replp2p.set_placement('big', nodes => '{$donor,$copier}')");
ok($g->eventually($copier, $awaits_client), 'the fill waits for the client, outside of the queue of the table');
$g->sql($copier, 'SELECT replp2p.pause_apply()');
app($donor, 'SET app.fast = on; UPDATE big SET x = 5 WHERE id = 1');
$holder->quit;
$g->eventually($copier, 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE copying');
my $writer = $g->psql($copier, "UPDATE big SET x = 6 WHERE id = 2;\n");
$g->eventually($copier, "SELECT wait_event_type = 'Extension' FROM pg_stat_activity WHERE application_name = '$writer->{application}'");
$g->sql($copier, 'BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK TABLE big_1; COMMIT');
$g->sql($copier, q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'replp2p placement'});
$g->sql($copier, 'SELECT replp2p.resume_apply()');
$writer->{handle}->finish;
like($writer->{output}, qr/Another process needs a lock/, 'a writer that waits for a fill gives way');
settled('big', 2, 'and the next fill is complete');

# A table is locked for longer than the health worker would wait.
my $health = $g->pid($donor, 'health');
my $locker = $g->node($donor)->background_psql('postgres');
$locker->query_safe('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK TABLE big');
my ($down, $witness) = ($third, $copier);
my @up = ($donor, $witness);
$g->node($down)->stop('fast');
$g->set($donor, 'replp2p.unreachable_peers', $down);
ok($g->eventually($witness, "SELECT count(*) > 0 FROM replp2p.health() WHERE node_name = '$donor' AND check_name = 'drill' AND status <> 'OK'"),
	'a node reports its findings while such a table is locked');
$g->set($donor, 'replp2p.unreachable_peers', undef);
is($g->pid($donor, 'health'), $health, 'its health worker has not failed');
$locker->quit;

# A node is down, and is to have the only replica of some partitions.
$g->eventually($_, "SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = '$down'") foreach @up;
$g->sql($donor, q{SELECT replp2p.set_placement('part', 1)});
is(app($donor, 'SELECT sum(v) FROM part;' . join('', map { "UPDATE part_$_ SET v = v + 1;" } 0 .. 15)), "20100\n", 'the others keep their replicas, so all partitions can be used');
$g->node($down)->start;
$g->up($down);
settled('part', 16, 'they drop them when the node is back');
is(app($donor, 'SELECT sum(v) FROM part'), "20300\n", 'and no change is lost');

# The node with the only replica of a partition is evicted.
my ($victim) = split /\n/, $g->sql('a', q{SELECT node_name FROM replp2p.placements WHERE relation = 'part_0'::regclass});
my ($other) = grep { $_ ne $victim } $g->names;
$g->eventually($_, q{SELECT bool_and(relid IN (SELECT relation FROM replp2p.aside_tables)) FROM pg_partition_tree('part') WHERE isleaf AND relid NOT IN} . " (SELECT relation FROM replp2p.placements WHERE node_name = '$_')")
  foreach $g->names;
$g->sync;
$g->node($victim)->stop('fast');
like($g->sql_as('postgres', $other, "SELECT replp2p.evict_node('$victim')"), qr/WARNING.*node "$victim" has the only replica of table "part_/, 'evict_node() warns');
ok($g->eventually($other, q{SELECT string_agg(state, ' ') = 'lost' FROM replp2p.placements WHERE relation = 'part_0'::regclass}), 'the view shows that the replica is lost');
like($g->sql($other, q{SELECT hint FROM replp2p.health() WHERE check_name = 'placements' AND status = 'CRITICAL'}), qr/rejoin/, 'health() says what to do');
$g->node($victim)->start;
$g->eventually($victim, q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self});
$g->sql($victim, sprintf(q{SELECT replp2p.rejoin('%s')}, $g->sql($other, 'SELECT replp2p.create_invite()')));
$g->ready($victim);
ok($g->wait_until(sub { app($other, 'SELECT sum(v) FROM part') eq "20300\n" }), 'and that brings the rows back');

done_testing();
