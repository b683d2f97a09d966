# The tables of feeds get the steps that they lack, as those of an earlier release would.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Feeds;

my $SCHEMA = 'CREATE TABLE price (id int PRIMARY KEY); CREATE TABLE item (id int PRIMARY KEY)';
my $TABLES = q{SELECT string_agg(concat_ws(' ', relname, relnatts, relacl), ', ' ORDER BY relname) FROM pg_class
	WHERE relnamespace = 'replp2p_feeds'::regnamespace AND relkind = 'r'};
my $hq = feed_group(['a'], $SCHEMA);
my $shop = feed_group([qw(s t)], $SCHEMA);

partners($hq, 'shop', $shop, 'hq');
flow($hq, 'shop', $shop, 'hq', 'price');
$hq->ddl('INSERT INTO price VALUES (1); INSERT INTO item VALUES (1)');
arrives($shop, 'price', '(1)', 'a feed works');

my $complete = $shop->sql('s', $TABLES);
$shop->ddl('CREATE ROLE app; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app');
$shop->ddl('DROP TABLE replp2p_feeds.handovers');
isnt($shop->sql('t', $TABLES), $complete, 'a step is missing');

flow($hq, 'shop', $shop, 'hq', 'item');
is($shop->sql($_, $TABLES), $complete, "the next definition runs it on $_, and grants nothing") foreach $shop->names;
$hq->ddl('INSERT INTO price VALUES (2)');
arrives($shop, 'price', '(1) (2)', 'the old feed goes on');
arrives($shop, 'item', '(1)', 'and the new one works');

done_testing();
