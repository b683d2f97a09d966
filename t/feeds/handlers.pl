# A table can have by_column or a counter, and also a filter on a column outside of its primary key.
#
# Headquarters has the nodes a and b. Each table gets its rule and its feed, with the commands of the hint.
use strict;
use warnings;

use Replp2p;
use Replp2p::Feeds;
use Test::More;

my $COLUMNS = 'id int PRIMARY KEY, shop int, phone text, mail text, visits int NOT NULL DEFAULT 0';
my @TABLES = qw(rule_first feed_first parted);

my $hq = feed_group(['a'], <<"SQL");
CREATE TABLE rule_first ($COLUMNS);
CREATE TABLE feed_first ($COLUMNS);
CREATE TABLE parted ($COLUMNS) PARTITION BY HASH (id);
CREATE TABLE part PARTITION OF parted FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE TABLE note (customer int REFERENCES rule_first);
SQL
my $shop = feed_group(['s'], for_all("CREATE TABLE {t} ($COLUMNS)"));
partners($hq, 'shop', $shop, 'hq');

sub for_all { my ($sql) = @_; return join '', map { "$sql;\n" =~ s/\{t\}/$_/gr } @TABLES }

sub rules_set
{
	my ($table) = @_;

	return $hq->ddl("SET client_min_messages = error;
		SELECT replp2p.set_conflict_handler('$table', 'by_column'), replp2p.set_column_merge('$table', 'visits', 'counter')");
}

# Run the commands with which send_table() refuses the filter.
sub hint_follow
{
	my ($table) = @_;
	my $refusal = eval { $hq->sql('a', qq{SELECT replp2p.send_table('shop', '$table', '{"shop": 7}')}) } // $@;

	return $hq->ddl($refusal =~ /HINT:.* run: ([^'\n]*)/);
}

my $KEYS = q{SELECT string_agg(concat_ws(' ', identity, relreplident, warning), ', ' ORDER BY relname)
	FROM replp2p.tables JOIN pg_class ON oid = relation WHERE handler = 'by_column' AND relkind = 'r'};
my $FULL = 'feed_first_feed_key f, part_feed_key f, rule_first_feed_key f';

$hq->sql('a', for_all(q{INSERT INTO {t} VALUES (1, 7, 'old', 'old'), (2, 8, 'old', 'old')}));
rules_set($_) foreach qw(rule_first parted);
hint_follow($_) foreach @TABLES;
flow($hq, 'shop', $shop, 'hq', $_, '{"shop": 7}') foreach @TABLES;
rules_set('feed_first');
arrives($shop, $_, '(1,7,old,old,0)', "$_: the feed runs") foreach @TABLES;

$hq->add_cluster('b', conf => "replp2p.feed_interval = 50ms\n");
$hq->join('b', 'a');
is($hq->sql('b', $KEYS), $FULL, 'a node that joins gets the keys, and FULL');

$hq->write_at_once(
	a => for_all(q{UPDATE {t} SET phone = 'new', visits = visits + 1}),
	b => for_all(q{UPDATE {t} SET mail = 'new', visits = visits + 2}));
arrives($shop, $_, '(1,7,new,new,3)', "$_: concurrent changes are merged") foreach @TABLES;

$hq->sync;
$hq->sql('b', for_all('UPDATE {t} SET shop = 15 - shop'));
arrives($shop, $_, '(2,7,new,new,3)', "$_: rows move between partners") foreach @TABLES;

$hq->sync;
$hq->ddl('ALTER TABLE rule_first ALTER shop TYPE bigint');
is($hq->sql($_, $KEYS), $FULL, "on $_, a rebuilt key keeps FULL") foreach qw(a b);

$hq->ddl("CREATE TABLE u ($COLUMNS); CREATE TABLE v ($COLUMNS)");
rules_set('u');
hint_follow($_) foreach qw(u v);
rules_set('v');
$FULL .= ', u_feed_key f, v_feed_key f';
is($hq->sql('b', $KEYS), $FULL, 'a member follows both orders of the calls');
$hq->same($_) foreach @TABLES;

my $copy = Replp2p->group(['c']);
my $dump = $hq->node('a')->basedir . '/dump.sql';
$copy->ddl('CREATE ROLE shop');
PostgreSQL::Test::Utils::system_or_bail('pg_dump', '-d', $hq->node('a')->connstr($Replp2p::DB), '-f', $dump, '--no-security-labels');
$copy->sql('c', "\\i $dump");
ok($copy->eventually('c', $KEYS, $FULL), 'a dump restores the keys, and FULL') or diag $copy->sql('c', $KEYS);
done_testing();
