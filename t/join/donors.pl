# A join copies tables from several members at once. The result equals the tables of the sponsor,
# row by row, with the versions of the rows.
#
#   - The join of d stops between the snapshots of the other donors and that of its sponsor a. Then
#     keys change in every way on all nodes, also concurrently. So what d copies from b and c is
#     old, and d must patch it.
#   - e is killed when it has copied a part from a donor other than the sponsor, and again while it
#     patches. While it joins, no member applies what c writes. So older and newer writes of c
#     arrive later for copied rows.
#   - f loses the other donor for good while it copies.
#
# RP_SCALE multiplies the numbers of rows. At 1, each of the large tables has two parts.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

# The donor that is killed does not return while f copies.
may_end(qr{^copier: could not copy from node});

my $scale = $ENV{RP_SCALE} // 1;
my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "deadlock_timeout = 100ms\n", schema => <<"SQL");
CREATE TABLE wide (id int PRIMARY KEY, v text NOT NULL, n int NOT NULL DEFAULT 0, filler text) WITH (fillfactor = 10);
INSERT INTO wide SELECT i, 'v' || i, i % 10, repeat('f', 400) FROM generate_series(1, 3000 * $scale) i;
CREATE TABLE other (LIKE wide INCLUDING ALL) WITH (fillfactor = 10);
INSERT INTO other SELECT * FROM wide WHERE id <= 2750 * $scale;
CREATE TABLE composite (a text, b numeric, c int GENERATED ALWAYS AS IDENTITY, g int GENERATED ALWAYS AS (c * 2) STORED,
	p point, x xml, big text, PRIMARY KEY (b, a)) WITH (fillfactor = 10);
ALTER TABLE composite ALTER big SET STORAGE EXTERNAL;
INSERT INTO composite (a, b, p, big) SELECT 'a' || i, i / 7.0, point(i, i), repeat('x', 3000 * (i % 2)) FROM generate_series(1, 800) i;
-- the third largest, so that it goes to the same donor as the second largest
CREATE TABLE emptied (id int PRIMARY KEY, v text) WITH (fillfactor = 10);
INSERT INTO emptied SELECT i, repeat('e', 400) FROM generate_series(1, 750 * $scale) i;
CREATE TABLE by_index (id int NOT NULL, v text) WITH (fillfactor = 10);
CREATE UNIQUE INDEX by_index_id ON by_index (id);
ALTER TABLE by_index REPLICA IDENTITY USING INDEX by_index_id;
INSERT INTO by_index SELECT i, repeat('i', 400) FROM generate_series(1, 250 * $scale) i;
-- what only the sponsor gives
CREATE TABLE keyless (a int, b text) WITH (fillfactor = 10);
INSERT INTO keyless SELECT i, repeat('k', 400) FROM generate_series(1, 250 * $scale) i;
CREATE TABLE claims (id int PRIMARY KEY, u int UNIQUE, v text) WITH (fillfactor = 10);
INSERT INTO claims SELECT i, i, repeat('c', 400) FROM generate_series(1, 250 * $scale) i;
CREATE TABLE clocked (id int PRIMARY KEY, v text) WITH (fillfactor = 10);
INSERT INTO clocked SELECT i, repeat('c', 400) FROM generate_series(1, 250 * $scale) i;
-- of the same name as a table that belongs to somebody else at the other nodes
CREATE TABLE replaced (id int PRIMARY KEY, v text) WITH (fillfactor = 10);
INSERT INTO replaced SELECT i, repeat('r', 400) FROM generate_series(1, 3000 * $scale) i;
SQL
$g->sql('a', "SELECT replp2p.set_conflict_handler('clocked', 'vector_clock')");
$g->sync;
$g->sql($_, 'GRANT pg_read_all_data TO peer') foreach 'b', 'c';	# the sponsor lends this
$g->ddl_alone($_, 'CREATE ROLE mallory; ALTER TABLE replaced OWNER TO mallory') foreach 'b', 'c';
$g->sql($_, "SELECT replp2p.exclude_table('replaced')") foreach 'b', 'c';
$g->sql($_, "UPDATE replaced SET v = repeat('m', 400)") foreach 'b', 'c';
$g->ddl_alone($_, "SELECT replp2p.include_table('replaced')") foreach 'b', 'c';
my @tables = qw(wide other composite emptied by_index keyless claims clocked);

# Test that all tables are equal on all nodes.
sub whole
{
	my ($what) = @_;
	$g->sync;
	$g->same($_, "$what: $_ is the same on all nodes") foreach @tables;
}

# Change many rows on a node in every way. Apply may lock the same rows in another order. The client
# does not look for that deadlock, so apply is the one that gives up.
my $turn = 0;

sub change
{
	my ($name) = @_;
	$turn++;
	$g->sql($name, <<"SQL") foreach 'wide', 'other';
SET deadlock_timeout = '1h';
UPDATE $_ SET v = v || '.$turn', n = n + 1 WHERE id % 7 = $turn % 7 AND id > 200;
UPDATE $_ SET id = id + 100000 * $turn WHERE id % 501 = $turn AND id BETWEEN 200 AND 20000;
DELETE FROM $_ WHERE id % 11 = $turn % 11 AND id > 200;
INSERT INTO $_ SELECT 10000000 * $turn + i, 'new $turn ' || i, i % 10, repeat('g', 400) FROM generate_series(1, 75 * $scale) i;
DELETE FROM $_ WHERE id = 150 + $turn;
INSERT INTO $_ VALUES (150 + $turn, 'again $turn');
SQL
	$g->sql($name, <<"SQL");
SET deadlock_timeout = '1h';
DELETE FROM composite WHERE c % 13 = $turn;
UPDATE composite SET a = a || '$turn' WHERE c % 5 = 0;
UPDATE composite SET p = point($turn, c) WHERE c % 7 = 0;
UPDATE by_index SET v = v || '$turn', id = id + CASE WHEN id % 3 = 0 THEN 10000 * $turn ELSE 0 END WHERE id % 17 = $turn;
INSERT INTO keyless SELECT i, 'turn $turn' FROM generate_series(1, 50) i;
UPDATE claims SET u = 100000 * $turn + id WHERE id % 9 = $turn % 9;
UPDATE clocked SET v = 'turn $turn' WHERE id % 19 = $turn % 19;
SQL
}

sub marker
{
	my ($name, $point) = @_;
	return $g->node($name)->data_dir . "/replp2p/$point";
}

# Let a new node join with a as its sponsor, until it stops or dies at a crash point.
sub join_until
{
	my ($name, $point, $conf) = @_;
	my $node = $g->add_cluster($name, conf => "replp2p.crash_point = '$point'\ndeadlock_timeout = 100ms\n$conf");
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, Replp2p::dsn($node), $invite));
	my $stops = $point =~ s/^stop://;
	my $file = marker($name, ($stops ? 'stopped' : 'crashed') . "_at_$point");
	ok($g->wait_until(sub { -e $file }), "$name comes to $point") or die;
}

# Let a stopped process of replp2p continue.
sub go_on
{
	my ($name, $type, $point) = @_;
	my $pid = $g->stopped_at($name, $point);
	is($pid, $g->pid($name, $type), "the $type process of $name has stopped");
	kill CONT => $pid;
}

# Return how many bytes a joining node has copied from each donor other than its sponsor.
sub others
{
	my ($name) = @_;
	my $log = slurp_file($g->node($name)->logfile);
	my %bytes = reverse $log =~ /copying tables of (\d+) bytes from node "(\w+)"/g;
	return %bytes;
}

sub finish
{
	my ($name) = @_;
	$g->ready($name);
	push @{ $g->{names} }, $name;
}

#
# Three donors, and everything changes between their snapshots.
#

join_until('d', 'stop:join_between_snapshots', "replp2p.join_workers = 3\nreplp2p.join_donors = 3\n");
change($_) foreach 'a', 'b', 'c';
$g->sql_all('SELECT replp2p.pause_apply()');
change($_) foreach 'a', 'b', 'c', 'a';
$g->sql('c', 'DELETE FROM emptied WHERE id % 3 = 0');
$g->sql('a', "INSERT INTO $_ SELECT 900000000 + i, 'grown' FROM generate_series(1, 2250 * $scale) i") foreach 'wide', 'other';	# more than were deleted
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
my $script = "$PostgreSQL::Test::Utils::tmp_check/several.sql";
append_to_file($script, <<'SQL');
\set id random(121, 200)
\set other random(121, 200)
UPDATE wide SET n = n + 1, filler = repeat(chr(97 + n % 26), 300 + n % 200) WHERE id = :id;
DELETE FROM other WHERE id = :other;
INSERT INTO other VALUES (:other, 'v' || :other, 1) ON CONFLICT DO NOTHING;
SQL
my @load = map { $g->load($_, $script, 50) } 'a', 'b', 'c';
go_on('d', 'join', 'join_between_snapshots');
finish('d');
ok($g->halt(@load), 'there was load on all of them');
whole('three donors');
unlike(slurp_file($g->node('d')->logfile), qr/could not create unique index/, 'no row was copied twice');
is($g->sql('d', "SELECT count(*) FROM replaced WHERE v NOT LIKE 'r%'"), 0, 'a table of another owner is copied from the sponsor only');
$g->ddl_alone($_, 'DROP TABLE replaced') foreach $g->names;
my %others = others('d');
is(join(' ', sort keys %others), 'b c', 'd has copied from both others');
cmp_ok($others{$_}, '>', 1e6, "much of it from $_") foreach 'b', 'c';
like($g->sql('d', 'SELECT donors FROM replp2p.stat_join'), qr/^a, (b, c|c, b)$/, 'and shows them');
is($g->sql('d', 'SELECT phase FROM replp2p.stat_join'), 'ready', 'd is ready');

#
# Killed after a part from another donor, and while patching.
#

# for some keys the writes of c are older than those of b, for others newer, and no node has seen
# them
$g->sql('c', 'SELECT replp2p.pause_apply()');
$g->sql($_, "SELECT replp2p.pause_apply('c')") foreach 'a', 'b', 'd';
$g->sql('c', "UPDATE $_ SET v = 'old c' WHERE id <= 50; DELETE FROM $_ WHERE id BETWEEN 51 AND 60") foreach 'wide', 'other';
$g->sql('b', "UPDATE $_ SET v = 'new b' WHERE id <= 100; DELETE FROM $_ WHERE id BETWEEN 101 AND 120") foreach 'wide', 'other';
$g->sql('c', "UPDATE $_ SET v = 'new c' WHERE id BETWEEN 61 AND 110") foreach 'wide', 'other';
my $token = $g->sql('b', 'SELECT replp2p.current_token()');
$g->sql($_, "SELECT replp2p.wait_for_token('$token')") foreach 'a', 'd';

sub start_again
{
	my ($name) = @_;
	my $node = $g->node($name);
	my $pid = $node->{_pid};
	ok($g->wait_until(sub { !kill(0, $pid) }), "$name is dead");
	delete $node->{_pid};
	$node->start;
}

join_until('e', 'join_after_other_piece', "replp2p.join_workers = 2\nreplp2p.join_donors = 2\n");
change('a');
change('b');
change('d');
$g->node('e')->append_conf('postgresql.conf', "replp2p.crash_point = 'join_before_patch'\n");
start_again('e');
ok($g->wait_until(sub { -e marker('e', 'crashed_at_join_before_patch') }), 'e is killed while it patches');
change('b');
$g->sql('a', "TRUNCATE emptied; INSERT INTO emptied SELECT i, repeat('z', 400) FROM generate_series(1, 700) i");
change('a');
start_again('e');
finish('e');
$g->sql('c', 'SELECT replp2p.resume_apply()');
$g->sql($_, "SELECT replp2p.resume_apply('c')") foreach 'a', 'b', 'd';
whole('killed twice');
my $log = slurp_file($g->node('e')->logfile);
like($log, qr/resuming the join: [1-9]/, 'the join went on');
unlike($log, qr/restarting the join/, 'and did not restart from the beginning');
like($log, qr/copying table "emptied" from the sponsor instead/, 'what was truncated is copied from the sponsor');
is( $g->sql('e', "SELECT count(*) FILTER (WHERE v = 'old c'), count(*) FILTER (WHERE v = 'new b'), count(*) FILTER (WHERE v = 'new c') FROM $_"),
	'0|50|40', "older writes lose to rows of $_ that were copied, and newer ones to deletes") foreach 'wide', 'other';

#
# The other donor is killed.
#

join_until('f', 'stop:join_after_other_piece', "replp2p.join_workers = 2\nreplp2p.join_donors = 2\n");
my ($donor) = keys %{ { others('f') } };
ok($g->kill_postmaster($donor), "$donor, from which f copies, is killed");
change('a');
go_on('f', 'copier', 'join_after_other_piece');
$g->ready('f');
$g->node($donor)->start;
$g->up($donor);
push @{ $g->{names} }, 'f';
whole('a donor lost');
like(slurp_file($g->node('f')->logfile), qr/copying table "\w+" from the sponsor instead/, 'the sponsor has given the rest');

# and all nodes continue
change($_) foreach $g->names;
whole('afterwards');

$g->stop;
done_testing();
