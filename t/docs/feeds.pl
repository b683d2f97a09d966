# Both examples of feeds.md work. The first line of each block says where it runs.
# Each group has one node. The test replaces only the hosts.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Text::ParseWords;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Program;

my $page = slurp_file('contrib/docs/feeds.md');
$ENV{PGPASSFILE} = PostgreSQL::Test::Utils::tempdir_short . '/pgpass';

# Run the blocks of a section. Each word for a place leads to a group, whose node is named as its host.
sub section_run
{
	my ($heading, %groups) = @_;
	my ($section) = $page =~ /^## $heading\n(.*?)^## /ms or die "no section $heading";
	my %dsn = map { my ($name) = $_->names; $name => Replp2p::dsn($_->node($name), undef, 'postgres') } values %groups;

	while ($section =~ /^```(sql|sh)\n(.*?)^```/msg)
	{
		my ($language, $block) = ($1, $2);

		if ($language eq 'sql')
		{
			first_sql($groups{$_}, $block) foreach grep { $groups{$_} } ($block =~ /^-- (.*)/)[0] =~ /\w+/g;
			next;
		}
		my (undef, @arguments) = map { s/^host=(\w+)\.example .*/$dsn{$1}/r } shellwords($block =~ s/\\\n//gr);
		program_like(\@arguments, 0, qr/./, "$heading: the groups become partners");
	}
}

my ($hq, $shop, $eu, $us) = map { feed_group([$_]) } qw(hq shop eu us);
tls_enable($_) foreach $hq, $us;

section_run('Shops', headquarters => $hq, shop => $shop);
arrives($shop, 'price', '(7,1,250,)', 'the shop has its price, without the cost');
arrives($hq, 'sale', '(7,1,250)', 'headquarters has the sale');

section_run('Regions', eu => $eu, us => $us);
arrives($_, 'supplier', '(eu,1,Alva) (us,1,Brook)', 'a region has both suppliers') foreach $eu, $us;

done_testing();
