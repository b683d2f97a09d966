# ROLLBACK after a command that has failed in a savepoint defines no sequence in the aborted transaction.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
CREATE TABLE m.t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY); INSERT INTO m.t DEFAULT VALUES;
SQL
my $node = $g->node('a');
$node->append_conf('postgresql.conf', 'restart_after_crash = on');
$node->reload;
foreach my $command ('CREATE TEMP TABLE x AS SELECT 1 / (random() * 0)::int',
	'ALTER TABLE m.t ALTER id SET CACHE 2, ADD CHECK (false)', 'ALTER TABLE m.t SET UNLOGGED, ADD CHECK (false)')
{
	foreach my $end ('ROLLBACK TO s; COMMIT', 'ROLLBACK')
	{
		my (undef, $out, $error) = $node->psql('postgres', "BEGIN; SAVEPOINT s; $command; $end; SELECT 'alive';",
			on_error_stop => 0, extra_params => [ '-U', 'mallory' ]);
		is($out, 'alive', "$command; $end");
		is(scalar(() = $error =~ /ERROR|WARNING|FATAL|PANIC/g), 1, 'only the command fails') or diag $error;
		$node->poll_query_until('postgres', 'SELECT replp2p.is_ready(true)') or die;
	}
}
done_testing();
