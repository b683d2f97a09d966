# If a join or a leave has to wait for an open transaction, health() names its session.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], conf => "replp2p.blocker_timeout = 0\n", schema => 'CREATE TABLE t (id bigserial PRIMARY KEY)');

$g->ddl('CREATE ROLE nobody LOGIN');
$g->add_cluster('b');
$g->sql('b', 'CREATE ROLE nobody LOGIN; CREATE EXTENSION IF NOT EXISTS replp2p');

# Run statements as nobody, and leave the transaction open. Return the session and its PID.
sub holder
{
	my ($name, $sql) = @_;
	my $session = $g->node($name)->background_psql('postgres', extra_params => [ '-U', 'nobody' ]);

	$session->query_safe("BEGIN; $sql");
	return ($session, $session->query_safe('SELECT pg_backend_pid()'));
}

sub names
{
	my ($name, $pid, $what) = @_;

	ok($g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'process $pid\\M'"), $what);
}

my ($with_xid, $pid) = holder('b', 'SELECT txid_current()');

unlike($g->sql_as('postgres', 'b', sprintf(q{SET statement_timeout = '%d s'; SELECT replp2p.join_group('b', '%s', '%s')},
			$PostgreSQL::Test::Utils::timeout_default, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'))),
	qr/ERROR/, 'a node is created and admitted');
names('b', $pid, 'health() names the transaction for which the join waits');
$with_xid->quit;
$g->ready('b');

$g->sql_as('postgres', 'b', 'GRANT INSERT ON t TO nobody');
my ($temporary) = holder('b', 'CREATE TEMP TABLE x (i int PRIMARY KEY); INSERT INTO x VALUES (1)');
(my $writer, $pid) = holder('b', 'INSERT INTO t VALUES (2)');

$g->sql('b', 'SELECT replp2p.leave_group()');
names('b', $pid, 'health() names the writer for which a leave waits');
$writer->quit;
ok($g->eventually('a', q{SELECT status = 'left' FROM replp2p.members WHERE node_name = 'b'}), 'a leave does not wait for a write to a temporary table');
$temporary->quit;

done_testing();
