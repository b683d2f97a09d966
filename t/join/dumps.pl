# The schema that a join reads from pg_dump has the same meaning as on the sponsor, or the join is refused.
use strict;
use warnings;

use File::Basename qw(dirname);
use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'A dump has the same meaning whatever the settings of the sponsor are, and an old pg_dump is refused' => sub {
		# An installation of our own, whose pg_dump can be replaced.
		chomp(my $bin = qx{pg_config --bindir});
		my $tree = rel2abs("$PostgreSQL::Test::Utils::tmp_check/tree");
		system_or_bail('cp', '-a', $ENV{RP_ASSERT_TREE}, $tree);
		$bin =~ s/^\Q$ENV{RP_ASSERT_TREE}\E/$tree/ or plan skip_all => 'the server is not in the tree of the tests';
		rename("$bin/pg_dump", "$bin/real_pg_dump") or die $!;
		append_to_file("$bin/pg_dump", "#!/bin/sh\n$bin/real_pg_dump \"\$@\" | grep -v '^.\\(un\\)\\?restrict '; exit 0\n");
		chmod(0755, "$bin/pg_dump");

		my $g = Replp2p->group(['a'], install_path => dirname($bin), schema => <<~'SQL');
			CREATE ROLE eve LOGIN; CREATE EXTENSION citext; CREATE FUNCTION secret() RETURNS citext RETURN 'Secret';
			CREATE VIEW hidden AS SELECT NULLIF(secret(), 'secret');
			CREATE TABLE users (id int PRIMARY KEY, name text); CREATE UNIQUE INDEX ON users (regexp_replace(name, '\s', '', 'g'));
			CREATE POLICY p ON users TO eve USING (name <> 'a\' AND name <> '))); ALTER ROLE eve SUPERUSER; --');
			SQL
		$g->set('a', 'standard_conforming_strings', 'off') if Replp2p::major() < 19;
		$g->set('a', 'quote_all_identifiers', 'on');

		$g->add_cluster('b');
		$g->sql('b', sprintf q{SELECT replp2p.join_group('b', '%s', '%s')}, $g->dsn_of('b'),
			$g->sql('a', 'SELECT replp2p.create_invite()'));
		ok($g->eventually('b', q{SELECT last_error ~ 'pg_dump is older' FROM replp2p.stat_join}), 'an old pg_dump is refused');

		rename("$bin/real_pg_dump", "$bin/pg_dump") or die $!;
		$g->node('b')->restart;    # instead of waiting for the next attempt
		$g->ready('b');
		my $definitions = q{SET standard_conforming_strings = on; SET quote_all_identifiers = off;
			SELECT qual, indexdef FROM pg_policies, pg_indexes WHERE indexname ~ '^users_reg' AND policyname = 'p'};
		is($g->sql('b', $definitions), $g->sql('a', $definitions), 'backslashes keep their meaning');
		is($g->sql('b', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'eve'}), 'f', 'and end no literal');
		is($g->sql('b', 'TABLE hidden'), '', 'operators are found by their names');
	},

	'A join is refused while the dump of an expression would be read back as something else' => sub {
		my $field = 'year FROM now()) AS x; ALTER ROLE eve SUPERUSER; SELECT EXTRACT(year';
		my @cases = (
			[ 'an invalid field', "SELECT EXTRACT('$field' FROM now())" ],
			[ 'in NULLIF', q{SELECT NULLIF(m, 'x') FROM t} ],
			[ 'in CASE', q{SELECT CASE m WHEN 'x' THEN 1 END FROM t} ],
			[ 'in USING', 'SELECT FROM t NATURAL JOIN t u' ],
			[ 'in ROW', q{SELECT (id, m) = ANY (SELECT id, m FROM t) FROM t} ],
			[ 'in ROW', q{SELECT (c, id) < ('x', 1) FROM t} ],
			# an ordinary role's operator, although its type is that of an extension
			[ 'in NULLIF', q{SELECT NULLIF(c, 1) FROM t} ],
			# with this path, USING compares as text; the view "sound" needs the operator of citext
			[ 'would compare with other operators', 'SELECT FROM public.t JOIN public.t u USING (c)',
				'SET LOCAL search_path = pg_catalog;' ]);
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE eve LOGIN; CREATE EXTENSION citext;
			CREATE TYPE mood AS ENUM ('x', 'secret');
			CREATE FUNCTION same(mood, mood) RETURNS bool RETURN $1::text = $2::text;
			CREATE OPERATOR = (FUNCTION = same, LEFTARG = mood, RIGHTARG = mood);
			CREATE OPERATOR CLASS moods FOR TYPE mood USING btree AS OPERATOR 3 =;
			CREATE FUNCTION same(citext, int) RETURNS bool RETURN false;
			CREATE OPERATOR = (FUNCTION = same, LEFTARG = citext, RIGHTARG = int);
			ALTER OPERATOR = (citext, int) OWNER TO eve;
			CREATE TABLE t (id int PRIMARY KEY, c citext, m mood);
			INSERT INTO t VALUES (1, 'a', 'secret'), (2, NULL, NULL);
			GRANT SELECT ON t TO eve;
			CREATE POLICY p ON t USING (m IS DISTINCT FROM 'secret'); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
			CREATE VIEW sound AS SELECT EXTRACT('Epoch' FROM now()), NULLIF(c, 'x'), m IN (SELECT m FROM t),
				CASE WHEN m = 'x' THEN 1 END FROM t;
			SQL
		my $session = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
		$session->query_safe("CREATE TEMP VIEW temporary$_ AS $cases[$_][1]") for 0, 1;

		my sub is_refused
		{
			my ($pattern) = @_;

			ok($g->eventually('b', "SELECT last_error ~ '$pattern' FROM replp2p.stat_join"), "refused: $pattern") or die;
		}

		$g->add_cluster('b');
		$g->sql('b', sprintf q{SELECT replp2p.join_group('b', '%s', '%s')}, $g->dsn_of('b'),
			$g->sql('a', 'SELECT replp2p.create_invite()'));
		is_refused('policy p .* in IS DISTINCT FROM');
		my $mend = q{ALTER POLICY p ON t USING ((m = 'secret') IS NOT TRUE)};
		while (my ($i, $case) = each @cases)
		{
			my ($error, $query, $path) = @$case;

			$g->sql('a', "BEGIN; $mend; @{[ $path // '' ]} CREATE VIEW public.v$i AS $query; COMMIT");
			$g->node('b')->restart;    # instead of waiting for the next attempt
			is_refused("public.v$i .*$error");
			$mend = "DROP VIEW v$i";
		}
		$g->sql('a', $mend);
		$g->node('b')->restart;
		$g->ready('b');
		is($g->sql('b', 'SET ROLE eve; SELECT id FROM t'), 2,
			'other expressions and temporary views stop no join, and the policy holds');
	},

	'A join restores the operators of citext and hstore in the clauses where pg_dump cannot name them' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE eve LOGIN; CREATE ROLE app; GRANT CREATE ON SCHEMA public TO eve, app;
			CREATE EXTENSION citext; CREATE SCHEMA other; CREATE EXTENSION hstore SCHEMA other; CREATE EXTENSION amcheck;
			GRANT USAGE ON SCHEMA other TO PUBLIC; SET search_path = public, other;
			SET ROLE app;
			CREATE DOMAIN email AS citext CHECK (VALUE IS DISTINCT FROM 'root');
			-- this body finds only the operators of pg_catalog, so it compares as text
			CREATE FUNCTION is_lower(c public.citext) RETURNS bool IMMUTABLE LANGUAGE plpgsql
				SET search_path = pg_catalog AS 'BEGIN RETURN c = lower(c)::public.citext; END';
			CREATE TABLE t (id int PRIMARY KEY, c citext, e email, h hstore, changes int NOT NULL DEFAULT 0,
				g citext GENERATED ALWAYS AS (NULLIF(c, 'secret')) STORED, CHECK (c IS DISTINCT FROM 'forbidden'));
			INSERT INTO t (id, c, e, h) VALUES (1, 'Secret', 'A', 'k=>1'), (2, NULL, 'a', NULL), (3, 'x', 'b', 'k=>2');
			CREATE INDEX partial ON t (is_lower(c)) WHERE c IS DISTINCT FROM 'x';
			CREATE POLICY p ON t USING (c IS DISTINCT FROM 'secret'); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
			CREATE FUNCTION count_change() RETURNS trigger LANGUAGE plpgsql
				AS 'BEGIN NEW.changes = OLD.changes + 1; RETURN NEW; END';
			CREATE TRIGGER changed BEFORE UPDATE ON t FOR EACH ROW WHEN ((OLD.c, OLD.h) IS DISTINCT FROM (NEW.c, NEW.h))
				EXECUTE FUNCTION count_change();
			CREATE FUNCTION body(c citext) RETURNS citext RETURN NULLIF(c, 'SECRET');
			CREATE VIEW v AS SELECT id, CASE c WHEN 'secret' THEN 1 END, body(c), (id, c) < (1, 'r')
				AS less, (id, c) IN (SELECT 1, 'secret'::citext) AS found,
				(SELECT count(*) FROM t x JOIN t y USING (e)) AS pairs, c::text = 'secret' AS plain, c::text IS DISTINCT
				FROM 'secret' AS as_text FROM t;
			GRANT SELECT ON t TO eve;
			SET ROLE eve;
			-- these would take over calls and comparisons if the join had schema public in its search_path
			CREATE FUNCTION trap(int[], int[]) RETURNS bool IMMUTABLE RETURN false;
			CREATE OPERATOR = (FUNCTION = trap, LEFTARG = int[], RIGHTARG = int[]);
			RESET ROLE;
			CREATE VIEW arrays AS SELECT ARRAY[id] OPERATOR(pg_catalog.=) ARRAY[id] AS equal FROM t;
			SQL

		# pg_dump omits an invalid index
		$g->node('a')->psql('postgres',
			q{SET replp2p.replicate_ddl = off; CREATE UNIQUE INDEX CONCURRENTLY failed ON t ((NULLIF(e, 'x')))});
		is($g->sql('a', 'SELECT count(*) FROM pg_index WHERE NOT indisvalid'), 1, 'the sponsor has an invalid index');
		$g->add_cluster('b');
		$g->join('b', 'a');
		$g->ddl_alone('a', 'DROP INDEX failed');

		$g->same_database;
		is($g->sql('b', 'TABLE v ORDER BY id'), "1|1||f|t|5|f|t\n2|||f|f|5||t\n3||x|f|f|5|f|t",
			'the view compares as on the sponsor');
		is($g->sql('b', 'SET ROLE eve; SELECT id FROM t ORDER BY id'), "2\n3", 'so does the policy');
		is($g->sql('b', 'SELECT bool_and(equal) FROM arrays'), 't', 'no other operator is taken');
		is($g->sql('b', q{SET search_path = pg_catalog; SELECT public.bt_index_check('public.partial', true)}), '',
			'an index is built without the aliases');
		is($g->sql('b', q{UPDATE t SET c = 'SECRET' WHERE id = 1 RETURNING changes, g}), '0|',
			'the trigger and the generated column ignore the case');
		like($g->sql_as('eve', 'b', q{SELECT 'ROOT'::email}), qr/23514/, 'so does the domain');

		is($g->sql('b', 'SELECT count(*) - count(DISTINCT oid) FROM pg_operator'), 0, 'no alias remains');
		$g->sql('b', q{SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 'pg_operator'::regclass});
		$g->sql('b', 'REINDEX TABLE pg_operator');
		$g->sync;
		$g->same('t');
	});

done_testing();
