# Schema changes of a table that has displaced rows.
use strict;
use warnings;

use Replp2p;
use Replp2p::Backlog qw(applied);
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	# The command does not see them.
	'A new constraint is not taken as valid before the displaced rows have come back' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE DOMAIN price AS int;
			CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int);
			CREATE TABLE priced (id int PRIMARY KEY, u int UNIQUE, n price);
			CREATE TABLE noted (LIKE t INCLUDING ALL, note text);
			CREATE TABLE two (id int PRIMARY KEY, u int, n int);
			SQL

		# Let a row of a displace one of b, which the command of a does not allow.
		my sub displace
		{
			my ($table, $command) = @_;

			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql('b', "INSERT INTO $table VALUES (1, 1, -1)");
			$g->sql('a', "INSERT INTO $table VALUES (2, 1, 5); SET replp2p.ddl_lock = force; $command");
			$g->sql_all('SELECT replp2p.resume_apply()');
		}

		my $valid = q{SELECT convalidated FROM pg_constraint WHERE conname = 't_n_check'};
		displace('t', 'ALTER TABLE t ADD CHECK (n > 0)');
		$g->sync;
		is($g->sql('b', $valid), 'f', 'the CHECK of a table is relaxed');
		like(eval { $g->sql('a', 'ALTER TABLE t ADD z int CHECK (n <> -1)') } // $@, qr/has displaced rows/,
			'a node that has the row refuses a new column whose CHECK it violates');
		like(eval { $g->sql('a',
			'CREATE TABLE p (LIKE t) PARTITION BY LIST (id); ALTER TABLE p ATTACH PARTITION t FOR VALUES IN (2)') } // $@,
			qr/has displaced rows/, 'and a partition bound');
		is(eval { $g->sql('a', 'BEGIN; ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES t NOT VALID;
			ALTER TABLE t VALIDATE CONSTRAINT f; ROLLBACK') } // $@,
			'', 'but not a foreign key');
		$g->sql('a', 'DELETE FROM t WHERE id = 2');
		$g->eventually($_, 'SELECT n FROM t', -1) foreach qw(a b);
		is($g->sql('b', q{SELECT count(*) FROM replp2p.health() h WHERE h::text ~ 't_n_check'}), 1,
			'health() names it when the row is back');
		$g->sql('a', 'UPDATE t SET n = 1');
		ok($g->eventually('b', $valid), 'it is validated after the correction');

		displace('two', 'ALTER TABLE two ADD UNIQUE (u), ADD CHECK (n > 0)');
		$g->sync;
		is($g->sql('b', $valid =~ s/t_n/two_n/r), 'f', 'it is also relaxed if its own command displaces the row');

		displace('noted', q{UPDATE noted SET note = ''; ALTER TABLE noted ALTER note SET NOT NULL, ADD z int CHECK (z > 0)});
		$g->sync;
		$g->sql('a', 'DELETE FROM noted WHERE id = 2');
		ok($g->eventually($_, 'SELECT n FROM noted', -1), "a row with a NULL comes back on $_") foreach qw(a b);

		displace('priced', 'ALTER DOMAIN price ADD CHECK (VALUE > 0)');
		ok($g->eventually('b', q{SELECT error_message ~ 'has displaced rows' FROM replp2p.failed_changes}),
			'the CHECK of a domain waits');
		$g->sql('b', 'INSERT INTO priced VALUES (1, 2, 1)');
		$g->sync;
		$g->same('priced', 'until the row is written again');
	},

	'A displaced row comes back like the rows that have stayed, or else holds up no other one' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v text)');

		# CREATE INDEX also indexes deleted rows, as long as a snapshot may see them.
		my sub outlive_snapshots
		{
			my $xid = $g->sql('a', 'SELECT pg_current_xact_id()');
			$g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_xmin::text::bigint <= $xid")
			  or die 'a snapshot is held';
		}

		$g->ddl_at_once(a => 'INSERT INTO t VALUES (1, 1)',
			a => q{INSERT INTO t SELECT 2, 2, string_agg(md5(i::text), '') FROM generate_series(1, 200) i},
			b => 'INSERT INTO t VALUES (11, 1), (12, 2)');
		outlive_snapshots();
		$g->ddl(<<~'SQL');
			SET client_encoding = LATIN1;
			ALTER TABLE t ADD paid bool, ADD k text NOT NULL DEFAULT chr(233);
			ALTER TABLE t ALTER paid SET DEFAULT true, ALTER k SET DEFAULT 'new';
			VACUUM FULL t;
			CREATE INDEX ON t (v)
			SQL
		$g->sql('a', 'DELETE FROM t WHERE id > 10');
		foreach my $name (qw(a b))
		{
			ok($g->eventually($name, 'SELECT id FROM t', 1), "$name goes on after a row that fits into no index");
			is($g->sql($name, 'SELECT paid, ascii(k) FROM t'), '|233', 'new columns have the values of old rows');
			is($g->sql($name, 'SELECT key FROM replp2p.displaced'), '{"id": 2}', 'the other row is kept');
		}
		$g->ddl('BEGIN; CREATE INDEX ON t ((100 / (id - 2))); ALTER TABLE t DROP v; ALTER TABLE t RENAME u TO w; COMMIT');
		is($g->sql($_, 'SELECT row FROM replp2p.displaced'), '{"w": 2, "id": 2}', "the view on $_ does not show a dropped column")
		  foreach qw(a b);

		$g->ddl('CREATE TABLE x (id int PRIMARY KEY, u int UNIQUE)');
		$g->ddl_at_once(a => 'INSERT INTO x VALUES (1, 1)', a => 'INSERT INTO x VALUES (0, 2)',
			b => 'INSERT INTO x VALUES (11, 1), (12, 2)');
		outlive_snapshots();
		$g->ddl('CREATE UNIQUE INDEX ON x ((100 / id)); DELETE FROM x WHERE id > 10');
		ok($g->eventually($_, 'SELECT id FROM x', 1), "$_ goes on after a row for which a unique expression fails") foreach qw(a b);
	},

	'Displaced rows get the new types of their table' => sub {
		my ($g) = @_;
		my $orders = q{SELECT string_agg(o::text, ' ' ORDER BY id) FROM orders o};
		my %refused = (
			'ALTER n TYPE smallint USING n * 1000' => qr/out of range.*converting a displaced row/s,
			'ALTER n TYPE bigint USING n + id' => qr/has displaced rows/,
			'ALTER n TYPE bigint USING 50 - n' => qr/has displaced rows/,
			'ADD r float8 DEFAULT random()' => qr/has displaced rows/);

		$g->ddl(<<~'SQL');
			CREATE TABLE customers (id int PRIMARY KEY);
			CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers,
				agent int REFERENCES customers ON DELETE SET NULL, u int UNIQUE, n int CHECK (n > 0));
			INSERT INTO customers VALUES (1), (2);
			SQL
		$g->write_at_once(
			b => 'INSERT INTO orders VALUES (1, 1, NULL, 1, 70), (2, 2, 1, 2, 2), (3, 2, NULL, 3, 3)',
			a => 'DELETE FROM customers WHERE id = 1; INSERT INTO orders VALUES (4, 2, NULL, 3, 4)');
		ok($g->eventually($_, $orders, '(2,2,,2,2) (4,2,,3,4)'), "$_ has displaced three rows") foreach $g->names;
		like(eval { $g->sql('a', "ALTER TABLE orders $_") } // $@, $refused{$_}, "refused: $_") foreach sort keys %refused;

		$g->ddl('ALTER TABLE customers ALTER id TYPE bigint; ALTER TABLE orders ALTER id TYPE text, ALTER customer TYPE bigint,
			ALTER agent TYPE bigint, ALTER u TYPE numeric, ALTER n TYPE bigint USING n + 100');
		is($g->sql($_, $orders), '(2,2,,2,102) (4,2,,3,104)', "they stay out on $_") foreach $g->names;
		$g->sql('b', 'INSERT INTO customers VALUES (1)');
		ok($g->eventually($_, $orders, '(1,1,,1,170) (2,2,1,2,102) (4,2,,3,104)'), "orphans return on $_") foreach $g->names;
		$g->sql('a', q{DELETE FROM orders WHERE id = '4'});
		ok($g->eventually($_, $orders, '(1,1,,1,170) (2,2,1,2,102) (3,2,,3,103)'), "the loser returns on $_") foreach $g->names;
	},

	# After the first rewrite, b has indexed an old version of row 2. It must not judge row 1 by that after the second.
	'A displaced row does not take the place of a later row whose table was just rewritten' => sub {
		my ($g) = @_;
		my $rows = q{SELECT string_agg(id::text, ' ' ORDER BY id) FROM t};
		my $rewrite = 'SET replp2p.ddl_lock = force; ALTER TABLE t ALTER n TYPE bigint USING n + 1';

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int)');
		$g->turn_is_free($_) foreach $g->names;
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', 'INSERT INTO t VALUES (2, 5, 0), (1, 7, 0), (0, 4, 0)');
		$g->sql('a', "$rewrite; INSERT INTO t VALUES (3, 3, 0)");
		applied($g, 'b', 'a');
		$g->sql('b', 'UPDATE t SET u = 1 WHERE id = 1');
		$g->sql('a', 'INSERT INTO t VALUES (2, 1, 0), (4, 4, 0); DELETE FROM t WHERE id = 3');
		$g->eventually('b', $rows, '2 4') or die 'rows 0 and 1 are not displaced';

		# The open transaction keeps the turn, whose end would be a further transaction.
		my $session = $g->node('a')->background_psql('postgres');
		$session->query_safe("$rewrite; BEGIN; CREATE TABLE u ()");
		applied($g, 'b', 'a');
		$g->sql('b', 'DELETE FROM t WHERE id = 4');
		$g->eventually('b', 'SELECT count(*) FROM t WHERE id = 0', 1) or die 'b does not judge its displaced rows';
		$session->quit;
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql($_, $rows), '0 2', "the later row stays on $_") foreach $g->names;
	});

# Node c never gets the writes of a, so only that of b becomes stable. The logs then show an older write of row 1.
cases([qw(a b c)],
	'A displaced row does not take the place of a rewritten row whose last write is stable' => sub {
		my ($g) = @_;
		my $rows = q{SELECT string_agg(id::text, ' ' ORDER BY id) FROM t};

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int)');
		$g->turn_is_free($_) foreach $g->names;
		$g->set('a', 'replp2p.undelayed_stability', 'on');
		$g->sql($_, q{SELECT replp2p.pause_apply('a')}) foreach qw(b c);
		$g->sql('a', 'INSERT INTO t VALUES (1, 9, 0); INSERT INTO t VALUES (2, 5, 0), (3, 3, 0)');
		$g->sql('b', 'INSERT INTO t VALUES (1, 5, 0), (4, 3, 0)');
		$g->eventually('a', $rows, '1 4') or die 'rows 2 and 3 are not displaced';
		$g->eventually('a', q{SELECT stable_seq >= } . $g->seq('b') . q{ FROM replp2p.stat_log WHERE origin = 'b'}) or die;

		# apply forgets stable versions once a minute, together with old conflicts
		$g->set('a', 'replp2p.conflict_history_rows', 1);
		$g->eventually('a', 'SELECT count(*) <= 1 FROM replp2p.conflicts') or die;
		$g->sql('c', 'SET replp2p.ddl_lock = force; ALTER TABLE t ALTER n TYPE bigint USING n + 1; DELETE FROM t WHERE id = 4');
		$g->eventually('a', 'SELECT count(*) FROM t WHERE id = 3', 1) or die 'a does not judge its displaced rows';
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		ok($g->eventually($_, $rows, '1 3'), "the later row stays on $_") foreach $g->names;
	});

done_testing();
