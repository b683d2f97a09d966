# Changes of conflict handlers are replicated like other changes. What one node sets is valid on all
# nodes. If two nodes set different handlers at once, all nodes choose the same one. All nodes judge
# conflicts across a change alike. A node that joins later, or restarts, has the handlers, too.
#
# Other tests show what the handlers do.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE SCHEMA "Odd name";
CREATE TABLE t (id int PRIMARY KEY, v text, hits bigint NOT NULL DEFAULT 0, top int NOT NULL DEFAULT 0);
CREATE TABLE "Odd name"."t.""1" (id int PRIMARY KEY, v text);
CREATE TABLE old_rules (id int PRIMARY KEY, v text);
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
CREATE FUNCTION f_both(older t, newer t, replp2p.conflict) RETURNS t LANGUAGE sql IMMUTABLE
	RETURN ROW(newer.id, older.v || '+' || newer.v, newer.hits, newer.top)::t;
CREATE FUNCTION "Odd name"."f.2"(older "Odd name"."t.""1", newer "Odd name"."t.""1", replp2p.conflict)
	RETURNS "Odd name"."t.""1" LANGUAGE sql IMMUTABLE AS 'SELECT older';
SQL

# Return the rules of a table on a node, from the view tables.
sub holds
{
	my ($name, $table) = @_;
	return $g->sql($name, "SELECT concat_ws(' ', handler, handler_function, merges)
		FROM replp2p.tables WHERE relation = '$table'::regclass");
}

# Run SQL on each node in this order, while they do not see each other's changes. Then exchange the
# changes.
sub cross
{
	my (@steps) = @_;
	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql(@$_) foreach @steps;
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
}

# Test that a table is equal on all nodes and has this row.
sub row_is
{
	my ($table, $id, $expected, $what) = @_;
	$g->same($table, $what);
	is($g->sql($_, "SELECT r FROM $table r WHERE id = $id"), "($expected)", "$what: on $_")
		foreach @{ $g->{names} };
}

# Test that all nodes consider the changes of handlers settled.
sub settled
{
	my ($what) = @_;
	foreach my $name (@{ $g->{names} })
	{
		ok($g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.table_handlers WHERE NOT settled'),
			"$what: settled on $name");
	}
}

# One change after another.
is(holds('a', 't'), 'by_statement', 'the default');
$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'vector_clock')");
is(holds('a', 't'), 'vector_clock', 'set here');
$g->sync;
is(holds('b', 't'), 'vector_clock', 'set there');
$g->sql('b', "SELECT replp2p.set_conflict_handler('t', 'custom', 'f_both(t, t, replp2p.conflict)')");
$g->sql('b', "SELECT replp2p.set_column_merge('t', 'hits', 'max')");
$g->sql('b', <<'SQL');
SELECT replp2p.set_conflict_handler('"Odd name"."t.""1"', 'custom', '"Odd name"."f.2"("Odd name"."t.""1", "Odd name"."t.""1", replp2p.conflict)')
SQL
$g->sync;
is(holds($_, 't'), 'custom public.f_both {"hits": "max"}', "a function and a merge on $_") foreach ('a', 'b');
is(holds($_, '"Odd name"."t.""1"'), 'custom "Odd name"."f.2"', "odd names on $_") foreach ('a', 'b');
settled('in turn');
is($g->sql('a', 'SELECT string_agg(serial::text, $$,$$) FROM replp2p.table_handlers WHERE setting = $$vector_clock$$'), '',
	'what was superseded is forgotten');

# Two changes at once: the later one is valid, whatever arrived first.
cross([ 'b', "SELECT replp2p.set_conflict_handler('t', 'last_writer_wins')" ],
	[ 'a', "SELECT replp2p.set_conflict_handler('t', 'vector_clock')" ]);
is(holds($_, 't'), 'vector_clock {"hits": "max"}', "the later of two handlers on $_") foreach ('a', 'b');
cross([ 'a', "SELECT replp2p.set_column_merge('t', 'top', 'max')" ],
	[ 'b', "SELECT replp2p.set_column_merge('t', 'top', 'min')" ]);
is(holds($_, 't'), 'vector_clock {"top": "min", "hits": "max"}', "the later of two merges on $_") foreach ('a', 'b');
is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 0, 'nothing failed');

# Conflicts across a change: a version that has seen the change wins over one that has not, whatever
# their stamps are.
$g->sql('a', "INSERT INTO old_rules VALUES (1, 'start'), (2, 'start'), (3, 'start')");
cross([ 'a', "SELECT replp2p.set_conflict_handler('old_rules', 'vector_clock')" ],
	[ 'a', "UPDATE old_rules SET v = 'new rule' WHERE id = 1" ],
	[ 'b', "UPDATE old_rules SET v = 'old rule, later' WHERE id = 1" ],
	[ 'b', "UPDATE old_rules SET v = 'old rule, nobody else' WHERE id = 2" ]);
row_is('old_rules', 1, '1,"new rule"', 'the newer rule beats the later stamp');
row_is('old_rules', 2, '2,"old rule, nobody else"', 'no conflict, no rule');

# The transaction that changes the handler has not seen this change itself.
cross([ 'b', <<'SQL' ], [ 'a', "UPDATE old_rules SET v = 'later' WHERE id = 3" ]);
BEGIN;
UPDATE old_rules SET v = 'before' WHERE id = 3;
SELECT replp2p.set_conflict_handler('old_rules', 'last_writer_wins');
UPDATE old_rules SET v = 'after' WHERE id = 3;
COMMIT;
SQL
row_is('old_rules', 3, '3,later', 'the later of two versions that have not seen the change');

# The same for counters: a version that has not seen the change sets the value, and counting starts
# again there. A version that has seen it adds.
$g->sql('a', 'INSERT INTO counted VALUES (1, 100), (2, 100)');
cross([ 'a', "SELECT replp2p.set_column_merge('counted', 'n', 'counter')" ],
	[ 'a', 'UPDATE counted SET n = n + 1' ],
	[ 'b', 'UPDATE counted SET n = n + 10 WHERE id = 1' ]);
is($g->sql($_, "SELECT relreplident FROM pg_class WHERE oid = 'counted'::regclass"), 'f',
	"old values are logged on $_") foreach ('a', 'b');
row_is('counted', 1, '1,110', 'the count restarts at what is set');
row_is('counted', 2, '2,101', 'an addition alone');
cross([ 'a', 'UPDATE counted SET n = n + 1' ], [ 'b', 'UPDATE counted SET n = n + 10' ]);
row_is('counted', 1, '1,121', 'two additions');
row_is('counted', 2, '2,112', 'two additions');
settled('across');

# A function is missing here: the change of the handler is stored, and a conflict waits for the
# function.
$g->ddl_alone('b', 'DROP FUNCTION f_both');
$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'custom', 'f_both(t, t, replp2p.conflict)')");
$g->sql('a', "INSERT INTO t VALUES (1, 'start')");
$g->sync;
is(holds('b', 't'), holds('a', 't'), 'a change is kept though its function is not there');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', "UPDATE t SET v = 'x' WHERE id = 1");
$g->sql('b', "UPDATE t SET v = 'y' WHERE id = 1");
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', "SELECT last_error ~ 'public.f_both' FROM replp2p.stat_lag WHERE origin = 'a'"),
	'a conflict that needs it waits, and says so');
$g->ddl_alone('b', <<'SQL');
CREATE FUNCTION f_both(older t, newer t, replp2p.conflict) RETURNS t LANGUAGE sql IMMUTABLE
	RETURN ROW(newer.id, older.v || '+' || newer.v, newer.hits, newer.top)::t
SQL
$g->sync;
row_is('t', 1, '1,x+y,0,0', 'it goes on once the function is there');

# A table is missing here.
$g->ddl_alone('a', 'CREATE TABLE late (id int PRIMARY KEY, n int NOT NULL)');
$g->sql('a', "SELECT replp2p.set_column_merge('late', 'n', 'counter')");
$g->sync;
$g->ddl_alone('b', 'CREATE TABLE late (id int PRIMARY KEY, n int NOT NULL)');
is(holds('b', 'late'), 'by_statement {"n": "counter"}', 'a change waits for its table');
ok($g->eventually('b', "SELECT relreplident = 'f' FROM pg_class WHERE oid = 'late'::regclass"),
	'which then logs old values');
$g->sql('a', 'INSERT INTO late VALUES (1, 0)');
cross([ 'a', 'UPDATE late SET n = n + 1' ], [ 'b', 'UPDATE late SET n = n + 1' ]);
row_is('late', 1, '1,2', 'and counts');

# A joining node gets all rules of its sponsor, also those that are not settled. Rules follow a
# table that was renamed.
$g->ddl('ALTER TABLE late RENAME TO lately');
$g->sql('a', "SELECT replp2p.set_conflict_handler('lately', 'vector_clock')");
my $what = "SELECT string_agg(concat_ws(' ', relation::regclass, column_number, setting, function_name, encode(author_id, 'hex'),
	serial, seq, stamp), '; ' ORDER BY author_id, serial) FROM replp2p.table_handlers h
	WHERE NOT EXISTS (SELECT FROM replp2p.table_handlers n WHERE n.relation = h.relation AND n.column_number = h.column_number AND n.stamp > h.stamp)";
$g->add_cluster('c');
$g->join('c', 'a');
$g->sync;
settled('joined');
is($g->sql($_, $what), $g->sql('a', $what), "the same changes, with the same versions, on $_") foreach ('b', 'c');
is($g->sql('c', "SELECT string_agg(relname, ',' ORDER BY relname) FROM pg_class WHERE relreplident = 'f' AND relnamespace = 'public'::regnamespace"),
	'counted,lately', 'a joiner logs old values where they are wanted');
cross(map { [ $_, 'UPDATE counted SET n = n + 1; UPDATE lately SET n = n + 1' ] } ('a', 'b', 'c'));
row_is('counted', 1, '1,124', 'a joiner counts, too');
row_is('lately', 1, '1,5', 'also under the new name');

# All rules survive a restart.
$g->node('b')->restart;
$g->up('b');
is($g->sql('b', $what), $g->sql('a', $what), 'the same after a restart');
cross(map { [ $_, 'UPDATE counted SET n = n + 1' ] } ('c', 'b', 'a'));
row_is('counted', 1, '1,127', 'and in force');

# Back to the default: when the change is settled, the table is no longer tracked, and conflicts are
# decided as before.
$g->sql('c', "SELECT replp2p.set_column_merge('counted', 'n', 'none')");
cross([ 'a', 'UPDATE counted SET n = 1' ], [ 'b', 'UPDATE counted SET n = 2' ], [ 'c', 'UPDATE counted SET n = 3' ]);
row_is('counted', 1, '1,3', 'the last writer wins again');
settled('back');
cross([ 'c', 'UPDATE counted SET n = 4' ], [ 'b', 'UPDATE counted SET n = 5' ], [ 'a', 'UPDATE counted SET n = 6' ]);
row_is('counted', 1, '1,6', 'also when that is settled');

$g->stop;
done_testing();
