# deploys: two sessions of each node change the schema all the time, by commands whose result depends on their order.
#
# Half of the commands run alone. The others run in a numbered transaction: it reads the last number from a function,
# replaces that function, and stores its number in a row. So two transactions get the same number unless the second
# one has seen the first. Checked: the numbers have no duplicate and no gap; all nodes have the same schema and roles;
# no command is left over; a client sees only the errors that the manual announces.
#
# The journal counts only the numbered transactions, because another command can succeed by changing nothing.
package Torture::Workload::Deploys;

use strict;
use warnings;

use parent 'Torture::Workload';

use List::Util qw(pairs sum0);
use Time::HiRes qw(sleep time);

use Torture::Schema;

# Seconds between two commands of a session, at most.
use constant PAUSE_SECONDS => 1.5;
# A run fails if numbered transactions succeed less often than once in so many seconds.
use constant STARVED_SECONDS => 10;

my $VIEW = 'CREATE VIEW priced AS SELECT id, cents FROM prices';
my $TOTALS = 'CREATE MATERIALIZED VIEW totals AS SELECT count(id) FROM prices';

# Each entry has a function that makes the SQL from a number, and can have
#
#	alone	it is never part of a numbered transaction
#	errors	the SQLSTATEs that a single server could give, too
my %COMMAND = (
	'column type' => { sql => sub {
		my $type = one_of(qw(int bigint numeric text));
		"DROP VIEW priced; ALTER TABLE prices ALTER cents TYPE $type USING (cents::bigint * 100 + $_[0]) % 999983; $VIEW" } },
	'add column' => { sql => sub { "ALTER TABLE prices ADD extra int DEFAULT $_[0]" }, errors => '42701' },
	'drop column' => { sql => sub { 'ALTER TABLE prices DROP IF EXISTS extra' } },
	default => { sql => sub { "ALTER TABLE prices ALTER x SET DEFAULT $_[0]" } },
	'swap columns' => { sql => sub { swap('ALTER TABLE prices RENAME %s TO %s', 'x', 'y') } },
	'swap tables' => { sql => sub { swap('ALTER TABLE %s RENAME TO %s', 'shelf1', 'shelf2') } },
	'swap labels' => { sql => sub { swap(q{ALTER TYPE color RENAME VALUE '%s' TO '%s'}, 'red', 'green') } },
	'swap sequences' => { sql => sub { swap('ALTER SEQUENCE %s RENAME TO %s', 'ticket1', 'ticket2') } },
	'swap functions' => { sql => sub { swap('ALTER FUNCTION %s RENAME TO %s', 'rate1', 'rate2') } },
	function => { sql => sub { 'CREATE OR REPLACE FUNCTION ' . one_of(qw(rate1 rate2)) . "() RETURNS int RETURN $_[0]" } },
	view => { sql => sub { "CREATE OR REPLACE VIEW priced AS SELECT id, cents FROM prices WHERE x > rate1() + $_[0]" } },
	'materialized view' => { sql => sub { "DROP MATERIALIZED VIEW totals; $TOTALS WHERE id <> '$_[0]'" } },
	grant => { sql => sub { 'GRANT ' . privilege() . ' TO ' . role() }, errors => '42704' },
	revoke => { sql => sub { 'REVOKE ' . privilege() . ' FROM ' . role() }, errors => '42704' },
	owner => { sql => sub { 'ALTER TABLE ' . one_of(qw(shelf1 totals ticket1)) . ' OWNER TO ' . one_of(qw(keeper1 keeper2)) } },
	'create role' => { sql => sub { 'CREATE ROLE ' . role() . " CONNECTION LIMIT $_[0]" }, errors => '42710' },
	'alter role' => { sql => sub { 'ALTER ROLE ' . role() . " SET work_mem = '$_[0]MB'" }, errors => '42704' },
	'drop role' => { sql => sub { sprintf 'DROP OWNED BY %s; DROP ROLE %1$s', role() }, errors => '42704 2BP01' },
	'swap roles' => { sql => sub { swap('ALTER ROLE %s RENAME TO %s', 'guest1', 'guest2') }, errors => '42704' },
	membership => { sql => sub { one_of('GRANT keeper1 TO ', 'REVOKE keeper1 FROM ') . role() }, errors => '42704' },
	index => { sql => sub { 'CREATE INDEX ' . index_name() . " ON prices (x) WHERE y > $_[0]" }, errors => '42P07' },
	'index concurrently' => { alone => 1, errors => '42P07',
		sql => sub { 'CREATE INDEX CONCURRENTLY ' . index_name() . " ON prices (y) WHERE x > $_[0]" } },
	'drop index' => { sql => sub { 'DROP INDEX IF EXISTS ' . index_name() } },
	'drop index concurrently' => { alone => 1, sql => sub { 'DROP INDEX CONCURRENTLY IF EXISTS ' . index_name() } },
	setval => { alone => 1, sql => sub { "SELECT setval('ticket1', @{[ int time ]})" } },
	refresh => { alone => 1, sql => sub { 'REFRESH MATERIALIZED VIEW totals' } });

sub name { 'deploys' }
sub is_optional { 1 }
sub needs { 'prices' }
sub sessions { 2 }
sub gate { 'deploys' }
sub prepare { $_[0]{began} = time }

sub schema
{
	return <<"SQL";
CREATE TABLE deploys (id text PRIMARY KEY, number int);
CREATE FUNCTION last_deploy() RETURNS int RETURN 0;
CREATE PROCEDURE deploy(id text) LANGUAGE plpgsql AS \$\$
DECLARE
	number int;
BEGIN
	EXECUTE format('COMMENT ON FUNCTION last_deploy IS %L', id);	-- waits for the turn
	EXECUTE 'SELECT last_deploy() + 1' INTO number;
	EXECUTE format('CREATE OR REPLACE FUNCTION last_deploy() RETURNS int RETURN %s', number);
	INSERT INTO deploys VALUES (id, number);
END \$\$;
CREATE FUNCTION rate1() RETURNS int RETURN 1;
CREATE FUNCTION rate2() RETURNS int RETURN 2;
CREATE SEQUENCE ticket1;
CREATE SEQUENCE ticket2;
CREATE ROLE keeper1;
CREATE ROLE keeper2;
GRANT SELECT ON prices TO keeper1, keeper2;
$VIEW;
$TOTALS;
SQL
}

sub one_of { return $_[ rand @_ ] }
sub role { return one_of(qw(guest1 guest2)) }
sub index_name { return 'prices_' . one_of(1 .. 3) }

sub privilege
{
	return one_of('SELECT ON priced', 'INSERT ON shelf1', 'UPDATE (x) ON prices', 'EXECUTE ON FUNCTION rate1', 'USAGE ON ticket1');
}

# Return the commands that exchange two names.
sub swap
{
	my ($format, $one, $other) = @_;
	return join '; ', map { sprintf $format, @$_ } pairs($one, 'swapped', $other, $one, 'swapped', $other);
}

sub step
{
	my ($self, $client) = @_;
	my $kind = one_of(sort keys %COMMAND);
	my $command = $COMMAND{$kind};
	my $sql = $command->{sql}->(1 + int rand 999);
	my $id = $client->mortal_id;
	my $has_succeeded;

	sleep rand PAUSE_SECONDS;
	if ($command->{alone} || rand() < 0.5)
	{
		$has_succeeded = $client->read($client->{home}, $sql);
	}
	else
	{
		# some have a lock already that the command of another node needs
		my $write = rand() < 0.2 ? "INSERT INTO prices (id, cents) VALUES ('d$id', '7');" : '';

		$has_succeeded = $client->transact($client->{home}, $id, $write . one_of("CALL deploy('$id'); $sql", "$sql; CALL deploy('$id')")) eq 'ok';
	}
	$client->count("done $kind") if $has_succeeded;
	Torture::Schema::error_judge($client, $sql, $command->{errors});
}

sub check
{
	my ($self, $group, $journal, $found) = @_;
	my $seconds = int(time - $self->{began});

	$found->add('lost', 'only ' . @{ $journal->{ok} } . " numbered transactions have succeeded in $seconds s")
		if @{ $journal->{ok} } < $seconds / STARVED_SECONDS;
	$found->add('diverged', $_) foreach Torture::Schema::differences($group);
	foreach my $cluster ($group->clusters)
	{
		my ($name, $last) = ($cluster->name, $cluster->value('SELECT last_deploy()'));
		my ($count, $greatest) = @{ ($cluster->query('SELECT count(DISTINCT number), max(number) FROM deploys'))[0] };

		$self->ids_check($group, $cluster, 'SELECT id FROM deploys', $journal, $found);
		$found->add('duplicated', "$_->[1] have the number $_->[0], on $name") foreach $cluster->query(
			q{SELECT number, string_agg(id, ' and ') FROM deploys GROUP BY number HAVING count(*) > 1});
		$found->add('torn', "$name has $count numbers up to $greatest, and its schema has $last")
			if $count != $last || $greatest != $last;
	}
}

sub summary
{
	my ($self, $journal) = @_;
	my %done = map { $_ => $journal->{counts}{"done $_"} // 0 } keys %COMMAND;

	return sum0(values %done) . ' commands have succeeded: ' . join(', ', map { "$_ $done{$_}" } sort keys %done),
		Torture::Schema::errors_summary($self, $journal);
}

1;
