# A spoke has no replica of a placed table, and refuses to use one. The spokes x and y have the hub a, and no link
# to the ordinary member c.
use strict;
use warnings;

use Replp2p;
use Test::More;

my $g = Replp2p->group([qw(a c x)], hubs => { x => 'a', y => 'a' },
	schema => 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
my $holders = q{SELECT string_agg(node_name || ' ' || state, ', ' ORDER BY node_name) FROM replp2p.placements};
my $is_shell = q{SELECT count(*) = 1 FROM replp2p.aside_tables WHERE placed AND pg_relation_size(relation) = 0};

sub refused
{
	my ($name, $sql, $expected) = @_;
	my (undef, undef, $err) = $g->node($name)->psql($Replp2p::DB, $sql);

	like($err, qr/$expected.*HINT/s, "$name refuses $sql");
}

$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die 'a member is not active';
refused('a', q{SELECT replp2p.set_placement('t', nodes => '{a,x}')}, 'a spoke cannot have a replica');
refused('a', q{SELECT replp2p.set_placement('t', 3)}, 'only 2 nodes that can have replicas');
refused('x', q{SELECT replp2p.set_placement('t', 1)}, 'a spoke cannot place tables');

$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{c}')});
ok($g->eventually($_, $is_shell), "$_ drops its rows") foreach qw(a x);
is($g->sql('x', $holders), 'c active', 'the holder is no hub');
refused('x', $_, 'a spoke cannot use the placed table "t"')
  foreach 'TABLE t', 'SELECT count(*) FROM t', 'INSERT INTO t VALUES (2)', 'DELETE FROM t WHERE id = 1', 'COPY t TO STDOUT';
refused('c', "SELECT replp2p.set_node_dsn('c', '@{[ $g->dsn_of('c') ]} hubs=a')", 'has a replica of table "t"(?!.*force)');

$g->add_cluster('y');
$g->join('y', 'a');
refused('y', 'TABLE t', 'a spoke cannot use the placed table "t"');
$g->sql('a', 'BEGIN; INSERT INTO t VALUES (2); INSERT INTO u VALUES (2); COMMIT');
$g->sql('c', 'ALTER TABLE t ADD COLUMN v int DEFAULT 7');
$g->sync;
$g->same('u', 'a spoke applies the rest of a transaction that writes a placed table');
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.health() WHERE status <> 'OK'}), "health() of $_ finds nothing") foreach qw(x y);

$g->sql('a', 'CREATE MATERIALIZED VIEW m AS TABLE t');
ok($g->eventually('x', q{SELECT bool_or(detail ~ 'could not be filled.*a spoke cannot use') FROM replp2p.health()}),
	'a spoke reports a materialized view whose rows no hub has');

$g->sql('a', q{SELECT replp2p.set_placement('t', NULL)});
ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.aside_tables'), "$_ gets the table back") foreach qw(a x y);
$g->same('t');

$g->stop;
done_testing();
