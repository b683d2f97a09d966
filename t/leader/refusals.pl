# set_writable() for partitions, and the eviction of the only node that can lead.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE TABLE root (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE other PARTITION OF root DEFAULT;
CREATE TABLE middle PARTITION OF root FOR VALUES IN (1) PARTITION BY LIST (id); CREATE TABLE leaf PARTITION OF middle DEFAULT;
SQL
leader_set($g, 'a');
all_follow($g);
$g->ddl(q{SELECT replp2p.set_writable('middle', 'anywhere')});
unlike(refusal($g, 'b', 'INSERT INTO leaf VALUES (1)'), qr/ERROR/, 'a partition includes its own partitions');
like(refusal($g, 'b', 'INSERT INTO other VALUES (2)'), qr/25006/, 'and no others');
like(refusal($g, 'a', 'ALTER TABLE other ADD FOREIGN KEY (id) REFERENCES leaf'), qr/connects a table/, 'also for foreign keys');
like(refusal($g, 'a', q{SELECT replp2p.set_writable('root', 'leader')}), qr/partition .* is writable anywhere/, 'the root is not of the leader meanwhile');
like(refusal($g, 'a', "SELECT replp2p.set_writable('$_', 'anywhere')"), qr/table of a user/, "$_ has no kind") foreach 'pg_class', 'replp2p.members';
like(refusal($g, 'a', q{CREATE TEMP TABLE p (); SECURITY LABEL FOR replp2p_writable ON TABLE p IS 'anywhere'}), qr/only a permanent/, 'nor has a temporary table');
$g->ddl('CREATE ROLE ann LOGIN; CREATE TABLE hers (); ALTER TABLE hers OWNER TO ann');
like($g->sql_as('ann', 'a', q{SECURITY LABEL FOR replp2p_writable ON TABLE hers IS 'anywhere'}), qr/permission denied/, 'a label is no way around EXECUTE');

$g->ddl("SELECT replp2p.set_node_role('$_', 'read_only')") foreach 'b', 'c';
$g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE role = 'read_only'});
like(refusal($g, 'b', q{SELECT replp2p.evict_node('a')}), qr/no running member could lead/, 'the only candidate is not evicted');
done_testing();
