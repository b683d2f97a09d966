# handover: a planned change of the leader, by set_leader() on any node, or by a clean restart of its server.
package Torture::Nemesis::Handover;

use strict;
use warnings;

use parent 'Torture::Nemesis';

sub name { 'handover' }
sub rest { 4 }

sub fault
{
	my ($self, $group) = @_;
	my $leader = $group->next_leader or return undef;
	my $next = Torture::Nemesis::one_of(grep { $_ ne $leader->name } $group->names);

	if (rand() < 0.3)
	{
		$leader->while_stopped(sub { });
		return 'restart';
	}
	# the nemesis "mode" must know whether there is a leader
	return undef if $group->only_writer;
	return eval { $group->set_leader($next) } ? 'moved' : 'refused';
}

1;
