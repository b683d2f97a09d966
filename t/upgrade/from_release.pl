# A group that runs the last release is updated to these sources, one node after the other, while clients write.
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

plan skip_all => 'there is no release to begin with: see "make check-update"' unless $ENV{RP_RELEASE_BIN};

my $release = dirname($ENV{RP_RELEASE_BIN});
my $SCHEMA = Replp2p::Ledger->schema . <<'SQL';
CREATE TABLE t (id int PRIMARY KEY, mail text UNIQUE, hits int NOT NULL DEFAULT 0, note text);
CREATE TABLE bag (v int);
INSERT INTO t SELECT i, 'm' || i FROM generate_series(1, 20) i;
SQL
my $HISTORY = q{SELECT event_key FROM replp2p.events WHERE event IN ('created', 'joined')};

# Stop a node, let it miss a schema change, and start it with these sources.
sub update
{
	my ($g, $name, $mode) = @_;
	my ($other) = grep { $_ ne $name } $g->names;

	$g->node($name)->stop($mode);
	$other = leader_await($g, grep { $_ ne $name } $g->names) if $g->sql($other, 'SELECT term FROM replp2p.stat_members WHERE self');
	$g->sql($other, "ALTER TABLE t ADD missed_by_$name int DEFAULT 7");
	$g->install($name, undef);
	$g->up($name);
	return_to_release($g, $name, $other) if $name eq 'b';
	$g->sql($name, 'SET replp2p.replicate_ddl = off; ALTER EXTENSION replp2p UPDATE');
}

# Until ALTER EXTENSION, a node can return to the release. First let it write its votes in today's format.
sub return_to_release
{
	my ($g, $name, $other) = @_;
	my @files = glob $g->node($name)->data_dir . '/replp2p/*/{terms,votes}';
	my $has_leader = grep { /terms$/ } @files;

	$g->sync;
	$g->sql($other, "COMMENT ON TABLE t IS '$name votes'");
	if ($has_leader)
	{
		all_follow($g);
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
		all_follow($g) if $has_leader;
		$g->sql($has_leader ? leader_await($g, $g->names) : $name, 'COMMENT ON TABLE t IS NULL');
	}
}

sub is_sound
{
	my ($g, $history) = @_;

	$g->sync;
	$g->same($_, "$_ is equal") foreach qw(t bag ledger);
	is($g->sql('a', 'SELECT count(*) FROM replp2p.verify()'), 0, 'verify() finds no difference');
	is($g->sql('a', "$HISTORY LIMIT 3"), $history, 'the history of events is kept');
	ok($g->eventually('a', q{SELECT count(*) = 0 FROM replp2p.health() WHERE status = 'CRITICAL' OR check_name = 'versions' AND status <> 'OK'}),
		'health() finds nothing to do');
	unlike($g->node($_)->log_text, qr/is damaged|malformed|refused a batch/, "$_ has read all that the release wrote") foreach $g->names;
}

cases([],
	'Without a leader, while all nodes write the same rows' => sub {
		my $g = Replp2p->group([qw(a b c)], install_path => $release, schema => $SCHEMA);
		my $script = "$PostgreSQL::Test::Utils::tmp_check/write.sql";

		append_to_file($script, <<~'SQL');
			\set id random(1, 20)
			UPDATE t SET hits = hits + 1, note = repeat(md5(random()::text), 300) WHERE id = :id;
			INSERT INTO bag VALUES (:id);
			INSERT INTO ledger DEFAULT VALUES;
			SQL
		$g->sql('a', q{SELECT replp2p.set_column_merge('t', 'hits', 'counter')});
		$g->sync;
		$g->write_at_once(a => q{INSERT INTO t VALUES (21, 'twice')}, b => q{INSERT INTO t VALUES (22, 'twice')});
		$g->sync;
		$g->eventually('a', "SELECT count(*) = 3 FROM ($HISTORY) h");
		my $history = $g->sql('a', $HISTORY);

		foreach my $step ([ c => 'fast' ], [ a => 'immediate' ], [ b => 'fast' ])
		{
			my ($name, $mode) = @$step;
			my @writers = map { $g->load($_, $script, 30) } grep { $_ ne $name } $g->names;

			update($g, $name, $mode);
			ok($g->halt(@writers), "the others write while $name is updated");
			$g->sync;
			next unless $name eq 'c';
			$g->add_cluster('d');
			$g->join('d', 'b');    # through a node with the release
			$g->turn_is_free($_) foreach $g->names;    # a must not crash in the turn that makes d a voter
		}
		is($g->sql($_, 'SELECT count(*) FROM replp2p.displaced'), 1, "$_ has the displaced row") foreach $g->names;
		is_sound($g, $history);
	},

	'With a leader, which moves between the versions' => sub {
		my $g = Replp2p->group([qw(a b c)], install_path => $release, conf => $LEADER_CONF, schema => $SCHEMA);

		leader_set($g, 'a');
		all_follow($g);
		$g->eventually('a', "SELECT count(*) = 3 FROM ($HISTORY) h");
		my $history = $g->sql('a', $HISTORY);
		my $ledger = Replp2p::Ledger->start(1 => all_hosts($g));

		foreach my $step ([ a => 'immediate' ], [ b => 'fast' ], [ c => 'fast' ])
		{
			update($g, @$step);
			all_follow($g);
			leader_set($g, $step->[0]);
			ok($ledger->advances, "clients write on $step->[0] after its update");
		}
		$ledger->stop;
		$ledger->kept($g, 'after the update');
		is_sound($g, $history);
	});

done_testing();
