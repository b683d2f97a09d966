# table-locks: clients of all nodes read a sum, add to it and write it back, under a lock for the whole group.
#
# Each transaction also inserts a receipt with its amount, and with the sum that it has read. The sum has no merge, so two
# transactions that have read the same value lose an amount. Checked: the sum equals the receipts, under each lock and at
# the end; acknowledged receipts are on all nodes. That holds only if no nemesis cuts a line, or keeps a node away for
# replp2p.dead_after.
#
# For another kind of lock, derive a class with its own name(), table() and guard().
package Torture::Workload::TableLocks;

use strict;
use warnings;

use parent 'Torture::Workload';

sub name { return 'table-locks' }
sub is_optional { return 1 }
sub table { return 'locked_sum' }
sub unshared { my ($self) = @_; my $table = $self->table; return ($table, "${table}_receipts") }

# The statements with which a transaction begins, and takes the lock.
sub guard
{
	my ($self) = @_;
	my $level = ('READ COMMITTED', 'REPEATABLE READ')[ rand 2 ];
	my $mode = ('SHARE ROW EXCLUSIVE', 'EXCLUSIVE', 'ACCESS EXCLUSIVE')[ rand 3 ];

	return "SET TRANSACTION ISOLATION LEVEL $level; LOCK TABLE @{[ $self->table ]} IN $mode MODE";
}

sub schema
{
	my ($self) = @_;
	my $table = $self->table;

	return <<"SQL";
CREATE TABLE $table (id int PRIMARY KEY, total bigint NOT NULL);
INSERT INTO $table VALUES (1, 0);
CREATE TABLE ${table}_receipts (id text PRIMARY KEY, amount int NOT NULL, seen bigint NOT NULL);
SQL
}

sub step
{
	my ($self, $client) = @_;
	my $table = $self->table;
	my $id = $client->mortal_id;
	my $amount = 1 + int(rand(100));
	my $outcome = $client->transact($client->{home}, $id, $self->guard . <<"SQL");
;
INSERT INTO ${table}_receipts SELECT '$id', $amount, total FROM $table;
UPDATE $table SET total = (SELECT seen + amount FROM ${table}_receipts WHERE id = '$id');
SELECT total - (SELECT sum(amount) FROM ${table}_receipts) FROM $table
SQL

	return $client->count("refused $client->{sqlstate}") if $outcome eq 'failed';
	return if $outcome ne 'ok' || $client->{rows}[0][0] == ($client->{difference} // 0);
	$client->{difference} = $client->{rows}[0][0];
	$client->violation("lost: $table differs from its receipts by $client->{difference}, on $client->{home}");
	return;
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my $table = $self->table;

	foreach my $cluster ($group->clusters)
	{
		my $name = $cluster->name;
		my ($total, $receipts) = @{ ($cluster->query("SELECT total, (SELECT coalesce(sum(amount), 0) FROM ${table}_receipts) FROM $table"))[0] };

		$found->add($total < $receipts ? 'lost' : 'duplicated', "$table is $total and not $receipts, on $name") if $total != $receipts;
		$found->add('lost', "the transactions $_->[1] have all read $_->[0] in $table, on $name")
			foreach $cluster->query("SELECT seen, string_agg(id, ', ') FROM ${table}_receipts GROUP BY seen HAVING count(*) > 1");
		$self->ids_check($group, $cluster, "SELECT id FROM ${table}_receipts", $journal, $found);
	}
	return;
}

sub summary
{
	my ($self, $journal) = @_;
	return map { "$_: $journal->{counts}{$_}" } sort keys %{ $journal->{counts} };
}

1;
