# Bench::KeepUp: does a receiver apply as fast as clients write?
#
# Clients write while the receiver is held back, and then the receiver applies while no client
# writes. So each side has the whole machine, as it would on a server of its own.
#
# A load can have two writers. One writes the rows with even keys, and the other those with odd keys.
# If the system has a mesh, each writer applies the other's transactions while it writes. So the
# transactions of the two origins depend on each other in turn.
package Bench::KeepUp;

use strict;
use warnings;

use List::Util qw(max sum0);

use Bench::Load;
use Bench::Measures;
use Bench::Watch;

*now = \&Bench::Cluster::now;

our @NAMES = qw(slow_disk indexes catch_up wide slow_disk_two catch_up_two paced_two);

my @PGBENCH = map { "pgbench_$_" } qw(accounts tellers branches history);
my $LARGE = <<'SQL';
CREATE TABLE large (id int PRIMARY KEY, v int, pad text) WITH (fillfactor = 80);
INSERT INTO large SELECT g, 0, repeat('x', 300) FROM generate_series(1, 300000) g;
SQL

# Each load has a title, the tables that it writes, and its number of transactions. These come from
# a script of pgbench with so many clients, or from the function `write`. Without `create`, the
# tables are those of pgbench. Sizes are the same with --quick: a shorter backlog would measure how
# fast workers start.
#
# With two `writers`, the transactions and clients are those of both together. The script has the
# variable `side`, which is 0 or 1. `keys` names the column of each table that is even or odd.
#
# `around_apply` gets a function that lets the receiver catch up, and must call it.
our %LOAD = (
	slow_disk => {
		title => 'slow disk', tables => ['large'], transactions => 2400, clients => 16, slow => 1,
		create => $LARGE, script => <<'SCRIPT' },
\set a random(1, 300000)
\set b random(1, 300000)
\set c random(1, 300000)
\set d random(1, 300000)
UPDATE large SET v = v + 1 WHERE id IN (:a, :b, :c, :d);
SCRIPT
	slow_disk_two => {
		title => 'slow disk, two writers', tables => ['large'], transactions => 4800, clients => 16, slow => 1,
		writers => 2, keys => { large => 'id' }, create => $LARGE, script => <<'SCRIPT' },
\set a 2 * random(1, 150000) - :side
\set b 2 * random(1, 150000) - :side
\set c 2 * random(1, 150000) - :side
\set d 2 * random(1, 150000) - :side
UPDATE large SET v = v + 1 WHERE id IN (:a, :b, :c, :d);
SCRIPT
	indexes => {
		title => 'eight indexes', tables => ['indexed'], transactions => 1600, clients => 4,
		create => <<'SQL', script => <<'SCRIPT' },
CREATE TABLE indexed (id bigint PRIMARY KEY, code text UNIQUE, customer int, placed timestamptz,
	amount numeric, name text, tags int[], details jsonb);
CREATE INDEX ON indexed (customer);
CREATE INDEX ON indexed (placed);
CREATE INDEX ON indexed (amount);
CREATE INDEX ON indexed (name);
CREATE INDEX ON indexed USING gin (tags);
CREATE INDEX ON indexed USING gin (details);
SQL
INSERT INTO indexed
	SELECT n, reverse(n::text), n * 7919 % 100003, clock_timestamp(), n * 31 % 10000,
		(n * 104729 % 1000003)::text, ARRAY[n % 101, n % 1009, n % 10007],
		jsonb_build_object('kind', n % 17, 'shop', n % 5003)
	FROM (SELECT nextval('item_id') FROM generate_series(1, 100)) ids (n);
SCRIPT
	catch_up => {
		title => 'catch-up, TPC-B', tables => \@PGBENCH,
		transactions => 100_000, write => \&Bench::Load::backlog_tpcb },
	# These clients wait for their commits. A loop that does not wait would reach the other writer in
	# a few large steps, and few transactions would depend on recent ones of the other origin.
	catch_up_two => {
		title => 'catch-up, two writers', tables => \@PGBENCH, transactions => 40_000, clients => 8,
		writers => 2, keys => { pgbench_accounts => 'aid', pgbench_tellers => 'tid', pgbench_branches => 'bid',
			pgbench_history => 'aid' },
		script => <<'SCRIPT' =~ s/SCALE/$Bench::Load::SCALE/gr },
\set a 2 * random(1, 50000 * SCALE) - :side
\set t 2 * random(1, 5 * SCALE) - :side
\set b 2 * random(1, SCALE / 2) - :side
\set d random(-5000, 5000)
WITH account AS (UPDATE pgbench_accounts SET abalance = abalance + :d WHERE aid = :a),
	teller AS (UPDATE pgbench_tellers SET tbalance = tbalance + :d WHERE tid = :t),
	branch AS (UPDATE pgbench_branches SET bbalance = bbalance + :d WHERE bid = :b)
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:t, :b, :a, :d, clock_timestamp());
SCRIPT
	wide => {
		title => 'wide rows', tables => ['wide'], transactions => 6000, clients => 4,
		# The bodies are random, so that neither TOAST nor a wire gains much by compression.
		create => <<'SQL', script => <<'SCRIPT' });
CREATE TABLE wide (id bigint PRIMARY KEY, v int, body bytea);
INSERT INTO wide
	SELECT -g, 0, (SELECT string_agg(sha512(int4send(g * 256 + i)), '') FROM generate_series(1, 256) i)
	FROM generate_series(1, 2000) g;
SQL
\set a random(-1000, -1)
\set b random(-2000, -1001)
\set c random(-1000, -1)
BEGIN;
UPDATE wide SET v = v + 1 WHERE id = :a;
UPDATE wide SET body = substr(body, 2) || substr(body, 1, 1) WHERE id = :b;
INSERT INTO wide SELECT nextval('item_id'), 0, body FROM wide WHERE id = :c;
COMMIT;
SCRIPT

# A writer at full speed lags behind the other, so that dependencies are rare. At this rate for each
# writer, both keep up, and capture does not wait to fill its batches.
$LOAD{paced_two} = { %{ $LOAD{catch_up_two} }, title => 'catch-up, two paced writers', transactions => 16_000, rate => 450 };

# Take the measure of one load, in a group that has its tables. Returns the rate of apply.
sub measure
{
	my ($group, $found, $load) = @_;
	my ($receiver, @writers) = ($group->{receivers}[0], Bench::Load::writers($group));
	my ($title, $count) = @$load{qw(title transactions)};
	my $way = ($group->{system}->ways)[-1];
	my ($applied, $watch);

	my $first = max(map { Bench::Measures::hold({ %$group, origin => $_ }, $way) } @writers);
	disk_set($group, $load->{slow});
	my ($written, $client_us) = backlog_write($group, $load);
	my @last = Bench::Load::writers_settle($group);
	$way->[2]->($receiver, $_) foreach @writers;
	die "the receiver was not kept back\n" if $receiver->sql("SELECT count(*) FROM marker WHERE id >= $first");

	my $apply = sub { ($applied, $watch) = backlog_apply($group, $way, @last) };
	commits_count($group, $found, $title, sub { $load->{around_apply} ? $load->{around_apply}->($apply) : $apply->() });
	disk_set($group, 0);
	tables_compare($group, $load);

	$found->($title, 'written', 'tx/s', $count / $written) if $written;
	$found->($title, 'applied', 'tx/s', $count / $applied);
	$found->($title, 'busiest', 'tx/CPU second', $count / $watch->busiest_seconds($receiver->{name}));
	if ($load->{slow})
	{
		$found->($title, 'time', 'apply/write', $applied / $written);
	}
	elsif ($client_us)
	{
		$found->($title, 'keeps up', 'client cores', $client_us / 1e6 / $applied);
	}
	Bench::Measures::report_cpu($found, "$title, receiver cpu", 'us/tx', $watch->cpu($receiver->{name}), $count);
	return $count / $applied;
}

# Write the transactions. If clients do, return their seconds and their microseconds of CPU.
sub backlog_write
{
	my ($group, $load) = @_;
	my @writers = Bench::Load::writers($group);

	if ($load->{write})
	{
		$load->{write}->($group, $load->{transactions});
		return;
	}
	my $watch = Bench::Watch->new($group->{system}, @writers);
	my @options = ('-M', 'prepared', '--max-tries', 9, '-f', Bench::Load::script($group, $load->{script}),
		'-c', $load->{clients} / @writers, '-t', $load->{transactions} / $load->{clients},
		$load->{rate} ? ('-R', $load->{rate}) : ());
	my @running = map { Bench::Load::pgbench_start($group, $writers[$_], @options, '-D', "side=$_") } keys @writers;
	my @ended = map { [ Bench::Load::pgbench_end($_) ] } @running;
	my $count = sum0(map { $_->[0] } @ended);
	die "only $count transactions were written\n" if $count != $load->{transactions};
	Bench::Load::clients_gone($_) foreach @writers;
	$watch->end;
	return (max(map { $_->[0] / $_->[1] } @ended), sum0(map { $watch->clients($_->{name}) } @writers));
}

# Let the receiver apply until it has these markers. Return the seconds, and a watch of that time.
sub backlog_apply
{
	my ($group, $way, @markers) = @_;
	my $receiver = $group->{receivers}[0];
	my $watch = Bench::Watch->new($group->{system}, $receiver);
	my $begun = now();

	$way->[3]->($receiver, $_) foreach Bench::Load::writers($group);
	Bench::Load::arrived($_, undef, $receiver) foreach @markers;
	my $seconds = now() - $begun;
	$watch->end;
	return ($seconds, $watch);
}

# Run a function. Report how the receiver commits meanwhile, if the system counts that.
sub commits_count
{
	my ($group, $found, $title, $run) = @_;
	my ($system, $receiver) = ($group->{system}, $group->{receivers}[0]);

	return $run->() if !$system->can('commit_totals');
	my @before = $system->commit_totals($receiver);
	$run->();
	my ($transactions, $commits, $parallel) = map { $_ - shift @before } $system->commit_totals($receiver);
	$found->($title, 'shared', 'tx/commit', $transactions / $commits);
	$found->($title, 'parallel', '% of commits', 100 * $parallel / $commits);
}

# Turn the delay of slow_disk.c or slow_flush.c on or off. The servers look for the file in their data directory.
sub disk_set
{
	my ($group, $slow) = @_;
	$_->run($slow ? 'touch' : ('rm', '-f'), "$_->{data}/slow_disk") foreach @{ $group->{clusters} };
}

# Check that the receiver has the rows of each writer.
sub tables_compare
{
	my ($group, $load) = @_;
	my @writers = Bench::Load::writers($group);

	foreach my $table (@{ $load->{tables} })
	{
		my $key = $load->{keys}{$table};
		table_compare({ %$group, origin => $writers[$_] }, $table, $key && "$key % 2 = $_") foreach keys @writers;
	}
}

# Check that the receiver has the origin's rows of a table, or those that meet a condition.
sub table_compare
{
	my ($group, $table, $condition) = @_;
	my $query = "SELECT sum(hash_record(t)) FROM $table t WHERE " . ($condition // 'true');
	my ($here, $there) = map { $_->sql($query) } $group->{origin}, $group->{receivers}[0];
	die "table $table differs on the receiver\n" if $here ne $there;
}

1;
