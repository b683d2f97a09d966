# LOCK TABLE and TRUNCATE keep out the writers and the locks of all nodes, as on one server. They lose no row.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure;
use Replp2p::TableLocks;
use Test::More;

my $schema = q{CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO t VALUES (0, 0)};

cases([qw(a b)], { schema => $schema, conf => 'max_prepared_transactions = 2' },
	'A statement closes the tables from which it keeps writers out' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE tree (id int) PARTITION BY LIST (id); CREATE TABLE leaf PARTITION OF tree FOR VALUES IN (0);
			CREATE TABLE child (id int REFERENCES t); CREATE UNLOGGED TABLE scratch (); CREATE TABLE own (); CREATE ROLE eve;
			CREATE VIEW inner_view AS TABLE u; CREATE VIEW outer_view AS SELECT FROM inner_view WHERE id IN (TABLE tree);
			CREATE VIEW invoked WITH (security_invoker) AS TABLE t; GRANT UPDATE ON inner_view, invoked TO eve});
		$g->sql_all(q{SELECT replp2p.exclude_table('own')});
		my $session = session($g, 'a');
		foreach my $case (
			[ 'LOCK t, u', 't u' ],
			[ 'LOCK t IN SHARE MODE; LOCK u IN SHARE UPDATE EXCLUSIVE MODE', 't' ],
			[ 'SET TRANSACTION READ ONLY; LOCK t NOWAIT', 't' ],
			[ 'DO $$BEGIN LOCK t; END$$', 't' ],
			[ 'LOCK tree', 'leaf tree' ],
			[ 'LOCK ONLY tree', 'tree' ],
			[ 'LOCK outer_view', 'leaf tree u' ],
			[ 'TRUNCATE u, leaf', 'leaf u' ],
			[ 'TRUNCATE t CASCADE', 'child t' ],
			[ 'LOCK t; SAVEPOINT s; LOCK t, u; ROLLBACK TO s', 't' ],
			[ 'SAVEPOINT s; LOCK u; RELEASE s', 'u' ],
			[ 'SET LOCAL ROLE eve; LOCK inner_view', 'u' ])
		{
			is(said($session, "BEGIN; $case->[0]"), '', $case->[0]);
			ok($g->eventually('b', $CLOSED, $case->[1]), "closes $case->[1]");
			said($session, 'ROLLBACK');
			$g->eventually($_, $CLOSED, '') foreach $g->names;
		}

		$g->turn_is_free('a');
		my $seq = $g->seq('a');
		is(said($session, "BEGIN; $_; ROLLBACK"), '', $_)
		  foreach 'LOCK t IN ACCESS SHARE MODE', 'LOCK scratch, own; TRUNCATE scratch, own', 'CREATE TEMP TABLE m (); TRUNCATE m',
		  'SET LOCAL replp2p.ddl_lock = force; LOCK t';
		like(said($session, "BEGIN; SET LOCAL ROLE eve; $_; ROLLBACK"), qr/42501/, "without the rights: $_")
		  foreach 'LOCK t', 'TRUNCATE u', 'LOCK invoked';
		is($g->seq('a'), $seq, 'these close nothing');
	},

	'One message closes a hundred tables' => sub {
		my ($g) = @_;

		$g->ddl(join ';', map { "CREATE TABLE t$_ ()" } 1 .. 100);
		my $session = session($g, 'a');
		said($session, 'BEGIN; TRUNCATE ' . join(', ', map { "t$_" } 1 .. 100));
		is($g->sql('b', 'SELECT count(DISTINCT holder), count(*) FROM replp2p.closed_tables WHERE is_enforced'), '1|100', 'which b has confirmed');
		said($session, 'COMMIT');
		ends_well($g);
	},

	'A lock waits for a writer of another node, sees its row, and lets later writers wait' => sub {
		my ($g) = @_;
		my ($locker, $writer) = map { session($g, $_) } qw(a b);

		said($writer, 'BEGIN; INSERT INTO t VALUES (1)');
		$locker->start('BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK t IN SHARE MODE; SELECT count(*) FROM t');
		queued($g, 'b', 1);
		is($g->sql_as('postgres', 'a', 'BEGIN; LOCK u; COMMIT'), "\n", 'another table can be locked meanwhile');
		said($writer, 'COMMIT');
		is($locker->finish, 2, 'the snapshot is taken after the wait');
		my $later = waiting($g, 'b', 'INSERT INTO t VALUES (2)');
		is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'readers go on');
		said($locker, 'COMMIT');
		is(output($later), '', 'and the writer goes on after the commit');
		ends_well($g);
	},

	'Two nodes take turns, and a lock that waits follows a table that is replaced' => sub {
		my ($g) = @_;
		my ($first, $second) = map { session($g, $_) } qw(a b);

		said($first, 'BEGIN; LOCK t');
		$second->start('BEGIN; LOCK t; SELECT v FROM t');
		queued($g, 'a', 2);
		my $writer = waiting($g, 'b', 'INSERT INTO t VALUES (1, 1)');
		is(said($first, 'CREATE TABLE n (LIKE t INCLUDING ALL); INSERT INTO n SELECT id, 1 FROM t; DROP TABLE t; ALTER TABLE n RENAME TO t; COMMIT'),
			'', 'the first one replaces the table');
		like($second->finish, qr/\A1(\n1)?\z/, 'the second one reads the copy');
		my $other = waiting($g, 'a', 'INSERT INTO t VALUES (2)');
		said($second, 'COMMIT');
		is(output($writer) . output($other), '', 'which it has closed');
		ends_well($g);
		is($g->sql('a', 'SELECT count(*) FROM t'), 3, 'no row is lost');
	},

	'NOWAIT and lock_timeout fail only if a transaction is in the way' => sub {
		my ($g) = @_;
		my ($holder, $session) = map { session($g, $_) } qw(a b);

		foreach my $hold ('LOCK t', 'INSERT INTO t VALUES (1)')
		{
			said($holder, "BEGIN; $hold");
			like(said($session, 'BEGIN; LOCK t NOWAIT; ROLLBACK'), qr/55P03: could not obtain lock on relation "t"/, "NOWAIT after $hold");
			like(said($session, 'BEGIN; SET LOCAL lock_timeout = 1; TRUNCATE t; ROLLBACK'), qr/55P03: .*lock timeout/, 'lock_timeout');
			said($holder, 'ROLLBACK');
		}
		said($holder, 'BEGIN; LOCK t IN SHARE MODE');
		is(said($session, 'BEGIN; LOCK t IN SHARE MODE NOWAIT; ROLLBACK'), '', 'two nodes have SHARE mode at once');
		said($holder, 'ROLLBACK');
		$g->eventually($_, $CLOSED, '') foreach $g->names;
		is(said($session, 'BEGIN; SET LOCAL lock_timeout = 1; LOCK t; ROLLBACK'), '', 'the round trip does not count');
	},

	'A transaction that has a table overtakes the locks that wait for it' => sub {
		my ($g) = @_;
		my ($first, $second) = map { session($g, $_) } qw(a b);

		foreach my $hold ('INSERT INTO t VALUES (1)', 'LOCK t IN SHARE MODE')
		{
			said($first, "BEGIN; $hold");
			$second->start('BEGIN; LOCK t; COMMIT');
			queued($g, 'a', $hold =~ /LOCK/ ? 2 : 1);
			is(said($first, 'LOCK t; COMMIT'), '', "after $hold");
			$second->finish;
			is($second->messages, '', 'and the other one follows');
			$g->eventually($_, $CLOSED, '') foreach $g->names;
		}
	},

	'Writers get their turn between two locks' => sub {
		my ($g) = @_;
		my ($first, $second) = map { session($g, 'a') } 1, 2;

		said($first, 'BEGIN; LOCK t');
		my $writer = waiting($g, 'b', 'INSERT INTO t VALUES (1)');
		$second->start('BEGIN; LOCK t; SELECT count(*) FROM t; COMMIT');
		queued($g, 'b', 2);
		said($first, 'COMMIT');
		is($second->finish, 2, 'the second lock sees the row');
		is(output($writer), '', 'of the writer');
	},

	'A writer that has read a table does not keep a TRUNCATE from being applied' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		said($session, 'BEGIN; TRUNCATE t');
		my $writer = waiting($g, 'b', 'BEGIN; SELECT FROM t; INSERT INTO t VALUES (1)');
		said($session, 'COMMIT');
		like(output($writer), qr/40P01/, 'it is told of the deadlock');
		ends_well($g);
	},

	'A prepared transaction keeps its tables closed' => sub {
		my ($g) = @_;

		foreach my $end (qw(ROLLBACK COMMIT))
		{
			$g->sql('a', q{BEGIN; TRUNCATE t; PREPARE TRANSACTION 'p'});
			my $writer = waiting($g, 'b', 'INSERT INTO t SELECT coalesce(max(id), -1) + 1 FROM t');
			is($g->sql_as('postgres', 'a', 'BEGIN; LOCK u; COMMIT'), "\n", 'others come and go');
			is($g->sql('b', 'SELECT count(*) FROM t WHERE v IS NULL'), $end eq 'COMMIT' ? 1 : 0, 'the writer still waits');
			$g->sql('a', "$end PREPARED 'p'");
			is(output($writer), '', "until $end PREPARED");
		}
		ends_well($g);
		is($g->sql('a', 'SELECT id FROM t'), 0, 'and then finds the table empty');
	});

done_testing();
