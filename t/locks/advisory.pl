# An advisory lock means in a healthy group what it means on one server.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Session;

sub sessions
{
	my ($g, @names) = @_;
	return map { Replp2p::Session->new($g, $_) } @names;
}

# Return whether a lock is free. A try may fail because the machine is busy, and so cannot tell.
sub gets
{
	my ($session, $key) = @_;
	return $session->run("SELECT pg_advisory_xact_lock($key)") eq '';
}

sub is_refused
{
	my ($session, $key) = @_;
	return $session->run("SELECT pg_try_advisory_xact_lock($key)") eq 'f';
}

# Run a script for pgbench on all nodes at once.
sub all_run
{
	my ($g, $script, $times) = @_;
	my $file = "$PostgreSQL::Test::Utils::tmp_check/script" . length $script;

	append_to_file($file, $script);
	is($g->succeeded(map { $g->pgbench($_, '-f', $file, '-c', 2, '-t', $times, '--max-tries=1') } $g->names), 3, 'all clients end well');
	$g->sync;
	return;
}

sub one_fails
{
	my (@sessions) = @_;
	my @results = map { $_->finish } @sessions;

	return is(scalar(grep { $_ eq 'ERROR 40P01' } @results), 1, 'one session fails with 40P01') || diag("@results");
}

cases([qw(a b c)], { conf => 'max_prepared_transactions = 2', schema => 'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)' },
	'Each function answers on another node as in another session' => sub {
		my ($g) = @_;
		my ($holder, $near, $far) = sessions($g, qw(a a b));
		my @modes = ('lock', 'lock_shared', 'xact_lock', 'xact_lock_shared');
		my @keys = ('-1', '-1, -1', '4294967295');

		foreach my $taken ((map { "advisory_$_(-1)" } @modes), (map { "try_advisory_$_(-1, -1)" } @modes))
		{
			my $tries = 'SELECT ' . join(', ', map { "pg_try_advisory_xact_lock($_), pg_try_advisory_lock_shared($_)" } @keys);

			$holder->run("BEGIN; SELECT pg_$taken");
			my $expected = $near->run("$tries; SELECT pg_advisory_unlock_all()");
			ok($g->wait_until(sub { $far->run("$tries; SELECT pg_advisory_unlock_all()") eq $expected }), "$taken leaves $expected");
			$holder->run('COMMIT; SELECT pg_advisory_unlock_all()');
		}
	},
	'A lock ends when it ends on one server' => sub {
		my ($g) = @_;
		my ($holder, $other) = sessions($g, qw(a b));
		my @ways = (
			[ 'BEGIN; SELECT pg_advisory_xact_lock(1)', 'COMMIT' ],
			[ 'BEGIN; SAVEPOINT s; SELECT pg_advisory_xact_lock(1)', 'ROLLBACK TO s' ],
			[ 'SELECT pg_advisory_lock(1); ROLLBACK', 'SELECT pg_advisory_unlock(1)' ],
			[ 'SELECT pg_advisory_lock(1), pg_advisory_lock(1), pg_advisory_unlock(1)', 'DISCARD ALL' ],
			[ 'SELECT pg_advisory_lock(1), pg_advisory_lock_shared(1), pg_advisory_unlock(1)', 'SELECT pg_advisory_unlock_all()' ],
			[ q{BEGIN; SELECT pg_advisory_xact_lock(1); PREPARE TRANSACTION 'p'}, q{COMMIT PREPARED 'p'} ],
			[ 'SELECT pg_advisory_lock(1)', undef ]);

		foreach my $way (@ways)
		{
			my ($begin, $end) = @$way;

			$holder->run($begin);
			ok(is_refused($other, 1), "it is held after $begin");
			$other->start('SELECT pg_advisory_xact_lock(1)');
			defined $end ? $holder->run($end) : $holder->quit;
			is($other->finish, '', 'and free after ' . ($end // 'the session'));
		}
	},
	'Calls in functions, views, defaults and prepared statements count' => sub {
		my ($g) = @_;
		my ($holder, $other) = sessions($g, qw(a b));

		$g->ddl(<<'SQL');
CREATE FUNCTION in_text(k int) RETURNS boolean LANGUAGE sql AS 'SELECT PG_TRY_ADVISORY_XACT_LOCK(k)';
CREATE FUNCTION in_tree(k int) RETURNS boolean RETURN pg_try_advisory_xact_lock(k);
CREATE FUNCTION in_plpgsql(k int) RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RETURN pg_try_advisory_xact_lock(k); END';
CREATE VIEW free AS SELECT id FROM t WHERE pg_try_advisory_xact_lock(id);
CREATE TABLE d (id int PRIMARY KEY, got boolean DEFAULT pg_try_advisory_xact_lock(1));
CREATE PROCEDURE p(boolean) LANGUAGE sql AS 'SELECT';
CREATE ROLE eve; REVOKE EXECUTE ON FUNCTION pg_advisory_lock(int, int) FROM PUBLIC
SQL
		$holder->run('SELECT pg_advisory_lock(1)');
		is($other->run($_), 'f', $_)
		  foreach 'SELECT in_text(1)', 'SELECT in_tree(1)', 'SELECT in_plpgsql(1)', 'SELECT EXISTS (SELECT FROM free WHERE id = 1)',
		  'INSERT INTO d VALUES (1) RETURNING got', 'PREPARE s(int) AS SELECT pg_try_advisory_lock($1); EXECUTE s(1)';
		is($other->run('CALL p(pg_try_advisory_lock(1))'), 'ERROR 0A000', 'a call that is not planned is refused');
		is($other->run('SET ROLE eve; SELECT pg_try_advisory_lock(1)'), 'f', 'an ordinary role needs no right of ours');
		is($other->run('SELECT pg_advisory_lock(1, 2)'), 'ERROR 42501', 'but those of the server');
		is($other->run('SELECT replp2p.advisory_call(1, 0, false)'), 'ERROR 22023', 'a wrong direct call is refused');
		$g->ddl('GRANT EXECUTE ON FUNCTION pg_advisory_lock(int, int) TO PUBLIC');
	},
	'The next holder sees the commits of the former one, and a node that is behind holds up nobody' => sub {
		my ($g) = @_;
		my ($holder, $behind, $third) = sessions($g, qw(a b c));

		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$holder->run('SELECT pg_advisory_lock(1)');
		$g->sql('a', 'UPDATE t SET n = 7');    # in another session, as Flyway does
		$holder->run('SELECT pg_advisory_unlock(1)');
		ok(is_refused($behind, 1), 'a try fails where the commit is not applied');
		is($behind->run(q{SET lock_timeout = '2s'; SELECT pg_advisory_lock(1); RESET lock_timeout}), 'ERROR 55P03', 'a wait obeys lock_timeout');
		like($behind->error, qr/transactions of node "a" that are not applied/, 'and says why');
		is($behind->run(q{SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'}), 0, 'it leaves no lock behind');
		ok(gets($behind, 4711), 'a lock that no other node has used needs no apply');
		$behind->start('SELECT pg_advisory_lock(1); SELECT sum(n) FROM t');
		ok(gets($third, 1), 'a third node gets the lock meanwhile');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		is($behind->finish, 14, 'the waiting session sees the commit');
	},
	'Clients of all nodes keep a sum exact' => sub {
		my ($g) = @_;

		all_run($g, "BEGIN;\nSELECT pg_advisory_xact_lock(1);\nUPDATE t SET n = n + 1 WHERE id = 1;\nCOMMIT;\n", 40);
		is($g->sql($_, 'SELECT n FROM t WHERE id = 1'), 240, "on $_") foreach $g->names;
	},
	'A job queue that tries a lock for each row runs each job once' => sub {
		my ($g) = @_;
		my $step = "WITH taken AS (DELETE FROM job WHERE id = (SELECT id FROM job WHERE pg_try_advisory_xact_lock(id) LIMIT 1)"
		  . " RETURNING id) INSERT INTO done (job) TABLE taken;\n";

		$g->ddl('CREATE TABLE job (id int PRIMARY KEY); CREATE TABLE done (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), job int);'
			  . 'INSERT INTO job SELECT generate_series(1, 300)');
		all_run($g, $step, 40);
		is($g->sql('a', 'SELECT count(*) > 0, count(*) - count(DISTINCT job), count(*) + (SELECT count(*) FROM job) FROM done'), 't|0|300', 'none twice');
	},
	'A try for a row fails if the snapshot is older than the last holder' => sub {
		my ($g) = @_;
		my ($worker) = sessions($g, 'b');

		$worker->run('BEGIN; DECLARE jobs CURSOR FOR SELECT id, pg_try_advisory_xact_lock(id + 100) FROM t WHERE n = 0; FETCH jobs');
		$g->sql('a', 'SELECT pg_advisory_lock(102); UPDATE t SET n = 1 WHERE id = 2');
		$g->sync;
		is($worker->run('FETCH jobs; COMMIT'), '2|f', 'the job that another node has finished is not taken');
		ok($g->wait_until(sub { $worker->run('SELECT pg_try_advisory_xact_lock(id + 100) FROM t WHERE id = 2') eq 't' }), 'a later query gets the lock');
	},
	'A holder goes before a session that waits for it' => sub {
		my ($g) = @_;
		my ($reader, $writer) = sessions($g, qw(a b));

		$reader->run('SELECT pg_advisory_lock_shared(1)');
		$writer->start('SELECT pg_advisory_lock(1)');
		ok(gets($reader, 1), 'its shared lock becomes exclusive');
		$reader->quit;
		is($writer->finish, '', 'the other session comes next');
	},
	'Sessions that wait for each other on three nodes end in 40P01' => sub {
		my ($g) = @_;
		my @sessions = sessions($g, qw(a b c));

		$sessions[$_]->run("BEGIN; SELECT pg_advisory_xact_lock($_)") foreach 0 .. 2;
		$sessions[$_]->submit(sprintf('SELECT pg_advisory_xact_lock(%d); COMMIT', ($_ + 1) % 3)) foreach 0 .. 2;
		one_fails(@sessions);
	},
	'So do those whose cycle has a wait for a row' => sub {
		my ($g) = @_;
		my ($one, $two, $three) = sessions($g, qw(a b b));

		$one->run('BEGIN; SELECT pg_advisory_xact_lock(1)');
		$two->run('BEGIN; SELECT pg_advisory_xact_lock(2)');
		$three->run('BEGIN; SELECT FROM t FOR UPDATE');
		$one->start('SELECT pg_advisory_xact_lock(2); COMMIT');
		$three->start('SELECT pg_advisory_xact_lock(1); COMMIT');
		$two->submit('SELECT FROM t FOR UPDATE; COMMIT');
		one_fails($one, $two, $three);
	},
	'So does a session that blocks the commit of the former holder' => sub {
		my ($g) = @_;
		my ($late) = sessions($g, 'b');

		$late->run('BEGIN; UPDATE t SET n = 1');
		$g->sql('a', 'BEGIN; SELECT pg_advisory_xact_lock(1); UPDATE t SET n = 2; COMMIT');
		is($late->run('SELECT pg_advisory_xact_lock(1); COMMIT'), 'ERROR 40P01', 'it cannot see that commit');
	},
	'So do those whose cycle has a wait for a closed table' => sub {
		my ($g) = @_;
		my ($migration, $writer) = sessions($g, qw(a b));

		$g->turn_is_free('a');    # a table of the present turn is not closed
		$writer->run('BEGIN; SELECT pg_advisory_xact_lock(1)');
		$migration->run('BEGIN; ALTER TABLE t ADD note text');
		$writer->start('INSERT INTO t VALUES (3, 0); COMMIT');
		$migration->submit('SELECT pg_advisory_xact_lock(1); COMMIT');
		one_fails($migration, $writer);
	},
	'With replp2p.advisory_locks = local, a lock stays on its node' => sub {
		my ($g) = @_;
		my ($local, $near, $far) = sessions($g, qw(a a b));

		$local->run('SELECT pg_advisory_xact_lock(1); SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		ok(is_refused($near, 1), 'it holds there');
		is($far->run('SELECT pg_advisory_lock(1), pg_advisory_lock(2)'), '|', 'and not elsewhere');
		is($local->run('SELECT pg_try_advisory_lock(2)'), 't', 'it ignores the holders of other nodes');
	});

done_testing();
