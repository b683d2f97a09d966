# A worker that needs a strong lock keeps no client waiting behind an old transaction, such as that of pg_dump.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

# Start clients on b that read the table, and keep its lock for so many seconds each time.
sub readers_start
{
	my ($g, $seconds, $clients) = @_;
	my $script = "$PostgreSQL::Test::Utils::tmp_check/read_$seconds.sql";

	append_to_file($script, "SELECT pg_sleep($seconds), (SELECT count(*) FROM t);\n") unless -e $script;
	return $g->load('b', $script, 15, '-c', $clients);
}

# Nobody queues up after a worker that waits for a transaction. So that is where the worker must be.
sub behind_old_blocker
{
	my ($g, $table, $command, $afterwards) = @_;
	my $old = $g->node('b')->background_psql('postgres');

	$g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'report'});
	my $pid = $old->query_safe("BEGIN; SELECT pg_backend_pid() FROM (SELECT count(*) FROM $table) AS s");
	my $readers = readers_start($g, 0.05, 2);

	$g->sql('b', 'SELECT replp2p.pause_apply()');
	my $sent_at = $g->sql('a', "$command; SELECT now()");
	$g->eventually('b', "SELECT now() > timestamptz '$sent_at' + interval '1 s'");
	$g->sql('b', 'SELECT replp2p.resume_apply()');
	ok($g->eventually('b', "SELECT bool_or(locktype = 'virtualxid' AND $pid = ANY (pg_blocking_pids(pid))) FROM pg_locks WHERE NOT granted"),
		'it leaves the queue of the table, and waits for the old transaction');
	unlike($g->node('b')->log_text, qr/still waiting for AccessExclusiveLock/, 'its timeout there was shorter than deadlock_timeout');
	ok($g->eventually('b', "SELECT bool_or(text ~ 'PID $pid') FROM (SELECT detail FROM replp2p.health()
		UNION ALL SELECT last_error FROM replp2p.stat_lag) AS said (text)"), 'the blocker is named');
	is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 1, 'the command could be skipped') if $command =~ /^ALTER/;
	$old->quit;
	$g->sync;
	$afterwards->() if $afterwards;
	ok($g->eventually('b', q{SELECT bool_and(state = 'applied') FROM replp2p.schema_changes}), 'then it runs');
	$g->halt($readers);
}

cases([qw(a b)],
	{
		conf => "replp2p.blocker_timeout = 0\nlog_lock_waits = on\ndeadlock_timeout = 900ms\n",
		schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE MATERIALIZED VIEW report AS SELECT 1'
	},
	'ALTER TABLE waits outside of the queue' => sub { behind_old_blocker(@_, 't', 'ALTER TABLE t ADD v int') },
	'TRUNCATE waits outside of the queue' => sub { behind_old_blocker(@_, 't', 'SET replp2p.ddl_lock = force; TRUNCATE t') },
	'REFRESH waits outside of the queue' => sub { behind_old_blocker(@_, 'report', 'REFRESH MATERIALIZED VIEW report') },

	'An index build for another table goes on meanwhile' => sub {
		my ($g) = @_;
		my $builder = q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'replp2p schema' AND wait_event = 'PgSleep'};

		$g->ddl(q{CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other VALUES (1);
			CREATE FUNCTION hangs(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
				WHILE NOT pg_try_advisory_xact_lock_shared(1) LOOP PERFORM pg_sleep(0.1); END LOOP; RETURN id; END$$});
		my $brake = $g->node('b')->background_psql('postgres');
		$brake->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		$g->ddl('CREATE INDEX CONCURRENTLY ON other (hangs(id))');
		$g->eventually('b', "SELECT EXISTS ($builder)");
		my $pid = $g->sql('b', $builder =~ s/ AND .*//r);
		behind_old_blocker($g, 't', 'ALTER TABLE t ADD v int', sub {
			ok(!$g->is_gone($pid), 'the build was not interrupted');
			$brake->quit;
		});
	},

	# The transactions overlap all the time, so only a worker that stays in the queue gets the lock.
	'A schema change gets past young transactions' => sub {
		my ($g) = @_;
		my $readers = readers_start($g, 0.3, 4);

		$g->eventually('b', q{SELECT count(*) > 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
		$g->sql('a', 'ALTER TABLE t ADD v int');
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'v'}), 'it has run');
		$g->halt($readers);
	});

done_testing();
