# A prepared transaction keeps its node from leading. A node that joins may not know of the leader yet, and refuses it, too.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $prepare = q{BEGIN; PREPARE TRANSACTION 'x'; ROLLBACK PREPARED 'x'};

$g->add_cluster('b', conf => 'max_prepared_transactions = 2');
is($g->sql('b', $prepare), '', 'a database without a group accepts it');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
my $holder = $g->node('a')->background_psql('postgres');
$holder->query_safe('BEGIN; LOCK t');
$g->sql('b', sprintf q{SELECT replp2p.join_group('b', $d$%s$d$, '%s')}, $g->dsn_of('b'), $invite);
like(eval { $g->sql('b', $prepare) } // $@, qr/does not accept writes/, 'a node that joins refuses it');
$holder->quit;
$g->ready('b');
is($g->sql('b', $prepare), '', 'without a leader, it is accepted afterwards');
done_testing();
