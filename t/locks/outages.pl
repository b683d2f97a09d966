# Advisory locks in a group with the hubs a and b and their spokes x and y, while members are cut off, stop or crash.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Ends;
use Replp2p::Leader;
use Replp2p::Session;

may_end(qr/^capture: signal 9/);

my $g = Replp2p->group([qw(a b x y)], hubs => { x => 'a', y => 'b' },
	conf => "max_prepared_transactions = 1\nrestart_after_crash = on", schema => 'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)');
my %on = map { $_ => Replp2p::Session->new($g, $_) } $g->names;

sub dead_after_set
{
	my ($time) = @_;

	$g->set($_, 'replp2p.dead_after', $time) foreach $g->names;
	return;
}

# One session has the lock and writes. Test that another one waits, and then sees the row.
sub hands_over
{
	my ($from, $to, $what) = @_;
	my $n = $on{$from}->run('SELECT pg_advisory_lock(1); UPDATE t SET n = n + 1 RETURNING n');

	is($on{$to}->run('SELECT pg_try_advisory_lock(1)'), 'f', "$what: $to cannot take the lock of $from");
	$on{$to}->start('SELECT pg_advisory_xact_lock(1); SELECT n FROM t');
	$on{$from}->run('SELECT pg_advisory_unlock(1)');
	return is($on{$to}->finish, $n, "$what: it is next, and sees the commit");
}

sub clashes
{
	my ($name) = @_;
	return $g->sql($name, q{SELECT string_agg(detail, '; ') FROM replp2p.health() WHERE check_name = 'locks' AND status <> 'OK'});
}

dead_after_set('1h');
hands_over('x', 'y', 'spokes of two hubs');
hands_over('b', 'x', 'a member without a link to the spoke');

# With dead_after at an hour, any wait for a member that is away would end this test.
$on{y}->run('SELECT pg_advisory_xact_lock(1)');
$on{y}->quit;
$g->node('y')->stop('fast');
is($on{$_}->run('SELECT pg_advisory_xact_lock(1)'), '', "$_ does not wait for a member that has shut down") foreach qw(a x);
$g->node('y')->start;
$on{y} = Replp2p::Session->new($g, 'y');
hands_over('y', 'a', 'after its start');

# The holder crashes before any member has its commit.
$on{y}->run('SELECT pg_advisory_lock(1)');
$on{a}->start('SELECT pg_advisory_xact_lock(1); SELECT n FROM t');
my $capture = $g->suspend('y', 'capture');
$on{y}->run(q{UPDATE t SET n = 100; BEGIN; SELECT pg_advisory_xact_lock(2); PREPARE TRANSACTION 'p'});
$g->crash('y', $capture);
$g->up('y');
is($on{a}->finish, 100, 'after a crash of the holder, the next one sees its unsent commit');
is($on{a}->run(q{SET lock_timeout = '3s'; SELECT pg_advisory_xact_lock(2); RESET lock_timeout}), 'ERROR 55P03', 'a prepared transaction keeps its lock');
$g->sql('y', q{ROLLBACK PREPARED 'p'});
$on{y} = Replp2p::Session->new($g, 'y');

$on{y}->run('SELECT pg_advisory_lock(1, 2)');
isolate($g, 'y');
is($on{a}->run('SELECT pg_try_advisory_lock(1, 2)'), 'f', 'the lock of a member that is cut off lasts for dead_after');
dead_after_set('3s');
is($on{a}->run('SELECT pg_advisory_lock(1, 2)'), '', 'then it is free');
is($on{y}->run('SELECT pg_advisory_xact_lock(3)'), '', 'the other side grants locks, too');
dead_after_set('1h');
isolate($g);
my ($here, $there) = map { $on{$_}->pid } qw(a y);
ok($g->wait_until(sub { clashes($_) =~ /PID\ $here\ has\ the\ advisory\ lock\ "1,\ 2",\ and\ so\ has\ PID\ $there\ of\ node\ "y"/x }),
	"health() on $_ names both holders") foreach qw(a b y);
is($on{$_}->run(q{SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()}), 1, "$_ keeps its lock") foreach qw(a y);
$on{y}->run('SELECT pg_advisory_unlock_all()');
ok($g->wait_until(sub { clashes($_) eq '' }), "the finding ends on $_") foreach qw(a y);
hands_over('a', 'y', 'after the cut');

# A member gives its standing grant at most a second or two after its last lock.
$on{a}->run('SELECT pg_advisory_unlock_all()');
ok($g->wait_until(sub {
			$on{a}->run('SELECT pg_advisory_xact_lock(1)');
			my $gossip = $g->suspend('a', 'gossip');
			my $got = $on{a}->run('SELECT pg_try_advisory_xact_lock(1)');

			kill 'CONT', $gossip;
			return $got eq 't';
		}),
	'the only node that takes locks sends no message for them');

$on{$_}->quit foreach $g->names;
$g->stop;
done_testing();
