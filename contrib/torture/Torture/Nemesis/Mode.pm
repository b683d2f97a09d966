# mode: the leader is switched off, and some seconds later on again, on any node.
#
# The workloads are wrong with several writers. So their clients keep writing on the last leader, until
# set_leader() has returned. The new leader must then have all that they wrote.
package Torture::Nemesis::Mode;

use strict;
use warnings;

use parent 'Torture::Mishap';

sub name { 'mode' }
sub lasts { 15 }

sub fault
{
	my ($self, $group) = @_;

	$group->without_faults(sub {
		$group->set_only_writer($group->settle->name);
		$group->gate('writes')->shut(sub { $group->sync(120) });
	});
	$self->insist($group, 'switch off', sub { $group->set_leader(undef) });
	$self->wait_for(1 + rand(4));
	$self->insist($group, 'switch on', sub { $group->set_leader(Torture::Nemesis::one_of($group->names)) });
	$group->set_only_writer(undef);
	return 'off and on';
}

1;
