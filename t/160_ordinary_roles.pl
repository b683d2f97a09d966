# No ordinary role gains a right through replication, or stops the group.
#
# mallory owns a schema. loader may write to all tables. nobody has no privilege at all.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_prepared_transactions = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE nobody LOGIN; CREATE ROLE loader LOGIN BYPASSRLS IN ROLE pg_read_all_data, pg_write_all_data;
CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE payment (id int PRIMARY KEY); GRANT INSERT ON payment TO mallory;
CREATE TABLE t (id int PRIMARY KEY, v text);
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
like(error_of(q{PERFORM set_config('exit_on_error', 'on', true); RAISE 'an error'}), qr/an error/, 'its error is listed');
like(error_of(q{PERFORM set_config('transaction_timeout', '1', true), pg_sleep(0.05); RAISE 'in time'}), qr/in time/, 'and a timeout is not in effect')
  if $g->sql('b', 'SHOW server_version_num') >= 170000;
$g->set('b', 'replp2p.change_timeout', '1s');
like(error_of('NULL', <<'SQL'), qr/took too long/, 'a query that keeps reading is canceled');
query_to_xml(CASE WHEN current_setting('session_replication_role') = 'origin' THEN 'SELECT 1' ELSE
	'SELECT (SELECT count(*) || pg_sleep(0.02)::text FROM pg_am WHERE oid::int > -i) FROM generate_series(1, 100000) i' END,
	true, true, '') IS NOT NULL
SQL
$g->set('b', 'replp2p.change_timeout', undef);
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
# Our own tables
#

like($g->sql_as('loader', 'a', $_), qr/42501: permission denied for table/, "refused: $_")
  foreach 'INSERT INTO replp2p.schema_log TABLE replp2p.schema_log', 'DELETE FROM replp2p.member_names',
  'WITH d AS (DELETE FROM replp2p.members) SELECT', 'COPY replp2p.invites FROM stdin', 'TRUNCATE replp2p.members';

#
# The schema lock
#

foreach my $sql ('SAVEPOINT s; DROP TABLE t; ROLLBACK TO s', 'CREATE TEMP VIEW mine AS SELECT')
{
	my $session = $g->node('a')->background_psql('postgres', on_error_stop => 0);

	$session->query("SET ROLE nobody; BEGIN;\n" . $sql =~ s/; /;\n/gr);
	is($g->sql_as($g->sql('b', 'SELECT current_user'), 'b', q{SET replp2p.ddl_lock_timeout = '5s'; CREATE TABLE free (); DROP TABLE free}), "\n",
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

#
# Foreign bytes
#

# RELATION 0 without columns, RELATION 1 with two, BEGIN, INSERT into 0, COMMIT
$g->sql('a', <<'SQL');
INSERT INTO replp2p.displaced_rows (relation, key_hash, key, row_data, image, node_id, epoch, seq, stamp, by_key, by_node_id, by_epoch, by_seq, by_stamp, known_seq)
SELECT 't', z, '{}', '{}',
	'R\000\000\000\000\000R\001\000\000\000\002\002id\000\001\001v\000\000B\001'::bytea || decode(repeat('00', 25), 'hex') || 'I\000C'::bytea,
	z, 0, 0, 0, '{}', z, 0, 0, 0, 0 FROM decode(repeat('00', 16), 'hex') z
SQL
like($g->sql_as($g->sql('a', 'SELECT current_user'), 'a', q{SELECT count(*) FROM replp2p.verify('t')}), qr/malformed image/,
	'an image is refused whose change belongs to another table');
done_testing();
