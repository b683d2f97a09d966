# The limits of a role also hold for what a holder computes for it.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE bob LOGIN CONNECTION LIMIT 1; ALTER ROLE eve SET temp_file_limit = 0;
CREATE TABLE r (id int PRIMARY KEY, v text); INSERT INTO r SELECT generate_series(1, 1000), 'a'; GRANT SELECT ON r TO eve, bob
SQL
$g->sql('a', q{SELECT replp2p.set_placement('r', nodes => '{a}')});
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;

my $spills = 'SELECT count(DISTINCT md5(repeat(v, id)) || repeat(v, 10000)) FROM r';
like($g->sql_as('eve', 'b', $spills), qr/53400/, 'temp_file_limit holds');
is($g->sql('b', $spills), 1000, 'for that role only');

# Nothing can cancel this search.
my $bob = $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'bob' ]);
my $computing = q{SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE relation = 'r'::regclass AND backend_type = 'client backend'};
is($bob->query_safe('SELECT count(*) FROM r; SELECT max(id) FROM r'), "1000\n1000", 'one connection is enough for queries in turn');
my $search = q{SET statement_timeout = '2s'; SELECT count(*) FROM r WHERE strpos(repeat(v, 4000000), 'b' || repeat(v, 2000000)) > 0};
$bob->query($search) for 1 .. 3;
ok($g->eventually('a', "SELECT ($computing) <= 1"), 'a role ties up no more processes than its CONNECTION LIMIT');
is($g->sql('b', 'SELECT count(*) FROM r'), 1000, 'and other roles can read');
$bob->quit;
$g->node('a')->stop('immediate');
done_testing();
