# A relation that no statement declares never stops another node: it is refused, or excluded. The module
# table_maker.c creates such relations. Its hook for statements runs before ours on a, and after ours on b.
use strict;
use warnings;

use JSON::PP qw(decode_json);
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

chomp(my $headers = qx{$ENV{PG_CONFIG} --includedir-server});
chomp(my ($libraries, $share) = qx{pg_config --pkglibdir --sharedir});
system_or_bail('gcc', '-shared', '-fPIC', "-I$headers", '-o', "$libraries/table_maker.so", 't/schema/table_maker.c');

sub extension_write
{
	my ($name, $script) = @_;

	unlink glob("$share/extension/$name\[.-]*");
	append_to_file("$share/extension/$name.control", "default_version = '1'\n");
	append_to_file("$share/extension/$name--1.sql", $script);
}

# The first two have only the names of the real ones.
extension_write('timescaledb', 'CREATE SCHEMA chunks; CREATE TABLE chunks.list (chunk regclass NOT NULL UNIQUE)');
extension_write('pg_ivm', 'CREATE TABLE view_list (view regclass PRIMARY KEY)');
extension_write('without_key', 'CREATE TABLE settings (name text NOT NULL UNIQUE, v int)');
extension_write('makes_table', q{CREATE TABLE by_sql (v int); SELECT public.make_table('CREATE TABLE public.by_c (v int)')});

my $schema = <<'SQL';
CREATE FUNCTION make_table(text) RETURNS void LANGUAGE c AS 'table_maker';
CREATE FUNCTION make_as_part(text) RETURNS void LANGUAGE c AS 'table_maker';
CREATE FUNCTION make_in_worker(text, text) RETURNS void LANGUAGE c AS 'table_maker';
CREATE TABLE orders (id serial PRIMARY KEY, note text);
-- Each row gets a child table, like a chunk.
CREATE TABLE metrics (day int);
CREATE FUNCTION route() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	PERFORM public.make_table(format('CREATE TABLE public.day_%s () INHERITS (public.metrics)', NEW.day));
	EXECUTE format('INSERT INTO public.day_%s VALUES (%1$s)', NEW.day);
	PERFORM public.make_as_part(format('CREATE INDEX ON public.day_%s (day)', NEW.day));
	RETURN NULL;
END $$;
CREATE TRIGGER route BEFORE INSERT ON metrics FOR EACH ROW EXECUTE FUNCTION route();
SQL
my $made = q{make_table('CREATE TABLE public.made (v int)')};
my $refusal = qr/0A000: cannot replicate the creation of/;

sub said { my ($g, $name, $sql) = @_; return $g->sql_as($g->sql($name, 'SELECT current_user'), $name, $sql) }
sub has { my ($g, $name, $relation) = @_; return $g->sql($name, "SELECT to_regclass('$relation') IS NOT NULL") eq 't' }

sub goes_on
{
	my ($g) = @_;

	$g->sql_all('INSERT INTO orders DEFAULT VALUES');
	$g->sync;
	$g->same('orders', 'replication goes on');
}

sub event_trigger
{
	return qq{CREATE FUNCTION fired() RETURNS event_trigger LANGUAGE plpgsql AS \$\$ BEGIN
			IF to_regclass('public.made') IS NULL THEN $_[0]; END IF; END \$\$;
		CREATE EVENT TRIGGER fired ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION fired();};
}

cases([qw(a b)],
	{
		schema => $schema,
		options => {
			a => { conf => "shared_preload_libraries = 'replp2p, table_maker'\n" },
			b => { conf => "shared_preload_libraries = 'table_maker, replp2p'\n" } }
	},

	'A relation that is created from C is refused, wherever that happens' => sub {
		my ($g) = @_;
		my $hooked = q{SET maker.with_each_table = 'CREATE TABLE public.made (v int)';};

		foreach my $row (
			[ 'in a SELECT', "SELECT $made" ],
			[ 'with rows', "BEGIN; SELECT $made; INSERT INTO made VALUES (1); COMMIT" ],
			[ 'unlogged', q{SELECT make_table('CREATE UNLOGGED TABLE made (v int)')} ],
			[ 'as a part of no statement', q{SELECT make_as_part('CREATE TABLE made (v int)')} ],
			[ 'in a DO block', "DO \$\$ BEGIN PERFORM $made; END \$\$" ],
			[ 'in CREATE TABLE AS', "CREATE TABLE other AS SELECT $made IS NULL AS v" ],
			[ 'in an event trigger', 'BEGIN;' . event_trigger("PERFORM $made") . 'CREATE TABLE other (); COMMIT' ],
			[ 'in an event trigger of a script', 'BEGIN;' . event_trigger('CREATE TABLE public.made ()') . 'CREATE EXTENSION without_key; COMMIT' ],
			[ 'in a hook', "$hooked CREATE TABLE other ()" ],
			[ 'in a hook, for a temporary table', "$hooked CREATE TEMP TABLE other ()" ],
			[ 'in a hook, under the name of the table', "BEGIN; CREATE SCHEMA s; $hooked CREATE TABLE s.made (); COMMIT" ],
			[ 'a view', q{SELECT make_as_part('CREATE VIEW made AS SELECT 1')} ],
			[ 'a sequence', q{SELECT make_as_part('CREATE SEQUENCE made')} ])
		{
			like(said($g, $_, $row->[1]), qr/$refusal \w+ made.*HINT: .*replicate_ddl = off/s, "$_: $row->[0]") foreach $g->names;
		}
		like(said($g, 'a', 'INSERT INTO metrics VALUES (1)'), qr/$refusal table day_1.*HINT: .*public.metrics.*exclude_table/s,
			'a child of a replicated table, in an INSERT');
		like(said($g, 'a', q{SELECT make_as_part('CREATE UNIQUE INDEX made ON orders (note)')}), qr/$refusal index made/,
			'an index of a replicated table');
		$g->sql('a', q{SELECT make_in_worker('table_maker', 'CREATE TABLE public.made (v int)')});
		like($g->node('a')->log_text, qr/table maker ERROR: +cannot replicate the creation of table made/, 'in a background worker');
		ok(!has($g, $_, 'made'), "$_ has none of them") foreach $g->names;
		goes_on($g);
	},

	'What the server creates for a statement, and what does not last, is accepted' => sub {
		my ($g) = @_;

		$g->ddl(<<~"SQL");
			SELECT make_table('CREATE TEMP TABLE made (v int)'); DROP TABLE made;
			BEGIN; SELECT $made; INSERT INTO made VALUES (1); INSERT INTO orders (note) TABLE made; DROP TABLE made; COMMIT;
			BEGIN; SAVEPOINT s; SELECT $made; ROLLBACK TO s; COMMIT;
			CREATE SCHEMA s CREATE TABLE t (id serial PRIMARY KEY, v text) CREATE VIEW v AS TABLE t; INSERT INTO s.t DEFAULT VALUES;
			EXPLAIN ANALYZE CREATE TABLE explained AS SELECT 1 AS v; SELECT 1 AS v INTO selected;
			CREATE MATERIALIZED VIEW m AS TABLE s.t; CREATE UNIQUE INDEX ON m (id);
			REFRESH MATERIALIZED VIEW m; REFRESH MATERIALIZED VIEW CONCURRENTLY m;
			VACUUM FULL orders; CLUSTER orders USING orders_pkey; REINDEX TABLE CONCURRENTLY orders; ALTER TABLE orders ALTER id TYPE bigint;
			CREATE EXTENSION makes_table; INSERT INTO by_c VALUES (1);
			SQL
		$g->same($_) foreach qw(s.t explained selected by_c);
		is($g->sql($_, 'SELECT count(*) FROM replp2p.tables WHERE NOT replicated'), 0, "$_ has excluded no table") foreach $g->names;
		goes_on($g);
	},

	'On request, the table is created on one node, and its rows stay there' => sub {
		my ($g) = @_;

		like(said($g, 'a', "SET replp2p.replicate_ddl = off; BEGIN; SELECT $made; INSERT INTO made VALUES (1); COMMIT;
			SELECT make_as_part('CREATE VIEW seen AS TABLE made'), make_as_part('CREATE SEQUENCE counter')"),
			qr/^\W*NOTICE: .*table public.made is excluded from replication\nDETAIL.*\W*$/, 'with replicate_ddl off');
		$g->sql('a', q{INSERT INTO made VALUES (nextval('counter')); SELECT setval('counter', 5000); ALTER TABLE made ADD w int;
			ALTER VIEW seen RENAME TO shown; ALTER SEQUENCE counter RESTART; TRUNCATE made; INSERT INTO made VALUES (2)});
		$g->sql('b', q{BEGIN; SELECT make_table('CREATE TABLE own (v int)'); INSERT INTO own VALUES (1); SELECT replp2p.exclude_table('own'); COMMIT});
		like(said($g, 'a', q{SELECT replp2p.include_table('made')}), qr/55000: cannot include table public.made/, 'it cannot be included');
		goes_on($g);
		ok(!has($g, 'b', 'made') && !has($g, 'a', 'own'), 'the other node lacks it');

		$g->ddl_alone('b', 'CREATE TABLE made (v int, w int)');
		$g->ddl_alone('a', q{SELECT replp2p.include_table('made')});
		$g->ddl('INSERT INTO made VALUES (3)');
		is($g->sql('b', 'SELECT v FROM made'), 3, 'it is included when all nodes have it');
		$g->sql('a', 'DROP VIEW shown; DROP SEQUENCE counter');
		$g->sql('b', 'DROP TABLE own');
		ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_objects WHERE class = 0'), 'a dropped table is forgotten');
	},

	'A new child or partition of an excluded table is excluded' => sub {
		my ($g) = @_;

		$g->ddl_alone('a', q{CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY LIST (id)});
		$g->sql('a', <<~'SQL');
			SELECT replp2p.exclude_table('metrics'), replp2p.exclude_table('parted');
			BEGIN; INSERT INTO orders DEFAULT VALUES; INSERT INTO metrics VALUES (1), (2); INSERT INTO orders DEFAULT VALUES; COMMIT;
			SELECT make_in_worker('table_maker', 'CREATE TABLE public.day_3 () INHERITS (metrics)'); INSERT INTO day_3 VALUES (3);
			CREATE TABLE day_4 (id serial) INHERITS (metrics); INSERT INTO day_4 VALUES (4);
			SELECT make_table('CREATE TABLE part_1 PARTITION OF parted FOR VALUES IN (1)');
			CREATE TABLE part_2 PARTITION OF parted FOR VALUES IN (2);
			INSERT INTO parted VALUES (1), (2); UPDATE metrics SET day = day + 10; DROP TABLE day_1;
			SQL
		is($g->sql('a', 'SELECT sum(day), (SELECT sum(id) FROM parted) FROM metrics'), '39|3', 'the tables work on their node');
		like(said($g, 'a', q{SELECT replp2p.include_table('metrics')}), qr/cannot include table public.day_2/, 'the parent cannot be included');
		goes_on($g);
		ok(!has($g, 'b', $_), "b lacks $_") foreach qw(day_2 day_4 part_2);
		$g->sql('a', q{DROP TABLE parted, day_2, day_3, day_4; SET replp2p.replicate_ddl = off; SELECT replp2p.include_table('metrics')});
	},

	'A table that the apply worker creates from C is excluded' => sub {
		my ($g) = @_;

		$g->set('b', 'maker.with_each_table', 'CREATE TABLE public.made (v int)');
		$g->restart('b', 'fast');
		$g->ddl('CREATE TABLE other (v int)');
		$g->set('b', 'maker.with_each_table', undef);
		$g->sql('b', 'INSERT INTO made VALUES (1); INSERT INTO other VALUES (1); DROP TABLE made');
		goes_on($g);
		$g->same('other');
	},

	'The tables of TimescaleDB and pg_ivm themselves are excluded on each node' => sub {
		my ($g) = @_;

		$g->ddl('CREATE EXTENSION timescaledb; CREATE EXTENSION pg_ivm');
		$g->sql($_, qq{SELECT make_table('CREATE TABLE chunks.of_$_ (v int)'); INSERT INTO chunks.of_$_ VALUES (1);
			INSERT INTO chunks.list VALUES ('chunks.of_$_'); INSERT INTO view_list VALUES ('chunks.of_$_')}) foreach $g->names;
		goes_on($g);
		$g->sql($_, "DROP TABLE chunks.of_$_") foreach $g->names;
		$g->ddl('DROP EXTENSION timescaledb');
		ok(!has($g, 'b', 'chunks.list'), 'DROP EXTENSION is replicated');
	});

cases([],
	'A database that has such tables already becomes a node, and gets further nodes' => sub {
		my $g = Replp2p->group([]);
		my $node = $g->add_cluster('a');

		$g->sql('a', "$schema CREATE EXTENSION timescaledb; CREATE EXTENSION pg_ivm; CREATE EXTENSION without_key");
		$g->sql('a', q{INSERT INTO metrics VALUES (1); SELECT replp2p.exclude_table('metrics'); INSERT INTO metrics VALUES (2)});
		$g->sql('a', "SELECT $made; INSERT INTO made VALUES (1); INSERT INTO settings VALUES ('x', 1)");
		like($g->sql('a', q{SELECT detail, hint FROM replp2p.preflight() WHERE status = 'WARNING' AND check_name = 'extensions'}),
			qr/timescaledb.*exclude_table.*\n.*pg_ivm.*materialized views/, 'preflight() names both extensions, and what to do');
		my ($findings) = run_command([ 'replp2p', 'check', '--json', '-d', $node->connstr('postgres') ]);
		is(join(' ', map { @{ $_->{objects} } } grep { $_->{title} =~ /^Extension/ && $_->{hint} =~ /exclude_table/ } @{ decode_json($findings) }),
			'timescaledb pg_ivm', 'so does replp2p check');
		like(said($g, 'a', sprintf("SELECT replp2p.create_group('a', '%s')", $g->dsn_of('a'))), qr/WARNING: .*pg_ivm.*become wrong/,
			'create_group() warns');
		$g->ready('a');
		push @{ $g->{names} }, 'a';

		foreach my $row ([ 'b', 'a', 3 ], [ 'c', 'b', 4 ])
		{
			my ($name, $sponsor, $day) = @$row;

			$g->add_cluster($name);
			$g->join($name, $sponsor);
			$g->sql('a', "INSERT INTO metrics VALUES ($day); INSERT INTO chunks.list VALUES ('day_$day'); UPDATE metrics SET day = day");
			$g->sql($name, 'UPDATE settings SET v = v + 1');
			goes_on($g);
			is($g->sql($name, 'SELECT count(*) FROM metrics'), 0, "$name has no row of the excluded table");
		}
		$g->same($_) foreach qw(made settings);
		is($g->sql('c', q{SELECT identity FROM replp2p.tables WHERE relation = 'settings'::regclass}), 'settings_name_key',
			'a new node has the chosen identity of the table of an extension');
	});

done_testing();
