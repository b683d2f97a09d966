# Replicas move when nodes are drained, lost or added, and no row is ever lost by that.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Placement;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING);

my %options = (conf => "replp2p.dead_after = 3s\nreplp2p.replace_after = 5s\nrestart_after_crash = on\n");
my $g = Replp2p->group([qw(a b c d)], %options, schema => <<'SQL');
CREATE ROLE app LOGIN; CREATE ROLE reader; GRANT CREATE ON SCHEMA public TO app;
SET ROLE app;
CREATE TYPE mood AS ENUM ('sad', 'happy');
CREATE TABLE acc (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, v varchar, m mood, twice int GENERATED ALWAYS AS (n * 2) STORED);
ALTER TABLE acc ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON acc TO reader USING (id < 4);
CREATE TABLE part (id int PRIMARY KEY, v int) PARTITION BY HASH (id);
SELECT format('CREATE TABLE part_%s PARTITION OF part FOR VALUES WITH (modulus 8, remainder %s)', i, i)
	FROM generate_series(0, 7) i \gexec
INSERT INTO acc SELECT i, i, 'v' || i, 'sad' FROM generate_series(1, 2000) i;
INSERT INTO part SELECT i, i FROM generate_series(1, 200) i;
CREATE SEQUENCE fresh;
SQL

sub app { return $g->sql_as('app', @_) }

$g->eventually($_, q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) foreach $g->names;
$g->ddl('GRANT EXECUTE ON FUNCTION replp2p.set_placement TO app');
app('a', q{SELECT replp2p.set_placement('acc', 2), replp2p.set_placement('part', 1)});
my @with = settled($g, 'acc', 2);
my ($without) = grep { my $name = $_; !grep { $_ eq $name } @with } $g->names;
settled($g, "part_$_", 1) foreach 0 .. 7;
app($with[0], 'CREATE MATERIALIZED VIEW counted AS SELECT count(*), sum(n) FROM acc WHERE id < 100');    # for the new node

# A node is drained, and its replicas go elsewhere, while clients write.
my $script = "$PostgreSQL::Test::Utils::tmp_check/increment.sql";
append_to_file($script, "SET ROLE app;\nUPDATE acc SET n = n + 1 WHERE id = :row \\;
	INSERT INTO acc (id, v) VALUES (100000 + nextval('fresh'), 'after ' || :row);\n");
my $lost = q{SELECT count(*) FROM acc a WHERE id BETWEEN 21 AND 24 AND (n = id OR n - id <> (SELECT count(*) FROM acc
	WHERE v = 'after ' || a.id))};
my $row = 20;
my @writers = map { $g->load($_, $script, 15, '-c', 2, '-D', 'row=' . ++$row) } $g->names;
my ($first) = @with;
app('a', <<'SQL');
CREATE TABLE everywhere (id int PRIMARY KEY);
SELECT replp2p.set_placement('everywhere', 4);
CREATE FUNCTION note_tiny() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF pg_relation_size(TG_RELID) <= 8192 THEN RAISE LOG 'the replica is tiny'; END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER note_tiny AFTER INSERT OR UPDATE ON acc FOR EACH ROW EXECUTE FUNCTION note_tiny();
ALTER TABLE acc ENABLE ALWAYS TRIGGER note_tiny;
SQL
$g->sync;
my @readers = map { $g->node($first)->background_psql('postgres') } 1, 2;
$readers[0]->query_safe('BEGIN; LOCK TABLE acc IN ACCESS SHARE MODE');
$g->sql($without, "SELECT replp2p.drain_node('$first')");
ok($g->wait_until(sub {
	my $queued = $g->sql($first, q{SELECT count(DISTINCT backend_type) FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE relation = 'acc'::regclass AND NOT granted AND backend_type IN ('replp2p placement', 'replp2p apply')});

	return $queued == 2 if $queued > 0;
	# The worker queues only once behind a transaction, so the readers take turns.
	$readers[1]->query_safe('BEGIN; LOCK TABLE acc IN ACCESS SHARE MODE');
	$readers[0]->query_safe('COMMIT');
	@readers = reverse @readers;
	return 0;
}), 'the drop waits for a reader, and a change for the drop');
$_->quit foreach @readers;
@with = settled($g, 'acc', 2);
unlike("@with", qr/$first/, 'a drained node has no replica');
ok($g->eventually($without, q{SELECT count(*) = 1 FROM replp2p.health()
	WHERE detail = 'table "everywhere" has replicas on 3 nodes, and 4 are wanted'}), 'health() says that a table lacks a replica');
cmp_ok($g->sql($first, 'SELECT count(*) FROM acc'), '>', 2000, 'its clients read the table all the same');
unlike(slurp_file($g->node($first)->logfile), qr/replp2p apply LOG:  the replica is tiny/, 'this change is passed over');
$g->sql($without, "SELECT replp2p.drain_node('$first', false)");
@with = settled($g, 'acc', 2);
ok($g->halt(@writers), 'no client fails while the replica moves away and back');
$g->sync;
app('a', 'DROP TRIGGER note_tiny ON acc');
is($g->sql($first, $lost), 0, 'the clients of each node have lost no update of their row');
is($g->sql($with[0], q{SELECT count(*) FROM replp2p.verify('acc')}), 0, 'the replicas are equal');

# A holder is killed. The other one answers, and the table soon has all replicas again.
@with = settled($g, 'acc', 2);
my ($dead, $next) = split /\n/, $g->sql('a', q{SELECT node_name FROM replp2p.placements WHERE relation = 'acc'::regclass
	AND state = 'active'});
my ($client) = grep { $_ ne $dead && $_ ne $next } $g->names;
my $sum = $g->sql('a', 'SELECT sum(n) FROM acc');
$g->node($dead)->stop('immediate');
is(app($client, 'UPDATE acc SET n = n + 1 WHERE id = 11'), "\n", 'another holder answers');
is(app($client, 'SELECT sum(n) FROM acc'), $sum + 1 . "\n", 'and has all changes');
my @alive = grep { $_ ne $dead } $g->names;
settled($g, 'acc', 2, @alive);
$g->node($dead)->start;
$g->up($dead);
settled($g, 'acc', 2);
$g->sync;
is($g->sql($_, 'SELECT sum(n) FROM acc'), $sum + 1, "$_ reads all rows") foreach $g->names;

# Wait until no table moves any more. Return the table and the node of each replica.
sub all_replicas
{
	my $sql = q{SELECT bool_and(state = 'active') FROM (SELECT state FROM replp2p.placements UNION SELECT state
		FROM replp2p.stat_members) s};

	$g->wait_until(sub { !grep { $g->sql($_, $sql) ne 't' } $g->names }) or die 'replicas still move';
	return split /\n/, $g->sql('a', 'SELECT relation, node_name FROM replp2p.placements');
}

# A new node copies no more than its share.
my %had = map { $_ => 1 } all_replicas();
$g->add_cluster('e', %options);
$g->join('e', 'b');
settled($g, 'acc', 2);
settled($g, "part_$_", 1) foreach 0 .. 7;
is(join(' ', grep { !$had{$_} && !/\|e$/ } all_replicas()), '', 'replicas have moved only to the new node');
is(app('e', 'SELECT count(*), sum(v) FROM part; SELECT sum(n) FROM acc'), "200|20100\n" . ($sum + 1) . "\n",
	'a new node reads all tables');

# The view shows a move before it has begun. The node that plans moves does not know the new number of replicas yet.
my ($planner) = split /\n/, $g->sql('a', q{SELECT node_name FROM replp2p.placements WHERE relation = 'acc'::regclass});
my $watcher = $planner eq 'a' ? 'b' : 'a';

sub states_before_move
{
	my ($replicas) = @_;

	$g->sync;
	$g->sql($planner, 'SELECT replp2p.pause_apply()');
	app($watcher, "SELECT replp2p.set_placement('acc', $replicas)");
	my $states = $g->sql($watcher, q{SELECT string_agg(state, ' ' ORDER BY state) FROM replp2p.placements
		WHERE relation = 'acc'::regclass});
	$g->sql($planner, 'SELECT replp2p.resume_apply()');
	return $states;
}

$g->set($_, 'replp2p.crash_point', 'stop:copy_before_snapshot') foreach $g->names;
is(states_before_move(3), 'active active planned', 'a replica is planned');

# The donor takes long for its snapshot. It does not mistake the session for one of a node that has stopped joining.
my $donor;
$g->wait_until(sub { ($donor) = grep { -e $g->node($_)->data_dir . '/replp2p/stopped_at_copy_before_snapshot' } $g->names })
  or die 'no copy begins';
$g->set($_, 'replp2p.crash_point', undef) foreach $g->names;
my ($stopped, $logged) = ($g->sql($donor, 'SELECT now()'), -s $g->node($donor)->logfile);
ok($g->eventually($donor, "SELECT bool_and(last_seen > timestamptz '$stopped' + interval '2 s') FROM replp2p.stat_members
	WHERE NOT self"), 'gossip goes on');
kill 'CONT', map { split /\n/, $g->sql($_, q{SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'replp2p join%'}) } $g->names;
settled($g, 'acc', 3);
unlike(slurp_file($g->node($donor)->logfile, $logged), qr/terminating session/, 'a slow donor completes the copy');
is(states_before_move(2), 'active active draining', 'a replica is not needed any more');
settled($g, 'acc', 2);

# The server crashes when a replica is about to be complete, and when one is about to be dropped.
foreach my $case ([ 'table_copied', 3 ], [ 'placement_drop', 2 ])
{
	my ($point, $replicas) = @$case;
	$g->set($_, 'replp2p.crash_point', $point) foreach $g->names;
	app('a', "SELECT replp2p.set_placement('acc', $replicas)");
	my $crashed = sub { grep { -e $g->node($_)->data_dir . "/replp2p/crashed_at_$point" } $g->names };
	ok($g->wait_until($crashed), "a node crashes at $point");
	$g->crashed_at($_, $point) foreach $crashed->();
	ok($g->wait_until(sub { eval { $g->set($_, 'replp2p.crash_point', undef) foreach $g->names; 1 } }),
		'all nodes are back');	# others can crash, too
	settled($g, 'acc', $replicas);
}
is($g->sql($_, 'SELECT sum(n) FROM acc'), $sum + 1, "$_ reads all rows") foreach $g->names;

# A node that leaves does not take the last replica with it.
my ($holder) = settled($g, 'part_0', 1);
like($g->sql_as('postgres', $holder, 'SELECT replp2p.leave_group()'), qr/55000: this node has a replica of table/,
	'a node with a replica cannot leave');

# A node has old rows, as after rejoin(). It makes new replicas, except where nobody else has one.
@with = settled($g, 'acc', 2);
my ($only) = grep { $_ eq $with[0] } map { settled($g, "part_$_", 1) } 0 .. 7;
$only //= $holder;
my ($part) = grep { with_rows($g, "part_$_", $only) } 0 .. 7;
my $rows = $g->sql($only, "SELECT count(*) FROM part_$part");
is($g->sql($only, "BEGIN; INSERT INTO replp2p.aside_tables (relation, placed) VALUES ('part_$part', true);
	SELECT state FROM replp2p.placements WHERE relation = 'part_$part'::regclass AND node_name = '$only'; ROLLBACK"),
	'copying', 'old rows are not shown as an active replica, also before the list says so');
$g->sql($only, "INSERT INTO replp2p.aside_tables (relation, placed) SELECT t::regclass, true FROM unnest(ARRAY['acc', 'part_$part']) t
	WHERE t::regclass NOT IN (SELECT relation FROM replp2p.aside_tables)");
$g->node($only)->restart;
$g->up($only);
ok($g->eventually($only, 'SELECT count(*) = 0 FROM replp2p.aside_tables a JOIN replp2p.placements p USING (relation)
	WHERE node_name = current_setting($$cluster_name$$) AND state <> $$drained$$'), 'it has complete replicas again');
is($g->sql($only, "SELECT count(*) FROM ONLY part_$part"), $rows, 'the only replica is not dropped');
settled($g, 'acc', 2);
is($g->sql($_, 'SELECT sum(n) FROM acc'), $sum + 1, "$_ reads all rows") foreach $g->names;

# A table is on all nodes again.
app('b', q{SELECT replp2p.set_placement('acc', NULL)});
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.placements WHERE relation = 'acc'::regclass}), "$_ has all rows")
  foreach $g->names;
$g->sync;
is(join(' ', with_rows($g, 'acc', $g->names)), join(' ', $g->names), 'all nodes have the rows again');
$g->same('acc', 'and the same ones');

# A node that has lost its state has old rows, and shows them to nobody.
my ($old) = map { settled($g, "part_$_", 1) } 0;
$client = $old eq 'a' ? 'b' : 'a';
like(app($client, 'SELECT count(*) FROM part_0'), qr/^\d+$/, 'a table with one replica can be read');
$g->node($old)->stop('fast');
system_or_bail('rm', '-r', glob($g->node($old)->data_dir . '/pg_replslot/replp2p_*'));
$g->node($old)->start;
$g->eventually($old, q{SELECT state = 'detected' FROM replp2p.stat_members WHERE self});
my $read = app($client, 'SELECT count(*) FROM part_0');
like($read, qr/08006|40001/, 'but not from a node that has lost its state');

done_testing();
