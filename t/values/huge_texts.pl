# A small value with a huge text does not exhaust the memory of a worker. prlimit stands for the memory of
# the machine.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE n (k int PRIMARY KEY, v numeric[], u int UNIQUE); CREATE TABLE w (i int PRIMARY KEY)');
system_or_bail('prlimit', '--as=4000000000', "--pid=$_")
  foreach map { $g->node($_)->{_pid}, $g->pid($_, 'capture'), $g->pid($_, 'apply') } 'a', 'b';
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO n VALUES (1, array_fill(1e131071, ARRAY[60000]), 1), (2, array_fill(1e131071, ARRAY[60000]), 2)');
$g->sql('b', 'INSERT INTO n VALUES (1, NULL, 1), (3, NULL, 2)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sql('a', 'INSERT INTO w VALUES (1)');
ok($g->eventually('b', 'TABLE w', '1'), 'a conflict does not stop apply, in either key');

# Each level has 130 MB of text before the next one begins.
my ($types, $value) = ('CREATE DOMAIN d0 AS numeric[];', 'NULL::d0');
foreach my $i (1 .. 30)
{
	$types .= "CREATE TYPE d$i AS (a numeric[], b d" . ($i - 1) . ');';
	$value = "ROW(array_fill(1e131071, ARRAY[1000]), $value)::d$i";
}
$g->ddl("$types CREATE TABLE t (v d30)");
$g->sql('a', $g->copy_of('t', $value) . '; UPDATE w SET i = 2');
ok($g->eventually('b', 'TABLE w', '2'), 'nested arrays do not stop capture');
ok(slurp_file($g->node($_)->logfile) !~ /Grand total/, "$_ has not run out of memory") foreach 'a', 'b';
done_testing();
