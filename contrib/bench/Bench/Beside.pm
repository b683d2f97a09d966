# Bench::Beside: does other work hold up apply, or does apply hold up other work?
#
# deletes: a receiver catches up with inserts, while its own client changes other rows of the table.
# bulk: a receiver applies a large transaction, while another origin writes an unrelated row.
package Bench::Beside;

use strict;
use warnings;

use Bench::KeepUp;
use Bench::Load;
use Bench::Measures;

*now = \&Bench::Cluster::now;

my $INSERTS = 800_000;        # about two seconds for the fastest system
my $CLIENT_RATE = 1000;       # transactions a second
my $CLIENT_ROWS = 100_000;    # each of its transactions takes the next row
my $BULK_ROWS = 500_000;

# [title, table, statement of the client]. The first is the baseline.
my @VARIANTS = (
	[ 'beside updates', 'updated', 'UPDATE updated SET n = 1' ],
	[ 'beside deletes', 'deleted', 'DELETE FROM deleted' ],
	[ 'beside a trigger', 'touched', 'UPDATE touched SET n = 1' ]);

# The rows of the client have negative keys, and those of the backlog positive ones.
our $CREATE = join '', map { <<"SQL" } @VARIANTS;
CREATE TABLE $_->[1] (id bigint PRIMARY KEY, n int, updated_at timestamptz);
INSERT INTO $_->[1] SELECT g, 0, now() FROM generate_series(-$CLIENT_ROWS, -1) g;
SQL

# These run on the receiver, because not every system copies functions.
my @TRIGGER = (
	"CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at := now(); RETURN NEW; END'",
	'CREATE TRIGGER touch BEFORE UPDATE ON touched FOR EACH ROW EXECUTE FUNCTION touch()');

# Take the measure beside_deletes, in a group that has the tables of $CREATE.
sub deletes
{
	my ($group, undef, $found) = @_;

	$group->{receivers}[0]->sql($_) foreach @TRIGGER;
	my @rates = map { variant_measure($group, $found, @$_) } @VARIANTS;
	$found->($VARIANTS[$_][0], 'time', 'by updates', $rates[0] / $rates[$_]) foreach 1 .. $#VARIANTS;
}

# Return the rate at which a backlog of inserts is applied beside a client's statement.
sub variant_measure
{
	my ($group, $found, $title, $table, $statement) = @_;
	my %load = (title => $title, tables => [], transactions => $INSERTS,
		write => sub { Bench::Load::backlog(@_, "INSERT INTO $table VALUES (i, 0, now());", '') },
		around_apply => sub { $found->($title, 'client', 'tx/s', client_run($group, $table, $statement, @_)) });

	$_->sql('CHECKPOINT') foreach @{ $group->{clusters} };
	my $rate = Bench::KeepUp::measure($group, $found, \%load);
	Bench::KeepUp::table_compare($group, $table, 'id > 0');
	return $rate;
}

# Run a function while a client of the receiver repeats a statement. Return the client's rate.
sub client_run
{
	my ($group, $table, $statement, $run) = @_;
	my $receiver = $group->{receivers}[0];
	my $script = Bench::Load::script($group, "\\set id :id - 1\n$statement WHERE id = :id;\n");

	# One client that waits for the disk might not reach the rate.
	local $ENV{PGOPTIONS} = '-c synchronous_commit=off';
	my $client = Bench::Load::pgbench_start($group, $receiver, '-M', 'prepared', '-f', $script, '-D', 'id=0',
		'-R', $CLIENT_RATE, '-T', $Bench::Cluster::LIMIT);
	my $succeeded = eval
	{
		$receiver->poll("SELECT NOT EXISTS (SELECT FROM $table WHERE id = -100 AND n = 0)", 'the client does not write');
		$run->();
		1;
	};
	my $error = $@;
	kill 'ALRM', $client->{pid};    # pgbench ends as if its time were over
	my ($count, $tps) = Bench::Load::pgbench_end($client);
	die $error if !$succeeded;
	die "the client has run out of rows\n" if $count > $CLIENT_ROWS;
	return $tps;
}

# Take the measure beside_bulk, in a group with two writers.
sub bulk
{
	my ($group, undef, $found) = @_;

	bulk_live($group, $found);
	$_->sql('CHECKPOINT') foreach @{ $group->{clusters} };
	bulk_beside_row($group, $found);
}

# Report how long a large transaction takes to become visible if no node is held back.
sub bulk_live
{
	my ($group, $found) = @_;
	my $arrived = bulk_write($group, 1);
	my $committed = now();

	$group->{receivers}[0]->poll($arrived, 'the large transaction does not arrive');
	$found->('bulk of two writers, live', 'bulk', 's', now() - $committed);
	Bench::Load::writers_caught_up($group);
}

# Report how long a row of the second writer takes, while the receiver applies a large transaction.
sub bulk_beside_row
{
	my ($group, $found) = @_;
	my ($system, $origin, $writer, $receiver) = (@$group{qw(system origin second_writer)}, $group->{receivers}[0]);
	my $way = ($system->ways)[-1];
	# In a mesh, the second writer is held back too, so that its row does not depend on the transaction.
	my @held = ($receiver, $system->can('mesh') ? $writer : ());

	Bench::Measures::hold({ %$group, receivers => [$_] }, $way) foreach @held;
	my $size = $receiver->sql("SELECT pg_relation_size('bulk')");
	my $bulk_arrived = bulk_write($group, $BULK_ROWS + 1);
	$way->[2]->($_, $origin) foreach @held;

	my $begun = now();
	$way->[3]->($receiver, $origin);
	$receiver->poll("SELECT pg_relation_size('bulk') > $size", 'apply does not begin');
	my $marker = Bench::Load::mark($writer);
	my $committed = now();
	die "the large transaction was applied before the row was written\n" if $receiver->sql($bulk_arrived) eq 't';
	my ($row_at, $bulk_at) = moments_true($receiver, "SELECT EXISTS (SELECT FROM marker WHERE id = $marker)", $bulk_arrived);

	$found->('bulk of two writers, stored', 'other row', 'ms', 1000 * ($row_at - $committed));
	$found->('bulk of two writers, stored', 'bulk', 's', $bulk_at - $begun);
	$way->[3]->($_, $origin) foreach grep { $_ != $receiver } @held;
	Bench::Load::writers_caught_up($group);
}

# Commit a large transaction with keys from $first on. Return a query that is true where it is visible.
sub bulk_write
{
	my ($group, $first) = @_;
	my $last = $first + $BULK_ROWS - 1;

	$group->{origin}->sql("INSERT INTO bulk SELECT g, repeat('x', 60) FROM generate_series($first, $last) g");
	return "SELECT EXISTS (SELECT FROM bulk WHERE id = $last)";
}

# Wait until all queries are true. Return for each the time at which it first was.
sub moments_true
{
	my ($cluster, @queries) = @_;
	my %at;

	while (my @open = grep { !$at{$_} } @queries)
	{
		$cluster->poll('SELECT ' . join(' OR ', map { "($_)" } @open), 'a transaction does not arrive');
		$at{$_} = now() foreach grep { $cluster->sql($_) eq 't' } @open;
	}
	return @at{@queries};
}

1;
