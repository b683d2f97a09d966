# setval() reaches the other nodes when it is repeated, and has no effect when it is refused.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl('CREATE ROLE eve LOGIN; CREATE TABLE t (id serial PRIMARY KEY); GRANT UPDATE ON t_id_seq TO eve');

my $own = $g->sql('a', q{SELECT start_value + 1000 * increment_by FROM pg_sequences WHERE sequencename = 't_id_seq'});
$g->ddl("BEGIN; SELECT setval('t_id_seq', $own); $_") foreach qw(ROLLBACK COMMIT);
is($g->sql('b', "SELECT nextval('t_id_seq') > $own"), 't', 'an import that is retried raises the sequence everywhere');

$g->ddl(q{SELECT replp2p.set_node_role('b', 'read_only')});
my $before = $g->sql('b', 'SELECT last_value FROM t_id_seq');
like($g->sql_as('eve', 'b', q{SELECT setval('t_id_seq', 1000000)}), qr/25006/, 'a read-only node refuses setval()');
is($g->sql('b', 'SELECT last_value FROM t_id_seq'), $before, 'and keeps its value');
done_testing();
