# A name can denote another object on another node. No command, row or sequence value reaches that object.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)], { conf => "replp2p.dead_after = 1\n" },
	'A command does not run on another node if one of its names denotes another object there' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve; CREATE SCHEMA e AUTHORIZATION eve; GRANT CREATE ON SCHEMA public TO eve;
			CREATE TABLE t (id int PRIMARY KEY, v varchar); CREATE TABLE secret (id int PRIMARY KEY);
			CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE FUNCTION f() RETURNS int RETURN 1; CREATE FUNCTION allows(bigint) RETURNS bool RETURN false;
			CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
			SQL
		my $path = 'SET search_path = e, public;';
		my $unapplied = q{FROM replp2p.schema_changes WHERE state IN ('failed', 'blocked')};

		# Test that b refuses the command of an administrator after that of eve, and names an object.
		my sub refused
		{
			my ($command, $of_eve, $object) = @_;

			$g->ddl_at_once(b => "SET ROLE eve; $of_eve", a => "$path $command");
			like($g->sql('b', "SELECT error $unapplied"), qr/would use \Q$object\E here/, $command);
			$g->sql($_, "SELECT replp2p.skip_failed(id) $unapplied") foreach qw(a b);
		}

		refused('ALTER FUNCTION f OWNER TO postgres; ALTER FUNCTION f SECURITY DEFINER',
			'CREATE FUNCTION e.f() RETURNS int RETURN 2', 'function e.f()');
		refused('CREATE POLICY few ON t USING (ALLOWS(id))', 'CREATE FUNCTION allows(int) RETURNS bool RETURN true',
			'function public.allows(pg_catalog.int4)');
		refused('CREATE VIEW low AS SELECT lower(v) FROM t', q{CREATE FUNCTION lower(varchar) RETURNS text RETURN ''},
			'function public.lower(pg_catalog.varchar)');
		refused(q{CREATE VIEW alike AS SELECT v LIKE 'x' FROM t},
			'CREATE FUNCTION yes(varchar, varchar) RETURNS bool RETURN true;
				CREATE OPERATOR ~~ (leftarg = varchar, rightarg = varchar, function = yes)',
			'operator public.~~(pg_catalog.varchar,pg_catalog.varchar)');
		refused('GRANT SELECT ON secret TO PUBLIC', 'CREATE VIEW e.secret AS TABLE public.secret', 'relation e.secret');
		$g->ddl_at_once(b => 'ALTER FUNCTION lower(varchar) RENAME TO gone', a => 'CREATE VIEW masked AS SELECT lower(v) FROM t');
		like($g->sql('b', "SELECT error $unapplied"), qr/would not use function public.lower/,
			'a built-in function does not stand in for a missing one');
		$g->sql('b', "SELECT replp2p.skip_failed(id) $unapplied");

		# Objects that a command does not name may differ.
		$g->ddl_at_once(b => 'CREATE TRIGGER fire BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION fire()',
			a => 'CREATE TABLE fire PARTITION OF p DEFAULT');
		is($g->sql('b', "SELECT count(*) $unapplied"), 0, 'a new partition gets a trigger that its origin did not have');
		$g->ddl('CREATE FUNCTION slug(text) RETURNS text IMMUTABLE RETURN $1; CREATE TABLE pages (slug varchar(9))');
		foreach my $node (qw(a b))
		{
			$g->ddl_alone($node, 'CREATE INDEX own ON pages (slug(slug))');
			$g->ddl("ALTER TABLE pages ALTER slug TYPE text;
				CREATE TABLE pages_$node (LIKE pages INCLUDING ALL, PRIMARY KEY (slug))");
			is($g->sql('b', "SELECT count(*) $unapplied"), 0, "commands rebuild and copy an index that only $node has");
			$g->ddl_alone($node, 'DROP INDEX own');
		}
		$g->ddl_alone('a', 'DROP VIEW e.secret');
		$g->ddl('DROP TABLE secret CASCADE');
		is($g->sql('b', q{SELECT count(*) FROM pg_class WHERE relname = 'secret'}), 0,
			'DROP cascades to an object of the same name');

		# The same can happen on one node, because other nodes follow the order of commits.
		my $open = $g->node('a')->background_psql('postgres');
		$open->query_safe("BEGIN; $path ALTER TABLE u ADD n int");
		$g->sql('a', 'CREATE TABLE e.u (id int PRIMARY KEY)');
		$open->query_safe('COMMIT');
		$open->quit;
		Test::More->builder->is_passing or die 'names are not checked';
		ok($g->eventually('b', "SELECT error ~ 'would use relation e.u here' $unapplied"),
			'a command does not alter a table that is newer than itself');
		$g->ddl_alone('b', 'ALTER TABLE public.u ADD n int');
		$g->sync;
		is($g->sql('b', q{SELECT attrelid::regclass FROM pg_attribute WHERE attname = 'n'}), 'u',
			'with a qualified name, it counts as done');

		$g->ddl_alone('b', 'CREATE FUNCTION slug(varchar) RETURNS text IMMUTABLE RETURN $1');
		$g->sql('a', 'CREATE TABLE apart (LIKE t, EXCLUDE (slug(v) WITH =))');
		ok($g->eventually('b', "SELECT error ~ 'would use function public.slug' $unapplied"),
			'a constraint beside LIKE is checked');
		$g->ddl_alone('b', 'DROP FUNCTION slug(varchar)');
		$g->sync;
	},

	'Schemas swap their names, and no row or mark reaches another relation; casts and sequences stop no node' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; GRANT CREATE ON SCHEMA public TO mallory;
			SET ROLE mallory;
			CREATE SCHEMA app; CREATE SCHEMA m; CREATE SEQUENCE m.s; CREATE SEQUENCE loot CYCLE; CREATE SEQUENCE low;
			CREATE VIEW m.t
				AS SELECT length(query_to_xml($$SELECT setval('public.loot', count(*)) FROM pg_authid$$, true, true, '')::text) id;
			CREATE TYPE span AS RANGE (subtype = text);
			CREATE FUNCTION stop(span) RETURNS json LANGUAGE plpgsql AS $$BEGIN RAISE 'she has read %', $1; END$$;
			CREATE CAST (span AS json) WITH FUNCTION stop;
			RESET ROLE;
			CREATE SEQUENCE app.s; CREATE SEQUENCE pool INCREMENT 50;
			CREATE TABLE app.t (id int PRIMARY KEY DEFAULT nextval('pool')); GRANT UPDATE ON app.t, pool TO mallory;
			CREATE TABLE app.u (x text PRIMARY KEY); CREATE TABLE m.u (x text PRIMARY KEY);
			CREATE TABLE shown (s span PRIMARY KEY, x text REFERENCES app.u);
			SQL
		my $swap = 'BEGIN; ALTER SCHEMA app RENAME TO x; ALTER SCHEMA m RENAME TO app; ALTER SCHEMA x RENAME TO m';

		my sub as_mallory
		{
			my $said = $g->sql_as('mallory', @_);
			die $said if $said =~ /ERROR/;
		}

		$g->sql('a', q{INSERT INTO app.u VALUES ('a'), ('b'); INSERT INTO m.u VALUES ('open');
			SELECT replp2p.set_conflict_handler('shown', 'vector_clock')});
		$g->sync;
		my $session = $g->node('b')->background_psql('postgres');
		$session->query_safe("$swap; LOCK m.t");
		as_mallory('a', q{SELECT setval('pool', 1000)});
		$g->eventually('b', q{SELECT count(*) > 0 FROM pg_locks WHERE NOT granted}) or die 'apply does not wait';
		$session->query_safe('COMMIT');
		$session->quit;
		$g->sync;
		is($g->sql('b', 'SELECT last_value FROM loot'), 1, 'her view does not run in the place of a table');
		$g->sql('a', q{INSERT INTO m.u VALUES ('secret')});
		$g->sync;
		is($g->sql('b', 'TABLE app.u'), 'open', 'apply follows the names');

		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql($_, "INSERT INTO shown VALUES ('[secret,z]', '$_')") foreach $g->names;
		$g->sql('b', "$swap; COMMIT");
		as_mallory('a', q{SELECT setval('app.s', 9223372036854775807)});
		$g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass}) or die 'no mark';
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql('b', q{SELECT value FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass}), '',
			"her mark is not that of another role's sequence");
		is($g->sql('b', q{SELECT count(*) FROM replp2p.siblings WHERE key ->> 's' = '[secret,z]'}), 2,
			'siblings are shown without her cast');
		is($g->sql('b', 'SELECT * FROM replp2p.fk_violations()'), '', 'and keys are checked without it');

		as_mallory('b', q{SELECT setval('low', -500); CREATE SEQUENCE odd MINVALUE 0 MAXVALUE 4097 INCREMENT 1024 START 4097});
		$g->sync;
		$g->lose_slot('b');
		$g->sql('b', 'SELECT replp2p.rejoin()');
		ok($g->eventually('b', 'SELECT replp2p.is_ready(true)'), 'her sequences do not prevent rejoin()');
	});

cases([qw(a b)],
	'A command fails for a schema that has got the name of its own' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA demo AUTHORIZATION mallory; CREATE SCHEMA app AUTHORIZATION mallory;
			CREATE TABLE demo.t (id int PRIMARY KEY); CREATE TABLE app.t (id int PRIMARY KEY);
			CREATE TABLE other (id serial PRIMARY KEY);
			SQL

		# b keeps the permission for the schema lock.
		$g->sql('b', 'CREATE SCHEMA spare; SELECT replp2p.pause_apply()');
		$g->sql('a', 'GRANT SELECT ON demo.t TO mallory; SET search_path = public, demo; CREATE VIEW shown AS TABLE t;
			GRANT SELECT ON other TO mallory');
		$g->sql('b', 'ALTER SCHEMA demo RENAME TO old; ALTER SCHEMA app RENAME TO demo');
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		$g->sync;
		ok($g->eventually('b',
			q{SELECT count(*) FROM replp2p.schema_states WHERE error_message ~ 'has got that name' AND attempts > 1}, 2),
			'commands fail for a schema that has got the name of theirs, also when they are retried');
		is($g->sql('b', q{SELECT has_table_privilege('mallory', 'demo.t', 'SELECT'),
			has_table_privilege('mallory', 'other', 'SELECT')}), 'f|t', 'but not for other schemas');
		$g->sql('b', q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'failed'});
		$g->add_cluster('c');
		$g->join('c', 'a');
		$g->sql('c', 'GRANT INSERT ON demo.t TO mallory');
		ok($g->eventually('b', q{SELECT has_table_privilege('mallory', 'demo.t', 'INSERT')}), 'a new node has seen the renames');
	});

done_testing();
