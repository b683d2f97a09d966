# Bench::Placement: what it costs that a table has replicas on two of four nodes.
#
# A client of a node without a replica is compared with a client of the node that has the rows, and with one that reads them through
# postgres_fdw. All are measured in turns on the same servers.
package Bench::Placement;

use strict;
use warnings;

use List::Util qw(max sum0);

use Bench::Load;

*now = \&Bench::Cluster::now;

my $REPLICAS = 2;
my $PARTITIONS = 32;
my $TURNS = 5;

my %STATEMENT = (
	select => 'SELECT abalance FROM %s WHERE aid = :id',
	update => 'UPDATE %s SET abalance = abalance WHERE aid = :id',
	count => 'SELECT count(*) FROM %s',
	limit => 'SELECT aid FROM %s ORDER BY aid DESC LIMIT 10');

# Make pgbench's tables, and a partitioned table of about so many MB.
sub fill
{
	my ($origin, $mb) = @_;

	$origin->pgbench_tables('dtgvp', 1);
	$origin->sql('CREATE TABLE event (id bigint PRIMARY KEY, body text) PARTITION BY HASH (id)');
	$origin->sql("CREATE TABLE event_$_ PARTITION OF event FOR VALUES WITH (modulus $PARTITIONS, remainder $_)") foreach 0 .. $PARTITIONS - 1;
	$origin->sql("INSERT INTO event SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, $mb * 1000) i");
	$origin->sql('VACUUM ANALYZE');
}

# Wait until each table has all its replicas and no others, as all nodes see it.
sub settle
{
	my ($tables, @nodes) = @_;

	$_->poll("SELECT count(*) = $tables * $REPLICAS AND bool_and(state = 'active') FROM replp2p.placements", 'replicas are still moving')
	  foreach @nodes;
}

# Return a node that has a replica of pgbench_accounts, and one that has none.
sub roles_find
{
	my (@nodes) = @_;
	my @names = map { $_->[0] }
	  $nodes[0]{session}->query(q{SELECT node_name FROM replp2p.placements WHERE relation = 'pgbench_accounts'::regclass});
	my ($holder) = grep { $_->name eq $names[0] } @nodes;
	my ($other) = grep { my $name = $_->name; !grep { $_ eq $name } @names } @nodes;

	return ($holder, $other);
}

# Return how many ms one client waits for a statement.
sub statement_ms
{
	my ($group, $node, $protocol, $statement, $seconds) = @_;
	my $script = "$group->{work}/by_key.sql";

	open my $file, '>', $script or die "$script: $!\n";
	print $file "\\set id random(1, 100000)\n$statement;\n";
	close $file or die "$script: $!\n";
	my (undef, $tps) = Bench::Load::pgbench_end(Bench::Load::pgbench_start($group, $node, '-M', $protocol, '-f', $script, '-T', $seconds));
	return 1000 / $tps;
}

sub latency
{
	my ($group, $size, $found) = @_;
	my ($holder, $other) = roles_find(@{ $group->{clusters} });
	my @ways = ([ 'local', $holder, 'pgbench_accounts' ], [ 'no replica', $other, 'pgbench_accounts' ], [ 'fdw', $other, 'foreign_accounts' ]);

	$other->sql(<<"SQL");
SET replp2p.replicate_ddl = off;
CREATE EXTENSION postgres_fdw;
CREATE SERVER holder FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$holder->{port}', dbname 'bench');
CREATE USER MAPPING FOR CURRENT_USER SERVER holder OPTIONS (user 'bench');
CREATE FOREIGN TABLE foreign_accounts (aid int, abalance int) SERVER holder OPTIONS (table_name 'pgbench_accounts');
SQL
	foreach my $case ([ 'select', 'prepared' ], [ 'select', 'simple' ], [ 'update', 'prepared' ], [ 'count', 'simple' ], [ 'limit', 'simple' ])
	{
		my ($kind, $protocol) = @$case;
		my %ms;

		foreach my $way ((@ways) x $TURNS)
		{
			my ($name, $node, $table) = @$way;
			push @{ $ms{$name} }, statement_ms($group, $node, $protocol, sprintf($STATEMENT{$kind}, $table), max(1, int($size->{seconds} / $TURNS)));
		}
		my %median = map { $_ => Bench::Load::percentile(50, sort { $a <=> $b } @{ $ms{$_} }) } keys %ms;
		$found->("placed, $kind, $protocol", $_->[0], 'us', 1000 * $median{ $_->[0] }) foreach @ways;
	}
	$other->sql('DROP EXTENSION postgres_fdw CASCADE; RESET replp2p.replicate_ddl');
}

# Large writes on the node without a replica: to the accounts, and to a table of the same kind that is on all nodes.
sub bulk
{
	my ($group, $found) = @_;
	my (undef, $other) = roles_find(@{ $group->{clusters} });
	my %large = (
		'UPDATE of 20,000 rows' => 'UPDATE %s SET abalance = abalance + 1 WHERE aid <= 20000',
		'COPY of 100,000 rows' => q{COPY %s (aid) FROM PROGRAM 'seq 100001 200000'});
	my @ways = ([ 'local', 'all_accounts' ], [ 'no replica', 'pgbench_accounts' ]);
	my %ms;

	$other->sql('CREATE TABLE all_accounts (LIKE pgbench_accounts INCLUDING ALL); INSERT INTO all_accounts SELECT * FROM pgbench_accounts');
	foreach my $way ((@ways) x $TURNS)
	{
		my ($name, $table) = @$way;

		foreach my $what (sort keys %large)
		{
			$other->sql('SELECT replp2p.wait_for_replication()');
			my $begun = now();
			$other->sql(sprintf $large{$what}, $table);
			push @{ $ms{$what}{$name} }, 1000 * (now() - $begun);
		}
		$other->sql($_) foreach "DELETE FROM $table WHERE aid > 100000", "VACUUM $table";
	}
	foreach my $what (sort keys %large)
	{
		$found->("placed, $what", $_->[0], 'ms', Bench::Load::percentile(50, sort { $a <=> $b } @{ $ms{$what}{ $_->[0] } })) foreach @ways;
	}
	$other->sql($_) foreach 'DROP TABLE all_accounts', 'SELECT replp2p.wait_for_replication()';
}

# pgbench's TPC-B-like transaction on all nodes. No transaction may be refused.
sub tpcb
{
	my ($group, $size, $found) = @_;
	my @nodes = @{ $group->{clusters} };
	my @clients = map { Bench::Load::pgbench_start($group, $_, '-M', 'prepared', '-c', 2, '-T', $size->{seconds}) } @nodes;
	my @results = map { [ Bench::Load::pgbench_end($_) ] } @clients;
	my $count = sum0(map { $_->[0] } @results);

	$_->poll("SELECT count(*) = $count FROM pgbench_history", 'transactions are missing') foreach @nodes;
	$found->('placed, TPC-B on all nodes', '', 'tx/s', sum0(map { $_->[1] } @results));
}

# Return the replicas of the partitions, each as "partition node".
sub replicas
{
	my ($node) = @_;
	return map { "@$_" } $node->{session}->query(q{SELECT relation, node_name FROM replp2p.placements WHERE relation::text ~ '^event_'});
}

# The disk space of the partitioned table, and which part of its replicas moves when a node is added.
sub growth
{
	my ($group, $found) = @_;
	my @nodes = (@{ $group->{clusters} }, $group->{spare});
	my %before = map { $_ => 1 } replicas($nodes[0]);
	my %mb;

	$group->{system}->add_peer($group->{origin}, $group->{spare});
	settle(1 + $PARTITIONS, reverse @nodes);    # the new node is the first to know that it gets replicas
	$found->('placed, a fifth node', 'moved', '% of replicas', 100 * grep({ !$before{$_} } replicas($nodes[0])) / keys %before);

	my %after = map { $_ => 1 } replicas($nodes[0]);
	foreach my $node (@nodes)
	{
		$mb{ $after{"$_->[0] $node->{name}"} ? 'replicas' : 'no replica' } += $_->[1] / 2**20
		  foreach $node->{session}->query(q{SELECT relid, pg_total_relation_size(relid) FROM pg_partition_tree('event') WHERE isleaf});
	}
	$found->('placed, disk of all nodes', $_, 'MB', $mb{$_}) foreach sort keys %mb;
}

# A node with a replica is killed. How long does a client of another node wait until it can write again?
sub takeover
{
	my ($group, $found) = @_;
	my ($holder, $other) = roles_find(@{ $group->{clusters} }, $group->{spare});
	my $update = 'UPDATE pgbench_accounts SET abalance = abalance WHERE aid = 1 RETURNING true';

	$other->sql($update);
	my $begun = now();
	$holder->stop('immediate');
	$other->poll("WITH u AS ($update) SELECT count(*) = 1 FROM u", 'no other holder answers');
	$found->('placed, a holder killed', 'next write', 's', now() - $begun);
}

sub measure
{
	my ($group, $size, $found) = @_;

	$group->{origin}->sql("SELECT replp2p.set_placement('$_', $REPLICAS)") foreach 'pgbench_accounts', 'event';
	settle(1 + $PARTITIONS, @{ $group->{clusters} });
	$_->sql('CHECKPOINT') foreach @{ $group->{clusters} };
	latency($group, $size, $found);
	bulk($group, $found);
	tpcb($group, $size, $found);
	growth($group, $found);
	takeover($group, $found);
}

1;
