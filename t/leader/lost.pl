# A leader is cut off, hangs, is killed or shuts down. Nobody sees a commit without a majority, and the node comes back.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Ledger;
use Time::HiRes qw(time);

my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}replp2p.synchronous_timeout = 100\n",
	schema => Replp2p::Ledger->schema . 'CREATE TABLE item (id serial PRIMARY KEY); CREATE TABLE log (id int); INSERT INTO item VALUES (0)');
my $waiting = q{FROM pg_stat_activity WHERE wait_event = 'SyncRep'};
my $rows = 'SELECT (SELECT string_agg(id::text, $$,$$ ORDER BY id) FROM item), count(*) FROM log';

sub others { return grep { $_ ne $_[0] } $g->names }

# The voters answer, but store nothing. So the lease goes on.
leader_set($g, 'a');
all_follow($g);
$g->sync;
$g->set($_, 'replp2p.crash_point', 'stop:gossip_after_sync') foreach 'b', 'c';
my @clients = $g->psql('a', "INSERT INTO log VALUES (0);\n");
my @gossips = map { $g->stopped_at($_, 'gossip_after_sync') } 'b', 'c';
push @clients, map { $g->psql('a', "$_;\n") } 'SET synchronous_commit = off; INSERT INTO log VALUES (1)',
  'SET statement_timeout = 2000; DO $$BEGIN INSERT INTO log VALUES (2); COMMIT; INSERT INTO log VALUES (-1); END$$';
ok($g->eventually('a', "SELECT count(*) = 3 $waiting"), 'commits wait, whatever their settings are');
$g->sql('a', "SELECT pg_cancel_backend(pid) $waiting; SELECT pg_terminate_backend(pid) $waiting AND query ~ '0\\)'");
ok($g->eventually('a', "SELECT count(*) = 3 $waiting AND now() - query_start > '2.2 s'"), 'no signal and no timeout ends the wait');
is(join(' ', $g->sql_all($rows)), '0|0 0|0 0|0', 'no node shows them');
$g->set($_, 'replp2p.crash_point', undef) foreach 'b', 'c';
kill 'CONT', @gossips;
ok(!pop(@clients)->{handle}->finish, 'a procedure is canceled after its commit');
$g->succeeded(@clients);
$g->sync;
is(join(' ', $g->sql_all($rows)), '0|3 0|3 0|3', 'until a majority stores them');
is($g->sql('a', q{SELECT array_agg(nextval('item_id_seq')) FROM generate_series(1, 3)}), '{1,2,3}', 'ids are consecutive');

my $idle = $g->node('a')->background_psql('postgres');
$idle->query_safe('CREATE TEMP TABLE dropped_at_exit ()');
my $capture = capture_stop($g, 'a');
@clients = $g->psql('a', "BEGIN; UPDATE item SET id = 1; INSERT INTO log VALUES (3); COMMIT;\n");
$g->eventually('a', "SELECT count(*) = 1 $waiting");
push @clients, $g->psql('a', "SELECT id FROM item FOR UPDATE;\n");
$g->eventually('a', 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted');
isolate($g, 'a');
is($g->succeeded(@clients), 0, 'a leader that is cut off confirms nothing, and shows nothing');
my $leader = leader_await($g, 'b', 'c');
kill 'CONT', $capture;
$g->sql($leader, 'INSERT INTO item VALUES (2)');
is($g->sql($leader, q{SELECT nextval('item_id_seq')}), 1004, 'the next leader skips 1,000 of them');
like(refusal($g, 'a', $_), qr/57P03/, "it refuses $_") foreach $rows, 'COPY item TO STDOUT';
$g->restart('a', 'immediate');
like(refusal($g, 'a', $rows), qr/57P03/, 'also after a restart');
$g->set('a', 'replp2p.crash_point', 'stop:rewind_before_copy');
isolate($g);
$g->wait_until(sub { -e $g->node('a')->data_dir . '/replp2p/stopped_at_rewind_before_copy' }) or die leader_report($g);
like(refusal($g, 'a', $rows), qr/57P03/, 'and while it rewinds');
my $old = $g->node('a')->background_psql('postgres', on_error_stop => 0);
$old->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$g->set('a', 'replp2p.crash_point', undef);
kill 'CONT', $g->pid('a', 'join');
all_follow($g);
$g->sync;
is(join(' ', $g->sql_all($rows)), '0,2|3 0,2|3 0,2|3', 'it comes back without its void commit');
$old->query($rows);
like($old->{stderr}, qr/it was the leader/, 'an older snapshot is still refused');
$old->quit;
is($g->sql('a', 'SELECT count(*) FROM replp2p.conflicts'), 0, 'which is no conflict');
unlike(slurp_file($g->node('a')->logfile), qr/reading all rows/, 'and compares no table for that');
is($g->sql($leader, 'SELECT count(*) FROM replp2p.members'), 3, 'it is the same member');

my $session = $g->node($leader)->background_psql('postgres', on_error_stop => 0);
my $worker = $g->pid($leader, 'leader');
$session->query_safe($rows);
$g->set($leader, 'replp2p.crash_point', 'stop:leader_before_round');
my $next = leader_await($g, others($leader));
eval { $session->query('SELECT pg_advisory_lock(1)') };
like($session->{stderr}, qr/has stopped leading/, 'if the worker hangs, a statement notices the end of the lease');
like(refusal($g, $leader, $rows), qr/57P03/, 'so does a new session');
$g->set($leader, 'replp2p.crash_point', undef);
kill 'CONT', $worker;
all_follow($g);

my $ledger = Replp2p::Ledger->start(map { $_ => all_hosts($g) } 1 .. 3);
foreach my $how ('kill', 'fast', 'immediate')
{
	$ledger->advances or die leader_report($g);
	$leader = leader_await($g, $g->names);
	$g->sql($leader, "CREATE TABLE before_$how ()");
	my $began = time;
	$how eq 'kill' ? $g->kill_postmaster($leader) : $g->node($leader)->stop($how);
	$g->sql(leader_await($g, others($leader)), "ALTER TABLE before_$how RENAME TO after_$how");
	Replp2p::figure(sprintf('seconds from the end of the leader (%s) until the next commit: %.2f', $how, time - $began));
	ok($ledger->advances, "$how: clients write again");
	$g->node($leader)->start;
	all_follow($g);
}
$ledger->stop;
$ledger->kept($g, 'after three failovers');
$g->same('ledger', 'the nodes are equal');
is($g->sql('a', q{SELECT count(*) FROM replp2p.turns WHERE members = ''}), 0, 'no leader has used a turn for its schema changes');
done_testing();
