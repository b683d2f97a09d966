# Torture::Wan: an emulated wide-area network with real TCP, for the tests and the bench. See wan.c.
#
#   my $why = Torture::Wan::enter($folder);    runs this program again, inside the network
#   Torture::Wan::address(2)                   by which others reach a server that has $CONF and $HBA
#   Torture::Wan::lines_set(delay_ms => 75)    a round trip takes 150 ms
#   Torture::Wan::forget()                     the present connections lose all further packets
#
# It needs no root, but a system that allows user namespaces, and the program ip.
package Torture::Wan;

use strict;
use warnings;

use File::Basename qw(dirname);
use POSIX qw(mkfifo);

our $CONF = "listen_addresses = '*'\n";
our $HBA = "host all all 10.77.0.0/24 trust\nhost replication all 10.77.0.0/24 trust\n";

my @NAMESPACE = qw(unshare --user --map-current-user --keep-caps --net sh -ec);
my $DEVICES = <<'SH';
PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
ip link add near type veth peer name far
ip address add 10.77.0.254/24 dev near
ip link set near arp off up
ip link set far up
SH

# Start this program again with these arguments, inside the network. There, the call returns nothing. Otherwise it
# returns only if the system cannot have such a network, and says why. The folder gets two files.
sub enter
{
	my ($folder, @arguments) = @_;

	return if $ENV{RP_WAN};
	system(@NAMESPACE, $DEVICES) == 0 or return 'this system allows no network namespace';
	system('gcc', '-O2', '-o', "$folder/wan", dirname(__FILE__) . '/../wan.c') == 0 or die "gcc failed\n";
	mkfifo($ENV{RP_WAN} = "$folder/wan.fifo", 0600) or die "$folder/wan.fifo: $!\n";
	# the command itself gets no rights in the namespace
	exec(@NAMESPACE, $DEVICES . 'exec "$@"', 'sh', "$folder/wan", $ENV{RP_WAN}, qw(setpriv --ambient-caps=-all),
		$^X, (map { "-I$_" } grep { !ref } @INC), $0, @arguments)
	  or die "unshare: $!\n";
}

sub address { return "10.77.0.$_[0]" }

# Set all lines, or only one. Options: line, delay_ms for each direction, kb a second, queue_ms.
sub lines_set
{
	my %option = (line => 0, delay_ms => 0, kb => 0, queue_ms => 300, @_);

	command("set @option{qw(line delay_ms kb queue_ms)}");
}

sub forget { command('forget') }

sub command
{
	open my $fifo, '>', $ENV{RP_WAN} or die "$ENV{RP_WAN}: $!\n";
	syswrite($fifo, "$_[0]\n") or die "$ENV{RP_WAN}: $!\n";
}

1;
