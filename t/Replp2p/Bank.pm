# Replp2p::Bank: clients that write on the leader and read on each node, and note what they were told.
#
#   my $g = Replp2p->group([qw(a b c)], schema => Replp2p::Bank->schema);
#   my $bank = Replp2p::Bank->new($g);
#   $bank->start;
#   $bank->advances(10);    wait until ten more commits are confirmed
#   $bank->faults;          what the leader has lost, or ''
#   $bank->stop;
#
# Each transaction inserts a row into the table entry, with a key that its client chooses. Some also transfer
# money, or replace the client's row in the table token. The entries thus determine the other two tables.
# A client connects again after an error.
package Replp2p::Bank;

use strict;
use warnings;

use Carp qw(croak);
use List::Util qw(min);
use POSIX ();
use PostgreSQL::Test::Utils qw(append_to_file slurp_file);
use Replp2p::Leader;
use Time::HiRes qw(sleep);

my $WRITERS = 4;    # they are the clients 1 to 4, and commit() is client 0
my $ACCOUNTS = 20;
my $KEYS_PER_START = 1_000_000_000;
my $KEYS_SHOWN = 10;
my $RECONNECT_DELAY_S = 0.2;

my $LATEST_ENTRIES = <<"SQL";
SELECT c, (SELECT max(n) FROM entry WHERE client = c) FROM generate_series(1, $WRITERS) c \\watch 0.02
SQL

my $BROKEN_RULES = <<"SQL";
SELECT 'the sum of the accounts is ' || sum(balance) FROM account HAVING sum(balance) <> 0
UNION ALL
SELECT format('account %s differs from its transfers', id) FROM account FULL JOIN (
	SELECT id, sum(change) FROM entry, LATERAL (VALUES (source, -amount), (target, amount)) v (id, change)
	WHERE kind = 'transfer' GROUP BY id) e USING (id)
WHERE balance IS DISTINCT FROM coalesce(sum, 0)
UNION ALL
SELECT format('the token of client %s differs from its entries', c) FROM generate_series(1, $WRITERS) c
WHERE ARRAY(SELECT replaced FROM token WHERE client = c) <> ARRAY(SELECT count(*) FROM entry WHERE client = c AND kind = 'replace')
SQL

sub schema
{
	return <<"SQL";
CREATE TABLE entry (client int, n bigint, kind text, source int, target int, amount int, PRIMARY KEY (client, n));
CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL);
CREATE TABLE token (client int, n bigint, replaced bigint NOT NULL, PRIMARY KEY (client, n));
INSERT INTO account SELECT generate_series(1, $ACCOUNTS), 0;
INSERT INTO token SELECT generate_series(1, $WRITERS), 0, 0;
SQL
}

# The clients append keys to the files "confirmed" and "seen". The hashes of these names have those read so far.
sub new
{
	my ($class, $g) = @_;
	my $self = bless { g => $g, stem => "$PostgreSQL::Test::Utils::tmp_check/bank", pids => [], confirmed => {}, seen => {} }, $class;

	append_to_file("$self->{stem}.$_", '') foreach qw(confirmed seen);
	return $self;
}

sub start
{
	my ($self) = @_;
	my $g = $self->{g};
	my $n = ++$self->{starts} * $KEYS_PER_START;

	foreach my $client (1 .. $WRITERS)
	{
		$self->_client_start(all_hosts($g), 'confirmed', sub { _transaction($client, ++$n) });
	}
	$self->_client_start($_->connstr('postgres'), 'seen', sub { $LATEST_ENTRIES }) foreach $g->nodes;
	return;
}

sub stop
{
	my ($self) = @_;

	local $? = 0;    # a test may be exiting
	foreach my $pid (splice @{ $self->{pids} })
	{
		kill 'KILL', -$pid;
		waitpid $pid, 0;
	}
	return;
}

sub DESTROY
{
	my ($self) = @_;
	return $self->stop;
}

# Return the number of keys that were "confirmed" to a writer, or "seen" by a reader.
sub count
{
	my ($self, $how) = @_;
	my ($lines) = slurp_file("$self->{stem}.$how", $self->{offset}{$how} // 0) =~ /\A(.*\n|)/s;

	$self->{offset}{$how} += length $lines;
	$self->{$how}{$_} = 1 foreach $lines =~ /^(\d+\|\d+)$/mg;
	return scalar keys %{ $self->{$how} };
}

# Wait until this many further commits are confirmed. Die after a timeout.
sub advances
{
	my ($self, $commits) = @_;
	my $goal = $self->count('confirmed') + $commits;

	$self->{g}->wait_until(sub { $self->count('confirmed') >= $goal }) or croak "the clients do not commit\n" . leader_report($self->{g});
	return;
}

# Wait until a leader confirms a new entry, and return a query that is true on a node that has it.
sub commit
{
	my ($self) = @_;
	my $n = $self->_on_leader(sub { sprintf(q{INSERT INTO entry VALUES (0, %d, 'insert') RETURNING n}, ++$self->{attempts}) });

	$self->{confirmed}{"0|$n"} = 1;
	return "SELECT EXISTS (SELECT FROM entry WHERE client = 0 AND n = $n)";
}

# Return a line for each kind of entry that the leader lacks, and for each rule that its tables break.
sub faults
{
	my ($self) = @_;

	$self->count($_) foreach qw(confirmed seen);
	my %exists = map { $_ => 1 } split /\n/, $self->_on_leader(sub { 'SELECT client, n FROM entry' });
	my @faults = split /\n/, $self->_on_leader(sub { $BROKEN_RULES });

	foreach my $how (qw(confirmed seen))
	{
		my @lost = sort grep { !$exists{$_} } keys %{ $self->{$how} } or next;

		push @faults, @lost . " $how entries are lost: @lost[ 0 .. min($#lost, $KEYS_SHOWN - 1) ]";
	}
	return join "\n", @faults;
}

# Run the SQL that a function returns on the leader, until that succeeds. Return the result.
sub _on_leader
{
	my ($self, $sql) = @_;
	my $g = $self->{g};
	my ($result, $error);

	$g->wait_until(sub { ($g->nodes)[0]->psql('postgres', $sql->(), connstr => all_hosts($g), stdout => \$result, stderr => \$error) == 0 })
	  or croak "no leader answers: $error\n" . leader_report($g);
	return $result;
}

# Return a random transaction. psql prints its key only if the commit succeeds.
sub _transaction
{
	my ($client, $n) = @_;
	my $source = 1 + int rand($ACCOUNTS - 1);
	my $target = $source + 1 + int rand($ACCOUNTS - $source);    # this order of locks prevents deadlocks
	my $amount = int(rand 201) - 100;
	my @choices = (("INSERT INTO entry VALUES ($client, $n, 'insert');\n") x 2, <<"TRANSFER", <<"REPLACE");
BEGIN;
UPDATE account SET balance = balance - ($amount) WHERE id = $source;
UPDATE account SET balance = balance + ($amount) WHERE id = $target;
INSERT INTO entry VALUES ($client, $n, 'transfer', $source, $target, $amount);
COMMIT;
TRANSFER
BEGIN;
DELETE FROM token WHERE client = $client RETURNING replaced \\gset
INSERT INTO token VALUES ($client, $n, :replaced + 1);
INSERT INTO entry VALUES ($client, $n, 'replace');
COMMIT;
REPLACE

	return $choices[ rand @choices ] . "\\echo $client|$n\n";
}

# Start a process that feeds psql with what a function returns, for as long as the test runs.
sub _client_start
{
	my ($self, $connstr, $how, $script) = @_;
	my ($test, $seed) = ($$, int rand 1e9);
	my $pid = fork // croak "could not fork: $!";

	POSIX::setpgid($pid, $pid);
	return push @{ $self->{pids} }, $pid if $pid;

	local @SIG{qw(INT TERM PIPE)} = qw(DEFAULT DEFAULT IGNORE);
	srand $seed;
	# Release the pipes of kept sessions, which could otherwise not end. Perl still owns their descriptors.
	my $null = POSIX::open('/dev/null');
	POSIX::dup2($null, $_) foreach grep { $_ > 2 && -p "/proc/self/fd/$_" } map { m{(\d+)$} } glob('/proc/self/fd/*');
	open(STDOUT, '>>', "$self->{stem}.$how") and open(STDERR, '>>', "$self->{stem}.errors") or POSIX::_exit(1);
	while (getppid == $test)
	{
		_psql_feed($connstr, $script, $test);
		sleep $RECONNECT_DELAY_S;
	}
	return POSIX::_exit(0);
}

sub _psql_feed
{
	my ($connstr, $script, $test) = @_;

	open(my $psql, '|-', 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', '-', $connstr) or POSIX::_exit(1);
	1 while getppid == $test && print {$psql} $script->();
	return close $psql;
}

1;
