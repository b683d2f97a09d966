# A write makes apply judge only the displaced rows that it can concern, and all of those.
#
# The table has 300 displaced rows that no case touches. Each case displaces one more, and frees its value.
use strict;
use warnings;

use Replp2p;
use Replp2p::Backlog;
use Test::More;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE filler (n int);
CREATE TABLE t (id int PRIMARY KEY, login text, n int UNIQUE); CREATE UNIQUE INDEX login ON t (lower(login));
SQL

$g->write_at_once(map { $_->[0] => "INSERT INTO t SELECT $_->[1] + i, i FROM generate_series(1, 300) i" } [ a => 1000 ], [ b => 2000 ]);
$g->sync;

# Test which rows below 1000 both nodes have.
sub both_have
{
	my ($expected, $what) = @_;

	$g->sync;
	is(join(' / ', $g->sql_all(q{SELECT string_agg(id::text, ' ' ORDER BY id) FROM t WHERE id < 1000})), "$expected / $expected", $what);
	return;
}

# Let row 2 displace row 1.
sub displace
{
	$g->sql('a', 'DELETE FROM t WHERE id < 1000');
	$g->sync;
	$g->write_at_once(a => q{INSERT INTO t VALUES (1, 'Ann', 1)}, b => q{INSERT INTO t VALUES (2, 'ann', 2)});
	$g->sync;
	return;
}

# Return how many displaced rows node b has read, after all that was written so far.
sub rows_read
{
	my $inserted = $g->sql('a', 'INSERT INTO filler VALUES (1); SELECT count(*) FROM filler');

	$g->sync;
	$g->eventually('b', "SELECT n_tup_ins = $inserted FROM pg_stat_user_tables WHERE relname = 'filler'") or die 'no statistics';
	return $g->sql('b', q{SELECT idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'displaced_rows'});
}

my $before = rows_read();
foreach my $id (3001 .. 3004)
{
	$g->sql($id % 2 ? 'a' : 'b', "INSERT INTO t VALUES ($id, 'other $id', $id); ANALYZE t");
	$g->sync;
}
displace();
$g->sql('b', 'DELETE FROM t WHERE id = 2');
both_have(1, 'a row returns after a delete');
cmp_ok(rows_read() - $before, '<', 300, 'neither that nor other writes have judged the resting rows');

$g->sql('a', 'DELETE FROM t WHERE id = 1');
displace();
$g->sql('a', q{UPDATE t SET login = 'bob' WHERE id = 2});
both_have('1 2', 'and after an update');

displace();
$g->sql('a', 'UPDATE t SET id = 3 WHERE id = 2');
both_have(3, 'another key keeps it out');
$g->sql('b', 'DELETE FROM t WHERE id = 3');
both_have(1, 'until that is deleted');

# The version of row 4 is forgotten before row 1 is compared with it.
displace();
$g->sql('b', q{INSERT INTO t VALUES (4, 'cat', 1)});
$g->sync;
is($g->sql($_, 'SELECT count(*) FROM replp2p.displacing_rows WHERE (node_id, seq) IN (SELECT by_node_id, by_seq FROM replp2p.displaced_rows WHERE key = \'{"id": 1}\')')
	  . $g->sql($_, q{SELECT displaced_by FROM replp2p.displaced WHERE key = '{"id": 1}'}),
	'1{"id": 4}', "$_ pins a later row with another of its values") foreach $g->names;
$g->sql('a', 'DELETE FROM t WHERE id = 2');
both_have(4, 'which keeps it out');
$g->sql('a', 'DELETE FROM t WHERE id = 4');
both_have(1, 'until that is gone, too');

displace();
$g->set('b', 'replp2p.eager_workers', 'on');
pause($g, 'b');
workers_start($g, 'b', 'a');
$g->sql('a', 'DELETE FROM t WHERE id = 2');
is(drain($g, 'b', 'a'), 1, 'a parallel worker deletes the greater row');
resume($g, 'b');
both_have(1, 'and the row returns');

$g->ddl('DROP INDEX login');
ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.displaced'), "all rows return to $_ without the index") foreach $g->names;
$g->same('t');
$g->stop;
done_testing();
