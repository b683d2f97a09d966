# Bench::FeedCosts: the processor time that a feed needs to compare equal rows, and to fill many tables.
#
# The sender is the cluster a, and the receiver is the last one. Each is a group of its own.
package Bench::FeedCosts;

use strict;
use warnings;

use List::Util qw(min);
use Time::HiRes qw(sleep);

use Bench::Usage;

my $ROWS = 1_000_000;
my $TURNS = 5;
my $ROWS_OF_SMALL = 100;
my $TABLES_AT_ONCE = 100;

sub cpu_of
{
	my ($work, @clusters) = @_;
	my $before = Bench::Usage::seconds(@clusters);

	$work->();
	return Bench::Usage::seconds(@clusters) - $before;
}

sub partners_make
{
	my ($group, $shop) = @_;
	my $origin = $group->{origin};

	$group->{system}->set_up($shop);
	$origin->sql('CREATE ROLE shop');
	$origin->sql(q{SELECT replp2p.add_partner('shop', role => 'shop')});
	$shop->sql(sprintf(q{SELECT replp2p.add_partner('origin', dsn => '%s')}, $origin->dsn('shop')));
	return;
}

# Wait until so many tables are current. The state is read directly, because the view costs more than some rounds.
sub current_await
{
	my ($shop, $count, $condition) = @_;

	$shop->poll("SELECT count(*) = $count FROM replp2p_feeds.tables WHERE phase = 'c' AND $condition", 'comparison', sub { sleep 0.1 });
	return;
}

# The cluster b is a member of the sender, with which verify() compares.
sub refresh
{
	my ($group, $size, $found) = @_;
	my ($origin, $member, $shop) = @{ $group->{clusters} };
	my $table = 'CREATE TABLE sale (id bigint PRIMARY KEY, item int, cents numeric, at timestamptz, note text)';
	my (@verify, @refresh);

	$_->sql($table) foreach $origin, $shop;
	$origin->sql("INSERT INTO sale SELECT i, i % 1000, i / 100.0, now() + i * interval '1 s', md5(i::text) FROM generate_series(1, $ROWS) i");
	$group->{system}->set_up($origin);
	$group->{system}->add_peer($origin, $member);
	partners_make($group, $shop);
	$origin->sql(q{ALTER ROLE shop LOGIN; SELECT replp2p.send_table('shop', 'sale')});
	$shop->sql(q{SELECT replp2p.receive_table('origin', 'sale')});
	current_await($shop, 1, 'true');
	$_->sql('VACUUM (FREEZE, ANALYZE)') foreach $origin, $member, $shop;
	$_->sql('CHECKPOINT') foreach $origin, $member, $shop;
	foreach (1 .. $TURNS)
	{
		my $former = $shop->sql('SELECT partner_id FROM replp2p_feeds.positions');

		push @verify, cpu_of(sub { $origin->sql(q{SELECT count(*) FROM replp2p.verify('sale')}) }, $origin, $member);
		push @refresh, cpu_of(sub { $shop->sql(q{SELECT replp2p.refresh_feed('origin')}); current_await($shop, 1, "partner_id <> $former") },
			$origin, $shop);
	}
	$found->('feed, equal rows, cpu', @$_) foreach [ 'verify', 's', min(@verify) ], [ 'refresh', 's', min(@refresh) ],
	  [ 'ratio', 'x', min(@refresh) / min(@verify) ];
	return;
}

# Run a command for the numbers of some tables, which stand for %1$s.
sub each_table
{
	my ($cluster, $count, $command) = @_;

	for (my $first = 1; $first <= $count; $first += $TABLES_AT_ONCE)
	{
		$cluster->sql(sprintf('DO $$ BEGIN FOR i IN %d .. %d LOOP EXECUTE format($f$ %s $f$, i); END LOOP; END $$',
			$first, min($first + $TABLES_AT_ONCE - 1, $count), $command));
	}
	return;
}

# The partner can log in only when all feeds are defined.
sub fill
{
	my ($group, $count, $found) = @_;
	my ($origin, $shop) = @{ $group->{clusters} };

	each_table($_, $count, 'CREATE TABLE t%1$s (id int PRIMARY KEY, v int)') foreach $origin, $shop;
	each_table($origin, $count, "INSERT INTO t%1\$s SELECT i, i FROM generate_series(1, $ROWS_OF_SMALL) i");
	$group->{system}->set_up($origin);
	partners_make($group, $shop);
	each_table($origin, $count, q{SELECT replp2p.send_table('shop', 't%1$s')});
	each_table($shop, $count, q{SELECT replp2p.receive_table('origin', 't%1$s')});
	$_->sql('VACUUM ANALYZE') foreach $origin, $shop;
	$found->("feed, $count tables", 'filling, cpu', 's',
		cpu_of(sub { $origin->sql('ALTER ROLE shop LOGIN'); current_await($shop, $count, 'true') }, $origin, $shop));
	$found->("feed, $count tables", 'filling, rounds', 'n', $shop->sql('SELECT round FROM replp2p_feeds.positions'));
	$found->("feed, $count tables", 'idle, cpu', 'ms/s', 100 * cpu_of(sub { sleep 10 }, $origin, $shop));
	return;
}

1;
