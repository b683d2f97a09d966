# second-loss: while a former leader takes back a void commit, so many servers die that the majority needs its vote.
# The rest must commit again, and the former leader must come back, before these servers do. Other faults pause.
package Torture::Nemesis::SecondLoss;

use strict;
use warnings;

use parent 'Torture::Mishap';

use List::Util qw(shuffle);

use Torture::Cluster;
use Torture::Nemesis::Void;

sub name { 'second-loss' }
sub lasts { 20 }
sub lacking { Torture::Nemesis::Void::lacking(@_) }

sub fault
{
	my ($self, $group) = @_;
	my $what;

	$group->without_faults(sub {
		# no node takes rows from a leader whose clock is ahead by more than replp2p.max_clock_skew
		$group->set_clock($_, 0) foreach $group->{faked_clock} ? $group->names : ();
		my $former = $group->settle;

		$what = Torture::Cluster::locked(sub { $self->lose_twice($group, $former) }, $group->clusters);
	});
	return $what;
}

sub lose_twice
{
	my ($self, $group, $former) = @_;
	my $session = eval { Torture::Nemesis::Void::migration_begin($former, 0) } or return undef;
	my $leader;

	Torture::Nemesis::Void::commit_strand($former, $session);
	$group->retry('no second leader', sub { $leader = $group->leader });
	$former->start_again;
	$group->retry('the former leader does not rewind',
		sub { $former->value(q{SELECT status = 'rewinding' OR replp2p.is_ready() FROM replp2p.local_node}) eq 't' });

	my @lost = shuffle grep { $_ != $former && $_ != $leader } $group->clusters;
	unshift @lost, $leader if rand() < 0.7;
	splice @lost, int(($group->{nodes} - 1) / 2);
	my $what = $lost[0] == $leader ? 'leader' : 'follower';
	$self->log($group, join ' ', "$what:", map { $_->name } @lost);
	$_->kill_all foreach @lost;
	$group->retry('no commit after the second loss', sub { $group->leader->session(5)->query('UPDATE migration SET version = 0 WHERE version = 0'); 1 });
	$group->retry('the former leader stays out', sub { $former->value('SELECT replp2p.is_ready()') eq 't' });
	$_->start_again foreach @lost;
	return $what;
}

1;
