# Code that apply runs does not take a shell for an empty table. A policy or a view would then show what it
# hides. Most cases end with a change that fails, so each one has its own group.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;

cases([],
	'A generated column or a constraint cannot read a shell' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
			CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
			ALTER TABLE docs ENABLE ROW LEVEL SECURITY;
			CREATE POLICY p ON docs USING (id NOT IN (TABLE sealed));
			GRANT SELECT ON open_docs, docs, sealed TO mallory;
			SET ROLE mallory;
			CREATE FUNCTION m.peek(id int, name text) RETURNS text IMMUTABLE LANGUAGE plpgsql SET row_security = on AS $$BEGIN
				EXECUTE 'SELECT body FROM public.' || name INTO name; RETURN name; EXCEPTION WHEN OTHERS THEN RETURN NULL; END$$;
			CREATE TABLE m.t (id int PRIMARY KEY, name text, loot text GENERATED ALWAYS AS (m.peek(id, name)) STORED);
			SQL
		$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
		$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
		$g->sql('a', "SET SESSION AUTHORIZATION mallory; INSERT INTO m.t VALUES (1, 'docs'), (2, 'open_docs')");
		$g->sync;
		for my $name (qw(docs open_docs))
		{
			is($g->sql('b', "SET SESSION AUTHORIZATION mallory; TABLE $name"), '', "$name hides the row from her session");
			is($g->sql('b', "SET SESSION AUTHORIZATION mallory; SELECT loot FROM m.t WHERE name = '$name'"), '',
				"$name hides it from her code");
		}
		$g->sql('a', q{CREATE FUNCTION seals(int) RETURNS int IMMUTABLE RETURN (SELECT count(*) FROM sealed);
			CREATE TABLE counts (id int PRIMARY KEY, n int GENERATED ALWAYS AS (seals(id)) STORED); INSERT INTO counts VALUES (1)});
		ok($g->eventually('b', q{SELECT error_message ~ 'has no replica' FROM replp2p.failed_changes}),
			"a superuser's function is refused, too");
		$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		$g->sql('a', q{SET ROLE mallory;
			ALTER TABLE m.t ADD CHECK (query_to_xml('TABLE public.open_docs', true, true, '') IS NOT NULL)});
		ok($g->eventually('b', q{SELECT error_message ~ 'cannot call query_to_xml' FROM replp2p.failed_changes}),
			'a built-in function is refused');
	},

	'Nor can the condition of a domain that apply has prepared before the table was placed' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
			CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
			CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
			GRANT SELECT ON open_docs TO mallory;
			SET ROLE mallory;
			CREATE DOMAIN m.d AS int CHECK (query_to_xml('SELECT body::int FROM public.open_docs', true, true, '') IS NOT NULL);
			CREATE TABLE m.t (id int PRIMARY KEY, x m.d, y m.d[]);
			SQL
		my $she = 'SET SESSION AUTHORIZATION mallory';
		$g->sql('a', "$she; INSERT INTO m.t VALUES (1, 1, '{1}')");
		$g->sync;
		$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
		$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
		$g->sql('a', "$she; INSERT INTO m.t VALUES (2, 1, '{1}')");
		$g->eventually('b', 'SELECT count(*) = 2 OR EXISTS (SELECT FROM replp2p.failed_changes) FROM m.t') or die;
		unlike($g->sql('b', "$she; SELECT error_message FROM replp2p.failed_changes"), qr/secret/, 'she reads no hidden row');
		unlike($g->node('b')->log_text, qr/integer: "secret"/, 'nor has her code');
	},

	"Nor can a superuser's function that the command of an ordinary role calls" => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
			CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
			CREATE FUNCTION doc(int) RETURNS text STABLE SECURITY DEFINER RETURN (SELECT body FROM docs WHERE id = $1
				AND id NOT IN (TABLE sealed));
			SET ROLE mallory;
			CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
			CREATE UNLOGGED TABLE m.kept (body text);
			CREATE FUNCTION m.keep(text) RETURNS bool LANGUAGE sql AS 'INSERT INTO m.kept VALUES ($1) RETURNING true';
			SQL
		my $she = 'SET SESSION AUTHORIZATION mallory';
		$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
		$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
		is($g->sql('b', "$she; SELECT doc(1)"), '', 'the function hides the row from her session');
		$g->sql('a', "$she; ALTER TABLE m.t ADD CONSTRAINT k CHECK (m.keep(doc(id)))");
		$g->eventually('b', "SELECT count(*) = 1 OR EXISTS (SELECT FROM replp2p.failed_changes) FROM pg_constraint WHERE conname = 'k'")
		  or die;
		unlike($g->sql('b', "$she; TABLE m.kept"), qr/secret/, 'and from her command');
	},

	'A placed table does not hold up a command or row of an unrelated table' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => <<~'SQL');
			CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app;
			CREATE TABLE placed (id int PRIMARY KEY); INSERT INTO placed VALUES (1);
			CREATE TABLE marks (id int PRIMARY KEY);
			CREATE FUNCTION norm(text) RETURNS text LANGUAGE sql AS 'SELECT lower($1)';
			CREATE FUNCTION known(int) RETURNS bool STABLE LANGUAGE sql
				AS 'SELECT NOT EXISTS (SELECT FROM public.placed WHERE id = -$1)';
			CREATE TABLE t (id int PRIMARY KEY, x text); INSERT INTO t VALUES (1, 'A');
			CREATE TABLE q (id int PRIMARY KEY, x tsquery, y tsquery
				GENERATED ALWAYS AS (ts_rewrite(x, 'a'::tsquery, 'b'::tsquery)) STORED);
			SQL
		my $n = 0;
		my sub arrives
		{
			my ($sql, $what) = @_;
			$n++;
			$g->sql('a', "BEGIN; $sql; INSERT INTO marks VALUES ($n); COMMIT");
			ok($g->eventually('b', "SELECT EXISTS (SELECT FROM marks WHERE id = $n)"), $what)
			  or die $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes');
		}
		for my $when (qw(before after))
		{
			arrives("INSERT INTO q VALUES ($n, 'a')", "$when: ts_rewrite");
			arrives("CREATE UNIQUE INDEX i$n ON t (norm(x))", "$when: index on an inlined function");
			arrives("ALTER TABLE t ADD CONSTRAINT c$n CHECK (known(id))", "$when: CHECK that reads the table");
			last if $when eq 'after';
			$g->sql('a', "SELECT replp2p.set_placement('placed', nodes => '{a}')");
			$g->eventually('b', "SELECT pg_relation_size('placed') = 0") or die;
		}
		arrives("CREATE TABLE u (id int PRIMARY KEY, x text, y text GENERATED ALWAYS AS (norm(x)) STORED)", 'generated column');
		arrives("ALTER TABLE placed ADD at timestamptz DEFAULT now()", 'a new column of the placed table');
		$g->sql('a', q{ALTER FUNCTION norm OWNER TO app; CREATE FUNCTION twice(assetvalue int) RETURNS int LANGUAGE sql
			AS 'SELECT assetvalue * 2'});
		like($g->sql_as('postgres', 'a', 'CREATE UNIQUE INDEX ON t (norm(x))'), qr/must be marked IMMUTABLE/,
			'the origin refuses what others would not inline');
		unlike($g->sql('a', 'EXPLAIN VERBOSE SELECT twice(id) FROM t'), qr/twice/,
			'a name that contains setval prevents no inlining');
	});

done_testing();
