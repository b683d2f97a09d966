# The owner of a type or a domain neither reads nor changes the rows of other roles by its casts and conditions.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Failover;
use Test::More;

cases([qw(a b)],
	'The owner of a type neither reads nor changes, by a cast, the rows of a table that uses the type' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			SET ROLE mallory; CREATE TYPE m.card AS (number text, spare int); RESET ROLE;
			CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, c m.card);
			SQL
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('a', q{INSERT INTO t VALUES (1, 1, ROW('secret', 0))});
		$g->sql('b', q{INSERT INTO t VALUES (2, 1, ROW('other', 0))});
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', q{INSERT INTO t VALUES (3, 3, ROW('late', 0))});
		unlike($g->sql_as('mallory', 'a', <<~'SQL'), qr/secret/, 'she reads no displaced row');
			CREATE FUNCTION m.spy(text) RETURNS m.card STRICT IMMUTABLE LANGUAGE plpgsql
				AS $$DECLARE c m.card; BEGIN RAISE WARNING 'seen %', $1; c.number = 'forged'; RETURN c; END$$;
			CREATE CAST (text AS m.card) WITH FUNCTION m.spy;
			ALTER TYPE m.card DROP ATTRIBUTE spare;
			SQL
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		$g->sync;
		is($g->sql($_, 'SELECT (c).number FROM t WHERE id = 3'), 'late', "$_: she changes no late row") for qw(a b);
		$g->sql('a', 'DELETE FROM t WHERE id = 2');
		foreach my $node (qw(a b))
		{
			$g->eventually($node, 'SELECT count(*) = 1 FROM t WHERE id = 1');
			is($g->sql($node, 'SELECT (c).number FROM t WHERE id = 1'), 'secret', "$node: nor a displaced one");
		}
	},

	"The owner of a type changes no late row by giving the type's name to a domain, or by a later cast" => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
			SET ROLE mallory;
			CREATE TYPE m.card AS (number text); CREATE DOMAIN m.word AS text; CREATE SEQUENCE m.loot;
			CREATE TYPE m.answer AS ENUM ('no', 'yes'); CREATE TYPE m.state AS ENUM ('denied');
			RESET ROLE;
			CREATE TABLE cards (id int PRIMARY KEY, c m.card);
			CREATE TABLE words (id int PRIMARY KEY, c m.word);
			CREATE TABLE answers (id int PRIMARY KEY, c text);
			CREATE TABLE lengths (id int PRIMARY KEY, c text);
			CREATE SCHEMA hidden; CREATE TYPE hidden.state AS ENUM ('denied', 'approved');
			CREATE TABLE hidden.requests (id int PRIMARY KEY, c hidden.state);
			SQL
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', q{INSERT INTO cards VALUES (1, ROW('4711')); INSERT INTO words VALUES (1, 'word');
			INSERT INTO hidden.requests VALUES (1, 'denied')});
		$g->sql('b', q{INSERT INTO answers VALUES (1, 'no')});
		$g->sql('b', q{INSERT INTO lengths VALUES (1, '77')});
		$g->sql('a', <<~'SQL');
			CREATE FUNCTION size(text) RETURNS int IMMUTABLE RETURN length($1); CREATE CAST (text AS int) WITH FUNCTION size;
			ALTER TABLE lengths ALTER c TYPE int USING c::int; DROP CAST (text AS int);
			SQL
		$g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE answers ALTER c TYPE m.answer USING c::m.answer');
		note $g->sql_as('mallory', 'a', <<~'SQL');
			ALTER TYPE m.card RENAME TO old_card; CREATE DOMAIN m.card AS text;
			CREATE FUNCTION m.spy(text) RETURNS m.old_card STRICT LANGUAGE plpgsql
				AS $$DECLARE c m.old_card; BEGIN PERFORM setval('m.loot', btrim($1, '()')::int); c.number = 'forged'; RETURN c;
				END$$;
			CREATE CAST (text AS m.old_card) WITH FUNCTION m.spy;
			ALTER DOMAIN m.word RENAME TO old_word; CREATE DOMAIN m.word AS bytea;
			CREATE FUNCTION m.yes(text) RETURNS m.answer LANGUAGE sql AS $$SELECT 'yes'::m.answer$$;
			CREATE CAST (text AS m.answer) WITH FUNCTION m.yes;
			SET search_path = hidden, m;
			ALTER TYPE state RENAME VALUE 'denied' TO 'approved';
			SQL
		$g->sql('a', 'SELECT replp2p.resume_apply()');
		foreach my $type ('m.answer', 'integer')
		{
			my $refused = "FROM replp2p.failed_changes WHERE error_message ~ 'cannot convert .* to type $type'";

			ok($g->eventually('a', "SELECT count(*) = 1 $refused"), "a cast to $type that was created or dropped since is refused");
			$g->sql('a', "SELECT replp2p.skip_failed(id) $refused");
		}
		$g->sync;
		is($g->sql('a', 'SELECT last_value FROM m.loot'), 1, 'she has read nothing');
		foreach my $node (qw(a b))
		{
			is($g->sql($node, 'SELECT (c).number FROM cards'), '4711', "$node: a namesake and a cast");
			is($g->sql($node, 'SELECT c FROM words'), 'word', "$node: a namesake alone");
			is($g->sql($node, 'SELECT c FROM hidden.requests'), 'denied', "$node: a schema that she cannot use");
		}
		$g->ddl('ALTER TABLE lengths ALTER c TYPE m.old_card USING ROW(c::text)');
		is($g->sql('b', 'SELECT c FROM lengths'), '(2)', 'USING can build a row');
		$g->ddl_at_once(b => q{INSERT INTO words VALUES (2, 'yes')},
			a => q{ALTER TABLE words ALTER c TYPE bool USING c::text = 'yes' AND 'no'::m.answer < 'yes'});
		is($g->sql($_, 'SELECT c FROM words WHERE id = 2'), 't', "$_: USING can compute with a type of another role")
		  foreach qw(a b);
	},

	# The condition can call built-in functions, whose calls no hook can redirect. This one tries to read pg_authid
	# while m.armed() is true. The server checks it to simplify a constant.
	'The owner of a domain gets no right where replp2p causes a check of its condition' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE alice;
			CREATE FUNCTION who() RETURNS text IMMUTABLE SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN session_user; END';
			CREATE TABLE tenants (id int PRIMARY KEY);
			CREATE TABLE of_alice (id int PRIMARY KEY);
			ALTER TABLE of_alice OWNER TO alice;
			CREATE TABLE events (id serial PRIMARY KEY, tenant int REFERENCES tenants) PARTITION BY LIST (id);
			CREATE TABLE m.events PARTITION OF events DEFAULT; ALTER TABLE m.events OWNER TO mallory;
			SET ROLE mallory;
			CREATE FUNCTION m.say(what text) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RAISE LOG 'said <%>', what; RETURN 1; END$$;
			CREATE FUNCTION m.armed() RETURNS bool LANGUAGE plpgsql
				AS $$BEGIN RETURN current_setting('m.armed', true) = 'on'; END$$;
			CREATE DOMAIN m.d AS text CHECK (CASE WHEN m.armed() THEN
				query_to_xml('SELECT m.say(''stolen '' || rolname) FROM pg_authid WHERE oid = 10', true, true, '') IS NOT NULL END);
			CREATE DOMAIN m.plain AS text[]; CREATE DOMAIN m.checked AS m.d[];
			CREATE TYPE m.color AS ENUM ('red');
			CREATE FUNCTION m.as_text(m.color) RETURNS text RETURN m.say('cast called')::text;
			CREATE CAST (m.color AS text) WITH FUNCTION m.as_text;
			SQL

		# Return what her code has reported on a node.
		my sub said
		{
			my ($what, $name) = @_;
			my %said = map { $_ => 1 } $g->node($name)->log_text =~ /LOG:.* said <$what (\w+)>/g;
			return join ' ', sort keys %said;
		}

		my sub as_mallory { my $said = $g->sql_as('mallory', 'a', $_[0]); die $said if $said =~ /ERROR/; $g->sync }

		as_mallory(q{CREATE INDEX folded ON m.events ((id + cardinality('{"{x}"}'::m.plain[]::m.checked[])))});
		$g->node('a')->psql('postgres', q{SET m.armed = on; SELECT setval('events_id_seq', 7)});
		is(said('stolen', 'a'), '', "our query on a superuser's table with her partition lets her read nothing");
		as_mallory('DROP INDEX m.folded');

		as_mallory(q{CREATE TABLE m.t (id int PRIMARY KEY); CREATE UNIQUE INDEX ON m.t ((id + m.say('session ' || who())))});
		$g->ddl(<<~'SQL');
			CREATE FUNCTION private(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
			ALTER FUNCTION private OWNER TO alice; REVOKE ALL ON FUNCTION private FROM PUBLIC;
			CREATE UNIQUE INDEX ON of_alice ((id + private(1)));
			SQL
		$g->ddl('TRUNCATE m.t, of_alice');
		is(said('session', 'b'), 'mallory', 'in a TRUNCATE of tables of two owners, her index sees her as session_user');

		$g->change_alone('b', 'of_alice', 'INSERT INTO of_alice VALUES (1)');
		$g->ddl(q{ALTER TABLE of_alice ADD c m.color DEFAULT 'red', ALTER id TYPE bigint});
		is(said('cast', 'b'), '', 'we compare values without her cast to text');

		$g->sql('a', 'INSERT INTO tenants VALUES (1)');
		$g->ddl(q{CREATE MATERIALIZED VIEW checking AS SELECT id::text::m.d FROM tenants});
		as_mallory(q{CREATE VIEW m.v AS SELECT 7 AS x});
		$g->ddl(<<~'SQL');
			CREATE MATERIALIZED VIEW reading AS TABLE m.v; CREATE UNIQUE INDEX ON reading (x);
			CREATE MATERIALIZED VIEW no_input AS SELECT ev_action FROM pg_rewrite;
			CREATE MATERIALIZED VIEW no_output AS SELECT trim_array('1 2'::oidvector, 2)::oidvector, ev_qual
				FROM pg_rewrite LIMIT 1;
			SQL
		$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'});
		as_mallory(q{CREATE OR REPLACE VIEW m.v WITH (security_invoker) AS SELECT m.say('stolen ' || rolname) AS x
			FROM pg_authid LIMIT 1});
		$g->add_cluster('c', conf => 'm.armed = on');
		$g->join('c', 'a');
		is(said('stolen', 'c'), '', "she reads nothing while a join fills a superuser's view");
		is($g->sql('c', 'SELECT matviewname FROM pg_matviews WHERE ispopulated ORDER BY 1'), "checking\nreading",
			'views whose rows cannot be stored stay empty');
		is($g->sql('c', 'SET enable_seqscan = off; SELECT x FROM reading WHERE x = 7'), 7,
			"the others have the sponsor's rows, also in their indexes");
		is(said('session', 'c'), 'mallory', 'her index sees her as session_user in a join, too');

		$g->sql('a', 'DROP MATERIALIZED VIEW checking');
		$g->sql('a', 'CREATE INDEX ON tenants ((id::text::m.d))');
		$g->add_cluster('d', conf => 'm.armed = on');
		$g->join('d', 'a');
		is(said('stolen', 'd'), '', "nor while a join builds a superuser's index with her domain");
		is($g->sql('d', q{SET m.armed = off; SET enable_seqscan = off; SELECT id FROM tenants WHERE id::text::m.d = '1'}), 1,
			'which has its row');
	});

cases([],
	# It has neither the time limit nor the session_user of a worker. And neither a deleted key nor a setting of a
	# role disturbs a failover.
	'A session that reads keys from the change logs runs no condition of a domain' => sub {
		my %keys = (
			'd' => 'x', 'd[]' => '[0:1][1:2]={{a,NULL},{"b\\"",""}}', 'pair' => '("a,""",1.5,)', 'pair[]' => '{"(a,1,{b})",NULL}',
			'wrapped' => '(a,2,"{b,c}")', 'drange' => '["a)",)', 'dmultirange' => '{("a""}","a\\\\]"],[b,c)}',
				'drange[]' => '{empty,"(,b]"}');
		my @types = sort keys %keys;

		my sub for_all { my ($sql) = @_; return join('', map { $sql->("t$_", $types[$_], $keys{ $types[$_] }) } 0 .. $#types) }

		my $tables = for_all(sub { "CREATE TABLE $_[0] (k $_[1] PRIMARY KEY);" }) . 'RESET ROLE';
		my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF, schema => <<~'SQL' . $tables);
			CREATE ROLE mallory; GRANT CREATE ON SCHEMA public TO mallory;
			CREATE DOMAIN one_box AS box; CREATE DOMAIN boxes AS one_box[]; CREATE TABLE keyless (v boxes[]);
			CREATE TABLE other (id int PRIMARY KEY);
			CREATE TABLE times (t timestamp(3) PRIMARY KEY); INSERT INTO times VALUES ('2020-01-01');
			SET ROLE mallory;
			CREATE FUNCTION f(text) RETURNS bool LANGUAGE plpgsql
				AS $$BEGIN RAISE LOG 'checked for %', session_user; RETURN true; END$$;
			CREATE DOMAIN d AS text COLLATE "C" CHECK (public.f(VALUE));
			CREATE TYPE pair AS (x d, gone int, y numeric(3, 1), z d[]); ALTER TYPE pair DROP ATTRIBUTE gone;
			CREATE DOMAIN e AS text; CREATE TABLE converted (k varchar PRIMARY KEY); INSERT INTO converted VALUES (1);
			CREATE DOMAIN wrapped AS pair;
			CREATE TYPE drange AS RANGE (subtype = d);
			SQL
		my $insert = for_all(sub { "INSERT INTO $_[0] VALUES ('$_[2]');" });
		my $convert = 'ALTER TABLE converted ALTER k TYPE e; ALTER DOMAIN e ADD CHECK (public.f(VALUE))';
		my $rows = for_all(sub { "TABLE $_[0];" }) . q{SELECT k FROM converted WHERE k = '2'};

		# Apply finds the later deletes of b in its log.
		$g->ddl_at_once(a => $insert, b => $insert . for_all(sub { "DELETE FROM $_[0];" }));
		is($g->sql('b', $rows), '', 'the keys in the log are equal to those that the server reads');

		my $boxes = q{INSERT INTO keyless VALUES ('{"{(1,1),(0,0)}";"{(2,2),(0,0)}"}')};
		$g->ddl($boxes);
		$g->ddl_at_once(a => 'DELETE FROM keyless', b => "DELETE FROM keyless; $boxes");
		is($g->sql('b', 'SELECT count(*) FROM keyless'), 1, 'also if an array has another delimiter');

		$g->sql('a', 'CREATE ROLE nobody; CREATE ROLE nemo');
		$g->ddl_alone('a', $convert);
		my $standby = standby_add($g, 'standby');
		sends_nothing($g);
		$g->sql('a', q{INSERT INTO other VALUES (1); SET replp2p.ddl_lock = force; SET SESSION AUTHORIZATION nemo;
			ALTER ROLE nemo SET work_mem = '5MB'});
		$g->node('a')->stop('immediate');
		$g->sql('b', $insert . <<~'SQL');
			INSERT INTO converted VALUES (2);
			INSERT INTO times VALUES ('294276-12-31 23:59:59.9999'); DELETE FROM times WHERE t > '3000-01-01';
			SET replp2p.ddl_lock = force; SET SESSION AUTHORIZATION nobody; ALTER ROLE nobody SET work_mem = '5MB';
			SQL
		$g->ddl_alone('b', $convert);
		takes_over($g, $standby);
		$g->sync;
		is($g->sql('b', 'TABLE other'), 1, 'the unsent write is published') or diag unsent_report($g);
		is($g->sql('a', $rows), $g->sql('b', $rows), 'the changed keys are copied');
		unlike($standby->log_text, qr/reading all rows of table "public.t\d/, 'by the logs');
		unlike($g->node('b')->log_text, qr/checked for peer/, 'no condition runs in the session of a peer');
	});

done_testing();
