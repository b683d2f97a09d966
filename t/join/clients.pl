# What clients do before or during a join neither stops the join nor gets past the rules of the group.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'A role without privileges neither sees hidden rows by an old snapshot, nor stops the join by a lock' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE TABLE docs (id bigserial PRIMARY KEY, v text); INSERT INTO docs (v) VALUES ('open'), ('secret');
			CREATE TABLE hidden (id int PRIMARY KEY); INSERT INTO hidden VALUES (2);
			CREATE VIEW shown WITH (security_barrier) AS SELECT v FROM docs WHERE id NOT IN (TABLE hidden);
			SQL
		$g->sql('a', 'CREATE ROLE eve LOGIN; GRANT SELECT ON shown TO eve');

		my sub session_of_eve
		{
			my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

			$session->query_safe(shift);
			return $session;
		}

		$g->add_cluster('b', conf => <<~'CONF');
			replp2p.join_workers = 1
			replp2p.crash_point = 'stop:join_after_piece'
			replp2p.blocker_timeout = 0
			CONF
		$g->sql('b', sprintf q{SELECT replp2p.join_group('b', $d$%s$d$, '%s')}, $g->dsn_of('b'),
			$g->sql('a', 'SELECT replp2p.create_invite()'));
		$g->stopped_at('b', 'join_after_piece');
		my $reader = session_of_eve('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1; SAVEPOINT s');
		my $blocker = session_of_eve('BEGIN; PREPARE p AS DELETE FROM docs_id_seq');
		my $pid = $blocker->query_safe('SELECT pg_backend_pid()');
		kill 'CONT', $g->pid('b', 'join');

		ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() h WHERE h::text ~ 'process $pid'"),
			'health() names a lock that holds up the join');
		$g->set('b', 'replp2p.blocker_timeout', '100ms');
		ok($g->eventually('b', "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $pid"), 'its idle session is terminated');
		$blocker->{run}->kill_kill;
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
	},

	'No role writes past the triggers, rules and keys that a join has not created yet' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
			CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.who = current_user; RETURN NEW; END';
			CREATE UNLOGGED TABLE sessions (who text);
			CREATE TRIGGER stamp BEFORE INSERT ON sessions FOR EACH ROW EXECUTE FUNCTION stamp();
			CREATE TABLE excluded (who text);
			CREATE TRIGGER stamp BEFORE INSERT ON excluded FOR EACH ROW EXECUTE FUNCTION stamp();
			CREATE UNLOGGED TABLE admins (who text); CREATE VIEW requests AS TABLE admins;
			CREATE RULE r AS ON INSERT TO requests DO INSTEAD NOTHING;
			CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
			GRANT INSERT ON sessions, excluded, requests, cache TO mallory;
			SQL
		$g->sql('a', q{SELECT replp2p.exclude_table('excluded')});
		$g->add_cluster('b');
		$g->sql('b', 'CREATE ROLE mallory LOGIN');
		$g->set('b', 'replp2p.crash_point', 'stop:join_after_piece');
		$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'),
			$g->sql('a', 'SELECT replp2p.create_invite()')));
		$g->stopped_at('b', 'join_after_piece');
		for my $node (qw(a b))
		{
			$g->node($node)->psql('postgres', "INSERT INTO $_ VALUES ('boss')", extra_params => [ '-U', 'mallory' ])
			  for qw(sessions excluded requests);
			$g->node($node)->psql('postgres', 'INSERT INTO cache VALUES (1), (1)', extra_params => [ '-U', 'mallory' ]);
		}
		$g->set('b', 'replp2p.crash_point', '');
		kill 'CONT', $g->pid('b', 'join');
		$g->eventually('b', 'SELECT replp2p.is_ready() OR EXISTS (SELECT FROM replp2p.stat_join WHERE last_error IS NOT NULL)');
		is($g->sql('b', 'SELECT last_error FROM replp2p.stat_join'), '', 'she does not stop the join');
		$g->sql('b', 'DELETE FROM cache');
		$g->ready('b');
		for my $node (qw(a b))
		{
			is($g->sql($node, "SELECT count(*) FROM $_ WHERE who = 'boss'"), 0, "$node: no forged row in $_")
			  for qw(sessions excluded admins);
		}
	},

	# A prepared transaction keeps its node from leading, and this node may not know of the leader yet.
	'A node that joins refuses to prepare a transaction' => sub {
		my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $prepare = q{BEGIN; PREPARE TRANSACTION 'x'; ROLLBACK PREPARED 'x'};

		$g->add_cluster('b', conf => 'max_prepared_transactions = 2');
		is($g->sql('b', $prepare), '', 'a database without a group accepts it');
		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		my $blocker = $g->node('a')->background_psql('postgres');
		$blocker->query_safe('BEGIN; LOCK t');
		$g->sql('b', sprintf q{SELECT replp2p.join_group('b', $d$%s$d$, '%s')}, $g->dsn_of('b'), $invite);
		like(eval { $g->sql('b', $prepare) } // $@, qr/does not accept writes/, 'a node that joins refuses it');
		$blocker->quit;
		$g->ready('b');
		is($g->sql('b', $prepare), '', 'without a leader, it is accepted afterwards');
	},

	# Such a command is not sent.
	'A command that is older than the group does not commit after another node has copied the schema' => sub {
		my $g = Replp2p->group([]);

		$g->add_cluster($_) foreach 'a', 'b';
		$g->sql('a', 'CREATE VIEW early AS SELECT; CREATE VIEW late AS SELECT; CREATE TABLE t (id int)');

		# Neither a holder nor a waiter of this lock has a transaction ID, so create_group() does not wait for them.
		my (%blockers, %commands);
		foreach my $name ('early', 'late')
		{
			$blockers{$name} = $g->node('a')->background_psql('postgres');
			$blockers{$name}->query_safe("BEGIN; LOCK $name IN SHARE MODE");
			$commands{$name} = $g->psql('a', "COMMENT ON VIEW $name IS '$name';\n");
		}
		$blockers{late}->query_safe('LOCK t IN SHARE MODE; SET client_min_messages = error; DROP TABLE IF EXISTS t_does_not_exist');
		$commands{index} = $g->psql('a', "CREATE UNIQUE INDEX CONCURRENTLY i ON t (id);\n");
		$g->eventually('a', 'SELECT count(*) = 3 FROM pg_locks WHERE NOT granted') or die;
		$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
		$g->ready('a');

		$blockers{early}->quit;
		ok($g->succeeded($commands{early}), 'it commits while the node is alone');
		$g->join('b', 'a');
		$blockers{late}->query_safe('COMMIT');
		$blockers{late}->quit;
		$commands{$_}{handle}->finish foreach 'late', 'index';
		like($commands{late}{output}, qr/began before this database was in its group/, 'and fails afterwards');
		is($g->sql($_, q{SELECT obj_description('early'::regclass), obj_description('late'::regclass)}), 'early|',
			"$_ has only the first result")
		  foreach 'a', 'b';
		is($g->sql('a', q{SELECT to_regclass('i')}), '', 'CONCURRENTLY fails at its first commit');
	});

done_testing();
