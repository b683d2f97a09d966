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
sub update_await { my $before = text('updated'); $g->wait_until(sub { text('updated') ne $before }) or die 'the page stands still' }
sub colors { return @{ $browser->value("[...new Set([...document.querySelectorAll('$_[0]')].map(e => getComputedStyle(e).color))]") } }

# The browser keeps a password from an address like one that its user enters.
$browser->visit($_) foreach $url =~ s{//(.*)}{//anybody:$ENV{REPLP2P_TOKEN}\@$1history}r, $url;
shows('verdict', qr/3 of 3 nodes active/, 'the page shows the group');
shows('picture', qr/Europe.*America.*berlin/, 'by location');
ok($g->wait_until(sub { count('.flow') == 5 && count('.cut') == 0 }), 'with the ways of the changes; those of boston cross to Europe once');

shows('redundancy', qr/^writes survive 2 more failures/, 'the headline says how many nodes may fail');
is($browser->value("document.querySelector('section').textContent.slice(0, 5)"), 'Nodes', 'the nodes come first');
is(count('section[hidden] :is(#progress, #placements, #conflicts, #rows)'), 4, 'empty cards are hidden');

# The keyboard opens a node, although the page has changed since the node got the focus.
$browser->value(q{document.querySelector('#nodes [data-node=lisbon]').focus()});
update_await();
$browser->press("\x{E007}");
shows('subject', qr/^lisbon OK/, 'Enter opens a node');
shows('details', qr/Versionreplp2p \d\S+, PostgreSQL \d.*Disk.* are freeConnections[1-9]\d* of \d+.*berlinconnected/, 'with its version, disk, connections and links');
$browser->press("\x{E00C}");
is(count('dialog[open]'), 0, 'Escape closes it');
$browser->value('document.activeElement.blur()');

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
is(count('section[hidden] #feeds'), 0, 'visibly');
$g->ddl(q{SELECT replp2p.drop_partner('shop')});

$g->set('berlin', 'replp2p.unreachable_peers', 'boston');
shows('routes', qr/between berlin and boston is cut.*boston gets the changes of berlin through lisbon/, 'a cut link, and the detour');
ok($g->wait_until(sub { count('.flow') == 4 && count('.cut') == 1 }), 'the picture has both');
shows('findings', qr/WARNING.*unreachable_peers/, 'so have the findings');

my %background;
foreach my $device ([ 1200, 1060, 'light' ], [ 1200, 1060, 'dark' ], [ 375, 1700, 'light' ])
{
	$browser->device(@$device);
	update_await();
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
$g->ddl('CREATE TABLE tag (name text PRIMARY KEY, n int UNIQUE)');
$g->write_at_once(map { $_ => "INSERT INTO tag VALUES ('<img src=$_>', 1)" } 'berlin', 'lisbon');
shows('lost', qr/WARNING.*public.tag .*<img src=berlin>.* has lost a unique value.*discard_lost_work/, 'lost work has a list of its own');
is(count('img'), 0, 'none is markup');
$g->sql('berlin', q{SELECT replp2p.discard_displaced('tag')});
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
program_like([ qw(remove --name oslo --yes -d), $g->node('berlin')->connstr('postgres') ], 0, qr/oslo/, 'three nodes remain');
my @names = qw(berlin boston lisbon);
$g->eventually($_, q{SELECT count(*) = 3 AND bool_or(leader) FROM replp2p.stat_members WHERE voter AND state = 'active'}) or die foreach @names;
shows('redundancy', qr/^writes survive 1 more failure \(3 of 3 voters/, 'one of them may fail');

# A failover under load
$browser->device(1200, 1130, 'light');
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
shows('verdict', qr/2 of 3 nodes active, (?!$dead)\w+ leads/, 'a failover');
shows('redundancy', qr/^one more failure stops writes/, 'no other node may fail');
my $health = join '.*', map { $_ eq $dead ? "${_}WARNINGunreachable" : "${_}OK" } @names;
shows('nodes', qr/$health/, 'the dead node has the warning, and no other');
unlike(text('routes'), qr/$dead/, 'it has neither links nor detours');
shows('events', qr/^(?=.*$dead lost).*$successor elected/, 'the events are listed');
shows($_, qr/$successor elected/, "and marked in the chart of $_") foreach 'lag', 'throughput';
is(count('#lag .election'), 1, 'only that event has a line');
cmp_ok(count('#lag .mark'), '>', 1, 'the others have marks');
like($browser->value("[...document.querySelectorAll('#lag .axis')].map(e => e.textContent).join()"), qr/^0 (\w+),[\d.,]+ \1,[\d,]+ \1$/, 'the axis has one unit');
is(scalar colors("#picture [data-node=$dead], #nodes .WARNING, #findings .WARNING"), 1, 'the dead node has one color');
my %is_of_state = map { $_ => 1 } colors('.OK, .WARNING, #failure, .faint');
is(scalar(grep { !$is_of_state{$_} } colors('.series')), 3, 'no line of a chart has the color of a state');
$browser->screenshot('console-failover');
$browser->click("#picture [data-node=$dead]");
shows('details', qr/no contact with node "$dead".*Start $dead,.*--evict --name $dead".*Last heard\d.*not connected/, 'a click shows its findings, and the hint names it');
$browser->screenshot('console-node');
$browser->press("\x{E00C}");
$browser->device(375, 1700, 'light');
update_await();
$browser->screenshot('console-phone');

# Fifty nodes: the page gets the answers of this group, with 47 spokes more.
$browser->reload_with(<<'JS');
window.realFetch = fetch;
window.fetch = async (path, options) => {
	const answer = await (await realFetch(path, options)).json();
	for (const {nodes} of ['conflicts', 'lost-work'].includes(path) ? [] : [answer].flat()) {
		const written = Math.max(...nodes.map(node => node.written_per_second ?? 0));
		nodes.push(...Array.from({length: 47}, (_, i) => ({node_name: `shop-${i + 1}`, role: 'peer',
			hubs: [i % 3 ? 'berlin' : 'lisbon', 'boston'], written_per_second: written * i / 100,
			state: i % 20 === 7 ? 'unreachable' : 'active', health: i % 20 === 7 ? 'UNKNOWN' : 'OK'})));
	}
	return Response.json(answer);
};
JS
shows('verdict', qr/of 50 nodes/, 'a large group');
foreach my $device ([ 375, 2400, 'light' ], [ 1200, 1400, 'light' ])
{
	$browser->device(@$device);
	update_await();
	is($browser->value('document.documentElement.scrollWidth'), $device->[0], "it fits a screen of @$device");
	$browser->screenshot("console-50-$device->[0]");
}
is(join(' ', map { count($_) } '.tile', '#picture .node', '#lag .legend > span'), '50 3 7', 'it has tiles, and few nodes in the picture and the legend');
cmp_ok($browser->value("document.getElementById('nodes').offsetHeight"), '<', 600, 'all nodes fit one screen');
is(scalar colors("#nodes :is([data-node=$dead], [data-node=shop-8])"), 1, 'a spoke that is down has the same color as a hub');
$browser->click('#nodes [data-node=shop-2]');
shows('details', qr/spoke of.*To see its version, disk and connections, run/, 'a tile opens its node, and says where the rest is');
$browser->value('window.fetch = realFetch');

$client->{handle}->kill_kill;
$g->node($alive[-1])->stop('immediate');
shows('verdict', qr/no leader at the moment/, 'the majority is lost');
shows('redundancy', qr/^too few nodes are left for writes/, 'says the headline');

program_stop($server, 'TERM');
shows('failure', qr/out of date/, 'old data is marked');
done_testing();
