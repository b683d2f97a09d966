# Bench::Bytes: what one transaction costs at an ordinary rate, at which each is a batch of its own.
package Bench::Bytes;

use strict;
use warnings;

use Bench::KeepUp;
use Bench::Load;
use Bench::Watch;

our @NAMES = qw(small_rows many_columns large_value huge_value led_value);

my $RATE = 100;    # transactions a second
my $TRANSACTIONS = 1000;
my @COLUMNS = map { "column_$_" } 1 .. 100;

# A counter beside a document of random texts.
sub document
{
	my ($title, $rows, $texts) = @_;

	return { title => $title, table => 'document', warm_up => 'UPDATE document SET views = 1',
		create => <<"SQL", script => "\\set id random(1, $rows)\nUPDATE document SET views = views + 1 WHERE id = :id;\n" };
CREATE TABLE document (id int PRIMARY KEY, views int, body jsonb);
INSERT INTO document SELECT g, 0, (SELECT jsonb_agg(md5(i::text)) FROM generate_series(1, $texts) i)
	FROM generate_series(1, $rows) g;
SQL
}

our %LOAD = (
	small_rows => {
		title => 'two small rows', table => 'purchase', create => <<'SQL', script => <<'SCRIPT' },
CREATE TABLE customer (id int PRIMARY KEY, name text, balance int, changed_at timestamptz);
CREATE TABLE purchase (id bigint PRIMARY KEY, customer int, amount int, note text, made_at timestamptz);
INSERT INTO customer SELECT g, 'customer ' || g, 0, now() FROM generate_series(1, 100) g;
SQL
\set id random(1, 100)
\set amount random(1, 10000)
BEGIN;
UPDATE customer SET balance = balance + :amount, changed_at = now() WHERE id = :id;
INSERT INTO purchase VALUES (nextval('item_id'), :id, :amount, md5(random()::text), now());
COMMIT;
SCRIPT
	many_columns => {
		title => '100 columns', table => 'broad', create => <<"SQL", script => <<'SCRIPT' },
CREATE TABLE broad (id int PRIMARY KEY, n int, @{[ join ', ', map { "$_ text" } @COLUMNS ]});
INSERT INTO broad SELECT g, 0, @{[ join ', ', map { 'left(md5(random()::text), 13)' } @COLUMNS ]} FROM generate_series(1, 100) g;
SQL
\set id random(1, 100)
UPDATE broad SET n = n + 1 WHERE id = :id;
SCRIPT
	large_value => document('beside 100 kB', 20, 2800),
	huge_value => document('beside 5 MB', 2, 140_000),
	led_value => { %{ document('beside 100 kB, leader', 2000, 2800) }, warm_up => undef, leads => 1 });

# Take the measure of one load, in a group that has its tables.
sub measure
{
	my ($group, $found, $load) = @_;
	my ($origin, $receiver) = @{ $group->{clusters} };
	my $title = $load->{title};

	$group->{system}->quorum_set(@{ $group->{clusters} })
		if $load->{leads} && $group->{system}->can('mesh') && $group->{system}->can('quorum_set');
	# The first update of a row, and the first change of a page after a checkpoint, cost more.
	$origin->sql($load->{warm_up}) if $load->{warm_up};
	updates_run($group, $load, $TRANSACTIONS / 4);
	my $watch = Bench::Watch->new($group->{system}, $origin, $receiver);
	my $count = updates_run($group, $load, $TRANSACTIONS, $watch);
	$watch->end;

	my $cpu = $watch->cpu($receiver->{name});
	my $apply_us = 0;
	$apply_us += $cpu->{$_} foreach grep { $group->{system}->applies($_) } keys %$cpu;
	$found->($title, 'wire', 'bytes/tx', $watch->wire / $count);
	$found->($title, 'WAL, origin', 'bytes/tx', $watch->wal($origin->{name}) / $count);
	$found->($title, 'WAL, receiver', 'bytes/tx', $watch->wal($receiver->{name}) / $count);
	$found->($title, 'apply cpu', 'us/tx', $apply_us / $count);
	Bench::KeepUp::table_compare($group, $load->{table});
}

sub updates_run
{
	my ($group, $load, $transactions, $watch) = @_;
	my ($count) = Bench::Load::pgbench_end(Bench::Load::pgbench_start($group, $group->{origin},
		'-f', Bench::Load::script($group, $load->{script}), '-R', $RATE, '-t', $transactions), $watch);

	Bench::Load::caught_up($group);
	return $count;
}

1;
