# Plants: break each rule in a copy of the sources of a model, and look whether its random histories notice that.
#
#   Plants::run(members => 8, seeds => 20_000, plants => [ [ name, file, right code, wrong code ], ... ]);
#
# The arguments of the program are a folder to work in, and the sources. ONLY=pattern tries some of the bugs.
# Exit status 0: all were noticed.
package Plants;

use strict;
use warnings;

use Cwd qw(abs_path);
use File::Basename qw(basename dirname);
use File::Path qw(make_path);

my $CHOOSER = abs_path(dirname(__FILE__) . '/../../dev/compiler');
chomp(my $COMPILER = qx{$CHOOSER});

# Write a file, and compile it if it is a C file.
sub _compile
{
	my ($name, $text, $members) = @_;

	open(my $file, '>', $name) or die "$name: $!\n";
	print $file $text;
	close($file);
	system($COMPILER, qw(-std=gnu23 -O2 -w -DNDEBUG -DP2P_MAX_VOIDS=4 -DP2P_RESERVE_SEQS=3 -DP2P_LOCK_BUCKETS=2), "-DP2P_MAX_MEMBERS=$members", '-c', $name) == 0 or die "$name does not compile\n" if $name =~ /\.c$/;
}

sub run
{
	my (%model) = @_;
	my ($folder, @sources) = @ARGV;
	my %text = map { local (@ARGV, $/) = $_; (basename($_) => scalar <>) } @sources;
	my $missed = 0;

	make_path($folder);
	chdir($folder) or die "$folder: $!\n";
	_compile($_, $text{$_}, $model{members}) foreach grep(/\.h$/, keys %text), grep(/\.c$/, keys %text);
	foreach my $plant (grep { $_->[0] =~ ($ENV{ONLY} // '.') } @{ $model{plants} })
	{
		my ($name, $file, $right, $wrong) = @$plant;
		my $pattern = join '\s+', map { quotemeta } split ' ', $right;
		my $planted = $text{$file};

		($planted =~ s/$pattern/$wrong/g) == 1 or die "$name: $file does not have this code exactly once\n";
		_compile('planted.c', $planted, $model{members});
		system($COMPILER, qw(-o planted planted.o), map { s/c$/o/r } grep { /\.c$/ && $_ ne $file } keys %text) == 0 or die "$name does not link\n";
		my ($found) = `./planted 1 $model{seeds}` =~ /^WRONG: (.*)/;
		print $found ? "ok - $name ($found)\n" : "not ok - $name\n";
		$missed++ unless $found;
	}
	exit($missed ? 1 : 0);
}

1;
