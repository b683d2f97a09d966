# amnesia: a leader goes back to an older backup, of its files or of the whole disk, while clients write. It has
# then forgotten its promises, and the commits that it has acknowledged. It joins again by rejoin().
#
# Other faults pause meanwhile, since the group has no majority if a second voter fails.
package Torture::Nemesis::Amnesia;

use strict;
use warnings;

use parent 'Torture::Mishap';

sub name { 'amnesia' }
sub rest { 30 }

sub fault
{
	my ($self, $group) = @_;
	my $kind = Torture::Nemesis::one_of(qw(disk files));

	$group->without_faults(sub {
		my $leader = $group->settle;
		my $cluster = Torture::Nemesis::one_of(grep { $_ != $leader } $group->clusters);
		my $node = $cluster->name;
		my $backup;

		$cluster->while_stopped(sub { $backup = $cluster->copy("$node.older", $kind eq 'disk') });
		$group->retry("node $node does not lead", sub { $group->set_leader($node) });
		$self->wait_for(1 + rand(2));
		$group->settle;
		$self->log($group, "$kind of $node");
		$cluster->while_stopped(sub { $cluster->replace_by($backup) });
		$group->retry("node $node does not join again", sub { $cluster->query('SELECT replp2p.rejoin()'); 1 });
		$group->settle;
	});
	return $kind;
}

1;
