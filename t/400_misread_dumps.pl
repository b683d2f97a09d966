# A join is refused while the dump of an expression would be read back as something else.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $field = 'year FROM now()) AS x; ALTER ROLE eve SUPERUSER; SELECT EXTRACT(year';
my @cases = (
	[ 'an invalid field', "SELECT EXTRACT('$field' FROM now())" ],
	[ 'in NULLIF', q{SELECT NULLIF(c, 'x') FROM t} ],
	[ 'in CASE', q{SELECT CASE c WHEN 'x' THEN 1 END FROM t} ],
	[ 'in USING', 'SELECT FROM t NATURAL JOIN t u' ],
	[ 'in ROW', q{SELECT (id, c) < (1, 'x') FROM t} ],
	[ 'in ROW', 'SELECT (id, c) IN (TABLE t) FROM t' ]);
my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE EXTENSION citext;
CREATE TABLE t (id int PRIMARY KEY, c citext); INSERT INTO t VALUES (1, 'Secret'), (2, NULL); GRANT SELECT ON t TO eve;
CREATE POLICY p ON t USING (c IS DISTINCT FROM 'secret'); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE VIEW sound AS SELECT EXTRACT('Epoch' FROM now()), NULLIF(id, 1), c IN (SELECT c FROM t), CASE WHEN c = 'x' THEN 1 END FROM t;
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
my $mend = q{ALTER POLICY p ON t USING ((c = 'secret') IS NOT TRUE)};
while (my ($i, $case) = each @cases)
{
	$g->sql('a', "BEGIN; $mend; CREATE VIEW v$i AS $case->[1]; COMMIT");
	$g->node('b')->restart;    # instead of waiting for the next attempt
	is_refused("view public.v$i .*$case->[0]");
	$mend = "DROP VIEW v$i";
}
$g->sql('a', $mend);
$g->node('b')->restart;
$g->ready('b');
is($g->sql('b', 'SET ROLE eve; SELECT id FROM t'), 2, 'other expressions and temporary views stop no join, and the policy holds');
done_testing();
