# Three web servers with MediaWiki lose no edit of one page. They reach the leader through HAProxy.
# Only one instance creates the tables, because the installer takes no lock.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p::App;

my $app = Replp2p::App->new;
my $g = $app->group;
my $proxy = $app->proxy;
my $wiki = "$ENV{RP_APPS}/usr/share/mediawiki";
my ($modules) = glob "$ENV{RP_APPS}/usr/lib/php/2*";
my @php = ("$ENV{RP_APPS}/usr/bin/php", '-n', "-dextension_dir=$modules", '-dzend_extension=opcache', '-ddisplay_errors=0', '-dlog_errors=1',
	map { "-dextension=$_" } qw(ctype dom fileinfo iconv intl mbstring pgsql xml xmlreader));
$ENV{MW_CONFIG_FILE} = $app->path('LocalSettings.php');

sub instance
{
	my ($name, $port) = @_;
	my $http = PostgreSQL::Test::Cluster::get_free_port();

	$app->serve($http, "php_$name", $app->hosts($port // $proxy), @php, '-S', "127.0.0.1:$http", '-t', $wiki);
	return ($^X, 't/apps/editor.pl', 'mediawiki', $http);
}

sub faults
{
	my ($name) = @_;

	return $app->lost($name, <<'SQL');
SET search_path = mediawiki;
SELECT old_text FROM page JOIN slots ON slot_revision_id = page_latest JOIN content ON content_id = slot_content_id
	JOIN text ON content_address = 'tt:' || old_id WHERE page_title = 'List'
SQL
}

command_ok([ @php, "$wiki/maintenance/install.php", qw(--dbtype=postgres --dbserver=127.0.0.1 --dbname=postgres --dbuser=app),
		"--dbport=$proxy", '--confpath=' . $app->path(''), '--pass=only for this test', 'Test', 'Admin' ], 'MediaWiki creates its tables');
append_to_file($ENV{MW_CONFIG_FILE}, <<"PHP");
\$wgDBport = getenv('DB_PORT');
\$wgRateLimits = [];
\$wgCacheDirectory = '@{[ $app->path('cache') ]}';
PHP
run_log([ $app->hosts($proxy), @php, "$wiki/maintenance/edit.php", 'List' ], '<', \'Lines:') or die 'could not create the page';

$app->survives_kills(\&instance, \&faults);
$app->fails_without_leader(\&instance, \&faults);

done_testing();
