# An unsent schema change has pushed an old one out of a node's list. The node must not run that again when it rejoins.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY, c0 int)');
my $kept = 50;

$g->sql('b', join '', map { "ALTER TABLE t RENAME c@{[ $_ - 1 ]} TO c$_;" } 1 .. $kept);
$g->sync;
$g->set('b', 'replp2p.unreachable_peers', 'a');
$g->sql('a', 'SET replp2p.ddl_lock = off; CREATE TABLE unsent (id int PRIMARY KEY)');
# as the apply worker does at its next upkeep
$g->sql('a', q{DELETE FROM replp2p.schema_log WHERE command ~ 'c0 TO'});
$g->lose_slot('a');
$g->set('b', 'replp2p.unreachable_peers', undef);
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->eventually('a', 'SELECT last_error IS NOT NULL FROM replp2p.stat_join') or die 'the join does not wait';
like($g->sql('a', 'SELECT last_error FROM replp2p.stat_join'), qr/another schema than the sponsor/, 'it only waits for the unsent command');
$g->sql('b', 'CREATE TABLE unsent (id int PRIMARY KEY)');
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'and comes back when that is repeated') or diag $g->findings('a', 'ready');

# The sponsor has forgotten a command of the node. That command is not unsent.
$g->sql('a', join '', map { "ALTER TABLE t RENAME c@{[ $_ - 1 ]} TO c$_;" } $kept + 1 .. 2 * $kept);
$g->sync;
$g->set('b', 'replp2p.unreachable_peers', 'a');
$g->sql('b', "SET replp2p.ddl_lock = off; DROP TABLE unsent; DELETE FROM replp2p.schema_log WHERE command ~ 'c$kept TO'");
$g->lose_slot('a');
$g->set('b', 'replp2p.unreachable_peers', undef);
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', q{SELECT replp2p.is_ready() AND to_regclass('unsent') IS NULL}), 'it comes back with a missed command');
is($g->sql('a', q{SELECT message FROM replp2p.conflict_history WHERE message ~ 'RENAME'}), '', 'and asks nobody to repeat an old one');
done_testing();
