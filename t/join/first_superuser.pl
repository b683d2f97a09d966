# The superuser that initdb has created can have another name on each server. It owns the members of trusted extensions.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE eve; CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t OWNER TO eve;
CREATE EXTENSION tcn; REVOKE EXECUTE ON FUNCTION triggered_change_notification FROM PUBLIC;
SQL
my $admin = $g->sql('a', 'SELECT current_user');

$g->add_cluster('b');
$g->sql('b', 'CREATE ROLE helper SUPERUSER LOGIN');
$g->sql_as('helper', 'b', qq{ALTER ROLE "$admin" RENAME TO other; CREATE ROLE "$admin" SUPERUSER LOGIN});
$g->join('b', 'a');
is($g->sql('b', q{SELECT proacl FROM pg_proc WHERE proname = 'triggered_change_notification'}), '{other=X/other}', 'a join copies the privileges');

$g->lose_slot('b', 'INSERT INTO t VALUES (1)');
$g->eventually('b', 'SELECT NOT replp2p.is_ready()');
$g->sql('b', 'SELECT replp2p.rejoin()');
ok(eval { $g->ready('b'); 1 }, 'the node can join again') or diag($@);
done_testing();
