# "replp2p uninstall" and DROP EXTENSION leave a plain database, which has lost no row and repeats no number.
# The commands come from the manual. t/cli/setup.pl shows that the settings of init are taken back.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Text::ParseWords qw(shellwords);
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Placement;
use Replp2p::Program;

my ($one, $all, $in_sql, @untested) = slurp_file('contrib/docs/uninstall.md') =~ /^```\w*\n(.*?)\n```$/msg;
is("@untested", '', 'the page has three commands');

sub on
{
	my ($g, $name, $command, @more) = @_;
	my (undef, @words) = shellwords($command);
	return [ (map { /^host=/ ? $g->node($name)->connstr('postgres') : $_ } @words), @more ];
}

sub is_plain
{
	my ($g, $name) = @_;
	my ($dump) = run_command([ 'pg_dumpall', '-d', $g->node($name)->connstr('postgres') ]);

	is(join("\n", $dump =~ /^(.*replp2p.*|.*cluster dump complete)$/mgi), '-- PostgreSQL database cluster dump complete',
		"the dump of $name does not mention replp2p");
	return $dump;
}

sub has_extension { return join '', $_[0]->sql_all(q{SELECT count(*) FROM pg_extension WHERE extname = 'replp2p'}) }
sub draw { return $_[0]->sql($_[1], "SELECT max(nextval('invoice_no')) FROM generate_series(1, $_[2])") }

sub displace
{
	my ($g) = @_;
	$g->write_at_once(a => q{INSERT INTO guest VALUES (1, 'Ana')}, b => q{INSERT INTO guest VALUES (2, 'Ana')});
	$g->sync;
}

my $conf = "replp2p.dead_after = 2\n";
my $schema = q{CREATE SEQUENCE invoice_no; CREATE SEQUENCE down INCREMENT -1; CREATE SEQUENCE pool INCREMENT 50;
	CREATE TABLE guest (id int PRIMARY KEY, name text UNIQUE); CREATE TABLE keyed (id int NOT NULL UNIQUE);
	CREATE TABLE placed (id serial PRIMARY KEY); INSERT INTO placed DEFAULT VALUES;
	CREATE ROLE app; GRANT ALL ON guest TO app;};
my $events = 'CREATE TABLE event (id bigint PRIMARY KEY DEFAULT replp2p.next_id()); GRANT ALL ON event TO app;';
my $new_event = 'SET ROLE app; INSERT INTO event DEFAULT VALUES RETURNING id';

cases([],
	'After leave_group() and DROP EXTENSION, numbers go on, and the database can join again' => sub {
		my $g = Replp2p->group([qw(a b)], schema => $schema);
		my $next = q{SELECT nextval('invoice_no'), nextval('down'), nextval('pool')};
		my sub leave
		{
			$g->sql($_[0], 'SELECT replp2p.leave_group()');
			$g->eventually($_[0], 'SELECT count(*) = 0 FROM replp2p.stat_members');
			$g->sql($_[0], $in_sql);
		}
		my sub drawn { return split /\|/, $g->sql($_[0], "$next FROM generate_series(1, $_[1])") =~ s/.*\n//sr }

		$g->ddl(q{SELECT replp2p.set_writable('keyed', 'anywhere'); ALTER DATABASE postgres SET replp2p.replicate_ddl = on});
		my @b = drawn('b', 9);
		$g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.sequence_marks WHERE relation = 'pool'::regclass});
		leave('a');
		my @a = drawn('a', 1);
		ok($a[0] > $b[0] && $a[1] < $b[1] && $a[2] >= $b[2] + 50, 'a node skips the values of one that stays') or diag "@a, @b";
		unlike(is_plain($g, 'a'), qr/REPLICA IDENTITY|former_group/, 'it has the schema of its user');

		program_like(on($g, 'a', 'replp2p add --name a --copy differences -d host=', '--via', $g->node('b')->connstr('postgres')),
			0, qr/is active/, 'it joins again');
		is($g->schema('a'), $g->schema('b'), 'with the schema of the group');
		@a = drawn('a', 9);
		leave('a');
		$g->eventually('b', q{SELECT bool_and(self OR state = 'left') FROM replp2p.stat_members});
		leave('b');
		is_deeply([ (drawn('b', 1))[ 0, 1 ] ], [ $a[0] + 1, $a[1] - 1 ], 'the last node continues without a gap');
	},

	'One node goes, and then the group; the dump restores on a plain server' => sub {
		my $g = Replp2p->group([qw(a b c)], schema => "$schema $events CREATE TABLE late (id int PRIMARY KEY, v int)");

		$g->write_at_once(a => 'ALTER TABLE late ALTER v SET NOT NULL', b => 'INSERT INTO late VALUES (1)');
		displace($g);
		$g->ddl(q{CREATE FUNCTION pick(event, event, replp2p.conflict) RETURNS event IMMUTABLE LANGUAGE sql AS 'SELECT $2';
			SELECT replp2p.set_conflict_handler('event', 'custom', 'pick(event, event, replp2p.conflict)');
			CREATE VIEW watch AS SELECT node_name FROM replp2p.stat_members});
		place($g, 'c', 'placed');
		my $id = $g->sql('b', $new_event);
		program_like(on($g, 'a', $all, '--yes'), 1, qr/depend on replp2p: view public.watch\n/, 'a view of the user stops it');
		$g->ddl('DROP VIEW watch');
		program_like(on($g, 'c', $one), 2, qr/public.pick.*empty here: public.placed.*nothing was changed/s, 'it prints its plan, and asks');
		program_like(on($g, 'a', $all, '-n'), 0, qr/set_placement.*(leave_group.*DROP EXTENSION.*){2}/s, '--dry-run');
		program_like(on($g, 'c', $one, '--yes'), 1, qr/no other node can have a replica/, 'the only replica stays in the group');
		is(has_extension($g), '111', 'none of these drops anything');

		$g->ddl(q{SELECT replp2p.set_placement('placed', 1)});
		program_like(on($g, 'c', $one, \"y\n"), 0, qr/empty here: public.placed.*only you can remove.*"c" is uninstalled/s, 'one node');
		program_like(on($g, 'c', $one, '--json'), 0, qr/"state": "uninstalled"/, 'it can be repeated');

		my $number = draw($g, 'b', 9);
		$g->set('b', 'replp2p.crash_point', 'stop:leave_before_row');
		my $run = program_start(@{ on($g, 'a', $all, '--yes') });
		my $gossip = $g->stopped_at('b', 'leave_before_row');
		is(program_stop($run, 'INT')->{status}, 130, 'Ctrl-C while a node leaves');
		kill 'CONT', $gossip;
		$g->eventually('a', q{SELECT bool_and(self OR state = 'left') FROM replp2p.stat_members});
		my $client = $g->node('a')->background_psql('postgres');
		$client->query_safe(q{BEGIN; SELECT nextval('down')});
		program_like(on($g, 'a', $all, '--yes'), 1, qr/"down" keeps its definition.*again/s, 'a sequence that is in use does not stay divided');
		$client->quit;
		program_like(on($g, 'a', $all, '--yes'), 0, qr/"a" is uninstalled/, 'the next run dissolves the group');
		is($g->sql($_, 'TABLE placed'), 1, "$_ has the placed rows") foreach 'a', 'b';
		my ($dump) = map { is_plain($g, $_) } $g->names;
		like($dump, Replp2p->major < 18 ? qr/late_v_relaxed_not_null/ : qr/NOT NULL v NOT VALID/, 'a relaxed constraint stays');

		my $plain = $g->{nodes}{plain} = Replp2p::Cluster->new('plain');
		$plain->init;
		$plain->start;
		is($plain->psql('postgres', $dump =~ s/^CREATE ROLE postgres;//mr), 0, 'it restores without an error');
		is(draw($g, 'plain', 1), $number + 1, 'numbers go on');
		cmp_ok($g->sql('plain', $new_event), '>', $id, 'and so do the ids of next_id()');
		is($g->sql('plain', 'TABLE former_group.displaced'), 'public.guest|{"id": 1, "name": "Ana"}', 'the displaced row is kept');
	},

	'Clones do not disturb the group, and members that are down do not stop the command' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $conf, schema => "$schema $events");

		displace($g);
		$g->node('a')->backup('base');
		my $clone = $g->{nodes}{clone} = Replp2p::Cluster->new('clone');
		$clone->init_from_backup($g->node('a'), 'base');
		$clone->start;
		# as after pg_upgrade, this one has only the rows of a node
		$clone->safe_psql('template1', 'CREATE DATABASE copied TEMPLATE postgres');
		my $number = draw($g, 'a', 20000);
		program_like(on($g, 'clone', $all, '--yes'), 1, qr/no active member/, 'a clone cannot dissolve the group');
		program_like(on($g, 'clone', $one, '--yes'), 0, qr/group is not changed.*keeps replp2p for database "copied"/s, 'a copied server');
		program_like([ qw(uninstall --yes -d), $clone->connstr('copied') ], 0, qr/only you can remove/, 'a copied database');
		is_plain($g, 'clone');
		cmp_ok(draw($g, 'clone', 1), '>', $number, 'it skips the values that the real node has drawn since');
		ok($g->sql($_, $new_event), "$_ accepts writes") foreach 'clone', 'a';
		$g->sync;
		is($g->sql('b', q{SELECT count(*) FROM replp2p.stat_members WHERE state = 'active'}), 3, 'the group has all members');
		$clone->stop;

		place($g, 'c', 'placed');
		$g->node('c')->stop;
		program_like(on($g, 'a', $all, '--yes'), 1, qr/no running node has the rows.*placed/, 'the group is not dissolved without a table');
		$g->sql('a', q{SELECT replp2p.pause_apply('b')});
		$g->sql('b', 'INSERT INTO keyed VALUES (7)');
		my $run = program_start(@{ on($g, 'b', $one, '--yes') });
		ok($g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query ^@ 'SELECT replp2p.wait_for_token'}),
			'a node waits until a member has its writes');
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		like(program_stop($run)->{err}, qr/sequences of node "c".*"b" is uninstalled/s, 'and names the one that is down');
		$g->node('c')->start;
		ok($g->eventually('c', 'TABLE keyed', 7), 'which gets them later');
		$g->node('a')->stop;
		program_like(on($g, 'c', $one, '--yes'), 0, qr/no contact.*replp2p remove --name/s, 'a node that reaches nobody');
		is($g->sql('c', 'TABLE placed'), 1, 'keeps its replica');
		is_plain($g, $_) foreach 'b', 'c';
	},

	'With a leader, no setting stays that would let commits wait' => sub {
		my $g = Replp2p->group([qw(a b c d)], conf => $conf, schema => $schema);

		$g->set('d', 'synchronous_standby_names', 'replp2p');
		$g->set($_, 'shared_preload_libraries', 'replp2p') foreach 'a', 'd';
		program_like(on($g, 'a', 'replp2p leader a -d host='), 0, qr/is leading/, 'a leader');
		all_follow($g);
		my $number = draw($g, 'a', 9);
		program_like(on($g, 'a', $one, '--yes'), 1, qr/is the leader/, 'does not go alone');
		program_like(on($g, 'd', $all, '--yes'), 1, qr/would wait for nodes that have left/, 'a setting of the user keeps the group');
		program_like(on($g, 'd', $one, '--yes'), 0, qr/must keep the library/, "a follower with the user's own setting");
		$g->node('c')->stop;
		program_like(on($g, 'b', $one, '--yes'), 1, qr/could not have a leader/, 'the majority stays');
		program_like(on($g, 'a', $all, '--yes'), 0, qr/"c" is out of contact.*"c" comes back/s, 'the group, while a member is down');
		$g->node('c')->start;
		program_like(on($g, 'c', $one, '--yes'), 0, qr/is uninstalled/, 'that member');
		is(join(',', $g->sql_all(q{SELECT count(*) FROM pg_file_settings WHERE sourcefile ~ 'auto' AND name || setting ~ 'replp2p'})),
			'0,0,0,2', 'the library stays only where commits need it');
		foreach my $name ($g->names)
		{
			is_plain($g, $name);
			cmp_ok($g->sql($name, q{INSERT INTO keyed VALUES (nextval('invoice_no')) RETURNING id}), '>', $number, 'a commit with a new number');
		}
	});

done_testing();
