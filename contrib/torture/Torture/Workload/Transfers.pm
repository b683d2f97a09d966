# transfers: a bank with plain balances. The client locks two accounts, computes their new balances,
# and writes them with a receipt.
#
# In each snapshot the balances have the same sum. At the end, each balance agrees with the receipts.
# An account also has a large value, which changes now and then, and must agree with its seal.
package Torture::Workload::Transfers;

use strict;
use warnings;

use parent 'Torture::Leader::Workload';

use List::Util qw(shuffle sum0);

my $ACCOUNTS = 20;
my $BEGINNING = 1000;

sub name { 'transfers' }
sub committed { 'SELECT id FROM receipt' }

# A receipt has no key, so that one that is applied twice shows.
sub schema
{
	return <<"SQL";
CREATE TABLE receipt (id text, payer int, payee int, amount int, padding text);
CREATE TABLE wallet (id int PRIMARY KEY, balance int NOT NULL CHECK (balance >= 0), changed_by text,
	seal text DEFAULT md5(''), contract text DEFAULT repeat(md5(''), 100));
ALTER TABLE wallet ALTER contract SET STORAGE EXTERNAL;
INSERT INTO wallet SELECT i, $BEGINNING FROM generate_series(1, $ACCOUNTS) i;
SQL
}

sub change
{
	my ($self, $client, $id) = @_;
	my ($from, $to) = shuffle 1 .. $ACCOUNTS;
	my $padding = rand() < 0.01 ? 10_000 : 1;
	my $contract = rand() < 0.1 ? ", seal = md5('$id'), contract = repeat(md5('$id'), 100)" : '';

	$client->write($id, 'READ COMMITTED', sub {
		my ($session) = @_;
		my @rows = $session->query("SELECT * FROM wallet WHERE id IN ($from, $to) ORDER BY id FOR UPDATE");

		if (@rows != 2)
		{
			$client->violation("torn: $id has found " . @rows . " of 2 accounts on $client->{writes_on}");
			die "an account is missing\n";
		}
		my %balance = map { @$_[ 0, 1 ] } @rows;
		my $amount = int(rand($balance{$from} + 1));

		$client->saw('a leader', map { $_->[2] } @rows);
		$session->query(<<"SQL");
UPDATE wallet SET balance = $balance{$from} - $amount, changed_by = '$id'$contract WHERE id = $from;
INSERT INTO receipt SELECT '$id', $from, $to, $amount, string_agg(md5(i::text), '') FROM generate_series(1, $padding) i;
UPDATE wallet SET balance = $balance{$to} + $amount, changed_by = '$id' WHERE id = $to
SQL
	});
}

sub look
{
	my ($self, $client) = @_;
	my $rows = $client->read($client->{home}, 'SELECT balance, changed_by, contract = repeat(seal, 100) FROM wallet') or return;
	my $sum = sum0 map { $_->[0] } @$rows;

	$client->saw($client->{home}, map { $_->[1] } @$rows);
	$client->violation('torn: ' . @$rows . " balances add up to $sum") if $sum != $ACCOUNTS * $BEGINNING;
	$client->violation('torn: a contract does not agree with its seal') if grep { ($_->[2] // '') ne 't' } @$rows;
}

sub check_node
{
	my ($self, $cluster, $journal, $found) = @_;
	my $name = $cluster->name;

	$found->add('duplicated', "receipt $_->[0], on $name")
		foreach $cluster->query('SELECT id FROM receipt GROUP BY id HAVING count(*) > 1');
	$found->add('torn', "account $_->[0] has $_->[1] and not $_->[2], on $name") foreach $cluster->query(<<"SQL");
SELECT a.id, coalesce(balance::text, 'no row'), due FROM generate_series(1, $ACCOUNTS) a(id) LEFT JOIN wallet USING (id),
	LATERAL (SELECT $BEGINNING + coalesce(sum(CASE a.id WHEN payee THEN amount WHEN payer THEN -amount END), 0) FROM receipt) r(due)
WHERE balance IS DISTINCT FROM due
SQL
}

1;
