# pairs: two statements of a web application change one new row on two nodes, and neither sees the other.
#
# Each transaction also inserts a receipt, so the checker knows which have committed. It runs them on a temporary
# table, which behaves as on a plain server: in both orders, and each one alone. The row must be one of these results.
package Torture::Workload::Pairs;

use strict;
use warnings;

use parent 'Torture::Workload';

use List::Util qw(any shuffle);

my $COLUMNS = 'private, stars, email, verified, state, qty, total, used';
my @STATEMENTS = (
	'UPDATE %s SET private = true WHERE id = %s',
	'UPDATE %s SET stars = stars + 1 WHERE id = %s RETURNING *',
	'UPDATE %s SET stars = 0 WHERE id = %s AND private',
	q{UPDATE %s SET email = 'New@example.com', verified = false WHERE id = %s},
	q{UPDATE %s SET verified = true WHERE id = %s AND email = 'Old@example.com'},
	'UPDATE %s SET email = lower(email) WHERE id = %s',
	q{UPDATE %s SET state = 'finished' WHERE id = %s AND state = 'running'},
	q{UPDATE %s SET state = 'killed', used = 2 WHERE id = %s AND state = 'running'},
	'UPDATE %s SET qty = qty + 2 WHERE id = %s',
	'UPDATE %s SET total = qty * 10 WHERE id = %s',
	'UPDATE %s SET used = 1 WHERE id = %s',
	'INSERT INTO %s AS r (id) VALUES (%s) ON CONFLICT (id) DO UPDATE SET qty = r.qty * 3',
	'DELETE FROM %s WHERE id = %s');

sub name { return 'pairs' }
sub is_optional { return 1 }

sub schema
{
	return <<'SQL';
CREATE TABLE repository (id text PRIMARY KEY, private bool DEFAULT false, stars int DEFAULT 5,
	email text DEFAULT 'Old@example.com', verified bool DEFAULT false, state text DEFAULT 'running', qty int DEFAULT 1,
	total int DEFAULT 0, used int DEFAULT 0);
CREATE TABLE pair_receipt (id text, side int, statement int, PRIMARY KEY (id, side));
SQL
}

sub step
{
	my ($self, $client) = @_;
	my $id = $client->mortal_id;
	my @nodes = ($client->{home}, (shuffle $client->others($client->{home}))[0]);

	return if $client->transact($nodes[0], $id, "INSERT INTO repository VALUES ('$id')") ne 'ok';
	my $token = $client->read($nodes[0], 'SELECT replp2p.current_token()') or return;
	$client->read($nodes[1], "SELECT replp2p.wait_for_token('$token->[0][0]', '2 s')") or return;
	foreach my $side (0, 1)
	{
		my $number = int rand @STATEMENTS;

		$client->read($nodes[$side], sprintf("BEGIN; $STATEMENTS[$number]; INSERT INTO pair_receipt VALUES ('$id', $side, $number)",
			'repository', "'$id'"));
	}
	$client->read($_, 'COMMIT') foreach shuffle @nodes;
	return;
}

# Return the row that these statements leave on one server.
sub result_of
{
	my ($session, @numbers) = @_;

	$session->query(q{DELETE FROM model; INSERT INTO model VALUES ('x')});
	$session->query(sprintf($STATEMENTS[$_], 'model', q{'x'})) foreach @numbers;
	return join '', map { $_->[0] } $session->query("SELECT ($COLUMNS)::text FROM model");
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my $session = ($group->clusters)[0]->session;
	my %results;

	$session->query('CREATE TEMPORARY TABLE model (LIKE repository INCLUDING ALL)');
	foreach ($session->query(<<"SQL"))
SELECT p.id, p.numbers, coalesce((SELECT ($COLUMNS)::text FROM repository r WHERE r.id = p.id), '')
FROM (SELECT id, string_agg(statement::text, ' ') AS numbers FROM pair_receipt GROUP BY id) p
SQL
	{
		my ($id, $numbers, $row) = @$_;
		my @numbers = split ' ', $numbers;
		my $gives = sub { ($results{"@_"} //= result_of($session, @_)) eq $row };

		if ($gives->(@numbers) || $gives->(reverse @numbers))
		{
			$self->{serial}++ if @numbers == 2;
		}
		elsif (any { $gives->($_) } @numbers)
		{
			$self->{lost}++;
		}
		else
		{
			$found->add('torn', "$id is '$row' after " . join(' and ', @STATEMENTS[@numbers]));
		}
	}
	$session->query('DROP TABLE model');
	$found->add('lost', 'no pair of statements has committed') unless $self->{serial};
	return;
}

sub summary
{
	my ($self) = @_;

	return sprintf('%d pairs ended as on one server; of %d, one statement has lost wholly', $self->{serial} // 0, $self->{lost} // 0);
}

1;
