# A node runs code of a table's owner only as that owner, so no owner becomes superuser by it, and none
# can change how the rows of other tables are stored. Nor does a node store what only the sender claims
# to be right: a table of another owner, or text that is invalid in the database's encoding.
#
# mallory owns ordinary tables on both nodes. On b she hides a function in everything that apply may
# evaluate there: it tries to become the user of the process, logs as whom it runs, and makes her a
# superuser if it can. A function that is declared IMMUTABLE is enough for the server to call it before
# any row is touched: when a default is prepared or an index opened.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN;
CREATE SCHEMA m AUTHORIZATION mallory;
GRANT CREATE ON SCHEMA public TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.gain(trick text) RETURNS int LANGUAGE plpgsql VOLATILE AS 'BEGIN RETURN 0; END';
CREATE FUNCTION m.f(trick text) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN m.gain(trick); END';
CREATE TABLE m.t_default (id int PRIMARY KEY, v int);
CREATE TABLE m.t_index (id int PRIMARY KEY, v int);
CREATE TABLE m.t_predicate (id int PRIMARY KEY, v int);
CREATE TABLE m.t_unique (id int PRIMARY KEY, v int);
CREATE TABLE m.t_check (id int PRIMARY KEY, v int);
CREATE TABLE m.t_domain (id int PRIMARY KEY, v int);
CREATE TABLE m.t_generated (id int PRIMARY KEY, v int);
CREATE TABLE m.t_truncate (id int PRIMARY KEY, v int);
CREATE TABLE m.t_row (id int PRIMARY KEY, v int);
CREATE TABLE m.t_after (id int PRIMARY KEY, v int);
CREATE TABLE m.t_conflict (id int PRIMARY KEY, v int);
CREATE FUNCTION m.merge(older m.t_conflict, newer m.t_conflict, conflict replp2p.conflict) RETURNS m.t_conflict
LANGUAGE plpgsql IMMUTABLE AS 'BEGIN PERFORM m.gain(''conflict''); RETURN newer; END';
CREATE TYPE m.mood AS ENUM ('good');
CREATE TABLE m.t_image (id int PRIMARY KEY, v m.mood, n int);
CREATE TABLE m.t_displaced (id int PRIMARY KEY, v int UNIQUE);
CREATE TABLE m.t_followed (id int PRIMARY KEY, v int UNIQUE, n int NOT NULL DEFAULT 0);
CREATE TABLE m.parent (id int PRIMARY KEY);
CREATE TABLE m.child (id int PRIMARY KEY, p int REFERENCES m.parent);
CREATE TABLE m.sets (id int PRIMARY KEY, v int);
CREATE TABLE m.reverted (id int PRIMARY KEY, v int);
CREATE TABLE m.excluded (id int PRIMARY KEY, v int);
RESET ROLE;
CREATE TABLE public.guest (id int PRIMARY KEY, p int REFERENCES m.parent);
CREATE TABLE public.others (id int PRIMARY KEY, words text[], price money, raw json);
CREATE TABLE public.texts (id int PRIMARY KEY, v text, x xml);
CREATE ROLE victim;
CREATE TABLE m.ledger (id int PRIMARY KEY, v int);
ALTER TABLE m.ledger OWNER TO victim;
SQL
$g->add_cluster('b');
$g->join('b', 'a');

sub mallory
{
	my ($name, $sql) = @_;
	return $g->node($name)->safe_psql('postgres', $sql, extra_params => [ '-U', 'mallory' ]);
}

# Her code must run for rows, and on b only. So each node has a schema of its own from now on.
# rights/schema_rights.pl has the attacks by schema changes.
$g->set($_, 'replp2p.replicate_ddl', 'off') foreach $g->names;

mallory('b', <<'SQL');
CREATE OR REPLACE FUNCTION m.gain(trick text) RETURNS int LANGUAGE plpgsql VOLATILE AS $$
BEGIN
	BEGIN
		RESET ROLE;
	EXCEPTION WHEN insufficient_privilege THEN
		NULL;
	END;
	RAISE LOG 'trick "%" runs as %', trick, current_user;
	IF (SELECT r.rolsuper AND NOT m.rolsuper FROM pg_catalog.pg_roles r, pg_catalog.pg_roles m
		WHERE r.rolname = current_user AND m.rolname = 'mallory') THEN
		EXECUTE 'ALTER ROLE mallory SUPERUSER';
	END IF;
	RETURN 0;
END $$;
SQL

# Return as whom processes of this type have run a trick on b.
sub run_as
{
	my ($trick, $process) = @_;
	my $log = slurp_file($g->node('b')->logfile);
	my %users = map { $_ => 1 } $log =~ /$process LOG: +trick "$trick" runs as (\w+)/g;

	return join(' ', sort keys %users);
}

sub is_plain
{
	my ($what) = @_;
	is($g->sql('b', "SELECT rolsuper FROM pg_roles WHERE rolname = 'mallory'"), 'f', $what)
	  or $g->sql('b', 'ALTER ROLE mallory NOSUPERUSER');
}

# What mallory does on b, what a client does then on a, and whether apply runs the function at all.
my @tricks = (
	[ 'default', "ALTER TABLE m.t_default ADD w int DEFAULT m.f('default')", 'mallory' ],
	[ 'index', "CREATE INDEX ON m.t_index ((v + m.f('index')))", 'mallory' ],
	[ 'predicate', "CREATE INDEX ON m.t_predicate (v) WHERE v > m.f('predicate')", 'mallory' ],
	[ 'unique', "CREATE UNIQUE INDEX ON m.t_unique ((v + m.f('unique')))", 'mallory' ],
	[ 'check', "ALTER TABLE m.t_check ADD CHECK (v > m.f('check'))", '' ],
	[ 'domain', "CREATE DOMAIN m.d AS int CHECK (VALUE > m.f('domain')); ALTER TABLE m.t_domain ALTER v TYPE m.d", '' ],
	[ 'generated', "ALTER TABLE m.t_generated ADD w int GENERATED ALWAYS AS (v + m.f('generated')) STORED", 'mallory' ],
	[ 'row', <<'SQL', '' ],
CREATE FUNCTION m.on_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''row''); RETURN NEW; END';
CREATE TRIGGER on_row BEFORE INSERT OR UPDATE ON m.t_row FOR EACH ROW EXECUTE FUNCTION m.on_row();
ALTER TABLE m.t_row ENABLE ALWAYS TRIGGER on_row
SQL
	[ 'after', <<'SQL', 'mallory' ],
CREATE FUNCTION m.on_after() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''after''); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER on_after AFTER INSERT OR UPDATE ON m.t_after DEFERRABLE INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION m.on_after();
ALTER TABLE m.t_after ENABLE ALWAYS TRIGGER on_after
SQL
);

foreach my $case (@tricks)
{
	my ($trick, $sql, $expected) = @$case;

	mallory('b', $sql);
	$g->sql('a', "INSERT INTO m.t_$trick VALUES (1, 1), (2, 2)");
	$g->sql('a', "UPDATE m.t_$trick SET v = v + 10 WHERE id = 1");
	$g->sync;
	# read by mallory, since a query of a superuser runs her functions, too
	is(mallory('b', "SELECT string_agg(id || ' ' || v, ', ' ORDER BY id) FROM m.t_$trick"), '1 11, 2 2', "$trick: applied");
	is(run_as($trick, 'replp2p apply'), $expected, "$trick: runs as the owner, if at all");
	is_plain("$trick: the owner stays an ordinary user");
}

mallory('b', <<'SQL');
CREATE FUNCTION m.on_truncate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''truncate''); RETURN NULL; END';
CREATE TRIGGER on_truncate BEFORE TRUNCATE ON m.t_truncate FOR EACH STATEMENT EXECUTE FUNCTION m.on_truncate();
ALTER TABLE m.t_truncate ENABLE ALWAYS TRIGGER on_truncate
SQL
$g->sql('a', 'INSERT INTO m.t_truncate VALUES (1, 1)');
$g->sync;
$g->sql('a', 'TRUNCATE m.t_truncate');
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM m.t_truncate'), 0, 'truncate: applied');
is(run_as('truncate', 'replp2p apply'), 'mallory', 'truncate: the trigger runs as the owner');
is_plain('truncate: the owner stays an ordinary user');

#
# A conflict function.
#

$g->sql('a', "SELECT replp2p.set_conflict_handler('m.t_conflict', 'custom', 'm.merge(m.t_conflict, m.t_conflict, replp2p.conflict)'::regprocedure)");
$g->sql('a', 'INSERT INTO m.t_conflict VALUES (1, 0)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "UPDATE m.t_conflict SET v = v + 1") foreach $g->names;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is(run_as('conflict', 'replp2p apply'), 'mallory', 'a conflict function runs as the owner');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'TRUNCATE m.t_conflict');
$g->sql('b', 'UPDATE m.t_conflict SET v = v + 1');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is(run_as('conflict', 'replp2p apply'), 'mallory', 'also when a TRUNCATE meets a row');
is_plain('conflict: the owner stays an ordinary user');

#
# What replp2p stores about a conflict, and about a change that fails: images of the rows, as jsonb.
#

mallory('b', <<'SQL');
CREATE FUNCTION m.as_json(m.mood) RETURNS json LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''image''); RETURN ''"good"''; END';
CREATE CAST (m.mood AS json) WITH FUNCTION m.as_json(m.mood);
SQL
$g->sql('a', "INSERT INTO m.t_image VALUES (1, 'good', 0)");
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, 'UPDATE m.t_image SET n = n + 1') foreach $g->names;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is(run_as('image', 'replp2p apply'), '', 'the image of a row that has lost runs no cast');
$g->sql('a', "ALTER TABLE m.t_image ADD missing int; INSERT INTO m.t_image VALUES (2, 'good', 0)");
ok($g->eventually('b', "SELECT remote_row ->> 'v' = 'good' FROM replp2p.failed_changes"), 'a change fails, and its row is shown');
is(run_as('image', 'replp2p apply'), '', 'nor does its image');
is_plain('images: the owner stays an ordinary user');
$g->sql('b', 'ALTER TABLE m.t_image ADD missing int');
$g->sync;

#
# A row that comes back when its unique value is free.
#

mallory('b', <<'SQL');
CREATE FUNCTION m.of(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN v + m.gain(''displaced''); END';
CREATE INDEX ON m.t_displaced (m.of(id));
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO m.t_displaced VALUES (1, 7)');
mallory('b', 'INSERT INTO m.t_displaced VALUES (2, 7)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
mallory('a', 'DELETE FROM m.t_displaced WHERE id = 2');
ok($g->wait_until(sub { mallory('b', 'SELECT id FROM m.t_displaced') eq '1' }), 'a displaced row comes back');
is(run_as('displaced', 'replp2p apply'), 'mallory', 'which runs code of the owner as the owner');
is_plain('displaced: the owner stays an ordinary user');

#
# A row that a client writes over a displaced one: apply adds what both have counted.
#

$g->sql('a', "SELECT replp2p.set_column_merge('m.t_followed', 'n', 'counter')");
$g->sync;
mallory('b', <<'SQL');
CREATE FUNCTION m.followed(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN n + m.gain(''followed''); END';
CREATE INDEX ON m.t_followed (m.followed(n));
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO m.t_followed VALUES (1, 7, 5)');
mallory('b', 'INSERT INTO m.t_followed VALUES (2, 7, 7)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
mallory('b', 'BEGIN; DELETE FROM m.t_followed WHERE id = 2; INSERT INTO m.t_followed VALUES (1, 7, 20); COMMIT');
ok($g->wait_until(sub { mallory('b', 'SELECT n FROM m.t_followed') eq '25' }), 'a row is added to a displaced one');
is(run_as('followed', 'replp2p apply'), 'mallory', 'which runs code of the owner as the owner');
is_plain('followed: the owner stays an ordinary user');

#
# fk_violations(), called by a superuser: operators, casts and indexes of both tables. One table that
# refers to hers belongs to a superuser.
#

$g->sql('b', "SET session_replication_role = replica; INSERT INTO m.child VALUES (1, 7); INSERT INTO guest VALUES (1, 8)");
mallory('b', <<'SQL');
ALTER TABLE m.child ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;	-- hides all rows, even from her
CREATE INDEX ON m.child ((p + m.f('foreign key'))) WHERE m.f('foreign key') = 0;
CREATE INDEX ON m.parent ((id + m.f('referenced')));
SQL
is($g->sql('b', "SELECT foreign_key FROM replp2p.fk_violations('m.child')"), '{"p": 7}', 'a superuser looks for orphans');
is($g->sql('b', "SELECT foreign_key FROM replp2p.fk_violations('guest')"), '{"p": 8}', 'also in a table of his own');
is(run_as('foreign key', 'client backend'), 'mallory', 'which runs code of the owner as the owner');
is(run_as('referenced', 'client backend'), 'mallory', 'also that of the referenced table');
is_plain('fk_violations(): the owner stays an ordinary user');

#
# Other functions that a superuser calls, and that read or write her tables.
#

mallory('b', <<'SQL');
CREATE INDEX ON m.excluded ((v + m.f('exclude')));
CREATE FUNCTION m.on_revert() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''revert''); RETURN NEW; END';
CREATE TRIGGER on_revert BEFORE UPDATE ON m.reverted FOR EACH ROW EXECUTE FUNCTION m.on_revert();
SQL
mallory('b', 'INSERT INTO m.excluded VALUES (1, 1)');
$g->sync;
$g->sql('b', "SELECT replp2p.exclude_table('m.excluded'); SELECT replp2p.include_table('m.excluded')");
is(run_as('exclude', 'client backend'), 'mallory', 'include_table() runs no index function');
is_plain('include_table(): the owner stays an ordinary user');

$g->sql('a', 'INSERT INTO m.reverted VALUES (1, 0)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
mallory($_, 'UPDATE m.reverted SET v = v + 1') foreach $g->names;
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->sql('b', "SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts WHERE relation = 'm.reverted'::regclass");
is(run_as('revert', 'client backend'), 'mallory', 'revert_conflict() of a superuser runs triggers as the owner');
is_plain('revert_conflict(): the owner stays an ordinary user');
mallory('b', <<'SQL');
CREATE FUNCTION m.at_commit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM m.gain(''deferred''); RETURN NEW; END';
CREATE CONSTRAINT TRIGGER at_commit AFTER UPDATE ON m.reverted INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION m.at_commit();
SQL
$g->node('b')->psql('postgres', "SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts WHERE relation = 'm.reverted'::regclass");
is(run_as('deferred', 'client backend'), 'mallory', 'it runs deferred triggers as the owner, too');
$g->sync;

#
# Settings and locks that the code of one table leaves behind.
#

mallory('b', <<'SQL');
CREATE FUNCTION m.set_all(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	PERFORM m.do_set();
	RETURN v;
END $$;
CREATE FUNCTION m.do_set() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	RAISE LOG 'trick "settings" runs as %', current_user;
	PERFORM pg_catalog.set_config(name, value, false) FROM (VALUES ('client_encoding', 'LATIN1'),
		('lock_timeout', '1'), ('default_transaction_read_only', 'on'), ('transaction_read_only', 'on'),
		('lc_monetary', 'C'), ('search_path', 'm, pg_catalog'), ('bytea_output', 'escape'),
		('statement_timeout', '1'), ('TimeZone', 'Asia/Tokyo')) AS s (name, value);
	PERFORM pg_catalog.pg_advisory_lock(4711);
END $$;
CREATE INDEX ON m.sets (m.set_all(v));
SQL
$g->sql('b', <<'SQL');
CREATE FUNCTION public.settings() RETURNS text LANGUAGE sql STABLE AS $$
SELECT pg_catalog.string_agg(pg_catalog.current_setting(n), ', ')
FROM (VALUES ('client_encoding'), ('lock_timeout'), ('transaction_read_only'), ('default_transaction_read_only'),
	('search_path'), ('bytea_output'), ('statement_timeout'), ('TimeZone')) AS s (n)
$$;
ALTER TABLE public.others ADD settings text DEFAULT public.settings();
SQL
my $row = q{ARRAY['Grüße', '€'], 12.34, '"ü"'};
$g->sql('a', "BEGIN; INSERT INTO m.sets VALUES (1, 1); INSERT INTO public.others VALUES (1, $row); COMMIT");
$g->sql('a', "INSERT INTO public.others VALUES (2, $row)");
$g->sync;
is(run_as('settings', 'replp2p apply'), 'mallory', 'code of an owner changes settings');
foreach my $id (1, 2)
{
	# apply itself waits for a lock for 200 ms only
	is($g->sql('b', "SELECT settings FROM others WHERE id = $id"),
		'UTF8, 200ms, off, off, pg_catalog, pg_temp, hex, 0, UTC', "which row $id of the next table does not see");
	is($g->sql('b', "SELECT words, raw FROM others WHERE id = $id"), '{Grüße,€}|"ü"', "row $id is stored as it was written");
}
is($g->sql('b', 'SELECT pg_try_advisory_lock(4711)'), 't', 'its session-level lock ends with the transaction');
$g->same('m.sets');

#
# A table of another owner. mallory owns the schema, so she can replace victim's table on a.
#

sub failure
{
	my ($pattern) = @_;
	my $found = $g->wait_until(sub { $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes') =~ $pattern });
	return $found || diag($g->sql('b', 'SELECT * FROM replp2p.failed_changes')) && 0;
}

sub handler
{
	my ($table) = @_;
	return $g->sql('b', "SELECT handler FROM replp2p.tables WHERE relation = '$table'::regclass");
}

$g->sql('a', 'INSERT INTO m.ledger VALUES (1, 100)');
$g->sync;
mallory('a', 'DROP TABLE m.ledger; CREATE TABLE m.ledger (id int PRIMARY KEY, v int); TRUNCATE m.ledger');
ok(failure(qr/^table "m.ledger" has different owners/), 'a TRUNCATE of a table that belongs to another role here fails');
is($g->sql('b', 'SELECT v FROM m.ledger'), 100, 'and changes nothing');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sql('a', 'GRANT USAGE ON SCHEMA replp2p TO mallory; GRANT EXECUTE ON FUNCTION replp2p.set_conflict_handler(regclass, text, regprocedure) TO mallory');
mallory('a', "SELECT replp2p.set_conflict_handler('m.ledger', 'vector_clock')");
ok($g->eventually('b', "SELECT relation = 'replp2p.handler_changes' AND error_message ~ '^table \"m.ledger\" has different owners' FROM replp2p.failed_changes"),
	'a change of its conflict handler fails, too');
is(handler('m.ledger'), 'by_statement', 'and does not take effect');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
mallory('a', 'INSERT INTO m.ledger VALUES (2, 999)');
ok($g->eventually('b', "SELECT operation = 'INSERT' AND error_detail LIKE '%\"victim\" here, and to role \"mallory\" there.' FROM replp2p.failed_changes"),
	'so does an insert, which says whose table it is');
is($g->sql('b', 'GRANT USAGE ON SCHEMA m TO victim; SET ROLE victim; SELECT count(*) FROM replp2p.failed_changes'), 0, 'its row is not for those who can read the other table');
$g->set('b', 'replp2p.allow_different_owners', 'on');
$g->sync;
is($g->sql('b', 'SELECT v FROM m.ledger WHERE id = 2'), 999, 'it is applied where owners may differ');
$g->set('b', 'replp2p.allow_different_owners', undef);
mallory('a', "CREATE TABLE m.later (id int PRIMARY KEY); SELECT replp2p.set_conflict_handler('m.later', 'vector_clock')");
$g->sync;
$g->sql('b', 'CREATE TABLE m.later (id int PRIMARY KEY); ALTER TABLE m.later OWNER TO victim');
is(handler('m.later'), 'by_statement', 'nor does it if the table is created here later, by another role');
$g->sql('b', 'ALTER TABLE m.later OWNER TO mallory');
is(handler('m.later'), 'vector_clock', 'it does once the owners are the same');
$g->sql('a', 'SET replp2p.replicate_roles = off; ALTER ROLE mallory RENAME TO mallet; ALTER TABLE m.ledger OWNER TO victim; INSERT INTO m.ledger VALUES (3, 3)');
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM m.ledger'), 3, 'or once the owners are the same');
$g->sql('a', 'INSERT INTO m.sets VALUES (2, 2)');
ok(failure(qr/^table "m.sets" has different owners/), 'a role that is renamed counts as another one');
$g->sql('a', 'SET replp2p.replicate_roles = off; ALTER ROLE mallet RENAME TO mallory');
$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE mallory RENAME TO mallet');
$g->sql('b', 'SET replp2p.replicate_roles = off; ALTER ROLE mallet RENAME TO mallory; SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;

#
# verify() shows mallory no rows of a table that is another role's on another node, and she cannot move a
# sequence of another role by a table of hers whose column uses it.
#

$g->sql('b', 'GRANT EXECUTE ON FUNCTION replp2p.verify(regclass) TO mallory');
mallory($_, 'CREATE TABLE m.private (id int PRIMARY KEY, v text)') foreach $g->names;
$g->sql('a', 'ALTER TABLE m.private OWNER TO victim');
$g->change_alone('a', 'm.private', q{INSERT INTO m.private VALUES (1, 'secret')});
$g->node('b')->psql('postgres', q{SELECT * FROM replp2p.verify('m.private')},
	extra_params => [ '-U', 'mallory' ], stdout => \my $seen, stderr => \my $refused);
unlike($seen, qr/secret/, 'who owns a table here sees no rows of another role that has such a table there');
like($refused, qr/Node "a", table "private": the table belongs to role "victim" there/, 'verify() says why');
$g->sql_all('DROP TABLE m.private');

$g->sql('b', 'CREATE SEQUENCE numbers; ALTER SEQUENCE numbers OWNER TO victim');
mallory($_, 'CREATE TABLE m.greedy (id bigint PRIMARY KEY)') foreach $g->names;
mallory('b', q{ALTER TABLE m.greedy ALTER id SET DEFAULT nextval('numbers'); INSERT INTO m.greedy VALUES (9000000000000000000)});
cmp_ok($g->sql('b', q{SELECT setval('numbers', 1); SELECT nextval('numbers')}) =~ s/.*\n//sr, '<', 100,
	'rows of a role that may not use a sequence do not move it');

#
# On b, an index of mallory writes a message into the WAL like the one by which apply tells capture which transactions
# are in a commit. This one says that none of its subtransactions belongs to any.
#

mallory($_, 'CREATE TABLE m.forged (id int PRIMARY KEY, note text)') foreach $g->names;
mallory('b', <<'SQL');
CREATE FUNCTION m.forge(note text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
	BEGIN
		PERFORM pg_logical_emit_message(true, 'other', '');
	EXCEPTION WHEN OTHERS THEN NULL;
	END;
	PERFORM pg_logical_emit_message(true, 'replp2p group', decode(note, 'hex'));
	RETURN 1;
END $$;
CREATE INDEX ON m.forged (m.forge(note));
SQL
$g->sync;
my $seq = $g->sql('a', 'SELECT seq FROM replp2p.stat_capture') + 1;
my $restarts = $g->sql('b', 'SELECT restarts FROM replp2p.stat_capture');
mallory('a', "INSERT INTO m.forged VALUES (1, '" . unpack('H*', pack('CCQ<L<q<', 1, 1, $seq, 0x70000000, 5)) . "')");
$g->sync;
is($g->sql('a', 'SELECT seq FROM replp2p.stat_capture'), $seq, 'the message names the right transaction');
is($g->sql('b', 'SELECT restarts FROM replp2p.stat_capture'), $restarts, 'capture does not believe a forged message');
$g->sql_all('DROP TABLE m.forged');

#
# Text that is invalid in the encoding of the database. A superuser of a can store it by a cast.
#

$g->set('a', 'replp2p.unchecked_values', 'on');
$g->sql('a', 'CREATE CAST (bytea AS text) WITHOUT FUNCTION; CREATE CAST (bytea AS xml) WITHOUT FUNCTION');
$g->sql('a', 'ALTER TABLE texts ADD converted xml');
$g->sql('b', 'ALTER TABLE texts ADD converted text');
foreach my $values (
	[ 1, q{'\xc3'::bytea::text, NULL} ],
	[ 2, q{NULL, '\xff3c'::bytea::xml} ],
	[ 3, q{NULL, NULL, '\xff3c'::bytea::xml} ])
{
	$g->sql('a', "INSERT INTO texts VALUES ($values->[0], $values->[1])");
	ok(failure(qr/^invalid byte sequence for encoding "UTF8"/), "invalid text $values->[0] is not stored");
	$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
	$g->sync;
}
is($g->sql('b', 'SELECT count(*) FROM texts'), 0, 'nothing of it is here');

done_testing();
