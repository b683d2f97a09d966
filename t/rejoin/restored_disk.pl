# After a start, writers wait until a member has confirmed that the node's files are current.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

my $SCHEMA = 'CREATE TABLE sale (id bigserial PRIMARY KEY)';
my $INSERT = 'INSERT INTO sale DEFAULT VALUES';

# Copy the files of b as a snapshot of its disk does, which keeps the inode of the key file.
sub snapshot_take
{
	my ($g) = @_;
	my $data = $g->node('b')->data_dir;
	my ($key) = map { substr $_, length $data } glob "$data/replp2p/*/node.key";

	system_or_bail('cp', '-a', $data, "$data.old");
	system_or_bail('ln', '-f', "$data$key", "$data.old$key");
	unlink "$data.old/postmaster.pid";
	return;
}

# Let b write a row, and start it from the snapshot. Return what the first writer gets.
sub write_after_restore
{
	my ($g) = @_;
	my $data = $g->node('b')->data_dir;

	$g->sql('b', $INSERT);
	$g->sync;
	$g->node('b')->stop;
	# a member publishes what it stores only once a second, and when it starts
	$g->node('a')->restart;
	$g->up('a');
	system_or_bail('rm', '-r', $data);
	rename "$data.old", $data or die $!;
	$g->node('b')->start;
	return ($g->node('b')->psql('postgres', $INSERT))[2];
}

cases([],
	'A node that goes back to a snapshot of its stopped server accepts no write' => sub {
		my $g = Replp2p->group([qw(a b)], schema => $SCHEMA);

		$g->node($_)->stop foreach qw(a b);
		$g->node('b')->start;
		is(($g->node('b')->psql('postgres', $INSERT))[2], '', 'a node that is alone writes');
		$g->node('a')->start;
		$g->sync;

		$g->node('b')->stop;
		snapshot_take($g);
		$g->node('b')->start;
		like(write_after_restore($g), qr/does not accept writes/, 'the first write is refused');
	},

	# No start has followed the snapshot, so only the number of its transactions tells the node.
	'So does one that goes back to a snapshot of its running server' => sub {
		my $g = Replp2p->group([qw(a b)], schema => $SCHEMA);

		$g->sql('b', $INSERT);
		$g->sync;
		my @processes = split ' ', $g->sql('b', 'SELECT pid FROM pg_stat_activity');
		kill 'STOP', @processes;
		snapshot_take($g);
		kill 'CONT', @processes;
		like(write_after_restore($g), qr/does not accept writes/, 'the first write is refused');
		ok($g->eventually('b', q{SELECT count(*) > 0 FROM replp2p.health() WHERE detail ~ 'older backup'}), 'health() says why');
	});

done_testing();
