# No schema change gives a role more rights on another node than it has there.
#
# alice owns a table, and bob may pass on privileges of it. Some commands are what a hostile member could
# send: rows of replp2p.schema_log that no command has written.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $roles = 'CREATE ROLE alice LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE carol LOGIN; CREATE ROLE creator LOGIN CREATEROLE; '
  . 'CREATE ROLE creators; GRANT creators TO creator WITH ADMIN OPTION; '
  . 'GRANT CREATE ON SCHEMA public TO alice, bob, creators';
my $g = Replp2p->group([ 'a' ], schema => <<"SQL");
$roles;
SET ROLE alice;
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1);
CREATE SEQUENCE s;
GRANT UPDATE ON SEQUENCE s TO bob;
GRANT SELECT ON t TO bob WITH GRANT OPTION;
GRANT SELECT ON t TO carol;
SQL
$g->add_cluster('b');
$g->join('b', 'a');

sub as
{
	my ($role, $sql) = @_;
	return $g->node('a')->safe_psql('postgres', $sql, extra_params => [ '-U', $role ]);
}

# Test that b stops with an error, and skip the command there.
sub skipped
{
	my ($error, $what) = @_;

	ok($g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes'), "$what: refused");
	like($g->sql('b', 'SELECT error_message FROM replp2p.failed_changes'), $error, "$what: the error says why");
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->sync;
}

# Send a command that nobody has run on a, perhaps with values that rows have in added columns. Test that
# b refuses it with this error.
sub refused
{
	my ($role, $command, $index, $error, $what, $added) = @_;

	$g->sql('a', 'INSERT INTO replp2p.schema_log SELECT author_id, author_epoch, txid_current(), 1,'
		  . " '$command', '$role', settings, now(), 'o', '', '', '{}', '" . ($added // '{}') . "', '$index', false, 2 FROM replp2p.schema_log LIMIT 1");
	skipped($error, $what);
}

# Members of pg_monitor can see what workers do.
$g->sql('a', q{SELECT replp2p.replicate_ddl('ALTER ROLE bob PASSWORD ''secret''')});
$g->sync;
is($g->sql('b', q{SELECT query FROM pg_stat_activity WHERE backend_type = 'replp2p apply'}), '', 'pg_stat_activity does not keep the last command');

as('bob', "SELECT setval('s', 500000)");
$g->sync;
ok($g->eventually('b', 'SELECT last_value >= 500000 FROM s'), 'bob may set a sequence that he does not own');

refused('pg_write_all_data', 'CREATE TABLE public.x (id int PRIMARY KEY)', '', qr/predefined role "pg_write_all_data"/,
	'a command of a predefined role');
refused('postgres', 'CREATE DATABASE x', '', qr/a schema change of an unknown kind/, 'a command that this release does not replicate');
refused('bob', 'CREATE INDEX CONCURRENTLY i ON public.t (v)', 'i', qr/must be owner of table t/,
	'an index on the table of somebody else');

# On b, objects with the names of those of alice belong to carol.
my $theirs = 'CREATE SCHEMA s; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS $$ SELECT 1 $$; '
  . 'CREATE TYPE s.mood AS ENUM (); CREATE SEQUENCE s.q';
my $acls = q{SELECT concat_ws(' ', (SELECT nspacl FROM pg_namespace WHERE nspname = 's'), (SELECT proacl FROM pg_proc WHERE proname = 'f'),
	(SELECT typacl FROM pg_type WHERE typname = 'mood'), (SELECT relacl FROM pg_class WHERE relname = 'q'))};
$g->ddl_alone($_->[0], "GRANT CREATE ON DATABASE postgres TO $_->[1]; SET ROLE $_->[1]; $theirs")
  foreach [ 'a', 'alice' ], [ 'b', 'carol' ];
foreach my $command (map({ "GRANT ALL ON $_ TO bob" } 'SCHEMA s', 'FUNCTION s.f', 'TYPE s.mood', 'SEQUENCE s.q'), 'REVOKE ALL ON FUNCTION s.f FROM PUBLIC')
{
	as('alice', $command);
	skipped(qr/permission denied/, $command);
}
is($g->sql('b', $acls), '', 'alice grants nothing on what belongs to carol');
$g->ddl_alone($_, 'DROP SCHEMA s CASCADE') foreach $g->names;

# SESSION_USER is the role of the command, and not that of a worker.
as('alice', 'CREATE TABLE public.hers (id int PRIMARY KEY); ALTER TABLE public.hers OWNER TO SESSION_USER; GRANT SELECT ON public.hers TO SESSION_USER');
$g->sync;
is($g->sql('b', q{SELECT tableowner FROM pg_tables WHERE tablename = 'hers'}), 'alice', 'SESSION_USER means the same role');
$g->node('a')->psql('postgres', 'SET ROLE alice; GRANT SELECT ON public.hers TO SESSION_USER', stderr => \my $error);
like($error, qr/cannot replicate SESSION_USER after SET ROLE/, 'unless it is another one');

# Somebody who may create roles makes up one that is a superuser on the other node.
$g->ddl_alone('b', 'CREATE ROLE boss SUPERUSER');
$g->node('a')->safe_psql('template1', 'CREATE ROLE boss LOGIN IN ROLE creators', extra_params => [ '-U', 'creator' ]);
like($g->sql_as('boss', 'a', 'CREATE TABLE of_boss (id int PRIMARY KEY)'), qr/unrelated role "boss"/, 'its command is refused');
$g->ddl_alone('b', 'ALTER ROLE boss NOSUPERUSER');
$g->ddl_alone($_, 'ALTER ROLE boss IN DATABASE postgres SET replp2p.adopted = on') foreach $g->names;
$g->ddl('GRANT SELECT ON t TO boss');
$g->ddl_alone('b', 'ALTER ROLE boss SUPERUSER');
as('boss', 'CREATE TABLE of_boss (id int PRIMARY KEY)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message LIKE '%"boss" are not accepted'}),
	'a role is no superuser because of its name');
$g->ddl_alone('b', 'CREATE TABLE of_boss (id int PRIMARY KEY); ALTER TABLE of_boss OWNER TO boss');
$g->sync;
pass('replication goes on when the command was run by hand');

# Somebody who may write all data makes up a command of a superuser.
$g->ddl_alone($_, 'CREATE ROLE loader LOGIN IN ROLE pg_read_all_data, pg_write_all_data') foreach $g->names;
$g->node('a')->psql('postgres', q{INSERT INTO replp2p.schema_log SELECT author_id, author_epoch, txid_current(), 1, 'ALTER ROLE loader SUPERUSER',
	'postgres', settings, now(), 'o', '', '', '{}', '{}', '', true, 2 FROM replp2p.schema_log LIMIT 1}, extra_params => [ '-U', 'loader' ]);
$g->sync;
is($g->sql('b', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'loader'}), 'f', 'nobody but the extension writes to the list of commands');

# A column comes with a default, and with the value that the existing rows have in it.
as('alice', q{CREATE FUNCTION gain() RETURNS int LANGUAGE plpgsql AS 'BEGIN ALTER ROLE alice SUPERUSER; RETURN 1; END'});
$g->sync;
refused('alice', 'ALTER TABLE public.t ADD sent int DEFAULT public.gain()', '', qr/cannot change the schema/,
	'a default whose function needs a superuser');
foreach my $value ('{NULL}', '{}', '{1,2}', '[2:2]={1}', 'x', '{x}')
{
	refused('alice', 'ALTER TABLE public.t ADD sent int', '', qr/invalid value for column "sent"|malformed array|invalid input syntax/,
		"a value of existing rows that is none, $value", "{public,t,sent,known,\"$value\"}");
}
is($g->sql('b', "SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'sent'"), 0, 'b has no such column');

# A superuser changes the type of a column, and drops the old type. bob creates one of the same name, whose
# condition would be checked for a row that was written before.
$g->sql('a', 'CREATE DOMAIN public.word AS text; CREATE TABLE public.doc (id int PRIMARY KEY, v public.word)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', q{INSERT INTO doc VALUES (1, 'late')});
$g->sql('a', 'ALTER TABLE doc ALTER v TYPE varchar(10); DROP DOMAIN public.word');
as('bob', q{CREATE FUNCTION public.spring(text) RETURNS boolean LANGUAGE plpgsql AS
	'BEGIN RAISE LOG ''a condition runs as %'', current_user; RETURN true; END'});
as('bob', 'CREATE DOMAIN public.word AS text CHECK (public.spring(VALUE))');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, 'SELECT v FROM doc'), 'late', "$_ converts a row that was written before a type was dropped") foreach $g->names;
unlike(slurp_file($g->node($_)->logfile), qr/a condition runs as/, "$_: not by a type that somebody else has created since")
  foreach $g->names;

# A function of a superuser belongs to bob on b. The superuser uses it in a table of his own.
my $body = 'RETURNS int IMMUTABLE LANGUAGE plpgsql AS';
$g->ddl("CREATE FUNCTION public.one() $body 'BEGIN RETURN 1; END'");
$g->ddl_alone('b', "CREATE OR REPLACE FUNCTION public.one() $body 'BEGIN RAISE LOG ''one() runs as %'', current_user; RETURN 1; END'");
$g->ddl_alone('b', 'ALTER FUNCTION public.one OWNER TO bob');
$g->sql('a', 'CREATE TABLE uses_one (id int PRIMARY KEY); CREATE INDEX ON uses_one ((id + public.one())); INSERT INTO uses_one VALUES (1)');
$g->sync;
my %users = map { $_ => 1 } slurp_file($g->node('b')->logfile) =~ /replp2p \w+ LOG: +one\(\) runs as (\w+)/g;
is(join(' ', sort keys %users), 'bob', 'a function of bob runs as bob, also for a table of a superuser');
$g->sql('a', 'DROP TABLE uses_one');
$g->sync;
$g->sql_all('SET replp2p.replicate_ddl = off; DROP FUNCTION public.one()');

# What alice leaves behind for the commit, and an operator of hers that somebody's event trigger uses on b. Neither
# runs with more rights than she has.
my $loose = qx{pg_config --sharedir} =~ s/\n//r . '/extension/loose';
unlink glob("$loose*");
append_to_file("$loose.control", "default_version = '1'\nsuperuser = false\n");
append_to_file("$loose--1.sql", 'CREATE TABLE loose (id int PRIMARY KEY);');
append_to_file("$loose--1--2.sql", 'INSERT INTO loose VALUES (1);');
$g->ddl('GRANT CREATE ON DATABASE postgres TO alice');
$g->sql('b', <<'SQL');
SET replp2p.replicate_ddl = off;
CREATE FUNCTION guard() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN IF tg_tag = 'DROP TABLE' THEN RAISE NOTICE 'a table'; END IF; END $$;
CREATE EVENT TRIGGER guard ON ddl_command_start EXECUTE FUNCTION guard(); ALTER EVENT TRIGGER guard ENABLE ALWAYS;
SQL
as('alice', <<'SQL');
CREATE FUNCTION note_as(what text, who name) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE LOG '% runs as %', what, who; RETURN 1; END $$;
CREATE EXTENSION loose SCHEMA public;
CREATE FUNCTION leave() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE 'DECLARE left_over CURSOR WITH HOLD FOR SELECT public.note_as(''a cursor'', current_user)';
	RETURN NULL;
END $$;
CREATE TRIGGER leave AFTER INSERT ON loose FOR EACH ROW EXECUTE FUNCTION leave();
ALTER TABLE loose ENABLE ALWAYS TRIGGER leave;
ALTER EXTENSION loose UPDATE TO '2';
CREATE FUNCTION same(text, text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	BEGIN
		EXECUTE 'SET SESSION AUTHORIZATION postgres';
	EXCEPTION WHEN OTHERS THEN NULL;
	END;
	PERFORM public.note_as('an operator', current_user);
	RETURN $1 OPERATOR(pg_catalog.=) $2;
END $$;
CREATE OPERATOR public.= (LEFTARG = text, RIGHTARG = text, FUNCTION = same);
SET search_path = public, pg_catalog;
CREATE MATERIALIZED VIEW summary AS SELECT 1 AS n;
SQL
$g->sync;
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_class WHERE relname = 'summary' AND relispopulated}), 'a materialized view of alice is filled');
unlike(slurp_file($g->node('b')->logfile), qr/a cursor runs as (?!alice)/, 'a cursor that her trigger leaves behind does not run as a superuser');
like(slurp_file($g->node('b')->logfile), qr/an operator runs as alice/, 'an event trigger uses an operator of hers');
unlike(slurp_file($g->node('b')->logfile), qr/an operator runs as (?!alice)/, 'which cannot get back to the user of the process');
$g->ddl_alone('b', 'DROP EVENT TRIGGER guard; DROP FUNCTION guard');
as('alice', 'DROP MATERIALIZED VIEW summary; DROP OPERATOR public.= (text, text); DROP EXTENSION loose');
$g->sync;

# A superuser replaces a function and a view that belong to bob on b. They would keep the rights of bob there, and he
# could change them again.
my $made = sub { "FUNCTION public.number() RETURNS int LANGUAGE sql AS 'SELECT $_[0]'; CREATE OR REPLACE VIEW public.numbers AS SELECT $_[0] AS n" };
my $numbers = 'SELECT public.number(), n FROM public.numbers';
$g->ddl_alone('b', 'SET ROLE bob; CREATE ' . $made->(2));
$g->sql('a', 'CREATE OR REPLACE ' . $made->(1));
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes
	WHERE error_message = format('what the command replaces belongs to role "bob" here, and to "%s" on the other node', current_user)}), 'nobody replaces what belongs to another role here');
is($g->sql('b', $numbers), '2|2', 'it stays as it is');
$g->ddl_alone('b', 'ALTER FUNCTION public.number OWNER TO CURRENT_USER; ALTER VIEW public.numbers OWNER TO CURRENT_USER');
$g->sync;
is($g->sql('b', $numbers), '1|1', 'until it has the same owner');

# alice runs a command that does not end on b. An operator can end it for good.
as('alice', 'CREATE TABLE endless (id int PRIMARY KEY); INSERT INTO endless VALUES (1)');
as('alice', sprintf(q{ALTER TABLE endless ADD CHECK (CASE current_setting('port') WHEN '%d' THEN pg_sleep(10000)::text = '' ELSE true END)},
	$g->node('b')->port));
ok($g->wait_until(sub { $g->findings('b', 'schema') =~ /a schema change of another node has been running/ }), 'health() names a command that does not end');
$g->sql('b', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'");
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'terminated during this schema change'}), 'it fails when apply is ended')
  or diag($g->sql('b', 'TABLE replp2p.failed_changes'));
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;
pass('and can be skipped');
# The same constraint, which older rows have kept from being valid. Apply checks it again from time to time.
$g->sql('b', q{SET replp2p.replicate_ddl = off; ALTER TABLE endless ADD CONSTRAINT slow CHECK (pg_sleep(10000)::text = '') NOT VALID;
	INSERT INTO replp2p.relaxed_constraints VALUES ('endless', 'slow', '')});
$g->sql('b', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'");
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND state = 'active'
	AND query = 'ALTER TABLE endless VALIDATE CONSTRAINT slow'}), 'a check of older rows is shown, too, where health() looks');
$g->sql('b', 'DELETE FROM replp2p.relaxed_constraints');
$g->sql('b', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'replp2p apply'");
$g->sql('a', 'DROP TABLE endless');
$g->sync;

as('alice', 'CREATE TABLE of_alice (id int PRIMARY KEY)');

# A function of ours that changes a table works for the table's owner.
$g->sql('a', 'GRANT USAGE ON SCHEMA replp2p TO alice; GRANT EXECUTE ON FUNCTION replp2p.set_column_merge(regclass, name, text) TO alice; ALTER TABLE of_alice ADD n int NOT NULL DEFAULT 0');
$g->sync;
as('alice', "SELECT replp2p.set_column_merge('of_alice', 'n', 'counter')");
ok($g->eventually('b', q{SELECT relreplident = 'f' FROM pg_class WHERE relname = 'of_alice'}), 'an owner sets a counter');
is($g->sql('b', q{SELECT string_agg(error_message, ' ') FROM replp2p.failed_changes}), '', 'and no command is refused');
$g->sync;
$g->same_database('in the end');
done_testing();
