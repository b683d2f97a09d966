# Built-in physical replication: each receiver is a standby, which accepts no writes. For the measures
# synchronous and quorum.
package System::physical;

use strict;
use warnings;

use parent -norequire, 'Bench::System';

sub set_up { }

# A standby begins as a copy of the origin.
sub add_peer
{
	my ($self, $origin, $receiver) = @_;
	my $dsn = $origin->dsn;

	$receiver->stop('fast');
	$receiver->run('rm', '-rf', $receiver->{data});
	$receiver->run("$receiver->{bin}/pg_basebackup", '-D', $receiver->{data}, '-c', 'fast', '-d', $dsn);
	$receiver->configure;
	open my $file, '>>', "$receiver->{data}/postgresql.conf" or die "postgresql.conf: $!\n";
	print $file "primary_conninfo = '$dsn application_name=$receiver->{name}'\n";
	close $file or die "postgresql.conf: $!\n";
	open my $signal, '>', "$receiver->{data}/standby.signal" or die "standby.signal: $!\n";
	close $signal;
	$receiver->start;
}

sub role
{
	my ($self, $process) = @_;
	return $1 if $process->{type} =~ /^(walsender|walreceiver|startup)$/;
	return undef;
}

# The name of the first receiver in synchronous_standby_names.
sub synchronous { return 'b' }

sub quorum_set
{
	my ($self, $origin) = @_;
	$origin->standbys_set('ANY 1 (b, c)', 2);
}

1;
