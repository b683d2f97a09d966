# When parallel workers start, give up and end. t/apply/parallel_apply.pl shows what they apply.
use strict;
use warnings;

use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Backlog;
use Replp2p::Cases;
use Test::More;
use Replp2p::Ends;

may_end(qr/^(?:parallel )?apply: signal 9/);

cases([],
	'With the default settings, apply starts writers for costly rows, and readers for a slow disk' => sub {
		my $library = rel2abs("$PostgreSQL::Test::Utils::tmp_check/slow_disk.so");
		my $flag = "$library.on";
		system_or_bail('gcc', '-shared', '-fPIC', '-o', $library, 'contrib/bench/slow_disk.c', '-ldl');
		my $g = Replp2p->group([ 'a', 'b' ], conf => "shared_buffers = 4MB\n", schema => <<~'SQL');
			CREATE TABLE hot (id int PRIMARY KEY, n int);
			INSERT INTO hot VALUES (1, 0);
			CREATE TABLE costly (id serial PRIMARY KEY, v int);
			CREATE INDEX ON costly (md5(repeat(v::text, 20000)));
			CREATE DOMAIN positive int CHECK (VALUE > 0);
			CREATE TABLE large (id positive PRIMARY KEY, v int, pad text) WITH (fillfactor = 10);
			INSERT INTO large SELECT i, 0, repeat('x', 700) FROM generate_series(1, 3000) i;
			SQL
		$g->sync;
		pause($g, 'b');

		SKIP:
		{
			skip 'one processor needs no writers', 1 if `getconf _NPROCESSORS_ONLN` < 2;
			my $commits = 0;
			# on a busy machine, a backlog can be gone before the workers have started
			for (my $round = 0; $round < 20 && $commits == 0; $round++)
			{
				$g->sql('a', "DO 'BEGIN FOR i IN 1..1200 LOOP UPDATE hot SET n = n + 1; INSERT INTO costly (v) VALUES (i); COMMIT;
					END LOOP; END'");
				$commits = drain($g, 'b', 'a');
			}
			cmp_ok($commits, '>', 0, 'workers apply costly rows, although each transaction updates the same row');
		}

		{
			local @ENV{qw(LD_PRELOAD SLOW_DISK)} = ($library, $flag);
			$g->node('b')->restart;
		}
		$g->up('b');
		$g->sql('a', 'UPDATE large SET v = 1');
		append_to_file($flag, '');
		cmp_ok(drain($g, 'b', 'a', 'changes_read_ahead'), '>', 0, 'readers get changes of a large transaction');
		unlink $flag;
		ok($g->eventually('b', "SELECT count(*) = 0 FROM $WORKERS"), 'the workers end');
		ok($g->eventually('b', "SELECT idx_tup_fetch > 3000 FROM pg_stat_user_tables WHERE relname = 'large'"),
			'they have read rows');
		$g->same($_, "$_ is the same") for qw(hot costly large);
	},

	'A worker gives up where a table only seems simple' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE TABLE filler (n int);
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t VALUES (1, 'start');
			CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN WHILE current_setting('application_name') ~ 'parallel apply' LOOP PERFORM pg_sleep(1); END LOOP; RETURN 1; END$$;
			CREATE TABLE slow (k int);
			CREATE INDEX ON slow (f(k));
			CREATE TABLE coded (id int PRIMARY KEY, code int UNIQUE, tags int[]);
			CREATE INDEX ON coded USING gin (tags);
			SQL
		my $node = $g->add_cluster('b');
		$node->stop;
		system_or_bail('pg_resetwal', '--epoch', 1, $node->data_dir);
		$node->start;
		$g->join('b', 'a');
		$g->set('b', 'replp2p.eager_workers', 'on');
		$g->sync;
		pause($g, 'a', 'b');
		workers_start($g, 'b', 'a');

		$g->set('b', 'replp2p.change_timeout', 0);
		$g->sql('a', 'INSERT INTO slow VALUES (1)');
		is(drain($g, 'b', 'a'), 0, 'a slow function is left to the apply worker');

		my $run = sub { "INSERT INTO coded SELECT i, i, ARRAY[i % 2] FROM generate_series($_[0], $_[0] + 99) i" };
		$g->sql('a', $run->(1));
		is(drain($g, 'b', 'a'), 1, 'a worker stores many rows in a table with a second key');
		$g->sql('b', 'INSERT INTO coded VALUES (0, 150)');
		$g->sql('a', $run->(101));
		is(drain($g, 'b', 'a'), 0, 'but not if one of them meets a row in that key');
		is($g->sql('b', q{SET enable_seqscan = off; SELECT count(*) FROM coded WHERE code = 150;
			SELECT count(*) FROM coded WHERE tags @> '{1}'}),
			"1\n100", 'the indexes are right');

		# After a wraparound, the version of a frozen row is checked in the log, which has the former name.
		$g->sql('a', 'SET replp2p.ddl_lock = force;
			ALTER TABLE t RENAME TO renamed;' . filler(200) . "UPDATE renamed SET v = 'earlier'");
		$g->sql('b', "UPDATE t SET v = 'later'");
		$g->sql('b', 'VACUUM FREEZE t')
		  until $g->sql('b', "SELECT age(relfrozenxid) < (SELECT age(xmin) FROM t) FROM pg_class WHERE relname = 't'") eq 't';
		drain($g, 'b', 'a');
		is($g->sql('b', 'SELECT v FROM renamed'), 'later', 'a frozen row keeps its version');
	},

	# Its tombstones count, too. The table filler has no key, so it shows duplicates.
	'Each transaction is applied exactly once, at whichever step of a parallel commit a worker ends' => sub {
		my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "restart_after_crash = on\n",
			schema => 'CREATE TABLE filler (n int); CREATE TABLE t (id int PRIMARY KEY)');
		my $node = $g->node('b');
		my $id = 0;

		$g->set('b', 'replp2p.eager_workers', 'on');
		$g->sync;
		pause($g, 'a', 'b', 'c');

		foreach my $point ('parallel_before_write', 'parallel_written', 'parallel_certified',
			'apply_before_commit@parallel apply', 'apply_after_commit@parallel apply')
		{
			foreach my $end ('TERM', 'KILL', $point =~ /written|before_commit/ ? 'TERM of apply' : ())
			{
				workers_start($g, 'b', 'a');
				$id++;
				$g->sql('c', "INSERT INTO t VALUES ($id)");
				$g->sql('a', "INSERT INTO t VALUES ($id); DELETE FROM t WHERE id = $id;" . filler(400));
				stored($g, 'b', 'a');
				unlink glob($node->data_dir . '/replp2p/stopped_at_*');
				$g->set('b', 'replp2p.crash_point', "stop:$point");
				$g->sql('b', "SELECT replp2p.resume_apply('a')");

				my $pid = $g->stopped_at('b', $point =~ s/@.*//r);
				my $offset = -s $node->logfile;
				$g->set('b', 'replp2p.crash_point', undef);
				if ($end eq 'TERM of apply')
				{
					$g->sql('b', 'SELECT pg_terminate_backend(pid) FROM replp2p.stat_apply');
					ok($g->eventually('b',
						"SELECT wait_event ~* 'BgWorkerShutdown' FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"),
						"$point: the apply worker waits for its workers");
				}
				else { kill $end, $pid }
				kill 'CONT', $pid;
				if ($end eq 'KILL')
				{
					$node->wait_for_log(qr/ready to accept connections/, $offset);
					$g->up('b');
				}
				drain($g, 'b', $_) for 'a', 'c';
				is($g->sql('b', 'SELECT count(*) FROM filler'), $g->sql('a', 'SELECT count(*) FROM filler'),
					"$point, $end: exactly once");
				is($g->sql('b', 'SELECT count(*) FROM t'), 0, "$point, $end: the older insert loses");
			}
		}

		# A function in the worker could have ended the server, and only the apply worker would name its change.
		workers_start($g, 'b', 'a');
		$g->sql('a', filler(1));
		stored($g, 'b', 'a');
		unlink glob($node->data_dir . '/replp2p/stopped_at_*');
		$g->set('b', 'replp2p.crash_point', 'stop:parallel_written');
		$g->sql('b', "SELECT replp2p.resume_apply('a')");
		my $pid = $g->stopped_at('b', 'parallel_written');
		my $pausing = $node->background_psql('postgres');	# pause_apply() waits for the apply worker
		$pausing->query_until(qr/sent/, "\\echo sent\nSELECT replp2p.pause_apply();\n");
		$g->eventually('b', "SELECT paused FROM replp2p.members WHERE node_name = 'a'") or die;
		$g->set('b', 'replp2p.crash_point', undef);
		$g->sql('b', 'SELECT pg_terminate_backend(pid) FROM replp2p.stat_apply');
		$g->eventually('b', "SELECT wait_event ~* 'BgWorkerShutdown' FROM pg_stat_activity WHERE backend_type = 'replp2p apply'") or die;
		kill 'CONT', $pid;
		$pausing->quit;
		workers_start($g, 'b', 'c');
		is(drain($g, 'b', 'a', 'commits_applied - parallel_commits'), 1, 'a new apply worker applies itself what the workers had');

		# The server has no free process.
		$node->append_conf('postgresql.conf', 'max_worker_processes = 9');
		$node->restart;
		$g->up('b');
		$g->sql('a', filler(600));
		is(drain($g, 'b', 'a', 'transactions_applied'), 600, 'without free processes, apply goes on');
		is($g->sql('b', "SELECT count(*) FROM $WORKERS"), 0, 'and leaves the last ones to others');
	});

done_testing();
