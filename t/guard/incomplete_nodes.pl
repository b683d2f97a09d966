# The rules for clients and for code in workers also hold while a node joins again, leaves, or has no replica of a table.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'A node that joins again or leaves applies the same rules to clients as an active one' => sub {
		my $g = Replp2p->group([qw(a b c)],
			schema => 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000)');

		$g->ddl(<<~'SQL');
			CREATE ROLE nobody LOGIN; CREATE ROLE hr LOGIN CREATEROLE; CREATE ROLE boss LOGIN SUPERUSER;
			CREATE EXTENSION tcn; CREATE VIEW v AS TABLE t; ALTER EXTENSION tcn ADD VIEW v;
			CREATE FUNCTION new_password() RETURNS void SECURITY DEFINER LANGUAGE plpgsql
				AS $$BEGIN ALTER ROLE SESSION_USER PASSWORD 'x'; END$$;
			ALTER FUNCTION new_password OWNER TO boss; CREATE VIEW hers AS SELECT; ALTER VIEW hers OWNER TO nobody;
			SQL

		# Let b lose its slot after one command, and miss another one.
		my sub fall_behind
		{
			my ($unsent, $missed) = @_;

			$g->sync;
			$g->sql('b', 'SELECT replp2p.pause_apply()');
			$g->sql('a', $missed);
			$g->sql('c', sprintf(q{SELECT replp2p.wait_for_token('%s')}, $g->sql('a', 'SELECT replp2p.current_token()')));
			$g->lose_slot('b', $unsent);
			$g->eventually('b', 'SELECT NOT replp2p.is_ready()') or die;
		}

		fall_behind('INSERT INTO t VALUES (-1)', 'INSERT INTO t VALUES (-2)');
		$g->sql('b', 'SELECT replp2p.rejoin()');
		$g->ready('b');
		is($g->sql('b', q{SELECT count(*) FROM pg_namespace WHERE nspname ^@ 'pg_temp'}), 0,
			'a join needs no temporary schema, which any role can fill');

		fall_behind(q{SET replp2p.ddl_lock = force; SET ROLE nobody; ALTER ROLE nobody SET work_mem = '5MB'},
			'CREATE OR REPLACE VIEW v AS SELECT * FROM t WHERE id = 1');
		my @sessions = map { $g->node($_)->background_psql('postgres') } 'a', 'c';
		$_->query_safe('BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK t') foreach @sessions;
		$g->sql('b', 'SELECT replp2p.rejoin()');
		$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.stat_join') or die;
		like($g->sql_as('hr', 'b', 'CREATE ROLE back'), qr/ERROR: +25006/, 'CREATEROLE makes no local role during a join');
		like($g->sql_as('boss', 'b', 'ALTER ROLE hr NOLOGIN'), qr/ERROR: .*on only some nodes/, 'a superuser changes no role of the group');
		like($g->sql_as('boss', 'b', 'ALTER ROLE postgres LOGIN'), qr/WARNING: .*only on this server/,
			'and is told that other commands are local');
		$_->quit foreach @sessions;
		$g->ready('b');
		is($g->sql('b', 'SELECT count(*) FROM v'), 1, 'an unsent setting of a role lets the join skip no command');

		my $writer = $g->node('c')->background_psql('postgres');
		$writer->query_safe($_) foreach 'SET track_activities = off', 'BEGIN; INSERT INTO t VALUES (0)';
		$g->sql('c', 'SELECT replp2p.leave_group()');
		$g->node('c')->wait_for_log(qr/accepts writes again/);
		like($g->sql_as('nobody', 'c', 'SELECT new_password()'), qr/cannot replicate SESSION_USER/,
			'a leaving node checks commands');
		ok($g->eventually('c', 'CREATE TABLE late (id int PRIMARY KEY); SELECT true'), 'and still accepts others');
		$writer->query_safe('COMMIT');
		$writer->quit;
		ok($g->eventually('a', 'SELECT count(*) = 1 FROM t LEFT JOIN late USING (id) WHERE id = 0'),
			'it waits for a writer whose activity is not tracked');
	},

	'Code in a worker gets no answer from incomplete rows, during rejoin() or from a shell, but foreign keys are checked' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE EXTENSION tablefunc;
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (0, NULL);
			GRANT REFERENCES ON docs TO mallory;
			SET ROLE mallory;
			CREATE TABLE m.t (id int PRIMARY KEY, doc int); INSERT INTO m.t VALUES (0, 0);
			CREATE UNLOGGED TABLE m.kept (body text);
			CREATE FUNCTION m.keep() RETURNS bool LANGUAGE plpgsql
				AS 'BEGIN INSERT INTO m.kept SELECT body FROM public.open_docs; RETURN true; END';
			RESET ROLE;
			CREATE TABLE sealed (id int PRIMARY KEY);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
			GRANT SELECT ON open_docs TO mallory;
			CREATE TABLE checked (id int PRIMARY KEY); INSERT INTO checked VALUES (2);
			CREATE FUNCTION in_sql(int) RETURNS bool RETURN $1 NOT IN (TABLE sealed);
			CREATE FUNCTION in_plpgsql(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN $1 NOT IN (TABLE public.sealed); END';
			CREATE FUNCTION in_c(text) RETURNS bool RETURN (SELECT count(*) >= 0 FROM crosstab2($1));
			SQL
		my $she = 'SET SESSION AUTHORIZATION mallory';

		# An old row violates the new constraint, so rejoin() empties the table by which the view hides rows.
		$g->sql('b', "INSERT INTO sealed VALUES (1), (-1); INSERT INTO docs VALUES (1, 'secret')");
		$g->sync;
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', 'DELETE FROM sealed WHERE id < 0; ALTER TABLE sealed ADD CHECK (id > 0)');
		$g->sql('b', "$she; ALTER TABLE m.t ADD FOREIGN KEY (doc) REFERENCES docs; ALTER TABLE m.t ADD CHECK (m.keep())");
		$g->lose_slot('a');
		$g->sql('a', 'SELECT replp2p.rejoin()');
		$g->ready('a');
		is($g->sql('a', 'SELECT count(*) FROM m.t'), 1, 'her commands do not stop rejoin()');
		unlike($g->sql('a', "$she; TABLE m.kept"), qr/secret/, 'her code has seen no hidden row');

		$g->sync;
		$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
		$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
		my $n = 0;
		foreach my $case (
			[ 'RESET ROLE', 'checked', 'in_sql(id)' ],
			[ 'RESET ROLE', 'checked', 'in_plpgsql(id)' ],
			[ 'RESET ROLE', 'checked', q{query_to_xml('TABLE sealed', true, true, '') IS NOT NULL} ],
			# this text begins like the server's check of a foreign key
			[ $she, 'm.t', q{in_c('SELECT fk.body, body, body FROM public.open_docs fk')} ])
		{
			my ($role, $table, $condition) = @$case;
			my $name = 'k' . ++$n;

			$g->sql('a', "$role; ALTER TABLE $table ADD CONSTRAINT $name CHECK ($condition)");
			$g->sync;
			is($g->sql('b', "SELECT convalidated FROM pg_constraint WHERE conname = '$name'"), 'f',
				"a shell does not validate $condition");
		}
		$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a,b}')");
		ok($g->eventually('b', "SELECT bool_and(convalidated) FROM pg_constraint WHERE conname IN ('k1', 'k2', 'k4')"),
			'a replica does');
	});

done_testing();
