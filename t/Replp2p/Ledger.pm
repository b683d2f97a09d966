# Replp2p::Ledger: clients that write all the time, and note each write that was acknowledged.
#
#   my $g = Replp2p->group([ 'a', 'b' ], schema => Replp2p::Ledger->schema);
#   my $ledger = Replp2p::Ledger->start(a => $connstr, b => $other);
#   $ledger->advances('a');               wait until this client has written again
#   $ledger->stop;
#   $ledger->kept($g, 'after a restart'); tests: each node has each acknowledged write
#
# A client connects again after an error. The key comes from a sequence, so a number that is used twice loses a write.
package Replp2p::Ledger;

use strict;
use warnings;

use POSIX ();
use PostgreSQL::Test::Utils qw(slurp_file append_to_file);
use Replp2p::Cluster;
use Test::More;

my $ledgers = 0;

sub schema { return "CREATE TABLE ledger (id bigserial PRIMARY KEY, token uuid NOT NULL DEFAULT gen_random_uuid());\n" }

sub start
{
	my ($class, %connstr) = @_;
	my $self = bless { stem => "$PostgreSQL::Test::Utils::tmp_check/ledger" . ++$ledgers, names => [ sort keys %connstr ] }, $class;
	my $loop = 'while kill -0 $PPID; do psql -XAtq -v ON_ERROR_STOP=1 -f "$1.sql" "$3" >>"$1.$2" 2>>"$1.$2.errors"; sleep 0.2; done';

	append_to_file("$self->{stem}.sql", "INSERT INTO ledger DEFAULT VALUES RETURNING token \\watch 0.02\n");
	foreach my $name (keys %connstr)
	{
		append_to_file("$self->{stem}.$name", '');
		my $pid = fork // die "could not fork: $!";
		POSIX::setpgid($pid, $pid);
		exec('sh', '-c', $loop, 'ledger', $self->{stem}, $name, $connstr{$name}) or POSIX::_exit(1) if $pid == 0;
		push @{ $self->{pids} }, $pid;
	}
	return $self;
}

# Return the tokens that were acknowledged to some clients; by default to all.
sub tokens
{
	my ($self, @names) = @_;
	return map { slurp_file("$self->{stem}.$_") =~ /^([0-9a-f-]{36})$/mg } @names ? @names : @{ $self->{names} };
}

# Wait until some clients, by default all, have had five more writes acknowledged. Return false after a timeout.
sub advances
{
	my ($self, @names) = @_;
	my %before = map { $_ => scalar $self->tokens($_) } @names ? @names : @{ $self->{names} };
	return Replp2p::Cluster::wait_until(sub { !grep { $self->tokens($_) < $before{$_} + 5 } keys %before });
}

# Return the errors that a client has got.
sub errors
{
	my ($self, $name) = @_;
	return slurp_file("$self->{stem}.$name.errors");
}

sub stop
{
	my ($self) = @_;
	local $?;
	foreach my $pid (splice @{ $self->{pids} })
	{
		kill 'KILL', -$pid;
		waitpid $pid, 0;
	}
}

sub DESTROY { $_[0]->stop }

# Test that each node of a group gets each write that was acknowledged so far.
sub kept
{
	my ($self, $g, $what) = @_;
	my @tokens = $self->tokens or die 'no write was acknowledged';

	$g->sync;
	foreach my $name ($g->names)
	{
		my %there = map { $_ => 1 } split /\n/, $g->sql($name, 'SELECT token FROM ledger');
		is(scalar(grep { !$there{$_} } @tokens), 0, "$what: $name lacks no acknowledged write");
	}
}

1;
