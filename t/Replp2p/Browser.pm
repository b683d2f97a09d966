# Drives Debian's Chromium by the WebDriver protocol.
package Replp2p::Browser;

use strict;
use warnings;
use HTTP::Tiny;
use IPC::Run;
use JSON::PP;
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Replp2p;

my @open;

END
{
	local $?;
	foreach my $browser (@open)
	{
		eval { $browser->call(DELETE => '') };
		$browser->{driver}->kill_kill;
	}
}

sub new
{
	my ($class) = @_;
	my $port = PostgreSQL::Test::Cluster::get_free_port();
	my $self = bless { url => "http://127.0.0.1:$port" }, $class;
	my @arguments = qw(--headless --no-sandbox --no-proxy-server --disable-gpu --disable-dev-shm-usage --hide-scrollbars);

	$self->{driver} = IPC::Run::start([ 'chromedriver', "--port=$port" ], '>&', '/dev/null');
	push @open, $self;
	Replp2p->wait_until(sub { eval { $self->call(GET => '/status')->{ready} } }) or die $@;
	$self->{url} .= '/session/'
	  . $self->call(POST => '/session', { capabilities => { alwaysMatch => { 'goog:chromeOptions' => { args => \@arguments } } } })->{sessionId};
	return $self;
}

sub call
{
	my ($self, $method, $path, $body) = @_;
	my $response = HTTP::Tiny->new(no_proxy => '127.0.0.1', timeout => 180)->request($method, "$self->{url}$path", $body ? { content => encode_json($body) } : {});

	$response->{success} or die "$path: $response->{content}";
	return decode_json($response->{content})->{value};
}

sub visit { return $_[0]->call(POST => '/url', { url => $_[1] }) }

# Load the page again, and run a script before those of the page.
sub reload_with
{
	my ($self, $script) = @_;

	$self->call(POST => '/goog/cdp/execute', { cmd => 'Page.addScriptToEvaluateOnNewDocument', params => { source => $script } });
	$self->call(POST => '/refresh', {});
}

# Return the value of a JavaScript expression.
sub value { return $_[0]->call(POST => '/execute/sync', { script => "return $_[1]", args => [] }) }

# Click the element that a CSS selector finds.
sub click
{
	my ($self, $selector) = @_;
	my ($element) = values %{ $self->call(POST => '/element', { using => 'css selector', value => $selector }) };

	$self->call(POST => "/element/$element/click", {});
}

# Press a key, which is given by its code in the protocol.
sub press
{
	my ($self, $key) = @_;

	$self->call(POST => '/actions', { actions => [ { type => 'key', id => 'keys', actions => [ map { +{ type => $_, value => $key } } qw(keyDown keyUp) ] } ] });
}

# Set the size of the screen, and the color scheme: light or dark.
sub device
{
	my ($self, $width, $height, $scheme) = @_;

	$self->call(POST => '/goog/cdp/execute', $_)
	  foreach { cmd => 'Emulation.setDeviceMetricsOverride', params => { width => 0 + $width, height => 0 + $height, deviceScaleFactor => 1, mobile => \0 } },
	  { cmd => 'Emulation.setEmulatedMedia', params => { features => [ { name => 'prefers-color-scheme', value => $scheme } ] } };
}

# Save a picture beside the logs of the test.
sub screenshot
{
	my ($self, $name) = @_;

	append_to_file("$PostgreSQL::Test::Utils::log_path/$name.png", decode_base64($self->call(GET => '/screenshot')));
}

1;
