# A group that runs the last release is updated to these sources, one node after the other, while clients write.
# The clients change counters and rows with large values. Old and new nodes change the schema, and one member is
# off until all others are updated.
#
# This shows that the formats of that release are frozen: its messages, change logs, files and records in the WAL.
# "make check-update" builds the release. rolling_update.pl tests the rules for later protocol versions.
use strict;
use warnings;
use File::Basename qw(basename dirname);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Session;

plan skip_all => 'there is no release to begin with: see "make check-update"' unless $ENV{RP_RELEASE_BIN};

my $release = dirname($ENV{RP_RELEASE_BIN});

# Each write to the ledger adds 1 to a counter. Some change a document: its large value, or only another column.
my $SCHEMA = Replp2p::Ledger->schema . <<'SQL';
CREATE TABLE t (id int PRIMARY KEY, mail text UNIQUE, hits int NOT NULL DEFAULT 0);
CREATE TABLE bag (v int);
CREATE TABLE former (id int PRIMARY KEY, p int, q int); INSERT INTO former VALUES (1);
CREATE TABLE document (id int PRIMARY KEY, edits int NOT NULL DEFAULT 0, body text, body_md5 text);
CREATE TABLE profile (id int PRIMARY KEY, name text);
CREATE FUNCTION large_text() RETURNS text RETURN (SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 1000));
CREATE FUNCTION application() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
	chosen int := 1 + floor(random() * 100);
	new_body text;
BEGIN
	UPDATE t SET hits = hits + 1 WHERE id = chosen;
	INSERT INTO bag VALUES (chosen);
	IF chosen <= 2 THEN
		UPDATE document SET edits = edits + 1 WHERE id = chosen;
	ELSIF chosen = 3 THEN
		new_body := large_text();
		UPDATE document SET body = new_body, body_md5 = md5(new_body) WHERE id = 1;
	END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER application AFTER INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION application();
INSERT INTO t SELECT i, 'm' || i FROM generate_series(1, 100) i;
INSERT INTO document (id, body) VALUES (1, large_text()), (2, large_text());
UPDATE document SET body_md5 = md5(body);
SQL
my $HISTORY = q{SELECT event_key FROM replp2p.events WHERE event IN ('created', 'joined')};
my $BY_COLUMN = q{SELECT replp2p.set_conflict_handler('profile', 'by_column')};

# Five members keep a majority while one is off and another one is updated.
sub group_of_release
{
	my ($conf) = @_;

	# on a busy machine, a schema change waits long for the rows before it
	$conf .= "replp2p.ddl_lock_timeout = ${PostgreSQL::Test::Utils::timeout_default}s\n";
	my $g = Replp2p->group([qw(a b c d late)], install_path => $release, schema => $SCHEMA, conf => $conf);

	$g->ddl(q{SELECT replp2p.set_column_merge('t', 'hits', 'counter')});
	$g->eventually('a', "SELECT count(*) = 5 FROM ($HISTORY) h");
	return ($g, $g->sql('a', $HISTORY));
}

sub has_leader { return $_[0]->sql($_[1], 'SELECT term FROM replp2p.stat_members WHERE self') }

# The helpers of the group then leave this node out.
sub switch_off
{
	my ($g, $name, $mode) = @_;

	$g->node($name)->stop($mode);
	@{ $g->{names} } = grep { $_ ne $name } $g->names;
}

# Start a node with the release, or without a path, with these sources.
sub switch_on
{
	my ($g, $name, $install_path) = @_;

	$g->install($name, $install_path);
	$g->up($name);
	@{ $g->{names} } = sort $g->names, $name;
}

# Wait until the running nodes follow one leader, and return its name.
sub followed_leader
{
	my ($g) = @_;
	my $leader = leader_await($g, $g->names);

	$g->eventually($_, "SELECT leader AND replp2p.is_ready() FROM replp2p.stat_members WHERE node_name = '$leader'")
	  or die leader_report($g) foreach $g->names;
	return $leader;
}

# Stop a node, let it miss a schema change, and start it with these sources.
sub update
{
	my ($g, $name, $mode) = @_;

	switch_off($g, $name, $mode);
	my ($other) = $g->names;
	$other = followed_leader($g) if has_leader($g, $other);
	$g->sql($other, "ALTER TABLE t ADD missed_by_$name int DEFAULT 7");
	switch_on($g, $name);
	return_to_release($g, $name, $other) if $name eq 'b';
	$g->sql($name, 'ALTER EXTENSION replp2p UPDATE');
}

# Until ALTER EXTENSION, a node can return to the release. First let it write its votes in today's format.
sub return_to_release
{
	my ($g, $name, $other) = @_;
	my @files = glob $g->node($name)->data_dir . '/replp2p/*/{terms,votes}';
	my $has_leader = has_leader($g, $other);

	$g->sync;
	$g->sql($other, "COMMENT ON TABLE t IS '$name votes'");
	if ($has_leader)
	{
		followed_leader($g);
		leader_set($g, $name);
		$g->sql($name, "COMMENT ON TABLE t IS '$name leads'");
	}
	else
	{
		$g->sql($name, "COMMENT ON TABLE t IS '$name has the turn'");
	}
	is(scalar @files, $has_leader ? 2 : 1, "the release has left the votes of $name");
	ok($g->wait_until(sub { slurp_file($_) =~ /P2PVOTES.{32}\z/s }), "$name has written its " . basename($_))
	  foreach grep { !$has_leader || /terms$/ } @files;    # a leader needs no votes for the turn
	foreach my $install_path ($release, undef)
	{
		$g->install($name, $install_path);
		$g->up($name);
		$g->sql($has_leader ? followed_leader($g) : $name, 'COMMENT ON TABLE t IS NULL');
	}
}

# Test the features that the release lacks.
sub features_wait_for_late
{
	my ($g, $name) = @_;

	$g->sql($name, 'CREATE SEQUENCE early');
	$g->sync;
	cmp_ok($g->sql($name, q{SELECT increment FROM replp2p.sequences WHERE relation = 'early'::regclass}), '>', 1, 'a new sequence has no first ids yet')
	  unless has_leader($g, $name);
}

# Return whether a session of one node gets an advisory lock that a session of another one has.
sub lock_is_granted_twice
{
	my ($g, @names) = @_;
	my @sessions = map { Replp2p::Session->new($g, $_) } @names;

	$sessions[0]->run('SELECT pg_advisory_lock(1)');
	my $result = $sessions[1]->run(q{SET lock_timeout = '15s'; SELECT pg_advisory_lock(1)});
	$_->quit foreach @sessions;
	return $result eq '';
}

# Let the clients write in the new format, stop them, and compare.
sub is_sound
{
	my ($g, $writer, $ledger, $history) = @_;

	ok($g->wait_until(sub { $g->log_version('late', $writer) == 3 }), 'the group changes to the new format');
	$g->sql($writer, $BY_COLUMN);
	is($g->sql($writer, q{CREATE SEQUENCE later; SELECT nextval('later'), nextval('later')}), '1|2', 'a new sequence counts from 1');
	ok($ledger->advances, 'clients write after that') foreach 1 .. 3;
	$ledger->stop;
	$g->sql($writer, 'UPDATE document SET edits = edits + 1');
	$ledger->kept($g, 'after the update');
	$g->same($_, "$_ is equal") foreach qw(t bag document ledger);
	is($g->sql('late', 'SELECT sum(hits) - (SELECT count(*) FROM ledger) FROM t'), 0, 'the counters have each increment once');
	is($g->sql('late', 'SELECT count(*) FROM document WHERE md5(body) = body_md5'), 2, 'the large values belong to their rows');
	is($g->sql('a', 'SELECT count(*) FROM replp2p.verify()'), 0, 'verify() finds no difference');
	is($g->sql('a', "$HISTORY LIMIT 5"), $history, 'the history of events is kept');
	ok($g->eventually('a', q{SELECT count(*) = 0 FROM replp2p.health() WHERE status = 'CRITICAL' OR check_name = 'versions' AND status <> 'OK'}),
		'health() finds nothing to do');
	unlike($g->node($_)->log_text, qr/is damaged|malformed|refused a batch/, "$_ has read all that the release wrote") foreach $g->names;
}

cases([],
	'Without a leader, while three nodes write the same rows' => sub {
		my ($g, $history) = group_of_release();

		$g->write_at_once(a => q{INSERT INTO t VALUES (101, 'twice')}, b => q{INSERT INTO t VALUES (102, 'twice')});
		$g->sync;
		my $ledger = Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } qw(a b c));
		$ledger->advances;

		# this write reaches the others only after their update
		$g->set('late', 'replp2p.unreachable_peers', 'a,b,c,d');
		isolate($g, 'late');
		$g->sql('late', 'INSERT INTO ledger DEFAULT VALUES; UPDATE document SET edits = -1');
		switch_off($g, 'late', 'fast');
		isolate($g);

		update($g, 'c', 'fast');
		$g->sql('c', 'ALTER TABLE document ALTER edits TYPE bigint');    # a new node rewrites a table beside old writers
		# old members get no closure that they cannot read
		$g->sql('c', 'BEGIN; LOCK t; TRUNCATE profile; COMMIT; BEGIN; ALTER TABLE profile ADD n int; LOCK t; COMMIT');
		$g->sync;
		$g->add_cluster('new');
		$g->join('new', 'b');    # through a node with the release
		$g->turn_is_free($_) foreach $g->names;    # a must not crash in the turn that makes it a voter
		$g->sql('b', 'ALTER TABLE document ALTER edits TYPE numeric');    # and an old node beside new writers
		foreach my $step ([ a => 'immediate' ], [ b => 'fast' ], [ d => 'fast' ])
		{
			update($g, @$step);
			ok($ledger->advances, "all clients write after the update of $step->[0]");
		}
		features_wait_for_late($g, 'a');
		$g->sql('a', q{SELECT replp2p.set_conflict_handler('former', 'last_writer_wins')});
		ok(lock_is_granted_twice($g, qw(a b)), 'advisory locks stay on their node while a member is not updated');

		switch_on($g, 'late', $release);
		$g->set('late', 'replp2p.unreachable_peers', undef);
		$g->sync;
		update($g, 'late', 'fast');
		is($g->sql($_, 'SELECT count(*) FROM replp2p.displaced'), 1, "$_ has the displaced row") foreach $g->names;
		is_sound($g, 'a', $ledger, $history);
		$g->write_at_once(a => q{UPDATE t SET mail = 'new' WHERE id = 1; UPDATE former SET p = 1},
			late => 'UPDATE t SET missed_by_a = 8 WHERE id = 1; UPDATE former SET q = 1');
		$g->sync;
		is($g->sql('d', 'SELECT mail, missed_by_a, p, q FROM t, former WHERE t.id = 1'), 'new|8||1', 'only the default has changed');
		ok(!lock_is_granted_twice($g, qw(late b)), 'and then they hold for the group');
	},

	'With a leader, which moves between the versions' => sub {
		my ($g, $history) = group_of_release($LEADER_CONF);

		leader_set($g, 'a');
		all_follow($g);
		my $ledger = Replp2p::Ledger->start(1 => all_hosts($g));
		$ledger->advances;
		switch_off($g, 'late', 'fast');

		foreach my $step ([ a => 'immediate' ], [ b => 'fast' ], [ c => 'fast' ], [ d => 'fast' ])
		{
			my ($name) = @$step;

			update($g, @$step);
			followed_leader($g);
			leader_set($g, $name);
			$g->sql('a', 'ALTER TABLE document ALTER edits TYPE bigint') if $name eq 'a';
			ok($ledger->advances, "clients write on $name after its update");
		}
		features_wait_for_late($g, 'd');

		# this member gets the new release before it has caught up
		switch_on($g, 'late');
		$g->sql('late', 'ALTER EXTENSION replp2p UPDATE');
		all_follow($g);
		is_sound($g, 'd', $ledger, $history);
	});

done_testing();
