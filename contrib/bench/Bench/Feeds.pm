# Bench::Feeds: ten shops get their own rows of one table, by feeds or by subscriptions with row filters.
#
# The shops are databases of one server. The time of the sender's whole server includes the clients' backends, and is
# also taken without shops. The difference of the two is noisy, so the processes that serve the shops are shown, too.
package Bench::Feeds;

use strict;
use warnings;

use List::Util qw(sum0);
use Time::HiRes qw(sleep);

use Bench::Load;
use Bench::Usage;
use Bench::Watch;

our $SHOPS = 10;
our @RATES = (20, 200, 2000);

my $ITEMS = 10_000;
my $PROBES = 20;

my $TABLE = 'CREATE TABLE price (shop_id int, item int, cents int, note text, PRIMARY KEY (shop_id, item))';
my $UPDATE = <<"SQL";
\\set shop random(1, $SHOPS)
\\set item random(1, $ITEMS)
UPDATE price SET cents = cents + 1 WHERE shop_id = :shop AND item = :item;
SQL

*now = \&Bench::Cluster::now;

# Return the settings of the shops' server. Each shop is a node, or has a subscription.
sub settings
{
	my ($system) = @_;
	return 'max_worker_processes = 120', $system->preload ? "replp2p.max_databases = $SHOPS" : 'max_logical_replication_workers = 30';
}

sub load_start
{
	my ($group, $rate, $seconds) = @_;
	local $ENV{PGOPTIONS} = '-c synchronous_commit=off';    # so that the disk does not limit the rate

	return Bench::Load::pgbench_start($group, $group->{origin}, '-f', Bench::Load::script($group, $UPDATE), '-M', 'prepared',
		'-R', $rate, '-t', $rate * $seconds);
}

sub shops_await
{
	my ($group, @shops) = @_;

	foreach my $shop (@shops)
	{
		my $rows = "(SELECT (count(*), sum(cents))::text FROM price WHERE shop_id = $shop->{number})";
		my $sent = $group->{origin}->sql("SELECT $rows");

		$shop->poll("SELECT $rows = '$sent' AND NOT EXISTS (SELECT FROM price WHERE shop_id <> $shop->{number})",
			'has other rows than the sender', sub { sleep 0.1 });
	}
}

# Return the seconds of CPU of the sender's processes that exist only for the shops.
sub serving_seconds
{
	my ($origin) = @_;

	return sum0(map { (Bench::Watch::cpu_ns($_->[0]) // 0) / 1e9 } $origin->{session}->query(
		q{SELECT pid FROM pg_stat_activity WHERE usename ~ '^shop' OR backend_type IN ('walsender', 'replp2p feed')}));
}

# Return the sender's milliseconds of CPU in a second, for each rate and for none: [ all processes, the serving ones ].
sub costs
{
	my ($group, $seconds, @shops) = @_;
	my $origin = $group->{origin};
	my %ms;

	foreach my $rate (0, @RATES)
	{
		my @before = (Bench::Usage::seconds($origin), serving_seconds($origin));

		$rate ? Bench::Load::pgbench_end(load_start($group, $rate, $seconds)) : sleep $seconds;
		Bench::Load::clients_gone($origin);
		# Only the shops are asked meanwhile. Each transaction has added 1.
		$group->{cents} += $rate * $seconds;
		my $end = now() + $Bench::Cluster::LIMIT;
		while (@shops && sum0(map { $_->sql('SELECT sum(cents) FROM price') } @shops) != $group->{cents})
		{
			die "the shops have not caught up\n" if now() > $end;
			sleep 0.1;
		}
		$ms{$rate} = [ map { 1000 * ($_ - shift @before) / $seconds } Bench::Usage::seconds($origin), serving_seconds($origin) ];
	}
	return \%ms;
}

# Return the sorted milliseconds from a commit until its shop shows the row, beside a load.
sub delays
{
	my ($group, @shops) = @_;
	my $load = load_start($group, $RATES[1], $Bench::Cluster::LIMIT);
	my @ms;

	foreach my $item ($ITEMS + 1 .. $ITEMS + $PROBES)
	{
		my $shop = $shops[ $item % @shops ];

		sleep rand 1;
		$group->{origin}->sql("INSERT INTO price VALUES ($shop->{number}, $item, 0)");
		my $committed = now();
		$shop->poll("SELECT EXISTS (SELECT FROM price WHERE shop_id = $shop->{number} AND item = $item)", 'a row is missing');
		push @ms, 1000 * (now() - $committed);
	}
	Bench::Load::pgbench_kill($load);
	Bench::Load::clients_gone($group->{origin});
	return sort { $a <=> $b } @ms;
}

sub shop_add
{
	my ($group, $number) = @_;
	my $shop = $group->{receivers}[0]->database_add("shop$number");

	$shop->{number} = $number;
	$shop->sql($TABLE);
	$group->{system}->add_shop($group->{origin}, $shop, 'price', shop_id => $number);
	return $shop;
}

sub measure
{
	my ($group, $size, $found) = @_;
	my $origin = $group->{origin};

	$origin->sql($TABLE);
	$origin->sql("INSERT INTO price SELECT s, i, 0, repeat('x', 60) FROM generate_series(1, $SHOPS) s, generate_series(1, $ITEMS) i");
	$origin->sql('VACUUM (FREEZE, ANALYZE)');
	$group->{system}->set_up($origin);
	my $alone = costs($group, $size->{feed_s});
	my @shops = map { shop_add($group, $_) } 1 .. $SHOPS;

	shops_await($group, @shops);
	my $all = costs($group, $size->{feed_s}, @shops);
	$found->('shops, idle, sender cpu', 'for each shop', 'ms/s', $all->{0}[1] / $SHOPS);
	foreach my $rate (@RATES)
	{
		$found->("shops, $rate tx/s, sender cpu", @$_) foreach [ 'without shops', 'ms/s', $alone->{$rate}[0] ],
		  [ 'with shops', 'ms/s', $all->{$rate}[0] ], [ 'serving them', 'ms/s', $all->{$rate}[1] ];
	}
	my @ms = delays($group, @shops);
	$found->('shops, latency', @$_) foreach [ 'p50', 'ms', Bench::Load::percentile(50, @ms) ], [ 'max', 'ms', $ms[-1] ];
	shops_await($group, @shops);
}

1;
