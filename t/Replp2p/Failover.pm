# A synchronous standby of node a, and a failover to it.
package Replp2p::Failover;
use strict;
use warnings;
use Exporter 'import';
use PostgreSQL::Test::Utils;
use Replp2p::Ends;

our @EXPORT = qw(standby_add sends_nothing takes_over stops_in_failover unsent_report $FAILOVER_CONF);
our $FAILOVER_CONF = "replp2p.dead_after = 2\nmax_wal_senders = 6\n";

sub standby_add
{
	my ($g, $name) = @_;
	my ($primary, $standby) = ($g->node('a'), Replp2p::Cluster->new($name));

	may_end($SLOT_IS_MISSING);
	system_or_bail('pg_basebackup', '-R', '--no-sync', '--checkpoint=fast', '-d', $primary->connstr . " application_name=$name", '-D', $standby->data_dir);
	$standby->append_conf('postgresql.conf', 'port = ' . $standby->port);
	$standby->append_conf('postgresql.auto.conf', "synchronous_standby_names = ''");
	$standby->start;
	$g->sql('a', sprintf("SELECT replp2p.set_node_dsn('a', 'host=127.0.0.1,127.0.0.1 port=%d,%d dbname=postgres user=peer')", $primary->port, $standby->port));
	$g->set('a', 'synchronous_standby_names', $name);
	$g->eventually('a', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication}) or die 'not synchronous';
	$g->sync;
	$g->position_is_current('a');
	return $standby;
}

sub takes_over
{
	my ($g, $standby) = @_;

	$standby->promote;
	$g->{nodes}{a} = $standby;
	$g->eventually('a', 'SELECT replp2p.is_ready(true)') or die unsent_report($g);
}

# Promote a standby, and wait until its join worker has stopped at a crash point.
sub stops_in_failover
{
	my ($g, $standby, $point) = @_;

	$standby->append_conf('postgresql.conf', "replp2p.crash_point = 'stop:$point'");
	$standby->reload;
	$standby->promote;
	$g->{nodes}{a} = $standby;
	$standby->stopped_at($point);
}

sub unsent_report
{
	return $_[0]->sql('a', <<'SQL');
SELECT relation, conflict_type, message, count(*), min(left(lost_row::text, 60)) FROM replp2p.conflicts GROUP BY 1, 2, 3;
SELECT check_name, detail FROM replp2p.health() WHERE status <> 'OK';
SQL
}

# Node a still gets the changes of the others, but they cannot fetch its own.
sub sends_nothing
{
	my ($g) = @_;
	my $hba = $g->node('a')->data_dir . '/pg_hba.conf';
	my $rules = slurp_file($hba);

	unlink $hba;
	append_to_file($hba, "host all peer all reject\n$rules");
	$g->node('a')->reload;
	$g->eventually('a', q{SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE usename = 'peer'}) or die 'peers remain';
}

1;
