# Replp2p::Power: servers on disks whose power a test can cut. contrib/dev/with-disks provides the disks.
#
#   my $g = Replp2p::Power->group([qw(a b c)]);   each server is on the disk of its name
#   $g->power_cut('a', 'b');    kill both servers at once; their disks lose all that was not flushed
#   $g->power_on('a');          start the server, with slow flushes of its WAL
package Replp2p::Power;

use strict;
use warnings;

use parent 'Replp2p';

use Carp qw(croak);
use File::Spec::Functions qw(rel2abs);
use IO::Socket::UNIX;
use PostgreSQL::Test::Utils qw(system_or_bail);

sub disk_folder
{
	my ($class, $name) = @_;
	return "$ENV{RP_DISKS}/$name";
}

# Cut the power of these disks, and wait until they are mounted again.
sub disks_cut
{
	my ($class, @names) = @_;
	my $socket = IO::Socket::UNIX->new(Peer => "$ENV{RP_DISKS}/power") or croak "could not reach with-disks: $!";

	print {$socket} "@names\n";
	(readline($socket) // '') eq "ok\n" or croak "could not cut the power of @names";
	return;
}

# The data directory moves before the server is a node. A node whose files have moved takes itself for a clone.
sub cluster
{
	my ($class, $name, %opt) = @_;
	my $node = $class->SUPER::cluster($name, %opt, durable => 1);
	my ($old, $new) = ($node->data_dir, $class->disk_folder($name) . '/pgdata');

	$node->stop;
	system_or_bail('mv', $old, $new);
	system_or_bail('sync', '--file-system', $new);
	symlink($new, $old) or croak "could not create $old: $!";
	_start($node);
	return $node;
}

sub power_cut
{
	my ($self, @names) = @_;

	$self->disks_cut(@names);
	foreach my $node (map { $self->node($_) } @names)
	{
		$node->disconnect;
		$node->{_pid} = undef;
	}
	return;
}

sub power_on
{
	my ($self, @names) = @_;

	_start($self->node($_)) foreach @names;
	return;
}

sub _start
{
	my ($node) = @_;
	my $library = rel2abs("$PostgreSQL::Test::Utils::tmp_check/slow_wal_flush.so");

	system_or_bail('gcc', '-shared', '-fPIC', '-o', $library, 't/leader/slow_wal_flush.c') unless -e $library;
	local $ENV{LD_PRELOAD} = $library;
	return $node->start;
}

1;
