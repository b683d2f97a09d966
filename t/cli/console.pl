# The console in Chromium. Pictures of it are saved beside the logs; README.md shows the one after the failover.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Browser;
use Replp2p::Leader;
use Replp2p::Program;

plan skip_all => 'needs the package chromium-driver' unless -x '/usr/bin/chromedriver';

# The slower the browser is, the more conflicts the clients make in the meantime.
my $CONF = "replp2p.conflict_warning = 0\n";
my $g = Replp2p->group([ 'berlin', 'lisbon', 'boston' ], conf => "${CONF}replp2p.location = Europe\n",
	options => { boston => { conf => "${CONF}replp2p.location = America\n" } },
	schema => 'CREATE TABLE item (id int PRIMARY KEY, n int); INSERT INTO item VALUES (1, 0); CREATE TABLE archive (id int PRIMARY KEY)');
$ENV{REPLP2P_TOKEN} = 'a-token-for-the-console';
my $server = program_start(qw(serve --listen=0 --interval=1 --conflicts-as=postgres -d), $g->node('berlin')->connstr('postgres'));
my ($url) = program_await($server, qr{(http://\S+)\n});
my $browser = Replp2p::Browser->new;
sub text { return $browser->value("document.getElementById('$_[0]').textContent") }
sub count { return $browser->value("document.querySelectorAll('$_[0]').length") }
sub shows { my ($id, $pattern, $name) = @_; return ok($g->wait_until(sub { text($id) =~ $pattern }), $name) || diag text($id), text('failure') }

# The browser keeps a password from an address like one that its user enters.
$browser->visit($_) foreach $url =~ s{//(.*)}{//anybody:$ENV{REPLP2P_TOKEN}\@$1history}r, $url;
shows('verdict', qr/3 of 3 nodes active/, 'the page shows the group');
shows('picture', qr/Europe.*America.*berlin/, 'by location');
ok($g->wait_until(sub { count('.flow') == 5 && count('.cut') == 0 }), 'with the ways of the changes; those of boston cross to Europe once');

my $script = $g->node('berlin')->basedir . '/load.sql';
append_to_file($script, "UPDATE item SET n = n + 1;\n");
my @clients = map { $g->pgbench($_->[0], '-f', $script, '-R', $_->[1], '-T', 3600) } [ berlin => 60 ], [ lisbon => 30 ], [ boston => 10 ];
$g->sql('berlin', q{SELECT replp2p.set_placement('archive', nodes => '{berlin,lisbon}')});
shows('throughput', qr/berlin [1-9]/, 'it shows writes');
shows('conflicts', qr/public.item[1-9]/, 'conflicts');
shows('rows', qr/public.item .*kept1\d+lost by [a-z]+1\d/, 'single ones with both rows');
shows('placements', qr/public.archiveberlin, lisbon$/, 'and placements');
is(count('section[hidden] #feeds'), 1, 'without a partner, it has no card for feeds');
$g->ddl(q{CREATE ROLE shop; SELECT replp2p.add_partner('shop', role => 'shop'), replp2p.send_table('shop', 'item')});
shows('feeds', qr/shopsendpublic.item/, 'with one, it lists them');
is(count('section[hidden]'), 0, 'visibly');
$g->ddl(q{SELECT replp2p.drop_partner('shop')});

$g->set('berlin', 'replp2p.unreachable_peers', 'boston');
shows('routes', qr/between berlin and boston is cut.*boston gets the changes of berlin through lisbon/, 'a cut link, and the detour');
ok($g->wait_until(sub { count('.flow') == 4 && count('.cut') == 1 }), 'the picture has both');
shows('findings', qr/WARNING.*unreachable_peers/, 'so have the findings');

my %background;
foreach my $device ([ 1200, 1060, 'light' ], [ 1200, 1060, 'dark' ], [ 375, 1700, 'light' ])
{
	$browser->device(@$device);
	my $before = text('updated');
	$g->wait_until(sub { text('updated') ne $before }) or die 'the page stands still';
	is($browser->value('document.documentElement.scrollWidth'), $device->[0], "it fits a screen of @$device");
	$background{ $device->[2] } = $browser->value('getComputedStyle(document.body).backgroundColor');
	$browser->screenshot("console-$device->[0]-$device->[2]");
}
isnt($background{light}, $background{dark}, 'it follows the color scheme');
$g->halt($_) foreach @clients;
$g->set('berlin', 'replp2p.unreachable_peers', '');
ok($g->wait_until(sub { count('.cut') == 0 }), 'the link is back');

$g->sql('berlin', 'ALTER TABLE item RENAME TO "<img src=x>"');
$g->set('lisbon', 'replp2p.location', '<img src=y>');
shows('conflicts', qr/<img src=x>/, 'the name of a table is text');
shows('nodes', qr/<img src=y>/, 'so is a location');
$g->ddl('CREATE TABLE note (id bigint PRIMARY KEY, v text)');
$g->write_at_once(map { $_ => "INSERT INTO note VALUES (9007199254740993, '<img src=$_>')" } 'berlin', 'lisbon');
shows('rows', qr/kept9007199254740993<img src=lisbon>lost by berlin9007199254740993<img src=berlin>/, 'and a value, with all its digits');
is(count('img'), 0, 'none is markup');
is($browser->value("performance.getEntriesByType('resource').filter(r => !r.name.startsWith('$url')).length"), 0, 'it loads nothing from elsewhere');

$g->sync;
$g->change_alone('boston', '"<img src=x>"', 'UPDATE "<img src=x>" SET n = -1');
$g->set('boston', 'replp2p.crash_point', 'stop:repair_before_commit');
my $repair = program_start(qw(repair --yes --from berlin -t), '"<img src=x>"', '-d', $g->node('boston')->connstr('postgres'));
shows('progress', qr/boston repairs .* from berlin/, 'a repair');
kill 'CONT', $g->stopped_at('boston', 'repair_before_commit');
program_stop($repair);
$g->add_cluster('oslo', conf => "replp2p.crash_point = 'stop:join_before_commit'\n");
my $add = program_start(qw(add --name oslo -d), $g->node('oslo')->connstr('postgres'), '--via', $g->node('berlin')->connstr('postgres'));
shows('progress', qr/oslo joins.* of \d tables/, 'a join');
kill 'CONT', $g->stopped_at('oslo', 'join_before_commit');
is(program_stop($add)->{status}, 0, 'add also works for a group that was made with SQL');

$g->set('berlin', 'replp2p.unreachable_peers', 'lisbon, boston, oslo');
shows('picture', qr/berlin: unreachable/, 'a node that is cut off does not speak for the group');
$g->set('berlin', 'replp2p.unreachable_peers', '');
shows('verdict', qr/4 of 4 nodes active/, 'it is back');

$g->set('lisbon', 'replp2p.location', 'Europe');
$g->sql('berlin', 'ALTER TABLE "<img src=x>" RENAME TO item');
is(count('.leader'), 0, 'no node is marked as the leader');
program_like([ qw(leader lisbon -d), $g->node('berlin')->connstr('postgres') ], 0, qr/is leading/, 'until the group has one');
shows('verdict', qr/active, lisbon leads$/, 'the page names it');
shows('picture', qr/lisbon: leader/, 'so does the picture');
is(count('.leader'), 1, 'which marks one node');
my @names = qw(berlin boston lisbon oslo);
$g->eventually($_, q{SELECT count(*) = 4 AND bool_or(leader) FROM replp2p.stat_members WHERE voter AND state = 'active'}) or die foreach @names;

# A failover under load
$browser->device(1200, 1190, 'light');
my $dead = leader_await($g, @names);
my @alive = grep { $_ ne $dead } @names;
sub load
{
	my ($name) = @_;
	my $client = $g->pgbench($name, '-f', $script, '-R', 40, '-T', 3600);
	shows('throughput', qr/$name [1-9]\d/, 'the leader has writes');
	return $client;
}
my $client = load($dead);
$g->node($dead)->stop('immediate');
$client->{handle}->kill_kill;
my $successor = leader_await($g, @alive);
$client = load($successor);
shows('verdict', qr/3 of 4 nodes active, (?!$dead)\w+ leads/, 'a failover');
my $health = join '.*', map { $_ eq $dead ? "${_}WARNINGunreachable" : "${_}OK" } @names;
shows('nodes', qr/$health/, 'the dead node has the warning, and no other');
unlike(text('routes'), qr/$dead/, 'it has neither links nor detours');
shows('events', qr/^(?=.*$dead lost).*$successor elected/, 'the events are listed');
shows($_, qr/$successor elected/, "and marked in the chart of $_") foreach 'lag', 'throughput';
$browser->screenshot('console-failover');
$client->{handle}->kill_kill;
$g->node($alive[-1])->stop('immediate');
shows('verdict', qr/no leader at the moment/, 'the majority is lost');

program_stop($server, 'TERM');
shows('failure', qr/out of date/, 'old data is marked');
done_testing();
