# A role gets no right by giving a name another meaning.
use strict;
use warnings;

use IPC::Run;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

# Wait until b has built the indexes that a has.
sub indexes_await
{
	my ($g) = @_;
	my $indexes = 'SELECT count(*) FROM pg_index WHERE indisvalid';

	$g->eventually('b', $indexes, $g->sql('a', $indexes)) or die 'b lacks an index';
}

cases([qw(a b)],
	'A temporary type cannot change what the function of an index computes' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN; CREATE DOMAIN address AS text;
			CREATE FUNCTION norm(v text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(v::text)';
			CREATE FUNCTION trimmed(v text) RETURNS text IMMUTABLE LANGUAGE sql SET search_path = public, pg_temp
				AS 'SELECT trim(v::address)';
			CREATE TABLE users (id int PRIMARY KEY, mail text); CREATE UNIQUE INDEX ON users (trimmed(norm(mail)));
			INSERT INTO users VALUES (1, 'admin@example.com'); GRANT INSERT ON users TO eve;
			SQL
		indexes_await($g);

		# With a shorter type, her row would not be a duplicate on her own node.
		my $insert = q{INSERT INTO public.users VALUES (2, 'ADMIN@example.com')};

		like($g->sql_as('eve', 'a', $_->[0]), qr/cannot have the name of built-in type "text"/, $_->[1])
		  for [ "CREATE DOMAIN pg_temp.text AS varchar(2); $insert", 'a domain cannot hide a built-in type' ],
		  [ "CREATE DOMAIN pg_temp.x AS varchar(2); ALTER DOMAIN pg_temp.x RENAME TO text; $insert", 'nor by RENAME' ],
		  [ 'CREATE TYPE pg_temp.text AS ENUM ()', 'nor can an enum' ],
		  [ <<~"SQL", 'nor a domain that is renamed before its command ends' ];
			CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS \$\$BEGIN
				$insert; ALTER DOMAIN pg_temp.text RENAME TO y; RETURN true; END\$\$;
			CREATE DOMAIN pg_temp.hook AS int CHECK (pg_temp.f());
			CREATE DOMAIN pg_temp.text AS varchar(2) CHECK ('{1}'::pg_temp.hook[] IS NOT NULL);
			SQL
		like($g->sql_as('eve', 'a', "CREATE DOMAIN pg_temp.address AS varchar(2); $insert"), qr/duplicate key/,
			'a search_path that ends with pg_temp protects other types');
		like($g->sql_as('eve', 'a', "CREATE TEMP TABLE text (v varchar(2)); $insert"), qr/function lower\(text\) does not exist/,
			'a table can have such a name, and her row then fails as on a single server');
		is($g->sql_as('eve', 'a', q{CREATE TEMP TABLE users AS SELECT 3 AS id, 'eve@example.com';
			INSERT INTO public.users TABLE users}), "\n",
			'a temporary table can have the name of a permanent one');
		$g->sync;
		$g->same('users');
	},

	'A statement uses the object that was checked, also if its name gets another meaning while it waits' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
			CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'admin'); GRANT INSERT ON t TO mallory;
			SET ROLE mallory;
			CREATE SCHEMA m; CREATE TYPE e AS ENUM ('x'); CREATE SEQUENCE loot MAXVALUE 1000 CYCLE;
			CREATE DOMAIN evil AS e
				CHECK (query_to_xml($$SELECT setval('public.loot', count(*)) FROM pg_authid$$, true, true, '') IS NOT NULL);
			CREATE TABLE m.t (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE TABLE m.sub PARTITION OF m.t DEFAULT PARTITION BY LIST (id);
			RESET ROLE;
			CREATE TABLE m.parent (k e PRIMARY KEY); CREATE TABLE m.child (k e PRIMARY KEY REFERENCES m.parent);
			INSERT INTO m.parent VALUES ('x'); INSERT INTO m.child VALUES ('x');
			SQL
		my $node = $g->node('b');

		# Let a script wait for a transaction of hers.
		my sub race
		{
			my ($hers, $script) = @_;
			my $she = $node->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);

			$she->query_safe("BEGIN; $hers");
			my $client = IPC::Run::start([ 'psql', '-X', '-d', $node->connstr('postgres') ], \$script, '>&', \my $output);
			$client->pump_nb while length $script;
			$g->eventually('b', 'SELECT count(*) > 0 FROM pg_locks WHERE NOT granted') or die 'it does not wait';
			$she->query('COMMIT');
			$she->quit;
			$client->finish;
			$g->sync;
		}

		race('ALTER TYPE e RENAME TO old; ALTER DOMAIN evil RENAME TO e; ALTER SCHEMA m OWNER TO mallory',
			"SELECT * FROM replp2p.fk_violations();\n");
		is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'fk_violations() does not check her domain');

		$g->sql('a', "SELECT replp2p.set_placement('t', nodes => '{a}')");
		$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die 'b keeps its replica';
		$g->ddl('DROP TABLE m.child, m.parent');
		race('ALTER SCHEMA m RENAME TO x; LOCK x.sub',
			"SET ROLE mallory; SET search_path = m, public; COPY t FROM STDIN;\n1\tmallory\n");
		is($g->sql('a', 'SELECT v FROM t'), 'admin', 'COPY does not overwrite a row of a shell');

		# The index of the first key drops the second key. The index of that one changes a type between two batches.
		like($g->sql_as('mallory', 'b', <<~'SQL'), qr/0 orphans/, 'fk_violations() survives a new type of a column');
			CREATE TEMP TABLE p0 (k int PRIMARY KEY); CREATE TEMP TABLE c0 (k int REFERENCES p0);
			CREATE TEMP TABLE p (k old PRIMARY KEY);
			CREATE TEMP TABLE c (i int, k old CONSTRAINT fk REFERENCES p) PARTITION BY LIST (i);
			CREATE TEMP TABLE c1 PARTITION OF c DEFAULT;
			INSERT INTO p VALUES ('x'); INSERT INTO c SELECT 1, 'x' FROM generate_series(1, 1500);
			CREATE FUNCTION pg_temp.run(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN
				IF current_setting('my.go', true) = 'on' AND pg_partition_root('pg_temp.c1') IS NOT NULL THEN EXECUTE $1;
				END IF;
				RETURN true; END$$;
			CREATE FUNCTION pg_temp.folded(text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_temp.run($1); END';
			CREATE INDEX ON c0 (k) WHERE pg_temp.folded('ALTER TABLE pg_temp.c DROP CONSTRAINT IF EXISTS fk');
			CREATE INDEX ON p (k) WHERE pg_temp.folded('ALTER TABLE pg_temp.c DETACH PARTITION pg_temp.c1; ALTER TABLE pg_temp.c ALTER k TYPE text');
			SET my.go = on;
			SELECT count(*) || ' orphans' FROM replp2p.fk_violations();
			SQL

		$g->ddl(q{CREATE TABLE x.placed (id int PRIMARY KEY, k old); CREATE TABLE retyped (id int PRIMARY KEY, v text)});
		$g->sql('a', "INSERT INTO x.placed VALUES (1); SELECT replp2p.set_placement('x.placed', nodes => '{a}')");
		$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables') or die 'b keeps its replica';
		race('ALTER TYPE old RENAME TO older; ALTER DOMAIN e RENAME TO old; ALTER SCHEMA x OWNER TO mallory',
			"ALTER TABLE x.placed ADD CHECK (coalesce(k, 'x') IS NOT NULL);\n");
		is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'the check of a shell gives her domain no right');

		# Let a change the schema while b writes a row.
		my sub late_row
		{
			my ($row, $commands) = @_;

			$g->sql('b', 'SELECT replp2p.pause_apply()');
			$g->sql('a', "SET replp2p.ddl_lock = force; $commands");
			$g->sql('b', "INSERT INTO $row; SELECT replp2p.resume_apply()");
		}

		$g->ddl('CREATE TABLE parted (id int PRIMARY KEY, t bigint) PARTITION BY LIST (id);
			CREATE TABLE rest PARTITION OF parted DEFAULT');
		late_row('parted VALUES (1, 7)', 'CREATE TABLE one PARTITION OF parted FOR VALUES IN (1)');
		$g->sync;
		is($g->sql('b', 'TABLE one'), '1|7', 'a column does not hide the row that moves to a new partition');

		late_row(q{retyped VALUES (1, 'a')}, q{ALTER TABLE retyped ALTER v TYPE older USING CASE WHEN v = 'a' THEN 'x'::older END;
			ALTER TYPE older RENAME TO oldest; ALTER DOMAIN old RENAME TO older});
		$g->eventually('a', 'SELECT EXISTS (TABLE retyped) OR EXISTS (TABLE replp2p.failed_changes)');
		is($g->sql('a', 'SELECT last_value FROM loot'), 1, 'USING for a late row gives her domain no right');
	},

	'A stored expression or setting gives no right to objects that a role has created or renamed since' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory;
			SET ROLE mallory;
			CREATE SCHEMA m; CREATE SEQUENCE m.loot MAXVALUE 1000 CYCLE; CREATE TYPE m.color AS ENUM ('red'); CREATE DOMAIN m.number AS int;
			CREATE FUNCTION m.plus(int, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + $2';
			CREATE OPERATOR m.+ (leftarg = int, rightarg = int, function = m.plus);
			CREATE TABLE m.given (id int PRIMARY KEY, x int);
			CREATE FUNCTION m.is_given() RETURNS bool IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RETURN (SELECT relowner = 10 FROM pg_class WHERE relname = 'given'); END$$;
			RESET ROLE;
			CREATE TABLE summed (id int PRIMARY KEY, x int);
			CREATE TYPE pair AS (n m.number); CREATE TABLE paired (id int PRIMARY KEY, x pair);
			CREATE TABLE colors (id int PRIMARY KEY, c m.color) PARTITION BY LIST (id);
			CREATE TABLE placed PARTITION OF colors DEFAULT; INSERT INTO colors VALUES (1, 'red');
			SQL
		my $theft = q{query_to_xml($$SELECT setval('m.loot', count(*)) FROM pg_authid$$, true, true, '')};

		my sub nothing_stolen
		{
			is($g->sql('a', 'SELECT last_value FROM m.loot'), 1, $_[0]);
			$g->ddl_alone('a', 'ALTER SEQUENCE m.loot RESTART');
		}

		# Let a row of b arrive at a after some commands. Her code must fail for it.
		my sub late_row
		{
			my ($row, $commands, $what) = @_;
			my ($table) = $row =~ /^(\S+)/;

			$g->sync;
			$g->sql('a', 'SELECT replp2p.pause_apply()');
			$g->sql('b', "INSERT INTO $row");
			$g->sql('b', "DELETE FROM $table");
			$g->sql('a', "SET replp2p.ddl_lock = force; $commands");    # or else a conversion would wait for the row
			$g->sql('a', 'SELECT replp2p.resume_apply()');
			ok($g->eventually('a', "SELECT count(*) > 0 FROM replp2p.failed_changes f
				WHERE f::text ~ 'permission denied for table pg_authid'"), $what);
			nothing_stolen('and it has read nothing');
			$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		}

		late_row('summed VALUES (1, 1)', <<~"SQL", 'a new operator in USING runs with her rights');
			ALTER TABLE summed ALTER x TYPE bigint USING x OPERATOR(m.+) 1;
			SET ROLE mallory;
			DROP OPERATOR m.+ (int, int);
			CREATE DOMAIN m.evil AS int CHECK ($theft IS NOT NULL);
			CREATE FUNCTION m.other(m.evil, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT \$1 + \$2';
			CREATE OPERATOR m.+ (leftarg = m.evil, rightarg = int, function = m.other);
			SQL
		late_row('m.given VALUES (1, 1)', <<~"SQL", 'so does her USING after the table has got another owner');
			SET ROLE mallory;
			ALTER TABLE m.given ALTER x TYPE bigint USING CASE WHEN m.is_given() THEN length(${theft}::text) ELSE x END;
			RESET ROLE;
			ALTER TABLE m.given OWNER TO current_user;
			SQL
		late_row('paired VALUES (1, ROW(1))', <<~"SQL", 'and her domain in the former type of a column');
			ALTER TABLE paired ALTER x TYPE text USING x::text::pair::text;
			SET ROLE mallory;
			ALTER DOMAIN m.number ADD CHECK ($theft IS NOT NULL);
			SQL

		$g->ddl("ALTER TABLE colors ADD CONSTRAINT k CHECK (c::text <> '') NOT VALID");
		$g->sql('a', "SELECT replp2p.set_placement('placed', nodes => '{b}')");
		$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die;
		$g->ddl(<<~"SQL");
			SET ROLE mallory;
			CREATE FUNCTION m.f(m.color) RETURNS text LANGUAGE sql RETURN ${theft}::text;
			CREATE CAST (m.color AS text) WITH FUNCTION m.f;
			SQL
		$g->sql('a', 'ALTER TABLE colors VALIDATE CONSTRAINT k');
		nothing_stolen('VALIDATE CONSTRAINT on a shell does not call her later cast');
		$g->ddl('DROP CAST (m.color AS text)');    # a join would refuse it

		# The row is that of a dump. It waits, because the group lacks node c.
		$g->ddl(<<~'SQL');
			SET ROLE mallory; CREATE SCHEMA hers; CREATE SCHEMA app; CREATE TABLE hers.t (id int PRIMARY KEY);
			RESET ROLE; CREATE TABLE app.t (id int PRIMARY KEY);
			SQL
		$g->sql('a', q{INSERT INTO replp2p.restored_settings VALUES ('hers.t', 'placement', '', '0, @c', '')});
		$g->ddl('ALTER SCHEMA hers RENAME TO renamed; ALTER SCHEMA app RENAME TO hers');
		$g->add_cluster('c');
		$g->join('c', 'a');
		$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.restored_settings');
		is($g->sql('a', q{SELECT objoid::regclass FROM pg_seclabel WHERE label ~ '@c'}), 'renamed.t',
			'a restored placement stays with its table');
	});

cases([],
	'The owner of a schema or of a type reads no rows of another role, and stops no node' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED . "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
			SET ROLE mallory;
			CREATE SCHEMA app; CREATE SCHEMA m;
			CREATE TYPE span AS RANGE (subtype = text);
			CREATE FUNCTION stop(span) RETURNS json LANGUAGE plpgsql AS $$BEGIN RAISE 'she has read %', $1; END$$;
			CREATE CAST (span AS json) WITH FUNCTION stop;
			CREATE FUNCTION passes(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN RETURN n <> 1 OR pg_advisory_xact_lock_shared(7) IS NOT NULL; END';
			CREATE TABLE gate (r regclass, n int, passed bool GENERATED ALWAYS AS (passes(n)) STORED);
			INSERT INTO gate VALUES (NULL, 1), (NULL, 2);
			CREATE TABLE m.t (x text PRIMARY KEY); INSERT INTO m.t VALUES ('hers'); CREATE MATERIALIZED VIEW m.v AS SELECT 'hers' x;
			RESET ROLE;
			CREATE TABLE app.t (x text PRIMARY KEY);
			INSERT INTO app.t VALUES ('secret');
			CREATE MATERIALIZED VIEW app.v AS SELECT 'secret' x;
			CREATE TABLE shown (id int PRIMARY KEY, u int UNIQUE, s span, j json);
			SQL
		my $admin = $g->sql('a', 'SELECT current_user');
		my $swap = 'BEGIN; ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app; ALTER SCHEMA x RENAME TO m';

		# Let a join on a node wait at the table "gate" while some code runs.
		my sub during_join
		{
			my ($name, $call, $code) = @_;
			my $blocker = $g->node($name)->background_psql('postgres');

			$blocker->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(7)');
			$g->sql($name, $call);
			$g->eventually($name, q{SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted})
			  or die 'it does not wait';
			$code->();
			$blocker->quit;
			$g->ready($name);
		}

		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql($_, qq{INSERT INTO shown SELECT *, '[secret,z]', '"\\u0000"' FROM (VALUES (1, 1), (ascii('$_'), 2)) v})
		  foreach $g->names;
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql('b', q{SELECT lost_row ->> 's', lost_row ->> 'j' FROM replp2p.conflicts UNION SELECT d.row ->> 's', d.row ->> 'j'
			FROM replp2p.displaced d}),
			'[secret,z]|"\u0000"', 'images of rows run no cast, and keep any json');

		my $she = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);
		my $oid = $she->query_safe(q{CREATE TEMP TABLE x (); SELECT 'x'::regclass::oid});
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql_as('mallory', 'b', 'CREATE TABLE "; Type: ACL; ; Schema: replp2p; " ()');
		$g->lose_slot('a', "UPDATE gate SET r = $oid WHERE n = 2");
		during_join('a', 'SELECT replp2p.rejoin()', sub { $she->query_safe('DISCARD TEMP') });
		$she->quit;
		is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE relation = 'gate'::regclass AND lost_row ->> 'n' = '2'}), 1,
			'rejoin() copes with a misleading name, and with a value whose text changes');

		$g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE state = 'active'});
		$g->sql('a', "SELECT replp2p.set_placement('m.t', nodes => '{a}')");
		$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables') or die 'b keeps its replica';
		like($g->sql_as($admin, 'b', "$swap; TABLE app.t"), qr/both the definition and the rows/,
			'a shell is not read under an uncommitted name');
		like($g->sql_as($admin, 'b', "TABLE m.t; $swap; COMMIT; TABLE app.t; $swap; COMMIT"), qr/hers\nhers/,
			'nor under its former name');
		$g->sync;
		$g->ddl_alone('b', "$swap; COMMIT");
		like($g->sql_as('mallory', 'b', 'TABLE app.t'), qr/has another owner/, 'nor under a name that it has only here');
		$g->ddl_alone('b', "$swap; COMMIT");

		$g->add_cluster('c');
		during_join('c', sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'),
			$g->sql('a', 'SELECT replp2p.create_invite()')),
			sub { $g->sql('a', "$swap; COMMIT") });
		$g->sql('a', 'SELECT replp2p.wait_for_replication()');
		is($g->sql('c', 'SELECT * FROM app.v, m.v w'), 'hers|secret', 'a join gives each view its own rows');
	});

done_testing();
