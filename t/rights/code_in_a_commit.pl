# A commit rebuilds the indexes of tables with ON COMMIT DELETE ROWS. Their functions pass the same checks as other code.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE ROLE eve LOGIN; CREATE TABLE t (id int PRIMARY KEY); GRANT INSERT ON t TO eve');
my $setup = <<'SQL';
CREATE FUNCTION pg_temp.run() RETURNS int LANGUAGE plpgsql AS $$BEGIN EXECUTE coalesce(current_setting('app.late', true), ''); RETURN 1; END$$;
CREATE FUNCTION pg_temp.one() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.run(); END';
CREATE TEMP TABLE x (i int) ON COMMIT DELETE ROWS; CREATE INDEX ON x USING spgist (int4range(i, pg_temp.one()));
SQL

sub session
{
	my $session = $g->node('a')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

	$session->query_safe($setup);
	return $session;
}

# Start a transaction that runs one statement before its commit, and one inside of it.
sub commit_start
{
	my ($session, $early, $late) = @_;

	$session->query_until(qr/go/, "\\echo go\nDO \$\$BEGIN LOCK x IN ACCESS SHARE MODE; $early; SET LOCAL app.late = '$late'; COMMIT; END\$\$;\n");
}

leader_set($g, 'a');
all_follow($g);
my ($sleeper, $writer) = (session(), session());
is($g->sql('a', "CREATE TEMP TABLE x (i int UNIQUE) ON COMMIT DELETE ROWS; INSERT INTO x VALUES (0); CREATE TEMP TABLE y () ON COMMIT DROP; SELECT count(*), to_regclass('y') FROM x"), '0|', 'ON COMMIT works');

commit_start($sleeper, 'CREATE TEMP TABLE u ()', 'SELECT pg_sleep(20)');
my $sleeps = q{FROM pg_stat_activity WHERE wait_event = 'PgSleep'};
$g->eventually('a', "SELECT true $sleeps") or die 'the function does not run';
is($g->sql('a', "SELECT pg_terminate_backend(pid, 15000) $sleeps"), 't', 'such a function can be terminated');
$sleeper->{run}->kill_kill;

my $capture = capture_stop($g, 'a');
commit_start($writer, 'SET LOCAL synchronous_commit = local', 'INSERT INTO public.t VALUES (1) ON CONFLICT DO NOTHING');
ok($g->eventually('a', q{SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE usename = 'eve'}), 'its write waits for a majority');
kill 'CONT', $capture;
$writer->quit;

like($g->sql_as('eve', 'a', q{BEGIN; CREATE TEMP TABLE u (); PREPARE TRANSACTION 'x'}), qr/temporary objects/, 'PREPARE ends before such code');

$g->set('a', @$_) foreach [ autovacuum => 'on' ], [ autovacuum_naptime => '1s' ];
$g->sql('a', <<'SQL');
CREATE FUNCTION writes() RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.t VALUES (2) ON CONFLICT DO NOTHING; RETURN 1; END';
CREATE FUNCTION hides(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.writes(); END';
CREATE UNLOGGED TABLE sampled (i int); CREATE STATISTICS s ON hides(i) FROM sampled;
INSERT INTO sampled SELECT generate_series(1, 200); INSERT INTO t SELECT generate_series(100, 300)
SQL
ok($g->wait_until(sub { $g->node('a')->log_contains('writes of autovacuum') }), 'code in autovacuum cannot write without a majority');
ok($g->eventually('a', q{SELECT autoanalyze_count > 0 FROM pg_stat_user_tables WHERE relname = 't'}), 'other tables are analyzed');
done_testing();
