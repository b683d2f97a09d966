# A session that is terminated in a statement runs no PG_FINALLY. The hooks that run while it exits
# use no freed memory.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE writer LOGIN;
CREATE TABLE keyless (x bool); INSERT INTO keyless VALUES (true); GRANT UPDATE ON keyless TO writer;
SQL
my $node = $g->node('a');
$node->append_conf('postgresql.conf', "restart_after_crash = on\nlog_min_messages = debug2");
$node->reload;
my $end = 'pg_terminate_backend(pg_backend_pid(), 5000)';
foreach my $case (
	[ 'nobody', "SELECT $end" ],
	map {
		my $big = 'ARRAY[' . join(',', ('random()') x $_) . '] IS NOT NULL';
		([ 'nobody', "DO 'BEGIN ALTER TABLE tmp ADD j int, ADD CHECK ($end AND $big); END'" ],
		 [ 'nobody', "CREATE TEMP TABLE other AS SELECT $end, $big" ],
		 [ 'writer', "UPDATE keyless SET x = $end WHERE $big" ])
	} 1, 300, 5000)
{
	my ($role, $sql) = @$case;
	my (undef, $pid, $error) = $node->psql('postgres',
		"SET SESSION AUTHORIZATION $role; SELECT pg_backend_pid(); CREATE TEMP TABLE tmp AS SELECT 1 i; $sql;",
		extra_params => [ '-U', $role ]);
	like($error, qr/terminating connection/, "$role ends the session");
	my $exit = qr/(?:server process|client backend) \(PID $pid\) (.*)/;
	$node->wait_for_log($exit);
	like((slurp_file($node->logfile) =~ $exit)[0], qr/^exited with exit code 1/, 'no crash: ' . substr($sql, 0, 70) . ', length ' . length $sql);
	$node->poll_query_until('postgres', 'SELECT replp2p.is_ready(true)') or die;
}
done_testing();
