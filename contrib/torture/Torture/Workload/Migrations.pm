# migrations: each client is an instance of an application that migrates its schema, and inserts rows.
#
# A migration is due every few seconds. It runs under an advisory lock, and its commands depend only
# on its number. So the next leader repeats a void one. At the end, each node has
# the columns and indexes of the last migration.
package Torture::Workload::Migrations;

use strict;
use warnings;

use parent 'Torture::Leader::Workload';

my $SECONDS = 8;

sub name { 'migrations' }
sub committed { 'SELECT id FROM migrated' }
sub prepare { $_[0]{began} = time }

sub schema
{
	return <<'SQL';
CREATE TABLE migration (version int PRIMARY KEY);
CREATE TABLE migrated (id text PRIMARY KEY, n bigserial, c0 int DEFAULT 0);
CREATE INDEX migrated_c0 ON migrated (c0);
INSERT INTO migration VALUES (0);
SQL
}

sub change
{
	my ($self, $client, $id) = @_;

	$client->write($id, 'READ COMMITTED', sub {
		my ($session) = @_;
		my $version = version_lock($session);

		$session->query("INSERT INTO migrated (id) VALUES ('$id')");
		$session->query("UPDATE migrated SET c$version = -1 WHERE id = '$id'");
		migrate($session, $version) if time >= $self->{began} + ($version + 1) * $SECONDS;
	});
	$client->violation("torn: the schema does not have its version: " . $client->{error} =~ s/\n//r)
		if ($client->{sqlstate} // '') =~ /^42(701|703|P07)/;
}

# Keep other migrations away until the transaction ends, and return the number of the last one.
sub version_lock
{
	my ($session) = @_;
	return $session->value('SELECT pg_advisory_xact_lock(1); SELECT max(version) FROM migration');
}

sub migrate
{
	my ($session, $old) = @_;
	my $new = $old + 1;

	$session->query(<<"SQL");
ALTER TABLE migrated ADD c$new int DEFAULT $new, DROP c$old;
CREATE INDEX migrated_c$new ON migrated (c$new);
INSERT INTO migration VALUES ($new)
SQL
}

sub look
{
	my ($self, $client) = @_;
	my $rows = $client->read($client->{home}, 'SELECT id FROM migrated ORDER BY n DESC LIMIT 10') or return;

	$client->saw($client->{home}, map { @$_ } @$rows);
}

sub check_node
{
	my ($self, $cluster, $journal, $found) = @_;
	my $version = $cluster->value('SELECT max(version) FROM migration');
	my $names = join ' ', sort map { @$_ } $cluster->query(<<'SQL');
SELECT attname FROM pg_attribute WHERE attrelid = 'migrated'::regclass AND attname ~ '^c\d'
UNION ALL SELECT indexname FROM pg_indexes WHERE indexname ~ '^migrated_c'
SQL

	$found->add('torn', "after migration $version, " . $cluster->name . " has $names") if $names ne "c$version migrated_c$version";
}

1;
