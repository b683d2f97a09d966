# The checker of the torture's workload "lists" finds each anomaly in a small history, and none in a correct one.
use strict;
use warnings;
use Test::More;

use lib 'contrib/torture';
use Torture::Findings;
use Torture::Leader::History;

# Return the kinds of findings. A transaction is "ID BEGAN ENDED STEP ...", and ENDED is "-" unless a leader has answered.
sub kinds
{
	my ($final, @transactions) = @_;
	my $found = Torture::Findings->new;
	my %notes;

	foreach (@transactions)
	{
		my ($id, $began, $ended, @steps) = split;
		$notes{"txn:$id"} = "$began @steps";
		$notes{"end:$id"} = $ended if $ended ne '-';
	}
	Torture::Leader::History->new(\%notes, { map { split /=/ } split ' ', $final })->check($found);
	return join ', ', grep { $found->count($_) } @Torture::Findings::KINDS, @Torture::Findings::LEADER_KINDS;
}

is(kinds('1=a,b 2=b', 'a 1 2 1+ 1=a 2=', 'b 3 4 1=a 1+ 2+', 'c 5 6 1=a,b 2=b'), '', 'a serial history');
is(kinds('1=a 2=b', 'a 1 2 2= 1+', 'b 1 2 1= 2+'), 'cycle', 'write skew');
is(kinds('1=a 2=b', 'a 1 2 2= 1+', 'b 1 - 1= 2+'), 'cycle', 'also with a commit that got no answer');
is(kinds('1=a', 'a 1 2 2= 1+', 'b 1 - 1= 2+'), '', 'unless that does not count');
is(kinds('1=a,b 2=b,a', 'a 1 2 1+ 2+', 'b 1 2 1+ 2+'), 'cycle', 'appends in two orders');
is(kinds('1=a 2=b', 'a 1 9 2= 1+', 'b 2 3 2+', 'c 4 5 1= 2=b'), 'cycle', 'a cycle through a reader');
is(kinds('1=a', 'a 1 2 1+', 'b 3 4 1='), 'stale', 'a leader misses an acknowledged commit');
is(kinds('1=a', 'a 1 2 1+', 'b 3 - 1='), '', 'another node may');
is(kinds('1=c', 'a 1 - 1+', 'b 3 - 1=a', 'c 4 5 1+'), 'taken back', 'a void commit was seen');
is(kinds('1=a', 'a 1 - 1+ 2+'), 'torn', 'half of a transaction stays');
is(kinds('1=a 2=a', 'a 1 2 1+ 2+', 'b 3 - 1=a 2='), 'torn', 'half of a transaction was seen');
is(kinds('1=a,a', 'a 1 2 1+'), 'duplicated', 'a transaction was applied twice');
done_testing();
