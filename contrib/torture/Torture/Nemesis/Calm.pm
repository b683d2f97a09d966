# calm: other faults pause until all nodes have caught up, and for some seconds more. A command that needs
# all members can then begin, and the next faults hit it at any step.
package Torture::Nemesis::Calm;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use constant LEAST_SECONDS => 6;    # a restarted node needs about that long to vote

sub name { 'calm' }
sub is_optional { 1 }
sub rest { 3 }

sub turn
{
	my ($self, $group, $code) = @_;
	return $group->without_faults($code);
}

sub fault
{
	my ($self, $group) = @_;

	$group->retry('the nodes have not caught up', sub { $group->sync(10); 1 });
	$self->wait_for(LEAST_SECONDS * (1 + rand));
	return 'pause';
}

1;
