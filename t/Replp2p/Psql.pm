# Replp2p::Psql: a psql that stays connected, and runs one script after the other.
#
# Starting psql and a backend takes many times as long as most scripts of the tests. Each script still
# begins as in a new session: DISCARD ALL follows it, and an error or an open transaction ends psql.
package Replp2p::Psql;

use strict;
use warnings;

use File::Temp;
use POSIX ();
use PostgreSQL::Test::Utils;

my $MARK = '-- end of the commands for psql --';

# Start psql with this command line. It connects in the background.
sub new
{
	my ($class, @command) = @_;
	my $self = { map { $_ => File::Temp->new(DIR => $PostgreSQL::Test::Utils::tmp_check) } qw(script errors) };

	pipe(my $its_input, $self->{input}) && pipe($self->{output}, my $its_output) or die "pipe: $!";
	$self->{pid} = fork // die "fork: $!";
	if (!$self->{pid})
	{
		open(STDIN, '<&', $its_input) && open(STDOUT, '>&', $its_output) && open(STDERR, '>>', "$self->{errors}")
		  or POSIX::_exit(126);
		# else a client of IPC::Run would never see the end of its input
		POSIX::close($_) foreach grep { $_ > 2 } map { m{(\d+)$} } glob('/proc/self/fd/*');
		exec(@command, '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', '-') or POSIX::_exit(127);
	}
	return bless $self, $class;
}

# Return whether the server still answers in this session.
sub is_connected
{
	my ($self) = @_;
	return defined $self->_send('SELECT;');
}

# Run a script. Return its output, or undef if it failed. messages() has what psql said about it.
sub run
{
	my ($self, $script) = @_;

	$self->start($script);
	return $self->finish;
}

# The two halves of run(), for a script that runs in the background.
sub start
{
	my ($self, $script) = @_;

	open(my $file, '>', "$self->{script}") or die "$self->{script}: $!";
	print $file $script;
	close $file or die "$self->{script}: $!";
	$self->_write("\\i '$self->{script}'");
}

sub finish
{
	my ($self) = @_;
	my $output = $self->_read;

	chomp $output if defined $output;
	return $output;
}

# Forget all that a script has left in the session.
sub discard
{
	my ($self) = @_;
	$self->_send('DISCARD ALL;');
	$self->messages;
}

# Return the errors, warnings and notices since the last call.
sub messages
{
	my ($self) = @_;
	return '' unless -s "$self->{errors}";

	my $messages = slurp_file("$self->{errors}");
	truncate("$self->{errors}", 0);
	$messages =~ s/\Q$self->{script}\E/<stdin>/g;
	chomp $messages;
	return $messages;
}

# Give psql a line, and return what it prints. Return undef if psql ends.
sub _send
{
	my ($self, $line) = @_;

	$self->_write($line);
	return $self->_read;
}

sub _write
{
	my ($self, $line) = @_;
	local $SIG{PIPE} = 'IGNORE';

	syswrite($self->{input}, "$line\n\\echo '$MARK'\n");
	$self->{is_busy} = 1;
}

sub _read
{
	my ($self) = @_;
	local $/ = "$MARK\n";
	my $output = readline($self->{output});

	$self->{is_busy} = 0;
	return defined $output && chomp $output ? $output : undef;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $!);

	# the test has died of a timeout, and the statement may never end
	kill('TERM', $self->{pid}) if $self->{is_busy};
	close $self->{input} if $self->{input};
	waitpid($self->{pid}, 0);
}

1;
