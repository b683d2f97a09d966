# Triggers that are enabled for replication fire for the rows of other nodes, and cannot do harm.
#
# Table t belongs to alice. b has triggers on it that write to table log, which is not replicated.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
CREATE ROLE alice;
GRANT CREATE ON SCHEMA public TO alice;
SET ROLE alice;
CREATE TABLE t (id int PRIMARY KEY, v int, w text);
CREATE TABLE replicated (id int PRIMARY KEY);
SQL
$g->add_cluster('b', conf => "replp2p.change_timeout = 1s\n" . (Replp2p::major() < 17 ? '' : "max_notify_queue_pages = 64\n"));
$g->join('b', 'a');
$g->ddl_alone('b', <<'SQL');
SET ROLE alice;
CREATE TABLE log (n int GENERATED ALWAYS AS IDENTITY, what text, who text, at timestamptz);
CREATE TABLE counter (n int);
RESET ROLE;
SELECT replp2p.exclude_table('log'), replp2p.exclude_table('counter');
SET ROLE alice;
INSERT INTO counter VALUES (0);
CREATE FUNCTION log_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO public.log (what, who, at)
		VALUES (concat_ws(' ', TG_NAME, lower(TG_OP), OLD, NEW), current_user, now());
	PERFORM pg_notify('rows', TG_NAME);
	RETURN NULL;
END $$;
CREATE TRIGGER always AFTER INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION log_row();
CREATE TRIGGER large AFTER INSERT ON t FOR EACH ROW WHEN (NEW.v > 10) EXECUTE FUNCTION log_row();
CREATE TRIGGER of_w AFTER UPDATE OF w ON t FOR EACH ROW EXECUTE FUNCTION log_row();
CREATE CONSTRAINT TRIGGER late AFTER DELETE ON t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION log_row();
CREATE TRIGGER ordinary AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION log_row();
CREATE TRIGGER before BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION log_row();
CREATE TRIGGER statement AFTER INSERT ON t EXECUTE FUNCTION log_row();
ALTER TABLE t ENABLE ALWAYS TRIGGER always, ENABLE REPLICA TRIGGER large, ENABLE REPLICA TRIGGER of_w,
	ENABLE ALWAYS TRIGGER late, ENABLE ALWAYS TRIGGER before, ENABLE ALWAYS TRIGGER statement;
SQL

# Return what the triggers have written since the last call.
sub logged
{
	return $g->sql('b', 'WITH old AS (DELETE FROM log RETURNING *) SELECT what FROM old ORDER BY n');
}

# Run SQL on a, and test what the triggers on b do.
sub fires
{
	my ($sql, $expected, $what) = @_;
	$g->sql('a', $sql);
	$g->sync('a');
	is(logged(), $expected, $what);
}

#
# Which triggers fire, for what, and how.
#

my $listener = $g->node('b')->background_psql('postgres');
$listener->query_safe('LISTEN rows');
fires('INSERT INTO t VALUES (1, 1)', 'always insert (1,1,)', 'insert: only AFTER ROW triggers for replication fire');
ok($g->wait_until(sub { $listener->query('SELECT 1') =~ /notification "rows" with payload "always"/ }),
	'a trigger can notify clients');
$listener->quit;
fires('INSERT INTO t VALUES (2, 20)', "always insert (2,20,)\nlarge insert (2,20,)", 'a condition WHEN is checked');
fires('UPDATE t SET v = 2 WHERE id = 1', 'always update (1,1,) (1,2,)', 'update, with the old row');
fires("UPDATE t SET w = 'w' WHERE id = 1", "always update (1,2,) (1,2,w)\nof_w update (1,2,) (1,2,w)",
	'UPDATE OF: if the column has changed');
fires('UPDATE t SET id = 3 WHERE id = 1', 'always update (1,2,w) (3,2,w)', 'the key changes');
fires('DELETE FROM t WHERE id = 3', "always delete (3,2,w)\nlate delete (3,2,w)", 'a deferred trigger fires at once');
fires('INSERT INTO t SELECT i, 0 FROM generate_series(101, 130) i', join("\n", map { "always insert ($_,0,)" } 101 .. 130),
	'each row of a large statement');
is($g->sql('b', "SELECT detail FROM replp2p.preflight() WHERE check_name = 'triggers'"),
	'2 triggers are enabled for replication, but do not fire for rows of other nodes: before on public.t, statement on public.t',
	'preflight() lists the triggers that do not fire');

#
# Conflicts: only what changes the table counts.
#

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'UPDATE t SET v = 5 WHERE id = 2');
$g->sql('b', 'UPDATE t SET v = 6 WHERE id = 2');
logged();
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is(logged(), '', 'a change that loses fires nothing');

#
# A trigger has the rights of the table's owner, and sees the time at which the row was written.
#

$g->sql('b', 'SELECT replp2p.pause_apply()');
my $from = $g->sql('a', 'SELECT clock_timestamp()');
$g->sql('a', 'INSERT INTO t VALUES (4, 4)');
my $to = $g->sql('a', 'SELECT clock_timestamp()');
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sync('a');
is($g->sql('b', "SELECT who, at BETWEEN '$from' AND '$to' FROM log"), 'alice|t', 'it runs as the owner, and now() is the time of the row');
logged();

#
# What a trigger does wrong concerns nobody else.
#

sub health { return $g->findings('b', 'triggers') }

# Let the trigger "large" on b run this before it writes to the log.
sub large
{
	my ($body) = @_;
	$g->ddl_alone('b', <<"SQL");
SET ROLE alice;
CREATE OR REPLACE FUNCTION large() RETURNS trigger LANGUAGE plpgsql AS \$\$
BEGIN
	INSERT INTO public.log (what) VALUES ('large');
	$body
	RETURN NULL;
END \$\$;
CREATE OR REPLACE TRIGGER large AFTER INSERT ON t FOR EACH ROW WHEN (NEW.v > 10) EXECUTE FUNCTION large();
ALTER TABLE t ENABLE REPLICA TRIGGER large;
SQL
}

is(health(), '', 'health() finds nothing yet');
large("IF NEW.v = 13 THEN RAISE EXCEPTION 'unlucky'; END IF;");
fires('INSERT INTO t VALUES (5, 13), (6, 14)', "always insert (5,13,)\nalways insert (6,14,)\nlarge", 'an error undoes what this trigger did, and nothing else');
like(health(), qr/^trigger "large" on table public\.t has failed for 1 rows of other nodes: unlucky$/, 'health() names the trigger');
$g->sql('b', 'SELECT replp2p.stat_reset()');
is(health(), '', 'until stat_reset()');
$g->sql('a', 'INSERT INTO t SELECT i, CASE i WHEN 2000 THEN 13 ELSE 11 END FROM generate_series(1001, 3500) i');
$g->sync('a');
is($g->sql('b', "SELECT count(*) FILTER (WHERE what = 'large'), count(*) FILTER (WHERE what LIKE 'always%') FROM log"), '2499|2500',
	'one of many rows fails');
is($g->sql('b', 'SELECT failures FROM replp2p.failed_triggers'), 1, 'and is counted once');
$g->sql('b', 'TRUNCATE log; SELECT replp2p.stat_reset()');

large('INSERT INTO public.replicated VALUES (NEW.id);');
fires('INSERT INTO t VALUES (7, 15)', 'always insert (7,15,)', 'it writes to a replicated table');
like(health(), qr/cannot write to replicated table "replicated"/, 'health() says that it must not');
large('TRUNCATE public.replicated;');
$g->sql('a', 'INSERT INTO replicated VALUES (1)');
fires('INSERT INTO t VALUES (8, 15)', 'always insert (8,15,)', 'it truncates a replicated table');
$g->same('replicated');

large('PERFORM pg_sleep(1000);');
fires('INSERT INTO t VALUES (9, 16)', 'always insert (9,16,)', 'it takes too long');
like(health(), qr/it took longer than 1000 ms and was canceled/, 'health() says so');

large('UPDATE public.counter SET n = n + 1;');
my $client = $g->node('b')->background_psql('postgres');
$client->query_safe('BEGIN; UPDATE counter SET n = 10');
$g->sql('a', 'INSERT INTO t VALUES (10, 18)');
ok($g->eventually('b', q{SELECT state = 'blocked' FROM replp2p.stat_lag WHERE origin = 'a'}), 'a client has a lock that the trigger needs');
$client->query_safe('COMMIT');
$client->quit;
$g->sync('a');
is($g->sql('b', 'SELECT n FROM counter'), 11, 'the trigger fires when the lock is free');
$g->same('t');
logged();
fires('BEGIN; INSERT INTO t VALUES (9000, 0); TRUNCATE t; INSERT INTO t VALUES (9001, 0); COMMIT',
	"always insert (9000,0,)\nalways insert (9001,0,)", 'a table that is truncated after a row was written');

#
# What an operator sees of the apply worker.
#

my $worker = q{FROM pg_stat_activity WHERE backend_type = 'replp2p apply'};
large('PERFORM pg_sleep(0.5);');
$g->sql('a', 'INSERT INTO t SELECT i, 11 FROM generate_series(9101, 9106) i');
ok($g->eventually('b', "SELECT state = 'active' AND wait_event = 'PgSleep' $worker"), 'the worker is active while it applies');
$g->sync('a');
ok($g->eventually('b', "SELECT state = 'idle' $worker"), 'and idle afterwards');

$g->ddl_alone('b', <<'SQL');
SET ROLE alice;
CREATE FUNCTION warns(v int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	IF v = 4711 THEN RAISE WARNING 'from an index'; END IF;
	RETURN v;
END $$;
CREATE INDEX warning ON t (warns(v));
SQL
$g->sql('a', 'UPDATE t SET v = 4711 WHERE id = 9101');
$g->sync('a');
like(slurp_file($g->node('b')->logfile), qr/applying transaction \d+ of node "a": UPDATE on table "public\.t"$/m,
	'the context of a message names the operation and the table');
$g->ddl_alone('b', 'DROP INDEX warning');

#
# A client that listens, and stays in a transaction, lets the queue of notifications fill up. Then apply drops
# its notifications.
#

SKIP:
{
	skip 'the queue is too large to be filled before PostgreSQL 17', 2 if Replp2p::major() < 17;
	my $deaf = $g->node('b')->background_psql('postgres');
	$deaf->query_safe('LISTEN rows');
	$deaf->query_safe('BEGIN; SELECT 1');
	$g->node('b')->psql('postgres', q{SELECT count(pg_notify('rows', repeat('x', 7000) || i)) FROM generate_series(1, 200) i});
	$g->sql('a', 'INSERT INTO t VALUES (9003, 0)');
	ok($g->eventually('b', q{SELECT bool_or(detail ~ 'notifications .* dropped') FROM replp2p.health()
		WHERE check_name = 'apply' AND heard IS NULL}), 'health() says that notifications were dropped');
	is($g->sql('b', 'SELECT count(*) FROM t WHERE id = 9003'), 1, 'the rows go on');
	$deaf->quit;
}

done_testing();
