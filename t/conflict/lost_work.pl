# Displaced rows that are lost work: health() and the view lost_work name them, and one function restores, moves or
# discards them.
#
# The tests run the commands as the hints print them, and compare the tables of all nodes. The last cases need
# RP_ALL_CASES=1.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Program;
use Test::More;

my $SHOP = <<'SQL';
CREATE TABLE customers (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL REFERENCES customers, note text);
CREATE TABLE lines (id int PRIMARY KEY, ord bigint REFERENCES orders ON DELETE CASCADE);
INSERT INTO customers VALUES (1, 'ann'), (2, 'bob');
SQL

# Test that all nodes have these rows in some tables, and so many displaced rows.
sub all_have
{
	my ($g, $tables, $displaced, $what) = @_;
	my @names = sort keys %$tables;
	my $query = join(q{ || ' / ' || }, map { "(SELECT coalesce(string_agg(t::text, ' ' ORDER BY t::text), '') FROM $_ t)" } @names);

	$g->sync;
	is($g->sql($_, "SELECT $query, (SELECT count(*) FROM replp2p.displaced)"), join(' / ', @$tables{@names}) . "|$displaced", "$what on $_")
	  foreach $g->names;
	return;
}

# Return what a node has found itself, after all have applied everything.
sub found
{
	my ($g, $name, $column) = @_;

	$g->sync;
	return $g->sql($name, "SELECT concat_ws(' ', status, @{[ $column // 'detail' ]}) FROM replp2p.health()"
		  . q{ WHERE check_name = 'displaced_rows' AND status <> 'OK' AND heard IS NULL ORDER BY 1});
}

# Return the command of the hint in the view lost_work that calls a function.
sub way_out
{
	my ($g, $name, $function) = @_;

	$g->sync;
	return (grep { /$function/ } split /\n/, $g->sql($name, 'SELECT hint FROM replp2p.lost_work'))[0];
}

sub error_of
{
	my ($g, $name, $sql) = @_;
	return eval { $g->sql($name, $sql) } // $@;
}

my @cases = (
	'Orphans are listed by their cause, and their parent can be restored' => sub {
		my ($g) = @_;

		$g->ddl($SHOP);
		$g->write_at_once(
			b => 'INSERT INTO orders VALUES (1, 1); INSERT INTO lines VALUES (1, 1), (2, 1), (3, 1)',
			b => q{UPDATE orders SET note = 'paid'},
			a => 'DELETE FROM customers WHERE id = 1');
		like(found($g, $_), qr/^WARNING .* public.lines: 3\nWARNING .* public.orders: 1$/, "$_ warns of each table") foreach $g->names;
		is($g->sql('b', 'SELECT description, rows, older_rows, restore_on FROM replp2p.lost_work'),
			'public.customers {"id": 1} was deleted in a; 1 row of public.orders and 3 rows of public.lines from b are kept|4|0|b',
			'the view has one row');
		like(error_of($g, 'a', way_out($g, 'a', 'restore')), qr/history of this node lacks.*Node "b"/s, 'a names the node that has the parent');
		$g->sql('b', way_out($g, 'a', 'restore'));
		all_have($g, { customers => '(1,ann) (2,bob)', orders => '(1,1,paid)', lines => '(1,1) (2,1) (3,1)' }, 0, 'all rows are back');
		is(found($g, 'a'), '', 'the warning has ended');
	},
	'Hidden older rows are critical, and the command of the finding brings them back' => sub {
		my ($g) = @_;

		$g->ddl("$SHOP INSERT INTO orders VALUES (1, 1); INSERT INTO lines VALUES (1, 1)");
		$g->write_at_once(a => q{UPDATE customers SET name = 'cat' WHERE id = 1}, b => q{INSERT INTO customers VALUES (3, 'cat')});
		like(found($g, $_), qr/^CRITICAL older rows .* public.customers has lost a unique value: 2/, "a lost rename on $_") foreach $g->names;
		like(error_of($g, 'b', "SELECT replp2p.restore_lost_work(id, '$_->[0]') FROM replp2p.lost_work"), $_->[1], "the changes $_->[0] are refused")
		  foreach [ '{}', qr/duplicate key/ ], [ '{"id": 9}', qr/cannot change the key/ ], [ '{"nome": 1}', qr/no column "nome"/ ],
		  [ '[]', qr/JSON object/ ];
		$g->sql('b', found($g, 'a', 'hint') =~ /^CRITICAL .*(SELECT .*)/);
		all_have($g, { customers => '(1,"new value") (2,bob) (3,cat)', orders => '(1,1,)', lines => '(1,1)' }, 0, 'all rows are back');

		$g->write_at_once(a => 'DELETE FROM customers WHERE id = 2', b => 'UPDATE orders SET customer = 2');
		my ($node, $command) = found($g, 'a', 'hint') =~ /^CRITICAL .* on node "(\w)": (SELECT .*)/;
		$g->sql($node, $command);
		all_have($g, { orders => '(1,2,)', lines => '(1,1)' }, 0, 'so are the old lines of an order that has lost its new customer');
	},
	'A stand-in, what CASCADE would have deleted, and a table with a chosen handler are no lost work' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1);
CREATE TABLE nulled (id int PRIMARY KEY, p int REFERENCES p ON DELETE SET NULL);
CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE);
CREATE TABLE cc (id int PRIMARY KEY, c int REFERENCES c ON DELETE CASCADE);
CREATE TABLE kept (id int PRIMARY KEY, c int REFERENCES c);
CREATE TABLE chosen (id int PRIMARY KEY, v int UNIQUE);
SELECT replp2p.set_conflict_handler('chosen', 'last_writer_wins');
SQL
		$g->write_at_once(
			a => 'DELETE FROM p; INSERT INTO chosen VALUES (2, 1)',
			b => join('', map { "INSERT INTO $_ VALUES (1, 1);" } qw(nulled c cc kept chosen)));
		like(found($g, $_), qr/^WARNING [^\n]* public.kept: 1$/, "$_ names only the row without CASCADE") foreach $g->names;
		is($g->sql('a', q{SELECT replp2p.discard_displaced('nulled'), replp2p.discard_displaced('chosen', '{"id": 2}')}), '0|1',
			'a stand-in is not discarded');
		is($g->sql('a', way_out($g, 'a', 'discard')), 3, 'all rows of a cause are');
		$g->sql('b', 'INSERT INTO p VALUES (1); DELETE FROM chosen WHERE id = 1');
		all_have($g, { nulled => '(1,1)', map { $_ => '' } qw(c cc kept chosen) }, 0, 'they do not return');
	},
	'Children move to another parent, with their keys, partitions and counters' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE users (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE posts (author int REFERENCES users, n int GENERATED ALWAYS AS IDENTITY (MAXVALUE 2000000000), body json,
	twice int GENERATED ALWAYS AS (author * 2) STORED, PRIMARY KEY (author, n)) PARTITION BY LIST (author);
CREATE TABLE posts1 PARTITION OF posts FOR VALUES IN (1); CREATE TABLE posts2 PARTITION OF posts DEFAULT;
CREATE TABLE tags (id int PRIMARY KEY, who int, n int, hits int NOT NULL, FOREIGN KEY (who, n) REFERENCES posts);
CREATE TABLE notes (id int PRIMARY KEY, tag int REFERENCES tags);
SELECT replp2p.set_column_merge('tags', 'hits', 'counter');
SQL
		$g->write_at_once(
			a => q{INSERT INTO users VALUES (1, 'ann'); INSERT INTO posts OVERRIDING SYSTEM VALUE VALUES (1, 7, '[1,  2]');
				INSERT INTO tags VALUES (1, 1, 7, 5); INSERT INTO notes VALUES (1, 1)},
			b => q{INSERT INTO users VALUES (2, 'ann')});
		like(error_of($g, 'b', way_out($g, 'b', 'move') =~ s/"id"/"name"/r), qr/no column that table "posts1" references/, 'a wrong column');
		is($g->sql('b', way_out($g, 'b', 'move')), 2, 'two rows have the reference');
		all_have($g, { posts => '(2,7,"[1,  2]",4)', tags => '(1,2,7,5)', notes => '(1,1)' }, 1, 'the winner has the rows');
		$g->sql('a', way_out($g, 'a', 'discard'));
		all_have($g, { users => '(2,ann)' }, 0, 'the loser is discarded');
	},
	'A DELETE without a condition discards the displaced rows, so that a restore works' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE, note text NOT NULL); ALTER TABLE t REPLICA IDENTITY FULL');
		$g->write_at_once(a => q{INSERT INTO t SELECT 1, 1, string_agg(md5(i::text), '') FROM generate_series(1, 500) i},
			b => q{INSERT INTO t VALUES (2, 1, 'x')});
		$g->sync;
		$g->sql('b', q{BEGIN; DELETE FROM t; ROLLBACK; DELETE FROM t WHERE id > 2;
			BEGIN; DELETE FROM t RETURNING id; INSERT INTO t VALUES (2, 1, 'x'); COMMIT});
		all_have($g, { t => '(2,1,x)' }, 1, 'a rollback, a condition and RETURNING keep them');
		$g->sql('b', 'DELETE FROM t');
		all_have($g, { t => '' }, 0, 'no row returns');
	},
	'A row that has a row with its key by now is not discarded' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE)');
		$g->write_at_once(a => 'INSERT INTO t VALUES (1, 1)', b => 'INSERT INTO t VALUES (2, 1)');
		$g->sync;
		is($g->sql('a', q{INSERT INTO t VALUES (1, 2); SELECT replp2p.discard_displaced('t')}), 0, 'nothing is sent');
		all_have($g, { t => '(1,2) (2,1)' }, 0, 'the row stays');
	},
	'A new constraint is checked for displaced rows, and those that violate it move to the history' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int, twice int GENERATED ALWAYS AS (2 * n) STORED)');
		$g->write_at_once(a => 'INSERT INTO t VALUES (1, 1, 1), (2, 2, -1), (3, 3, NULL)', b => 'INSERT INTO t SELECT 10 + i, i, 5 FROM generate_series(1, 3) i');
		$g->sync;
		$g->ddl('ALTER TABLE t ADD CHECK (n < 9), ALTER u SET NOT NULL, ADD z int DEFAULT 1 CHECK (z > 0)');
		like(error_of($g, 'a', 'ALTER TABLE t ADD y int, ADD CHECK (n > 0)'), qr/has displaced rows/, 'not together with a new column');
		$g->ddl('BEGIN; ALTER TABLE t ADD CHECK (twice > 0); ALTER TABLE t ALTER n SET NOT NULL; COMMIT');
		is($g->sql($_, q{SELECT count(*) FROM pg_constraint WHERE conrelid = 't'::regclass AND contype = 'c' AND convalidated}), 3, "all are valid on $_")
		  foreach $g->names;
		is($g->sql('a', q{SELECT lost_row -> 'id' FROM replp2p.conflicts WHERE conflict_type = 'constraint_added' ORDER BY 1}), "2\n3", 'a keeps two rows');
		like($g->findings('a', 'conflicts'), qr/public.t .*new constraint: 2/, 'and warns');
		$g->sql('a', 'DELETE FROM t WHERE id > 10; SELECT replp2p.acknowledge_conflicts()');
		all_have($g, { t => '(1,1,1,2,1)' }, 0, 'only the third one returns');
	});

my @further = (
	'The functions need the rights on the table, and a node that accepts writes' => sub {
		my ($g) = @_;
		my $discard = 'SELECT replp2p.discard_lost_work(id) FROM replp2p.lost_work';

		$g->ddl("$SHOP CREATE ROLE clerk LOGIN; GRANT SELECT ON customers, orders, lines TO clerk");
		$g->write_at_once(a => 'DELETE FROM customers WHERE id = 1', b => 'INSERT INTO orders VALUES (1, 1)');
		like($g->sql_as('clerk', 'b', way_out($g, 'b', 'discard')), qr/no such rows that you can see/, 'a reader sees nothing');
		$g->sql('b', 'GRANT SELECT ON replp2p.conflicts TO clerk');
		like($g->sql_as('clerk', 'b', $discard), qr/permission denied for table orders/, 'to see a row is not enough');
		$g->ddl('GRANT DELETE ON orders TO clerk');
		like($g->sql_as('clerk', 'b', q{SELECT replp2p.move_lost_work(id, '{"id": 2}') FROM replp2p.lost_work}),
			qr/permission denied for table orders/, 'a move needs INSERT');
		$g->sql('a', q{SELECT replp2p.set_node_role('a', 'read_only')});
		$g->eventually('a', 'SELECT NOT replp2p.is_ready(true)');
		like(error_of($g, 'a', $discard), qr/read.only/, 'a read-only node refuses');
		$g->sql('b', q{SELECT replp2p.set_node_role('a', 'peer')});
		$g->sql_as('clerk', 'b', $discard);
		all_have($g, { orders => '' }, 0, 'DELETE is enough to discard');
		$g->sql('b', 'REVOKE ALL ON replp2p.conflicts FROM clerk');
	},
	'A long chain has one cause, and health() only counts very many rows' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, prev int REFERENCES t); CREATE INDEX ON t (prev); INSERT INTO t VALUES (0)');
		$g->write_at_once(a => 'DELETE FROM t', b => 'INSERT INTO t SELECT i, i - 1 FROM generate_series(1, 5000) i');
		like(found($g, 'a'), qr/^WARNING .*: 5000 or more \(public.t\)$/, 'the finding');
		is($g->sql('a', q{SET statement_timeout = '10s'; SELECT rows FROM replp2p.lost_work}), 5000, 'the view needs no quadratic time');
		$g->sql('a', way_out($g, 'a', 'discard'));
		all_have($g, { t => '' }, 0, 'all are discarded');
	},
	'A DELETE without a condition needs no privilege on a partition, and discards nothing if a trigger keeps rows' => sub {
		my ($g) = @_;

		$g->ddl(<<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY LIST (id);
CREATE TABLE t1 PARTITION OF t (UNIQUE (v)) FOR VALUES IN (1, 2); CREATE TABLE t2 PARTITION OF t (UNIQUE (v)) DEFAULT;
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER keep BEFORE DELETE ON t2 FOR EACH ROW EXECUTE FUNCTION keep();
CREATE ROLE cleaner LOGIN; GRANT DELETE ON t TO cleaner;
SQL
		$g->write_at_once(a => 'INSERT INTO t VALUES (1, 0), (3, 0)', b => 'INSERT INTO t VALUES (2, 0), (4, 0)');
		$g->sync;
		like($g->sql_as('cleaner', 'a', 'SET client_min_messages = notice; DELETE FROM t'), qr/discarding displaced rows of table "t1": 1\s*\z/, 'a notice');
		all_have($g, { t => '(4,0)' }, 1, 'one partition keeps its displaced row');
	},
	'The history keeps a deleted parent for its orphans, up to a limit' => sub {
		my ($g) = @_;
		my $parents = q{SELECT count(*) FROM replp2p.conflicts WHERE conflict_type = 'parent_removed' AND relation = 'customers'::regclass};

		$g->ddl("$SHOP INSERT INTO customers SELECT generate_series(3, 400)");
		$g->set('b', 'replp2p.conflict_history_rows', 0);
		$g->write_at_once(a => 'DELETE FROM customers WHERE id = 1', b => 'INSERT INTO orders VALUES (1, 1)');
		$g->sync;
		is($g->sql('b', $parents), 1, 'even if it is switched off');
		$g->set('b', 'replp2p.conflict_history_rows', 1);
		$g->write_at_once(a => 'DELETE FROM customers WHERE id > 2', b => 'INSERT INTO orders SELECT i, i FROM generate_series(3, 400) i');
		like(found($g, 'b'), qr/keeps only the latest 100 of the deleted parents/, 'health() says when some are pruned');
		cmp_ok($g->sql('b', $parents), '<', 399, 'which they are');
		$g->sql('a', q{SELECT replp2p.restore_lost_work(id, '{"name": "eve"}') FROM replp2p.lost_work WHERE key = '{"id": 1}'});
		is($g->sql('a', q{SELECT replp2p.discard_displaced('orders', key) FROM replp2p.displaced WHERE key <> '{"id": 1}'}) =~ tr/1//, 398, 'the others');
		all_have($g, { customers => '(1,eve) (2,bob)', orders => '(1,1,)' }, 0, 'a parent can be restored from given values');
	},
	'The program lists lost work first, and saves displaced rows before a node leaves' => sub {
		my ($g) = @_;
		my @b = ('-d', $g->node('b')->connstr('postgres'));
		my $file = PostgreSQL::Test::Utils::tempdir() . '/displaced';

		$g->ddl($SHOP);
		$g->write_at_once(a => 'DELETE FROM customers WHERE id = 1', b => 'INSERT INTO orders VALUES (1, 1)');
		$g->sync;
		program_like([ 'conflicts', @b, '-t', 'orders' ], 0, qr/\ALost work.*was deleted in a.*^SELECT replp2p.move_lost_work.*parent_missing/ms, 'conflicts');
		unlike(program('conflicts', @b, '-t', 'lines')->{out}, qr/Lost work/, 'but not of another table');
		program_like([ 'uninstall', @b ], 2, qr/has displaced rows.*: 1 of public.orders.*--save-displaced/s, 'uninstall counts them before it asks');
		program_like([ 'remove', @b, '--save-displaced', "$file/none" ], 1, qr/could not create file/, 'a node stays if they cannot be saved');
		program_like([ 'remove', @b, '--save-displaced', $file ], 0, qr/1 of public.orders.*is removed/s, 'remove');
		is(slurp_file($file), qq/{"key": {"id": 1}, "row": {"id": 1, "note": null, "customer": 1}, "relation": "public.orders"}\n/, 'has saved them');
	});

cases([qw(a b)], @cases, $ENV{RP_ALL_CASES} ? @further : ());
done_testing();
