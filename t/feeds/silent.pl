# Rows that change without a log entry make a feed compare, on whichever member that happens.
# Headquarters has the nodes a and b. The shop s connects to them. shops.pl has a case with a leader.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Backup;
use Replp2p::Feeds;
use Test::More;

my $SCHEMA = join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, v text);" } qw(price sale);
my $hq = feed_group([qw(a b)], $SCHEMA);
my $shop = feed_group(['s'], $SCHEMA);
my $next_id = 100;

partners($hq, 'shop', $shop, 'hq');
flow($hq, 'shop', $shop, 'hq', 'price');
flow($shop, 'hq', $hq, 'shop', 'sale');
first_sql($hq, q{INSERT INTO price VALUES (1, 'right')});
first_sql($shop, q{INSERT INTO sale VALUES (1, 'right')});

sub first_of { my ($table) = @_; return "(SELECT v FROM $table WHERE id = 1)" }

# Wait until all comparisons have ended that are due.
sub settle
{
	$hq->eventually($_, 'SELECT count(*) = 0 FROM replp2p.silent_changes WHERE NOT is_announced') or die foreach $hq->names;
	$hq->sync;
	$hq->eventually('a', 'SELECT count(*) = 0 FROM replp2p.silent_changes') or die;
	foreach my $way ([ $hq, $shop, 'price' ], [ $shop, $hq, 'sale' ])
	{
		my ($sender, $receiver, $table) = @$way;
		my $name = ($receiver->names)[0];

		first_sql($sender, "INSERT INTO $table VALUES (@{[ ++$next_id ]})");
		$receiver->eventually($name, "SELECT max(id) FROM $table", $next_id) or die feeds_report($receiver);
		feed_state($receiver, $name, 'current', q{direction = 'receive'}) or die;
	}
	return;
}

# Return the messages of repair().
sub repair
{
	my ($name, $table, $donor) = @_;

	return ($hq->node($name)->psql('postgres', "SELECT replp2p.repair('$table', '$donor', dry_run => false)"))[2];
}

sub shop_asks
{
	my ($name) = @_;
	my $port = $hq->node($name)->port;

	$shop->ddl("SELECT replp2p.add_partner('hq', dsn => '@{[ partner_dsn($hq, 'shop') =~ s/host=\S+ port=\S+/host=127.0.0.1 port=$port/r ]}')");
	return;
}

sub shop_logins
{
	my ($option) = @_;

	$hq->ddl("ALTER ROLE shop $option");
	return if $option eq 'LOGIN';
	$hq->eventually($_, q{SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE usename = 'shop'}) or die foreach $hq->names;
	return;
}

settle();
my @cases = (
	'repair() on the member that answers' => sub {
		damage($hq, 'b', 'price', q{v = 'repaired' WHERE id = 1});
		is(repair('a', 'price', 'b'), '', 'gives no advice');
		arrives($shop, first_of('price'), '(repaired)', 'and the partner gets the row');
	},

	'repair() on the feed node' => sub {
		damage($hq, 'b', 'sale', q{v = 'wrong' WHERE id = 1});
		repair('a', 'sale', 'b');
		arrives($hq, first_of('sale'), '(right)', 'the feed corrects the row');
	},

	'A change that a member skips' => sub {
		$hq->ddl(q{SELECT replp2p.set_feed_node('b')});
		feed_state($hq, 'b', 'current', q{direction = 'receive'}) or die;
		$hq->ddl_alone('a', 'CREATE INDEX narrow ON sale (v)');
		first_sql($shop, q{INSERT INTO sale SELECT 2, string_agg(md5(i::text), '') FROM generate_series(1, 300) i});
		$hq->eventually('a', 'SELECT count(*) = 1 FROM replp2p.failed_changes') or die;
		$hq->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		$hq->sync;
		$hq->ddl_alone('a', 'DROP INDEX narrow');
		$hq->ddl(q{SELECT replp2p.set_feed_node('a')});
		arrives($hq, '(SELECT id FROM sale WHERE id = 2)', '(2)', 'arrives when that node receives');
	},

	'A rejoin replaces a row that a member has sent' => sub {
		shop_asks('a');
		damage($hq, 'a', 'price', q{v = 'wrong' WHERE id = 1});
		$hq->ddl(q{SELECT replp2p.refresh_feed('shop')});
		arrives($shop, first_of('price'), '(wrong)', 'the partner has a wrong row');
		shop_asks('b');
		$hq->eventually('b', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE usename = 'shop'}) or die;
		first_sql($hq, 'INSERT INTO price VALUES (2)');
		arrives($shop, '(SELECT id FROM price WHERE id = 2)', '(2)', 'and continues with another member');
		$hq->lose_slot('a');
		$hq->sql('a', 'SELECT replp2p.rejoin()');
		$hq->ready('a');
		arrives($shop, first_of('price'), $hq->sql('b', rows_query(first_of('price'))), 'after the rejoin, it gets the right row');
		shop_asks('a');
	},

	'A restored sender stops the feed, also if its log no longer reaches the position' => sub {
		back_up($shop, 's');
		first_sql($shop, "INSERT INTO sale VALUES ($_, 'only copy')") foreach 11 .. 13;
		arrives($hq, q{(SELECT count(*) FROM sale WHERE v = 'only copy')}, '(3)', 'headquarters has later sales');
		shop_logins('NOLOGIN');
		restore_files($shop, 's');
		$shop->eventually('s', q{SELECT bool_or(status = 'CRITICAL') FROM replp2p.health()}) or die;
		first_sql($shop, 'SELECT replp2p.confirm_node()');
		$shop->ready('s');
		first_sql($shop, "INSERT INTO sale VALUES ($_, 'after-restore')") foreach 21 .. 40;
		$shop->eventually('s', q{SELECT bool_or(stamp > extract(epoch FROM pg_postmaster_start_time() - '2000-01-01 UTC') * 1e6) FROM replp2p.landmarks});
		$shop->set('s', 'replp2p.keep_logs', 0);
		ok($shop->wait_until(sub { !grep { (eval { PostgreSQL::Test::Utils::slurp_file($_) } // '') =~ /after-restore/ }
			glob $shop->node('s')->data_dir . '/replp2p/*/log/*/{,kept/}*' }), 'the shop has trimmed its log');
		shop_logins('LOGIN');
		ok(feed_state($hq, 'a', 'stopped', q{direction = 'receive'}), 'the feed stops');
		is(first_sql($hq, q{SELECT count(*) FROM sale WHERE v = 'only copy'}), 3, 'and headquarters keeps the sales');
	});

foreach my $case (grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases)
{
	settle();
	subtest($case->key => $case->value);
}
done_testing();
