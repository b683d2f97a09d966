# A node that has lost its key or its latest data says so, refuses writes, and can come back.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;
use Replp2p::Ends;

may_end($KEY_IS_LOST);

cases([],
	# DROP EXTENSION removes everything of the node. A new node in the same database sends nothing that was
	# written before.
	'A node that has lost its key says so, and how it comes back' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t VALUES (1, 'one');
			SQL
		my $b = $g->node('b');
		my $oid = $g->sql('b', "SELECT oid FROM pg_database WHERE datname = 'postgres'");
		my $stderr;

		# Return what the node has outside of its database.
		my sub traces
		{
			return $g->sql('b', <<~"SQL") . ' ' . scalar(my @folders = glob($b->data_dir . "/replp2p/$oid*"));
				SELECT (SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'replp2p_$oid') || ' ' ||
					(SELECT count(*) FROM pg_replication_origin WHERE roname ~ '^replp2p_')
				SQL
		}

		# Stop b, remove its key, and start it.
		my sub lose_key
		{
			$b->stop('fast');
			unlink glob($b->data_dir . '/replp2p/*/node.key');
			$b->start;
			ok($g->eventually('b', "SELECT status = 'CRITICAL' FROM replp2p.health() WHERE detail ~ 'key file .* is missing'"),
				'health() says that the key is missing');
		}

		lose_key();
		$g->sql('a', "SELECT replp2p.evict_node('b')");
		$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
		ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node'), 'the node can leave without its key');
		$g->ddl_alone('b', 'DROP TABLE t');
		$g->{names} = ['a'];
		$g->join('b', 'a');
		$g->same('t', 'and join again');

		$b->stop('fast');
		my $slot = $b->data_dir . "/pg_replslot/replp2p_$oid";
		my $kept = "$PostgreSQL::Test::Utils::tmp_check/slot";
		PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $slot, $kept);
		$b->start;
		$g->up('b');
		lose_key();
		like($g->sql('b', 'SELECT hint FROM replp2p.health()'), qr/Restore this file.*DROP EXTENSION.*rejoin/,
			'it says what to do');
		$b->psql('postgres', "INSERT INTO t VALUES (2, 'lost')", stderr => \$stderr);
		like($stderr, qr/does not accept writes, because its key file is missing/, 'clients get an error');
		isnt(traces(), '0 0 0', 'before: slot, origins and folder');

		# The way back that health() names.
		$g->sql('b', 'DROP EXTENSION replp2p');
		ok($g->wait_until(sub { traces() eq '0 0 0' }), 'DROP EXTENSION removes everything') or diag(traces());
		$g->sql('a', "SELECT replp2p.evict_node('b')");
		$g->sql('b', "INSERT INTO t VALUES (3, 'before the new node')");
		$g->sql('b', 'DROP TABLE t');
		Replp2p::create_extension($b);

		# While the new node waits for its slot, the server crashes, and an old slot of the same name is there. Capture
		# must not use that.
		my $client = $g->client('b', '', 'psql', '-XAtqc', 'SELECT pg_current_xact_id(), pg_sleep(1000)');
		$g->eventually('b', "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $invite));
		ok($g->eventually('b', "SELECT waits_for ~ 'transaction' FROM replp2p.stat_join"), 'the new node waits for its slot');
		$b->stop('immediate');
		$client->{handle}->finish;
		PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $slot);
		PostgreSQL::Test::Utils::system_or_bail('mv', $kept, $slot);
		$b->start;
		$g->ready('b');
		$g->sql('b', "INSERT INTO t VALUES (4, 'of the new node')");
		$g->sync;
		$g->same('t');
		is($g->sql('a', "SELECT string_agg(id::text, ' ' ORDER BY id) FROM t"), '1 4', 'the new node sends only its own changes');
	},

	# The other node has transactions that it has lost. It must not give their numbers to new ones.
	'A node whose data directory is restored from an older backup says so, and does no harm' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			CREATE TABLE apart (id int PRIMARY KEY);
			INSERT INTO t SELECT i, 'old' FROM generate_series(1, 10) i;
			SQL
		my $a = $g->node('a');
		my $snapshot = "$PostgreSQL::Test::Utils::tmp_check/snapshot";

		$g->sql('a', q{SELECT replp2p.exclude_table('apart')});
		like($g->sql('a', q{SELECT status, detail FROM replp2p.health() WHERE check_name = 'tables'}),
			qr/^OK\|all tables are replicated.*excluded on this node: public.apart$/,
				'health() names what is excluded, and does not warn of it');
		$g->sync;
		$a->stop('fast');
		PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $a->data_dir, $snapshot);
		$a->start;
		$g->up('a');
		$g->sql('a', "INSERT INTO t VALUES ($_, 'after the snapshot')") foreach 11 .. 15;
		$g->sync;

		$a->stop('fast');
		PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $a->data_dir);
		PostgreSQL::Test::Utils::system_or_bail('mv', $snapshot, $a->data_dir);

		# Before the other node can say anything, it writes more transactions than it has lost. They get the
		# numbers of the lost ones, and more.
		$g->node('b')->stop('fast');
		$a->start;
		$g->up('a');
		$g->sql('a', 'SET replp2p.allow_lost_writes = on; ' . "INSERT INTO t VALUES (50, 'lost'); DELETE FROM t WHERE id = 50;
			" x 10);
		$g->node('b')->start;
		$g->up('b');
		my $finding = q{SELECT status FROM replp2p.health() WHERE check_name = 'own_log' AND detail LIKE '%older backup%'};
		ok($a->poll_query_until('postgres', $finding, 'CRITICAL'), 'health() says that the data directory is an older backup');
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.health()
			WHERE node_name = 'a' AND check_name = 'own_log' AND status = 'CRITICAL' AND detail LIKE '%older backup%'}),
			'that of the other node says it, too');
		is($g->findings('b', 'clones'), '', 'and does not say that it runs twice');

		my ($status, $stderr);
		foreach my $write ("INSERT INTO t VALUES (100, 'lost')", 'DELETE FROM t', 'COPY t FROM stdin', 'TRUNCATE t')
		{
			$status = $a->psql('postgres', $write, stderr => \$stderr);
			like($stderr, qr/this node does not accept writes, because it was restored from an older backup/, "refused: $write");
		}
		$g->sql('a', 'INSERT INTO apart VALUES (1)');
		is($g->sql('a', 'SELECT count(*) FROM t'), 10, 'it can be read, and tables that are not replicated can be written to');
		$a->restart;
		$g->up('a');
		$status = $a->psql('postgres', 'DELETE FROM t', stderr => \$stderr);
		like($stderr, qr/does not accept writes/, 'also after a restart');

		# An administrator insists. The other node gets nothing of it.
		$g->sql('a', "SET replp2p.allow_lost_writes = on; INSERT INTO t SELECT i, 'lost' FROM generate_series(100, 120) i");
		$g->sql('b', "INSERT INTO t VALUES (16, 'of b')");

		# The way back that health() names.
		$g->sql('a', 'BEGIN; SELECT replp2p.leave_group(force => true); ROLLBACK');
		pass('it can leave before it has heard of its eviction');
		$g->sql('b', q{SELECT replp2p.evict_node('a')});
		$g->sql('a', 'SELECT replp2p.leave_group(force => true)');
		ok($g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.stat_members'), 'it leaves');
		# as if apply had committed it a moment after that
		my $row = $g->sql('b', 'SELECT m FROM replp2p.membership m ORDER BY made_at DESC LIMIT 1');
		$g->sql('a', "SET replp2p.allow_lost_writes = on; INSERT INTO replp2p.membership SELECT ('$row'::replp2p.membership).*");
		$g->ddl_alone('a', 'DROP TABLE t, apart');
		$g->{names} = ['b'];
		$g->join('a', 'b');
		$g->sql('a', "INSERT INTO t VALUES (17, 'back')");
		$g->sync;
		$g->same('t', 'it is a member again');
		is($g->sql('b', q{SELECT count(*), count(*) FILTER (WHERE v = 'lost') FROM t}), '17|0',
			'and nobody got what was written meanwhile');
	});

done_testing();
