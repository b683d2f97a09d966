# A column whose default differs for each row is added to a table with rows, while other nodes write.
#
# All nodes end with the same values. A row that the command's node had keeps the value that it got
# there, and no concurrent write is lost. contrib/sim/added tries the rule in every order of events.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ]);
my $n = 0;

sub pause { $g->sync; $g->sql_all('SELECT replp2p.pause_apply()') }

# Wait until all that is owed has been sent and applied.
sub settle
{
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	$g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.owed_values') foreach $g->names;
	$g->sync;
}

sub new_table
{
	my $table = 't' . ++$n;
	$g->sql('a', "CREATE TABLE $table (id int PRIMARY KEY, v text); INSERT INTO $table SELECT i, 'old' FROM generate_series(1, 10) i");
	return $table;
}

my @columns = (
	'uuid NOT NULL DEFAULT gen_random_uuid() UNIQUE',
	'bigint GENERATED ALWAYS AS IDENTITY UNIQUE',
	'serial UNIQUE',
	q{text DEFAULT repeat(md5(random()::text), 300) || 1, ALTER x SET STORAGE EXTERNAL},
	'float8 NOT NULL DEFAULT random(); ALTER TABLE %s ALTER x DROP DEFAULT',
	'chance');
$g->sql('a', 'CREATE DOMAIN chance AS float8 DEFAULT random()');
my @tables = map { new_table() } @columns;
pause();
$g->sql('b', "UPDATE $_ SET v = 'b early' WHERE id IN (1, 2); INSERT INTO $_ VALUES (11, 'b'), (12, 'b'); DELETE FROM $_ WHERE id = 3") foreach @tables;
$g->sql('a', 'SET replp2p.ddl_lock = force; ' . "ALTER TABLE %s ADD x $columns[$_]" =~ s/%s/$tables[$_]/gr) foreach 0 .. $#tables;
$g->sql('a', "UPDATE $_ SET v = 'a' WHERE id IN (2, 4)") foreach @tables;
my %given = map { $_ => $g->sql('a', "SELECT id, x FROM $_ WHERE id <> 3 ORDER BY id") } @tables;
$g->sql('c', "UPDATE $_ SET v = 'c late' WHERE id IN (4, 5); INSERT INTO $_ VALUES (12, 'c'), (13, 'c'); UPDATE $_ SET id = 14 WHERE id = 13") foreach @tables;
$g->restart('b', 'fast');
$g->up('b');
settle();
foreach my $i (0 .. $#tables)
{
	my $t = $tables[$i];
	$g->same($t, "$columns[$i]: all nodes have the same rows");
	is($g->sql('b', "SELECT string_agg(id || v, ' ' ORDER BY id), count(DISTINCT x) FROM $t"),
		'1b early 2a 4c late 5c late 6old 7old 8old 9old 10old 11b 12c 14c|12', 'no write is lost, and each row has a value of its own');
	is($g->sql('c', "SELECT id, x FROM $t WHERE id <= 10 ORDER BY id"), $given{$t}, 'rows keep the values of the command');
}

# The values change no version: b's row is owed, and an older write of c arrives after the value.
my $t = new_table();
$g->sync;
$g->sql('a', "SELECT replp2p.pause_apply('b'), replp2p.pause_apply('c')");
$g->sql('b', "SELECT replp2p.pause_apply('a'), replp2p.pause_apply('c')");
$g->sql('c', 'SELECT replp2p.pause_apply()');
$g->sql('a', "SET replp2p.ddl_lock = force; ALTER TABLE $t ADD x float8 DEFAULT random()");
$g->sql('b', "INSERT INTO $t VALUES (11, 'b')");
$g->sql('c', "INSERT INTO $t VALUES (11, 'c'); UPDATE $t SET v = 'c' WHERE id = 1");
$g->sql('a', "SELECT replp2p.resume_apply('b')");
$g->sql('b', "SELECT replp2p.resume_apply('a')");
ok($g->wait_until(sub { $g->digest('a', $t) eq (eval { local $SIG{__DIE__}; $g->digest('b', $t) } // '') }), 'two nodes agree without the third');
$g->sql($_, "SELECT replp2p.resume_apply('c')") foreach 'a', 'b';
settle();
$g->same($t);
is($g->sql('a', "SELECT count(*) FROM $t WHERE v = 'c'"), 2, 'a write from before the values arrived wins afterwards');

# Under load, and with more rows than one chunk has.
$t = new_table();
$g->sql('a', "INSERT INTO $t SELECT i, 'old' FROM generate_series(11, 10000) i");
my $script = "$PostgreSQL::Test::Utils::tmp_check/write.sql";
append_to_file($script, <<"SQL");
\\set id random(1, 50)
\\set new random(10001, 10200)
UPDATE $t SET v = :new WHERE id = :id;
INSERT INTO $t (id, v) VALUES (:new, 'new') ON CONFLICT (id) DO UPDATE SET v = 'again';
DELETE FROM $t WHERE id = :new + 1;
SQL
$g->sync;
my @load = map { $g->load($_, $script, 100) } $g->names;
$g->eventually('a', "SELECT count(*) > 10020 FROM $t");
$g->sql('a', "ALTER TABLE $t ADD x uuid NOT NULL DEFAULT gen_random_uuid(), ADD y bigserial");
$g->sync('a');
ok($g->halt(@load), 'clients write meanwhile');
settle();
$g->same($t, 'a table under load');
is($g->findings($_, 'equality'), '', "$_ has no unverified table") foreach $g->names;

# A row is not converted by another function than the others.
$t = new_table();
my $function = 'CREATE OR REPLACE FUNCTION converted(v text) RETURNS text IMMUTABLE LANGUAGE sql AS';
$g->sql('a', "$function 'SELECT upper(v)'");
pause();
$g->sql('b', "INSERT INTO $t VALUES (11, 'b')");
$g->sql('a', "SET replp2p.ddl_lock = force; ALTER TABLE $t ALTER v TYPE text USING converted(v)");
$g->ddl_alone('a', "$function 'SELECT NULL'");
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'function has changed'}), 'a row waits if its function has changed');
$g->ddl_alone('a', "$function 'SELECT upper(v)'");
$g->sync;
$g->same($t, 'until that is as before');

# A value cannot be sent if its row has got another partition. Its writer says so.
$g->sql('a', "CREATE TABLE split (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE TABLE rest PARTITION OF split DEFAULT");
pause();
$g->sql('b', "INSERT INTO split VALUES (15, 'b')");
$g->sql('a', <<SQL);
SET replp2p.ddl_lock = force;
CREATE TABLE teens PARTITION OF split FOR VALUES FROM (10) TO (20); ALTER TABLE split ADD x float8 DEFAULT random();
SQL
settle();
like($g->findings('b', 'equality'), qr/tables may differ.*\bteens\b/, 'health() reports the partition');
$g->ddl('DROP TABLE split');

# A member that owes a value is evicted.
$t = new_table();
$g->sync;
$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.table_changes');
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'c';
$g->sql('c', "INSERT INTO $t VALUES (11, 'c')");
$g->eventually('b', "SELECT count(*) = 11 FROM $t");
$g->sql('a', "SET replp2p.ddl_lock = force; ALTER TABLE $t ADD x float8 DEFAULT random(); SELECT replp2p.resume_apply()");
$g->eventually('a', "SELECT count(*) = 11 FROM $t");
$g->node('c')->stop;
$g->sql('a', "SELECT replp2p.evict_node('c')");
ok($g->wait_until(sub { $g->findings('a', 'equality') =~ /tables may differ.*\b$t\b/ }), 'if the last writer is gone, health() says that the table may differ');

done_testing();
