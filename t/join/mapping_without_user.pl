# A user mapping does not lead to a more powerful remote role after a join.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE reader LOGIN; CREATE EXTENSION postgres_fdw;
CREATE TABLE docs (body text PRIMARY KEY); INSERT INTO docs VALUES ('secret');
ALTER TABLE docs ENABLE ROW LEVEL SECURITY; GRANT SELECT ON docs TO reader;
SQL
my ($host, $port) = ($g->node('a')->host, $g->node('a')->port);
$g->sql('a', <<"SQL");
CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$host', port '$port', dbname 'postgres');
CREATE USER MAPPING FOR current_user SERVER s OPTIONS (user 'reader');
CREATE FOREIGN TABLE f (body text) SERVER s OPTIONS (table_name 'docs');
CREATE VIEW v AS TABLE f; GRANT SELECT ON v TO mallory;
SQL
$g->add_cluster('b');
$g->sql('b', 'CREATE ROLE mallory LOGIN');
$g->join('b', 'a');
unlike(($g->node($_)->psql('postgres', 'TABLE v', extra_params => [ '-U', 'mallory' ]))[1], qr/secret/, "$_: she reads no hidden row") for qw(a b);
is($g->sql('b', 'SELECT umoptions FROM pg_user_mapping'), '{user=reader}', 'the options are copied');
done_testing();
