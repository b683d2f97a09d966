# Three web servers with Redmine lose no edit of one wiki page. They find the leader among three hosts.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p::App;

my $app = Replp2p::App->new;
my $g = $app->group;
my $redmine = $app->path('redmine');
my @ruby = ('env', '-C', $redmine, qw(RAILS_ENV=production SECRET_KEY_BASE=test SCHEMA=/dev/null LC_ALL=C.UTF-8 /usr/bin/ruby));

sub instance
{
	my ($name, $port) = @_;
	my $http = PostgreSQL::Test::Cluster::get_free_port();

	$app->serve($http, "rails_$name", $app->hosts($port), @ruby, qw(bin/rails server -u webrick -b 127.0.0.1), '-p', $http, '-P', "$http.pid");
	return ($^X, 't/apps/editor.pl', 'redmine', $http);
}

sub faults { return $app->lost($_[0], 'SELECT text FROM wiki_contents') }

# Redmine writes in its own folder. The package has links to folders of the system there.
system_or_bail('cp', '-r', "$ENV{RP_APPS}/usr/share/redmine", $redmine);
unlink map { "$redmine/$_" } qw(Gemfile.lock instances config/database.yml);
system_or_bail('mkdir', '-p', map { "$redmine/instances/default/$_" } qw(config log tmp));
append_to_file("$redmine/Gemfile.local", "gem 'pg', '~> 1.2'\ngem 'webrick'\n");
append_to_file("$redmine/instances/default/config/database.yml", <<'YAML');
production:
  adapter: postgresql
  database: postgres
  username: app
  host: "<%= ENV['DB_HOST'] %>"
  port: "<%= ENV['DB_PORT'] %>"
  target_session_attrs: read-write
  connect_timeout: 2
YAML

# Rails creates its list of migrations without a lock, so the first one runs alone.
my @migrate = ($app->hosts, @ruby, 'bin/rails', 'db:migrate');
system_or_bail(@migrate, 'VERSION=1');
my @both = $app->together('LOCK schema_migrations', @migrate);
is_deeply([ sort { $a <=> $b } 1, map { $_->{output} =~ /^== (\d+) \w+: migrating/mg } @both ],
	[ sort { $a <=> $b } map { m{/0*(\d+)_\w+\.rb$} } glob "$redmine/db/migrate/*" ], 'two instances run each migration once');
my @refused = grep { !$_->{succeeded} } @both;
is(scalar @refused, 1, 'one of them succeeds');
like($refused[0]{output}, qr/ConcurrentMigrationError/, 'the other one finds its advisory lock');

system_or_bail($app->hosts, @ruby, 'bin/rails', 'runner', <<'RUBY');
Redmine::DefaultData::Loader.load('en')
Setting.rest_api_enabled = '1'
Setting.login_required = '0'
Role.anonymous.add_permission!(:edit_wiki_pages)
wiki = Project.create!(name: 'Test', identifier: 'test', is_public: true).reload.wiki
WikiPage.new(wiki: wiki, title: 'List').save_with_content(WikiContent.new(text: 'Lines:', author: User.anonymous))
RUBY

$app->survives_kills(\&instance, \&faults);
$app->fails_without_leader(\&instance, \&faults);

done_testing();
