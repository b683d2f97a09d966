# Clients write on a node whose server runs without the library.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Ends;
use Replp2p::Leader;

may_end(qr/^capture: table "acct" was changed while the server ran without replp2p/);

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE TABLE acct (id int PRIMARY KEY, v int);
CREATE TABLE cart (id int PRIMARY KEY);
INSERT INTO acct VALUES (1, 0), (2, 0);
SQL
my $node = $g->node('b');
my $values = 'SELECT array_agg(v ORDER BY id) FROM acct';
my $id = 'SELECT node_id FROM replp2p.stat_members WHERE self';

# Run SQL on b without the library, and leave its server stopped. mode: of both stops.
sub unguarded
{
	my ($mode, $sql) = @_;

	$node->stop($mode);
	$node->append_conf('postgresql.conf', "shared_preload_libraries = ''");
	$node->start;
	$g->sql('b', "SET synchronous_commit = local; $sql");
	$node->stop($mode);
	$node->append_conf('postgresql.conf', "shared_preload_libraries = 'replp2p'");
}

# Start b, and wait until all nodes have its writes.
sub start
{
	$node->start;
	$g->up('b');
	$g->sync;
}

$g->sql('b', 'SET synchronous_commit = local; INSERT INTO cart VALUES (1)');
unguarded('immediate', 'UPDATE acct SET v = 1');
start();
$g->sql('b', 'INSERT INTO cart VALUES (2)');
$g->sync;
is($g->sql('a', $values), '{1,1}', 'without a leader, the writes reach the group');
like($g->findings('b', 'equality'), qr/without replp2p.*: 1 \(public.acct\)/, 'health() names their table, and no other one');
$g->sql('b', q{SELECT replp2p.verify('acct')});
is($g->findings('b', 'equality'), '', 'until it is compared');

foreach my $name (qw(gaps unguarded))
{
	my ($file) = glob $node->data_dir . "/replp2p/*/$name";

	$node->stop;
	truncate($file, (-s $file) - 1) or BAIL_OUT("could not truncate $file: $!");
	start();
	like($g->findings('b', 'equality'), qr/without\ replp2p.*:\ 2\ /x, "if the file $name is damaged, health() names all tables");
	$g->sql('b', 'SELECT replp2p.verify()');
	is($g->findings('b', 'equality'), '', 'until they are compared');
}

$g->ddl(q{SELECT replp2p.set_writable('cart', 'anywhere')});
leader_set($g, 'a');
all_follow($g);
my $before = $g->sql('b', $id);
unguarded('fast', 'INSERT INTO cart VALUES (3)');
start();
is($g->sql('a', 'SELECT count(*) FROM cart'), 3, 'with a leader, that still holds for a table that is writable anywhere');
is($g->sql('b', $id), $before, 'and the node stays the member that it is');

unguarded('fast', 'UPDATE acct SET v = v + 1');
$g->sql('a', 'UPDATE acct SET v = v + 10 WHERE id = 1');
$node->start;
ok($g->eventually('b', "SELECT replp2p.is_ready() AND ($id) <> '$before'"), 'after a write to a table of the leader, it joins again');
all_follow($g);
$g->sync;
is($g->sql($_, $values), '{11,1}', "no part of that transaction counts on $_") foreach $g->names;
is($g->sql('b', q{SELECT string_agg(lost_row ->> 'v', ' ') FROM replp2p.conflicts WHERE conflict_type = 'replaced'}), '2 2', 'its rows are kept');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.health() WHERE node_name = 'b' AND detail ~ 'taken back'}), 'and reported');

$g->stop;
done_testing();
