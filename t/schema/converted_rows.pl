# A command that computes, converts or moves rows has the same result on all nodes, also for concurrent rows.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A stable built-in function converts a late row with the settings and the time of its command' => sub {
		my ($g) = @_;
		my @using = ('to_jsonb(at)', q{to_date(v, 'DD.MM.YYYY')}, q{to_char(at, 'HH24')}, q{date_trunc('day', at + interval '1 day')},
			q{concat(at, format('%s', ARRAY[at]))}, 'now()', 'current_date', q{to_tsvector(v || ' Katzen')}, q{to_tsvector('english', v)});

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, at timestamptz, v text' . join('', map { ", c$_ int" } keys @using) . ')');
		$g->ddl_at_once(b => q{INSERT INTO t VALUES (1, '2020-01-01 20:00 UTC', '03.02.2001')},
			a => q{SET TimeZone = 'Asia/Tokyo'; SET DateStyle = German; SET default_text_search_config = german; ALTER TABLE t }
			  . join ', ', map { "ALTER c$_ TYPE text USING $using[$_]" } keys @using);
		$g->same('t', 'the command has not waited for the row');
		is($g->sql('a', 'SELECT c0, c1, c2 FROM t'), '"2020-01-02T05:00:00+09:00"|03.02.2001|05', 'it has the values of that session');
	},

	'Existing and concurrent rows get the same value in a new column, whatever else the command does' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE DOMAIN positive int CHECK (VALUE > 0); CREATE TABLE t (id int PRIMARY KEY, n int);
			CREATE TABLE filled (id int PRIMARY KEY); INSERT INTO filled VALUES (1), (2);
			CREATE TABLE keyless AS TABLE filled; CREATE TABLE empty (id int PRIMARY KEY); CREATE TABLE unfit (id int PRIMARY KEY);
			SQL

		$g->ddl('ALTER TABLE filled ADD r float8 DEFAULT random(), ALTER r SET DEFAULT 0');
		$g->same('filled');
		$g->ddl("ALTER TABLE keyless $_"), $g->same('keyless', "without a key: $_")
			for 'ADD r float8 DEFAULT random(), ALTER r SET DEFAULT 0',
				'ADD pid int DEFAULT pg_backend_pid(), ALTER id TYPE bigint';

		$g->ddl_at_once(b => 'INSERT INTO empty VALUES (1)', a => 'ALTER TABLE empty ADD i int, ALTER i SET DEFAULT 5');
		is($g->sql($_, 'TABLE empty'), '1|', "the later default does not count on $_") for qw(a b);

		$g->ddl('ALTER TABLE unfit ADD d positive DEFAULT 0');
		is($g->sql('b', 'SELECT count(d) FROM unfit'), 0, 'the default of an empty table need not fit its domain');

		$g->ddl_at_once(b => 'INSERT INTO t VALUES (1, 1)', a => q{ALTER TABLE t ALTER n TYPE bigint,
			ADD i int NOT NULL DEFAULT 2 + 3, ADD d positive DEFAULT 6, ADD l text[] DEFAULT '{x}';
			ALTER TABLE t ALTER i SET DEFAULT 9});
		is($g->sql($_, 'TABLE t'), '1|1|5|6|{x}', "$_ has the row") for qw(a b);

		$g->ddl(q{CREATE DOMAIN word text CHECK (VALUE <> ''); TRUNCATE empty});
		$g->ddl_at_once(b => 'INSERT INTO empty VALUES (1)',
			a => 'SET extra_float_digits = 0; ALTER TABLE empty ADD w word DEFAULT 1 / 3::float8');
		$g->same('empty');

		$g->ddl('CREATE TABLE bare (id int)');
		$g->ddl_at_once(b => 'INSERT INTO bare VALUES (1)', a => 'ALTER TABLE bare ADD at timestamptz, ALTER at SET DEFAULT now()');
		is($g->sql('a', 'TABLE bare'), '1|', 'a later default that varies does not count either');
		$g->ddl('CREATE ROLE blind; ALTER TABLE bare OWNER TO blind; REVOKE SELECT ON bare FROM blind;
			ALTER TABLE bare ADD p positive');
		$g->same('bare');

		# Each node computes another value, and builds the indexes before it takes over that of the origin.
		$g->ddl(q{CREATE EXTENSION amcheck; CREATE TABLE indexed (id int PRIMARY KEY, v text);
			INSERT INTO indexed VALUES (1, 'old');
			CREATE FUNCTION whole(indexed) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (($1).site, 0)::text; END';
			CREATE TABLE parted (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parted DEFAULT;
			INSERT INTO parted VALUES (1)});
		my $site = q{ADD site int DEFAULT current_setting('port')::int};
		$g->ddl("ALTER TABLE indexed $site, DROP CONSTRAINT indexed_pkey, ADD PRIMARY KEY (site, id),
			ADD EXCLUDE ((site + id) WITH =),
			ADD EXCLUDE (whole(indexed) WITH =), ADD EXCLUDE (id WITH =) WHERE (site = @{[ $g->node('a')->port ]});
			ALTER TABLE parted $site, ADD UNIQUE (id, site)");
		is($g->sql('b', q{SELECT count(bt_index_check(indexrelid, true)) FROM pg_index
			WHERE indrelid IN ('indexed'::regclass, 'part'::regclass)}), 5,
			'the indexes of the same command have the value of the origin');
		$g->ddl(q{UPDATE indexed SET v = 'new'});
		$g->same('indexed');

		my $returns = 'CREATE OR REPLACE FUNCTION f() RETURNS int IMMUTABLE RETURN';
		$g->ddl("$returns 1");
		$g->ddl_alone('b', "$returns 2");
		$g->sql('a', 'ALTER TABLE keyless ADD n positive DEFAULT f(), ALTER id TYPE bigint');
		ok($g->eventually('b', q{SELECT error_message ~ 'another value' FROM replp2p.failed_changes}),
			'a rewrite fails where its rows get another value');
		$g->ddl_alone('b', "$returns 1");
		$g->sync;
		$g->same('keyless');
	},

	'A concurrent row gets the same value from USING, or its change fails, whatever became of the types' => sub {
		my ($g) = @_;

		my $size = q{CREATE TYPE size AS ENUM ('small', 'large')};
		$g->ddl(<<~"SQL");
			CREATE DOMAIN word text COLLATE "C.utf8"; CREATE DOMAIN old_word text COLLATE "C.utf8"; CREATE EXTENSION citext;
			$size; CREATE TYPE color AS ENUM ('red');
			CREATE TABLE other (id int PRIMARY KEY, w word, u text); CREATE TABLE own (id int PRIMARY KEY, w old_word);
			CREATE TABLE labels (id int PRIMARY KEY, c color); CREATE TABLE sizes (id int PRIMARY KEY, e size, f size);
			CREATE TABLE sorted (id int PRIMARY KEY, w word, c text COLLATE "POSIX");
			CREATE TABLE bytes (id int PRIMARY KEY, c text);
			CREATE TYPE state AS ENUM ('new', 'done'); CREATE TABLE states (id int PRIMARY KEY, s state);
			CREATE TYPE pair AS (x int, y int); CREATE TABLE pairs (id int PRIMARY KEY, p pair);
			CREATE TYPE tag AS ENUM ('a', 'x'); CREATE TABLE tags (id int PRIMARY KEY, l tag[]);
			CREATE TABLE mail (id int PRIMARY KEY, c citext); INSERT INTO mail VALUES (1, 'x');
			SQL

		# Insert a row on b while a alters its table.
		my sub converts
		{
			my ($table, $row, $command, $expected) = @_;

			$g->ddl_at_once(b => "INSERT INTO $table VALUES ($row)", a => "ALTER TABLE $table $command");
			is($g->sql($_, "SELECT t = '$expected'::$table FROM $table t WHERE id = 2"), 't', "$_: $command") for qw(a b);
		}

		converts('other', q{2, U&'\00E4', ''}, q{ALTER u TYPE bool USING upper(w) = U&'\00C4'}, "(2,\xc3\xa4,t)");
		converts('own', q{2, U&'\00E4'}, q{ALTER w TYPE bool USING upper(w) = U&'\00C4'; DROP DOMAIN old_word}, '(2,t)');
		converts('labels', q{2, 'red'}, q{ALTER c TYPE text USING CASE WHEN c IS NOT NULL THEN upper(c::text) END; DROP TYPE color},
			'(2,RED)');
		converts('tags', q{2, '{a,x}'}, q{ALTER l TYPE text[] USING array_remove(l::text[], 'x'); DROP TYPE tag}, '(2,{a})');
		converts('sorted', q{2, 'a', 'b'}, q{ALTER w TYPE bool USING w || c < 'B' COLLATE "C"}, '(2,f,b)');
		converts('states', q{2, 'new'}, q{ALTER s TYPE bool USING s < 'done'; ALTER TYPE state ADD VALUE 'open' BEFORE 'done'},
			'(2,t)');
		$g->ddl_at_once(b => q{INSERT INTO bytes VALUES (2, 'x')},
			a => q{SET bytea_output = escape; ALTER TABLE bytes ALTER c TYPE text USING c || '\x41'::bytea::text});
		is($g->sql($_, 'TABLE bytes'), '2|xA', "$_ computes constants with the settings of the command") for qw(a b);

		converts('mail', q{2, 'NONE'}, q{ALTER c TYPE text USING CASE WHEN c = 'none' THEN NULL ELSE c END}, '(2,)');

		# The row of b fails on a. Then run the commands there, of which only the last one makes it pass.
		my sub waits_for
		{
			my ($table, $expected, @commands) = @_;

			foreach my $command (@commands)
			{
				my $attempts = $g->sql('a', 'SELECT coalesce(max(attempts), 0) FROM replp2p.failed_changes');

				$g->eventually('a',
					"SELECT EXISTS (TABLE $table) OR EXISTS (SELECT FROM replp2p.failed_changes WHERE attempts > $attempts)")
					or die;
				like($g->sql('a', 'SELECT error_message FROM replp2p.failed_changes'), qr/type was dropped or changed/,
					"the row fails before $command");
				$g->ddl_alone('a', $command);
			}
			$g->sync;
			is($g->sql($_, "TABLE $table"), $expected, "then $_ has the row of $table") for qw(a b);
		}

		$g->write_at_once(b => q{INSERT INTO sizes VALUES (2, 'large', 'small')},
			a => 'ALTER TABLE sizes ALTER e TYPE bool USING e > f; ALTER TABLE sizes DROP f; DROP TYPE size');
		waits_for('sizes', '2|t', q{CREATE TYPE size AS ENUM ('large', 'small')}, "DROP TYPE size; $size");
		$g->write_at_once(b => q{INSERT INTO pairs VALUES (2, '(1,2)')},
			a => 'ALTER TABLE pairs ALTER p TYPE int USING (p).x; ALTER TYPE pair DROP ATTRIBUTE x, ADD ATTRIBUTE x int');
		waits_for('pairs', '2|1', 'DROP TYPE pair; CREATE TYPE pair AS (x int, y int)');
	},

	'The functions of USING cannot alter the table while the expression is simplified again' => sub {
		my ($g) = @_;

		# replp2p simplifies it before the rewrite, and after the command.
		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; SET ROLE mallory;
			CREATE SCHEMA m;
			CREATE FUNCTION m.v() RETURNS int LANGUAGE plpgsql AS $$
			BEGIN
				IF nextval('pg_temp.calls') = current_setting('x.call')::int THEN EXECUTE current_setting('x.nested'); END IF;
				RETURN 1;
			END$$;
			CREATE FUNCTION m.f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.v(); END';
			CREATE TABLE m.t (id int PRIMARY KEY, x int, y text); INSERT INTO m.t VALUES (1, 1, 'a');
			SQL

		my ($status) = $g->node('a')->psql('postgres', <<~'SQL');
			SET SESSION AUTHORIZATION mallory; CREATE TEMP SEQUENCE calls; SET x.call = 2;
			SET x.nested = 'ALTER TABLE m.t ALTER y TYPE int USING 1000000000; ALTER TABLE m.t ALTER id TYPE text';
			BEGIN; ALTER TABLE m.t ALTER x TYPE int USING x + m.f(); ROLLBACK;
			SQL
		isnt($status, 2, 'no crash if other columns get other types before the rewrite');

		$g->sql('a', 'CREATE TABLE becomes_view (n int)');
		like(($g->node('a')->psql('postgres', 'CREATE RULE "_RETURN" AS ON SELECT TO becomes_view DO INSTEAD SELECT 1 AS n'))[2],
			qr/ERROR.*ON SELECT/, 'no rule turns a table into a view');
	},

	'ALTER TYPE converts displaced rows also if their column is renamed meanwhile' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
			CREATE TYPE m.e AS ENUM ('x'); CREATE TABLE m.u (id int PRIMARY KEY, u int UNIQUE, victim m.e);
			SQL
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('a', "INSERT INTO m.u VALUES (1, 1, 'x')");
		$g->sql('b', "INSERT INTO m.u VALUES (2, 1, 'x')");
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		my ($one, $two) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1, 2;
		$one->query('SET SESSION AUTHORIZATION mallory; BEGIN; ALTER TABLE m.u RENAME victim TO other');
		$two->query_until(qr/go/, "SET SESSION AUTHORIZATION mallory;\n\\echo go\nALTER TYPE m.e RENAME VALUE 'x' TO 'y';\n");
		$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query ~ '^ALTER TYPE' AND wait_event_type = 'Lock'})
		  or die;
		eval { $one->query('COMMIT'); $two->query('SELECT 1') };
		eval { $_->quit } for $one, $two;
		$g->sync;
		$g->sql('a', 'DELETE FROM m.u WHERE id = 2');
		ok($g->eventually($_, q{SELECT count(*) = 1 FROM m.u WHERE id = 1 AND other = 'y'}),
			"the displaced row returns with the new label on $_")
		  foreach qw(a b);
	},

	'A concurrent row enters another partition only if its own partition was split' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE p (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
			CREATE TABLE secret PARTITION OF p FOR VALUES FROM (0) TO (100); INSERT INTO p VALUES (1, 'victim');
			CREATE TABLE stage (LIKE p INCLUDING ALL);
			SQL

		my sub fails { return $g->eventually($_[0], "SELECT bool_or(error_message ~ '$_[1]') FROM replp2p.failed_changes") }

		$g->write_at_once(b => q{INSERT INTO stage VALUES (1, 'eve'), (3, 'eve'); DELETE FROM stage WHERE id = 1},
			a => 'ALTER TABLE p ATTACH PARTITION stage FOR VALUES FROM (100) TO (200)');
		ok(fails('b', 'violated by some row'), 'a table is not attached with a row of another partition');
		ok(fails('a', 'partition bound'), 'such a row fails where the table is attached');
		$g->sql('b', 'DELETE FROM stage');
		foreach my $id (1, 3)
		{
			$g->eventually('a', "SELECT true FROM replp2p.failed_changes, replp2p.skip_failed(id) WHERE key->>'id' = '$id'")
			  or die 'no such failure';
		}
		$g->sync;
		is($g->sql($_, 'TABLE p'), '1|victim', "the other partition is unchanged on $_") foreach qw(a b);

		$g->ddl_at_once(b => 'INSERT INTO p VALUES (170), (171); DELETE FROM p WHERE id = 171', a => <<~'SQL');
			BEGIN; ALTER TABLE p DETACH PARTITION stage; CREATE TABLE upper PARTITION OF p FOR VALUES FROM (150) TO (200);
			ALTER TABLE p ATTACH PARTITION stage FOR VALUES FROM (100) TO (150); COMMIT
			SQL
		is($g->sql($_, 'SELECT id FROM upper'), 170, "$_ moves a row if a transaction splits its partition") foreach qw(a b);
		is($g->sql('a', 'SELECT relation FROM replp2p.doubted_tables'), 'upper', 'a delete that has moved asks for verify()');

		$g->ddl('CREATE TABLE inbox PARTITION OF p DEFAULT; CREATE TABLE archive (LIKE p INCLUDING ALL);
			INSERT INTO archive VALUES (-1)');
		$g->write_at_once(b => 'INSERT INTO inbox VALUES (-1); DELETE FROM inbox',
			a => 'ALTER TABLE p ATTACH PARTITION archive FOR VALUES FROM (-9) TO (0)');
		ok($g->eventually('a', "SELECT true FROM replp2p.failed_changes, replp2p.skip_failed(id) WHERE operation ~* '$_'"),
			"no $_ moves into a table that was attached with rows") foreach qw(insert delete);
		$g->ddl('DROP TABLE inbox');
		is($g->sql($_, 'SELECT id FROM archive'), -1, "that table is unchanged on $_") foreach qw(a b);

		$g->ddl('CREATE UNLOGGED TABLE rest PARTITION OF p DEFAULT');
		$g->write_at_once(b => 'INSERT INTO rest VALUES (250)',
			a => 'CREATE TABLE high PARTITION OF p FOR VALUES FROM (200) TO (300)');
		ok(fails('b', 'on this node only'), 'a row of one node does not enter a replicated partition');
		$g->sql('b', 'DELETE FROM rest');
	});

done_testing();
