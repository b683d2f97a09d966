# No two nodes give a key the same value from a sequence, whatever its increment and its limits.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

# The options of a sequence, and its increment on a node.
my @KINDS = (
	[ 'MAXVALUE 999999999 CYCLE', 16 ],
	[ 'AS int INCREMENT -1 CYCLE', -16 ],
	[ 'INCREMENT -7', -112 ],
	[ 'INCREMENT 10 MAXVALUE 9999999999', 10 ],
	[ 'INCREMENT 50 MAXVALUE 999999999 CYCLE', 50 ],
	[ 'INCREMENT 64 MINVALUE 1000', 64 ],
	[ 'INCREMENT 100000', 100000 ],
	[ 'INCREMENT 10 MAXVALUE 100000', 160 ],
	[ 'AS smallint INCREMENT 2', 32 ],
	[ 'AS int MINVALUE -2147483648 START 1', 16 ],
	[ 'MAXVALUE 999', 16 ]);
my $INCREMENTS = join ' ', map { $_->[1] } @KINDS;
my $DEFINITIONS = q{SELECT sequencename, start_value, min_value, max_value, increment_by FROM pg_sequences WHERE schemaname = 'public' ORDER BY 1};

# Return a command for each kind. # is its number, and @ its options.
sub for_each
{
	my ($sql) = @_;
	return join '', map { "$sql;" =~ s/#/$_ + 10/ger =~ s/@/$KINDS[$_][0]/r } 0 .. $#KINDS;
}
my $CREATE = for_each(q{CREATE SEQUENCE s# @; CREATE TABLE t# (id bigint PRIMARY KEY DEFAULT nextval('s#'))});
my $INSERT = for_each('INSERT INTO t# SELECT FROM generate_series(1, 3)');

sub increments
{
	my ($g, $name) = @_;
	return $g->sql($name, q{SELECT string_agg(increment::text, ' ' ORDER BY relation::text) FROM replp2p.sequences WHERE divided AND relation::text ~ '^s\d'});
}

# Insert on all nodes at once, and test that no row has replaced another one.
sub all_remain
{
	my ($g, $when, $insert) = @_;

	$g->sync;
	$g->write_at_once(map { $_ => $insert // $INSERT } $g->names);
	$g->sync;
	is($g->sql($_, 'SELECT DISTINCT relation FROM replp2p.conflicts'), '', "$when: no conflict on $_") foreach $g->names;
	return;
}

cases([qw(a b)],
	'New sequences are divided, and stay so through commands' => sub {
		my ($g) = @_;

		$g->sql('b', $CREATE);
		all_remain($g, 'new');
		is(increments($g, $_), $INCREMENTS, "a large pool keeps its increment on $_") foreach $g->names;
		is($g->sql('b', 'SELECT id FROM t13 ORDER BY 1 LIMIT 2'), "1\n11", 'and begins at its start on the creator');
		$g->ddl(for_each('ALTER SEQUENCE s# CACHE 2'));
		is(increments($g, $_), $INCREMENTS, "also after a command on $_") foreach $g->names;
		all_remain($g, 'CACHE');
		$g->sql_all(q{SELECT setval('s10', 1), setval('s12', -5000), setval('s13', 77), setval('s17', 5000)});
		all_remain($g, 'setval()');
		$g->ddl(<<~'SQL');
			ALTER SEQUENCE s10 NO CYCLE; ALTER SEQUENCE s13 MAXVALUE 5000000; ALTER SEQUENCE s14 INCREMENT 20;
			ALTER SEQUENCE s17 NO MAXVALUE; ALTER SEQUENCE s18 INCREMENT 3; ALTER SEQUENCE s19 INCREMENT 5; ALTER SEQUENCE s20 MAXVALUE 900;
			SQL
		all_remain($g, 'other definitions');
		$g->ddl(for_each('TRUNCATE t#; ALTER SEQUENCE s# RESTART'));
		all_remain($g, 'RESTART');
		is($g->sql($_, 'SELECT * FROM replp2p.verify()'), '', "verify() finds nothing on $_") foreach $g->names;
	},

	'A node with CYCLE returns to its own values' => sub {
		my ($g) = @_;

		$g->ddl('CREATE SEQUENCE ring MAXVALUE 2000 CYCLE');
		is(join(' ', $g->sql_all(q{SELECT min(v), max(v), count(DISTINCT v % 16) FROM (SELECT nextval('ring') v FROM generate_series(1, 300)) s})),
			'1|1985|1 9|1993|1', 'within the limits of the user');
	},

	'A small sequence is divided when a key begins to use it, or the command is refused' => sub {
		my ($g) = @_;
		my $refusal = qr/0A000: sequence "\w+" has too few values for a key/;

		$g->ddl(q{CREATE SEQUENCE small MAXVALUE 100; CREATE SEQUENCE tiny MAXVALUE 7 CYCLE; CREATE TABLE t (id int DEFAULT nextval('small'), v int DEFAULT nextval('tiny'))});
		is(join(' ', $g->sql_all(q{SELECT nextval('small')})), '1 1', 'without a key, it is left alone');
		$g->ddl('ALTER TABLE t ADD PRIMARY KEY (id)');
		all_remain($g, 'with a key', 'INSERT INTO t DEFAULT VALUES');
		like($g->sql_as('postgres', 'a', $_), $refusal, $_)
		  foreach 'CREATE TABLE u (id int GENERATED ALWAYS AS IDENTITY (MAXVALUE 9) PRIMARY KEY)', 'CREATE UNIQUE INDEX ON t (v, (id + 1))',
		  q{ALTER TABLE t ALTER id SET DEFAULT nextval('tiny')}, 'ALTER SEQUENCE small MAXVALUE 10 RESTART';
	},

	'After the restore of a dump, no node repeats an id that an application has stored' => sub {
		my ($g) = @_;

		foreach my $options ('INCREMENT 50', 'INCREMENT 1')
		{
			my $insert = q{INSERT INTO post SELECT nextval('post_seq') FROM generate_series(1, 100)};

			$g->ddl("CREATE SEQUENCE post_seq $options; CREATE TABLE post (id bigint PRIMARY KEY)");
			all_remain($g, $options, $insert);
			my ($dump) = run_command([ 'pg_dump', '-t', 'post*', $g->node('a')->connstr('postgres') ]);
			$g->ddl('DROP TABLE post; DROP SEQUENCE post_seq');
			is($g->node('a')->psql('postgres', $dump), 0, 'the dump is restored');
			all_remain($g, "$options, restored", $insert);
			$g->ddl('DROP TABLE post; DROP SEQUENCE post_seq');
		}
	});

cases([],
	'Sequences that are older than the group are divided, pass a leader, and are restored' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $LEADER_CONF, schema => "$CREATE $INSERT" . <<~'SQL');
			CREATE SEQUENCE far INCREMENT 50; CREATE TABLE t (id int PRIMARY KEY DEFAULT nextval('far'));
			SELECT setval('far', 200000001); INSERT INTO t SELECT generate_series(1, 200000001, 1000000);
			SQL
		my $insert = "$INSERT INSERT INTO t SELECT FROM generate_series(1, 3)";

		is(increments($g, $_), $INCREMENTS =~ s/160 32/10 2/r, "small pools keep their increments, too, on $_") foreach $g->names;
		all_remain($g, 'after the first join', $insert);
		is($g->sql($_, q{SELECT divided, increment FROM replp2p.sequences WHERE relation = 'far'::regclass}), 't|50',
			"a pool that has passed the first range, on $_") foreach $g->names;
		$g->lose_slot('b');
		$g->sql('b', 'SELECT replp2p.rejoin()');
		$g->ready('b');
		all_remain($g, 'after rejoin()', $insert);

		# as a group from 0.2.0 has it
		$g->ddl_alone($_, q{CREATE SEQUENCE old INCREMENT 10 MAXVALUE 100000; CREATE TABLE u (id int PRIMARY KEY DEFAULT nextval('old'))})
		  foreach $g->names;
		$g->add_cluster('c', conf => $LEADER_CONF);
		$g->join('c', 'a');
		is($g->sql($_, 'SELECT relation, increment FROM replp2p.sequences WHERE warning ~ $$same$$'), 'old|10', "an undivided sequence stays so on $_")
		  foreach $g->names;
		$g->ddl('ALTER SEQUENCE old CACHE 1');
		all_remain($g, 'until a command alters it', "$insert; INSERT INTO u DEFAULT VALUES");
		$g->ddl('DROP TABLE u; DROP SEQUENCE old');

		leader_set($g, 'a');
		all_follow($g);
		$g->eventually('a', 'SELECT bool_and(is_whole) AND count(*) = 12 FROM replp2p.led_sequences') or die;
		$g->sql('a', $insert);
		my $definitions = $g->sql('a', $DEFINITIONS);
		like($definitions, qr/^s10\|1\|1\|999999999\|1\n.*^s12\|-1\|-\d+\|-1\|-7\n.*^s15\|1000\|1000\|9\d+\|64$/ms, 'a leader has the definitions of the user');
		$g->sql('a', 'SELECT replp2p.set_leader()');
		$g->eventually($_, q{SELECT bool_and(divided) AND NOT current_setting('transaction_read_only')::bool FROM replp2p.sequences}) or die
		  foreach $g->names;
		all_remain($g, 'without the leader', $insert);

		$g->sql('b', 'SELECT replp2p.leave_group()');
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
		is($g->sql('b', $DEFINITIONS), $definitions, 'so has a node that has left');
		$g->sql('b', "DROP EXTENSION replp2p; $insert");
	});

done_testing();
