# A node goes through pg_upgrade, with or without "replp2p upgrade prepare", and no confirmed write is lost.
#
# "make mixed" gives this test servers of two major versions, and the schema of MediaWiki. Otherwise pg_upgrade
# runs between two clusters of one version, which loses the same: files, origins and the system identifier.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Placement;
use Replp2p::Program;
use Replp2p::Upgrade;

my $is_mixed = $ENV{RP_OTHER_BIN};
my $both_hints = qr/replp2p upgrade finish.*replp2p uninstall/;
my $schema = ($is_mixed ? mediawiki_schema() : '') . Replp2p::Ledger->schema . <<'SQL';
CREATE TABLE large (id int PRIMARY KEY, v text);
INSERT INTO large SELECT generate_series(1, 50000);
CREATE TABLE large_log (v text);
CREATE VIEW filled AS SELECT id, v FROM large WHERE v <> '';
ANALYZE large;
SQL

sub group { return Replp2p->group($_[0], old_server, schema => $schema, conf => $_[1] // "replp2p.dead_after = 2\n") }
sub upgrade { my ($g, $name, @arguments) = @_; return [ 'upgrade', @arguments, '-d', $g->node($name)->connstr('postgres') ] }

# Prepare a node, and return the settings that the program asks for.
sub prepare
{
	my ($g, $name) = @_;
	return join '', program_like(upgrade($g, $name, 'prepare'), 0, qr/is prepared/, "$name is prepared")->{out} =~ /^([\w.]+ = .*\n)/mg;
}

sub finish
{
	my ($g, $name, @options) = @_;

	program_like(upgrade($g, $name, 'finish', @options), 0, qr/is active/, "$name is back");
	$g->eventually($_, q{SELECT count(*) FROM replp2p.stat_members WHERE state = 'active'}, scalar $g->names) or die foreach $g->names;
}

sub equal
{
	my ($g) = @_;

	$g->sync;
	is($g->sql('a', 'SELECT * FROM replp2p.verify()'), '', 'rows and schemas are equal');
}

sub rolls_through
{
	my ($has_leader) = @_;
	my $g = group([qw(a b c)], $has_leader ? $LEADER_CONF : undef);

	leader_set($g, 'c') if $has_leader;
	my $ledger = Replp2p::Ledger->start($has_leader ? (any => all_hosts($g)) : map { $_ => $g->node($_)->connstr('postgres') } $g->names);
	foreach my $name ($g->names)
	{
		my $writer = $name eq 'c' ? 'a' : 'c';

		ok($ledger->advances, 'clients write');
		if ($has_leader && $name eq 'c')
		{
			program_like(upgrade($g, 'c', 'prepare'), 1, qr/is the leader/, 'the leader must be moved first');
			leader_set($g, 'a');
		}
		all_follow($g) if $has_leader;
		is(pg_upgrade($g, $name, prepare($g, $name)), '', 'pg_upgrade');
		ok($ledger->advances($has_leader ? 'any' : $writer), 'the group goes on');
		$g->sql($writer, "UPDATE large SET v = '$name' WHERE id < 10; INSERT INTO large_log VALUES ('$name')");
		$g->sql($writer, "INSERT INTO text (old_text, old_flags) VALUES ('some words', '')") if $is_mixed;
		finish($g, $name);
		unlike($g->node($name)->log_text, qr/comparing all|all rows of table "public.large/, 'it has read no large table');
	}
	ok($ledger->advances, 'clients write on the new servers');
	$ledger->stop;
	$ledger->kept($g, 'in the end');
	equal($g);
	is($g->sql($_, 'SELECT count(*) FROM replp2p.conflicts'), 0, "$_ has taken nothing back") foreach $g->names;
}

cases([],
	'One node of two: it refuses writes until it is back, with a preparation or without' => sub {
		my $g = group([qw(a b)]);
		my $write = q{UPDATE large SET v = 'lost' WHERE id = 1};

		$g->sql('b', q{INSERT INTO large_log VALUES ('before')});
		program_like(upgrade($g, 'b', 'prepare', '--dry-run'), 0, qr/prepare_upgrade/, '--dry-run');
		my $conf = prepare($g, 'b');
		is(prepare($g, 'b'), $conf, 'a second run says the same');
		like(refusal($g, 'b', $write), $both_hints, 'a prepared node refuses writes');
		like(pg_upgrade($g, 'b', ''), qr/not in shared_preload_libraries/, 'pg_upgrade refuses a cluster that would accept them');
		is(pg_upgrade($g, 'b', $conf), '', 'the printed settings are enough');
		like(refusal($g, 'b', $write), $both_hints, 'the new server refuses writes');
		$g->sql('a', $_) foreach 'ALTER TABLE large ADD more int', 'UPDATE large SET more = 1 WHERE id = 2', q{INSERT INTO large_log VALUES ('later')};
		finish($g, 'b') foreach 1, 2;
		unlike($g->node('b')->log_text, qr/comparing all|all rows of table/, 'it reads no table, despite a schema change');
		equal($g);

		$g->position_is_current('a');
		$g->set('b', 'replp2p.unreachable_peers', 'a');
		$g->sql('a', q{UPDATE large SET v = 'unsent' WHERE id = 3});
		is(pg_upgrade($g, 'a', unprepared_conf), '', 'pg_upgrade without a preparation');
		$g->set('b', 'replp2p.unreachable_peers', undef);
		like(refusal($g, 'a', $_), $both_hints, "refused: $_") foreach $write, 'TRUNCATE large', 'CREATE TABLE t ()', 'SELECT replp2p.health()';
		is($g->sql('a', 'SHOW transaction_read_only'), 'on', 'clients with several hosts choose another one');
		ok($g->eventually('a', 'SELECT count(*) = 0 FROM pg_replication_slots'), 'no slot keeps WAL');
		$g->sql('b', 'DELETE FROM large WHERE id = 4');
		program_like(upgrade($g, 'a', 'finish'), 2, qr/evicted.*nothing was changed/s, 'the program asks');
		finish($g, 'a', '--yes');
		is($g->sql('a', q{SELECT lost_row->>'v' FROM replp2p.conflicts WHERE lost_row IS NOT NULL}), 'unsent', 'only the unsent write is listed');
		equal($g);
	},
	'Under load: three nodes, one after the other' => sub { rolls_through(0) },
	'Under load: three nodes with a leader' => sub { rolls_through(1) },
	'A preparation can be taken back, and keeps the only replica of a table' => sub {
		my $g = group([qw(a b)]);

		place($g, 'b', 'large');
		prepare($g, 'b');
		finish($g, 'b');
		settled($g, 'large', 1);
		is($g->sql('a', 'SELECT count(*) FROM large'), 50000, 'the group has its rows');
	},
	'A server that has run without the library compares its tables' => sub {
		my $g = group([qw(a b)]);

		prepare($g, 'b');
		$g->node('b')->append_conf('postgresql.conf', "shared_preload_libraries = ''");
		$g->node('b')->restart;
		$g->sql('b', q{UPDATE large SET v = 'unseen' WHERE id = 1});
		program_like(upgrade($g, 'b', 'finish'), 2, qr/will be compared.*restart/s, 'the program notices');
		$g->node('b')->restart;
		finish($g, 'b');
		equal($g);
		is($g->sql('b', q{SELECT lost_row->>'v' FROM replp2p.conflicts WHERE lost_row IS NOT NULL}), 'unseen', 'the write is listed');
	},
	'All nodes at once, with a preparation or without' => sub {
		foreach my $prepares (1, 0)
		{
			my $g = group([qw(a b)]);

			$g->sql('a', q{CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counted VALUES (1, 0)});
			$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
			$g->sql_all('INSERT INTO ledger DEFAULT VALUES');
			$g->sync;
			is(pg_upgrade($g, $_, $prepares ? prepare($g, $_) : unprepared_conf), '', "pg_upgrade of $_") foreach 'b', 'a';
			program_like(upgrade($g, 'b', 'finish'), 1, qr/no active member/, 'b finds no sponsor');
			$g->sql('a', 'SELECT replp2p.restore_group()') unless $prepares;
			program_like(upgrade($g, 'a', 'finish'), 0, qr/is active/, 'a begins the group again');
			finish($g, 'b');
			$g->write_at_once(map { $_ => 'UPDATE counted SET n = n + 1; INSERT INTO ledger DEFAULT VALUES' } $g->names);
			equal($g);
			is($g->sql('b', 'SELECT n, (SELECT count(*) FROM ledger) FROM counted'), '2|4', 'merges and sequences go on');
			Replp2p::Cluster::remove_all();
		}
	});
done_testing();
