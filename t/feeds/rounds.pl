# Rows flow between two groups: headquarters with the nodes a and b, and a shop s that connects to them.
# The cases share the groups, and each has its own tables.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Test::More;

my $hq = feed_group([qw(a b)]);
my $shop = feed_group(['s']);
partners($hq, 'shop', $shop, 'hq');

sub both { $_->ddl($_[0]) foreach $hq, $shop }
sub down { flow($hq, 'shop', $shop, 'hq', @_) }
sub up { flow($shop, 'hq', $hq, 'shop', @_) }
sub error_of { return eval { first_sql(@_); 'no error' } // $@ }

sub waits
{
	my ($g, $table, $expected, $what) = @_;

	ok($g->eventually(($g->names)[0], qq{SELECT coalesce(string_agg(concat(key, ' ', reason), ', ' ORDER BY key), 'none')
		FROM replp2p.waiting_rows WHERE relation = '$table'::regclass}, $expected), $what)
	  or diag feeds_report($g);
}

sub fails
{
	my ($g, $pattern, $what) = @_;

	ok($g->eventually(($g->names)[0], "SELECT bool_or(state = 'failing' AND error_message ~ '$pattern') FROM replp2p.feeds"), $what)
	  or diag feeds_report($g);
}

# Return the xmin of some rows of the shop, which changes when they are written.
sub versions { return first_sql($shop, "SELECT string_agg(xmin::text, ' ' ORDER BY id) FROM $_[0] WHERE $_[1]") }

my @cases = (
	'A partner gets the rows and the columns of its filter' => sub {
		both('CREATE TABLE price (shop_id int, id int, cents int, cost int, PRIMARY KEY (shop_id, id))');
		$hq->sql('a', 'INSERT INTO price VALUES (7, 1, 10, 1), (8, 1, 11, 1)');
		$hq->ddl(q{SELECT replp2p.send_table('shop', 'price', '{"shop_id": 7}', '{shop_id, id, cents}')});
		ok(feed_state($hq, 'a', 'starting'), 'no round has run yet');
		$shop->ddl(q{SELECT replp2p.receive_table('hq', 'price')});
		arrives($shop, 'price', '(7,1,10,)', 'the first comparison copies them');
		$hq->sql('b', 'INSERT INTO price VALUES (7, 2, 20, 2), (9, 2, 21, 2); UPDATE price SET cents = 12 WHERE id = 1');
		arrives($shop, 'price', '(7,1,12,) (7,2,20,)', 'changes of each member follow');
		$hq->ddl('UPDATE price SET shop_id = 6 WHERE (shop_id, id) = (7, 1); UPDATE price SET shop_id = 7 WHERE shop_id = 8');
		$hq->ddl('UPDATE price SET shop_id = 5 WHERE (shop_id, id) = (7, 2)');
		arrives($shop, 'price', '(7,1,12,)', 'a row that moves is deleted or inserted');
		ok(feed_state($shop, 's', 'current'), 'the view says so');
		like(error_of($hq, "SELECT replp2p.send_table('shop', 'price', $_)"), qr/which the call lacks/, 'a forgotten argument exposes nothing')
		  foreach q{'{"shop_id": 7}'}, q{columns => '{shop_id, id}'};
		$hq->ddl(q{SELECT replp2p.send_table('shop', 'price', '{"shop_id": [5, 9]}', '{shop_id, id, cents, cost}')});
		arrives($shop, 'price', '(5,2,20,2) (9,2,21,2)', 'with another filter, the partner gains and loses rows');
		$hq->ddl('TRUNCATE price; INSERT INTO price VALUES (5, 3, 1, 1)');
		arrives($shop, 'price', '(5,3,1,1)', 'a TRUNCATE arrives');

		like(error_of($shop, $_), qr/received from partner "hq".*HINT/s, "a client cannot run $_")
		  foreach 'INSERT INTO price VALUES (1, 1)', 'UPDATE price SET cents = 0', 'DELETE FROM price', 'TRUNCATE price';
		$hq->ddl(q{SELECT replp2p.stop_table('shop', 'price')});
		ok(feed_state($shop, 's', 'not sent'), 'the receiver learns that a table is not sent any more');
		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'price'); UPDATE price SET cents = 2});
		arrives($shop, 'price', '(5,3,2,1)', 'after stop_table(), the rows stay and are writable');
	},

	'The receiver fills in its filter, and a partner writes nothing beyond it' => sub {
		$shop->ddl('CREATE TABLE sale (id int PRIMARY KEY, cents int); INSERT INTO sale VALUES (1, 10)');
		$hq->ddl('CREATE TABLE sale (shop_id int, id int, cents int, seen bool DEFAULT false, PRIMARY KEY (shop_id, id)); INSERT INTO sale VALUES (8, 1, 5)');
		up('sale', undef, '{"shop_id": 7}');
		arrives($hq, 'sale', '(7,1,10,f) (8,1,5,f)', 'all members get the rows');
		$shop->sql('s', 'DELETE FROM sale; INSERT INTO sale VALUES (2, 20)');
		arrives($hq, 'sale', '(7,2,20,f) (8,1,5,f)', 'a delete reaches only the row of this shop');
		is(error_of($hq, 'UPDATE sale SET cents = 6 WHERE shop_id = 8'), 'no error', 'clients write the other rows');
		like(error_of($hq, $_), qr/received from partner/, "but not $_") foreach 'UPDATE sale SET shop_id = 7', 'UPDATE sale SET shop_id = 9, id = id + 5';

		$shop->ddl('ALTER TABLE sale ADD shop_id int NOT NULL DEFAULT 7, DROP CONSTRAINT sale_pkey, ADD PRIMARY KEY (shop_id, id)');
		$shop->sql('s', 'INSERT INTO sale VALUES (1, 666, 8), (3, 30, 7)');
		waits($hq, 'sale', '{"id": "1", "shop_id": "8"} filter', 'a row of another shop waits');
		$shop->sql('s', 'DELETE FROM sale WHERE shop_id = 8');
		waits($hq, 'sale', 'none', 'until it is deleted');
		arrives($hq, 'sale', '(7,2,20,f) (7,3,30,f) (8,1,6,f)', 'and that of the other shop stays');
	},

	'The receiver can have a shorter key than the sender' => sub {
		$hq->ddl('CREATE TABLE stock (id int PRIMARY KEY, shop_id int NOT NULL, n int); INSERT INTO stock VALUES (1, 7, 1), (2, 8, 2)');
		$shop->ddl('CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (1, 0), (3, 0)');
		my ($commands) = error_of($hq, q{SELECT replp2p.send_table('shop', 'stock', '{"shop_id": 7}')}) =~ /HINT:.* run: ([^']*)/;
		$hq->ddl($commands);
		down('stock', '{"shop_id": 7}', undef, 'replace => true');
		arrives($shop, 'stock', '(1,1)', 'the hint names the key that a filter needs');
		$hq->sql('a', 'UPDATE stock SET shop_id = 15 - shop_id');
		arrives($shop, 'stock', '(2,2)', 'rows move');
	},

	'A row waits for a unique value, and for the rows that reference it' => sub {
		$hq->ddl('CREATE TABLE product (id int PRIMARY KEY, code int, name text, place int)');
		$shop->ddl('CREATE TABLE product (id int PRIMARY KEY, code int UNIQUE, name text, place int UNIQUE DEFERRABLE);
			CREATE TABLE sold (product int REFERENCES product ON DELETE CASCADE)');
		down('product');
		$hq->sql('a', q{INSERT INTO product VALUES (1, 1, 'a', 1), (2, 2, 'b', 2)});
		arrives($shop, 'product', '(1,1,a,1) (2,2,b,2)', 'two rows');
		$shop->sql('s', 'INSERT INTO sold VALUES (1)');
		$hq->sql('a', 'UPDATE product SET code = 3 - code, place = 3 - place');
		arrives($shop, 'product', '(1,2,a,2) (2,1,b,1)', 'swap their unique values');
		$hq->sql('a', q{INSERT INTO product VALUES (3, 1, 'c', 3), (4, 4, 'd', 1)});
		waits($shop, 'product', '{"id": "3"} duplicate, {"id": "4"} duplicate', 'duplicates wait');
		$hq->sql('a', 'DELETE FROM product WHERE id < 3');
		waits($shop, 'product', '{"id": "1"} referenced', 'a referenced row waits');
		arrives($shop, 'product', '(1,2,a,2) (3,1,c,3) (4,4,d,1)', 'and stays, while the others go on');
		is($shop->sql('s', 'DELETE FROM sold RETURNING product'), 1, 'no action of the foreign key has run');
		arrives($shop, 'product', '(3,1,c,3) (4,4,d,1)', 'it goes when its references have gone');
		waits($shop, 'product', 'none', 'and nothing waits');
	},

	'A displaced row arrives when it comes back' => sub {
		both('CREATE TABLE login (region text, id int, name text UNIQUE, PRIMARY KEY (region, id))');
		down('login', '{"region": "eu"}');
		$hq->ddl_at_once(a => q{INSERT INTO login VALUES ('eu', 1, 'ann')}, b => q{INSERT INTO login VALUES ('us', 2, 'ann')});
		waits($shop, 'login', '{"id": "1", "region": "eu"} unsettled', 'its key waits');
		arrives($shop, 'login', 'none', 'without a row');
		$hq->sql('b', q{DELETE FROM login WHERE id = 2});
		arrives($shop, 'login', '(eu,1,ann)', 'a change outside of the filter brings it back');
		waits($shop, 'login', 'none', 'and nothing waits');
	},

	'Schema changes on either side lead to a comparison, which writes only what differs' => sub {
		both(q{CREATE TYPE mood AS ENUM ('ok', 'bad'); CREATE TABLE note (id int PRIMARY KEY, n int, m mood)});
		$hq->sql('a', q{INSERT INTO note VALUES (1, 1, 'ok'), (2, 0, NULL)});
		down('note');
		arrives($shop, 'note', '(1,1,ok) (2,0,)', 'two rows');
		my $before = versions('note', 'id = 2');
		$hq->ddl('ALTER TABLE note ALTER n TYPE int USING n * 2');
		arrives($shop, 'note', '(1,2,ok) (2,0,)', 'a rewrite at the sender');
		is(versions('note', 'id = 2'), $before, 'leaves the equal row alone');
		$shop->ddl('ALTER TABLE note ALTER n TYPE int USING 5');
		arrives($shop, 'note', '(1,2,ok) (2,0,)', 'a rewrite at the receiver');
		$hq->ddl(q{ALTER TABLE note ADD extra text DEFAULT 'x'});
		ok($shop->eventually('s', q{SELECT missing_columns FROM replp2p.feeds WHERE relation = 'note'::regclass}, '{extra}'), 'a missing column is named');
		$shop->ddl('ALTER TABLE note ADD extra text');
		arrives($shop, 'note', '(1,2,ok,x) (2,0,,x)', 'and filled when it is added');
		$hq->ddl(q{ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'});
		ok($shop->eventually('s', q{SELECT reason ^@ 'unfit: column "m"' FROM replp2p.waiting_rows}), 'a value that does not fit waits');
		$shop->ddl(q{ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'});
		waits($shop, 'note', 'none', 'until it fits');
		$shop->ddl('ALTER TABLE note DROP CONSTRAINT note_pkey, ADD PRIMARY KEY (id, n)');
		ok(feed_state($shop, 's', 'broken', q{relation = 'note'::regclass}), 'a key that does not fit stops the table');
		ok(feed_state($hq, 'a', 'not received', q{relation = 'note'::regclass}), 'the sender notices that');
		$shop->ddl('ALTER TABLE note DROP CONSTRAINT note_pkey, ADD PRIMARY KEY (id)');
		ok(feed_state($shop, 's', 'current', q{direction = 'receive'}), 'until it fits');
	},

	'Large and partitioned tables are compared in pieces, while they change' => sub {
		$hq->ddl(q{CREATE TABLE event (day int, id text, v text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
			CREATE TABLE event_1 PARTITION OF event FOR VALUES FROM (0) TO (5); CREATE TABLE event_2 PARTITION OF event FOR VALUES FROM (5) TO (10);
			INSERT INTO event SELECT i % 10, i / 10, i FROM generate_series(1, 24000) i});
		$shop->ddl(q{CREATE TABLE event (v text, id text NOT NULL, day int NOT NULL); CREATE UNIQUE INDEX k ON event (day DESC, id);
			ALTER TABLE event REPLICA IDENTITY USING INDEX k; INSERT INTO event SELECT i - i % 2, i / 10, i % 10 FROM generate_series(9000, 26000) i});
		my $sum = q{SELECT count(*), sum(hashtext(concat_ws(' ', day, id, v))) FROM event};
		my sub same { ok($shop->eventually('s', $sum, $hq->sql('a', $sum)), $_[0]) or diag feeds_report($shop) }

		down('event', undef, undef, 'replace => true');
		$hq->sql('a', "UPDATE event SET v = 'new' WHERE id LIKE '$_%'; DELETE FROM event WHERE id LIKE '%$_$_'") foreach 1 .. 3;
		same('the receiver keeps, changes, loses and gains rows');
		$hq->ddl('DROP TABLE event_1');
		same('a partition is dropped');

		$hq->ddl('CREATE TABLE reading (day int, id int, v int, PRIMARY KEY (day, id)) PARTITION BY LIST (day); CREATE TABLE reading_1 PARTITION OF reading FOR VALUES IN (1)');
		$shop->ddl('CREATE TABLE reading (day int, id int, v int, PRIMARY KEY (day, id)); INSERT INTO reading VALUES (1, 1, 1), (2, 1, 2)');
		up('reading');
		waits($hq, 'reading', '{"id": "1", "day": "2"} no partition', 'a row waits for its partition');
		$hq->ddl('CREATE TABLE reading_2 PARTITION OF reading FOR VALUES IN (2)');
		arrives($hq, 'reading', '(1,1,1) (2,1,2)', 'and arrives there');
		like(error_of($hq, $_), qr/received from partner/, "a client cannot run $_") foreach 'TRUNCATE reading_2', 'DELETE FROM reading_2';
	},

	'A round that would be too large becomes a comparison' => sub {
		both('CREATE TABLE document (id int PRIMARY KEY, body text)');
		down('document');
		ok(feed_state($shop, 's', 'current', q{relation = 'document'::regclass}), 'the feed runs');
		$hq->sql('a', q{INSERT INTO document SELECT i, repeat(i::text, 100000) FROM generate_series(10, 69) i});
		ok($shop->eventually('s', 'SELECT sum(length(body)) FROM document', 12000000), 'twelve megabytes arrive');
		cmp_ok($shop->sql('s', 'SELECT count(DISTINCT xmin::text) FROM document'), '>', 4, 'in pieces');
	},

	'The next feed node begins when the former one has handed over' => sub {
		both('CREATE TABLE tick (id int PRIMARY KEY)');
		up('tick');
		$hq->sql('b', q{SELECT replp2p.set_feed_node('b')});
		ok(feed_state($hq, 'b', 'current', q{direction = 'receive'}), 'b takes over');
		$hq->turn_is_free($_) foreach qw(a b);
		$hq->sql('b', 'SELECT replp2p.pause_apply()');
		$hq->sql('a', q{SET replp2p.ddl_lock = force; SELECT replp2p.set_feed_node('a')});
		fails($hq, 'waits until node "b" has handed over', 'a waits for b, which does not know yet');
		$shop->sql('s', 'INSERT INTO tick VALUES (1)');
		arrives($hq, 'tick', '(1)', 'b still receives');
		$hq->sql('b', 'SELECT replp2p.resume_apply()');
		ok(feed_state($hq, 'a', 'current', q{direction = 'receive'}), 'a takes over');
		$shop->sql('s', 'INSERT INTO tick VALUES (2)');
		arrives($hq, 'tick', '(1) (2)', 'and receives');
		is($hq->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE relation::text ~ 'tick|positions'}), 0, 'without a conflict');
	},

	'A partner is dropped without a trace' => sub {
		$hq->ddl(q{SELECT replp2p.drop_partner('shop')});
		fails($shop, 'is not that of a partner', 'its role is refused');
		is($hq->sql('b', q{SELECT count(*), to_regnamespace('replp2p_feeds'), (SELECT count(*) FROM pg_trigger WHERE tgname ~ 'replp2p') FROM pg_seclabel}),
			'0||0', 'labels, state and triggers are gone');
	});

subtest($_->key => $_->value) foreach grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases;
done_testing();
