# If apply waits for an index, a session that holds up its build is named, and terminated if it is idle.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE t (id int PRIMARY KEY, v int);'
	  . join '', map { "CREATE MATERIALIZED VIEW m$_ AS SELECT 1 WITH NO DATA;" } 1 .. 3);
$g->ddl('CREATE ROLE eve LOGIN');

foreach my $case ([ snapshot => 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT', '' ],
	[ locks => 'BEGIN; PREPARE p AS SELECT FROM m1, m2, m3', join '', map { "REFRESH MATERIALIZED VIEW m$_;" } 1 .. 3 ])
{
	my ($name, $holds, $before) = @$case;
	my $session = $g->node('b')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
	my $pid = $session->query_safe('SELECT pg_backend_pid()');

	$g->set('b', 'replp2p.blocker_timeout', 0);
	$session->query_safe($holds);
	$g->sql('a', "$before CREATE UNIQUE INDEX CONCURRENTLY $name ON t (v); ALTER TABLE t ADD UNIQUE USING INDEX $name");
	ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() h WHERE h::text ~ 'PID $pid'"), "$name: health() names the session");
	$g->set('b', 'replp2p.blocker_timeout', '1s');
	ok($g->eventually('b', "SELECT count(*) = 1 FROM pg_constraint WHERE conname = '$name'"), "$name: apply goes on");
	$session->{run}->kill_kill;
	$g->sync;
}
done_testing();
