# A join or a leave that cannot continue until somebody acts says so, and continues after that.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# A type of the same name is in the way. Then the schema needs a role that the joining node lacks.
	# wait_for_ready() must report this long before its timeout. When the role exists, it must not wait for the
	# next scheduled attempt, which can be a minute away. A row of the sponsor references nothing.
	'wait_for_ready() and health() name the statement that fails, and say what to do' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE clerk;
			CREATE TYPE mood AS ENUM ('good');
			CREATE TABLE plain (id int PRIMARY KEY);
			CREATE TABLE owned (id int PRIMARY KEY);
			ALTER TABLE owned OWNER TO clerk;
			CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES plain);
			SET session_replication_role = replica;
			INSERT INTO child VALUES (1, 99);
			SQL
		$g->add_cluster('b', conf => "replp2p.replicate_roles = off\n");
		$g->sql('b', 'CREATE TYPE mood AS ENUM ()');
		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $invite));

		$g->node('b')->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $left_over);
		like($left_over, qr/type "mood" already exists.*\nHINT:  Drop the object here/s,
			'wait_for_ready() names an object that is in the way');
		my $finding = q{SELECT since, hint FROM replp2p.health() WHERE check_name = 'ready'};
		my $found = $g->sql('b', $finding);
		like($found, qr/Drop the object here/, 'health() says the same');
		is($g->sql('b', $finding), $found, 'and since when');
		$g->ddl_alone('b', 'DROP TYPE mood');

		foreach my $time ('at first', 'when asked again')
		{
			$g->node('b')->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $message);
			like($message, qr/ERROR:  the join cannot continue\nDETAIL:  .*role "clerk" does not exist: The statement is: ALTER TABLE public\.owned OWNER TO clerk/,
				"$time wait_for_ready() names the statement");
			like($message, qr/HINT:  Tablespaces are not copied, and roles only if .*: create here/, 'and what to do');
		}
		is($g->sql('b', "SELECT count(*) FROM replp2p.health() WHERE status = 'CRITICAL' AND detail ~ 'ALTER TABLE public.owned'"),
			1,
			'health() names it, too');
		$g->node('b')->psql('postgres', 'CREATE TABLE early (id int)', stderr => \my $refusal);
		like($refusal, qr/cannot change the schema: this node is not ready\nHINT:  Wait with replp2p.wait_for_ready/,
			'the schema cannot be changed meanwhile');
		$g->sql('b', 'CREATE ROLE clerk');
		$g->ready('b');
		push @{ $g->{names} }, 'b';
		$g->sql('b', 'INSERT INTO owned VALUES (1)');
		$g->sync;
		$g->same('owned');
		is($g->sql('b', 'SELECT referencing, foreign_key FROM replp2p.fk_violations()'), 'child|{"parent": 99}',
			'a row that references nothing blocks no join, and is listed');
		is($g->schema('b'), $g->schema('a'), 'the schema is the same, so the foreign key is valid');
		like($g->findings('b', 'orphans'), qr/child\.child_parent_fkey/, 'health() names the foreign key');
		like($g->findings('a', 'orphans'), qr/child\.child_parent_fkey/, 'the other node has found it without being asked');
		$g->sql('a', 'DELETE FROM child');
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM replp2p.fk_violations()'), 0, 'the row is corrected');
		is($g->findings('b', 'orphans'), '', 'and the finding is over');
	},

	'If a join or a leave waits for an open transaction, health() names its session' => sub {
		my $g = Replp2p->group(['a'], conf => "replp2p.blocker_timeout = 0\n",
			schema => 'CREATE TABLE t (id bigserial PRIMARY KEY)');

		$g->ddl('CREATE ROLE nobody LOGIN');
		$g->add_cluster('b');
		$g->sql('b', 'CREATE ROLE nobody LOGIN; CREATE EXTENSION IF NOT EXISTS replp2p');

		# Run statements as nobody, and leave the transaction open. Return the session and its PID.
		my sub blocker
		{
			my ($name, $sql) = @_;
			my $session = $g->node($name)->background_psql('postgres', extra_params => [ '-U', 'nobody' ]);

			$session->query_safe("BEGIN; $sql");
			return ($session, $session->query_safe('SELECT pg_backend_pid()'));
		}

		my sub names
		{
			my ($name, $pid, $what) = @_;

			ok($g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'process $pid\\M'"), $what);
		}

		my ($with_xid, $pid) = blocker('b', 'SELECT txid_current()');

		unlike($g->sql_as('postgres', 'b', sprintf(q{SET statement_timeout = '%d s'; SELECT replp2p.join_group('b', '%s', '%s')},
					$PostgreSQL::Test::Utils::timeout_default, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'))),
			qr/ERROR/, 'a node is created and admitted');
		names('b', $pid, 'health() names the transaction for which the join waits');
		$with_xid->quit;
		$g->ready('b');

		$g->sql_as('postgres', 'b', 'GRANT INSERT ON t TO nobody');
		my ($temporary) = blocker('b', 'CREATE TEMP TABLE x (i int PRIMARY KEY); INSERT INTO x VALUES (1)');
		(my $writer, $pid) = blocker('b', 'INSERT INTO t VALUES (2)');

		$g->sql('b', 'SELECT replp2p.leave_group()');
		names('b', $pid, 'health() names the writer for which a leave waits');
		$writer->quit;
		ok($g->eventually('a', q{SELECT status = 'left' FROM replp2p.members WHERE node_name = 'b'}),
			'a leave does not wait for a write to a temporary table');
		$temporary->quit;
	});

done_testing();
