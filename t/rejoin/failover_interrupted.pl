# A standby takes over although its join is interrupted, or a prepared transaction commits during it.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Failover;
use Replp2p::Ends;

may_end(qr/^gossip: the key file of this node belongs to another node/);

cases([],
	'A promoted standby that crashes at each step of its join publishes its unsent write once' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF,
			schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE log (id int)');
		my $rows = 'SELECT count(*), (SELECT count(*) FROM log) FROM item';
		my $standby = standby_add($g, 'standby');
		sends_nothing($g);
		$g->sql('a', 'BEGIN; INSERT INTO item VALUES (1); INSERT INTO log VALUES (1); COMMIT');
		my $points = 'leave_before_row,leave_after_row,join_between_snapshots,join_before_commit,join_after_commit,join_before_resend';
		$standby->append_conf('postgresql.conf', "restart_after_crash = on\nreplp2p.crash_point = '$points'");
		$standby->reload;
		$g->node('a')->stop('immediate');
		$standby->promote;
		$g->{nodes}{a} = $standby;
		ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'it accepts writes') or die unsent_report($g);
		$g->sync;
		is(join(' ', $g->sql_all($rows)), '1|1 1|1', 'the transaction is on both nodes, once') or diag unsent_report($g);
	},

	'If a promoted standby is lost during its join, its own standby takes over' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF,
			schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE log (id int)');
		my $rows = 'SELECT count(*), (SELECT count(*) FROM log) FROM item';
		my $standby = standby_add($g, 'standby');
		sends_nothing($g);
		$g->sql('a', 'BEGIN; INSERT INTO item VALUES (1); INSERT INTO log VALUES (1); COMMIT');
		my $second = Replp2p::Cluster->new('second', port => $g->node('a')->port);
		system_or_bail('pg_basebackup', '-R', '--no-sync', '--checkpoint=fast', '-d', $standby->connstr . ' application_name=second',
			'-D', $second->data_dir);
		$second->append_conf('postgresql.conf', 'port = ' . $second->port . "\nwal_retrieve_retry_interval = 100ms");
		$g->node('a')->stop('immediate');
		$second->start;
		stops_in_failover($g, $standby, 'join_before_commit');
		$standby->wait_for_catchup('second');
		$standby->stop('immediate');
		takes_over($g, $second);
		$g->sync;
		is(join(' ', $g->sql_all($rows)), '1|1 1|1', 'the transaction is on both nodes, once') or diag unsent_report($g);
	},

	'If a standby that was behind commits a prepared transaction, the nodes stay equal and the write is kept' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\nmax_prepared_transactions = 1\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE other (n int)');
		my ($primary, $standby) = ($g->node('a'), Replp2p::Cluster->new('standby'));
		$primary->backup('base');
		$standby->init_from_backup($primary, 'base', has_streaming => 1);
		$standby->start;
		$g->sql('a', sprintf("SELECT replp2p.set_node_dsn('a', 'host=127.0.0.1,127.0.0.1 port=%d,%d dbname=postgres user=peer')",
			$primary->port, $standby->port));
		$g->sql('a', q{BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'p'});
		$primary->wait_for_catchup($standby);
		$standby->safe_psql('postgres', q{ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()});
		$g->eventually('a', 'SELECT count(*) = 0 FROM pg_stat_replication');
		$g->sql('a', "INSERT INTO other VALUES (1);\n" x 100);
		$g->sync;
		$primary->stop('immediate');
		$standby->promote;
		$g->{nodes}{a} = $standby;
		$g->sql('a', q{COMMIT PREPARED 'p'});
		ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the standby takes over');
		$g->sync;
		$g->same('t');
		is($g->sql('a', q{SELECT lost_row FROM replp2p.conflicts WHERE relation = 't'::regclass}), '{"id": 1}',
			'the write is in conflicts');
	});

done_testing();
