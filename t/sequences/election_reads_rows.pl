# A new leader reads the tables of sequences that are not divided. The time limit for code of users does not apply to that.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE ROLE eve; CREATE TABLE t (id serial); ALTER SEQUENCE t_id_seq CYCLE; ALTER TABLE t OWNER TO eve;
INSERT INTO t SELECT generate_series(1, 3000000);
SQL

leader_set($g, 'a');
all_follow($g);
$g->set($_, 'replp2p.change_timeout', '50ms') foreach 'b', 'c';
$g->node('a')->stop;
cmp_ok($g->sql(leader_await($g, 'b', 'c'), q{SELECT nextval('t_id_seq')}), '>', 3000000, 'many rows prevent no election');
done_testing();
