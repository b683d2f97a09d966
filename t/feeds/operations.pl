# What an operator does with groups that have feeds: health(), repair, placement, rejoin, an upgrade, and dumps.
# Headquarters has the nodes a and b, and the shop s connects to them. The group of n replaces the shop at the end.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Program;
use Replp2p::Upgrade;

my $SCHEMA = 'CREATE TABLE price (id int PRIMARY KEY); CREATE TABLE sale (id int PRIMARY KEY); CREATE TABLE odd (id int PRIMARY KEY);'
  . ' CREATE TABLE unsent (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE unsent_0 PARTITION OF unsent FOR VALUES WITH (MODULUS 1, REMAINDER 0)';
my $hq = feed_group([qw(a b)], $SCHEMA);
my $shop = feed_group(['s'], $SCHEMA);
my $new = feed_group(['n']);

sub dsn { return 'host=127.0.0.1 dbname=postgres port=' . $_[0]->node($_[1])->port }
sub messages { my ($g, $name, $sql) = @_; return ($g->node($name)->psql('postgres', $sql))[2] }

# Test that health() on a node gets a finding of the check "feeds", as "node: status: detail: hint".
sub finds
{
	my ($g, $name, $pattern, $what) = @_;
	my $all = q{SELECT string_agg(concat_ws(': ', node_name, status, detail, hint), E'\n') FROM replp2p.health() WHERE check_name = 'feeds'};
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	ok($g->eventually($name, "SELECT ($all) ~ \$\$(?n)$pattern\$\$"), $what) or diag $g->sql($name, $all), feeds_report($g);
}

sub has_event { return $_[0]->eventually($_[1], "SELECT bool_or(message ~ '$_[2]') FROM replp2p.events") }

finds($hq, 'a', 'OK: the group has no partner', 'a group without a partner');
partners($hq, 'shop', $shop, 'hq');
flow($hq, 'shop', $shop, 'hq', 'price');
flow($shop, 'hq', $hq, 'shop', 'sale');

# Problems that count only if they last. All begin now, so that the test waits once.
$hq->ddl('ALTER TABLE odd ADD code int, ADD secret int; INSERT INTO odd VALUES (1, 1), (2, 1); INSERT INTO price VALUES (1)');
$shop->ddl(q{ALTER TABLE odd ADD code int UNIQUE; INSERT INTO sale VALUES (1); SELECT replp2p.receive_table('hq', 'unsent')});
flow($hq, 'shop', $shop, 'hq', 'odd');
$hq->ddl(q{CREATE ROLE away; SELECT replp2p.add_partner('away', role => 'away'), replp2p.receive_table('away', 'unsent');}
	  . q{SELECT replp2p.add_partner('wrong', dsn => 'host=127.0.0.1 port=1 dbname=x user=x'), replp2p.send_table('wrong', 'price')});
my $launcher = $new->suspend('n', 'launcher');
$new->ddl(q{CREATE ROLE away; CREATE TABLE t (id int PRIMARY KEY); SELECT replp2p.add_partner('away', role => 'away'), replp2p.receive_table('away', 't')});
ok(feed_state($hq, 'a', 'failing', q{partner = 'wrong'}), 'a partner cannot be reached');
is($hq->sql('a', q{SELECT count(*) FROM replp2p.health() WHERE check_name = 'feeds' AND status <> 'OK' AND now() - since < '29 s'}), 0,
	'which is no finding at first');
ok(has_event($hq, 'b', 'partner "wrong" was added'), 'a new partner is an event');
finds($shop, 's', 'WARNING: partner "hq" sends columns that this group lacks, such as odd.secret', 'a column that only the sender has');

like(messages($hq, 'a', "SELECT replp2p.set_placement('$_', 1)"), qr/sent to a partner, or received/, "$_ cannot be placed") foreach qw(price sale unsent_0);

arrives($shop, 'price', '(1)', 'the shop has its rows');
$hq->change_alone('b', 'price', 'INSERT INTO price VALUES (2)');
$hq->sql('a', q{SELECT replp2p.repair('price', 'b', dry_run => false)});
arrives($shop, 'price', '(1) (2)', 'and gets a repaired one');

finds($hq, 'a', 'WARNING: a feed with partner "wrong" fails .*port 1 failed', 'later, health() reports the feed that fails');
finds($hq, 'b', '^a: WARNING: a feed with partner "away" has had no round since', 'and one that has never begun, on each member');
finds($shop, 's', 'table "unsent" is received, but partner "hq" does not send it', 'a table that is not sent');
finds($shop, 's', 'waiting for long: 1, such as in table "odd"', 'a row that waits');
finds($new, 'n', 'the feed worker is not running', 'and a worker that is missing');
kill 'CONT', $launcher;
$new->ddl(q{SELECT replp2p.drop_partner('away')});

$hq->ddl(q{SELECT replp2p.drop_partner('away'), replp2p.drop_partner('wrong')});
$shop->ddl(q{SELECT replp2p.stop_table('hq', 'unsent'), replp2p.stop_table('hq', 'odd')});
finds($_, ($_->names)[0], ': OK: no feed has stopped', 'the findings end with their causes') foreach $hq, $shop;

# The feed node leaves for an upgrade, and later loses its state.
program_like([ 'upgrade', 'prepare', '-d', dsn($hq, 'a') ], 0, qr/is prepared/, 'the feed node prepares an upgrade');
finds($hq, 'b', 'the feed node "a" is unreachable, or is no member.*set_feed_node', 'the group misses it');
$shop->sql('s', 'INSERT INTO sale VALUES (2)');
program_like([ 'upgrade', 'finish', '-d', dsn($hq, 'a') ], 0, qr/is active/, 'it comes back');
arrives($hq, 'sale', '(1) (2)', 'and continues');
$hq->lose_slot('a');
$shop->sql('s', 'INSERT INTO sale VALUES (3)');
program_like([ 'rejoin', '-y', '-d', dsn($hq, 'a') ], 0, qr/is active/, 'it joins again');
$shop->sql('s', 'INSERT INTO sale VALUES (4)');
$hq->sql('a', 'INSERT INTO price VALUES (3)');
arrives($hq, 'sale', '(1) (2) (3) (4)', 'and receives');
arrives($shop, 'price', '(1) (2) (3)', 'and the group sends');

# A group of one node begins again after an upgrade, with or without pg_upgrade.
program_like([ 'upgrade', 'prepare', '-d', dsn($shop, 's') ], 0, qr/is prepared/, 'the shop prepares an upgrade');
is(pg_upgrade($shop, 's', "shared_preload_libraries = replp2p\nwal_level = logical\nmax_worker_processes = 24\nreplp2p.feed_interval = 50ms\n"), '',
	'pg_upgrade takes the definitions along') if $ENV{PG_UPGRADE};
program_like([ 'upgrade', 'finish', '-d', dsn($shop, 's') ], 0, qr/\A(?!.*refresh_feed).*is active/s, 'it comes back');
$shop->sql('s', 'INSERT INTO sale VALUES (5)');
arrives($hq, 'sale', '(1) (2) (3) (4) (5)', 'and its feed goes on without a call');

# The shop is restored from a dump that has its position, but lacks a received table's rows and the last sale.
my $dump = $shop->node('s')->basedir . '/dump';
system_or_bail('pg_dump', '-Fc', '--exclude-table-data=price', '-f', $dump, $shop->node('s')->connstr('postgres'));
$shop->sql('s', 'INSERT INTO sale VALUES (6)');
arrives($hq, 'sale', '(1) (2) (3) (4) (5) (6)', 'headquarters has a sale that the dump lacks');
$shop->node('s')->stop;
system_or_bail('pg_restore', '--exit-on-error', '-d', $new->node('n')->connstr('postgres'), $dump);
finds($new, 'n', 'the feed node "s" is unreachable, or is no member', 'a restored dump has the definitions, and needs a feed node');
$new->ddl(q{SELECT replp2p.set_feed_node('n')});
arrives($new, 'price', '(1) (2) (3)', 'then it compares what it receives');
like(messages($new, 'n', 'DELETE FROM price'), qr/received from partner/, 'which is read-only');
finds($hq, 'b', q{CRITICAL: the feed from partner "shop" has stopped.*only copy.*refresh_feed\('shop'\)}, 'what it sends is refused');
finds($new, 'n', 'CRITICAL: the feed to partner "hq" has stopped', 'the sender reports that, too');
ok(has_event($hq, 'b', 'partner "shop" has stopped'), 'it is an event');
arrives($hq, 'sale', '(1) (2) (3) (4) (5) (6)', 'so headquarters keeps the only copy');
$hq->ddl(q{SELECT replp2p.refresh_feed('shop')});
arrives($hq, 'sale', '(1) (2) (3) (4) (5)', 'until a refresh');

done_testing();
