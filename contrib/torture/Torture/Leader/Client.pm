# Torture::Leader::Client: a client that reads on its home node, and writes on any node that lets it.
#
# It does not ask which node leads, so the servers alone must keep it from a wrong one. It waits long
# for its home node, and only briefly for the others. So when a stopped leader continues, it still
# has clients, while other clients have written on its successor.
package Torture::Leader::Client;

use strict;
use warnings;

use parent 'Torture::Client';

use Time::HiRes qw(sleep);

sub timeout_s { return $_[1] eq $_[0]{home} ? 30 : 2 }

# Return the node for the next write.
sub target
{
	my ($self) = @_;
	my @names = $self->{group}->names;

	return $self->{group}->only_writer // (rand() < 0.03 ? $self->{home} : $self->{target}) // $names[ rand @names ];
}

# Run code in a transaction, and return the outcome as transact() does. The code gets the session.
sub write
{
	my ($self, $id, $isolation, $code) = @_;
	my $name = $self->{writes_on} = $self->target;
	my $session = $self->session($name);
	my $outcome = '';

	@$self{qw(error sqlstate)} = ();
	if ($session)
	{
		if (eval { $session->query("BEGIN ISOLATION LEVEL $isolation READ WRITE"); $code->($session); 1 })
		{
			$self->note("? $id");
			$outcome = $self->query($name, $session, 'COMMIT');
		}
		else
		{
			($outcome, @$self{qw(error sqlstate)}) = ('failed', $@, $session->{sqlstate});
			delete $self->{sessions}{$name} unless $self->{sqlstate} && eval { $session->query('ROLLBACK'); 1 };
		}
	}
	$self->note("+ $id") if $outcome eq 'ok';
	$self->note("- $id") if $outcome eq 'failed';
	$self->{target} = $outcome eq 'ok' || ($self->{sqlstate} // '') =~ /^(23|40)/ ? $name : undef;
	sleep 0.05 unless $self->{target};
	return $outcome;
}

# Note that a node has shown the work of these transactions.
sub saw
{
	my ($self, $where, @ids) = @_;
	$self->note("= saw:$_ $where") foreach grep { defined && !$self->{saw}{$_}++ } @ids;
}

1;
