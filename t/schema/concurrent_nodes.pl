# Nodes change privileges and definitions at the same time, without the schema lock, and agree on the result.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A GRANT or REVOKE leaves out the tables that another node drops at the same time, and runs for the rest' => sub {
		my ($g) = @_;

		# So an owner cannot make a node discard a REVOKE, or a DROP, by dropping a table of her own.
		$g->ddl(<<~'SQL');
			CREATE ROLE eve; CREATE SCHEMA e AUTHORIZATION eve;
			CREATE TABLE secret (id int PRIMARY KEY); GRANT ALL ON secret TO eve;
			CREATE VIEW shown AS TABLE secret;
			SQL

		# She replaces her table on b, while a superuser runs a command on a. Return the result of a query on both nodes.
		my sub outcome
		{
			my ($table, $command, $query) = @_;
			my ($name) = split / /, $table;

			$g->ddl("CREATE TABLE $table; ALTER TABLE $name OWNER TO eve; CREATE VIEW ${name}_view AS SELECT id FROM $name");
			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql('b', "BEGIN; DROP TABLE $name CASCADE; CREATE TABLE $name (id int PRIMARY KEY); COMMIT");
			$g->sql('a', $command);
			$g->sql_all('SELECT replp2p.resume_apply()');
			$g->sync;
			return join ' ', $g->sql_all($query);
		}

		my $failed = q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'};

		is(outcome('one (id serial)', 'REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM eve',
			q{SELECT has_table_privilege('eve', 'secret', 'SELECT')}), 'f f', 'a REVOKE for a schema takes effect');
		is(outcome('two (id int, x shown)', 'DROP VIEW shown CASCADE', q{SELECT to_regclass('shown') IS NULL}), 't t',
			'so does a DROP that cascades to a column of her table');
		is(outcome('three (id serial)', 'REVOKE ALL ON three, three_id_seq, three_view FROM eve', $failed), '0 0',
			'a REVOKE whose objects are all gone does not fail');
		is(outcome('four (id int)', 'GRANT SELECT ON four, secret TO eve', q{SELECT has_table_privilege('eve', 'four', 'SELECT')}),
			'f f', 'a GRANT does not reach the new table');

		$g->ddl('CREATE TABLE gone (id serial)');
		$g->ddl_at_once(a => 'REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM eve;
			GRANT SELECT ON ALL TABLES IN SCHEMA public TO eve', b => 'DROP TABLE gone');
		is(join(' ', $g->sql_all(q{SELECT has_table_privilege('eve', 'secret', 'SELECT')})), 't t',
			'a GRANT for a schema follows its REVOKE');
		is(outcome('fresh (id int)', 'GRANT UPDATE ON ALL TABLES IN SCHEMA public TO eve',
			q{SELECT has_table_privilege('eve', 'fresh', 'UPDATE')}), 'f f', 'but does not reach a new table');

		$g->ddl('CREATE TABLE twice (id int)');
		$g->ddl_at_once(map { $_ => 'REVOKE DELETE ON twice, secret FROM eve; DROP TABLE twice' } qw(a b));
		is(join(' ', $g->sql_all($failed)), '0 0', 'a REVOKE that both nodes have run does not fail');

		is(outcome('five (id int)', 'REVOKE INSERT ON five, secret FROM eve',
			"SELECT has_table_privilege('eve', 'secret', 'INSERT'), ($failed)"),
			'f|0 f|0', 'a REVOKE that names further tables takes effect');

		# Return SQL that makes a schema. eve may read the table "secret" there.
		my sub schema
		{
			return <<~"SQL";
				CREATE SCHEMA $_[0]; SET search_path = $_[0];
				CREATE TABLE secret (id int PRIMARY KEY); GRANT SELECT ON secret TO eve;
				CREATE TABLE t (id serial); CREATE VIEW v AS SELECT 1; CREATE SEQUENCE q;
				SQL
		}

		# Return what eve was granted in a schema on a node, and how many commands are listed as failed there.
		my sub granted
		{
			my ($name, $schema) = @_;
			return $g->sql($name, <<~"SQL");
				SELECT string_agg(relname, ' ' ORDER BY relname), ($failed) FROM pg_class
				WHERE relnamespace = '$schema'::regnamespace AND relacl::text ~ '\\meve='
				SQL
		}

		my $n = 0;

		# Run commands on a and b at once, in a new schema, with each order of their versions. $s stands for the schema.
		my sub ends_with
		{
			my ($expected, $what, %command) = @_;

			foreach my $order ([qw(a b)], [qw(b a)])
			{
				my $s = 's' . ++$n;

				$g->ddl(schema($s) . "CREATE SCHEMA ${s}_other; CREATE TABLE ${s}_other.u ()");
				$g->ddl_at_once(map { $_ => "SET search_path = $s; " . $command{$_} =~ s/\$s/$s/gr } @$order);
				is(granted($_, $s), (ref $expected ? $expected->{ $order->[1] } : $expected) . '|0',
					"$what, $order->[1] last: on $_") foreach qw(a b);
			}
		}

		my $replace = 'DROP TABLE t; CREATE TABLE t (id serial); DROP VIEW v; CREATE VIEW v AS TABLE secret; DROP SEQUENCE q;
			CREATE SEQUENCE q';
		my $by_name = 'REVOKE ALL ON secret FROM eve; GRANT SELECT ON t, t_id_seq, v, q, secret TO eve';

		ends_with('secret', 'a GRANT for a schema reaches no replaced relation', b => $replace,
			a => 'REVOKE ALL ON ALL TABLES IN SCHEMA $s FROM eve; GRANT ALL ON ALL TABLES IN SCHEMA $s TO eve');
		ends_with('secret', 'nor does one that names them', a => $by_name, b => $replace);
		ends_with('secret', 'it does not fail for relations that are gone', a => $by_name,
			b => 'DROP TABLE t; DROP VIEW v; DROP SEQUENCE q');
		ends_with('secret t v', 'nor for a schema that is gone',
			a => 'GRANT SELECT ON ALL TABLES IN SCHEMA $s_other, $s TO eve', b => 'DROP SCHEMA $s_other CASCADE');
		ends_with('secret v', 'a later command for a dropped table does not run again',
			a => 'GRANT SELECT ON ALL TABLES IN SCHEMA $s TO eve',
				b => 'GRANT INSERT ON t TO eve; GRANT INSERT ON t, v TO eve; DROP TABLE t');
		ends_with({ a => '', b => 'secret' }, 'of a REVOKE and a GRANT, the later one counts',
			a => 'REVOKE SELECT ON t, secret FROM eve',
				b => 'REVOKE SELECT ON t, secret FROM eve; GRANT SELECT ON secret TO eve; DROP TABLE t');
		ends_with('secret t', 'a command runs again only for the objects that both have',
			a => 'GRANT INSERT ON t TO eve', b => 'GRANT SELECT ON t, v TO eve; REVOKE SELECT ON v FROM eve');
		ends_with('n secret t v', 'so does a REVOKE for a schema', a => 'GRANT INSERT ON t TO pg_monitor',
			b => 'REVOKE ALL ON ALL TABLES IN SCHEMA $s FROM eve; CREATE TABLE n ();
				GRANT SELECT ON ALL TABLES IN SCHEMA $s TO eve');

		# A command that is retried still leaves the replaced objects out.
		foreach my $order ([qw(a b)], [qw(b a)])
		{
			my $s = 's' . ++$n;
			my %command = (a => "GRANT SELECT ON t, v, q, secret TO eve, late$n", b => $replace);

			$g->ddl(schema($s));
			$g->sql('a', "SET replp2p.replicate_roles = off; CREATE ROLE late$n");
			$g->ddl_at_once(map { $_ => "SET search_path = $s; $command{$_}" } @$order);
			is(granted('b', $s), 'secret|1', "a GRANT for a missing role is set aside, $order->[1] last");
			$g->sql('b', "SET replp2p.replicate_roles = off; CREATE ROLE late$n");
			ok($g->eventually('b', $failed, 0), 'it succeeds later');
			is(granted($_, $s), 'secret|0', "for the other relations only: on $_") foreach qw(a b);
		}

		# Let b drop t and run a command, while a revokes all privileges on some objects. Return the schema.
		my sub revoke_beside
		{
			my ($objects, $command) = @_;
			my $s = 's' . ++$n;
			my ($on_a, $on_b) = map { "SET search_path = $s; " . s/\$s/$s/gr } "REVOKE ALL ON $objects FROM eve",
				"DROP TABLE t; $command";

			$g->ddl(schema($s) . 'GRANT SELECT ON v TO eve');
			$g->ddl_at_once(b => $on_b, a => $on_a);
			return $s;
		}

		my $s = revoke_beside('t, v, secret', 'CREATE STATISTICS secret ON (id + 1) FROM secret; DROP STATISTICS secret');
		$g->eventually('b', $failed, 0);
		is(granted('b', $s), '|0', 'statistics with the name of a table do not pass for it');
		$s = revoke_beside('t, v, secret', 'ALTER VIEW v RENAME TO kept; CREATE VIEW v AS SELECT 2; DROP VIEW v');
		is(granted('b', $s), 'kept secret|1', 'a REVOKE is listed as failed if a view was only renamed');
		$s = revoke_beside('ALL TABLES IN SCHEMA $s', 'ALTER SCHEMA $s RENAME TO $s_new');
		is(granted('b', "${s}_new"), 'secret v|2', 'or its schema');
		$g->sql_all(q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'failed'});
	},

	'Of concurrent definitions, comments and privileges the latest one counts, also on a node that joins meanwhile' => sub {
		my ($g) = @_;

		# The columns of one definition of the view do not fit the other. When the older command has arrived, the later ones
		# of the node are run again, and fail. c joins from the node that has set a comment, before the earlier one arrives.
		$g->ddl(<<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY); CREATE VIEW v AS SELECT 1 AS x;
			CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1';
			CREATE TYPE kind AS ENUM ('x');
			SQL
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('a', 'CREATE OR REPLACE VIEW v AS SELECT 1 AS x, 2 AS y, 3 AS z');
		$g->sql('b', 'CREATE OR REPLACE VIEW v AS SELECT 4 AS x, 5 AS y');
		$g->sql('b', 'CREATE OR REPLACE VIEW v AS SELECT 4 AS x, 5 AS y, 6 AS z');
		$g->sql('a', 'GRANT SELECT ON t TO PUBLIC; COMMENT ON FUNCTION f() IS $$of a$$');
		$g->sql('b', $_) foreach 'REVOKE SELECT ON t FROM PUBLIC', 'GRANT SELECT ON t TO PUBLIC',
			'COMMENT ON FUNCTION f() IS $$of b$$';
		$g->sql('b', 'COMMENT ON TABLE t IS $$of b$$');
		$g->sql('a', 'COMMENT ON TABLE t IS $$of a$$');
		$g->sql($_, "SET replp2p.ddl_lock = force; ALTER TYPE kind ADD VALUE '$_'") foreach 'a', 'b';
		$g->add_cluster('c');
		$g->join('c', 'a');
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sql($_, "INSERT INTO t VALUES (ascii('$_'))") foreach 'a', 'b';
		$g->sync;
		$g->same('t', 'rows are replicated');
		is($g->sql($_, q{SELECT obj_description('f()'::regprocedure), relacl::text ~ '\W=r/' FROM pg_class WHERE relname = 't'}),
			'of b|t', "the latest comment and privilege count on $_") foreach $g->names;
		ok($g->eventually('a',
			q{SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'schema' AND detail ~ 'cannot drop columns from view'}),
			'health() names the command that does not fit') or diag($g->findings('a', 'schema'));
		is($g->sql($_, q{SELECT obj_description('t'::regclass), string_agg(enumlabel, ' ' ORDER BY enumlabel) FROM pg_enum
			WHERE enumtypid = 'kind'::regtype}), 'of a|a b x', "$_ has the latest comment, and both values") foreach $g->names;
		unlike($g->node($_)->log_text, qr/terminated by signal/, "no process of $_ has crashed") foreach 'a', 'b';
	});

done_testing();
