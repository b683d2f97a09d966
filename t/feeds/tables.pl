# The tables of a partner do not hold up each other: one that cannot flow stops alone, and small ones share a round.
# Headquarters h and the shop s are groups of one node, with a small lock table. The cases share them.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Psql;
use Test::More;

my $MANY = $ENV{RP_TABLES} // 150;
my ($hq, $shop) = map { feed_group([$_], 'CREATE TABLE tick (id int PRIMARY KEY)', conf => "max_locks_per_transaction = 10\nmax_connections = 20\n") } qw(h s);
partners($hq, 'shop', $shop, 'hq');

sub both { my ($sql) = @_; $_->ddl($sql) foreach $hq, $shop; return }
sub down { my ($table) = @_; return flow($hq, 'shop', $shop, 'hq', $table) }
sub rounds { return first_sql($shop, 'SELECT round FROM replp2p_feeds.positions ORDER BY stored_at DESC LIMIT 1') }

sub phase_is
{
	my ($table, $phase) = @_;

	return $shop->eventually('s', "SELECT phase FROM replp2p_feeds.tables WHERE table_name = '$table'", $phase);
}

# Test that some more rounds take place, and that neither side calls them failures.
sub others_flow
{
	my ($what) = @_;
	my $flows = 1;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	foreach (1 .. 4)
	{
		my $id = first_sql($hq, 'INSERT INTO tick SELECT coalesce(max(id), 0) + 1 FROM tick RETURNING id');
		$flows &&= $shop->eventually('s', 'SELECT max(id) FROM tick', $id);
	}
	ok($flows && !grep({ !feed_state($_, ($_->names)[0], 'current', q{relation = 'tick'::regclass}) } $hq, $shop), $what)
	  or die feeds_report($shop);
	return;
}

down('tick');

my @cases = (
	'A table that cannot flow stops alone, and flows again when it is corrected' => sub {
		my $number = 0;

		# the group, the fault, and its remedy
		foreach my $fault (
			[ $hq, 'ALTER TABLE % SET UNLOGGED', 'ALTER TABLE % SET LOGGED' ],
			[ $hq, q{SELECT replp2p.exclude_table('%')}, q{SELECT replp2p.include_table('%')} ],
			[ $hq, 'ALTER TABLE % DROP CONSTRAINT %_pkey, ADD PRIMARY KEY (v)', 'ALTER TABLE % DROP CONSTRAINT %_pkey, ADD PRIMARY KEY (id)' ],
			[ $shop, 'ALTER TABLE % DROP CONSTRAINT %_pkey', 'ALTER TABLE % ADD PRIMARY KEY (id)' ],
			[ $shop, 'ALTER TABLE % DROP CONSTRAINT %_pkey, ADD PRIMARY KEY (v)', 'ALTER TABLE % DROP CONSTRAINT %_pkey, ADD PRIMARY KEY (id)' ])
		{
			my $table = 'faulty' . ++$number;
			my ($g, $break, $mend) = map { ref ? $_ : s/%/$table/gr } @$fault;

			both("CREATE TABLE $table (id int PRIMARY KEY, v int NOT NULL)");
			first_sql($hq, "INSERT INTO $table VALUES (1, 1), (2, 2)");
			down($table);
			$shop->eventually('s', "SELECT count(*) FROM $table", 2) or die feeds_report($shop);
			first_sql($g, $break);
			others_flow(($g->names)[0] . ": $break");
			ok(phase_is($table, 'n'), 'the table has stopped');
			ok(feed_state($g, ($g->names)[0], 'broken', "relation = '$table'::regclass"), 'which its group shows') if $g == $shop || $break !~ /ADD/;
			first_sql($hq, "DELETE FROM $table WHERE id = 1; INSERT INTO $table VALUES (3, 3)");
			others_flow('also while it changes');
			is(first_sql($shop, rows_query($table)), '(1,1) (2,2)', 'the receiver keeps its rows');
			first_sql($g, $mend);
			arrives($shop, $table, '(2,2) (3,3)', $mend);
		}
	},

	'A description that does not fit is kept, and costs no rounds' => sub {
		$hq->ddl('CREATE TABLE unfit (code text PRIMARY KEY, id int NOT NULL); INSERT INTO unfit VALUES (1, 1)');
		$shop->ddl('CREATE TABLE unfit (id int PRIMARY KEY)');
		down('unfit');
		ok($shop->eventually('s', q{SELECT position('code' IN columns) > 0 FROM replp2p_feeds.tables WHERE table_name = 'unfit'}), 'the receiver has it');
		my $before = rounds();
		others_flow('the others flow');
		cmp_ok(rounds() - $before, '<=', 5, 'and only their rounds are stored');
		$shop->ddl('ALTER TABLE unfit ADD code text');
		$shop->ddl('ALTER TABLE unfit DROP CONSTRAINT unfit_pkey, ADD PRIMARY KEY (code)');
		arrives($shop, 'unfit', '(1,1)', 'until the table fits');
	},

	'A table that is attached to another sent one stops alone' => sub {
		$hq->ddl('CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part (id int PRIMARY KEY); INSERT INTO part VALUES (1)');
		$shop->ddl('CREATE TABLE whole (id int PRIMARY KEY); CREATE TABLE part (id int PRIMARY KEY)');
		down($_) foreach qw(whole part);
		arrives($shop, 'part', '(1)', 'both flow');
		$hq->ddl('ALTER TABLE whole ATTACH PARTITION part DEFAULT');
		first_sql($hq, 'INSERT INTO whole VALUES (2)');
		arrives($shop, 'whole', '(1) (2)', 'the partitioned table goes on');
		ok(phase_is('part', 'n'), 'and the partition has stopped');
		$hq->ddl('ALTER TABLE whole DETACH PARTITION part');
		arrives($shop, 'part', '(1) (2)', 'until it is detached');
	},

	'A lock on a table without changes holds up no round' => sub {
		both('CREATE TABLE quiet (id int PRIMARY KEY)');
		down('quiet');
		phase_is('quiet', 'c') or die feeds_report($shop);
		others_flow('the tables flow');
		my @sessions = map { Replp2p::Psql->new('psql', '-d', $_->connstr('postgres')) } $hq->nodes, $shop->nodes;
		$_->run('BEGIN; LOCK quiet') foreach @sessions;
		others_flow('while both sides have locked one');
		$_->run('COMMIT') foreach @sessions;
	},

	'A long lock on a table with changes holds up only that table' => sub {
		both('CREATE TABLE busy (id int PRIMARY KEY)');
		down('busy');
		my $at_shop = Replp2p::Psql->new('psql', '-d', $shop->node('s')->connstr('postgres'));
		my $at_hq = Replp2p::Psql->new('psql', '-d', $hq->node('h')->connstr('postgres'));
		my $is_locked = q{SELECT error_message ~ 'locked by another session' FROM replp2p.feeds WHERE relation = 'busy'::regclass};

		phase_is('busy', 'c') or die feeds_report($shop);
		$at_shop->run('BEGIN; CREATE INDEX ON busy (id)');
		first_sql($hq, 'INSERT INTO busy VALUES (1)');
		others_flow('while the receiver builds an index');
		ok($shop->eventually('s', $is_locked), 'its view names the lock');
		$at_hq->run('BEGIN; LOCK busy');
		$at_shop->run('COMMIT');
		others_flow('while the sender has locked it');
		ok($hq->eventually('h', $is_locked), 'so does that of the sender');
		$at_hq->run('COMMIT');
		arrives($shop, 'busy', '(1)', 'afterwards, the table catches up');
	},

	'Equal rows are compared by their sums, and each difference is found' => sub {
		my $sum = 'SELECT count(*), sum(hashtext(r::text)) FROM item r';
		my sub refresh
		{
			my $former = first_sql($shop, 'SELECT partner_id FROM replp2p_feeds.positions');

			$shop->ddl(q{SELECT replp2p.refresh_feed('hq')});
			$shop->eventually('s', q{SELECT count(*) FROM replp2p_feeds.tables WHERE table_name = 'item' AND phase = 'c' AND partner_id <> } . $former, 1);
			return rounds();
		}

		both('CREATE TABLE item (id int PRIMARY KEY, t text, n numeric, at timestamptz, a int[], f float4)');
		first_sql($hq, 'INSERT INTO item (id) SELECT 2 * i FROM generate_series(1, 32000) i');
		first_sql($hq, q{UPDATE item SET t = 'x', n = 1.0, at = '2020-01-01', a = '{1}', f = 1 WHERE id < 20});
		down('item');
		ok($shop->eventually('s', $sum, first_sql($hq, $sum)), 'the table is copied');
		cmp_ok(refresh(), '<=', 5, 'a refresh takes few rounds');
		foreach my $change (
			q{UPDATE item SET t = '' WHERE id = 40; UPDATE item SET n = 1.00 WHERE id = 2; UPDATE item SET a = '{2}' WHERE id = 4},
			'DELETE FROM item WHERE id BETWEEN 50000 AND 50100; INSERT INTO item VALUES (60001)',
			'DELETE FROM item WHERE id = 64000')
		{
			first_sql($hq, "BEGIN; SELECT replp2p.exclude_table('item'); COMMIT; $change; SELECT replp2p.include_table('item')");
			ok($shop->eventually('s', $sum, first_sql($hq, $sum)), $change) or diag feeds_report($shop);
		}
	},

	'Small tables share a round' => sub {
		my sub each_table
		{
			my ($g, $sql) = @_;
			for (my $first = 1; $first <= $MANY; $first += 25)
			{
				first_sql($g, "DO \$\$ BEGIN FOR i IN $first .. least($first + 24, $MANY) LOOP EXECUTE format(\$f\$ $sql \$f\$, i); END LOOP; END \$\$");
			}
			return;
		}
		my sub all_have
		{
			my ($id) = @_;
			my $select = q{SELECT count(*) FROM generate_series(%d, %d) i
				WHERE query_to_xml(format('SELECT max(id) FROM many%%s', i), false, true, '')::text !~ '>%d<'};
			return !grep { !$shop->eventually('s', sprintf($select, $_ * 50 + 1, $_ * 50 + 50, $id), 0) } 0 .. $MANY / 50 - 1;
		}

		each_table($_, 'CREATE TABLE many%s (id int PRIMARY KEY)') foreach $hq, $shop;
		each_table($hq, q{INSERT INTO many%1$s VALUES (1); SELECT replp2p.send_table('shop', 'many%1$s')});
		$hq->ddl('ALTER ROLE shop NOLOGIN');
		$hq->eventually('h', q{SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE usename = 'shop'});
		each_table($shop, q{SELECT replp2p.receive_table('hq', 'many%s')});
		my $before = rounds();
		$hq->ddl('ALTER ROLE shop LOGIN');
		ok(all_have(1), "$MANY tables are filled") or die;
		cmp_ok(rounds() - $before, '<', $MANY / 8, 'in few rounds');

		my $worker = $shop->suspend('s', 'feed');
		each_table($hq, 'INSERT INTO many%s VALUES (2)');
		kill 'CONT', $worker;
		ok(all_have(2), 'and all can change between two rounds');
	});

subtest($_->key => $_->value) foreach grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases;
done_testing();
