# Bench::RealSchema: does a receiver catch up as fast if some tables are not simple?
#
# Two schemas have the same tables, and get the same transactions. In the schema "mixed", a tenth of
# them update a counter, a tenth write a table with a displaced row, and a tenth have a foreign key.
# That schema gets these properties only after the schema "simple" was measured.
package Bench::RealSchema;

use strict;
use warnings;

use Time::HiRes qw(sleep);

use Bench::KeepUp;
use Bench::Load;

my $TRANSACTIONS = 100_000;
my ($LIVE_RATE, $PAUSES) = (2000, 8);    # each pause, and the time after it, takes half a second
my @TABLES = qw(accounts events counters users orders lines);

our $CREATE = join '', map { <<'SQL' =~ s/\bS\b/$_/gr } 'simple', 'mixed';
CREATE SCHEMA S;
CREATE TABLE S.accounts (id int PRIMARY KEY, balance int, pad text);
INSERT INTO S.accounts SELECT g, 0, repeat('x', 80) FROM generate_series(1, 100000) g;
CREATE TABLE S.events (id bigint PRIMARY KEY, account int, what text);
CREATE INDEX ON S.events (account);
CREATE TABLE S.counters (id int PRIMARY KEY, hits bigint NOT NULL);
INSERT INTO S.counters SELECT g, 0 FROM generate_series(1, 100) g;
CREATE TABLE S.users (id bigint PRIMARY KEY, email text UNIQUE, logins int);
INSERT INTO S.users SELECT g, g || '@example.org', 0 FROM generate_series(1, 100000) g;
CREATE TABLE S.orders (id bigint PRIMARY KEY, account int);
CREATE TABLE S.lines (id bigint PRIMARY KEY, order_id bigint, amount int);
CREATE FUNCTION S.work() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	kind int := floor(random() * 10);
	a int := 1 + floor(random() * 100000);
	n bigint := nextval('item_id');
BEGIN
	IF kind = 0 THEN
		UPDATE S.counters SET hits = hits + 1 WHERE id = 1 + a % 100;
	ELSIF kind = 1 THEN
		UPDATE S.users SET logins = logins + 1 WHERE id = a;
	ELSIF kind = 2 THEN
		INSERT INTO S.orders VALUES (n, a);
		INSERT INTO S.lines VALUES (n, n, 1);
	ELSE
		UPDATE S.accounts SET balance = balance + 1 WHERE id = a;
	END IF;
	INSERT INTO S.events VALUES (n, a, repeat('x', 60));
END $$;
SQL

sub measure
{
	my ($group, undef, $found) = @_;

	my $simple = schema_measure($group, $found, 'simple');
	mixed_prepare($group);
	my $mixed = schema_measure($group, $found, 'mixed');
	$found->('mixed tables, by simple ones', 'applied', 'ratio', $mixed / $simple);
}

# Return the rate at which the backlog was applied.
sub schema_measure
{
	my ($group, $found, $schema) = @_;
	my $title = "$schema tables";
	my %load = (title => $title, tables => [ map { "$schema.$_" } @TABLES ], transactions => $TRANSACTIONS,
		write => sub { Bench::Load::backlog(@_, "PERFORM $schema.work();", '') });

	$_->sql('CHECKPOINT') foreach @{ $group->{clusters} };
	my $rate = Bench::KeepUp::measure($group, $found, \%load);
	Bench::KeepUp::commits_count($group, $found, "$title, live with pauses", sub { live_run($group, $schema) });
	return $rate;
}

sub mixed_prepare
{
	my ($group) = @_;
	my ($origin, $receiver) = @{ $group->{clusters} };

	$origin->sql('ALTER TABLE mixed.lines ADD FOREIGN KEY (order_id) REFERENCES mixed.orders');
	$origin->sql("SELECT replp2p.set_column_merge('mixed.counters', 'hits', 'counter')");
	Bench::Load::caught_up($group);
	$receiver->sql('SELECT replp2p.pause_apply()');
	$origin->sql("INSERT INTO mixed.users VALUES (-1, 'twice', 0)");
	$receiver->sql("INSERT INTO mixed.users VALUES (-2, 'twice', 0)");
	$receiver->sql('SELECT replp2p.resume_apply()');
	$_->poll('SELECT count(*) = 1 FROM replp2p.displaced', 'no row is displaced') foreach $origin, $receiver;
}

# Let clients write at a steady rate, while the receiver applies for half of the time.
sub live_run
{
	my ($group, $schema) = @_;
	my ($origin, $receiver) = @{ $group->{clusters} };
	my $script = Bench::Load::script($group, "SELECT $schema.work();\n");
	my $clients = Bench::Load::pgbench_start($group, $origin, '-M', 'prepared', '-f', $script,
		'-c', $Bench::Load::CLIENTS, '-R', $LIVE_RATE, '-T', $PAUSES);

	foreach my $call (('pause_apply', 'resume_apply') x $PAUSES)
	{
		$receiver->sql("SELECT replp2p.$call()");
		sleep 0.5;
	}
	Bench::Load::pgbench_end($clients);
	Bench::Load::caught_up($group);
	Bench::KeepUp::table_compare($group, "$schema.$_") foreach @TABLES;
}

1;
