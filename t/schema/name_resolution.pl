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
		my $unapplied = q{FROM replp2p.schema_changes WHERE state = 'blocked'};

		# Test that b refuses the command of an administrator, and names an object of eve that only b has.
		my sub refused
		{
			my ($command, $of_eve, $object) = @_;

			$g->ddl_alone('b', "SET ROLE eve; $of_eve");
			$g->sql('a', "$path $command");
			ok($g->eventually('b', "SELECT strpos(error, 'would use $object here') > 0 $unapplied"), $command);
			$g->sql('b', "SELECT replp2p.skip_failed(id) $unapplied");
			$g->sync;
		}

		refused('ALTER FUNCTION f SECURITY DEFINER',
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
		$g->ddl_alone('a', q{CREATE FUNCTION upper(varchar) RETURNS text RETURN ''});
		$g->sql('a', 'CREATE VIEW masked AS SELECT upper(v) FROM t');
		ok($g->eventually('b', "SELECT error ~ 'would not use function public.upper' $unapplied"),
			'a built-in function does not stand in for a missing one');
		$g->sql('b', "SELECT replp2p.skip_failed(id) $unapplied");

		# Objects that a command does not name may differ.
		$g->ddl_alone('b', 'CREATE TRIGGER fire BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION fire()');
		$g->ddl('CREATE TABLE fire PARTITION OF p DEFAULT');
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
		$g->ddl('DROP TABLE secret CASCADE');
		is($g->sql('b', q{SELECT count(*) FROM pg_class WHERE relname = 'secret'}), 0,
			'DROP cascades to an object of the same name');

		$g->ddl_alone('b', 'CREATE TABLE e.u (id int PRIMARY KEY)');
		$g->sql('a', "$path ALTER TABLE u ADD n int");
		ok($g->eventually('b', "SELECT error ~ 'would use relation e.u here' $unapplied"), 'a command does not alter another table');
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
			CREATE SCHEMA app; CREATE SCHEMA m; CREATE SEQUENCE m.s; CREATE SEQUENCE loot MAXVALUE 1000 CYCLE; CREATE SEQUENCE low;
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
		$g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass AND number >= 0}) or die 'no mark';
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql('b', q{SELECT value FROM replp2p.sequence_marks WHERE relation = 'app.s'::regclass AND number >= 0}), '',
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

done_testing();
