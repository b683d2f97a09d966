# What a role without privileges does before or during a join neither shows it hidden rows, nor stops the join.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE TABLE docs (id bigserial PRIMARY KEY, v text); INSERT INTO docs (v) VALUES ('open'), ('secret');
CREATE TABLE hidden (id int PRIMARY KEY); INSERT INTO hidden VALUES (2);
CREATE VIEW shown WITH (security_barrier) AS SELECT v FROM docs WHERE id NOT IN (TABLE hidden);
SQL
$g->sql('a', 'CREATE ROLE eve LOGIN; GRANT SELECT ON shown TO eve');

sub session_of_eve
{
	my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

	$session->query_safe(shift);
	return $session;
}

$g->add_cluster('b', conf => "replp2p.join_workers = 1\nreplp2p.crash_point = 'stop:join_after_piece'\nreplp2p.blocker_timeout = 0");
$g->sql('b', sprintf q{SELECT replp2p.join_group('b', $d$%s$d$, '%s')}, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'));
$g->stopped_at('b', 'join_after_piece');
my $reader = session_of_eve('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1; SAVEPOINT s');
my $holder = session_of_eve('BEGIN; PREPARE p AS DELETE FROM docs_id_seq');
my $pid = $holder->query_safe('SELECT pg_backend_pid()');
kill 'CONT', $g->pid('b', 'join');

ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() h WHERE h::text ~ 'process $pid'"), 'health() names a lock that holds up the join');
$g->set('b', 'replp2p.blocker_timeout', '100ms');
ok($g->eventually('b', "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $pid"), 'its idle session is terminated');
$holder->{run}->kill_kill;
$g->ready('b');

is(scalar $reader->query('TABLE shown'), '', 'a snapshot with half of the copy shows nothing');
like($reader->{stderr}, qr/began before/, 'and gets an error');

$g->sql('a', q{SELECT replp2p.evict_node('b')});
$g->eventually('b', q{SELECT status = 'evicted' FROM replp2p.local_node});
like($g->sql_as('eve', 'b', $_), qr/not ready|does not accept writes/, "an evicted node refuses $_")
  foreach 'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO public', q{ALTER ROLE eve PASSWORD 'local'};

$g->sql('b', sprintf q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()'));
$g->ready('b');
is(scalar $reader->query('ROLLBACK TO s; TABLE shown'), '', 'the snapshot shows nothing after another join');
$reader->quit;
done_testing();
