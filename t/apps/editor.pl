# editor.pl mediawiki|redmine PORT
#
# A user of a wiki who reads a page over HTTP, adds a line, and saves it, again and again. The wiki refuses
# the edit if the page has changed meanwhile.
use strict;
use warnings;
use HTTP::Tiny;
use JSON::PP;
use Time::HiRes qw(sleep);

my ($wiki, $port) = @ARGV;
my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1', keep_alive => 0);
my $edit = { mediawiki => \&mediawiki_edit, redmine => \&redmine_edit }->{$wiki};

# Return the content of a response, or die if it reports an error.
sub answer
{
	my ($response) = @_;

	die "$response->{status} $response->{reason}\n" unless $response->{success};
	my $answer = decode_json($response->{content} || '{}');
	die "$answer->{error}{info}\n" if $answer->{error};
	return $answer;
}

sub mediawiki_edit
{
	my ($line) = @_;
	my $url = "http://127.0.0.1:$port/api.php?format=json&formatversion=2";
	my $page = answer($http->get("$url&action=query&titles=List&prop=revisions&rvprop=ids|content"))->{query}{pages}[0]{revisions}[0];
	my %form = (action => 'edit', title => 'List', text => "$page->{content}\n$line", baserevid => $page->{revid}, token => '+\\');

	answer($http->post_form($url, \%form))->{edit}{result} eq 'Success' or die "not saved\n";
}

sub redmine_edit
{
	my ($line) = @_;
	my $url = "http://127.0.0.1:$port/projects/test/wiki/List.json";
	my $page = answer($http->get($url))->{wiki_page};
	my $content = encode_json({ wiki_page => { text => "$page->{text}\n$line", version => $page->{version} } });

	answer($http->put($url, { headers => { 'Content-Type' => 'application/json' }, content => $content }));
}

$| = 1;
until (-e $ENV{RP_STOP})
{
	my $uuid = sprintf('%04x%04x-%04x-%04x-%04x-%04x%04x%04x', map { rand 65536 } 1 .. 8);

	print eval { $edit->($uuid); "confirmed $uuid\n" } // $@;
	sleep(rand 0.2);	# or the same editor could always win
}
