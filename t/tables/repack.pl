# REPACK of PostgreSQL 19 keeps the versions of rows, by which the nodes decide conflicts. REPACK
# (CONCURRENTLY) would lose them, and is refused for a replicated table that has rows.
#
# The servers have wal_level = replica, which the server raises automatically for the slot of a
# node.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

plan skip_all => 'REPACK came with PostgreSQL 19' if Replp2p->major < 19;

my $g = Replp2p->group([ 'a', 'b' ], conf => "wal_level = 'replica'\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE own (id int PRIMARY KEY, v text);
CREATE TABLE empty (id int PRIMARY KEY);
SQL
is($g->sql($_, 'SHOW wal_level') . ' ' . $g->sql($_, 'SHOW effective_wal_level'), 'replica logical',
	"the server writes what capture needs on $_") foreach $g->names;
is($g->sql('a', "SELECT status FROM replp2p.preflight() WHERE check_name = 'wal_level'"), 'OK', 'preflight agrees');

# Both nodes change two rows without seeing each other's changes: one first on a, the other first on
# b. Then a rewrites the table. The later version must win on both nodes.
my $id = 0;
foreach my $command ('VACUUM FULL t', 'CLUSTER t USING t_pkey', 'REPACK t', 'REPACK t USING INDEX t_pkey', 'REPACK')
{
	$id += 2;
	my $next = $id + 1;
	$g->sql('a', "INSERT INTO t VALUES ($id, 'first'), ($next, 'first')");
	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('a', "UPDATE t SET v = 'earlier' WHERE id = $id");
	$g->sql('b', "UPDATE t SET v = 'later' WHERE id = $id");
	$g->sql('b', "UPDATE t SET v = 'earlier' WHERE id = $next");
	$g->sql('a', "UPDATE t SET v = 'later' WHERE id = $next");
	$g->sql('a', $command);
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	is($g->sql($_, "SELECT string_agg(v, ' ') FROM t WHERE id IN ($id, $next)"), 'later later',
		"$command: the later version wins on $_") foreach $g->names;
}

my ($out, $err);
foreach my $command ('REPACK (CONCURRENTLY) t', 'REPACK (VERBOSE, CONCURRENTLY true) public.t USING INDEX t_pkey')
{
	isnt($g->node('a')->psql('postgres', $command, stderr => \$err), 0, "$command is refused");
	like($err, qr/cannot repack table "t" concurrently while it is replicated.*HINT: .*without CONCURRENTLY/s, 'with what to do');
}

# tables that are not replicated, or empty
$g->sql('a', "INSERT INTO own VALUES (1, 'one')");
$g->sql('a', "SELECT replp2p.exclude_table('own')");
$g->sql('a', $_) foreach 'REPACK (CONCURRENTLY) own', 'REPACK (CONCURRENTLY) empty', 'REPACK (CONCURRENTLY false) t';
is($g->sql('a', 'SELECT v FROM own'), 'one', 'other tables may be repacked concurrently');
$g->sql('a', "INSERT INTO t VALUES (0, 'after')");
$g->sync;
$g->same('t', 'and replication goes on');

$g->stop;
done_testing();
