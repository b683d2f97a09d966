# The writes to a table with copies pass from one copy to the other and back. No update is lost by that, and no node drops its copy
# because another one was restarted.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my %options = (conf => "replp2p.dead_after = 3s\nmax_prepared_transactions = 1\n");
my $g = Replp2p->group(['a'], %options, schema => <<'SQL');
CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
CREATE TABLE counter (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counter VALUES (1, 0), (2, 0), (3, 0);
CREATE TABLE step (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE thrice (id int PRIMARY KEY); INSERT INTO thrice VALUES (1);
CREATE TABLE plain (id int PRIMARY KEY, v int); INSERT INTO plain VALUES (1, 0);
SQL
foreach my $name ('b', 'c')
{
	$g->add_cluster($name, %options)->safe_psql('postgres', 'CREATE ROLE app LOGIN');
	$g->join($name, 'a');
}

sub app { return $g->sql_as('app', @_) }

# A node that was started has not heard of the others yet, and they have never written anything. They keep their copies.
$g->sql('a', q{SELECT replp2p.set_placement('thrice', 3)});
$g->sync;
my $files = sub { join ' ', map { $g->sql($_, q{SELECT pg_relation_filenode('thrice')}) } $g->names };
my $before = $files->();
$g->set('a', 'replp2p.unreachable_peers', 'b,c');
$g->node('a')->restart;
$g->up('a');
is($g->sql_as($ENV{USER} // 'postgres', 'a', q{SET replp2p.ddl_lock = off; SELECT replp2p.set_placement('thrice', 3)}), "\n", 'members that were not heard since the start count');
$g->set('a', 'replp2p.unreachable_peers', undef);
$g->sync;

# So they do if a list leaves them out, and has too few copies. Its author does not correct it.
my $health = $g->pid('a', 'health');
kill 'STOP', $health;
$g->sql('a', q{SECURITY LABEL FOR replp2p ON TABLE thrice IS 'copies=3,1, =1 a'});
$g->sync;
ok($g->eventually('b', q{SELECT count(*) = 3 FROM replp2p.placements WHERE state = 'active'}), 'nodes with a copy return to a list that lacks copies');
kill 'CONT', $health;
is($files->(), $before, 'no node has dropped its copy');

$g->sql('a', q{DROP TABLE thrice; SELECT replp2p.set_placement('counter', 2)});
$g->sync;
$g->eventually($_, q{SELECT count(*) = 2 AND bool_and(state = 'active') FROM replp2p.placements}) foreach $g->names;
my ($first, $second) = split /\n/, $g->sql('a', q{SELECT node_name FROM replp2p.placements WHERE state = 'active'});
my ($client) = grep { $_ ne $first && $_ ne $second } $g->names;
ok($g->eventually($client, q{SELECT pg_relation_size('counter') = 0}), 'two nodes have the table');

sub runs_on
{
	my ($name, $what) = @_;
	my $port = $g->node($name)->port;
	return ok($g->wait_until(sub { app($client, 'UPDATE counter SET n = n WHERE id = 3 RETURNING inet_server_port()') eq "$port\n" }), $what);
}

sub fall_behind
{
	$g->sql($first, 'SELECT replp2p.pause_apply()');
	app($client, 'UPDATE plain SET v = v + 1');
	return runs_on($second, 'the first copy is behind, so the second one takes over');
}

sub catch_up
{
	$g->sql($first, 'SELECT replp2p.resume_apply()');
	return runs_on($first, 'the first copy has caught up, and takes over again');
}

# The first copy comes back with old rows. Its first client does not write to these.
fall_behind();
$g->node($first)->stop('fast');
app($second, 'UPDATE counter SET n = 5 WHERE id = 2');
$g->node($first)->start;
is(app($first, 'UPDATE counter SET n = n + 1 WHERE id = 2 RETURNING n'), "6\n", 'a node that was just started sends writes to the other copy');

# A transaction is open while the writes pass to the other node.
my $open = $g->node($second)->background_psql('postgres', on_error_stop => 0);
$open->query_safe('BEGIN; UPDATE counter SET n = n + 10 WHERE id = 1');
my @longer = map { $g->node($_)->background_psql('postgres', on_error_stop => 0) } $second, $client, $second;
$longer[$_]->query_safe("BEGIN; INSERT INTO counter VALUES (10 + $_, 0)") foreach 0, 1;
$longer[2]->query_safe(q{BEGIN; COPY counter FROM PROGRAM 'echo 12,0' CSV});
catch_up();
$g->wait_until(sub { app($second, 'UPDATE counter SET n = n WHERE id = 3 RETURNING inet_server_port()') eq $g->node($first)->port . "\n" });
is($_->query("DELETE FROM counter WHERE id > 9;\n\\echo :LAST_ERROR_SQLSTATE"), '40001', 'a transaction that goes on writing can be repeated') foreach @longer;
$_->quit foreach @longer;
is(app($client, 'UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n'), "1\n", 'it does not see an open transaction of the other one');
is($open->query("COMMIT;\n\\echo :LAST_ERROR_SQLSTATE"), '40001', 'so that one cannot commit');
$open->quit;

# A statement waits for the other copy, which is still committing. It must not miss the row that arrives meanwhile.
fall_behind();
app($second, q{BEGIN; INSERT INTO counter VALUES (4, 0); PREPARE TRANSACTION 'slow'});
$g->sql($first, 'SELECT replp2p.resume_apply()');
ok($g->wait_until(sub { app($first, q{SET replp2p.home_lock_timeout = '300ms'; UPDATE counter SET n = n WHERE id = 3}) =~ /40001: could not take over/ }),
	'the first copy does not write while the other one is committing');
my $waiting = $g->psql($first, "\\set VERBOSITY verbose\nSET replp2p.home_lock_timeout = '3min'; UPDATE counter SET n = 1 WHERE id = 4;\n");
$g->eventually($first, q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'Extension' AND query LIKE 'UPDATE counter%'});
app($second, q{COMMIT PREPARED 'slow'});
$waiting->{handle}->finish;
like($waiting->{output}, qr/40001: this node has just taken over/, 'a statement whose snapshot is too old fails');
is(app($first, 'UPDATE counter SET n = 1 WHERE id = 4 RETURNING n'), "1\n", 'and finds the row when it is repeated');

# Clients of all nodes increment one row while the writes pass there and back.
my $script = "$PostgreSQL::Test::Utils::tmp_check/increment.sql";
append_to_file($script, "BEGIN;\nUPDATE counter SET n = n + 1 WHERE id = 1;\nINSERT INTO step DEFAULT VALUES;\nUPDATE counter SET n = n WHERE id = 3;\nEND;\n");
my @writers = map { $g->load($_, $script, 100) } $g->names;
fall_behind();
catch_up();
ok($g->halt(@writers), 'clients had no errors but those that they can retry');
$g->eventually($_, q{SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name ~ '^(pgbench|replp2p home)'}) foreach $g->names;
$g->sync;
is($g->sql($_, 'SELECT n - 1 FROM counter WHERE id = 1'), $g->sql($_, 'SELECT count(*) FROM step'), "$_ has all increments") foreach $g->names;

# The first copy is killed, and the second one has not applied its last update.
$g->sql($second, 'SELECT replp2p.pause_apply()');
app($first, 'UPDATE counter SET n = 20 WHERE id = 2');
$g->sql($first, 'SELECT replp2p.current_token()');	# waits for capture
my $seq = $g->sql($first, 'SELECT seq FROM replp2p.stat_capture');
$g->eventually($second, "SELECT stored_seq >= $seq FROM replp2p.stat_log WHERE origin = '$first'");
$g->node($first)->stop('immediate');
like(app($second, q{SET replp2p.home_lock_timeout = '300ms'; UPDATE counter SET n = n + 1 WHERE id = 2}), qr/40001: could not take over/,
	'the second copy does not write before it has applied what it has of the first');
$g->sql($second, 'SELECT replp2p.resume_apply()');
runs_on($second, 'then it takes over');
is(app($second, 'UPDATE counter SET n = n + 1 WHERE id = 2 RETURNING n'), "21\n", 'and the update is not lost');
$g->node($first)->start;
runs_on($first, 'the first copy is back');

# A transaction stays on its node because the home of another table is down. That does not let it write to the second copy.
$g->sql('a', "SELECT replp2p.set_home('plain', '$client')");
$g->sync;
$g->node($client)->stop('fast');
like(app($second, "BEGIN; UPDATE plain SET v = 0; $_"), qr/0A000: a transaction cannot write both to node "$first"/, "refused: $_")
  foreach 'UPDATE counter SET n = 0', 'TRUNCATE counter', 'COPY counter FROM stdin';

# A client has an idle connection to the first copy when that is killed.
my $idle = $g->node($second)->background_psql('postgres', on_error_stop => 0);
$idle->query_safe('UPDATE counter SET n = n WHERE id = 3');
$g->node($first)->stop('immediate');
is($idle->query(q{UPDATE counter SET n = n WHERE id = 3 RETURNING current_setting('port')}), $g->node($second)->port, 'its next statement runs on the other copy');
$idle->quit;

# The first copy comes back from a backup. The others do without it until it has joined again.
my $data = $g->node($first)->data_dir;
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $data, "$data.backup");
$g->node($_)->start foreach $first, $client;
runs_on($first, 'the first copy runs the writes after its backup');
# It joins again with another id, and so with another rank. The third node must not take its place.
$g->sql($second, "SELECT replp2p.drain_node('$client')");
$g->sync;
$g->node($first)->stop('fast');
PostgreSQL::Test::Utils::system_or_bail('sh', '-c', 'rm -r "$0" && mv "$0.backup" "$0"', $data);
$g->node($first)->start;
$g->eventually($_, "SELECT state = 'detected' FROM replp2p.stat_members WHERE node_name = '$first'") foreach $g->names;
is(app($client, 'UPDATE counter SET n = n + 1 WHERE id = 2 RETURNING n'), "22\n", 'a restored node does not keep the others from writing');
$g->sql($first, 'SELECT replp2p.rejoin()');
$g->ready($first);
ok($g->wait_until(sub { $g->sql($first, q{SELECT count(*) FROM replp2p.aside_tables}) == 0 }), 'it has a copy again');
is(app($first, 'SELECT n FROM counter WHERE id = 2'), "22\n", 'with the newest rows');

done_testing();
