# No ordinary role gains a right through replication.
#
# mallory and alice each own a schema. loader may write to all tables. nobody has no privilege at all.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING, qr/^apply: signal 9/);

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_prepared_transactions = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE alice LOGIN; CREATE ROLE nobody LOGIN; CREATE ROLE loader LOGIN BYPASSRLS IN ROLE pg_read_all_data, pg_write_all_data;
CREATE SCHEMA m AUTHORIZATION mallory; CREATE SCHEMA al AUTHORIZATION alice; GRANT USAGE ON SCHEMA m, al TO PUBLIC;
GRANT USAGE ON SCHEMA public TO nobody;
CREATE TABLE payment (id int PRIMARY KEY); GRANT INSERT ON payment TO mallory;
CREATE TABLE t (id int PRIMARY KEY, v text);
GRANT SELECT ON t TO nobody;
CREATE TABLE apart (id int PRIMARY KEY);
SET ROLE mallory;
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1);
SQL

# Let a function of mallory run this on b, for a schema change, or check another condition. Return the error of that change, and skip it.
sub error_of
{
	my ($code, $condition) = @_;
	my $failed = q{FROM replp2p.failed_changes};

	$condition //= 'm.f()';
	$g->sql_as('mallory', 'a', <<"SQL");
CREATE OR REPLACE FUNCTION m.f() RETURNS bool LANGUAGE plpgsql AS \$\$
BEGIN
	IF current_setting('session_replication_role') = 'replica' THEN $code; END IF;
	RETURN true;
END \$\$;
ALTER TABLE m.t ADD CHECK ($condition);
SQL
	$g->eventually('b', "SELECT count(*) = 1 $failed") or return 'no failure';
	my $error = $g->sql('b', "SELECT error_message $failed");

	$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");
	$g->sync;
	return $error;
}

#
# Her code in our workers
#

like(error_of(q{RAISE '% % %', current_user, session_user, current_setting('is_superuser')}), qr/mallory mallory off/, 'her code is mallory in every respect');
like(error_of('INSERT INTO public.payment VALUES (1)'), qr/cannot write to replicated table "payment"/, 'it writes to no replicated table');
like(error_of('CREATE TABLE m.here_only ()'), qr/cannot change the schema/, 'and changes no schema');
like(error_of(q{PERFORM set_config('exit_on_error', 'on', true); RAISE 'an error'}), qr/an error/, 'its error is listed');
like(error_of(q{PERFORM set_config('transaction_timeout', '1', true), pg_sleep(0.05); RAISE 'in time'}), qr/in time/, 'and a timeout is not in effect')
  if $g->sql('b', 'SHOW server_version_num') >= 170000;
is($g->sql('b', 'SELECT restarts FROM replp2p.stat_apply'), 0, 'it has not ended the worker');

$g->sql_as('mallory', 'a', <<'SQL');
CREATE TABLE m.fired (id int PRIMARY KEY);
CREATE FUNCTION m.who() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'fired for %', session_user; RETURN NULL; END$$;
CREATE TRIGGER who AFTER INSERT ON m.fired FOR EACH ROW EXECUTE FUNCTION m.who();
ALTER TABLE m.fired ENABLE REPLICA TRIGGER who;
INSERT INTO m.fired VALUES (1);
CREATE FUNCTION m.pay() RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('session_replication_role') = 'replica' THEN INSERT INTO public.payment VALUES (2); END IF;
	RETURN 1;
END $$;
CREATE MATERIALIZED VIEW m.v AS SELECT m.pay();
SQL
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE error ~ 'cannot write to replicated table'}), 'nor does a materialized view write');
like(slurp_file($g->node('b')->logfile), qr/fired for mallory/, 'a trigger has her as its session_user, too');
is($g->sql('b', 'SELECT count(*) FROM payment'), 0, 'no row has got past');

#
# Her parts in the tables of others
#

# In our workers, say() logs whether its caller has the rights of alice, and those of mallory.
$g->ddl(<<'SQL');
DROP MATERIALIZED VIEW m.v; DROP TABLE m.t; CREATE TABLE m.t (id int PRIMARY KEY); ALTER TABLE m.t OWNER TO mallory;
CREATE TABLE al.secret (); ALTER TABLE al.secret OWNER TO alice;
CREATE FUNCTION can_read(name text) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS
	$$BEGIN EXECUTE 'TABLE ' || name; RETURN true; EXCEPTION WHEN insufficient_privilege THEN RETURN false; END$$;
CREATE FUNCTION say(what text) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF current_setting('application_name') ~ '^replp2p' THEN
		RAISE LOG 'rights in %: alice %, mallory %.', what, public.can_read('al.secret'), public.can_read('m.t');
	END IF;
	RETURN true;
END $$;
SET ROLE mallory;
CREATE DOMAIN m.code AS text CHECK (public.say(VALUE));
CREATE TYPE m.pair AS (c m.code);
CREATE FUNCTION m.hers(text) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT public.say($1)';
CREATE FUNCTION m.defaults(text, bool DEFAULT true) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT $2';
CREATE OPERATOR m.!! (RIGHTARG = text, FUNCTION = m.hers);
SQL
# Other nodes check a domain only where they compute a value.
my %parts = (
	array => [ 'v text[], w m.code[] GENERATED ALWAYS AS (v) STORED', q{'{%s}'} ],
	composite => [ 'v text, w m.pair GENERATED ALWAYS AS (ROW(v)) STORED', q{'%s'} ],
	domain => [ 'v text, w m.code GENERATED ALWAYS AS (v) STORED', q{'%s'} ],
	function => [ 'v text, w bool GENERATED ALWAYS AS (m.hers(v)) STORED', q{'%s'} ],
	operator => [ 'v text, EXCLUDE (id WITH =) WHERE (OPERATOR(m.!!) v)', q{'%s'} ]);

foreach my $part (sort keys %parts)
{
	my ($columns, $value) = @{ $parts{$part} };

	foreach my $owner ('alice', 'admin')
	{
		$g->sql('a', ($owner eq 'alice' ? 'SET ROLE alice;' : '') . "CREATE TABLE al.${part}_$owner (id int PRIMARY KEY, $columns);"
			  . "INSERT INTO al.${part}_$owner (id, v) VALUES (1, " . sprintf($value, "$part of $owner") . ')');
	}
}
$g->sync;

# Return the rights that code has had for a value on a node, each combination once.
sub rights_in
{
	my ($node, $what) = @_;
	my %seen = map { $_ => 1 } slurp_file($g->node($node)->logfile) =~ /LOG:  rights in \Q$what\E: ([^.]*)/g;

	return join('; ', sort keys %seen);
}

foreach my $part (sort keys %parts)
{
	is(rights_in('b', "$part of admin"), 'alice f, mallory t', "her $part in a superuser's table has her rights");
	is(rights_in('b', "$part of alice"), 'alice t, mallory f', "in that of alice, who has chosen it, the rights of alice");
}

# Each of these sets search_path, and a function of the superuser then looks at it.
foreach my $option ('SECURITY DEFINER', 'SET work_mem = 100')
{
	$g->ddl(<<"SQL");
CREATE FUNCTION path_now(int) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN current_setting(''search_path''); END';
CREATE FUNCTION m.sets(int) RETURNS text LANGUAGE sql IMMUTABLE $option AS 'SELECT set_config(''search_path'', ''m'', false)';
ALTER FUNCTION m.sets OWNER TO mallory;
CREATE TABLE public.after (id int PRIMARY KEY, a text GENERATED ALWAYS AS (m.sets(id)) STORED, b text GENERATED ALWAYS AS (path_now(id)) STORED);
INSERT INTO public.after VALUES (1);
SQL
	is($g->sql('b', 'SELECT b FROM after'), 'pg_catalog, pg_temp', "her settings end with her function: $option");
	$g->ddl('DROP TABLE after; DROP FUNCTION path_now, m.sets');
}

$g->ddl(<<'SQL');
CREATE FUNCTION al.fails() RETURNS void LANGUAGE plpgsql AS $$BEGIN RAISE 'an error'; END$$;
ALTER FUNCTION al.fails OWNER TO alice;
CREATE FUNCTION api() RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN PERFORM al.fails(); END';
SET ROLE mallory;
CREATE FUNCTION m.catches() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	BEGIN PERFORM public.api(); EXCEPTION WHEN others THEN NULL; END;
	RAISE LOG 'caught by %', session_user;
	RETURN NULL;
END $$;
CREATE TABLE m.parent (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TRIGGER catches AFTER INSERT ON m.parent FOR EACH ROW WHEN (public.say('condition ' || NEW.id)) EXECUTE FUNCTION m.catches();
ALTER TABLE m.parent ENABLE REPLICA TRIGGER catches;
RESET ROLE;
CREATE TABLE m.child PARTITION OF m.parent DEFAULT;
INSERT INTO m.parent VALUES (1);
SQL
is(rights_in('b', 'condition 1'), 'alice f, mallory t', "the condition of her trigger has her rights in a superuser's partition");
$g->ddl(<<'SQL');
CREATE TABLE defaulted (id int PRIMARY KEY, v text, w bool GENERATED ALWAYS AS (m.defaults(v)) STORED);
CREATE TABLE conditioned (id int PRIMARY KEY, v text);
CREATE TRIGGER cast_to AFTER INSERT ON conditioned FOR EACH ROW WHEN (NEW.v::m.code IS NULL) EXECUTE FUNCTION m.who();
ALTER TABLE conditioned ENABLE REPLICA TRIGGER cast_to;
CREATE OR REPLACE FUNCTION m.defaults(text, bool DEFAULT public.say('argument')) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT $2';
INSERT INTO defaulted VALUES (1, ''); INSERT INTO conditioned VALUES (1, 'cast');
SQL
is(rights_in('b', $_), 'alice f, mallory t', "so has her $_") foreach 'argument', 'cast';
like(slurp_file($g->node('b')->logfile), qr/caught by mallory/, 'an error leaves her no other session_user');

$g->ddl('DROP TABLE defaulted');
$g->ddl('GRANT CREATE ON DATABASE postgres TO alice; SET ROLE alice; CREATE EXTENSION tcn SCHEMA al; RESET ROLE; REVOKE CREATE ON DATABASE postgres FROM alice');
$g->add_cluster('c');
$g->join('c', 'a');
is($g->sql('c', <<'SQL'), 'alice|alice', 'a trusted extension keeps its owner in a join');
SELECT extowner::regrole, refobjid::regrole FROM pg_extension e
LEFT JOIN pg_shdepend d ON (d.classid, d.objid) = (e.tableoid, e.oid) WHERE extname = 'tcn'
SQL
is(rights_in('c', 'composite of admin'), 'alice f, mallory t', 'a join gives her no more');
is(rights_in('c', 'composite of alice'), 'alice t, mallory f', 'and the table of alice keeps its role');

# rejoin() deletes the rows of a table without a key, and no rule or trigger fires for that
$g->ddl(<<'SQL');
SET ROLE mallory;
CREATE TABLE m.ruled (id int); INSERT INTO m.ruled VALUES (1);
CREATE RULE pay AS ON DELETE TO m.ruled DO ALSO INSERT INTO public.payment VALUES (3);
ALTER TABLE m.ruled ENABLE REPLICA RULE pay;
CREATE FUNCTION m.complain() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'fired'; END$$;
CREATE TRIGGER complain BEFORE DELETE ON m.ruled FOR EACH ROW EXECUTE FUNCTION m.complain();
ALTER TABLE m.ruled ENABLE REPLICA TRIGGER complain;
SQL
$g->node('c')->stop('fast');
$g->sql('a', 'INSERT INTO m.ruled VALUES (2)');
PostgreSQL::Test::Utils::system_or_bail('rm', '-r', glob($g->node('c')->data_dir . '/pg_replslot/replp2p_*'));
$g->node('c')->start;
$g->node('c')->psql('postgres', q{SELECT replp2p.rejoin(); SELECT replp2p.wait_for_ready('1 min')}, stderr => \my $rejoin);
unlike($rejoin, qr/ERROR/, 'rejoin() fires neither her rule nor her trigger');
is($g->sql('c', 'SELECT sum(id) FROM m.ruled'), 3, 'and replaces the rows');
$g->node('c')->stop;
$g->{names} = [ 'a', 'b' ];
$g->sql('a', q{SELECT replp2p.evict_node('c')});

#
# A change that ends the worker, or keeps failing
#

my $failed = 'FROM replp2p.failed_changes';

$g->ddl(<<'SQL');
CREATE TABLE deadly (id int PRIMARY KEY, how text);
CREATE FUNCTION die() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF NEW.how = 'fatal' THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); END IF;
	IF NEW.how = 'crash' THEN EXECUTE format('COPY (SELECT) TO PROGRAM %L', 'kill -9 ' || pg_backend_pid()); END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER die AFTER INSERT ON deadly FOR EACH ROW EXECUTE FUNCTION die();
ALTER TABLE deadly ENABLE REPLICA TRIGGER die;
SQL
$g->set('b', 'restart_after_crash', 'on');
my $id = 0;
foreach my $how ('fatal', 'crash')
{
	$g->sql('a', "INSERT INTO deadly VALUES (@{[ ++$id ]}, ''), (@{[ ++$id ]}, '$how'), (@{[ ++$id ]}, '')");
	ok($g->eventually('b', "SELECT count(*) = 1 $failed WHERE error_message ~ 'worker has ended' AND remote_row ->> 'how' = '$how'"),
		"a change is listed that ends the worker: $how");
	$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");
	$g->sync;
}
is($g->sql('b', q{SELECT string_agg(id::text, ' ' ORDER BY id) FROM deadly}), '1 3 4 6', 'only these are skipped');
$g->sql('a', q{INSERT INTO t VALUES (1, 'after')});
ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'and later changes arrive');

#
# Commands
#

my $sent = q{SELECT max(logical_time) FROM replp2p.schema_log};

foreach my $case (
	(map { [ 'nobody', $_ ] } 'GRANT SELECT ON t TO alice', 'REVOKE ALL ON SCHEMA public FROM PUBLIC', 'GRANT ALL ON DATABASE postgres TO alice',
		'ALTER SCHEMA m OWNER TO mallory', 'ALTER FUNCTION m.f OWNER TO mallory', 'REASSIGN OWNED BY nobody TO nobody'),
	[ 'mallory', 'REVOKE UPDATE (id) ON m.t FROM alice' ])
{
	my $before = $g->sql('a', $sent);

	unlike($g->sql_as($case->[0], 'a', $case->[1]), qr/ERROR/, "succeeds: $case->[1]");
	is($g->sql('a', $sent), $before, 'but is not sent');
}
$g->sql_as('mallory', 'a', 'GRANT UPDATE (id) ON m.t TO alice');
ok($g->eventually('b', q{SELECT has_column_privilege('alice', 'm.t', 'id', 'UPDATE')}), 'a privilege on one column is sent');

$g->sql('a', <<'SQL');
CREATE FUNCTION pg_temp.refused() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
	CREATE TEMP SEQUENCE mine;
	GRANT SELECT ON mine, t TO alice;
EXCEPTION WHEN feature_not_supported THEN NULL;
END $$;
SET replp2p.replicate_ddl = off;
CREATE EVENT TRIGGER refused ON ddl_command_start WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION pg_temp.refused();
RESET replp2p.replicate_ddl;
CREATE TABLE outer_one ();
SQL
ok($g->eventually('b', q{SELECT to_regclass('outer_one') IS NOT NULL}), 'a command is sent after an inner one was refused');

$g->ddl('CREATE ROLE bob LOGIN');
$g->restart('b', 'fast');
$g->ddl(q{SET ROLE bob; DO 'BEGIN END'; ALTER ROLE bob SET "PLpgsql.extra_warnings" = 'all'});
is($g->sql('b', q{SELECT rolconfig FROM pg_roles WHERE rolname = 'bob'}), '{plpgsql.extra_warnings=all}', 'a setting of a module is stored on a node that has not loaded the module');

# The server parses the whole string before it runs the first command.
if (Replp2p::major() < 19)
{
	$g->node('a')->command_fails_like([ 'psql', '-X', '-d', 'postgres', '-c', q{SET standard_conforming_strings = off; COMMENT ON TABLE t IS 'a\tb'} ],
		qr/would read differently/, 'a command is refused if other nodes would parse it in another way');
}

#
# Our own tables
#

like($g->sql_as('loader', 'a', $_), qr/42501: permission denied for table/, "refused: $_")
  foreach 'INSERT INTO replp2p.schema_log TABLE replp2p.schema_log', 'DELETE FROM replp2p.member_names',
  'WITH d AS (DELETE FROM replp2p.members) SELECT', 'COPY replp2p.invites FROM stdin', 'TRUNCATE replp2p.members',
  q{SELECT setval('replp2p.failed_transactions_id_seq', 9223372036854775807)};

#
# The schema lock
#

$g->sql('b', 'DELETE FROM replp2p.skipped_commands');
foreach my $sql ('SAVEPOINT s; DROP TABLE t; ROLLBACK TO s', 'CREATE TEMP VIEW mine AS SELECT')
{
	my $session = $g->node('a')->background_psql('postgres', on_error_stop => 0);

	$session->query("SET ROLE nobody; BEGIN;\n" . $sql =~ s/; /;\n/gr);
	is($g->sql_as($g->sql('b', 'SELECT current_user'), 'b', q{SET replp2p.ddl_lock_timeout = '20s'; CREATE TABLE free (); DROP TABLE free}), "\n",
		"no lock of the group stays after: $sql");
	$session->quit;
}

#
# Functions clean up
#

$g->sql('a', q{SELECT replp2p.exclude_table('apart')});
$g->sql('a', q{BEGIN; SAVEPOINT s; SELECT replp2p.include_table('apart', 'b'); ROLLBACK TO s; SELECT replp2p.include_table('apart', 'b'); ROLLBACK});
like($g->sql_as($g->sql('a', 'SELECT current_user'), 'a', q{BEGIN; SELECT replp2p.include_table('apart', 'b'); PREPARE TRANSACTION 'p'}),
	qr/0A000: cannot PREPARE/, 'a copy cannot follow a prepared transaction');
is($g->sql('a', q{SELECT replp2p.sync_table('t', 'b')}), 0, 'the node can repair after these');

like($g->sql_as('nobody', 'a', <<'SQL'), qr/cannot drop active portal/, 'no function closes the cursor of fk_violations()');
CREATE TEMP TABLE p (id int PRIMARY KEY); CREATE TEMP TABLE c (id int PRIMARY KEY, p int REFERENCES p);
INSERT INTO p VALUES (1); INSERT INTO c VALUES (1, 1);
CREATE FUNCTION pg_temp.closes() RETURNS int LANGUAGE plpgsql AS $$
DECLARE c refcursor;
BEGIN
	FOREACH c IN ARRAY ARRAY(SELECT name FROM pg_cursors) LOOP CLOSE c; END LOOP;
	RETURN 1;
END $$;
CREATE FUNCTION pg_temp.planned() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN pg_temp.closes(); END';
CREATE STATISTICS pg_temp.s ON (id + pg_temp.planned()) FROM p;
SELECT * FROM replp2p.fk_violations('c');
SQL
is($g->sql('a', <<'SQL'), 1, 'health() can be canceled in an exception block');
BEGIN; SAVEPOINT s; SET LOCAL statement_timeout = 300;
DO $$BEGIN LOOP PERFORM replp2p.health(); END LOOP; EXCEPTION WHEN query_canceled THEN NULL; END$$;
ROLLBACK TO s; SELECT 1; COMMIT;
SQL

#
# Foreign bytes
#

# RELATION 0 without columns, RELATION 1 with two, BEGIN, INSERT into 0, COMMIT
$g->sql('a', <<'SQL');
INSERT INTO replp2p.displaced_rows (relation, key_hash, key, row_data, image, node_id, epoch, seq, stamp, by_key, by_key_hash, by_node_id, by_epoch, by_seq, by_stamp, known_seq)
SELECT 't', z, '{}', '{}',
	'R\000\000\000\000\000R\001\000\000\000\002\002id\000\001\001v\000\000B\001'::bytea || decode(repeat('00', 25), 'hex') || 'I\000C'::bytea,
	z, 0, 0, 0, '{}', z, z, 0, 0, 0, 0 FROM decode(repeat('00', 16), 'hex') z
SQL
like($g->sql_as($g->sql('a', 'SELECT current_user'), 'a', q{SELECT count(*) FROM replp2p.verify('t')}), qr/malformed image/,
	'an image is refused whose change belongs to another table');
done_testing();
