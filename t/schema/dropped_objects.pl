# Tables, columns, constraints, triggers and functions can be dropped and renamed, whatever our tables say
# about them. Replication goes on, the rules follow a new name, and nothing of a dropped object is left.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => 'CREATE TABLE other (id serial PRIMARY KEY)');

# Run each [node, SQL] in turn, while no node sees the changes of the others.
sub cross
{
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql(@$_) foreach @_;
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
}

# Test that a query returns this on all nodes, sooner or later.
sub everywhere
{
	my ($query, $expected, $what) = @_;
	ok(!grep({ !$g->eventually($_, $query, $expected) } $g->names), $what);
}

# Test that all nodes apply the changes of all others, and that no worker has failed.
sub goes_on
{
	my ($what) = @_;

	$g->sql_all('INSERT INTO other DEFAULT VALUES');
	$g->sync;
	$g->same('other', "$what: replication goes on");
	is(join('', map { $g->findings($_, 'worker_errors') } $g->names), '', "$what: no worker has failed");
}

# Apply updates and deletes what is noted of a table's changes. A client that did so too could deadlock with it.
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'CREATE TABLE noted (id int PRIMARY KEY); ALTER TABLE noted ADD v int; ALTER TABLE noted RENAME TO renamed');
$g->eventually('a', 'SELECT count(*) = 2 FROM replp2p.table_changes WHERE seq IS NOT NULL');
my $blocker = $g->node('a')->background_psql('postgres');
$blocker->query('BEGIN; SELECT FROM replp2p.table_changes FOR UPDATE');
ok(eval { $g->sql('a', q{SET lock_timeout = '5 s'; DROP TABLE renamed}); 1 }, 'DROP TABLE locks no row that apply can lock');
$blocker->quit;
$g->sql('b', 'SELECT replp2p.resume_apply()');

#
# Merges.
#

foreach my $case (
	[ 'DROP TABLE s.t', 'counter' ], [ 'DROP SCHEMA s CASCADE', 'max' ],
	[ 'ALTER TABLE s.t DROP n', 'counter' ], [ 'DROP DOMAIN s.number CASCADE', 'min' ])
{
	my ($drop, $merge) = @$case;

	$g->ddl(<<"SQL");
DROP SCHEMA IF EXISTS s CASCADE;
CREATE SCHEMA s;
CREATE DOMAIN s.number AS bigint;
CREATE TABLE s.t (id int PRIMARY KEY, n s.number NOT NULL, v text);
SELECT replp2p.set_column_merge('s.t', 'n', '$merge');
INSERT INTO s.t VALUES (1, 0, 'start');
SQL
	cross([ 'b', 'UPDATE s.t SET n = n + 1' ], [ 'a', $drop ]);
	goes_on($drop);
	everywhere('SELECT count(*) FROM replp2p.tables WHERE merges IS NOT NULL', 0, "$drop: no merge is shown");
}

# c merges the oldest of three writes into the newest, so the row has the xmin of the oldest. The third one arrives
# after the column is dropped, and must still lose.
$g->ddl(<<'SQL');
CREATE TABLE merged (id int PRIMARY KEY, n int NOT NULL, v text);
SELECT replp2p.set_column_merge('merged', 'n', 'counter');
INSERT INTO merged VALUES (1, 0, 'start');
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "UPDATE merged SET n = n + 1, v = '$_'") foreach $g->names;
$g->sql('c', "SELECT replp2p.resume_apply('a')");
ok($g->eventually('c', 'SELECT n, v FROM merged', '2|c'), 'a write that has lost is merged');
$g->sql('c', 'ALTER TABLE merged DROP n');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
everywhere('TABLE merged', '1|c', 'the row keeps its version when the column is dropped');
like($g->findings('c', 'equality'), qr/public\.merged/, 'c has merged without that column, and says so');

$g->ddl('ALTER TABLE merged ADD n int NOT NULL DEFAULT 0');
cross([ 'a', 'UPDATE merged SET n = n + 1' ], [ 'b', 'UPDATE merged SET n = n + 10' ]);
everywhere('SELECT n FROM merged', 10, 'a new column of that name is no counter');
$g->restart('b', 'fast');
$g->up('b');
goes_on('after a restart');
everywhere('SELECT count(*) FROM replp2p.table_handlers', 0, 'the merges are forgotten');
$g->ddl('ALTER TABLE merged ALTER n TYPE bigint');
goes_on('a rewrite');
$g->ddl('DROP TABLE merged');

# One node makes a column a counter, while another one gives it a type that cannot have one.
$g->ddl('CREATE TABLE retyped (id int PRIMARY KEY, n int NOT NULL)');
cross([ 'b', "SELECT replp2p.set_column_merge('retyped', 'n', 'counter')" ], [ 'a', 'ALTER TABLE retyped ALTER n TYPE float8' ]);
like($g->findings($_, 'tables'), qr/public\.retyped/, "health() on $_ names a merge that cannot work") foreach $g->names;
$g->ddl('DROP TABLE retyped');

#
# The function of a handler.
#

$g->ddl(<<'SQL');
CREATE SCHEMA rules;
CREATE TABLE note (id int PRIMARY KEY, v text);
INSERT INTO note VALUES (1, 'start');
CREATE FUNCTION rules.joined(older note, newer note, replp2p.conflict) RETURNS note LANGUAGE sql IMMUTABLE
	RETURN ROW(newer.id, older.v || '+' || newer.v)::note;
SELECT replp2p.set_conflict_handler('note', 'custom', 'rules.joined(note, note, replp2p.conflict)');
ALTER FUNCTION rules.joined RENAME TO "Both";
SQL
foreach my $case (
	[ 'rules."Both"', 'SELECT' ],
	[ '"the rules"."Both"', 'ALTER SCHEMA rules RENAME TO "the rules"' ],
	[ 'public."Both"', 'ALTER FUNCTION "the rules"."Both" SET SCHEMA public' ])
{
	my ($name, $rename) = @$case;

	$g->ddl($rename);
	everywhere("SELECT handler_function, warning FROM replp2p.tables WHERE relation = 'note'::regclass", "$name|",
		"the handler follows its function to $name");
	cross([ 'a', "UPDATE note SET v = 'a'" ], [ 'b', "UPDATE note SET v = 'b'" ]);
	everywhere('SELECT v FROM note', 'a+b', 'and decides conflicts');
}

# One node sets a function as the handler, while another one renames it and gives its name to a new one.
my $newer = '(older note, newer note, replp2p.conflict) RETURNS note LANGUAGE sql IMMUTABLE RETURN newer';
$g->ddl("CREATE FUNCTION pick$newer");
cross([ 'b', "SELECT replp2p.set_conflict_handler('note', 'custom', 'pick(note, note, replp2p.conflict)')" ],
	[ 'a', "ALTER FUNCTION pick RENAME TO picked; CREATE FUNCTION pick$newer" ]);
everywhere("SELECT handler_function FROM replp2p.tables WHERE relation = 'note'::regclass", 'public.picked',
	'all nodes take the same function');

$g->ddl('DROP FUNCTION picked');
everywhere("SELECT warning FROM replp2p.tables WHERE relation = 'note'::regclass",
	'a conflict would stop replication: create function public.picked, or set another handler',
	'a dropped function is named before it is needed');
like($g->findings('b', 'tables'), qr/public\.note/, 'also by health()');
$g->ddl('DROP TABLE note CASCADE');

#
# Each of our tables that names an object gets a row.
#

$g->ddl(<<'SQL');
CREATE SCHEMA d;
CREATE TABLE d.parent (id int PRIMARY KEY);
CREATE TABLE d.child (id int, parent int CONSTRAINT has_parent REFERENCES d.parent);
CREATE TABLE d.claim (id int PRIMARY KEY, u int UNIQUE);
CREATE TABLE d.clocked (id int PRIMARY KEY, v text);
CREATE TABLE d.checked (id int PRIMARY KEY, v int);
CREATE TABLE d.bag (v int);
CREATE TABLE d.chosen (u int NOT NULL UNIQUE);
CREATE TABLE d.aside (id int PRIMARY KEY);
CREATE TABLE d.excluded (id int PRIMARY KEY);
CREATE FUNCTION d.fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
CREATE TRIGGER fails AFTER INSERT ON d.parent FOR EACH ROW EXECUTE FUNCTION d.fail();
ALTER TABLE d.parent ENABLE REPLICA TRIGGER fails;
SELECT replp2p.set_conflict_handler('d.clocked', 'vector_clock');
INSERT INTO d.parent VALUES (1);
SQL
cross(
	[ 'b', "INSERT INTO d.child VALUES (1, 1); INSERT INTO d.claim VALUES (1, 1); INSERT INTO d.clocked VALUES (1, 'b');
		INSERT INTO d.checked VALUES (1, -1); INSERT INTO d.bag VALUES (1)" ],
	[ 'a', "DELETE FROM d.parent; INSERT INTO d.claim VALUES (2, 1); INSERT INTO d.clocked VALUES (1, 'a');
		ALTER TABLE d.checked ADD CONSTRAINT positive CHECK (v > 0); TRUNCATE d.bag" ]);
$g->sql('a', "CREATE SEQUENCE d.marked; SELECT count(nextval('d.marked')) FROM generate_series(1, 20000)");
$g->change_alone('a', 'd.bag', 'INSERT INTO d.bag VALUES (2)');
$g->sql('a', 'DELETE FROM d.bag');
$g->sql('b', <<'SQL');
SELECT count(*) FROM replp2p.fk_violations('d.child');
SELECT count(*) FROM replp2p.verify('d.parent');
INSERT INTO replp2p.restored_settings VALUES ('d.bag', 'handler', '', 'vector_clock', '');
SELECT replp2p.set_aside('d.aside'), replp2p.exclude_table('d.excluded');
SELECT replp2p.exclude_table('d.child'), replp2p.include_table('d.child');
SQL

# The others keep their rows on purpose, or have them only while some work is in progress, or with a leader.
my @naming = split /\n/, $g->sql('b', <<'SQL');
SELECT relname FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attname = 'relation'
WHERE relnamespace = 'replp2p'::regnamespace AND relkind = 'r'
	AND relname NOT IN ('conflict_history', 'failed_transactions', 'skipped_changes', 'join_tables', 'join_pieces', 'table_changes',
		'owed_values', 'sent_values', 'closed_tables', 'led_sequences', 'void_steps', 'exemptions', 'silent_changes')
ORDER BY 1
SQL
ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.$_"), "$_ has a row") foreach @naming;

$g->ddl(<<'SQL');
ALTER TABLE d.child RENAME CONSTRAINT has_parent TO child_of;
ALTER TABLE d.checked RENAME CONSTRAINT positive TO above_zero;
ALTER TRIGGER fails ON d.parent RENAME TO still_fails;
SQL
like($g->findings('b', 'orphans'), qr/d\.child\.child_of/, 'health() follows a renamed foreign key');
like($g->findings('b', 'triggers'), qr/still_fails/, 'and a renamed trigger');
is($g->sql('b', 'SELECT constraint_name FROM replp2p.relaxed_constraints'), 'above_zero',
	'a renamed constraint is still to be validated');

$g->ddl_alone($_, 'DROP TABLE d.excluded') foreach $g->names;
$g->ddl('DROP SCHEMA d CASCADE');
everywhere("SELECT count(*) FROM replp2p.$_", 0, "$_ has nothing of dropped tables") foreach @naming;
goes_on('all is dropped');
$g->sql_all('SELECT replp2p.acknowledge_conflicts()');    # the rows that a DROP or TRUNCATE had not seen
everywhere("SELECT string_agg(detail, '; ') FROM replp2p.health() WHERE status <> 'OK'", '', 'health() finds nothing');

$g->stop;
done_testing();
