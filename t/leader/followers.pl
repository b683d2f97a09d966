# What followers can write, and how they hold up the leader or wait for it.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Backlog;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Placement;

cases([qw(a b c)], { conf => $LEADER_CONF },
	# The leader has taken no turn.
	'After the leader is switched off, a schema change waits for those of the leader' => sub {
		my ($g) = @_;

		$g->sql('b', 'CREATE TABLE t (id int PRIMARY KEY)');
		$g->sync;
		leader_set($g, 'a');
		all_follow($g);
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', 'ALTER TABLE t ADD n int; SELECT replp2p.set_leader()');
		$g->eventually('b', 'SHOW transaction_read_only', 'off') or die leader_report($g);
		like(refusal($g, 'b', q{SET replp2p.ddl_lock_timeout = '1s'; ALTER TABLE t ADD n text}),
			qr/earlier changes of other nodes are not applied here yet/, 'a node that lags waits');
		my $writer = $g->node('b')->background_psql('postgres', on_error_stop => 0);
		$writer->query_safe('BEGIN; INSERT INTO t VALUES (1)');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		$writer->query('CREATE TABLE u ()');
		like($writer->{stderr}, qr/blocks an earlier change/, 'except in a transaction that is in the way');
		$writer->quit;
		unlike(refusal($g, 'b', 'ALTER TABLE t DROP n'), qr/ERROR/, 'until it has caught up');
	},

	# Each transaction uses up the margin of the sequence, so it carries a new bound.
	'A follower applies a backlog in parallel although it has bounds of sequences, and continues after the last one' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE filler (n int); CREATE TABLE t (id bigserial PRIMARY KEY)');
		leader_set($g, 'a');
		all_follow($g);
		$g->eventually('b', 'SELECT NOT bool_or(divided) FROM replp2p.sequences') or die 'the sequence stays divided';
		$g->set('b', 'replp2p.eager_workers', 'on');
		pause($g, 'b');
		workers_start($g, 'b', 'a');
		$g->sql('a', "INSERT INTO t SELECT max(nextval('t_id_seq')) FROM generate_series(1, 600);\n" x 300);
		cmp_ok(drain($g, 'b', 'a'), '>=', 4, 'parallel workers commit the groups');
		is($g->sql('b', 'SELECT FROM replp2p.stat_reset(); SELECT parallel_commits FROM replp2p.stat_apply') =~ s/\s//r, 0,
			'stat_reset() clears their count');
		resume($g, 'b');
		$g->sync;
		is($g->sql('b', 'SELECT last_value - max(id) BETWEEN 1 AND 1000 FROM t, t_id_seq GROUP BY last_value'), 't',
			'its sequence has the last bound');
		$g->sql('a', 'SELECT replp2p.set_leader()');
	},

	'The list of replicas of a follower follows a table that the leader has renamed or dropped meanwhile' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (LIKE t INCLUDING ALL)');
		place($g, 'a', qw(t u));
		leader_set($g, 'a');
		all_follow($g);
		$g->sql('a', q{SELECT replp2p.pause_apply();
			SELECT replp2p.set_placement(t::regclass, nodes => '{a,b}') FROM unnest(ARRAY['t', 'u']) t});
		$g->eventually('c', q{SELECT count(*) = 2 FROM replp2p.placements WHERE node_name = 'b' AND state = 'active'})
		  or die 'b writes no list';
		$g->sql('a', 'ALTER TABLE t RENAME TO renamed; DROP TABLE u; CREATE TABLE t (id int PRIMARY KEY)');
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		$g->sync;
		is_deeply([ $g->sql_all(q{SELECT relation, node_name, state FROM replp2p.placements ORDER BY 2}) ],
			[ ("renamed|a|active\nrenamed|b|active") x 3 ], 'all nodes have the list for the new name');
		like($g->node('a')->log_text, qr/discarding a command .* "public.u" is gone/, 'the leader discards the other one');
		$g->sql('a', 'SELECT replp2p.set_leader()');
	},

	'Flow control is on by default on the leader, and only there' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE slow (n int);
			CREATE FUNCTION rest() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN NULL; END';
			CREATE TRIGGER rest AFTER INSERT ON slow FOR EACH ROW EXECUTE FUNCTION rest();
			ALTER TABLE slow ENABLE REPLICA TRIGGER rest;
			SQL
		my $FLOW = 'SELECT DISTINCT state, max_lag FROM replp2p.stat_flow';

		foreach ([ 'a', 'b' ], [ 'b', 'a' ])
		{
			my ($leader, $follower) = @$_;

			leader_set($g, $leader);
			all_follow($g);
			ok($g->eventually($leader, $FLOW, 'applying|00:00:10'), "on for the leader $leader");
			ok($g->eventually($follower, $FLOW, 'off|'), "off for $follower");
		}

		my $writer = $g->psql('b', "DO 'BEGIN LOOP INSERT INTO slow SELECT generate_series(1, 50); COMMIT; END LOOP; END';\n");
		ok($g->eventually('b', 'SELECT sum(delayed_transactions) > 10 FROM replp2p.stat_flow'), 'slow followers delay a writer');
		# a commit on a leader ignores a cancellation, so it is repeated
		ok($g->eventually('b', "SELECT count(pg_cancel_backend(pid)) = 0 FROM pg_stat_activity
			WHERE application_name = '$writer->{application}'"), 'it can be canceled');
		$writer->{handle}->kill_kill;

		$g->set('b', 'replp2p.max_lag', 0);
		ok($g->eventually('b', $FLOW, 'off|'), '0 switches it off on a leader');
		$g->sql('b', 'SELECT replp2p.set_leader()');
	},

	'set_writable() covers the partitions of a table, and the only node that can lead is not evicted' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE root (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE TABLE other PARTITION OF root DEFAULT;
			CREATE TABLE middle PARTITION OF root FOR VALUES IN (1) PARTITION BY LIST (id);
			CREATE TABLE leaf PARTITION OF middle DEFAULT;
			SQL
		leader_set($g, 'a');
		all_follow($g);
		$g->ddl(q{SELECT replp2p.set_writable('middle', 'anywhere')});
		unlike(refusal($g, 'b', 'INSERT INTO leaf VALUES (1)'), qr/ERROR/, 'a partition includes its own partitions');
		like(refusal($g, 'b', 'INSERT INTO other VALUES (2)'), qr/25006/, 'and no others');
		like(refusal($g, 'a', 'ALTER TABLE other ADD FOREIGN KEY (id) REFERENCES leaf'), qr/connects a table/,
			'also for foreign keys');
		like(refusal($g, 'a', q{SELECT replp2p.set_writable('root', 'leader')}), qr/partition .* is writable anywhere/,
			'the root is not of the leader meanwhile');
		like(refusal($g, 'a', "SELECT replp2p.set_writable('$_', 'anywhere')"), qr/table of a user/, "$_ has no kind")
		  foreach 'pg_class', 'replp2p.members';
		like(refusal($g, 'a', q{CREATE TEMP TABLE p (); SECURITY LABEL FOR replp2p_writable ON TABLE p IS 'anywhere'}),
			qr/only a permanent/, 'nor has a temporary table');
		$g->ddl('CREATE ROLE ann LOGIN; CREATE TABLE hers (); ALTER TABLE hers OWNER TO ann');
		like($g->sql_as('ann', 'a', q{SECURITY LABEL FOR replp2p_writable ON TABLE hers IS 'anywhere'}), qr/permission denied/,
			'a label is no way around EXECUTE');

		$g->ddl("SELECT replp2p.set_node_role('$_', 'read_only')") foreach 'b', 'c';
		$g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE role = 'read_only'});
		like(refusal($g, 'b', q{SELECT replp2p.evict_node('a')}), qr/no running member could lead/,
			'the only candidate is not evicted');
	});

done_testing();
