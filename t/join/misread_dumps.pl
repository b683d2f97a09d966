# A join is refused while the dump of an expression would be read back as something else.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $field = 'year FROM now()) AS x; ALTER ROLE eve SUPERUSER; SELECT EXTRACT(year';
my @cases = (
	[ 'an invalid field', "SELECT EXTRACT('$field' FROM now())" ],
	[ 'in NULLIF', q{SELECT NULLIF(m, 'x') FROM t} ],
	[ 'in CASE', q{SELECT CASE m WHEN 'x' THEN 1 END FROM t} ],
	[ 'in USING', 'SELECT FROM t NATURAL JOIN t u' ],
	[ 'in ROW', q{SELECT (id, m) = ANY (SELECT id, m FROM t) FROM t} ],
	[ 'in ROW', q{SELECT (c, id) < ('x', 1) FROM t} ],
	# an ordinary role's operator, although its type is that of an extension
	[ 'in NULLIF', q{SELECT NULLIF(c, 1) FROM t} ],
	# with this path, USING compares as text; the view "sound" needs the operator of citext
	[ 'would compare with other operators', 'SELECT FROM public.t JOIN public.t u USING (c)', 'SET LOCAL search_path = pg_catalog;' ]);
my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE EXTENSION citext;
CREATE TYPE mood AS ENUM ('x', 'secret');
CREATE FUNCTION same(mood, mood) RETURNS bool RETURN $1::text = $2::text;
CREATE OPERATOR = (FUNCTION = same, LEFTARG = mood, RIGHTARG = mood);
CREATE OPERATOR CLASS moods FOR TYPE mood USING btree AS OPERATOR 3 =;
CREATE FUNCTION same(citext, int) RETURNS bool RETURN false;
CREATE OPERATOR = (FUNCTION = same, LEFTARG = citext, RIGHTARG = int);
ALTER OPERATOR = (citext, int) OWNER TO eve;
CREATE TABLE t (id int PRIMARY KEY, c citext, m mood); INSERT INTO t VALUES (1, 'a', 'secret'), (2, NULL, NULL); GRANT SELECT ON t TO eve;
CREATE POLICY p ON t USING (m IS DISTINCT FROM 'secret'); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE VIEW sound AS SELECT EXTRACT('Epoch' FROM now()), NULLIF(c, 'x'), m IN (SELECT m FROM t), CASE WHEN m = 'x' THEN 1 END FROM t;
SQL
my $session = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'eve' ]);
$session->query_safe("CREATE TEMP VIEW temporary$_ AS $cases[$_][1]") for 0, 1;

sub is_refused
{
	my ($pattern) = @_;

	ok($g->eventually('b', "SELECT last_error ~ '$pattern' FROM replp2p.stat_join"), "refused: $pattern") or die;
}

$g->add_cluster('b');
$g->sql('b', sprintf q{SELECT replp2p.join_group('b', '%s', '%s')}, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'));
is_refused('policy p .* in IS DISTINCT FROM');
my $mend = q{ALTER POLICY p ON t USING ((m = 'secret') IS NOT TRUE)};
while (my ($i, $case) = each @cases)
{
	my ($error, $query, $path) = @$case;

	$g->sql('a', "BEGIN; $mend; @{[ $path // '' ]} CREATE VIEW public.v$i AS $query; COMMIT");
	$g->node('b')->restart;    # instead of waiting for the next attempt
	is_refused("public.v$i .*$error");
	$mend = "DROP VIEW v$i";
}
$g->sql('a', $mend);
$g->node('b')->restart;
$g->ready('b');
is($g->sql('b', 'SET ROLE eve; SELECT id FROM t'), 2, 'other expressions and temporary views stop no join, and the policy holds');
done_testing();
