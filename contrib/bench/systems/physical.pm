# Built-in physical replication: each receiver is a standby, which accepts no writes.
package System::physical;

use strict;
use warnings;

use parent -norequire, 'Bench::System';

sub set_up { }
sub receivers_write { return 0 }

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
	return 'apply' if $process->{type} eq 'startup';
	return $1 if $process->{type} =~ /^(walsender|walreceiver)$/;
	return undef;
}

sub ways
{
	return (
		[ '',
			sub { setting_change($_[0], "SET primary_conninfo = ''") },
			sub { },
			sub { setting_change($_[0], 'RESET primary_conninfo') } ],
		[ 'received',
			sub { $_[0]->sql('SELECT pg_wal_replay_pause()') },
			\&received,
			sub { $_[0]->sql('SELECT pg_wal_replay_resume()') } ]);
}

sub setting_change
{
	my ($receiver, $change) = @_;
	$receiver->sql("ALTER SYSTEM $change");
	$receiver->sql('SELECT pg_reload_conf()');
}

# Wait until the standby has stored all that the origin has committed.
sub received
{
	my ($receiver, $origin) = @_;
	my $lsn = $origin->sql('SELECT pg_current_wal_flush_lsn()');
	$receiver->poll("SELECT pg_last_wal_receive_lsn() >= '$lsn'", 'not received');
}

# The name of the first receiver in synchronous_standby_names.
sub synchronous { return 'b' }

sub quorum_set
{
	my ($self, $origin) = @_;
	$origin->standbys_set('ANY 1 (b, c)', 2);
}

1;
