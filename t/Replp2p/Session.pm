# Replp2p::Session: a client that keeps its locks between statements, and survives an error.
#
#   my $session = Replp2p::Session->new($g, 'a');
#   $session->run('SELECT pg_try_advisory_lock(1)')    't', or 'ERROR 55P03'
#   $session->start('SELECT pg_advisory_lock(1)')      returns when the statement waits for a lock
#   $session->finish                                   its result, as from run()
package Replp2p::Session;

use strict;
use warnings;

use Carp qw(croak);

sub new
{
	my ($class, $g, $name) = @_;
	my $psql = $g->node($name)->background_psql('postgres', on_error_stop => 0);
	my $self = bless { g => $g, name => $name, psql => $psql }, $class;

	$self->{pid} = $self->run("\\set VERBOSITY verbose\nSELECT pg_backend_pid()");
	return $self;
}

sub pid
{
	my ($self) = @_;
	return $self->{pid};
}

# Return the whole text of the last error.
sub error
{
	my ($self) = @_;
	return $self->{error};
}

sub run
{
	my ($self, $sql) = @_;
	my $output = $self->{psql}->query($sql);

	($self->{error}, $self->{psql}{stderr}) = ($self->{psql}{stderr}, '');
	return $self->{error} =~ /ERROR:\s+(\w{5})/x ? "ERROR $1" : $output =~ s/^\s+|\s+$//grx;
}

# Send statements, and return at once.
sub submit
{
	my ($self, $sql) = @_;

	$self->{psql}{stdin} .= "$sql;\n";
	$self->{psql}{run}->pump_nb while length $self->{psql}{stdin};
	return;
}

sub start
{
	my ($self, $sql) = @_;

	$self->submit($sql);
	$self->{g}->eventually($self->{name}, "SELECT wait_event_type = 'Lock' FROM pg_stat_activity WHERE pid = $self->{pid}")
	  or croak "$sql does not wait";
	return;
}

sub finish
{
	my ($self) = @_;
	return $self->run('');
}

# Return when the session has ended on the server.
sub quit
{
	my ($self) = @_;

	delete($self->{psql})->quit;
	$self->{g}->eventually($self->{name}, "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $self->{pid}");
	return;
}

sub DESTROY
{
	my ($self) = @_;

	local $? = 0;    # a test may be exiting
	local $@ = '';
	return if !$self->{psql} || ${^GLOBAL_PHASE} eq 'DESTRUCT';
	return eval { $self->{psql}{run}->kill_kill };
}

1;
