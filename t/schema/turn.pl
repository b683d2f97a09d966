# Only one node at a time changes the schema.
#
# While a transaction changes the schema, those of other nodes wait, or fail after a while. So commands
# that could not be merged never meet, and the columns have the same order everywhere.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ],
	schema => 'CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT i FROM generate_series(1, 10) i');

# A statement fails on this node with this message.
sub refused
{
	my ($name, $sql, $message, $what) = @_;
	my $status = $g->node($name)->psql('postgres', $sql, on_error_stop => 1, stderr => \my $stderr);
	ok($status != 0 && $stderr =~ $message, $what) or diag($stderr);
}

# A session that has changed the schema, and waits for its next command.
my ($in, $out) = ('', '');
my $session = IPC::Run::start([ 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', $g->node('a')->connstr('postgres') ],
	'<', \$in, '>', \$out, '2>&1');
$in = "BEGIN; ALTER TABLE t ADD first int;\n\\echo changed\n";
$session->pump until $out =~ /changed/;

refused('b', 'SET replp2p.ddl_lock_timeout = 500; ALTER TABLE t ADD second int', qr/node "a" is changing the schema/,
	'another node cannot change the schema at the same time');
my ($pid) = $g->sql('a', q{SELECT pid FROM pg_stat_activity WHERE query LIKE 'BEGIN; ALTER%' OR query LIKE 'ALTER TABLE t ADD first%'});
refused('b', 'SET replp2p.ddl_lock_timeout = 500; ALTER TABLE t ADD second int',
	qr/session with PID $pid of user ".+" there has changed the schema, and has been idle in its transaction for /, 'the message names the session');
$g->sql('b', "SET replp2p.ddl_lock_timeout = 0; $_") foreach split /\n/, <<'SQL';
DROP TABLE IF EXISTS nosuch, nor.this; DROP TYPE IF EXISTS nosuch; DROP SCHEMA IF EXISTS nosuch; DROP EXTENSION IF EXISTS nosuch
CREATE TABLE IF NOT EXISTS t (id int); CREATE TABLE IF NOT EXISTS t AS SELECT 1; CREATE SCHEMA IF NOT EXISTS public
CREATE UNIQUE INDEX IF NOT EXISTS t_pkey ON t (v); CREATE EXTENSION IF NOT EXISTS plpgsql
ALTER TABLE IF EXISTS nosuch ADD x int; ALTER TABLE t ADD IF NOT EXISTS v int, DROP IF EXISTS nosuch, DROP CONSTRAINT IF EXISTS nosuch
ALTER TABLE IF EXISTS nosuch RENAME TO other; ALTER TABLE IF EXISTS nosuch SET SCHEMA nosuch; ALTER SEQUENCE IF EXISTS nosuch RESTART
SQL
pass('commands that change nothing because of IF EXISTS do not wait');
$g->sql('b', 'INSERT INTO t VALUES (11, 1); CREATE TEMP TABLE mine (id int); ALTER TABLE mine ADD x int');
pass('but it can write rows, and change temporary tables');
my $waiting = $g->client('b', '', 'psql', '-XAtqc', 'ALTER TABLE t ADD second int');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query LIKE 'ALTER TABLE t ADD second%' AND wait_event_type = 'Extension'}),
	'it waits');
$in .= "COMMIT;\n\\q\n";
$session->finish;
is($g->succeeded($waiting), 1, 'and goes on when the other one has committed');
$g->sync;
$g->same_database('one after the other');
is($g->sql('c', q{SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 0}),
	'id v first second', 'in this order');

# A client that has changed the schema, and does nothing more, does not lock out the other nodes for ever.
$g->set('a', 'replp2p.blocker_timeout', '1s');
($in, $out) = ("BEGIN; ALTER TABLE t ALTER v SET DEFAULT 1;\n\\echo changed\n", '');
$session = IPC::Run::start([ 'psql', '-XAtq', $g->node('a')->connstr('postgres') ], '<', \$in, '>', \$out, '2>&1');
$session->pump until $out =~ /changed/;
$g->sql('b', 'ALTER TABLE t ALTER v SET DEFAULT 2');
pass('the session of an idle client is ended when another node changes the schema');
$in = "\\q\n";
$session->finish;
$g->set('a', 'replp2p.blocker_timeout', '30s');
$g->sync;
is($g->sql('a', 'INSERT INTO t VALUES (12); SELECT v FROM t WHERE id = 12'), 2, 'the command of the other node counts');

# What changes nothing is not sent: it could drop what another node has just created.
$g->sql('a', 'CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$');
$g->sync;
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f(); CREATE TABLE new (id int PRIMARY KEY)');
$g->sql('a', 'DROP TRIGGER IF EXISTS g ON t; DROP TABLE IF EXISTS new');
$g->sql('a', 'SELECT replp2p.resume_apply()');
$g->sync;
$g->same_database('DROP IF EXISTS of what another node has just created');
is($g->sql('a', q{SELECT count(*) FROM pg_trigger WHERE tgname = 'g'}), 1, 'it stays');
$g->sql('a', 'DROP FUNCTION f CASCADE; DROP TABLE new');

# All nodes change the same table, as fast as they can.
my @runs;
foreach my $name ($g->names)
{
	my $script = "$PostgreSQL::Test::Utils::tmp_check/alter_$name.sql";
	append_to_file($script, "BEGIN; ALTER TABLE t RENAME v TO w; ALTER TABLE t ADD $name$_ int DEFAULT $_; ALTER TABLE t RENAME w TO v; COMMIT;\n")
	  foreach 1 .. 15;
	push @runs, $g->client($name, '', 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', $script);
}
is($g->succeeded(@runs), 3, 'all nodes change the same table, and no command fails');
$g->sync;
$g->same_database('after many changes of one table');
is($g->sql($_, q{SELECT count(*) FROM replp2p.schema_changes WHERE state <> 'applied'}), 0, "nothing is in conflict on $_")
  foreach $g->names;

# All nodes set the same sequence at the same time. The greatest value counts, whichever is the last one. So that
# needs no lock.
$g->sql('a', 'CREATE TABLE counted (id serial PRIMARY KEY); CREATE SEQUENCE gone');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', q{SELECT setval('counted_id_seq', 5000); SET replp2p.ddl_lock = force; DROP SEQUENCE gone});
$g->sql('a', q{SELECT setval('counted_id_seq', 1000), setval('gone', 100)});
$g->sql('c', q{SELECT setval('counted_id_seq', 3000); GRANT USAGE ON SEQUENCE counted_id_seq TO PUBLIC});
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually($_, q{SELECT last_value BETWEEN 5000 AND 5100 FROM counted_id_seq}), "setval() on all nodes: $_ has the greatest value")
  or diag($g->sql($_, 'SELECT command, error FROM replp2p.schema_changes WHERE state = $$blocked$$')) foreach $g->names;
$g->sync;
$g->same_database('after setval() on all nodes');

# Without the lock, two nodes give the same column two names.
my $both = qr/Node "[ab]" ran: ALTER TABLE t RENAME v TO .*Node "[ab]" ran: ALTER TABLE t RENAME v TO /s;
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
$g->sql($_, "SET replp2p.ddl_lock = force; ALTER TABLE t RENAME v TO of_$_") foreach 'a', 'b';
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
foreach my $name ('a', 'b')
{
	ok($g->eventually($name, 'SELECT count(*) = 1 FROM replp2p.failed_changes'), "$name stops at the change of the other one");
	like($g->sql($name, 'SELECT error_detail FROM replp2p.failed_changes'), $both, 'and names both commands');
}
# An administrator decides for the name of a. The third node has one of the two names.
ok($g->eventually('c', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'c stops, too');
foreach my $name ($g->names)
{
	$g->ddl_alone($name, 'ALTER TABLE t RENAME of_b TO of_a')
		if $g->sql($name, q{SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'of_b'});
	$g->sql($name, q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'blocked' AND command LIKE '%of_b'});
}
$g->sync;
$g->same_database('after a decision');

# A transaction whose lock an earlier schema change needs.
($in, $out) = ("BEGIN; LOCK t IN ROW EXCLUSIVE MODE;\n\\echo locked\n", '');
$session = IPC::Run::start([ 'psql', '-XAtq', $g->node('b')->connstr('postgres') ], '<', \$in, '>', \$out, '2>&1');
$session->pump until $out =~ /locked/;
$g->sql('a', 'ALTER TABLE t ADD third int');
$in .= "ALTER TABLE t ADD fourth int;\n\\q\n";
$session->finish;
like($out, qr/this transaction blocks an earlier schema change/, 'a transaction that is in the way of an earlier change');
$g->sync;
$g->same_database('afterwards');

# A node that is late does not forget what it has to wait for.
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', 'ALTER TABLE t ADD late int');
refused('b', 'SET replp2p.ddl_lock_timeout = 500; ALTER TABLE t ADD later int', qr/an earlier schema change of node "a" is not applied here yet/, $_)
  foreach 'a node that has not applied the last change', 'also when it tries again';
$g->sql('b', 'SELECT replp2p.resume_apply()');
$g->sync;

# Without one of the nodes.
$g->node('c')->stop('immediate');
ok($g->eventually('a', q{SELECT NOT connected FROM replp2p.stat_links WHERE node_name = 'c'}), 'a node is down');
refused('a', q{SET replp2p.ddl_lock = 'all'; ALTER TABLE t ADD fifth int}, qr/node "c" cannot be reached/, 'with ddl_lock = all, nobody changes the schema');
$g->sql('a', 'ALTER TABLE t ADD fifth int');
$g->node('c')->start;
$g->up('c');
$g->sync;
$g->same_database('when it is back');

done_testing();
