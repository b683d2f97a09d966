# The writes to a table with copies pass from one copy to the other and back. No update is lost by that, and no node drops its copy
# because another one was restarted.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my %options = (replicate_ddl => 1, conf => "replp2p.dead_after = 3s\n");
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
catch_up();
is(app($client, 'UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n'), "1\n", 'it does not see an open transaction of the other one');
is($open->query("COMMIT;\n\\echo :LAST_ERROR_SQLSTATE"), '40001', 'so that one cannot commit');
$open->quit;

# Clients of all nodes increment one row while the writes pass there and back.
my $script = "$PostgreSQL::Test::Utils::tmp_check/increment.sql";
append_to_file($script, "BEGIN;\nUPDATE counter SET n = n + 1 WHERE id = 1;\nINSERT INTO step DEFAULT VALUES;\nEND;\n");
my @writers = map { $g->pgbench($_, '-f', $script, '-T', 600, '-R', 100) } $g->names;
fall_behind();
catch_up();
ok($g->halt(@writers), 'clients had no errors but those that they can retry');
$g->eventually($_, q{SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name IN ('pgbench', 'replp2p home')}) foreach $g->names;
$g->sync;
is($g->sql($_, 'SELECT n - 1 FROM counter WHERE id = 1'), $g->sql($_, 'SELECT count(*) FROM step'), "$_ has all increments") foreach $g->names;

done_testing();
