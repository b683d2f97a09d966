# A node cannot save an unsent row whose text exceeds 1 GB. Its join must not destroy that row, and must say how to go on.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\nreplp2p.change_timeout = 0\n",
	schema => 'CREATE TABLE other (id int PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY DEFAULT 1, v jsonb)');
my $copy = $g->copy_of('t', q{('[' || repeat('1e131000,', 8300) || '1]')::jsonb});

$g->set('a', 'replp2p.allow_lost_writes', 'on');
$g->lose_slot('a');
$g->sql('a', "INSERT INTO other VALUES (1); $copy");
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->eventually('a', 'SELECT last_error IS NOT NULL FROM replp2p.stat_join') or die 'the join does not fail';
like($g->sql('a', 'SELECT last_error FROM replp2p.stat_join'), qr/save the local rows of table "public.t"/, 'the error names the table');

$g->sql('a', 'SELECT replp2p.leave_group(force => true)');
$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.stat_members') or die 'the node does not leave';
is($g->sql('a', 'SELECT jsonb_array_length(v) FROM t'), 8301, 'the row is still there');
$g->sql('a', q{SET replp2p.allow_lost_writes = on; UPDATE t SET v = '1'});
$g->sql('b', q{SELECT replp2p.evict_node('a')});
my $invite = $g->sql('b', 'SELECT replp2p.create_invite()');
$g->sql('a', "SELECT replp2p.join_group('a', '@{[ $g->dsn_of('a') ]}', '$invite', copy => 'differences')");
$g->ready('a');
is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE lost_row ->> 'id' = '1'}), 2, 'the next join saves both writes');
done_testing();
