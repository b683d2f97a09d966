# A node loads the files "terms" and "votes" of release 0.1.0, and refuses those of a later release.
#
# from_release.pl shows that the release reads what these sources write.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

# As 0.1.0 writes them on one of three nodes, after schema changes, and after a leader was switched on and off.
my %RELEASED = map { /^(?:terms|votes)$/ ? $_ : pack('H*', s/\s//gr) } (terms => <<'TERMS', votes => <<'VOTES');
0300000000000000ee251c81811cc038f1ba7651c2daec040100000003000000000000000100000000000000ee251c81
811cc038f1ba7651c2daec040100000000b80b0000038010d0f040a397f383bbf5d990c2370b010000000190e774c0ad
3f062cad341ce55faef3760100000002ee251c81811cc038f1ba7651c2daec04010000000401ee251c81811cc038f1ba
7651c2daec040100000004000000038010d0f040a397f383bbf5d990c2370b010000000190e774c0ad3f062cad341ce5
5faef3760100000001ee251c81811cc038f1ba7651c2daec0401000000010300000000000000010000000000000001ee
251c81811cc038f1ba7651c2daec0401000000040000000000000000000000a6a53def6a0f213033b8432b45541c03ce
f99458474f93f4713262b51dfea4af
TERMS
0200000000000000ee251c81811cc038f1ba7651c2daec04010000000000000000000000000000000000000000000000
000000000300000000000000010000000000000001018010d0f040a397f383bbf5d990c2370b01000000000000000000
0000000000000000000000000000000000000400000000000000010000000000000000002b2aa9ae190271ee57fc7197
70d2708a22569fd5770deb3914fa683117fc6028
VOTES

my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int)');
my $node = $g->node('a');
my $folder = $node->data_dir . '/replp2p/' . $g->sql('a', 'SELECT oid FROM pg_database WHERE datname = current_database()');

# Return a file with this content and format version.
sub versioned
{
	my ($content, $format) = @_;
	my $bytes = $content . pack('V', $format) . 'P2PVOTES';

	IPC::Run::run([qw(b2sum -l 256)], '<', \$bytes, '>', \my $hash) or die 'b2sum has failed';
	return $bytes . pack('H64', $hash);
}

sub restart_with
{
	my (%files) = @_;

	$node->stop;
	$node->log_forget;
	foreach my $name (keys %files)
	{
		unlink "$folder/$name";
		append_to_file("$folder/$name", $files{$name});
	}
	$node->start;
}

my %content = map { $_ => substr($RELEASED{$_}, 0, -32) } keys %RELEASED;
my $ADD = 'ALTER TABLE t ADD c%d int; INSERT INTO t VALUES (1)';

restart_with(%RELEASED);
$g->ready('a');
$g->sql('a', sprintf($ADD, 1));
unlike($node->log_text, qr/is damaged|newer release/, 'the files of 0.1.0 are loaded');
$node->stop;
my $votes = slurp_file("$folder/votes");
cmp_ok(unpack('Q<', $votes), '>', unpack('Q<', $RELEASED{votes}), 'the node continues to count its requests');
ok($votes eq versioned(substr($votes, 0, -44), 1), 'it writes format 1');

may_end(qr/was written by a newer release/);
foreach my $name (sort keys %content)
{
	# longer than any file of this release
	my $later = versioned($content{$name} . 'x' x 100_000, 2);

	restart_with($name => $later);
	ok( $g->wait_until(sub {
			$node->psql('postgres', 'INSERT INTO t VALUES (2)');
			$node->log_text =~ /ERROR: .*\/$name" was written by a newer release.*\n.*format 2.*\n.*HINT: +Install/;
		}),
		"$name: a later format is an error");
	isnt($node->psql('postgres', 'SET replp2p.ddl_lock_timeout = 500; ' . sprintf($ADD, 2)), 0, "$name: the node does not continue without it");
	unlike($node->log_text, qr/is damaged/, "$name: the file does not count as damaged");
	$node->stop;
	ok(slurp_file("$folder/$name") eq $later, "$name: it is not overwritten");
	restart_with($name => versioned($content{$name}, 1));
}
$g->ready('a');
$g->sql('a', sprintf($ADD, 3));
unlike($node->log_text, qr/is damaged|newer release/, 'files of format 1 are loaded');

done_testing();
