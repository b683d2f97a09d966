# What a node accepts, every other node applies.
#   - Each command runs. It counts as done only if it fails, and its complete result is there.
#   - A command is replicated, or local, or refused where it runs first. It never stops another node.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'SELECT lo_from_bytea(4711, $$before$$)');
my $unapplied = q{SELECT string_agg(command || ': ' || error, '; ') FROM replp2p.schema_changes WHERE state <> 'applied'};

# Run SQL on a, and test that a query has this result on both nodes afterwards.
sub everywhere
{
	my ($sql, $query, $expected, $what) = @_;

	$g->ddl($sql);
	is($g->sql($_, $query), $expected, "$what: $_") foreach $g->names;
}

# Run SQL on a, and test that nothing is sent.
sub stays_here
{
	my ($sql, $what) = @_;
	my $last = 'SELECT max(xid) FROM replp2p.schema_log';
	my $before = $g->sql('a', $last);

	$g->sql('a', $sql);
	is($g->sql('a', $last), $before, "$what: not sent");
}

# Test that SQL fails on a with this message, and with a hint.
sub refused
{
	my ($sql, $message, $what) = @_;
	my (undef, undef, $error) = $g->node('a')->psql('postgres', $sql);

	like($error, qr/ERROR: .*$message.*\nHINT: /s, "$what: refused");
}

#
# No command is skipped because its objects look as if it had run.
#

everywhere(<<'SQL', 'SELECT count(*) FROM event', 1, 'ATTACH PARTITION, if the parent has a foreign key');
CREATE TABLE account (id int PRIMARY KEY); INSERT INTO account VALUES (1);
CREATE TABLE event (id int PRIMARY KEY, account int REFERENCES account) PARTITION BY RANGE (id);
CREATE TABLE event_1 (LIKE event INCLUDING ALL);
ALTER TABLE event ATTACH PARTITION event_1 FOR VALUES FROM (0) TO (10);
INSERT INTO event VALUES (1, 1);
SQL

$g->ddl('CREATE TABLE price (id int PRIMARY KEY, v numeric DEFAULT 0 CHECK (v >= 0)); INSERT INTO price VALUES (1, 1.6)');
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'INSERT INTO price VALUES (2, 2.6)');
$g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE price ALTER v TYPE numeric USING v::int; SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, 'SELECT array_agg(v ORDER BY id) FROM price'), '{2,3}', "USING keeps the type, and converts old and late rows: $_")
  foreach $g->names;

my $by_hand = <<'SQL';
CREATE TYPE tone AS ENUM ('low'); CREATE DOMAIN small AS int CHECK (VALUE < 9); CREATE SCHEMA "Odd one";
CREATE TYPE span AS RANGE (subtype = float8); CREATE SEQUENCE counter; CREATE TYPE "Odd one"."T" AS (a int);
CREATE FUNCTION one(tone) RETURNS int LANGUAGE sql RETURN 1; CREATE VIEW seen AS SELECT 1 AS x;
CREATE TABLE by_hand (id serial PRIMARY KEY, v text) WITH (fillfactor = 50, autovacuum_enabled = off);
SQL
$g->ddl_alone('b', $by_hand =~ s/(fillfactor = 50), (\w+ = off)/$2, $1/r);
$g->ddl($by_hand);
is($g->sql('b', $unapplied), '', 'commands whose results were made by hand count as done');
$g->ddl('ALTER TABLE by_hand RESET (fillfactor)');

$g->ddl('CREATE ROLE other');
foreach my $case (
	[ 'owner', 'ALTER TABLE twin OWNER TO other', 'ALTER TABLE twin OWNER TO CURRENT_USER' ],
	[ 'privilege', 'GRANT SELECT ON twin TO other', 'REVOKE SELECT ON twin FROM other' ],
	[ 'storage', 'ALTER TABLE twin ALTER v SET STORAGE PLAIN', 'ALTER TABLE twin ALTER v SET STORAGE EXTENDED' ],
	[ 'replica identity', 'ALTER TABLE twin REPLICA IDENTITY NOTHING', 'ALTER TABLE twin REPLICA IDENTITY DEFAULT' ],
	[ 'limit of its sequence', 'ALTER SEQUENCE twin_id_seq MAXVALUE 1000000', 'ALTER SEQUENCE twin_id_seq NO MAXVALUE' ],
	[ 'owner of its sequence', 'ALTER SEQUENCE twin_id_seq OWNED BY NONE', 'ALTER SEQUENCE twin_id_seq OWNED BY twin.id' ])
{
	my ($what, $differ, $mend) = @$case;
	my $create = 'CREATE TABLE twin (id serial PRIMARY KEY, v text)';

	$g->ddl_alone('b', "$create; $differ");
	$g->sql('a', $create);
	ok($g->eventually('b', q{SELECT error ~ 'already exists' FROM replp2p.schema_changes WHERE state = 'blocked'}),
		"a table with another $what is not the result of the command");
	$g->ddl_alone('b', "$mend");
	$g->sql('b', 'SELECT replp2p.retry_failed(id) FROM replp2p.failed_changes');
	$g->ddl('DROP TABLE twin');
}

#
# Temporary objects, and system catalogs.
#

my $temporary = <<'SQL';
CREATE TEMP TABLE scratch (a int, b int); CREATE DOMAIN pg_temp.short AS text;
CREATE FUNCTION pg_temp.f(int) RETURNS int IMMUTABLE LANGUAGE sql RETURN 1;
SQL
stays_here($temporary . <<'SQL', 'what depends on temporary objects');
CREATE STATISTICS scratch_ab ON a, b FROM scratch; COMMENT ON STATISTICS scratch_ab IS 'x'; ALTER STATISTICS scratch_ab SET STATISTICS 5;
COMMENT ON FUNCTION pg_temp.f IS 'x'; GRANT EXECUTE ON FUNCTION pg_temp.f TO PUBLIC; GRANT USAGE ON DOMAIN pg_temp.short TO other;
GRANT SELECT ON ALL TABLES IN SCHEMA pg_temp TO other;
CREATE FUNCTION first_of(scratch) RETURNS int LANGUAGE sql RETURN $1.a; CREATE OPERATOR @@@ (RIGHTARG = scratch, FUNCTION = first_of);
ALTER FUNCTION first_of STABLE;
DROP OPERATOR @@@ (NONE, scratch); DROP TABLE scratch CASCADE;
SQL
refused($temporary . $_, 'depends on a temporary object', $_)
  foreach 'CREATE TABLE no (v pg_temp.short)', 'ALTER TABLE price ADD w scratch', 'CREATE INDEX ON price (pg_temp.f(id))',
  'ALTER TABLE price ADD CHECK (pg_temp.f(id) = 1)', 'ALTER TABLE price ALTER v SET DEFAULT pg_temp.f(1)',
  'CREATE TABLE no AS SELECT s FROM scratch s';
everywhere(<<'SQL', q{SELECT to_regclass('viewed')}, '', 'DROP takes temporary views and children along');
CREATE TABLE viewed (id int PRIMARY KEY); CREATE TEMP VIEW v AS TABLE viewed; CREATE TEMP TABLE child () INHERITS (viewed);
ALTER TABLE viewed ADD CHECK (id > 0), ADD v int DEFAULT 1; DROP TABLE viewed CASCADE;
SQL
refused($temporary . 'DROP FUNCTION pg_temp.f, one', 'both replicated and local', 'DROP names both kinds');

stays_here('CLUSTER pg_description USING pg_description_o_c_o_index', 'CLUSTER of a catalog');
stays_here(<<'SQL', 'CLUSTER of a TOAST table');
SELECT format('CLUSTER %s USING %I', reltoastrelid::regclass, 'pg_toast_' || oid || '_index') FROM pg_class WHERE relname = 'by_hand' \gexec
SQL
everywhere('REVOKE SELECT ON pg_description FROM PUBLIC', q{SELECT has_table_privilege('other', 'pg_description', 'SELECT')},
	'f', 'REVOKE on a catalog');

refused($_, 'could not read values of type', $_)
  foreach 'CREATE TABLE no AS TABLE pg_class', 'CREATE TABLE no (LIKE pg_attrdef)', 'ALTER TABLE price ADD w pg_class[]',
  'CREATE TABLE no (v gtsvector)';
everywhere('CREATE UNLOGGED TABLE classes AS TABLE pg_class', q{SELECT to_regclass('classes')}, 'classes', 'an unlogged table can have them');

#
# Partitions and foreign keys.
#

everywhere('TRUNCATE account CASCADE', 'SELECT (SELECT count(*) FROM account), count(*) FROM event', '0|0',
	'TRUNCATE of a table to which a partitioned one refers');
everywhere('CREATE UNLOGGED TABLE visit (account int REFERENCES account); INSERT INTO account VALUES (1); TRUNCATE account CASCADE',
	'SELECT count(*) FROM account', 0, '... or an unlogged one');

everywhere(<<'SQL', q{SELECT indisvalid, indisreplident FROM pg_index WHERE indexrelid = 'region_id'::regclass}, 't|t',
CREATE TABLE region (id int NOT NULL) PARTITION BY LIST (id); CREATE TABLE region_1 PARTITION OF region FOR VALUES IN (1);
CREATE UNIQUE INDEX region_id ON ONLY region (id); ALTER TABLE ONLY region REPLICA IDENTITY USING INDEX region_id;
CREATE UNIQUE INDEX region_1_id ON region_1 (id); ALTER INDEX region_id ATTACH PARTITION region_1_id;
SQL
	'the replica identity of a partitioned table, as pg_dump sets it');

$g->ddl('CREATE TABLE tally (a int UNIQUE, n int) PARTITION BY LIST (a); CREATE TABLE tally_1 PARTITION OF tally FOR VALUES IN (1)');
everywhere("DELETE FROM tally; INSERT INTO tally VALUES (1, 1); $_", 'TABLE tally', '1|2', $_)
  foreach 'INSERT INTO tally VALUES (1, 1) ON CONFLICT (a) DO UPDATE SET n = 2',
  'WITH i AS (INSERT INTO tally VALUES (1, 1) ON CONFLICT (a) DO UPDATE SET n = 2) DELETE FROM account';

#
# Commands in several steps.
#

$g->ddl(q{CREATE TABLE mail (id int PRIMARY KEY, address text); INSERT INTO mail VALUES (1, 'a'), (2, 'a')});
$g->node('a')->psql('postgres', 'CREATE UNIQUE INDEX CONCURRENTLY mail_address ON mail (address)');
$g->sql('a', 'DELETE FROM mail WHERE id = 2; REINDEX TABLE account');
refused("REINDEX $_", 'cannot rebuild invalid index public.mail_address', "REINDEX $_")
  foreach 'INDEX CONCURRENTLY mail_address', 'INDEX mail_address', 'TABLE mail', 'SCHEMA public', 'DATABASE postgres';
everywhere('DROP INDEX mail_address; CREATE UNIQUE INDEX mail_address ON mail (address); REINDEX TABLE mail',
	q{SELECT indisvalid FROM pg_index WHERE indexrelid = 'mail_address'::regclass}, 't', 'the hint helps');

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', q{INSERT INTO mail VALUES (3, 'b')});
$g->sql('b', q{INSERT INTO mail VALUES (4, 'b')});
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, 'SELECT count(*) FROM replp2p.displaced'), 1, "a row is displaced: $_") foreach $g->names;
$g->ddl('DROP INDEX mail_address');
ok($g->eventually($_, 'SELECT count(*) = 3 FROM mail'), "it returns when the unique index is dropped: $_") foreach $g->names;

# b has a NULL that a has not seen.
my $required = q{SELECT attnotnull, (SELECT count(*) FROM pg_constraint WHERE conrelid = attrelid AND contype = 'c')
	FROM pg_attribute WHERE attrelid = 'mail'::regclass AND attname = 'address'};
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'INSERT INTO mail VALUES (5, NULL)');
$g->sql('a', 'SET replp2p.ddl_lock = force;' . join '', map { "ALTER TABLE mail ALTER address $_ NOT NULL;" } qw(SET DROP SET SET));
$g->sql('a', 'SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, $required), Replp2p->major < 18 ? 'f|1' : 't|0', "SET NOT NULL, again and again: $_") foreach $g->names;
everywhere('ALTER TABLE mail ALTER address DROP NOT NULL', $required, 'f|0', 'DROP NOT NULL ends the constraint that stands for it');

#
# Values and options.
#

$g->ddl('CREATE FUNCTION tag(u uuid DEFAULT gen_random_uuid()) RETURNS text IMMUTABLE LANGUAGE sql RETURN u::text');
$g->ddl('ALTER TABLE price ADD c text DEFAULT tag()');
$g->same('price', 'a volatile default argument');
everywhere(q{CREATE TABLE packed USING heap WITH (fillfactor = 50, autovacuum_enabled = off, toast.vacuum_truncate, oids = false)
	AS SELECT 'x'::text AS v},
	q{SELECT c.reloptions, t.reloptions FROM pg_class c JOIN pg_class t ON t.oid = c.reltoastrelid WHERE c.relname = 'packed'},
	'{fillfactor=50,autovacuum_enabled=off}|{vacuum_truncate=true}', 'the options of CREATE TABLE AS');
everywhere(<<'SQL', 'SELECT array_agg(name) FROM named', '{named,named}', 'a column that is generated from tableoid');
CREATE TABLE named (id int PRIMARY KEY, name regclass GENERATED ALWAYS AS (tableoid) STORED); INSERT INTO named VALUES (1), (2);
SQL

#
# Sequences. Each node has its own start and its own present value.
#

my $definition = q{SELECT start_value, min_value, max_value, increment_by, cycle FROM pg_sequences WHERE sequencename = };
$g->ddl('CREATE SEQUENCE weekday; CREATE SEQUENCE used; CREATE SEQUENCE narrow');
everywhere('ALTER SEQUENCE weekday MAXVALUE 7 CYCLE', "$definition 'weekday'", '1|1|7|1|t', 'limits below the start of another node');
is($g->sql($_, q{SELECT nextval('weekday')}), 1, "it begins with the start of the user: $_") foreach $g->names;
$g->sql('b', q{SELECT nextval('used'), nextval('narrow') FROM generate_series(1, 3000)});
$g->ddl('ALTER SEQUENCE used MAXVALUE 5000; ALTER SEQUENCE narrow AS smallint');
like($g->sql_as($g->sql('b', 'SELECT current_user'), 'b', "SELECT nextval('$_')"), qr/reached maximum value/, "sequence $_ ends where it is past the new limit")
  foreach qw(used narrow);

$g->ddl('CREATE TABLE ticket (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY)');
my $issue = 'INSERT INTO ticket DEFAULT VALUES RETURNING id';
my @first = $g->sql_all($issue);
$g->ddl(join '', map { "ALTER TABLE ticket ALTER id SET $_;" } 'MINVALUE 1', 'INCREMENT BY 1', 'START WITH 1');
is_deeply([ $g->sql_all($issue) ], [ 2, map { $_ + 16 } @first[ 1 .. $#first ] ], 'a tool that sets the declared options again uses up no values');

$g->ddl('CREATE TABLE far (id serial PRIMARY KEY)');
my $many = 'INSERT INTO far SELECT FROM generate_series(1, 300)';
$g->sql('b', $many);
$g->ddl('ALTER SEQUENCE far_id_seq MAXVALUE 2000; ALTER SEQUENCE far_id_seq NO MAXVALUE');
$g->sql_all($many);
$g->ddl('ALTER SEQUENCE far_id_seq CYCLE');
$g->sql_all($many);
$g->sync;
is($g->sql('a', 'SELECT count(*) FROM far'), 1500, 'no value is generated twice after a limit is lowered and raised, or after CYCLE');

foreach my $value (2147483647, 2147483644)
{
	$g->ddl("DROP SEQUENCE IF EXISTS last; CREATE SEQUENCE last AS int; SELECT setval('last', $value)");
	like($g->sql_as($g->sql($_, 'SELECT current_user'), $_, q{SELECT nextval('last')}), qr/reached maximum value/, "setval() to $value ends the sequence: $_")
	  foreach $g->names;
}

#
# Large objects.
#

refused("SELECT $_", 'cannot write large objects', $_)
  foreach q{lo_from_bytea(0, 'x')}, 'lo_create(0)', q{lo_put(4711, 0, 'x')}, q{lowrite(lo_open(4711, 131072), 'x')},
  'lo_truncate(lo_open(4711, 131072), 0)';
my $objects = q{SELECT status, detail FROM replp2p.preflight() WHERE check_name = 'large_objects'};
like($g->sql('a', $objects), qr/^WARNING.*: 4711$/, 'preflight() names those that exist');
is($g->sql('a', q{SELECT convert_from(lo_get(4711), 'UTF8'); SELECT lo_unlink(4711)}), "before\n1", 'they can be read and removed');

$g->sync;
is($g->sql('b', $unapplied), '', 'all commands are applied');
$g->same_database;

done_testing();
