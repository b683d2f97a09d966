# The job queue pg-boss runs each job once. It reaches the leader through HAProxy.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p::App;

my $app = Replp2p::App->new;
my $g = $app->group;
my $proxy = $app->proxy;
$ENV{NODE_PATH} = "$ENV{RP_APPS}/node_modules";

sub instance
{
	my ($name, $port) = @_;
	return ($app->hosts($port // $proxy), 'node', 't/apps/pg-boss/worker.js');
}

# As in a restart of one server, a kill can leave one job of each instance active: the instance has got no answer
# when it took the job, or could not report its end. Such a job expires later.
sub faults
{
	my ($name) = @_;
	my %state = split /[|\n]/, $g->sql($name, q{SELECT id, state FROM pgboss.job WHERE name = 'mail'});
	my %runs;

	$runs{$_}++ foreach $app->printed('ran');
	my $repeated = grep { $_ > 1 } values %runs;
	my $active = grep { $_ eq 'active' } values %state;
	my $missed = grep { !$runs{$_} && ($state{$_} // '') ne 'active' } $app->printed('confirmed');

	return $app->lost($name, 'SELECT id FROM pgboss.job'),
	  $repeated ? "$repeated of " . keys(%runs) . ' jobs have run more than once' : (),
	  $missed ? "$missed jobs have not run" : (),
	  $active > $g->names * $Replp2p::App::KILLS ? "$active jobs are still active" : ();
}

# pg-boss creates this schema under its advisory lock.
my @both = $app->together('CREATE SCHEMA pgboss', instance('a'), 'start');
ok($_->{succeeded}, 'an instance starts together with another one') or diag($_->{output}) foreach @both;
$g->sync;
is(join(' ', $g->sql_all('SELECT count(*) FROM pgboss.version')), '1 1 1', 'they have created the schema once');

$app->survives_kills(\&instance, \&faults);
$app->fails_without_leader(\&instance, \&faults);

done_testing();
