# Torture::Mishap: a nemesis whose faults stay until somebody mends them, as the documentation says. Such a
# class has, instead of fault($group),
#
#	make($group)			make a fault. Returns { what => for the table, named => a regular expression }, or
#							undef. With harmless => 1, the other nodes must not be disturbed at all
#	mend($group, $fault)	do what the documentation says
#	lasts					seconds that all this takes
#
# After each fault, writes stop. Then, within a minute, the nodes are equal, or health() on every node names
# the fault. After the mending they are equal, and health() reports nothing critical. Otherwise the nemesis dies,
# which is a finding.
#
# There is only one such fault at a time. Faults of other nemeses meet it, but not while anybody looks or mends.
package Torture::Mishap;

use strict;
use warnings;

use parent 'Torture::Nemesis';

use POSIX qw(strftime);
use Time::HiRes qw(sleep time);

use constant QUIET_SECONDS => 60;

sub rest { 5 }
sub lasts { 20 }

sub turn
{
	my ($self, $group, $code) = @_;

	return $group->gate('mishaps')->shut(sub {
		# there must be time to mend it
		return undef if $self->{over} || ($self->{end} && time + $self->lasts > $self->{end});
		return $code->();
	}, 0);
}

sub fault
{
	my ($self, $group) = @_;
	my $fault = $self->make($group) or return undef;

	$self->log($group, $fault->{what});
	# clients go on, and so do other nemeses
	$self->wait_for(1 + rand(4));
	$group->without_faults(sub {
		$group->without_writes(sub { $self->look($group, $fault) });
		$self->mend($group, $fault);
		$group->without_writes(sub { $self->look($group, { what => "$fault->{what}, mended" }) });
	});
	return $fault->{what};
}

# Repeat a step for some seconds beside the other nemeses, and then without them.
sub insist
{
	my ($self, $group, $step, $code) = @_;
	my $complaint = $self->name . " could not $step";

	$self->log($group, $step);
	eval { $group->retry($complaint, $code, 8) } or $group->without_faults(sub { $group->retry($complaint, $code) });
	$self->log($group, "$step: done");
}

# Nobody writes. Die if things do not become as they must be.
sub look
{
	my ($self, $group, $fault) = @_;
	my $like = $fault->{named};
	my $begun = time;
	my ($difference, @silent, $equal, $named);

	while (1)
	{
		$difference = $group->difference(2);
		@silent = $like ? $group->silent_nodes($like) : ();
		$equal = !$difference && ($like || !$group->critical);
		$named = $like && !@silent;
		last if $fault->{harmless} ? $equal && $named : $equal || $named;
		$self->give_up($group, $fault, $difference, @silent) if time > $begun + QUIET_SECONDS;
		sleep 0.2;
	}
	$self->log($group, sprintf('%s: %s after %.1f s', $fault->{what},
		join(' and ', $named ? 'named' : (), $equal ? 'equal' : ()), time - $begun));
}

sub give_up
{
	my ($self, $group, $fault, $difference, @silent) = @_;

	die join("\n", $self->name . " ($fault->{what}): " . QUIET_SECONDS . ' s after the last write',
		(map { "  $_" } grep { $_ } $difference), (map { "  health() of $_ does not name the fault" } @silent),
		(map { "  $_" } $group->all_findings)) . "\n";
}

# The times of faults and checks, for a human who looks at a run.
sub log
{
	my ($self, $group, $what) = @_;

	open my $file, '>>', "$group->{work}/mishaps.log" or die "mishaps.log: $!\n";
	syswrite $file, strftime('%H:%M:%S ', localtime) . $self->name . " $what\n";
}

1;
