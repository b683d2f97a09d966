# Three nodes under load: failovers to synchronous and lagging standbys keep all writes.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my @tables = qw(log keyed own hot clocked);
my $g = Replp2p->group([qw(a b c)], conf => $FAILOVER_CONF, schema => <<'SQL' . join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, n int NOT NULL DEFAULT 0); INSERT INTO $_ SELECT generate_series(1, 2000);" } qw(own hot clocked));
CREATE TABLE log (node int);
CREATE TABLE keyed (id bigserial PRIMARY KEY, node int);
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('own', 'n', 'counter'), replp2p.set_column_merge('hot', 'n', 'counter'), replp2p.set_conflict_handler('clocked', 'vector_clock')});
my $script = $g->node('a')->basedir . '/load.sql';
append_to_file($script, <<'SQL');
\set id random(1, 100)
BEGIN;
INSERT INTO log VALUES (:node);
INSERT INTO keyed (node) VALUES (:node);
UPDATE own SET n = n + 1 WHERE id = :node;
COMMIT;
UPDATE hot SET n = n + 1 WHERE id = :id;
UPDATE clocked SET n = n + :node WHERE id = :id;
SQL
sub load { $g->pgbench($_[0], '-f', $script, '-D', 'node=' . ord $_[0], '-R', 20, '-c', 2, '-T', 600) }
sub written { $g->sql($_[0], 'SELECT n FROM own WHERE id = 97') }
sub advance { $g->eventually('a', 'SELECT n > ' . (written('a') + 20) . ' FROM own WHERE id = 97') or die 'no writes' }

foreach my $case (qw(b_c c_b behind))
{
	my $standby = standby_add($g, $case);
	my @clients = map { load($_) } $g->names;
	advance();
	if ($case eq 'behind')
	{
		$g->set('a', 'synchronous_standby_names', '');
		$standby->safe_psql('postgres', q{ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()});
		advance();
	}
	else { $g->set($_, 'replp2p.unreachable_peers', 'a'), advance() foreach split /_/, $case }
	my $safe = written($case eq 'behind' ? 'b' : 'a');
	$g->node('a')->stop('immediate');
	shift(@clients)->{handle}->kill_kill;
	$g->set($_, 'replp2p.unreachable_peers', '') foreach qw(b c);
	takes_over($g, $standby);
	cmp_ok(written('a'), '>=', $safe, "$case: no write is lost") or diag unsent_report($g);
	push @clients, load('a');
	advance();
	$g->halt(@clients);
	$g->sync;
	$g->same($_, "$case: $_") foreach @tables;
	like($g->sql('b', 'SELECT sum(n), (SELECT count(*) FROM log), (SELECT count(*) FROM keyed) FROM own'), qr/^(\d+)\|\1\|\1$/,
		"$case: whole transactions");
}
done_testing();
