# rewrites: all nodes write a table, and now and then one of them gives it a new random key or new random values.
#
# Each transaction inserts a row, and marks the last row of its client. Some migrations lock the
# table before they close it, and are repeated. Checked: what was acknowledged is on every node, exactly once; no mark
# is lost; no table stays closed.
package Torture::Workload::Rewrites;

use strict;
use warnings;

use parent 'Torture::Workload';

use Time::HiRes qw(sleep);

use constant MIGRATION_SHARE => 0.03;
use constant ATTEMPTS => 3;

my @MIGRATIONS = (
	'ALTER TABLE rewritten ALTER v TYPE float8 USING random()',
	'ALTER TABLE rewritten DROP key, ADD key uuid PRIMARY KEY DEFAULT gen_random_uuid()',
	'ALTER TABLE rewritten DROP key; ALTER TABLE rewritten ADD key bigserial PRIMARY KEY',
	'ALTER TABLE rewritten ADD next uuid DEFAULT gen_random_uuid(); ALTER TABLE rewritten DROP key;'
	  . 'ALTER TABLE rewritten RENAME next TO key; ALTER TABLE rewritten ADD PRIMARY KEY (key)');

sub name { 'rewrites' }
sub is_optional { 1 }
sub sessions { 2 }
sub gate { 'deploys' }
sub unshared { 'rewritten' }

sub schema
{
	return <<'SQL';
CREATE TABLE rewritten (key bigserial PRIMARY KEY, id text, client text, followers int DEFAULT 0, v float8);
CREATE INDEX ON rewritten (client) WHERE followers = 0;
SQL
}

sub step
{
	my ($self, $client) = @_;
	my $id = $client->mortal_id;
	my $own = "$client->{id} " . ($id =~ /^(\w+\.\d+)/)[0];    # a new server may lack the last row
	my $migration = $MIGRATIONS[ rand @MIGRATIONS ];

	sleep rand 0.1;
	$client->transact($client->{home}, $id, "SET LOCAL lock_timeout = '5s';"
		. "UPDATE rewritten SET followers = 1 WHERE client = '$own' AND followers = 0;"
		. "INSERT INTO rewritten (id, client) VALUES ('$id', '$own')");
	foreach (rand() < MIGRATION_SHARE ? 1 .. ATTEMPTS : ())
	{
		next if !$client->read($client->{home}, "SET LOCAL lock_timeout = '5s'; SET LOCAL replp2p.ddl_lock_timeout = '3s'; $migration");
		$client->count('done rewrite');
		last;
	}
}

sub check
{
	my ($self, $group, $journal, $found) = @_;

	$found->add('lost', 'no migration has succeeded') if !$journal->{counts}{'done rewrite'};
	foreach my $cluster ($group->clusters)
	{
		my $name = $cluster->name;

		$self->ids_check($group, $cluster, 'SELECT id FROM rewritten', $journal, $found);
		$found->add('lost', "an update of client $_->[0], on $name")
		  foreach $cluster->query('SELECT client FROM rewritten WHERE followers = 0 GROUP BY client HAVING count(*) > 1');
		$cluster->query(q{SET LOCAL lock_timeout = '30s'; DELETE FROM rewritten WHERE false});
	}
}

sub summary { return ($_[1]{counts}{'done rewrite'} // 0) . ' rewrites have succeeded' }

1;
