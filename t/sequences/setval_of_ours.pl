# No form of setval() changes our sequences, or gives a sequence the values of another node.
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
$g->ddl('CREATE ROLE app LOGIN');
$g->sql('b', 'SET replp2p.replicate_ddl = off; GRANT UPDATE ON replp2p.id_limit TO app');
$g->sql_as('app', 'b', q{PREPARE p(bigint) AS SELECT $1; EXECUTE p(setval('replp2p.id_limit', 3000000000000))});
is($g->sql('b', 'SELECT replp2p.next_id() > 0'), 't', 'next_id() is not moved');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "INSERT INTO t VALUES (1, '$_')") foreach 'b', 'a';
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', "SELECT v = 'a' FROM t"), 'a conflict is applied');

$g->ddl(q{CREATE SEQUENCE s; CREATE FUNCTION parsed(bigint) RETURNS bigint RETURN setval('s', $1);
	CREATE FUNCTION quoted(bigint) RETURNS bigint LANGUAGE sql AS $$SELECT SetVal('s', $1, true)$$});
my $remainder = q{SELECT nextval('s') % seqincrement FROM pg_sequence WHERE seqrelid = 's'::regclass};
my $own = $g->sql('a', $remainder);
is($g->sql('a', "SELECT FROM $_(nextval('s') + 1); $remainder") =~ s/\s//gr, $own, "the $_ body of a function keeps the values of the node")
  foreach 'parsed', 'quoted';
done_testing();
