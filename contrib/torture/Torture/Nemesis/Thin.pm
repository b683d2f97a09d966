# thin: one node is at a distant site. Its line has a delay and a limit, and its connections are reset again and again.
#
# The line carries less than the clients write. So replies are cut off in the middle, also those of a join.
package Torture::Nemesis::Thin;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use Torture::Nemesis::Partition;

my @KB_A_SECOND = (32, 128, 1024);

sub name { 'thin' }
sub rest { 4 }

sub fault
{
	my ($self, $group) = @_;
	my $site = Torture::Nemesis::one_of($group->names);
	my @pairs = Torture::Nemesis::Partition::both([$site], [ grep { $_ ne $site } $group->names ]);
	my $kb = Torture::Nemesis::one_of(@KB_A_SECOND);
	my $links = $group->links;

	$links->delay(25 + int(rand(125)), @pairs);
	$links->rate(@$_, $kb) foreach @pairs;
	foreach (0 .. rand(3))
	{
		$self->wait_for(2 + rand(4));
		$links->tear(@pairs);
	}
	$self->heal($group);
	return "$kb kB/s";
}

sub heal
{
	my ($self, $group) = @_;

	$group->links->rate(@$_, 0) foreach $group->links->pairs;
	$group->links->heal;
}

1;
