# restore: the data directory of a node goes back to an older backup. The node refuses writes, and
# joins again.
#
#	files	the files were copied, which the node can see itself
#	disk	the whole disk went back, as with a snapshot of storage: only other members can tell
#
# The others have everything that the node has committed, so nothing may be lost. Clients of the workloads
# leave it before: they would read old rows, and take them for lost ones.
package Torture::Nemesis::Restore;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Time::HiRes qw(time);

use Torture::Cluster;

sub name { 'restore' }
sub lasts { 40 }
sub schema { 'CREATE TABLE restored (id text PRIMARY KEY);' }

sub make
{
	my ($self, $group) = @_;
	my $cluster = Torture::Nemesis::one_of($group->clusters);
	my $kind = Torture::Nemesis::one_of(qw(disk files));
	my $node = $cluster->name;
	my $backup;

	$group->without_faults(sub {
		$cluster->while_stopped(sub { $backup = $cluster->copy("$node.older", $kind eq 'disk') });
	});
	$self->wait_for(1 + rand(5));
	$group->without_faults(sub {
		$group->without_writes(sub {
			$group->insist($cluster, "INSERT INTO restored VALUES ('$node " . time . "') RETURNING id", time + 60);
			$cluster->close_to_clients;
			$group->sync(60);
		});
		$cluster->while_stopped(sub { $cluster->replace_by($backup) });
	});
	return { what => $kind, cluster => $cluster,
		named => qr/^$node own_log CRITICAL .*restored from an older backup/ };
}

# As recovery.md says under "Join again".
sub mend
{
	my ($self, $group, $fault) = @_;
	my $cluster = $fault->{cluster};
	my $node = $cluster->name;

	die "restore ($fault->{what}): node $node accepts writes that will be lost\n"
		if eval { $cluster->query("INSERT INTO restored VALUES ('lost')"); 1 };
	$cluster->query('SELECT replp2p.rejoin()');
	$cluster->query("SELECT replp2p.wait_for_ready('3 minutes')");
	$group->link_nodes($node);
	$cluster->open_to_clients;
}

1;
