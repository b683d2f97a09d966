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
	$self->insist($group, 'switch on', sub {
		writer_replace($group);
		$group->set_leader(Torture::Nemesis::one_of($group->names));
	});
	$group->set_only_writer(undef);
	return 'off and on';
}

# If the only writer has a void migration, it waits until the clients have repeated that on another node.
sub writer_replace
{
	my ($group) = @_;
	my $writer = $group->cluster($group->only_writer);
	my $waits = sub { $writer->value(q{SELECT count(*) FROM replp2p.health() WHERE heard IS NULL AND detail ~ 'another schema'}) };

	return unless eval { $waits->() };
	my ($next, @rest) = grep { $_->value('SELECT replp2p.is_ready()') eq 't' } $group->clusters;
	$group->gate('writes')->shut(sub {
		$next->query(sprintf(q{SELECT replp2p.wait_for_token('%s', '5 s')}, $_->value('SELECT replp2p.current_token()'))) foreach @rest;
		$group->set_only_writer($next->name) if $waits->();
	});
}

1;
