# clone: somebody starts a clone of a member elsewhere, and removes it after a while. Neither the
# member nor the group is disturbed.
#
#	files	the files were copied, which the clone can see itself
#	disk	the whole disk was copied: only other members can tell the clone that it is one
#
# The member applies nothing meanwhile. If what the clone acknowledges counted, the others would forget changes
# that the member lacks.
package Torture::Nemesis::Clone;

use strict;
use warnings;

use parent 'Torture::Mishap';

use Program;

sub name { 'clone' }
sub lasts { 25 }

sub make
{
	my ($self, $group) = @_;
	my $cluster = Torture::Nemesis::one_of($group->clusters);
	my $kind = Torture::Nemesis::one_of(qw(disk files));
	my $node = $cluster->name;
	my $clone;

	$group->without_faults(sub {
		$cluster->while_stopped(sub {
			$clone = $cluster->copy("$node.clone", $kind eq 'disk');
			$clone->move_to_port(Program::free_port());
		});
		# the others know the member again
		$group->sync(60);
		$cluster->query('SELECT replp2p.pause_apply()');
		$clone->start_again;
	});
	$self->wait_for(2 + rand(4));
	$group->insist($cluster, 'SELECT replp2p.resume_apply()', time + 60);
	return { what => $kind, clone => $clone, harmless => 1, named => qr/ clones .*node "$node" is running twice/ };
}

sub mend
{
	my ($self, $group, $fault) = @_;

	$fault->{clone}->stop('fast');
	$fault->{clone}->await_gone;
	$fault->{clone}->discard;
}

1;
