# Foreign keys hold on every node. A row whose parent is missing is displaced, and returns with its parent.
#
# Each check compares all nodes with the expected rows, and looks for orphans in their tables.
use strict;
use warnings;

use Replp2p;
use Replp2p::Backlog;
use Replp2p::Cases;
use Test::More;

my $SHOP = <<'SQL';
CREATE TABLE customers (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL REFERENCES customers ON DELETE CASCADE, note text);
CREATE INDEX ON orders (customer);
CREATE TABLE lines (id int PRIMARY KEY, ord bigint REFERENCES orders);
INSERT INTO customers VALUES (1, 'ann'), (2, 'bob');
SQL
my $TICKETS = <<'SQL';
CREATE TABLE users (id int PRIMARY KEY);
CREATE TABLE tickets (id int PRIMARY KEY, title text UNIQUE, n int NOT NULL DEFAULT 0,
	assignee int REFERENCES users ON DELETE SET NULL, reviewer int REFERENCES users ON DELETE SET NULL);
INSERT INTO users VALUES (1), (2);
SQL
my $STAFF = 'CREATE TABLE staff (id int PRIMARY KEY, name text UNIQUE, boss int REFERENCES staff);';

# Test that all nodes have these rows in some tables, such as { orders => '(1,7) (2,7)' }, and no orphan.
sub all_have
{
	my ($g, $tables, $what) = @_;
	my @names = sort keys %$tables;
	my $query = join(q{ || ' / ' || }, map { "(SELECT coalesce(string_agg(t::text, ' ' ORDER BY t), '') FROM $_ t)" } @names);

	$g->sync;
	is($g->sql($_, "SELECT $query, (SELECT count(*) FROM replp2p.fk_violations())"), join(' / ', @$tables{@names}) . '|0', "$what on $_")
	  foreach $g->names;
	return;
}

sub displaced
{
	my ($g, $name) = @_;
	return $g->sql($name,
		q{SELECT string_agg(concat_ws(' ', relation, key, foreign_key, displaced_by), '; ' ORDER BY relation::text, key) FROM replp2p.displaced});
}

cases(
	[qw(a b)],
	# first, because apply takes no shortcuts for a while after a conflict
	'Apply waits for a client that is deleting the parent, and looks up no other' => sub {
		my ($g) = @_;
		my $client = $g->node('b')->background_psql('postgres');

		$g->ddl($SHOP);
		$g->sql('a', 'INSERT INTO orders VALUES (1, 2)');
		$g->sync;
		$g->sql('a', 'INSERT INTO customers VALUES (3); INSERT INTO orders VALUES (2, 2)');
		$g->sync;
		$g->sql('a', 'INSERT INTO orders VALUES (3, 3)');
		$g->sync;
		is($g->sql('b', 'SELECT xmax FROM customers WHERE id = 3'), 0, 'the parent was not locked');
		$client->query_safe('BEGIN; DELETE FROM customers WHERE id = 1');
		$g->sql('a', 'INSERT INTO orders VALUES (4, 1)');
		ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.stat_lag WHERE state = 'blocked'}), 'apply waits');
		$client->query_safe('COMMIT');
		$client->quit;
		all_have($g, { orders => '(1,2,) (2,2,) (3,3,)' }, 'the order is displaced');
	},
	'An order of a deleted customer is displaced with its lines, and returns with him' => sub {
		my ($g) = @_;

		$g->ddl($SHOP);
		$g->write_at_once(a => 'DELETE FROM customers WHERE id = 1', b => 'INSERT INTO orders VALUES (1, 1), (2, 2); INSERT INTO lines VALUES (1, 1), (2, 2)');
		all_have($g, { lines => '(2,2)', orders => '(2,2,)' }, 'the missing parent wins');
		is(displaced($g, $_), 'lines {"id": 1} lines_ord_fkey {"id": 1}; orders {"id": 1} orders_customer_fkey {"id": 1}', "$_ says why")
		  foreach $g->names;
		$g->sql('b', q{SELECT replp2p.revert_conflict(id) FROM replp2p.conflicts WHERE conflict_type = 'parent_removed' AND relation = 'customers'::regclass});
		all_have($g, { customers => '(1,ann) (2,bob)', lines => '(1,1) (2,2)', orders => '(1,1,) (2,2,)' }, 'all rows are back');
		is(displaced($g, $_), '', "$_ has no displaced row") foreach $g->names;
	},
	'A void update does not supersede the displaced row that has beaten it' => sub {
		my ($g) = @_;

		$g->ddl($SHOP);
		$g->write_at_once(
			b => q{INSERT INTO customers VALUES (3, 'cat'); INSERT INTO orders VALUES (1, 2)},
			a => q{INSERT INTO customers VALUES (3, 'dan'); INSERT INTO orders VALUES (1, 1)},
			b => q{UPDATE customers SET name = 'eve' WHERE id = 3; UPDATE orders SET note = 'void'},
			b => q{INSERT INTO customers VALUES (4, 'dan'); UPDATE customers SET id = 5 WHERE id = 1});
		all_have($g, { customers => '(2,bob) (4,dan) (5,ann)', orders => '' }, 'both rows of a are displaced');
		$g->sql('a', 'DELETE FROM customers WHERE id = 4; INSERT INTO customers VALUES (1)');
		all_have($g, { customers => '(1,) (2,bob) (3,dan) (5,ann)', orders => '(1,1,)' }, 'they return');
	},
	'A changed key and a TRUNCATE count as deletes' => sub {
		my ($g) = @_;

		$g->ddl($SHOP);
		$g->write_at_once(b => 'INSERT INTO orders VALUES (1, 1)', a => 'UPDATE customers SET id = 3 WHERE id = 1');
		all_have($g, { orders => '' }, 'the order is displaced');
		$g->sql('b', 'UPDATE customers SET id = 1 WHERE id = 3');
		all_have($g, { orders => '(1,1,)' }, 'and back');
		$g->write_at_once(a => 'TRUNCATE customers CASCADE', b => 'INSERT INTO orders VALUES (2, 2)');
		all_have($g, { orders => '' }, 'a later order is displaced');
		$g->sql('a', 'INSERT INTO customers VALUES (1), (2); SELECT replp2p.acknowledge_conflicts()');
		all_have($g, { orders => '(2,2,)' }, 'only that returns');
	},
	'The child of a row that loses a unique value is an orphan, and cannot displace that of the winner' => sub {
		my ($g) = @_;

		$g->ddl("$SHOP ALTER TABLE orders ADD UNIQUE (note)");
		$g->write_at_once(
			a => q{INSERT INTO customers VALUES (3, 'cat')},
			b => q{INSERT INTO customers VALUES (4, 'cat'); INSERT INTO orders VALUES (4, 4, 'first')},
			a => q{INSERT INTO orders VALUES (3, 3, 'first')});
		all_have($g, { orders => '(4,4,first)' }, "the winner's order stays");
		$g->sql('a', q{UPDATE customers SET name = 'dan' WHERE id = 4});
		all_have($g, { orders => '(3,3,first)' }, 'with both customers, the later order wins');
	},
	'A value of a unique column leaves by an update, and the types of a key can differ' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE p (id int PRIMARY KEY, code varchar(9), n numeric, UNIQUE (n, code));
CREATE TABLE c (id int PRIMARY KEY, code text, n smallint, FOREIGN KEY (code, n) REFERENCES p (code, n));
CREATE INDEX ON c (code) WHERE code IS NOT NULL;
INSERT INTO p VALUES (1, 'x', 1.0), (2, 'x', 2);
SQL
		$g->write_at_once(a => q{UPDATE p SET code = 'y' WHERE id = 1}, b => q{INSERT INTO c VALUES (1, 'x', 1), (2, 'x', 2), (3, NULL, 1)});
		all_have($g, { c => '(2,x,2) (3,,1)' }, 'one row is an orphan');
		$g->sql('a', q{INSERT INTO p VALUES (3, 'x', 1.00)});
		all_have($g, { c => '(1,x,1) (2,x,2) (3,,1)' }, 'any row with the value is its parent');
	},
	'Both tables can be partitioned' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE p (id int, k text, PRIMARY KEY (id, k)) PARTITION BY RANGE (id);
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10) PARTITION BY LIST (k);
CREATE TABLE p1x PARTITION OF p1 FOR VALUES IN ('x'); CREATE TABLE p1d PARTITION OF p1 DEFAULT;
CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (10) TO (20) PARTITION BY HASH (k);
CREATE TABLE p20 PARTITION OF p2 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE p21 PARTITION OF p2 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE TABLE c (id int PRIMARY KEY, p int, k text, FOREIGN KEY (p, k) REFERENCES p) PARTITION BY HASH (id);
CREATE TABLE c0 (k text, p int, id int NOT NULL); ALTER TABLE c ATTACH PARTITION c0 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE c1 PARTITION OF c FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO p SELECT id, k FROM unnest('{1,2,11,12}'::int[]) id, unnest('{x,z}'::text[]) k;
SQL
		my $all = '(1,1,x) (2,1,z) (3,2,x) (4,2,z) (5,11,x) (6,11,z) (7,12,x) (8,12,z)';
		$g->write_at_once(a => 'DELETE FROM p WHERE id IN (1, 11)', b => 'INSERT INTO c SELECT row_number() OVER (ORDER BY id, k), * FROM p');
		all_have($g, { c => '(3,2,x) (4,2,z) (7,12,x) (8,12,z)' }, 'half of the rows are orphans');
		$g->sql('b', q{INSERT INTO p SELECT id, k FROM unnest('{1,11}'::int[]) id, unnest('{x,z}'::text[]) k});
		all_have($g, { c => $all }, 'they return');
	},
	'SET NULL leaves a stand-in until the parent returns, or the row is written' => sub {
		my ($g) = @_;

		$g->ddl($TICKETS);
		$g->write_at_once(a => 'DELETE FROM users', b => q{INSERT INTO tickets VALUES (1, 'x', 0, 1, 2), (2, 'y', 0, 1, NULL), (3, 'z', 0, 1, NULL)});
		all_have($g, { tickets => '(1,x,0,,) (2,y,0,,) (3,z,0,,)' }, 'the tickets have NULL');
		$g->sql('a', 'UPDATE tickets SET n = 1 WHERE id = 2; DELETE FROM tickets WHERE id = 3');
		$g->sql('b', 'INSERT INTO users VALUES (1)');
		all_have($g, { tickets => '(1,x,0,1,) (2,y,1,,)' }, 'one reference is back');
		$g->write_at_once(a => 'INSERT INTO users VALUES (2)', b => q{INSERT INTO tickets VALUES (4, 'w')});
		all_have($g, { tickets => '(1,x,0,1,2) (2,y,1,,) (4,w,0,,)' }, 'and the other');
		is(displaced($g, $_), '', "$_ has no displaced row") foreach $g->names;
	},
	'A stand-in is merged, and loses a unique value, as its original' => sub {
		my ($g) = @_;

		$g->ddl("$TICKETS INSERT INTO tickets VALUES (1, 'x')");
		$g->write_at_once(
			b => 'UPDATE tickets SET assignee = 1',
			a => 'DELETE FROM users WHERE id = 1',
			a => q{UPDATE tickets SET title = 'y'},
			b => 'UPDATE tickets SET n = 5');
		all_have($g, { tickets => '(1,y,5,,)' }, 'all updates count');
		$g->sql('a', 'INSERT INTO users VALUES (1)');
		all_have($g, { tickets => '(1,y,5,1,)' }, 'also that of the reference');
		$g->write_at_once(
			b => q{INSERT INTO tickets VALUES (2, 'z', 0, 2)},
			a => 'DELETE FROM users WHERE id = 2',
			a => q{INSERT INTO tickets VALUES (3, 'z')});
		$g->sync;
		$g->sql('b', 'DELETE FROM tickets WHERE id = 3');
		all_have($g, { tickets => '(1,y,5,1,) (2,z,0,,)' }, 'a row returns as a stand-in');
		$g->sql('a', 'INSERT INTO users VALUES (2)');
		all_have($g, { tickets => '(1,y,5,1,) (2,z,0,2,)' }, 'and then as itself');
	},
	'A stand-in has its counter once' => sub {
		my ($g) = @_;

		$g->ddl($TICKETS);
		$g->sql('a', q{SELECT replp2p.set_column_merge('tickets', 'n', 'counter')});
		$g->sync;
		$g->write_at_once(a => 'DELETE FROM users', b => q{INSERT INTO tickets VALUES (1, 'x', 5, 1)});
		$g->sync;
		$g->write_at_once(map { $_ => 'UPDATE tickets SET n = n + 1' } qw(a b));
		all_have($g, { tickets => '(1,x,7,,)' }, 'both increments count');
	},
	'No row stands in if NULL would have further effects' => sub {
		my ($g) = @_;
		my @effects = ('NOT NULL', 'CHECK (p > 0)', 'UNIQUE', ', g int GENERATED ALWAYS AS (p) STORED');

		$g->ddl('CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1);'
			  . join('', map { "CREATE TABLE c$_ (id int PRIMARY KEY, p int REFERENCES p ON DELETE SET NULL $effects[$_]);" } 0 .. $#effects));
		$g->write_at_once(a => 'DELETE FROM p', b => join('', map { "INSERT INTO c$_ VALUES (1, 1);" } 0 .. $#effects));
		all_have($g, { map { ("c$_" => '') } 0 .. $#effects }, 'the rows are displaced');
	},
	'In a cycle of tables, an orphan keeps its unique value' => sub {
		my ($g) = @_;

		$g->ddl("$STAFF INSERT INTO staff VALUES (1, 'ann'), (5, 'eve')");
		$g->write_at_once(a => q{UPDATE staff SET name = 'bob' WHERE id = 1}, b => q{INSERT INTO staff VALUES (2, 'bob', 1)});
		all_have($g, { staff => '(5,eve,)' }, 'both rows are displaced');
		$g->node('a')->restart;
		all_have($g, { staff => '(5,eve,)' }, 'also after a restart');
		$g->sql('b', q{INSERT INTO staff VALUES (2, 'cat')});
		all_have($g, { staff => '(1,bob,) (2,cat,) (5,eve,)' }, 'the boss returns when the name is free');
	},
	'Two rows displace the parents of each other' => sub {
		my ($g) = @_;

		$g->ddl("$STAFF INSERT INTO staff VALUES (1, 'ann'), (2, 'bob')");
		$g->write_at_once(
			a => q{UPDATE staff SET name = 'cat' WHERE id = 1; UPDATE staff SET name = 'dan' WHERE id = 2},
			b => q{INSERT INTO staff VALUES (3, 'dan', 1)},
			b => q{INSERT INTO staff VALUES (4, 'cat', 2)});
		all_have($g, { staff => '' }, 'each row has displaced the parent of the other');
	},
	'Rows that reference each other return together, each with its version' => sub {
		my ($g) = @_;

		$g->ddl(<<"SQL");
$SHOP CREATE TABLE teams (id int PRIMARY KEY, customer int REFERENCES customers, leader int, note text);
CREATE TABLE people (id int PRIMARY KEY, team int REFERENCES teams, me int REFERENCES people);
ALTER TABLE teams ADD FOREIGN KEY (leader) REFERENCES people;
SELECT replp2p.set_conflict_handler('teams', 'last_writer_wins');
SQL
		$g->write_at_once(
			a => 'DELETE FROM customers WHERE id = 1',
			b => 'INSERT INTO teams VALUES (1, 1)',
			b => 'INSERT INTO people VALUES (1, 1, 1), (2, 1, 1)',
			b => 'UPDATE teams SET leader = 1');
		all_have($g, { people => '', teams => '' }, 'all are displaced');
		$g->sql('a', 'INSERT INTO customers VALUES (1)');
		all_have($g, { people => '(1,1,1) (2,1,1)', teams => '(1,1,1,)' }, 'all are back');
		$g->write_at_once(b => q{UPDATE teams SET note = 'b'}, a => q{UPDATE teams SET note = 'a'});
		all_have($g, { teams => '(1,1,1,a)' }, 'the later update wins');
	},
	'Deferred keys, and a parent that is replaced, displace nothing' => sub {
		my ($g) = @_;

		$g->ddl("$SHOP ALTER TABLE lines ALTER CONSTRAINT lines_ord_fkey DEFERRABLE INITIALLY DEFERRED");
		$g->sql('a', 'BEGIN; INSERT INTO lines SELECT i, i FROM generate_series(1, 9000) i; ALTER TABLE customers ADD c int;'
			  . ' INSERT INTO orders SELECT i, 1 FROM generate_series(1, 9000) i; COMMIT');
		$g->sql('a', 'BEGIN; DELETE FROM orders; INSERT INTO orders SELECT i, 2 FROM generate_series(1, 9000) i; COMMIT');
		$g->sync;
		is($g->sql('b', q{SELECT count(*), (SELECT count(*) FROM replp2p.conflicts WHERE relation = 'lines'::regclass) FROM lines}), '9000|0', 'b has all lines');
	},
	'A parallel worker gives up at an orphan, and its parents bring rows back' => sub {
		my ($g) = @_;

		$g->ddl("$SHOP CREATE TABLE filler (n int)");
		$g->set('b', 'replp2p.eager_workers', 'on');
		pause($g, $_) foreach qw(a b);
		workers_start($g, 'b', 'a');
		$g->sql('b', 'DELETE FROM customers WHERE id = 1');
		$g->sql('a', "INSERT INTO orders VALUES ($_, 1 + ($_ > 20)::int)") foreach 1 .. 22;
		drain($g, 'b', 'a');
		resume($g, 'a');
		resume($g, 'b');
		all_have($g, { orders => '(21,2,) (22,2,)' }, 'most orders are displaced');
		pause($g, 'b');
		workers_start($g, 'b', 'a');
		$g->sql('a', 'INSERT INTO customers VALUES (1)');
		is(drain($g, 'b', 'a'), 1, 'a parallel worker inserts the customer');
		resume($g, 'b');
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM orders'), 22, 'the orders are back');
		$g->set('b', 'replp2p.eager_workers', 'off');
	},
	'A node that joins gets the orphans, and brings them back' => sub {
		my ($g) = @_;

		$g->ddl("$SHOP $TICKETS");
		$g->write_at_once(
			a => 'DELETE FROM customers WHERE id = 1; DELETE FROM users',
			b => q{INSERT INTO orders VALUES (1, 1); INSERT INTO tickets VALUES (1, 'x', 0, 1)});
		$g->sync;
		$g->add_cluster('c');
		$g->join('c', 'a');
		all_have($g, { orders => '', tickets => '(1,x,0,,)' }, 'the same rows');
		is($g->sql('c', 'SELECT count(*) FROM replp2p.verify()'), 0, 'verify() finds no difference');
		$g->sql('c', 'INSERT INTO customers VALUES (1); INSERT INTO users VALUES (1)');
		all_have($g, { orders => '(1,1,)', tickets => '(1,x,0,1,)' }, 'the rows are back');
	});

done_testing();
