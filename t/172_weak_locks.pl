# The weak locks that every role can take stop no join. If a join or a leave has to wait for a session, health() names it.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.blocker_timeout = 0\n", schema => 'CREATE TABLE t (id bigserial PRIMARY KEY)');

$g->ddl('CREATE ROLE nobody LOGIN; GRANT SELECT ON t_id_seq TO nobody');
$g->sql_as('postgres', 'a', 'GRANT EXECUTE ON FUNCTION replp2p.next_id() TO nobody');
$g->add_cluster('c');
$g->sql('c', 'CREATE ROLE nobody LOGIN; CREATE EXTENSION IF NOT EXISTS replp2p');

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

# PREPARE locks tables, and checks no privileges.
my $prepare = join '; ', map { "PREPARE $_ AS DELETE FROM replp2p.$_" } qw(members local_node join_pieces table_handlers);
my ($on_a) = holder('a', "$prepare; CREATE TEMP SEQUENCE s; SELECT replp2p.next_id(); SELECT FROM replp2p.sequences");
my ($on_b) = holder('b', $prepare);
my ($on_c) = holder('c', $prepare);
my ($with_xid, $pid) = holder('c', 'SELECT txid_current()');

is($g->sql('a', q{SELECT count(*) FROM pg_locks WHERE relation = 't_id_seq'::regclass}), 0, 'the view sequences keeps no lock');
is($g->sql('a', q{SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE usename = 'nobody' AND objid = 0}),
	0, 'a temporary sequence and next_id() keep none of our locks');

unlike($g->sql_as('postgres', 'c', sprintf(q{SET statement_timeout = '%d s'; SELECT replp2p.join_group('c', '%s', '%s')},
			$PostgreSQL::Test::Utils::timeout_default, $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()'))),
	qr/ERROR/, 'a node is created and admitted');
names('c', $pid, 'health() names the transaction for which the join waits');
$with_xid->quit;
$g->ready('c');
$g->sql('a', 'INSERT INTO t VALUES (1)');
ok($g->eventually($_, 'SELECT count(*) = 1 FROM t'), "rows after the admission arrive on $_") foreach 'b', 'c';

$g->sql('a', q{SELECT replp2p.set_conflict_handler('t', 'vector_clock')});
ok($g->eventually('b', 'SELECT bool_and(settled) FROM replp2p.table_handlers'), 'a change of a handler is settled');
$_->quit foreach $on_a, $on_b, $on_c;

$g->sql_as('postgres', 'c', 'GRANT INSERT ON t TO nobody');
my ($temporary) = holder('c', 'CREATE TEMP TABLE x (i int PRIMARY KEY); INSERT INTO x VALUES (1)');
(my $writer, $pid) = holder('c', 'INSERT INTO t VALUES (2)');

$g->sql('c', 'SELECT replp2p.leave_group()');
names('c', $pid, 'health() names the writer for which a leave waits');
$writer->quit;
ok($g->eventually('a', q{SELECT status = 'left' FROM replp2p.members WHERE node_name = 'c'}), 'a leave does not wait for a write to a temporary table');
$temporary->quit;

done_testing();
