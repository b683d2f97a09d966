# A placed table does not hold up a command or row of an unrelated table on another node.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app;
CREATE TABLE placed (id int PRIMARY KEY); INSERT INTO placed VALUES (1);
CREATE TABLE marks (id int PRIMARY KEY);
CREATE FUNCTION norm(text) RETURNS text LANGUAGE sql AS 'SELECT lower($1)';
CREATE FUNCTION known(int) RETURNS bool STABLE LANGUAGE sql AS 'SELECT NOT EXISTS (SELECT FROM public.placed WHERE id = -$1)';
CREATE TABLE t (id int PRIMARY KEY, x text); INSERT INTO t VALUES (1, 'A');
CREATE TABLE q (id int PRIMARY KEY, x tsquery, y tsquery GENERATED ALWAYS AS (ts_rewrite(x, 'a'::tsquery, 'b'::tsquery)) STORED);
SQL
my $n = 0;
sub arrives
{
	my ($sql, $what) = @_;
	$n++;
	$g->sql('a', "BEGIN; $sql; INSERT INTO marks VALUES ($n); COMMIT");
	ok($g->eventually('b', "SELECT EXISTS (SELECT FROM marks WHERE id = $n)"), $what)
	  or die $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes');
}
for my $when (qw(before after))
{
	arrives("INSERT INTO q VALUES ($n, 'a')", "$when: ts_rewrite");
	arrives("CREATE UNIQUE INDEX i$n ON t (norm(x))", "$when: index on an inlined function");
	arrives("ALTER TABLE t ADD CONSTRAINT c$n CHECK (known(id))", "$when: CHECK that reads the table");
	last if $when eq 'after';
	$g->sql('a', "SELECT replp2p.set_placement('placed', nodes => '{a}')");
	$g->eventually('b', "SELECT pg_relation_size('placed') = 0") or die;
}
arrives("CREATE TABLE u (id int PRIMARY KEY, x text, y text GENERATED ALWAYS AS (norm(x)) STORED)", 'generated column');
arrives("ALTER TABLE placed ADD at timestamptz DEFAULT now()", 'a new column of the placed table');
$g->sql('a', q{ALTER FUNCTION norm OWNER TO app; CREATE FUNCTION twice(assetvalue int) RETURNS int LANGUAGE sql AS 'SELECT assetvalue * 2'});
like($g->sql_as('postgres', 'a', 'CREATE UNIQUE INDEX ON t (norm(x))'), qr/must be marked IMMUTABLE/, 'the origin refuses what others would not inline');
unlike($g->sql('a', 'EXPLAIN VERBOSE SELECT twice(id) FROM t'), qr/twice/, 'a name that contains setval prevents no inlining');
done_testing();
