# Shops get their prices from headquarters, and send their sales, through failures on both sides and on the line.
#
# Headquarters has the nodes a, b and c, and a leader. Each of the RP_SHOPS shops is a group of one node, which connects.
use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use POSIX ();
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Backup;
use Replp2p::Feeds;
use Replp2p::Leader;
use Socket qw(IPPROTO_TCP TCP_NODELAY);
use Test::More;

my @numbers = 1 .. ($ENV{RP_SHOPS} // 2);
my $dir = $PostgreSQL::Test::Utils::tmp_check;
my $LINE_BYTES = 100_000;

my $hq = feed_group([qw(a b c)], <<"SQL", conf => $LEADER_CONF);
CREATE TABLE price (shop_id int, id int, label text, PRIMARY KEY (shop_id, id));
CREATE TABLE sale (shop_id int, id bigint, label text, PRIMARY KEY (shop_id, id));
INSERT INTO price SELECT s, i, 'first' FROM generate_series(1, $numbers[-1]) s, generate_series(1, 20) i;
SQL
my %shop = map { $_ => feed_group(["s$_"], <<'SQL') } @numbers;
CREATE TABLE price (id int PRIMARY KEY, label text);
CREATE TABLE sale (id bigint PRIMARY KEY, label text);
SQL
my $leader = 'a';

sub on_hq { return $hq->sql($leader, $_[0]) }
sub running { return grep { $hq->node($_)->{_pid} } $hq->names }
sub sum_query { return "SELECT count(*), sum(hashtext(id || label)) FROM $_[0]" }
sub sell { first_sql($shop{ $_[0] }, "INSERT INTO sale SELECT coalesce(max(id), 0) + 1, '$_[1]' FROM sale") }
sub sales_of { return "(SELECT label FROM sale WHERE shop_id = $_[0] AND label ~ 'backup')" }
sub comparisons { return join ' ', map { $_->[0]->sql($_->[1], 'SELECT sum(started) FROM replp2p_feeds.tables') } [ $hq, $leader ], map { [ $shop{$_}, "s$_" ] } @numbers }

# Test that each shop has its prices, and that each running node of headquarters has all sales.
sub all_equal
{
	my ($what) = @_;
	my $equal = 1;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	foreach my $n (@numbers)
	{
		$equal &&= $shop{$n}->eventually("s$n", sum_query('price'), on_hq(sum_query("price WHERE shop_id = $n")));
		$equal &&= $hq->eventually($_, sum_query("sale WHERE shop_id = $n"), first_sql($shop{$n}, sum_query('sale'))) foreach running();
	}
	ok($equal, $what) or die join "\n", map { feeds_report($_) } $hq, values %shop;
}

sub all_current
{
	feed_state($hq, $leader, 'current', q{direction = 'receive'}) or die;
	feed_state($shop{$_}, "s$_", 'current') or die foreach @numbers;
}

# Let some shops connect to headquarters, or not.
sub logins
{
	my ($option, @shops) = @_;

	on_hq(join ';', map { "ALTER ROLE shop$_ $option" } @shops);
	return if $option eq 'LOGIN';
	$hq->sync($leader);
	$hq->eventually($_, "SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE usename ~ '^shop(@{[ join '|', @shops ]})\$'") or die foreach $hq->names;
}

leader_set($hq, $leader);
all_follow($hq);
foreach my $n (@numbers)
{
	partners($hq, "shop$n", $shop{$n}, 'hq');
	flow($hq, "shop$n", $shop{$n}, 'hq', 'price', qq({"shop_id": $n}));
	flow($shop{$n}, 'hq', $hq, "shop$n", 'sale', undef, qq({"shop_id": $n}));
	sell($n, 'first');
}
all_equal('the feeds begin');
all_current();

subtest 'Headquarters loses its leader while all sides write' => sub {
	my $compared = comparisons();

	append_to_file("$dir/price.sql", "\\set id random(1, 20)\nUPDATE price SET label = random() WHERE id = :id;\n");
	append_to_file("$dir/sale.sql", "INSERT INTO sale SELECT max(id) + 1, random() FROM sale;\n");
	my @tills = map { $shop{$_}->load("s$_", "$dir/sale.sql", 10) } @numbers;
	my $office = $hq->load($leader, "$dir/price.sql", 50);
	$shop{$_}->eventually("s$_", q{SELECT count(*) > 9 FROM price WHERE label <> 'first'}) or die foreach @numbers;
	$hq->node($leader)->stop('immediate');
	$office->{handle}->kill_kill;
	$leader = leader_await($hq, running());
	on_hq(q{UPDATE price SET label = 'after' WHERE id = 1});
	ok($shop{$numbers[$_]}->halt($tills[$_]), "shop $numbers[$_] has sold all the time") foreach 0 .. $#numbers;
	all_equal('both directions go on');
	is(comparisons(), $compared, 'from their positions');
	$hq->node('a')->start;
	all_follow($hq);
	all_equal('and the former leader catches up');
};

subtest 'A follower is repaired' => sub {
	my ($follower) = grep { $_ ne $leader } $hq->names;

	$hq->sync;
	damage($hq, $follower, 'sale', q{label = 'wrong' WHERE (shop_id, id) = (1, 1)});
	my $before = on_hq(q{SELECT max(started) FROM replp2p_feeds.tables});
	$hq->sql($follower, "SELECT replp2p.repair('sale', '$leader', dry_run => false)");
	ok($hq->eventually($leader, "SELECT max(started) > $before FROM replp2p_feeds.tables"), 'the leader learns of it, and compares');
	all_equal('the rows are right');
	all_current();
};

subtest 'An outage is longer than replp2p.keep_logs' => sub {
	my @nodes = ($hq->nodes, map { $_->nodes } values %shop);
	my sub logs_have { return scalar grep { (eval { slurp_file($_) } // '') =~ /while-away/ } map { glob $_->data_dir . '/replp2p/*/log/*/{,kept/}*' } @nodes }
	my sub keep_logs
	{
		foreach my $g ($hq, values %shop) { $g->set($_, 'replp2p.keep_logs', $_[0]) foreach $g->names }
	}
	my $compared = comparisons();

	logins('NOLOGIN', @numbers);
	on_hq(q{UPDATE price SET label = 'while-away' WHERE id < 5; DELETE FROM price WHERE id = 5; UPDATE price SET id = 21 WHERE id = 6});
	first_sql($shop{$_}, q{DELETE FROM sale WHERE id = 1}) foreach @numbers;
	sell($_, 'while-away') foreach @numbers;
	ok($hq->wait_until(\&logs_have), 'the logs have the changes');
	keep_logs(0);
	ok($hq->wait_until(sub { !logs_have() }), 'and keep nothing for a partner');
	keep_logs(undef);
	logins('LOGIN', @numbers);
	all_equal('the feeds go on by themselves');
	isnt(comparisons(), $compared, 'with comparisons');
	all_current();
};

# After confirm_node(), as after a snapshot of its disk, the shop uses the seqs of the lost transactions again.
foreach my $way (qw(restore_group confirm_node))
{
	subtest "A shop is restored from a backup, and calls $way()" => sub {
		my $shop = $shop{1};
		my $stopped = q{partner = 'shop1' AND direction = 'receive'};

		first_sql($shop, q{DELETE FROM sale WHERE label ~ 'backup'});
		sell(1, 'before the backup');
		back_up($shop, 's1');
		sell(1, "after the backup $_") foreach 1, 2;
		on_hq("UPDATE price SET label = '$way' WHERE id = 2");
		all_equal('headquarters has sales that the backup lacks');
		my $kept = on_hq(sum_query('sale WHERE shop_id = 1'));

		logins('NOLOGIN', 1);
		restore_files($shop, 's1');
		$shop->eventually('s1', q{SELECT bool_or(status = 'CRITICAL') FROM replp2p.health()}) or die;
		first_sql($shop, "SELECT replp2p.$way()");
		$shop->ready('s1');
		sell(1, 'new') foreach 1 .. 20;
		logins('LOGIN', 1);
		ok(feed_state($hq, $_, 'stopped', $stopped), "$_ shows that its feed has stopped") foreach $hq->names;
		ok(feed_state($shop, 's1', 'stopped', q{direction = 'send'}), 'and so does the shop');
		arrives($shop, '(SELECT label FROM price WHERE id = 2)', "($way)", 'it gets its prices again');
		sell(2, 'meanwhile');
		ok($hq->eventually($leader, sum_query('sale WHERE shop_id = 2'), first_sql($shop{2}, sum_query('sale'))), 'other shops go on');
		is(on_hq(sum_query('sale WHERE shop_id = 1')), $kept, 'headquarters keeps the rows');

		sell(1, 'after the backup 1');
		on_hq(q{SELECT replp2p.refresh_feed('shop1')});
		all_equal('refresh_feed() lets the feed continue');
		arrives($hq, sales_of(1), '("after the backup 1") ("before the backup")', 'with the sale that was copied back');
		all_current();
	};
}

# Pass bytes until one side closes, or $LINE_BYTES have passed.
sub relay
{
	my ($client, $server) = @_;
	my $select = IO::Select->new($client, $server);
	my $left = $LINE_BYTES;

	setsockopt($_, IPPROTO_TCP, TCP_NODELAY, 1) foreach $client, $server;
	while ($left > 0)
	{
		foreach my $from ($select->can_read)
		{
			$left -= sysread($from, my $bytes, 4096) || return;
			print { $from == $client ? $server : $client } $bytes or return;
		}
	}
	append_to_file("$dir/breaks", 'x');
}

my $proxy;
my $test = $$;
END { local $?; kill 'KILL', -$proxy if $proxy && $$ == $test }

# Start a proxy for a port, and return its own port.
sub proxy_start
{
	my ($to) = @_;
	my $listener = IO::Socket::INET->new(Listen => 20, LocalAddr => '127.0.0.1') or die "proxy: $@";

	return $listener->sockport if $proxy = fork() // die "fork: $!";
	setpgrp;
	# else the kept sessions of psql would never see the end of their input
	open(my $null, '<', '/dev/null') or POSIX::_exit(1);
	POSIX::dup2(fileno $null, $_) foreach grep { $_ > 2 && $_ != fileno $listener } map { m{(\d+)$} } glob('/proc/self/fd/*');
	$SIG{$_} = 'IGNORE' foreach qw(CHLD PIPE);
	while (my $client = $listener->accept)
	{
		close($client), next if fork();
		my $server = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $to);
		relay($client, $server) if $server;
		POSIX::_exit(0);
	}
	POSIX::_exit(0);
}

subtest 'No connection carries more than a tenth of a table' => sub {
	my $port = proxy_start($hq->node($leader)->port);

	first_sql($shop{1}, "SELECT replp2p.add_partner('hq', dsn => 'host=127.0.0.1 port=$port dbname=postgres user=shop1 sslmode=disable')");
	$shop{1}->restart('s1', 'fast');
	$shop{1}->up('s1');
	on_hq(q{INSERT INTO price SELECT 1, i, repeat(md5(i::text), 16) FROM generate_series(1001, 3000) i});
	first_sql($shop{1}, q{INSERT INTO sale SELECT i, repeat(md5(i::text), 16) FROM generate_series(1000001, 1002000) i});
	all_equal('the tables arrive in both directions');
	cmp_ok(-s "$dir/breaks", '>=', 18, 'although the line has kept breaking');
	cmp_ok(-s "$dir/breaks", '<', 200, 'and a break has lost only a piece');
	Replp2p::figure('breaks of the line: ' . -s "$dir/breaks");
};

$_->stop foreach values %shop, $hq;
done_testing();
