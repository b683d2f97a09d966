# A role without tables cannot stall rows without limit: by concurrent commands, by a refused command, or by a commit whose warning it does not read.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE ROLE eve LOGIN; CREATE TABLE t (id int PRIMARY KEY); GRANT SELECT ON t TO eve');

sub flood
{
	return 'SET ROLE eve; BEGIN;' . join('', map { "ALTER ROLE eve SET work_mem = $_;" } @_) . 'COMMIT';
}

$g->ddl_at_once(a => flood(100 .. 109), b => flood(200 .. 209));
ok($g->node($_)->log_contains('retried while others are applied: role "eve" has too many concurrent'), "node $_ does not order all her commands before it applies rows") for 'a', 'b';
ok($g->eventually($_, q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'}, 0), "node $_ runs them later") for 'a', 'b';
like(join(' ', $g->sql_all(q{SELECT useconfig FROM pg_user WHERE usename = 'eve'})), qr/^(\{work_mem=[12]09\}) \1$/, 'with the same result');
$g->ddl_at_once(a => flood(300), b => flood(400 .. 440));
ok($g->eventually('b', q{SELECT count(*) FROM replp2p.schema_changes WHERE error ~ 'later schema change'}, 1), 'a retry does not repeat any number of them');

$g->ddl('CREATE VIEW hers AS SELECT 1; ALTER VIEW hers OWNER TO eve; CREATE POLICY p ON t TO eve USING (true)');
my $reader = $g->node('a')->background_psql('postgres');
$reader->query_safe('BEGIN; TABLE t; TABLE hers');
like($g->sql_as('eve', 'a', 'SET lock_timeout = 100; DROP OWNED BY eve'), qr/permission denied to replicate/, 'DROP OWNED is refused before it asks for a lock');
$reader->quit;

$g->set('a', synchronous_standby_names => 'replp2p');
$g->sql('b', 'SELECT replp2p.pause_apply()');
my $client = $g->node('a')->background_psql('postgres');
$client->query_until(qr/calling/, <<'SQL');
SET ROLE eve; SET synchronous_commit = local;
CREATE PROCEDURE pg_temp.p() LANGUAGE plpgsql AS 'BEGIN ALTER ROLE eve SET work_mem = 999; COMMIT; END';
SET synchronous_commit = remote_apply;
\echo calling
SELECT format('DO $$BEGIN CALL pg_temp.p(/* %s */); END$$', repeat('x', 8000000)) \gexec
SQL
my $waiting = q{FROM pg_stat_activity WHERE wait_event = 'SyncRep'};
ok($g->eventually('a', "SELECT count(*) $waiting", 1), 'her commit waits');
$client->{run}->signal('STOP');
$g->sql('a', "SELECT pg_cancel_backend(pid) $waiting");
ok($g->eventually('a', q{SELECT useconfig FROM pg_user WHERE usename = 'eve'}, '{work_mem=999}'), 'it becomes visible although she reads nothing');
$client->{run}->signal('KILL');

like($g->sql_as('eve', 'a', <<'SQL'), qr/54000: too many commands/, 'her backlog has a limit');
SET synchronous_commit = off;
DO $$BEGIN FOR i IN 1001..3000 LOOP EXECUTE 'ALTER ROLE eve SET work_mem = ' || i; COMMIT; END LOOP; END$$
SQL
done_testing();
