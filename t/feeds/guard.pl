# No client changes received rows, whatever it does to the triggers. After a feed has ended, clients can insert.
#
# Headquarters sends to a shop with the nodes s and t. The cases share the groups, and each has its own tables.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Test::More;

my $hq = feed_group(['a']);
my $shop = feed_group([qw(s t)]);
partners($hq, 'shop', $shop, 'hq');

sub both { my ($sql) = @_; return map { $_->ddl($sql) } $hq, $shop }
sub down { my @arguments = @_; return flow($hq, 'shop', $shop, 'hq', @arguments) }
sub error_of { my ($sql, $name) = @_; return eval { $shop->sql($name // 's', $sql); 'no error' } // $@ }
sub refused { my ($sql, $name) = @_; return like(error_of($sql, $name), qr/received from partner "hq".*HINT/s, $sql) }

my @cases = (
	'A client cannot switch the guard off' => sub {
		my @writes = ('INSERT INTO price VALUES (7, 9, 1)', 'UPDATE price SET cents = 0', 'DELETE FROM price', 'TRUNCATE price',
			'MERGE INTO price USING (SELECT) s ON true WHEN MATCHED THEN DELETE', q{COPY price FROM PROGRAM 'echo 7,9,1' CSV});

		both('CREATE TABLE price (shop int, id int, cents int, PRIMARY KEY (shop, id))');
		$hq->sql('a', 'INSERT INTO price VALUES (7, 1, 1)');
		down('price', undef, '{"shop": 7}');
		arrives($shop, 'price', '(7,1,1)', 'the feed runs');
		refused("BEGIN; SET LOCAL session_replication_role = replica; $_; ROLLBACK") foreach @writes;
		refused("BEGIN; ALTER TABLE price $_; SET LOCAL session_replication_role = replica; DELETE FROM price; ROLLBACK")
		  foreach 'DISABLE TRIGGER USER', 'DISABLE TRIGGER replp2p_received', 'ENABLE TRIGGER ALL';
		refused("BEGIN; ALTER TABLE price ENABLE REPLICA TRIGGER replp2p_received; DELETE FROM price; ROLLBACK");
		refused("BEGIN; $_; ROLLBACK")
		  foreach 'DROP TRIGGER replp2p_received ON price', 'ALTER TRIGGER replp2p_received ON price RENAME TO other',
		  map { "CREATE OR REPLACE TRIGGER replp2p_received $_()" }
		  'AFTER INSERT ON price FOR EACH ROW EXECUTE FUNCTION replp2p.guard_received_rows',
		  'AFTER INSERT OR UPDATE OR DELETE ON price FOR EACH ROW WHEN (false) EXECUTE FUNCTION replp2p.guard_received_rows',
		  'AFTER INSERT OR UPDATE OR DELETE ON price FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger';

		$shop->ddl('ALTER TABLE price DISABLE TRIGGER ALL');
		refused('UPDATE price SET cents = 0', $_) foreach qw(s t);
		$shop->ddl('INSERT INTO price VALUES (8, 1, 1); ALTER TABLE price ENABLE TRIGGER ALL');
		arrives($shop, 'price', '(7,1,1) (8,1,1)', 'a loader can write the other rows');
	},

	'A partition is no way around the guard' => sub {
		both('CREATE TABLE event (day int PRIMARY KEY, v int) PARTITION BY LIST (day); CREATE TABLE event_1 PARTITION OF event FOR VALUES IN (1)');
		$hq->sql('a', 'INSERT INTO event VALUES (1, 1)');
		down('event');
		arrives($shop, 'event', '(1,1)', 'the feed runs');
		feed_state($shop, 's', 'current');
		$shop->ddl('CREATE TABLE event_2 PARTITION OF event FOR VALUES IN (2)');
		feed_state($shop, 's', 'current');
		refused("BEGIN; $_; ROLLBACK")
		  foreach 'ALTER TABLE event_1 DISABLE TRIGGER ALL; DELETE FROM event_1', 'ALTER TABLE event DISABLE TRIGGER ALL; DELETE FROM event_1',
		  'SET LOCAL session_replication_role = replica; INSERT INTO event_2 VALUES (2, 2)',
		  'ALTER TABLE event DETACH PARTITION event_1; UPDATE event_1 SET v = 0; ALTER TABLE event ATTACH PARTITION event_1 FOR VALUES IN (1)';
		$shop->ddl('BEGIN; ALTER TABLE event DETACH PARTITION event_1; DELETE FROM event_1; ALTER TABLE event ATTACH PARTITION event_1 FOR VALUES IN (1); COMMIT');
		arrives($shop, 'event', '(1,1)', 'a partition that returns empty is filled again');
	},

	'A subscription writes only the other rows' => sub {
		my $source = $hq->node('a');

		$hq->ddl('CREATE TABLE stock (shop int, id int, PRIMARY KEY (shop, id)); INSERT INTO stock VALUES (7, 1)');
		$shop->ddl('CREATE TABLE stock (shop int, id int, PRIMARY KEY (shop, id))');
		down('stock', undef, '{"shop": 7}');
		arrives($shop, 'stock', '(7,1)', 'the feed runs');
		$source->safe_psql($Replp2p::DB, 'CREATE DATABASE plain TEMPLATE template0');
		$source->safe_psql('plain', 'CREATE TABLE stock (shop int, id int, PRIMARY KEY (shop, id)); CREATE PUBLICATION p FOR TABLE stock');
		foreach my $case (pairs(8 => 'INSERT INTO stock VALUES (7, 2)', 9 => 'TRUNCATE stock'))
		{
			$shop->sql('s', "CREATE SUBSCRIPTION sub CONNECTION '@{[ Replp2p::dsn($source, 'plain', 'postgres') ]}' PUBLICATION p"
				  . ' WITH (copy_data = false, disable_on_error)');
			$source->safe_psql('plain', "INSERT INTO stock VALUES (@{[ $case->key ]}, 1)");
			ok($shop->eventually('s', 'SELECT max(shop) FROM stock', $case->key), 'another row arrives');
			$source->safe_psql('plain', $case->value);
			ok($shop->eventually('s', 'SELECT NOT subenabled FROM pg_subscription'), 'it stops at ' . $case->value);
			$shop->sql('s', 'DROP SUBSCRIPTION sub');
		}
		arrives($shop, 'stock', '(7,1) (8,1) (9,1)', 'and the received row stays');
	},

	'Sequences continue above the rows of a feed that ends' => sub {
		my sub inserts
		{
			my ($table, $what) = @_;

			is(error_of("INSERT INTO $table (region) SELECT 'own' FROM generate_series(1, 3)", $_), 'no error', "$what: on $_") foreach qw(s t);
			return;
		}

		my sub receive
		{
			my ($table, $id, $ids, $filter) = @_;

			$hq->ddl("CREATE TABLE $table (id int PRIMARY KEY, region text); INSERT INTO $table SELECT i, 'eu' FROM $ids i");
			$shop->ddl("CREATE TABLE $table (id $id PRIMARY KEY, region text)");
			down($table, undef, $filter);
			$shop->eventually($_, "SELECT count(*) FROM $table", $hq->sql('a', "SELECT count(*) FROM $table")) or die foreach qw(s t);
			return;
		}

		receive('first_ids', 'serial', 'generate_series(1, 50)');
		$shop->sql('t', q{SELECT replp2p.stop_table('hq', 'first_ids')});
		$shop->sync;
		inserts('first_ids', 'stop_table()');

		receive('narrowed', 'int GENERATED ALWAYS AS IDENTITY', 'generate_series(1, 50)', '{"region": ["eu", "us"]}');
		$shop->ddl(q{SET client_min_messages = error; SELECT replp2p.receive_table('hq', 'narrowed', '{"region": "us"}')});
		inserts('narrowed', 'a narrower filter');

		receive('ahead', 'serial', 'generate_series(1, 50)', '{"region": "eu"}');
		$shop->ddl(q{SELECT setval('ahead_id_seq', 1000)});
		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'ahead')});
		cmp_ok($shop->sql('s', q{SELECT nextval('ahead_id_seq')}), '>', 1000, 'no sequence goes back');

		receive('descending', 'int GENERATED BY DEFAULT AS IDENTITY (INCREMENT -1)', 'generate_series(-50, -1)');
		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'descending')});
		inserts('descending', 'a descending sequence');

		# the values of both members
		receive('all_ids', 'serial', 'generate_series(1, 1)');
		$hq->sql('a', "INSERT INTO all_ids SELECT i + f, 'eu' FROM generate_series(1, 300) i, unnest('{1, @{[ $shop->sql('t', q{SELECT nextval('all_ids_id_seq')}) ]}}'::int[]) f");
		$shop->eventually($_, 'SELECT count(*) FROM all_ids', 601) or die foreach qw(s t);
		$shop->ddl(q{SELECT replp2p.drop_partner('hq')});
		inserts('all_ids', 'drop_partner()');
	});

subtest($_->key => $_->value) foreach grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases;
done_testing();
