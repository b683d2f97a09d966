# A membership that a rejoin takes from the list of roles does not apply to old rows.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE readers; GRANT CREATE ON SCHEMA public TO mallory;
CREATE TABLE secret (v text PRIMARY KEY); INSERT INTO secret VALUES ('hunter2'); GRANT SELECT ON secret TO readers;
SET ROLE mallory; CREATE TABLE t (x int PRIMARY KEY);
SQL
my $port = $g->node('a')->port;
$g->ddl(<<"SQL");
SET ROLE mallory;
CREATE FUNCTION f(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN x / (current_setting(''port'')::int - $port); END';
ALTER TABLE t ADD UNIQUE (x); CREATE INDEX ON t (f(x));
SQL
$g->eventually($_, 'SELECT bool_and(indisvalid) FROM pg_index') foreach 'a', 'b';
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'DELETE FROM secret; GRANT readers TO mallory');
$g->sql_as('mallory', 'b', 'INSERT INTO t VALUES (1);' . 'ALTER TABLE t SET (fillfactor = 50); ALTER TABLE t RESET (fillfactor);' x 30);
$g->lose_slot('a');
$g->node('a')->stop;
$g->sql('b', q{SELECT replp2p.evict_node('a')});
$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_log WHERE command ~ 'GRANT readers'}) or die 'not forgotten';
my $invite = $g->sql('b', 'SELECT replp2p.create_invite()');
$g->node('a')->start;
$g->sql('a', "SELECT replp2p.rejoin('$invite')");
eval { $g->ready('a') };
like($@, qr/division by zero/, 'her index holds up the copy');
unlike($g->sql_as('mallory', 'a', 'TABLE secret'), qr/hunter2/, 'she cannot read the deleted row');
done_testing();
