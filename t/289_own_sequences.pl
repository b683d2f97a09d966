# No form of setval() lets pg_write_all_data change our sequences.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
SQL
$g->ddl("CREATE ROLE loader LOGIN IN ROLE pg_write_all_data, pg_read_all_data");
$g->sql_as('loader', 'b', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.$_', 9223372036854775807))")
  foreach 'failed_transactions_id_seq', 'conflict_history_id_seq';
$g->sql_as('loader', 'b', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.id_limit', 3000000000000))");
like($g->sql_as('loader', 'b', <<'SQL'), qr/cannot call setval/, 'a change of role in the same expression does not help');
SET ROLE pg_read_all_data; PREPARE p(text, bigint) AS SELECT $2;
EXECUTE p(set_config('role', 'none', true), setval('replp2p.conflict_history_id_seq', 9223372036854775807))
SQL
is($g->sql('b', 'SELECT replp2p.next_id() > 0'), 't', 'next_id() is not moved');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "INSERT INTO t VALUES (1, '$_')") foreach 'b', 'a';
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', "SELECT v = 'a' FROM t"), 'a conflict is applied');
done_testing();
