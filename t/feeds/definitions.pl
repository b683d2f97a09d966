# A feed does what its definition means: after schema changes, in each session, and when it is defined again.
# Headquarters has the nodes a and b, and the shop s connects to them. Each case has its own tables.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Test::More;

my $hq = feed_group([qw(a b)]);
my $shop = feed_group(['s']);
partners($hq, 'shop', $shop, 'hq');

sub both { my ($sql) = @_; $_->ddl($sql) foreach $hq, $shop; return }
sub error_of { my @call = @_; return eval { first_sql(@call); 'no error' } // $@ }
sub send_table { my ($arguments) = @_; return $hq->ddl("SELECT replp2p.send_table('shop', $arguments)") }
sub receive_table { my ($arguments) = @_; return error_of($shop, "SELECT replp2p.receive_table('hq', $arguments)") }

# Test what the last node of a group says about the broken feeds of a table; undef if there must be none.
sub broken
{
	my ($g, $table, $pattern, $what) = @_;
	my $name = ($g->names)[-1];
	my $said = $g->sql($name, "SELECT error_message FROM replp2p.feeds WHERE state = 'broken' AND relation = '$table'::regclass");
	my $is_found = sub { $g->sql($name, q{SELECT detail FROM replp2p.health() WHERE check_name = 'feeds'}) =~ /the feed of table "$table"/ };

	# health() also has the findings of the other member, which follow later
	return ok(defined $pattern ? $said =~ $pattern && $is_found->() : $said eq '' && $g->wait_until(sub { !$is_found->() }), $what)
	  || diag("the view says: $said");
}

my @cases = (
	'Columns follow a rename, and another column does not take their place' => sub {
		both('CREATE TABLE price (shop_id int, id int, cents int, cost int, PRIMARY KEY (shop_id, id))');
		$hq->sql('a', 'INSERT INTO price VALUES (7, 1, 100, 60), (8, 1, 110, 60)');
		send_table(q{'price', '{"shop_id": 7}', '{shop_id, id, cents}'});
		receive_table(q{'price', '{"shop_id": 7}'});
		arrives($shop, 'price', '(7,1,100,)', 'the feed runs');
		both('ALTER TABLE price RENAME cents TO amount; ALTER TABLE price RENAME shop_id TO site');
		$hq->sql('b', 'UPDATE price SET amount = amount + 1');
		arrives($shop, 'price', '(7,1,101,)', 'a listed column and one of the filter are renamed');
		is($hq->sql('b', 'SELECT filter, columns FROM replp2p.feeds'), '{"site": 7}|{amount,id,site}', 'the view has the new names');
		like(error_of($shop, 'UPDATE price SET amount = 0'), qr/received from partner/, 'the rows are still guarded');

		$hq->ddl('ALTER TABLE price DROP amount; ALTER TABLE price RENAME cost TO amount; INSERT INTO price VALUES (7, 2, 61)');
		arrives($shop, 'price', '(7,1,101,) (7,2,,)', 'a private column gets the name of a dropped one');
		broken($hq, 'price', qr/column "cents" of the feed was dropped/, 'each member reports that');
		send_table(q{'price', '{"site": 7}', '{site, id, amount}'});
		arrives($shop, 'price', '(7,1,60,) (7,2,61,)', 'until the feed is defined again');
		broken($hq, 'price', undef, 'which ends the finding');
		$hq->ddl('ALTER TABLE price RENAME amount TO old; ALTER TABLE price ADD amount int');
		broken($hq, 'price', qr/column "amount" .* replaced/, 'a column that is renamed and replaced is reported, too');
		$hq->ddl('DROP TABLE price');
	},

	'A filter means what it meant in the session of its author' => sub {
		both(q{CREATE TYPE kind AS ENUM ('food', 'toy'); CREATE TABLE slot (at timestamptz, day date, kind kind, n int, PRIMARY KEY (at, day, kind, n))});
		$hq->sql('a', q{INSERT INTO slot SELECT at, day, 'food', 1 FROM unnest('{2027-02-01 08:00Z, 2027-02-01 09:00Z}'::timestamptz[]) at,
			unnest('{2027-01-02, 2027-02-01}'::date[]) day});
		$hq->ddl(q{SET datestyle = 'German, DMY'; SET timezone = 'Europe/Berlin';
			SELECT replp2p.send_table('shop', 'slot', '{"at": "2027-02-01 09:00", "day": ["01.02.2027"], "kind": "food", "n": 1}')});
		receive_table(q{'slot'});
		ok($shop->eventually('s', q{SELECT at AT TIME ZONE 'UTC', day FROM slot}, '2027-02-01 08:00:00|2027-02-01'), 'a date and a time');
		like(error_of($hq, $_), qr/filter.*HINT/s, "refused: $_")
		  foreach q{ALTER TYPE kind RENAME VALUE 'food' TO 'meal'}, 'ALTER TABLE slot ALTER at TYPE timestamp', 'ALTER TABLE slot DROP day';
		is(error_of($hq, $_), 'no error', "accepted: $_")
		  foreach q{ALTER TYPE kind RENAME VALUE 'toy' TO 'game'}, 'ALTER TABLE slot ALTER n TYPE bigint';
	},

	'A table that takes the name of another one is reported' => sub {
		my $copy = 'CREATE TABLE copy (LIKE stock INCLUDING ALL); INSERT INTO copy TABLE stock;
			ALTER TABLE stock RENAME TO old_stock; ALTER TABLE copy RENAME TO stock';

		both('CREATE TABLE store (id int PRIMARY KEY)');
		flow($hq, 'shop', $shop, 'hq', 'store');
		both('ALTER TABLE store RENAME TO stock');
		$hq->sql('a', 'INSERT INTO stock VALUES (1)');
		arrives($shop, 'stock', '(1)', 'a feed follows a rename');
		broken($hq, 'stock', undef, 'without a finding');
		both($copy);
		broken($hq, 'stock', qr/former table of this name.*send_table/, 'the sender reports the copy');
		both('DROP TABLE old_stock');
		broken($shop, 'stock', qr/former table of this name.*receive_table/, 'so does the receiver, also when the old table is gone');
		send_table(q{'stock'});
		broken($hq, 'stock', undef, 'a new feed ends that');
		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'stock')});
		broken($shop, 'stock', undef, 'and so does stop_table()');
	},

	'The rows of children, and virtual columns, are not left out in silence' => sub {
		both('CREATE TABLE city (id int PRIMARY KEY); CREATE TABLE capital (PRIMARY KEY (id)) INHERITS (city)');
		like(error_of($hq, q{SELECT replp2p.send_table('shop', 'city')}), qr/child public.capital, whose rows are not sent/, 'a parent alone');
		flow($hq, 'shop', $shop, 'hq', $_) foreach qw(capital city);
		$hq->sql('a', 'INSERT INTO city VALUES (1); INSERT INTO capital VALUES (2)');
		arrives($shop, 'city', '(1) (2)', 'with its child, it flows');
		$hq->ddl('CREATE TABLE port () INHERITS (city)');
		broken($hq, 'city', qr/child public.port/, 'a later child is reported');
		$hq->ddl('DROP TABLE port');
		return if $hq->sql('a', 'SHOW server_version_num') < 180_000;
		$hq->ddl('CREATE TABLE area (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) VIRTUAL)');
		like(error_of($hq, q{SELECT replp2p.send_table('shop', 'area', columns => '{id, twice}')}), qr/virtual column "twice"/, 'a virtual column');
	},

	'A feed replaces the own rows of a receiver only on request' => sub {
		both('CREATE TABLE supplier (region text, id int, PRIMARY KEY (region, id))');
		$hq->sql('a', q{INSERT INTO supplier VALUES ('us', 1), ('ca', 1)});
		$shop->sql('s', q{INSERT INTO supplier VALUES ('eu', 1), ('eu', 2)});
		send_table(q{'supplier'});
		like(receive_table(q{'supplier', '{}'}), qr/filter is empty/, 'an empty filter');
		like(receive_table(q{'supplier'}), qr/would replace 2 rows.*replace => true/s, 'a forgotten filter');
		is(receive_table(q{'supplier', '{"region": "us"}'}), 'no error', 'a filter without own rows');
		arrives($shop, 'supplier', '(eu,1) (eu,2) (us,1)', 'keeps them');
		like(receive_table(q{'supplier', '{"region": ["us", "eu"]}'}), qr/would replace 2 rows/, 'a wider filter counts only the own rows');
		is(receive_table(q{'supplier', '{"region": ["us", "ca"]}'}), 'no error', 'and is accepted without any');
		arrives($shop, 'supplier', '(ca,1) (eu,1) (eu,2) (us,1)', 'the feed widens');

		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'supplier'); INSERT INTO supplier VALUES ('us', 2)});
		like(receive_table(q{'supplier', '{"region": "us"}'}), qr/would replace 1 row /, 'a row that was written after stop_table() counts');
		is(receive_table(q{'supplier', '{"region": "ca"}'}), 'no error', 'those of the partner do not');
		is(receive_table(q{'supplier', '{"region": ["us", "ca", "eu"]}', replace => true}), 'no error', 'replace => true');
		arrives($shop, 'supplier', '(ca,1) (us,1)', 'replaces them');
	},

	'A column that is taken out of a feed is reset, and one that is dropped stays' => sub {
		$hq->ddl('CREATE TABLE offer (id int PRIMARY KEY, cost int, margin int, note text, n int); INSERT INTO offer VALUES (1, 60, 5, $$x$$, 1)');
		$shop->ddl('CREATE TABLE offer (id int PRIMARY KEY, cost int, margin int NOT NULL DEFAULT 0, note text, n int)');
		flow($hq, 'shop', $shop, 'hq', 'offer');
		arrives($shop, 'offer', '(1,60,5,x,1)', 'all columns');
		$hq->ddl('ALTER TABLE offer DROP note');
		send_table(q{'offer', columns => '{id, margin, n}'});
		arrives($shop, 'offer', '(1,,5,x,1)', 'a column becomes NULL');
		$hq->ddl(q{SELECT replp2p.stop_table('shop', 'offer'); INSERT INTO offer VALUES (2, 70, 6, 2)});
		send_table(q{'offer', columns => '{id, n}'});
		arrives($shop, 'offer', '(1,,0,x,1) (2,,0,,2)', 'or gets its default, also after stop_table()');
		$shop->ddl('ALTER TABLE offer DROP cost');
		is($shop->sql('s', q{SELECT missing_columns FROM replp2p.feeds WHERE relation = 'offer'::regclass}), '', 'the receiver can drop it');
	},

	'A partner writes only the columns that the receiver names' => sub {
		both('CREATE TABLE claim (id int PRIMARY KEY, cents int, is_approved bool DEFAULT false)');
		$hq->sql('a', 'INSERT INTO claim VALUES (1, 10, true)');
		send_table(q{'claim'});
		like(receive_table(q{'claim', columns => '{cents}'}), qr/lack column "id" of its key/, 'the key must be among them');
		like(receive_table(q{'claim', columns => '{id, cent}'}), qr/no column "cent"/, 'they must exist');
		receive_table(q{'claim', columns => '{id, cents}'});
		arrives($shop, 'claim', '(1,10,f)', 'an insert');
		$hq->sql('a', 'UPDATE claim SET cents = 11');
		arrives($shop, 'claim', '(1,11,f)', 'an update');
		$hq->ddl('ALTER TABLE claim RENAME cents TO amount');
		ok($shop->eventually('s', q{SELECT missing_columns FROM replp2p.feeds WHERE relation = 'claim'::regclass}, '{amount}'),
			'a listed column that only the sender renames is reported');
		like(receive_table(q{'claim'}), qr/which the call lacks/, 'a forgotten argument opens nothing');
	},

	'With deletes => false, the receiver keeps what the sender purges' => sub {
		both('CREATE TABLE sale (id int PRIMARY KEY, n int UNIQUE)');
		$hq->sql('a', 'INSERT INTO sale VALUES (1, 1), (2, 2)');
		flow($hq, 'shop', $shop, 'hq', 'sale', undef, undef, 'deletes => false');
		arrives($shop, 'sale', '(1,1) (2,2)', 'two rows');
		$hq->sql('a', 'BEGIN; DELETE FROM sale WHERE id = 1; UPDATE sale SET n = 3; COMMIT');
		arrives($shop, 'sale', '(1,1) (2,3)', 'a DELETE');
		$hq->ddl('TRUNCATE sale; INSERT INTO sale VALUES (4, 4)');
		arrives($shop, 'sale', '(1,1) (2,3) (4,4)', 'a TRUNCATE, which is a comparison');
		$hq->sql('a', 'UPDATE sale SET n = 1');
		ok($shop->eventually('s', 'SELECT reason FROM replp2p.waiting_rows', 'duplicate'), 'a row waits for the value of a purged one');
		is($shop->sql('s', rows_query('sale')), '(1,1) (2,3) (4,4)', 'and keeps its old version');
		$hq->sql('a', 'UPDATE sale SET n = 5');
		arrives($shop, 'sale', '(1,1) (2,3) (4,5)', 'until it fits');
		like(receive_table(q{'sale'}), qr/would replace 3 rows.*deletes => false/s, 'a forgotten argument deletes nothing');
		$shop->ddl(q{SELECT replp2p.stop_table('hq', 'sale')});
		like(receive_table(q{'sale'}), qr/would replace 3 rows/, 'nor after stop_table()');
		is(receive_table(q{'sale', deletes => false}), 'no error', 'the same feed can begin again');
		send_table(q{'sale', columns => '{id}'});
		arrives($shop, 'sale', '(1,) (2,) (4,)', 'a column that is taken out also leaves the kept rows');
	},

	'No catalog shows a definition to an ordinary role' => sub {
		$hq->ddl(q{CREATE TABLE contract (customer text PRIMARY KEY);
			SELECT replp2p.add_partner('secret_name', dsn => 'host=127.0.0.1 port=1 dbname=app user=secret_login');
			SELECT replp2p.send_table('secret_name', 'contract', '{"customer": "secret_value"}')});
		unlike($hq->sql_as('shop', 'b', 'TABLE pg_seclabel; TABLE pg_description'), qr/secret_/, 'not a name, a dsn or a filter');
		like($hq->sql_as('shop', 'b', 'TABLE replp2p_feeds.definitions'), qr/permission denied/, 'nor their table');
		$hq->ddl(q{SELECT replp2p.drop_partner('secret_name')});
		is($hq->sql('b', q{SELECT count(*) FROM replp2p_feeds.definitions WHERE definition::text ~ 'secret'}), 0, 'they go with their partner');
	},

	'The worker hides a definition of release 0.2.0' => sub {
		both('CREATE TABLE legacy (id int PRIMARY KEY, n int)');
		receive_table(q{'legacy'});
		$hq->ddl(q{INSERT INTO legacy VALUES (1, 1), (2, 2); SECURITY LABEL FOR replp2p_feeds ON TABLE legacy
			IS '[{"id": "5", "partner": "shop", "direction": "send", "filter": {"id": 1}, "columns": ["id", "n"]}]'});
		ok($hq->eventually('b', q{SELECT label FROM pg_seclabel WHERE (objoid, objsubid) = ('legacy'::regclass, 0)}, '["5"]'), 'it keeps its id');
		both('ALTER TABLE legacy RENAME n TO m; ALTER TABLE legacy RENAME id TO k');
		$hq->sql('a', 'UPDATE legacy SET m = 3');
		arrives($shop, 'legacy', '(1,3)', 'and follows renames from then on');
	},

	'Labels without their definitions, as from a dump without rows, are reported' => sub {
		$shop->ddl(q{DELETE FROM replp2p_feeds.definitions; SECURITY LABEL FOR replp2p_partners ON TABLE replp2p_feeds.positions IS '["1"]'});
		like($shop->findings('s', 'feeds'), qr/definitions of feeds are missing/, 'by health()');
		$shop->ddl(q{SELECT replp2p.add_partner('hq', role => 'pg_monitor'), replp2p.drop_partner('hq')});
		is($shop->sql('s', 'SELECT count(*) FROM pg_seclabel'), 0, 'its hint removes them');
	});

subtest($_->key => $_->value) foreach grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases;
done_testing();
