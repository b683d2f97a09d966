# PgSession: a connection to a server on loopback, with trust authentication. Values are the server's texts.
#
#   my $s = PgSession->new($port, $user, $database);
#   my @rows = $s->query('SELECT 1, 2');    ([1, 2]); dies on an error
#   $s->prepare('p', 'SELECT $1::int');     a named statement, and its rows for one value:
#   my @rows = $s->execute('p', 1);         no parsing and no planning in the server
#   $s->start('SELECT 1');                  as query(), but without waiting:
#   @rows = $s->finish if $s->answered(1);  is there an answer within so many seconds?
#   $s->limit(60);                          from now on a server that is silent for so many
#                                           seconds counts as lost; also a fourth argument of new()
#   $s->{sqlstate}                          of that error; undef: the session is lost, and
#                                           nobody knows what has become of the query
package PgSession;

use strict;
use warnings;

use DBD::Pg qw(:async);
use DBI;
use IO::Select;
use Time::HiRes qw(time);

# A child process must not end the sessions of its parent.
my %ATTRIBUTES = (PrintError => 0, PrintWarn => 0, AutoInactiveDestroy => 1, pg_bool_tf => 1, pg_expand_array => 0,
	pg_enable_utf8 => 0, pg_prepare_now => 1, pg_placeholder_dollaronly => 1);

sub new
{
	my ($class, $port, $user, $database, $seconds) = @_;
	my $dsn = "dbi:Pg:host=127.0.0.1;port=$port;dbname=$database;sslmode=disable;gssencmode=disable;connect_timeout=" . ($seconds // 0);
	my $handle = DBI->connect($dsn, $user, undef, \%ATTRIBUTES) or die DBI->errstr . "\n";

	return bless { handle => $handle, seconds => $seconds }, $class;
}

# Run one or more statements. Return the rows of the last one as arrays, NULL as undef.
sub query
{
	my ($self, $sql) = @_;

	$self->start($sql);
	return $self->finish;
}

sub start
{
	my ($self, $sql) = @_;

	$self->{sqlstate} = undef;
	$self->{running} = $self->{handle}->prepare($sql, { pg_async => PG_ASYNC, pg_direct => 1, pg_server_prepare => 0 });
	$self->fail if !$self->{running} || !$self->{running}->execute;
	return;
}

# Has the server answered, or does it within so many seconds? undef means any time.
sub answered
{
	my ($self, $seconds) = @_;
	my $handle = $self->{handle};
	my $until = time + ($seconds // 0);

	# an error of the connection counts as an answer
	while (!$handle->pg_ready && $handle->{pg_socket} >= 0)
	{
		return 0 if defined $seconds && time >= $until;
		IO::Select->new($handle->{pg_socket})->can_read(defined $seconds ? $until - time : undef);
	}
	return 1;
}

sub finish
{
	my ($self) = @_;

	$self->answered($self->{seconds}) or die "connection lost: no answer\n";
	$self->{handle}->pg_result or $self->fail;
	return rows_of(delete $self->{running});
}

# The first column of the first row.
sub value
{
	my ($self, $sql) = @_;
	my ($row) = $self->query($sql);

	return $row ? $row->[0] : undef;
}

sub prepare
{
	my ($self, $name, $sql) = @_;

	$self->{prepared}{$name} = $self->{handle}->prepare($sql) or $self->fail;
	return;
}

# Run a prepared statement with its values as text.
sub execute
{
	my ($self, $name, @values) = @_;

	$self->{prepared}{$name}->execute(@values) or $self->fail;
	return rows_of($self->{prepared}{$name});
}

sub limit
{
	my ($self, $seconds) = @_;

	$self->{seconds} = $seconds || undef;
	return;
}

sub rows_of
{
	my ($statement) = @_;

	return $statement->{NUM_OF_FIELDS} ? @{ $statement->fetchall_arrayref } : ();
}

# Die with the first line of the last error.
sub fail
{
	my ($self) = @_;
	my $handle = $self->{handle};
	my ($state, $message) = ($handle->state, $handle->errstr // 'connection lost');

	$self->{sqlstate} = $handle->{pg_socket} >= 0 && $message =~ /\AERROR:/x ? $state : undef;
	die $message =~ s/\A(?:ERROR|FATAL):\s+//xr =~ s/\n.*//sxr . "\n";
}

1;
