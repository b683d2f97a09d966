# Runs the program replp2p.
package Replp2p::Program;

use strict;
use warnings;
use Exporter 'import';
use File::Spec::Functions qw(rel2abs);
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(program program_like program_start program_await program_stop);

my @running;
END { local $?; $_->{harness}->kill_kill foreach @running }

# Start the program. A reference among the arguments is its input. Its output collects in {out} and {err}.
sub program_start
{
	my $run = { out => '', err => '' };
	local $ENV{XDG_CACHE_HOME} = rel2abs($PostgreSQL::Test::Utils::tmp_check);

	$run->{timer} = IPC::Run::timeout(10 * $PostgreSQL::Test::Utils::timeout_default);
	$run->{harness} = IPC::Run::start([ 'replp2p', grep { !ref } @_ ], (grep { ref } @_, \'')[0], \$run->{out}, \$run->{err}, $run->{timer});
	$run->{pid} = $run->{harness}{KIDS}[0]{PID};
	push @running, $run;
	return $run;
}

# Wait until its output matches, and return the groups of the pattern.
sub program_await
{
	my ($run, $pattern) = @_;

	$run->{harness}->pump while "$run->{out}$run->{err}" !~ $pattern && $run->{harness}->pumpable;
	my @groups = "$run->{out}$run->{err}" =~ $pattern or die "no $pattern in: $run->{out}$run->{err}";
	return @groups;
}

# Send a signal, if any, and wait for the end. Sets {status}.
sub program_stop
{
	my ($run, $signal) = @_;

	kill $signal, $run->{pid} if $signal;
	$run->{harness}->finish;
	@running = grep { $_ != $run } @running;
	my ($status) = $run->{harness}->full_results;
	$run->{status} = $status & 127 ? "signal $status" : $status >> 8;
	print "$run->{out}$run->{err}";    # to the log of the test
	return $run;
}

sub program { return program_stop(program_start(@_)) }

# Test the exit status and the output of a run, and return it.
sub program_like
{
	my ($arguments, $status, $pattern, $name) = @_;
	my $run = program(@$arguments);
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	ok($run->{status} eq $status && "$run->{out}$run->{err}" =~ $pattern, $name) or diag "status $run->{status}: $run->{out}$run->{err}";
	return $run;
}

1;
