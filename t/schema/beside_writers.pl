# A migration locks out the writers of all nodes, as far as they answer. It loses no value, and needs no second attempt.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure;
use Replp2p::TableLocks;
use Test::More;

my $schema = q{
	CREATE TABLE account (id int PRIMARY KEY, mail text, seen int);
	INSERT INTO account SELECT i, i || '@example.org', 0 FROM generate_series(1, 100) i;
	CREATE TABLE other (id int PRIMARY KEY, v int); INSERT INTO other VALUES (1, 1); ANALYZE};
my ($add, $fill, $drop) = ('ALTER TABLE account ADD email text', 'UPDATE account SET email = mail', 'ALTER TABLE account DROP mail');

# A table that is new in the turn is not closed.
sub settled { $_[0]->sync; $_[0]->turn_is_free($_) foreach $_[0]->names }

# Return the tables that some commands close in one transaction.
sub closed_by
{
	my ($g, $session, $sql) = @_;

	$g->eventually('a', $CLOSED, '');
	my $messages = said($session, "BEGIN; SET LOCAL client_min_messages = warning; $sql");
	my $closed = $g->sql('a', $CLOSED);
	$session->run('ROLLBACK');
	return $messages . $closed;
}

# Return how often a migration has waited in vain. On a very busy machine, that happens without a fault.
sub timeouts { return scalar(() = $_[0]->node('a')->log_text =~ /goes on without/g) }

cases([qw(a b)], { schema => $schema },
	'A command closes the tables from which it locks writers out' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE tree (id int) PARTITION BY LIST (id); CREATE TABLE leaf PARTITION OF tree FOR VALUES IN (0);
			CREATE TABLE empty (id int); CREATE TABLE filled AS SELECT 2 AS id; CREATE SCHEMA s;
			ALTER TABLE other ADD CONSTRAINT positive CHECK (v > 0) NOT VALID; CREATE VIEW names AS TABLE other;
			CREATE TYPE mood AS ENUM (); CREATE TABLE orders (account int CONSTRAINT buyer REFERENCES account, m mood);
			CREATE INDEX other_v ON other (v); CREATE ROLE eve; GRANT CREATE ON SCHEMA public TO eve});
		settled($g);
		my $session = session($g, 'a');
		foreach my $case (
			[ $add, 'account' ],
			[ 'ALTER TABLE account RENAME mail TO m', 'account' ],
			[ 'ALTER TABLE account SET SCHEMA s', 'account' ],
			[ 'ALTER TABLE tree ADD v int', 'leaf tree' ],
			[ 'CREATE UNIQUE INDEX ON account (mail)', 'account' ],
			[ 'ALTER TABLE other ADD FOREIGN KEY (v) REFERENCES account', 'account other' ],
			[ 'CREATE TABLE child (id int REFERENCES account); ALTER TABLE child ADD v int', 'account' ],
			[ 'ALTER TABLE tree ATTACH PARTITION filled FOR VALUES IN (2)', 'filled' ],
			[ 'CREATE SCHEMA n; DELETE FROM account WHERE id = 1; UPDATE names SET v = 2', 'account other' ],
			[ 'CREATE SCHEMA n; TRUNCATE other', 'other' ],
			[ 'CREATE SCHEMA n; INSERT INTO other VALUES (2); SELECT FROM account FOR SHARE; EXPLAIN DELETE FROM other', '' ],
			[ 'UPDATE account SET seen = 1; DELETE FROM other', '' ],
			[ 'CREATE SCHEMA n; LOCK other IN SHARE MODE; LOCK account IN ROW SHARE MODE', 'other' ],
			[ 'DROP INDEX other_v', 'other' ],
			[ 'DROP TABLE orders', 'account orders' ],
			[ 'ALTER TABLE orders DROP CONSTRAINT buyer', 'account orders' ],
			[ 'ALTER TABLE orders ALTER account TYPE bigint', 'account orders' ],
			[ 'DROP TYPE mood CASCADE', '' ],
			[ "$add; DROP TYPE mood CASCADE; CREATE INDEX ON other (v)", 'account orders other' ],
			[ 'CREATE INDEX ON account (mail)', '' ],
			[ 'ALTER TABLE other VALIDATE CONSTRAINT positive, ALTER v SET STATISTICS 1', '' ],
			[ 'ALTER TABLE tree ATTACH PARTITION empty FOR VALUES IN (1); CREATE TABLE l PARTITION OF tree DEFAULT', '' ],
			[ "SET LOCAL replp2p.ddl_lock = force; $add", '' ])
		{
			is(closed_by($g, $session, $case->[0]), $case->[1], $case->[0]);
		}

		my $seq = $g->eventually('a', $CLOSED, '') && $g->seq('a');
		like($g->sql_as('postgres', 'a', "SET ROLE eve; $_"), qr/42501/, "a role without the rights: $_")
		  foreach $add, 'CREATE TABLE e (id int REFERENCES account)', 'BEGIN; CREATE TABLE e (); DELETE FROM account';
		is($g->seq('a'), $seq, 'closes nothing');
	},

	'A gate that is terminated leaves no lock behind' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');
		my $locks = q{pg_locks WHERE relation = 'account'::regclass AND mode = 'ShareLock'};

		settled($g);
		said($session, "BEGIN; $add");
		$g->eventually('b', "SELECT count(*) = 1 FROM $locks") or die 'the table is not closed';
		$g->sql('b', "SELECT pg_terminate_backend(pid, 60000) FROM $locks");
		said($session, 'COMMIT');
		$g->sync;
		ok($g->eventually('b', "SELECT count(*) = 0 FROM $locks"), 'the table can be written again');
	},

	'A table of this turn is closed only if another node has written it' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		# one string, so that the turn does not end between the transactions
		settled($g);
		said($session, q{BEGIN \; CREATE TABLE first (id int PRIMARY KEY) \; CREATE TABLE second (id int) \; COMMIT \; BEGIN \; CREATE SCHEMA s});
		$g->eventually('b', q{SELECT to_regclass('second') IS NOT NULL});
		$g->sql('b', 'INSERT INTO first VALUES (1)');
		$g->eventually('a', 'TABLE first', 1);
		said($session, 'ALTER TABLE second ADD v int; ALTER TABLE first ADD v int');
		is($g->sql('a', $CLOSED), 'first', 'only that one');
		said($session, 'COMMIT');
		settled($g);
		is(closed_by($g, session($g, 'a'), 'ALTER TABLE second ADD w int'), 'second', 'in the next turn, both are');

		# As in a dump, the turn ends while rows are loaded.
		settled($g);
		$session = session($g, 'a');
		is(said($session, q{BEGIN \; CREATE TABLE loaded (id int) \; COMMIT \; BEGIN \;
			DO $$BEGIN INSERT INTO loaded VALUES (1);
				WHILE (SELECT holder IS NOT NULL FROM replp2p.schema_turn) LOOP PERFORM pg_sleep(0.05); END LOOP; END$$ \;
			COMMIT \; BEGIN \; ALTER TABLE loaded ADD PRIMARY KEY (id)}) . $g->sql('a', $CLOSED), '', 'unless the script has not paused');
		said($session, 'COMMIT');
	},

	'A session that has added a column closes the table when it sets that in more than one row' => sub {
		my ($g) = @_;
		my ($session, $stranger) = map { session($g, 'a') } 1, 2;

		settled($g);
		said($session, $add);
		foreach my $case (
			[ $fill, 'account' ],
			[ "$fill WHERE email IS NULL", 'account' ],
			[ "WITH f AS ($fill) SELECT", 'account' ],
			[ "$fill WHERE id = 1; $fill WHERE id = 2", 'account' ],
			[ "$fill WHERE id % 2 = 0 AND id % 4 = 0", 'account' ],    # the planner expects one row
			[ "$fill WHERE id = 1", '' ],
			[ 'UPDATE account SET seen = 1; DELETE FROM account', '' ])
		{
			is(closed_by($g, $session, $case->[0]), $case->[1], $case->[0]);
		}
		is(closed_by($g, $stranger, $fill), '', 'another session does not');
	},

	'A backfill and a new constraint see the rows that were on their way' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');
		my sub behind_writer
		{
			my ($write, $sql) = @_;

			settled($g);
			my $writer = begun($g, 'b', $write);
			$session->start($sql);
			$g->wait_until(sub { $g->sql('b', $CLOSED) ne '' || timeouts($g) > 0 }) or die "$sql closes no table";
			$writer->query_safe('COMMIT');
			$writer->quit;
			$session->finish;
			return $session->messages;
		}

		my $refusal = behind_writer('INSERT INTO other VALUES (2)', 'ALTER TABLE other ALTER v SET NOT NULL');
		said($session, $add);
		my $messages = behind_writer(q{INSERT INTO account VALUES (0, 'late')}, $fill);
	  SKIP:
		{
			skip('the machine is too busy', 2) if timeouts($g) > 0;
			like($refusal, qr/23502/, 'NOT NULL fails, as on one server');
			is($messages . $g->sql('a', 'SELECT email FROM account WHERE id = 0'), 'late', 'the backfill has filled the late row');
		}
		ends_well($g);
	},

	'Values move beside a writer of another node, which only waits' => sub {
		my ($g) = @_;
		my $script = "$PostgreSQL::Test::Utils::tmp_check/update.sql";
		my $session = session($g, 'a');

		append_to_file($script, "\\set id random(1, 100)\nUPDATE account SET seen = seen + 1 WHERE id = :id;\n");
		my $writer = $g->load('b', $script, 200);
		$g->eventually('a', 'SELECT sum(seen) > 0 FROM account');
		foreach my $around (([ 'BEGIN', 'COMMIT' ], [ '', '' ]) x 3)
		{
			my $messages = said($session, "$around->[0]; $add; $fill; $drop; ALTER TABLE account RENAME email TO mail; $around->[1]");

			last if timeouts($g) > 0;    # the machine is too busy
			is($messages, '', "the migration passes: @$around");
			$g->sync;
			is($g->sql('b', 'SELECT count(mail) FROM account'), 100, 'no value is lost');
		}
		ok($g->halt($writer), 'the writer is still running');
		unlike($g->node('b')->log_text, qr/STATEMENT:  UPDATE account/, 'and has had no error');
		ends_well($g);
	},

	'A writer also waits while a reader delays the command on its node' => sub {
		my ($g) = @_;

		settled($g);
		my $reader = begun($g, 'b', 'SELECT FROM account');
		my $migration = begun($g, 'a', "$add; $fill; $drop");
		my $writer = waiting($g, 'b', 'UPDATE account SET seen = 1');
		$migration->query_safe('COMMIT');
		$migration->quit;
		ok($g->wait_until(sub { $g->findings('b', 'schema') =~ /cannot write, because node \W?a\W.*account/ }), 'health() names the table');
		$reader->quit;
		ok($g->succeeded($writer), 'it continues afterwards');
		ends_well($g);
		is($g->sql('a', 'SELECT count(email), sum(seen) FROM account'), '100|100', 'with the new column');
	},

	'If the command fails on a node, its writers go on' => sub {
		my ($g) = @_;

		settled($g);
		$g->ddl_alone('b', 'CREATE VIEW local AS SELECT mail FROM account');
		$g->sql('a', $drop);
		is($g->sql_as('postgres', 'b', 'UPDATE account SET seen = 1 WHERE id = 1'), "\n", 'without an error');
		$g->ddl_alone('b', 'DROP VIEW local');
		ends_well($g);
	},

	'A late row that waits for a lock of the migration neither fails it nor stops apply' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		settled($g);
		said($session, 'BEGIN; UPDATE other SET v = 2');
		$g->sql('b', 'UPDATE other SET v = 3; INSERT INTO account VALUES (0)');
		is(said($session, 'ALTER TABLE account DROP seen; COMMIT'), '', 'the command goes on without the row');
		ends_well($g);

		foreach my $sql ('DROP v', 'RENAME id TO key', 'OWNER TO pg_database_owner')
		{
			$g->restart('a') if $sql =~ /DROP/;    # apply has no map of the table yet
			$g->turn_is_free('a');
			my $migration = begun($g, 'a', "SET LOCAL replp2p.ddl_lock = force; ALTER TABLE other $sql");
			$g->sql('b', 'INSERT INTO other SELECT count(*) + 1 FROM other');
			$migration->query_safe(q{DO $$BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'other'::regclass AND NOT granted)
				LOOP END LOOP; END$$; COMMIT});
			$migration->quit;
			$g->sync;
		}
		unlike($g->node('a')->log_text, qr/(ERROR|WARNING): .*(column|owner)/, 'apply converts it at the first attempt');
	});

cases([qw(a b c)], { schema => $schema, conf => "replp2p.dead_after = 2\n" },
	'A member that is behind is awaited once, and then the old column cannot be dropped' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		settled($g);
		$g->sql('c', q{SELECT replp2p.pause_apply('a')});
		like(said($session, "BEGIN; $add; ALTER TABLE other ADD w int; $fill; COMMIT"), qr/\A(?!.*ERROR).*WARNING:.*filled without.*"c"/s,
			'the migration goes on, with a warning');
		is(scalar(() = $g->node('a')->log_text =~ /goes on without.*"c"/g), 1, 'after one wait');
		like(said($session, $drop), qr/55000: cannot drop a column of table "account" before the rows of .*"c"/, 'the error names the member');
		is(said($session, 'BEGIN; ALTER TABLE account DROP email; ROLLBACK'), '', 'the new column can be dropped');
		is(said($session, "BEGIN; SET LOCAL replp2p.ddl_lock = force; $drop; ROLLBACK"), '', 'force overrides the rule');
		$g->sql('c', 'UPDATE account SET seen = 1 WHERE id = 1; SELECT replp2p.resume_apply()');
		settled($g);
		ok($g->wait_until(sub { said($session, "BEGIN; $drop; ROLLBACK") =~ /WARNING:.*"email".*was filled without/ }),
			'when its rows have arrived, the drop only warns');
		ok($g->wait_until(sub { said($session, "BEGIN; $fill; $drop; COMMIT") eq '' }), 'but not after another backfill');
		ends_well($g);
		is($g->sql('c', 'SELECT count(email) FROM account'), 100, 'no value is lost');
	},

	'A member that is down is not awaited, and the death of the closing node stops no writer' => sub {
		my ($g) = @_;

		settled($g);
		my $migration = begun($g, 'c', $add);
		$g->eventually('b', $CLOSED, 'account');
		$g->node('c')->stop('immediate');
		eval { $migration->quit };
		is($g->sql_as('postgres', 'b', 'UPDATE account SET seen = 1'), "\n", 'the writer goes on');
		$g->node('c')->start;
		ends_well($g);

		settled($g);
		$g->node('c')->stop;
		$g->eventually('a', q{SELECT state <> 'active' FROM replp2p.stat_members WHERE node_name = 'c'});
		like($g->sql_as('postgres', 'a', "$LONG_TIMEOUT BEGIN; $add; $fill; $drop"), qr/55000: cannot drop .*"c"/, 'one transaction cannot move values');
		unlike($g->node('a')->log_text, qr/goes on without.*"c"/, 'no command has waited for it');
		$g->node('c')->start;
		ends_well($g);
	},

	'A member that was cut off during the backfill counts as left out' => sub {
		my ($g) = @_;
		my $session = session($g, 'a');

		settled($g);
		said($session, "BEGIN; $add; $fill");
		$g->node('c')->stop('immediate');
		$g->eventually('a', q{SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = 'c'});
		ok($g->wait_until(sub { said($session, "SAVEPOINT s; SET replp2p.ddl_lock_timeout = '2s'; $drop; ROLLBACK TO s") =~ /55000: cannot drop .*"c"/ }), 'the drop is refused');
		said($session, 'ROLLBACK');
		$g->node('c')->start;
		ends_well($g);
	});

done_testing();
