# A snapshot never sees a new replica as empty, but it survives a rejoin. Idle locks stop neither that nor a restore.
use strict;
use warnings;
use File::Path qw(rmtree);
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE t (id bigserial PRIMARY KEY); CREATE TABLE placed (id int PRIMARY KEY); INSERT INTO placed VALUES (1);
SQL

sub session
{
	my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0);

	$session->query_safe(shift);
	return $session;
}

# Return the result or the error of the last query of a session.
sub last_answer
{
	my ($session, $query) = @_;
	my $answer = $session->query($query) . $session->{stderr};

	$session->quit;
	return $answer;
}

sub b_loses_slot
{
	$g->node('b')->stop;
	rmtree(glob $g->node('b')->data_dir . '/pg_replslot/*');
	$g->sql('a', shift);
	$g->node('b')->start;
}

sub b_rejoins
{
	$g->sync;
	$g->sql('a', q{SELECT replp2p.evict_node('b')});
	$g->eventually('b', q{SELECT status = 'evicted' FROM replp2p.local_node});
	$g->sql('b', sprintf q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()'));
}

my $reader = session('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
b_rejoins();
$g->ready('b');
is(last_answer($reader, 'SELECT count(*) FROM t'), 0, 'a rejoin that runs no command disturbs no reader');

my $cursor = session(q{BEGIN; DECLARE c CURSOR FOR SELECT table_to_xml(r::regclass, true, true, '') FROM unnest(ARRAY['placed']) r});
my $early = session('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a}')});
$g->eventually('b', q{SELECT pg_relation_size('placed') = 0}) or die;
$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a,b}')});
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.aside_tables') or die;
like(last_answer($cursor, 'FETCH c'), qr/ERROR.*placed/, 'a cursor notices that a replica was filled again');

my $writer = session('BEGIN; SELECT txid_current()');	# the join waits for it
b_rejoins();
like(last_answer($early, 'TABLE placed'), qr/ERROR.*placed/, 'so does a transaction during a rejoin');
$writer->quit;
$g->ready('b');

# A missed command waits for its lock only for a second at a time.
$g->set('b', 'replp2p.blocker_timeout', '3s');
foreach ([ 'rejoin', 'ALTER TABLE t ADD x int', 'TABLE t' ], [ 'restore_group', 'SELECT', 'DELETE FROM t_id_seq' ])
{
	my ($function, $missed, $locking) = @$_;

	b_loses_slot("SET replp2p.ddl_lock = off; $missed");
	$g->node('a')->stop if $function eq 'restore_group';
	my $holder = session("SET application_name = holder; BEGIN; PREPARE p AS $locking");
	my $caller = session('SELECT 1');
	$caller->query_until(qr/started/, "\\echo started\nSELECT replp2p.$function();\n");
	ok($g->eventually('b', q{SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = 'holder'}), "$function() ends an idle lock");
	$holder->{run}->kill_kill;
	$caller->quit;
	$g->ready('b');
}
done_testing();
