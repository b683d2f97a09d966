# What a release has stored opens whole. For each release in contrib/releases, all nodes stop with unsent and
# unapplied changes, once cleanly and once by kill -9, and start with these sources. A dump of it restores, too.
#
# One group has three writers. A second one has a leader, and gets a feed of the first if the release has feeds.
# Give each new kind of stored data a place here, with the first release that has it.
use strict;
use warnings;
use File::Basename qw(dirname);
use List::Util qw(pairs);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Feeds;
use Replp2p::Leader;

my @release_bins = split /\s+/x, $ENV{RP_RELEASE_BINS} // '';
plan skip_all => 'this copy of the sources has no release in its history' if !@release_bins;

my $SCHEMA = <<'SQL';
CREATE FUNCTION large(x int) RETURNS text IMMUTABLE RETURN (SELECT string_agg(md5(x || '.' || g), '') FROM generate_series(1, 400) g);
CREATE TABLE doc (id int PRIMARY KEY, n int, body text);
CREATE TABLE stock (id int PRIMARY KEY, v bigint NOT NULL, best int NOT NULL);
CREATE TABLE note (id int PRIMARY KEY, t text);
CREATE TABLE login (id int PRIMARY KEY, name text UNIQUE, body text);
CREATE TABLE bid (lot int PRIMARY KEY, amount int);
CREATE TABLE parcel (id int PRIMARY KEY, place text);
CREATE TABLE placed (id int PRIMARY KEY, v int);
CREATE TABLE keyless (v int);
CREATE TABLE ticket (id serial PRIMARY KEY);
CREATE TABLE late (id int PRIMARY KEY, v int);
INSERT INTO doc SELECT g, 0, large(g) FROM generate_series(1, 4) g;
INSERT INTO stock VALUES (1, 100, 0);
INSERT INTO placed SELECT g, 0 FROM generate_series(1, 100) g;
CREATE FUNCTION higher(older bid, newer bid, c replp2p.conflict) RETURNS bid IMMUTABLE
	RETURN CASE WHEN newer IS NULL OR older.amount > newer.amount THEN older ELSE newer END;
CREATE VIEW my_members AS SELECT m FROM replp2p.stat_members m;
SQL
my $LED_SCHEMA = 'CREATE TABLE parcel (id int PRIMARY KEY, place text); CREATE TABLE sale (id serial PRIMARY KEY)';
my $RULES = <<'SQL';
SET client_min_messages = error;
SELECT replp2p.set_column_merge('stock', 'v', 'counter'), replp2p.set_column_merge('stock', 'best', 'max'),
	replp2p.set_conflict_handler('note', 'vector_clock'),
	replp2p.set_conflict_handler('bid', 'custom', 'higher(bid, bid, replp2p.conflict)'),
	replp2p.set_placement('placed', nodes => '{a,b}');
SQL
my $HISTORY = q{SELECT count(*), md5(string_agg(concat(id, relation, conflict_type, key, kept_row, lost_row), '' ORDER BY id))
	FROM replp2p.conflicts};

# A kind of data, a query, and its result after both rounds of writes.
my @WHOLE = (
	'large values' => [ q{SELECT string_agg(concat(id, ':', n, ':', body = large(id)), ' ' ORDER BY id) FROM doc}, '1:2:t 2:2:t 3:3:t' ],
	'merges' => [ 'SELECT v, best FROM stock', '1112|19' ],
	'siblings' => [ q{SELECT string_agg(concat(key ->> 'id', row ->> 't', is_winner), ' ' ORDER BY key ->> 'id', row ->> 't')
		FROM replp2p.siblings}, '1af 1bf 1ct 2af 2bf 2ct' ],
	'displaced rows' => [ 'SELECT array_agg(id ORDER BY id), (SELECT count(*) FROM replp2p.displaced) FROM login', '{13,23}|4' ],
	'a custom handler' => [ 'SELECT array_agg(amount) FROM bid', '{99,99}' ],
	'the last writer' => [ 'SELECT array_agg(place) FROM parcel', '{c,c}' ],
	'a placed table' => [ 'SELECT count(*), sum(v) FROM placed', '100|3' ],
	'rows without a key, and ids' => [ 'SELECT count(*), (SELECT count(*) FROM ticket) FROM keyless', '6|30' ],
	'rows from before a schema change' => [ q{SELECT string_agg(late::text, ' ' ORDER BY id) FROM late}, '(2,20,7) (3,30,7)' ],
	'a view of the user' => [ 'SELECT count(m::text) >= 3 FROM my_members', 't' ]);

# Each node writes the same keys. The last node's rows are the latest, and the first node bids the most.
sub round_write
{
	my ($g, $round) = @_;
	my $n = 0;

	foreach my $name ($g->names)
	{
		my $id = 10 * $round + ++$n;

		$g->sql($name, <<~"SQL");
			UPDATE stock SET v = v + $n, best = greatest(best, 10 * $round - $n);
			INSERT INTO note VALUES ($round, '$name');
			INSERT INTO login VALUES ($id, 'name$round', large($id));
			INSERT INTO bid VALUES ($round, 100 - $n);
			INSERT INTO parcel VALUES ($round, '$name');
			INSERT INTO keyless VALUES ($round);
			INSERT INTO ticket SELECT FROM generate_series(1, 5);
			SQL
	}
	return;
}

# Return a group of three nodes that has resolved a round of conflicts.
sub writers_make
{
	my ($install_path) = @_;
	my $g = Replp2p->group([qw(a b c)], install_path => $install_path, schema => $SCHEMA);

	$g->ddl($RULES);
	$g->eventually('c', q{SELECT pg_relation_size('placed') = 0}) or BAIL_OUT('the table is not placed');
	$g->sql_all('SELECT replp2p.pause_apply()');
	round_write($g, 1);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	return $g;
}

# Write a second round. Node b sends nothing of it, and the others apply nothing.
sub unfinished_write
{
	my ($g) = @_;

	$g->turn_is_free($_) foreach $g->names;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->set('b', 'replp2p.unreachable_peers', 'a,c');
	isolate($g, 'b');
	round_write($g, 2);
	$g->sql('a', <<~'SQL');
		SET client_min_messages = error;
		DELETE FROM doc WHERE id = 1;
		UPDATE doc SET body = large(22) WHERE id = 2;
		UPDATE placed SET v = 1 WHERE id = 1;
		SET replp2p.ddl_lock = force;
		ALTER TABLE late ADD w int DEFAULT 7, ALTER v TYPE bigint USING v * 10;
		SQL
	$g->sql('b', 'UPDATE doc SET n = 2 WHERE id <= 2; UPDATE placed SET v = 2 WHERE id = 2; INSERT INTO late VALUES (2, 2)');
	$g->sql('c', 'INSERT INTO late VALUES (3, 3); DELETE FROM doc WHERE id = 4');
	return;
}

sub all_kill
{
	my (@nodes) = @_;

	foreach my $node (@nodes)
	{
		my $postmaster = $node->{_pid};
		my @children = split /\s+/x, slurp_file("/proc/$postmaster/task/$postmaster/children");

		kill 'STOP', $postmaster;
		kill 'KILL', @children;
		$node->kill9;
		Replp2p->wait_until(sub { !kill(0, $postmaster) && !grep { !Replp2p->is_gone($_) } @children });
	}
	return;
}

sub all_update
{
	my ($g) = @_;

	$g->install($_, undef) foreach $g->names;
	$g->up($_) foreach $g->names;
	$g->set($_, 'replp2p.unreachable_peers', undef) foreach $g->names;
	$g->sql_all('ALTER EXTENSION replp2p UPDATE');
	$g->sql_all('SELECT replp2p.resume_apply()');
	return;
}

sub is_whole
{
	my ($g, @names) = @_;

	foreach my $kind (pairs @WHOLE)
	{
		ok($g->eventually($_, @{ $kind->value }), $kind->key . " on $_") foreach @names;
	}
	return;
}

# The dump is that of node a after the first round.
sub dump_restores
{
	my ($dump) = @_;
	my $g = Replp2p->group([qw(x y)]);

	command_ok([ qw(psql -Xq -v ON_ERROR_STOP=1 -f), $dump, '-d', $g->node('x')->connstr('postgres') ], 'the dump restores into a group');
	$g->sync;
	$g->write_at_once(map { $_ => 'UPDATE stock SET v = v + 1; INSERT INTO ticket DEFAULT VALUES' } $g->names);
	$g->sync;
	is($g->sql('y', 'SELECT v, (SELECT count(*) FROM ticket), (SELECT count(*) FROM doc WHERE body = large(id)) FROM stock'),
		'108|17|4', 'with its rows, counters and sequences');
	return;
}

sub release_opens
{
	my ($bin, $is_killed) = @_;
	my $g = writers_make(dirname($bin));
	my $led = Replp2p->group([qw(l f m)], install_path => dirname($bin), schema => $LED_SCHEMA, conf => $LEADER_CONF);
	my $has_feeds = $g->sql('a', q{SELECT to_regproc('replp2p.add_partner')});
	my %history = map { $_ => $g->sql($_, $HISTORY) } $g->names;
	my %newest = map { $_ => $g->sql($_, 'SELECT max(id) FROM replp2p.conflicts') } $g->names;
	my $dump = PostgreSQL::Test::Utils::tempdir . '/dump.sql';

	system_or_bail('pg_dump', '--no-privileges', '-f', $dump, $g->node('a')->connstr('postgres'));
	if ($has_feeds)
	{
		partners($g, 'shop', $led, 'hq', '');    # without sslmode
		flow($g, 'shop', $led, 'hq', 'parcel');
		arrives($led, 'parcel', '(1,c)', 'the release has a feed');
	}
	leader_set($led, 'l');
	all_follow($led);
	$led->sql('f', 'SELECT replp2p.pause_apply()');
	$led->sql('l', 'INSERT INTO sale SELECT FROM generate_series(1, 10)');
	unfinished_write($g);
	$g->suspend('b', 'capture') if $is_killed;    # so that only the WAL has the next transaction
	$g->sql('b', 'UPDATE doc SET n = 3 WHERE id = 3; UPDATE stock SET v = v + 1000');
	if ($is_killed) { all_kill($g->nodes, $led->nodes) }
	else { $_->stop foreach $g->nodes, $led->nodes }

	all_update($_) foreach $g, $led;
	$g->sync;
	is_whole($g, $g->names);
	is($g->sql($_, "$HISTORY WHERE id <= $newest{$_}"), $history{$_}, "the conflicts on $_") foreach $g->names;
	$led->sql(leader_await($led, $led->names), 'INSERT INTO sale DEFAULT VALUES');
	ok($led->eventually($_, 'SELECT count(*) = 11 FROM sale'), "the leader's commits on $_") foreach $led->names;
	arrives($led, 'parcel', '(1,c) (2,c)', 'the feed goes on') if $has_feeds;
	foreach my $side ($has_feeds ? ($g, $led) : ())
	{
		ok($side->wait_until(sub { $side->findings(($side->names)[0], 'feeds') =~ /without TLS/ }), 'with a finding, since it lacks TLS');
		ok($side->eventually(($side->names)[-1], q{SELECT bool_and(label !~ 'name|partner') FROM pg_seclabel}), 'its labels show no definition');
	}

	$g->add_cluster('new');
	$g->join('new', 'c');
	is_whole($g, 'new');
	$g->sql_all('INSERT INTO ticket SELECT FROM generate_series(1, 50); UPDATE stock SET v = v + 1');
	$g->sql('b', 'DELETE FROM login WHERE id IN (13, 23)');
	$g->sync;
	ok($g->eventually('new', 'SELECT (SELECT count(*) FROM ticket), v, ARRAY(SELECT id FROM login ORDER BY id) FROM stock', '230|1116|{12,22}'),
		'the group goes on');
	is($g->sql('a', 'SET client_min_messages = error; SELECT * FROM replp2p.verify()'), '', 'verify() finds no difference');
	unlike($_->log_text, qr/is\ damaged|malformed|refused\ a\ batch/x, $_->name . ' has read all its files') foreach $g->nodes, $led->nodes;
	dump_restores($dump) if !$is_killed;
	return;
}

my @cases;
foreach my $bin (@release_bins)
{
	my ($release) = $bin =~ m{/released-([^/]+)/}x;

	push @cases, "$release, after a clean stop" => sub { release_opens($bin, 0) };
	push @cases, "$release, after kill -9" => sub { release_opens($bin, 1) };
}
cases([], @cases);

done_testing();
