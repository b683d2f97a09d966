# foreign-keys: all nodes insert, update and delete a few rows of tables that reference each other.
#
# Each node has a writer and a reader. The reader looks for orphans by all keys in one snapshot. Once a
# minute, the dump of a random node must restore. The hot keys keep moving on, so that later writes do not
# cover a difference.
#
# Checked at the end: the nodes have the same displaced rows, each of these has a reason
# (Torture::Displaced), and apply is idle.
package Torture::Workload::ForeignKeys;

use strict;
use warnings;

use parent 'Torture::Workload';

use List::Util qw(sum0);
use POSIX ();
use Time::HiRes qw(sleep time);

use Program;
use Torture::Cluster;
use Torture::Displaced;

my $HOT_KEYS = 5;
my $KEYS_PER_SECOND = 1;
# Some transactions use the keys that were hot up to so many seconds ago. Their versions may have been dropped as stable.
my $COLD_SECONDS = 30;
# The writers begin their transactions at the same instants, so that they also conflict without a cut.
my $BEAT_SECONDS = 0.015;
my $TRANSACTIONS_PER_STEP = 4;
my $DUMP_SECONDS = 60;
my $SCRATCH = 'scratch';
# An idle apply worker uses at most this share of a processor.
my $IDLE_SHARE = 0.02;
my $IDLE_SECONDS = 2;
# Apply can take 30 seconds to retry a row that a client had locked.
my $REST_SECONDS = 45;

# Each table has the columns id (its key), code and note.
#
#	unique	code is unique
#	keys	the referencing columns, each with its parent, the referenced column if that is not id, and its actions.
#			cyclic: the key is part of a cycle of tables. indexed: the column has an index.
my %TABLE = (
	fk_customers => { unique => 1, keys => {} },
	fk_orders => { unique => 1, keys => {
		customer => { parent => 'fk_customers', delete => 'CASCADE', update => 'CASCADE', indexed => 1 } } },
	fk_lines => { keys => {
		ord => { parent => 'fk_orders', delete => 'NO ACTION', update => 'CASCADE' },
		ticket => { parent => 'fk_tickets', delete => 'CASCADE', update => 'NO ACTION' } } },
	fk_cards => { keys => {
		holder => { parent => 'fk_customers', column => 'code', delete => 'RESTRICT', update => 'CASCADE', indexed => 1 } } },
	fk_staff => { unique => 1, keys => {
		boss => { parent => 'fk_staff', delete => 'CASCADE', update => 'CASCADE', cyclic => 1, indexed => 1 },
		deputy => { parent => 'fk_staff', delete => 'SET NULL', update => 'SET NULL' } } },
	fk_teams => { unique => 1, keys => {
		customer => { parent => 'fk_customers', delete => 'SET DEFAULT', update => 'CASCADE' },
		leader => { parent => 'fk_people', delete => 'NO ACTION', update => 'CASCADE', cyclic => 1 } } },
	fk_people => { unique => 1, keys => {
		team => { parent => 'fk_teams', delete => 'CASCADE', update => 'CASCADE', cyclic => 1, indexed => 1 } } },
	fk_tickets => { unique => 1, keys => {
		assignee => { parent => 'fk_staff', delete => 'SET NULL', update => 'CASCADE', indexed => 1 },
		ord => { parent => 'fk_orders', delete => 'SET NULL', update => 'CASCADE' },
		team => { parent => 'fk_teams', delete => 'CASCADE', update => 'CASCADE' } } });
my @TABLES = sort keys %TABLE;
my @KEYS;
my $first_key;    # of the hot ones, for the current transaction

foreach my $table (@TABLES)
{
	my $keys = $TABLE{$table}{keys};

	$TABLE{$table}{keys} = [ map { +{ child => $table, name => $_, column => 'id', %{ $keys->{$_} } } } sort keys %$keys ];
	push @KEYS, @{ $TABLE{$table}{keys} };
}

my $ORPHANS = join ' UNION ALL ', map {
	"SELECT '$_->{child}', id, '$_->{name}', $_->{name} FROM $_->{child} c WHERE $_->{name} IS NOT NULL"
		. " AND NOT EXISTS (SELECT FROM $_->{parent} p WHERE p.$_->{column} = c.$_->{name})"
} @KEYS;

# Each kind of statement, as often as it is to be drawn.
my @STATEMENTS = ((\&row_insert) x 9, (\&reference_update) x 4, (\&code_update) x 2, \&note_update, \&key_update, (\&row_delete) x 2);

sub name { return 'foreign-keys' }
sub is_optional { return 1 }
sub sessions { return 2 }

sub schema
{
	return join '', (map { table_create($_) } @TABLES), map { key_create($_) } @KEYS;
}

sub table_create
{
	my ($table) = @_;

	return sprintf "CREATE TABLE $table (id int PRIMARY KEY, code int%s, note int%s);\n", $TABLE{$table}{unique} ? ' UNIQUE' : '',
		join '', map { ", $_->{name} int" } @{ $TABLE{$table}{keys} };
}

sub key_create
{
	my ($key) = @_;

	return "ALTER TABLE $key->{child} ADD FOREIGN KEY ($key->{name}) REFERENCES $key->{parent} ($key->{column})"
		. " ON DELETE $key->{delete} ON UPDATE $key->{update} DEFERRABLE;\n"
		. ($key->{indexed} ? "CREATE INDEX ON $key->{child} ($key->{name});\n" : '');
}

sub step
{
	my ($self, $client) = @_;
	my $id = "$client->{id}.$client->{step}";

	return orphans_find($client, $id) if $client->{number} >= $client->{count} / 2;
	$self->dump_if_due($client) if $client->{number} == 0;
	rows_write($client, "$id.$_") foreach 1 .. $TRANSACTIONS_PER_STEP;
	return;
}

sub rows_write
{
	my ($client, $id) = @_;
	my $age = rand() < 0.15 ? rand $COLD_SECONDS : 0;

	sleep $BEAT_SECONDS - POSIX::fmod(time, $BEAT_SECONDS);
	$first_key = int((time - $^T + $COLD_SECONDS - $age) * $KEYS_PER_SECOND);
	$client->transact($client->{home}, $id, join '; ', (rand() < 0.3 ? 'SET CONSTRAINTS ALL DEFERRED' : ()),
		map { one_of(@STATEMENTS)->(one_of(@TABLES)) } 0 .. rand 4);
	return;
}

sub orphans_find
{
	my ($client, $id) = @_;

	return if $client->transact($client->{home}, $id, $ORPHANS) ne 'ok';
	$client->violation("torn: row $_->[1] of $_->[0] lacks its $_->[2] $_->[3]") foreach @{ $client->{rows} };
	$client->count('reads');
	sleep 0.1;
	return;
}

#
# The statements of writers.
#

sub one_of
{
	my (@choices) = @_;
	return $choices[ rand @choices ];
}

sub hot_value { return $first_key + int rand $HOT_KEYS }

# Return SQL for a hot value that a column has, or NULL if there is none.
sub present_value
{
	my ($table, $column) = @_;
	return "(SELECT min($column) FROM $table WHERE $column >= " . hot_value() . ')';
}

sub reference
{
	my ($key) = @_;
	return rand() < 0.1 ? hot_value() : present_value(@$key{qw(parent column)});
}

sub row_insert
{
	my ($table) = @_;
	my $values = join ', ', hot_value(), hot_value(), 0, map { reference($_) } @{ $TABLE{$table}{keys} };

	return "INSERT INTO $table VALUES ($values)" . (rand() < 0.9 ? ' ON CONFLICT DO NOTHING' : '');
}

sub row_update
{
	my ($table, $column, $value) = @_;
	return "UPDATE $table SET $column = $value WHERE id = " . present_value($table, 'id');
}

sub reference_update
{
	my $key = one_of(@KEYS);
	return row_update(@$key{qw(child name)}, reference($key));
}

sub code_update
{
	my ($table) = @_;
	return row_update($table, 'code', hot_value());
}

sub note_update
{
	my ($table) = @_;
	return row_update($table, 'note', int rand 1_000_000);
}

sub key_update
{
	my ($table) = @_;
	return row_update($table, 'id', hot_value());
}

# Half of the deletes first remove the children that would forbid them.
sub row_delete
{
	my ($table) = @_;
	my $id = hot_value();
	my @forbidding = rand() < 0.5 ? () : grep { $_->{parent} eq $table && $_->{delete} =~ /NO ACTION|RESTRICT/ } @KEYS;

	return join '; ', (map { "DELETE FROM $_->{child} WHERE $_->{name} = (SELECT $_->{column} FROM $table WHERE id = $id)" } @forbidding),
		"DELETE FROM $table WHERE id = $id";
}

#
# Dumps.
#

# The first dump comes early enough for a short run. One that a fault has interrupted is repeated soon.
sub dump_if_due
{
	my ($self, $client) = @_;

	$self->{dump_at} //= time + $DUMP_SECONDS / 4;
	return if time < $self->{dump_at};
	my $cluster = $client->{group}->victim;
	my $error = dump_restore($cluster, "$client->{group}{work}/foreign-keys");

	$self->{dump_at} = time + (defined $error ? $DUMP_SECONDS : 1);
	$client->count('dumps') if defined $error && $error eq '';
	$client->violation('torn: the dump of ' . $cluster->name . " does not restore: $error") if $error;
	return;
}

# Restore a dump of the tables into a scratch database. Return the error, '' for none, or undef if a fault was in the way.
sub dump_restore
{
	my ($cluster, $path) = @_;
	my @server = ('-h', '127.0.0.1', '-p', $cluster->port, '-U', $Torture::Cluster::USER);

	unlink "$path.log";
	eval {
		$cluster->administrate("CREATE DATABASE $SCRATCH") unless $cluster->administrate("SELECT 1 FROM pg_database WHERE datname = '$SCRATCH'");
		1;
	} or return;
	Program::run("$path.log", {}, "$cluster->{bin}/pg_dump", @server, '-t', 'fk_*', '--no-sync', '-f', "$path.sql", $Torture::Cluster::DATABASE)
		or return;
	return '' if Program::run("$path.log", {}, "$cluster->{bin}/psql", @server, qw(-X -q -v ON_ERROR_STOP=1 -v VERBOSITY=verbose),
		'-c', 'BEGIN', '-f', "$path.sql", '-c', 'ROLLBACK', $SCRATCH);
	open my $file, '<', "$path.log" or die "$path.log: $!\n";
	my @lines = <$file>;
	close $file;
	# the classes 53 and 57 are a full disk, and a cancelled statement
	my ($error) = map { /ERROR: +((?!5[37]).{5}: .*)/ } @lines;
	return $error;
}

#
# The checks at the end.
#

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my $begun = time;

	eval { $group->retry('apply is not at rest', sub { rows_are_judged($group) && apply_is_idle($group) }, $REST_SECONDS) }
		or $found->add('dirty', $@);
	$self->{rest_seconds} = time - $begun;
	my ($first, @others) = map { Torture::Displaced->new($_, \%TABLE) } $group->clusters;

	$found->add('diverged', $_) foreach map { $first->differences($_) } @others;
	$found->add('diverged', "verify() finds $_->[0]") foreach $group->victim->query('SELECT v::text FROM replp2p.verify() v');
	$found->add('lost', $_) foreach map { $_->without_reason } $first, @others;
	$self->{rows} = $first->summary;
	$self->{conflicts} = $group->victim->value(<<'SQL');
SELECT coalesce(string_agg(conflict_type || ' ' || n, ', ' ORDER BY conflict_type), 'none')
FROM (SELECT conflict_type, count(*) AS n FROM replp2p.conflicts WHERE relation::text ~ '^fk_' GROUP BY 1) c
SQL
	foreach my $cluster ($group->clusters)
	{
		my $error = dump_restore($cluster, "$group->{work}/foreign-keys") // 'it could not be made or loaded';

		$found->add('torn', 'the last dump of ' . $cluster->name . " does not restore: $error") if $error;
	}
	return;
}

# Die unless each node has judged its displaced rows after all transactions.
sub rows_are_judged
{
	my ($group) = @_;
	my $judged = join ' AND ', map { "replp2p._is_judged('" . $_->value('SELECT replp2p.current_token()') . "')" } $group->clusters;

	$_->value("SELECT $judged") eq 't' or die $_->name . " has not judged its displaced rows\n" foreach $group->clusters;
	return 1;
}

# Die if apply works on some node.
sub apply_is_idle
{
	my ($group) = @_;
	my %before = map { $_->name => apply_seconds($_) } $group->clusters;

	sleep $IDLE_SECONDS;
	foreach my $cluster ($group->clusters)
	{
		my $share = (apply_seconds($cluster) - $before{ $cluster->name }) / $IDLE_SECONDS;

		die sprintf("it uses %.0f %% of a processor on %s\n", 100 * $share, $cluster->name) if abs $share > $IDLE_SHARE;
	}
	return 1;
}

# Return the processor time that the apply workers of a node have used.
sub apply_seconds
{
	my ($cluster) = @_;
	my @pids = $cluster->pids('apply') or die 'it does not run on ' . $cluster->name . "\n";

	return sum0(map { process_seconds($_) } @pids);
}

sub process_seconds
{
	my ($pid) = @_;

	open my $file, '<', "/proc/$pid/stat" or die "process $pid has ended\n";
	my @fields = split ' ', <$file> =~ s/.*\) //sr;
	close $file;
	return ($fields[11] + $fields[12]) / POSIX::sysconf(POSIX::_SC_CLK_TCK());
}

sub summary
{
	my ($self, $journal) = @_;
	my ($reads, $dumps) = map { $journal->{counts}{"$_ "} // 0 } qw(reads dumps);

	return map { $self->name . ": $_" } "$reads reads of all keys, and $dumps dumps restored meanwhile",
		sprintf('apply was seen at rest after %.1f s', $self->{rest_seconds}), $self->{rows}, "conflicts on one node: $self->{conflicts}";
}

1;
