# ALTER TYPE converts displaced rows also if their column is renamed meanwhile.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
CREATE TYPE m.e AS ENUM ('x'); CREATE TABLE m.u (id int PRIMARY KEY, u int UNIQUE, victim m.e);
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', "INSERT INTO m.u VALUES (1, 1, 'x')");
$g->sql('b', "INSERT INTO m.u VALUES (2, 1, 'x')");
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
my ($one, $two) = map { $g->node('a')->background_psql('postgres', on_error_stop => 0) } 1, 2;
$one->query('SET SESSION AUTHORIZATION mallory; BEGIN; ALTER TABLE m.u RENAME victim TO other');
$two->query_until(qr/go/, "SET SESSION AUTHORIZATION mallory;\n\\echo go\nALTER TYPE m.e RENAME VALUE 'x' TO 'y';\n");
$g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query ~ '^ALTER TYPE' AND wait_event_type = 'Lock'}) or die;
eval { $one->query('COMMIT'); $two->query('SELECT 1') };
eval { $_->quit } for $one, $two;
$g->sync;
$g->sql('a', 'DELETE FROM m.u');
ok($g->eventually($_, q{SELECT count(*) = 1 FROM m.u WHERE id = 1 AND other = 'y'}), "the displaced row returns with the new label on $_")
  foreach qw(a b);
done_testing();
