# One apply worker runs the code of all owners. Each one runs under its own name and the rules of apply.
use strict;
use warnings;

use List::Util;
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
	'The worker keeps the owner of a table as its session_user, and that role can be changed, renamed and dropped' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE alice SUPERUSER; CREATE ROLE bob;
			CREATE TABLE hers (id int PRIMARY KEY); ALTER TABLE hers OWNER TO alice;
			CREATE TABLE his (id int PRIMARY KEY); ALTER TABLE his OWNER TO bob;
			CREATE TABLE ours (id int PRIMARY KEY);
			CREATE FUNCTION who() RETURNS trigger LANGUAGE plpgsql AS $$
			BEGIN
				RAISE LOG 'row %: % %.', NEW.id, session_user, current_setting('is_superuser');
				RETURN NULL;
			END $$;
			SELECT format('CREATE TRIGGER who AFTER INSERT ON %1$s FOR EACH ROW EXECUTE FUNCTION who(); '
				'ALTER TABLE %1$s ENABLE REPLICA TRIGGER who', t) FROM unnest('{hers,his,ours}'::text[]) t \gexec
			SQL
		my $admin = $g->sql('b', 'SELECT current_user');
		my $id = 0;

		# Insert a row on a. Return session_user and is_superuser, as the trigger has seen them on b.
		my sub applied_as
		{
			my ($table) = @_;

			$id++;
			$g->sql('a', "INSERT INTO $table VALUES ($id)");
			$g->sync;
			return $g->node('b')->log_text =~ /row $id: (.*)\./ ? $1 : 'nobody';
		}

		is(applied_as('hers'), 'alice on', "transaction $_ has the owner as its session_user") foreach 1, 2;
		$g->ddl_alone('b', 'SET replp2p.replicate_roles = off; ALTER ROLE alice NOSUPERUSER');
		is(applied_as('hers'), 'alice off', 'she is no superuser as soon as she has lost the attribute');
		is(applied_as('his'), 'bob off', 'the next owner does not get her name');
		is(applied_as('ours'), "$admin on", 'nor does a superuser get his');

		applied_as('his');
		$g->ddl('ALTER TABLE his OWNER TO alice; ALTER ROLE bob RENAME TO robert; ALTER TABLE his OWNER TO robert');
		is(applied_as('his'), 'robert off', 'the last owner can be renamed');
		$g->ddl('DROP TABLE his; DROP ROLE robert');
		is($g->sql('b', q{SELECT to_regrole('robert') IS NULL}), 't', 'and dropped');
		is(applied_as('ours'), "$admin on", 'apply continues');
		is($g->sql('b', 'SELECT restarts FROM replp2p.stat_apply'), 0, 'in the same process');
	},

	"An owner's code stays under the rules of apply outside of her own functions, and while a table is opened" => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE FUNCTION runs(text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; RETURN 1; END';
			CREATE ROLE eve LOGIN; GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve;
			CREATE FUNCTION opens(text) RETURNS refcursor LANGUAGE plpgsql
				AS 'DECLARE c refcursor; BEGIN OPEN c FOR EXECUTE $1; RETURN c; END';
			CREATE FUNCTION in_apply(text) RETURNS text
				RETURN CASE current_setting('session_replication_role') WHEN 'replica' THEN $1 ELSE 'SELECT' END;
			CREATE DOMAIN d AS int; CREATE TABLE checked (id serial PRIMARY KEY); CREATE INDEX ON checked ((id::d + 1));
			CREATE TABLE plain (id int PRIMARY KEY); CREATE UNLOGGED TABLE u (i int); CREATE UNLOGGED TABLE script (body text);
			CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN PERFORM public.runs(body) FROM public.script; RETURN 1; END';
			CREATE TABLE opened (id int PRIMARY KEY); CREATE INDEX ON opened ((id + f()));
			SQL
		indexes_await($g);

		# Return the error of the change that fails on b, and skip it. `applied` is true if it has not failed.
		my sub error_of
		{
			my ($applied) = @_;

			$g->eventually('b', "SELECT EXISTS (TABLE replp2p.failed_changes) OR $applied") or die;
			my $error = $g->sql('b', 'SELECT error_message, replp2p.skip_failed(id) FROM replp2p.failed_changes');
			$g->sync;
			return $error;
		}

		foreach my $call (q{cursor_to_xml(opens(%s), 1, true, true, '')}, 'runs(%s)')
		{
			$g->ddl(sprintf "ALTER DOMAIN d ADD CONSTRAINT c CHECK ($call IS NOT NULL)",
				q{in_apply('EXPLAIN ANALYZE CREATE TABLE IF NOT EXISTS public.n AS SELECT')});
			my $id = $g->sql('a', 'INSERT INTO checked DEFAULT VALUES RETURNING id');
			like(error_of("$id IN (TABLE checked)"), qr/cannot change the schema/, "no table is created by $call");
			$g->ddl('ALTER DOMAIN d DROP CONSTRAINT c');
		}

		$g->ddl('INSERT INTO plain VALUES (0)');
		$g->sql_as('eve', 'a', q{ALTER TABLE plain ADD CHECK (id <> 0 OR runs(in_apply('CREATE TABLE public.m ()')) = 1)});
		like(error_of(q{to_regclass('m') IS NOT NULL}), qr/cannot change the schema/, 'nor by such a function in her command');

		$g->ddl(q{CREATE FUNCTION follows() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN COMMENT ON TABLE public.u IS 'seen';
			END$$});
		$g->ddl_alone('b', q{CREATE EVENT TRIGGER follows ON ddl_command_end WHEN TAG IN ('CREATE VIEW') EXECUTE FUNCTION follows();
			ALTER EVENT TRIGGER follows ENABLE ALWAYS});
		$g->ddl('SET ROLE eve; CREATE VIEW v AS SELECT');
		is($g->sql('b', q{SELECT obj_description('u'::regclass)}), 'seen', "a superuser's event trigger can still run commands");

		# Apply runs a backlog in subtransactions. The function fails while it has pinned a page of a new file.
		my $pid = $g->pid('b', 'apply');
		$g->sql('b', q{INSERT INTO script VALUES ('TRUNCATE public.u; INSERT INTO public.u VALUES (0); SELECT 1 / i FROM public.u')});
		$g->write_at_once(a => <<~'SQL');
			SET synchronous_commit = off;
			DO 'BEGIN FOR i IN 1..600 LOOP INSERT INTO plain VALUES (i); INSERT INTO opened SELECT i WHERE i = 510; COMMIT; END LOOP; END'
			SQL
		like(error_of('600 IN (TABLE plain)'), qr/division by zero/, 'the change fails');
		is($g->pid('b', 'apply'), $pid, 'but the worker goes on');
	});

cases([],
	'What the code of one owner leaves open is of no use to the next one' => sub {
		my $g = Replp2p->group([qw(a b)],
			schema => q{CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw; SELECT lo_from_bytea(4711, 'secret')});
		my $dsn = $g->node('a')->connstr('postgres');

		# On other nodes, each of the two tables runs the statements in its rows as its owner.
		$g->sql('b', 'CREATE ROLE eve; CREATE UNLOGGED TABLE results (at timestamptz, result text);
			GRANT INSERT ON results TO eve');
		$g->sql('b', <<~'SQL');
			CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql SET search_path = public AS $$
			DECLARE result text;
			BEGIN
				BEGIN EXECUTE NEW.statement INTO result; EXCEPTION WHEN others THEN result = SQLERRM; END;
				INSERT INTO public.results VALUES (clock_timestamp(), result);
				RETURN NULL;
			END$$
			SQL
		$g->sql('b', "CREATE TABLE $_ (statement text, id uuid PRIMARY KEY DEFAULT gen_random_uuid());
			CREATE TRIGGER run AFTER INSERT ON $_ FOR EACH ROW EXECUTE FUNCTION run();
			ALTER TABLE $_ ENABLE REPLICA TRIGGER run") foreach qw(audited hers);
		$g->sql('b', 'ALTER TABLE hers OWNER TO eve');
		$g->sync;

		$g->ddl(<<~'SQL' . sprintf "ALTER SERVER s OPTIONS (host '%s', port '%d')", $g->node('a')->host, $g->node('a')->port);
			CREATE FUNCTION secret() RETURNS text IMMUTABLE RETURN 'secret'; REVOKE ALL ON FUNCTION secret FROM public;
			CREATE FUNCTION folded() RETURNS text LANGUAGE plpgsql SET search_path = public AS 'BEGIN RETURN secret(); END';
			CREATE FUNCTION file() RETURNS text LANGUAGE plpgsql SET search_path = public
				AS $$BEGIN RETURN pg_read_file('PG_VERSION'); END$$;
			CREATE FUNCTION is_open() RETURNS bool IMMUTABLE LANGUAGE plpgsql SET search_path = public
				AS $$BEGIN RETURN current_setting('app.state', true) IS DISTINCT FROM 'closed'; END$$;
			CREATE TABLE jobs (id int); CREATE INDEX ON jobs (id) WHERE (id > 0) = is_open();
			CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname 'postgres'); CREATE USER MAPPING FOR PUBLIC SERVER s;
			CREATE FOREIGN TABLE far () SERVER s OPTIONS (table_name 'jobs'); GRANT SELECT ON far TO eve;
			SQL

		# Let one transaction evaluate expressions on node a. Each follows the name of its table.
		my sub results
		{
			my @inserts = List::Util::pairmap { "INSERT INTO $a VALUES (\$\$SELECT $b\$\$);" } @_;

			$g->sql('b', "BEGIN; @inserts COMMIT");
			$g->sync;
			return $g->sql('a', q{SELECT string_agg(result, '; ' ORDER BY at) FROM results; DELETE FROM results});
		}

		like(results(audited => 'lo_open(4711, 262144)', hers => 'loread(0, 9)'), qr/^0; invalid large-object/,
			'a large object is closed');
		is(results(audited => "dblink_connect('audit', \$d\$$dsn\$d\$)",
			map { $_ => 'dblink_get_connections() IS NULL' } qw(audited hers)),
			'OK; false; true', 'a connection of dblink lasts until the code of another role runs');
		is(results(audited => "dblink_connect(\$d\$$dsn\$d\$)", hers => q{dblink_exec('CHECKPOINT')}),
			'OK; connection not available', 'so does the unnamed one');
		is(results(audited => 'count(*) FROM far'), 0, 'a superuser needs no password for a foreign table');
		like(results(hers => 'count(*) FROM far'), qr/password .*required/, 'she does');
		like(results(audited => "$_()", hers => "$_()"), qr/^\w+\s*; permission denied/, "the privileges in $_() are checked again")
		  foreach qw(folded file);

		my ($foreseen, undef, $drawn) = split /; /,
			results(hers => 'setseed(0)::text || random()', hers => 'setseed(0)', audited => 'random()');
		isnt($drawn, $foreseen, 'she does not choose random numbers for others');

		$g->ddl(<<~'SQL');
			CREATE TABLE asks (statement text PRIMARY KEY); ALTER TABLE asks OWNER TO eve;
			CREATE TRIGGER run AFTER INSERT ON asks FOR EACH ROW WHEN (table_to_xml('far', true, true, '') IS NOT NULL)
				EXECUTE FUNCTION run();
			ALTER TABLE asks ENABLE REPLICA TRIGGER run;
			CREATE DOMAIN alone AS text CHECK (dblink_get_connections() IS NULL); ALTER DOMAIN alone OWNER TO eve;
			CREATE TABLE indexed (id int PRIMARY KEY, s text);
			CREATE INDEX ON indexed ((s::alone));
			INSERT INTO indexed VALUES (1, '');
			ALTER TABLE indexed OWNER TO eve;
			CREATE FUNCTION helper() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'; ALTER FUNCTION helper OWNER TO eve;
			CREATE FUNCTION uses() RETURNS text RETURN public.dblink_get_connections() IS NOT NULL;
			ALTER FUNCTION uses OWNER TO eve;
			ALTER FUNCTION run RESET search_path
			SQL
		my $connect = "public.dblink_connect('audit', \$d\$$dsn\$d\$)";
		is(results(audited => "$connect || public.helper() || public.dblink_disconnect('audit')"), 'OK1OK',
			'a running function keeps its connection');
		is(results(audited => $connect, audited => 'public.uses()'), 'OK; false', 'but her function does not get it from a caller');
		results(audited => 'count(*) FROM public.far');
		is(results(asks => 1), '', 'a built-in function gets no connection of another role');
		results(audited => $connect);
		my $offset = -s $g->node('a')->logfile;
		$g->sql('b', 'ALTER TABLE indexed ALTER s TYPE varchar(9)');
		$g->eventually('a', q{SELECT pg_typeof(s) <> 'text'::regtype FROM indexed});
		ok(!$g->node('a')->log_contains(qr/alone_check/, $offset), 'nor does her index when a superuser builds it');

		$g->restart('a', 'fast');
		$g->sync;
		results(hers => q{set_config('app.state', 'closed', true), query_to_xml('TABLE public.jobs', true, true, '')});
		$g->sql('b', 'INSERT INTO jobs VALUES (1)');
		$g->sync;
		is($g->sql('a', 'SET enable_seqscan = off; SELECT count(*) FROM jobs WHERE id > 0'), 1,
			'her custom settings do not reach an index');

		# The session of a peer evaluates functions of indexes when it plans the read of a placed table.
		foreach my $table (qw(opens looks))
		{
			$g->ddl("CREATE FUNCTION $table() RETURNS int IMMUTABLE RETURN 0; CREATE TABLE $table (id int PRIMARY KEY);
				CREATE INDEX ON $table ((id + $table()))");
			$g->sql('a', "SELECT replp2p.set_placement('$table', nodes => '{a}')");
		}
		$g->ddl('ALTER TABLE looks OWNER TO eve; ALTER FUNCTION looks OWNER TO eve');
		$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables');
		my $on_a = sprintf q{RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN IF current_setting('port') = '%d' THEN},
			$g->node('a')->port;
		$g->ddl("CREATE OR REPLACE FUNCTION opens() $on_a PERFORM public.dblink_connect(random()::text, \$d\$$dsn\$d\$); END IF;
			RETURN 0; END\$\$");
		$g->ddl("CREATE OR REPLACE FUNCTION looks() $on_a RAISE 'connected: %', public.dblink_get_connections() IS NOT NULL; END IF;
			RETURN 0; END\$\$");
		like(eval { $g->sql('b', 'SELECT FROM opens WHERE id > 0; SELECT FROM looks WHERE id > 0') } // $@, qr/connected: f/,
			'she gets no connection there');
	},

	# A join calls the function of a partition key as its owner.
	"Neither a function's SET clause nor a setting of the database changes the user of a worker" => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE SCHEMA app;
			CREATE TABLE app.t (id int PRIMARY KEY);
			SET ROLE mallory;
			CREATE FUNCTION m.hers() RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS $$BEGIN RAISE LOG 'runs as <%>', current_user; RETURN 1; END$$;
			CREATE TABLE m.p (id int) PARTITION BY LIST ((id + m.hers()));
			CREATE TRIGGER t BEFORE UPDATE ON m.p FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
			ALTER FUNCTION m.hers() SET role = pg_execute_server_program;
			SQL
		my $node = $g->add_cluster('b');
		$g->join('b', 'a');
		my %roles = map { $_ => 1 } $node->log_text =~ /runs as <(\w+)>/g;
		is_deeply([ keys %roles ], ['mallory'], 'her function in her key runs as her');

		$g->ddl_alone('b', 'ALTER DATABASE postgres SET role = mallory');
		local $ENV{PGOPTIONS} = '-c role=none';
		$node->restart;
		$g->sql('a', 'INSERT INTO app.t VALUES (1)');
		ok($g->eventually('b', 'SELECT count(*) FROM app.t', 1), 'apply ignores the role of the database');
	});

done_testing();
