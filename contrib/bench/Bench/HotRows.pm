# Bench::HotRows: can apply use several processes if many transactions change the same few rows?
#
# Both loads are backlogs for Bench::KeepUp. The figure of interest is `busiest`, the rate that the
# busiest process allows. It depends less on the number of cores than the elapsed time does.
package Bench::HotRows;

use strict;
use warnings;

use Bench::Load;

my @SYSBENCH_TABLES = map { "sbtest$_" } 1 .. 4;
my $SYSBENCH_ROWS = 100_000;

# Four warehouses with ten districts each, as in TPC-C, but with fewer customers, items and columns.
# Districts are numbered through all warehouses. Each begins with 100 orders that await delivery.
our $TPCC = <<'SQL';
CREATE TABLE warehouse (w int PRIMARY KEY, ytd numeric, address text);
CREATE TABLE district (d int PRIMARY KEY, ytd numeric, next_o int, address text);
CREATE TABLE customer (d int, c int, balance numeric, payments int, deliveries int, data text, PRIMARY KEY (d, c));
CREATE TABLE stock (w int, i int, quantity int, orders int, data text, PRIMARY KEY (w, i));
CREATE TABLE history (id bigint PRIMARY KEY, d int, c int, amount numeric, paid timestamptz);
CREATE TABLE orders (d int, o int, c int, entered timestamptz, carrier int, PRIMARY KEY (d, o));
CREATE INDEX ON orders (d, c, o);
CREATE TABLE new_order (d int, o int, PRIMARY KEY (d, o));
CREATE TABLE order_line (d int, o int, n int, i int, amount numeric, delivered timestamptz, PRIMARY KEY (d, o, n));

INSERT INTO warehouse SELECT w, 0, repeat('x', 70) FROM generate_series(0, 3) w;
INSERT INTO district SELECT d, 0, 101, repeat('x', 70) FROM generate_series(0, 39) d;
INSERT INTO customer SELECT d, c, 0, 0, 0, repeat('x', 500) FROM district, generate_series(0, 999) c;
INSERT INTO stock SELECT w, i, 50, 0, repeat('x', 280) FROM warehouse, generate_series(0, 19999) i;
INSERT INTO orders SELECT d, o, o, now() FROM district, generate_series(1, 100) o;
INSERT INTO new_order SELECT d, o FROM orders;
INSERT INTO order_line SELECT d, o, n, n, 10 FROM orders, generate_series(1, 10) n;

-- NURand of TPC-C: a number below n, of which some are much more frequent than others
CREATE FUNCTION skewed(mask int, n int) RETURNS int LANGUAGE sql
	RETURN (floor(random() * (mask + 1))::int | floor(random() * n)::int) % n;

CREATE PROCEDURE new_order(the_d int) LANGUAGE plpgsql AS $$
DECLARE
	the_o int;
	the_i int;
BEGIN
	UPDATE district SET next_o = next_o + 1 WHERE d = the_d RETURNING next_o - 1 INTO the_o;
	INSERT INTO orders VALUES (the_d, the_o, skewed(255, 1000), now());
	INSERT INTO new_order VALUES (the_d, the_o);
	FOR line IN 1 .. 5 + floor(random() * 11) LOOP
		the_i := skewed(2047, 20000);
		UPDATE stock SET quantity = 10 + (quantity + 76) % 91, orders = orders + 1 WHERE w = the_d / 10 AND i = the_i;
		INSERT INTO order_line VALUES (the_d, the_o, line, the_i, 10);
	END LOOP;
END $$;

CREATE PROCEDURE payment(the_d int) LANGUAGE plpgsql AS $$
DECLARE
	the_c int := skewed(255, 1000);
BEGIN
	UPDATE warehouse SET ytd = ytd + 10 WHERE w = the_d / 10;
	UPDATE district SET ytd = ytd + 10 WHERE d = the_d;
	UPDATE customer SET balance = balance - 10, payments = payments + 1 WHERE d = the_d AND c = the_c;
	INSERT INTO history VALUES (nextval('item_id'), the_d, the_c, 10, now());
END $$;

CREATE PROCEDURE delivery(the_w int) LANGUAGE plpgsql AS $$
DECLARE
	the_o int;
	the_c int;
BEGIN
	FOR the_d IN 10 * the_w .. 10 * the_w + 9 LOOP
		SELECT min(o) INTO the_o FROM new_order WHERE d = the_d;
		DELETE FROM new_order WHERE d = the_d AND o = the_o;
		UPDATE orders SET carrier = 1 WHERE d = the_d AND o = the_o RETURNING c INTO the_c;
		UPDATE order_line SET delivered = now() WHERE d = the_d AND o = the_o;
		UPDATE customer SET balance = balance + 100, deliveries = deliveries + 1 WHERE d = the_d AND c = the_c;
	END LOOP;
END $$;
SQL

# The three transactions of TPC-C that write, in its proportion of 45 to 43 to 4.
our $TPCC_MIX = <<'SQL';
kind := floor(random() * 92);
d := floor(random() * 40);
IF kind < 45 THEN
	CALL new_order(d);
ELSIF kind < 88 THEN
	CALL payment(d);
ELSE
	CALL delivery(d / 10);
END IF;
SQL

our @LOADS = (
	{ title => 'hot rows, sysbench', tables => \@SYSBENCH_TABLES, transactions => 30_000,
		create => sub { sysbench($_[0], 'prepare') },
		write => sub { sysbench($_[0], '--threads=4', '--time=0', "--events=$_[1]", 'run') } },
	{ title => 'hot rows, TPC-C', transactions => 12_000, create => $TPCC,
		tables => [qw(warehouse district customer stock history orders new_order order_line)],
		write => sub { Bench::Load::backlog(@_, $TPCC_MIX, 'kind int; d int;') } });

# Run a command of sysbench's oltp_write_only on the origin.
sub sysbench
{
	my ($group, @command) = @_;
	my $origin = $group->{origin};
	my (undef, $host, undef, $port, undef, $user, $database) = $origin->target;

	# Only the backlog matters, so clients do not wait for the disk, nor for long in a deadlock.
	local $ENV{PGOPTIONS} = '-c synchronous_commit=off -c deadlock_timeout=20ms';
	$origin->run('sysbench', 'oltp_write_only', '--db-driver=pgsql', "--pgsql-host=$host", "--pgsql-port=$port",
		"--pgsql-user=$user", "--pgsql-db=$database", '--tables=' . @SYSBENCH_TABLES,
		"--table-size=$SYSBENCH_ROWS", @command);
}

1;
