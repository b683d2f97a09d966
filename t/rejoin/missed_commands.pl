# rejoin() runs the schema changes that its node has missed, and no others.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;

cases([],
	'A node that has missed the first schema changes of its group runs all of them' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY, c0 int); CREATE INDEX t_c0 ON t (c0)');

		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', "ALTER TABLE t ADD c$_ int, DROP c@{[ $_ - 1 ]}; CREATE INDEX t_c$_ ON t (c$_)") foreach 1, 2;
		$g->lose_slot('a');
		$g->sql('a', 'SELECT replp2p.rejoin()');
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'it comes back') or diag $g->findings('a', 'ready');
	},

	'An old command is not run again after an unsent one has pushed it out of the list' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY, c0 int)');
		my $kept = 50;

		$g->sql('b', join '', map { "ALTER TABLE t RENAME c@{[ $_ - 1 ]} TO c$_;" } 1 .. $kept);
		$g->sync;
		$g->set('b', 'replp2p.unreachable_peers', 'a');
		$g->sql('a', 'SET replp2p.ddl_lock = force; CREATE TABLE unsent (id int PRIMARY KEY)');
		# as the apply worker does at its next upkeep
		$g->sql('a', q{DELETE FROM replp2p.schema_log WHERE command ~ 'c0 TO'});
		$g->turn_is_free('a');
		$g->lose_slot('a');
		$g->set('b', 'replp2p.unreachable_peers', undef);

		# The forced turn binds the vote of b until the eviction is settled. That lasts only until a is admitted.
		# Let it happen between two intervals of gossip.
		$g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.health() WHERE node_name = 'a' AND status = 'CRITICAL'}) or die;
		$g->set('b', 'replp2p.gossip_interval', '1min');
		my $apply = $g->suspend('b', 'apply');
		my $rejoin = $g->psql('a', "SELECT replp2p.rejoin();\n");
		$g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.membership WHERE change = 'f'}) or die;
		kill 'CONT', $apply;
		$g->succeeded($rejoin) or die;
		$g->eventually('a', 'SELECT last_error IS NOT NULL FROM replp2p.stat_join') or die 'the join does not wait';
		$g->set('b', 'replp2p.gossip_interval', undef);
		like($g->sql('a', 'SELECT last_error FROM replp2p.stat_join'), qr/another schema than the sponsor/,
			'it only waits for the unsent command');
		$g->sql('b', 'CREATE TABLE unsent (id int PRIMARY KEY)');
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'and comes back when that is repeated')
		  or diag $g->findings('a', 'ready');

		# The sponsor has forgotten a command of the node. That command is not unsent.
		$g->sql('a', join '', map { "ALTER TABLE t RENAME c@{[ $_ - 1 ]} TO c$_;" } $kept + 1 .. 2 * $kept);
		$g->sync;
		$g->set('b', 'replp2p.unreachable_peers', 'a');
		$g->sql('b', "SET replp2p.ddl_lock = force; DROP TABLE unsent; DELETE FROM replp2p.schema_log WHERE command ~ 'c$kept TO'");
		$g->lose_slot('a');
		$g->set('b', 'replp2p.unreachable_peers', undef);
		$g->sql('a', 'SELECT replp2p.rejoin()');
		ok($g->eventually('a', q{SELECT replp2p.is_ready() AND to_regclass('unsent') IS NULL}),
			'it comes back with a missed command');
		is($g->sql('a', q{SELECT message FROM replp2p.conflict_history WHERE message ~ 'RENAME'}), '',
			'and asks nobody to repeat an old one');
	},

	'After forced turns on both sides of a split, one side joins again' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');

		$g->turn_is_free('a');
		$g->set('a', 'replp2p.unreachable_peers', 'b');
		$g->set('b', 'replp2p.unreachable_peers', 'a');
		$g->sql($_, "SET replp2p.ddl_lock = force; ALTER TABLE t ADD of_$_ int") foreach qw(a b);
		$g->sql('a', 'INSERT INTO t VALUES (2)');
		$g->sql('b', 'INSERT INTO t VALUES (3, 3)');
		$g->set($_, 'replp2p.unreachable_peers', undef) foreach qw(a b);
		ok($g->eventually($_, q{SELECT error_detail ~ 'of_a' AND error_detail ~ 'of_b' AND error_hint ~ 'evict_node.*rejoin'
			FROM replp2p.failed_changes}), "apply stops on $_, and names both commands") foreach qw(a b);

		$g->sql('b', q{SELECT replp2p.evict_node('a'); SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes});
		ok($g->eventually('b', q{SELECT error_message ~ 'no column "of_a"' FROM replp2p.failed_changes}), 'a row of that side does not fit');
		$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		$g->sql('a', sprintf("SELECT replp2p.rejoin('%s')", $g->sql('b', 'SELECT replp2p.create_invite()')));
		ok($g->eventually('a', q{SELECT last_error ~ 'another schema' FROM replp2p.stat_join}), 'the join waits for help');
		$g->ddl_alone('a', 'ALTER TABLE t DROP of_a');
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'and then ends') or diag $g->findings('a', 'ready');
		$g->sync;
		$g->sql_all('SELECT replp2p.verify()');
		$g->sql($_, "CREATE TABLE later_$_ ()") foreach qw(a b);
		$g->sync;
		is($g->sql($_, 'TABLE replp2p.failed_changes'), '', "nothing fails on $_") foreach qw(a b);
		$g->same_database;
	},

	'Each missed command runs, whatever pg_dump shows, and no table of this node alone is emptied' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA AUTHORIZATION mallory; CREATE EXTENSION pg_buffercache;
			CREATE TYPE U&"x\000aSTART WITH " AS ENUM ('red');
			CREATE TABLE secret (id int PRIMARY KEY, c U&"x\000aSTART WITH ");
			CREATE POLICY p ON secret USING (c = 'red' AND id > 0);
			CREATE TABLE events (k int, n int) PARTITION BY LIST (k);
			CREATE TABLE shared PARTITION OF events FOR VALUES IN (1);
			CREATE TABLE audit PARTITION OF events FOR VALUES IN (2);
			CREATE UNLOGGED TABLE cache PARTITION OF events FOR VALUES IN (3);
			DO $$BEGIN EXECUTE format('COMMENT ON TABLE secret IS %L', E'\nSET default_table_access_method = ' || repeat('x', 200000)
				|| repeat(E'\n-- Name: t; Type: TABLE; ', 5500)); END$$;
			SQL
		is($g->sql('b', q{SELECT length(obj_description('secret'::regclass)) > 200000}), 't',
			'a comment that imitates pg_dump stops no join');

		# Run commands on b, and let a begin to join again without them. It may have an unsent one.
		my sub miss
		{
			$g->sync;
			$g->sql('a', 'SELECT replp2p.pause_apply()');
			$g->sql('b', $_[0]);
			$g->lose_slot('a', $_[1] // ());
			$g->sql('a', 'SELECT replp2p.rejoin()');
		}

		$g->ddl('GRANT SELECT ON information_schema._pg_user_mappings TO mallory;
			ALTER FUNCTION pg_buffercache_pages() SECURITY DEFINER');
		miss('REVOKE SELECT ON information_schema._pg_user_mappings FROM mallory;
			ALTER FUNCTION pg_buffercache_pages() SECURITY INVOKER');
		$g->ready('a');
		is($g->sql('a', <<~'SQL'), 'f|f', 'rights are gone that no dump shows');
			SELECT has_table_privilege('mallory', 'information_schema._pg_user_mappings', 'SELECT'), prosecdef
			FROM pg_proc WHERE proname = 'pg_buffercache_pages'
			SQL

		$g->ddl('GRANT SELECT ON information_schema._pg_user_mappings TO mallory');
		miss('REVOKE SELECT ON information_schema._pg_user_mappings FROM mallory',
			q{SET replp2p.ddl_lock = force; SET ROLE mallory; ALTER ROLE mallory SET work_mem = '5MB'});
		$g->ready('a');
		is($g->sql('a', q{SELECT has_table_privilege('mallory', 'information_schema._pg_user_mappings', 'SELECT')}), 'f',
			'also after an unsent command');

		$g->sql_all(q{SELECT replp2p.exclude_table('audit')});
		$g->sql('a', 'INSERT INTO events VALUES (1, -1), (2, 1), (3, 1)');
		miss('DELETE FROM shared; ALTER TABLE events ADD CHECK (n > 0)');
		$g->ready('a');
		is($g->sql('a', 'SELECT k FROM events ORDER BY 1'), "2\n3", 'excluded and unlogged partitions keep their rows');

		miss(q{SET replp2p.replicate_ddl = off; ALTER POLICY p ON secret USING (c = 'red' AND id > 100)});
		ok($g->eventually('a', q{SELECT last_error ~ 'another schema.*id > 100' FROM replp2p.stat_join}),
			'a name with a newline hides no difference');
	});

done_testing();
