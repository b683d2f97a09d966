# A node whose slot has lost WAL refuses writes, and comes back with its rows.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;
use Replp2p::Program;

may_end(qr/^(?:capture|gossip): requested WAL segment .* has already been removed/);

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $node = $g->node('b');
my $finding = q{SELECT count(*) = 1 FROM replp2p.health()
	WHERE node_name = 'b' AND status = 'CRITICAL' AND detail ~ 'fails after each start' AND hint ~ 'rejoin'};

# Stop b while an open transaction makes its slot keep several files of WAL. Return the second one.
sub stop_with_wal
{
	my ($first, $mode) = @_;
	my $old = $node->background_psql('postgres');

	$old->query_safe('BEGIN; INSERT INTO t VALUES (0)');
	my @files = map { $g->sql('b', "INSERT INTO t VALUES ($_); SELECT pg_walfile_name(pg_switch_wal())") } $first .. $first + 2;
	$g->sync;
	$g->sql('b', 'CHECKPOINT');
	$node->stop($mode);
	eval { $old->quit };
	return $node->data_dir . "/pg_wal/$files[1]";
}

my $file = stop_with_wal(1, 'immediate');
rename($file, "$file.away") or die "$file: $!";
$node->start;
ok($g->eventually('b', $finding), 'health() names a missing file in the middle of the WAL');
like($g->sql_as('postgres', 'b', 'INSERT INTO t VALUES (4)'), qr/25006: .*cannot read its changes/, 'the node refuses writes');
is($g->sql('b', 'SELECT replp2p.is_ready()'), 'f', 'and is not ready');
rename("$file.away", $file) or die "$file: $!";
ok($g->eventually('b', 'SELECT replp2p.is_ready(true)'), 'it goes on when the file is back');

stop_with_wal(11, 'fast');
system_or_bail('pg_resetwal', $node->data_dir);
$node->start;
like($g->sql_as('postgres', 'b', 'INSERT INTO t VALUES (14)'), qr/25006: /, 'after pg_resetwal, it refuses even the first write');
ok($g->eventually('a', $finding), 'the other node knows why');
$g->sql('b', 'SET replp2p.allow_lost_writes = on; INSERT INTO t VALUES (15)');
program_like([ 'rejoin', '-d', $node->connstr('postgres') ], 0, qr/"b" is active/, 'rejoin');
$g->sql('b', 'INSERT INTO t VALUES (16)');
ok($g->eventually('a', q{SELECT string_agg(id::text, ' ' ORDER BY id) FROM t}, '1 2 3 11 12 13 15 16'), 'the group has all its rows');

$g->stop;
done_testing();
