# A role without tables can choose when its command succeeds on another node. That gives nobody a right, and stops no rows.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE keeper LOGIN; CREATE ROLE limited; CREATE ROLE former; CREATE ROLE eve LOGIN;
GRANT CONNECT ON DATABASE postgres TO limited, former;
CREATE SCHEMA other; GRANT USAGE ON SCHEMA other TO keeper; CREATE SCHEMA e AUTHORIZATION eve;
CREATE TABLE other.u (id int PRIMARY KEY);
CREATE VIEW v AS SELECT 1 AS x; CREATE VIEW other.w AS SELECT 1 AS x; CREATE VIEW other.gone AS SELECT 1 AS id;
ALTER VIEW v OWNER TO keeper; ALTER VIEW other.w OWNER TO keeper;
SQL
my $failed = q{FROM replp2p.schema_changes WHERE state = 'failed'};
my $holder = $g->node('b')->background_psql('postgres', extra_params => [ '-U', 'keeper' ]);

sub may { my ($arguments) = @_; return join ' ', map { $g->sql($_, "SELECT has_table_privilege($arguments)") } 'a', 'b' }

$holder->query_safe('BEGIN; GRANT UPDATE ON other.w TO limited');
$g->sql_as('keeper', 'a', 'GRANT SELECT ON v, other.w TO limited');
$g->ddl('GRANT SELECT ON ALL TABLES IN SCHEMA public TO keeper');
$g->ddl('CREATE TABLE secret (id int PRIMARY KEY); GRANT DELETE ON v, other.u TO former; DROP OWNED BY former');
$holder->query_safe('ROLLBACK');
ok($g->eventually('b', "SELECT count(*) = 0 $failed"), 'her GRANT succeeds late');
is(may(q{'keeper', 'secret', 'SELECT'}), 'f f', 'a GRANT for a schema does not reach a later table');
is(may(q{'former', 'other.u', 'DELETE'}), 'f f', 'DROP OWNED stays in force');

$g->ddl_alone('b', 'CREATE VIEW obstacle AS TABLE other.gone');
$g->sql('a', 'DROP VIEW other.gone');
$g->sql('a', 'CREATE TABLE IF NOT EXISTS other.gone (id int PRIMARY KEY); INSERT INTO other.gone VALUES (7)');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'blocked' AND command ~ 'IF NOT EXISTS'}),
	'IF NOT EXISTS waits for a DROP that has failed');
$g->ddl_alone('b', 'DROP VIEW obstacle');
$g->sync;
is($g->sql('b', 'TABLE other.gone'), 7, 'and then creates its table');

$holder->query_safe('BEGIN; GRANT UPDATE ON other.w TO limited');
$g->sql_as('keeper', 'a', 'REVOKE SELECT ON v, other.w FROM limited');
$g->ddl('GRANT INSERT ON ALL TABLES IN SCHEMA public TO keeper; CREATE TABLE later (id int PRIMARY KEY)');
$holder->quit;
ok($g->eventually('b', "SELECT count(*) = 1 $failed AND error ~ 'a later schema change'"), 'her REVOKE is left to an administrator');
is(may(q{'keeper', 'later', 'INSERT'}), 'f f', 'so the later GRANT does not run again');

$g->ddl('CREATE VIEW other.late AS SELECT 1 AS x; ALTER VIEW other.late OWNER TO keeper');
$holder = $g->node('b')->background_psql('postgres', extra_params => [ '-U', 'keeper' ]);
$g->ddl('CREATE VIEW other.held AS SELECT 1 AS x; ALTER VIEW other.held OWNER TO keeper; GRANT SELECT ON other.late, other.held TO limited');
$holder->query_safe('BEGIN; GRANT UPDATE ON other.held TO limited');
$g->sql_as('keeper', 'a', 'REVOKE SELECT ON other.late, other.held FROM limited');
$g->ddl('GRANT DELETE ON other.late TO former; DROP OWNED BY former');
$holder->query_safe('ROLLBACK');
ok($g->eventually('b', "SELECT count(*) = 0 $failed AND command ~ 'other.late' AND error !~ 'a later schema change'"), 'her command is retried');
is(may(q{'former', 'other.late', 'DELETE'}), 'f f', 'a GRANT for the same object does not run again either');

$holder->quit;

$g->ddl('GRANT SELECT ON secret TO former');
$g->ddl_at_once(a => 'DROP OWNED BY former', b => 'GRANT UPDATE ON other.u TO former, limited');
is(may(q{'former', 'other.u', 'UPDATE'}), 'f f', 'DROP OWNED wins against a concurrent GRANT');
is(may(q{'limited', 'other.u', 'UPDATE'}), 't t', 'other grantees keep the privilege');
$g->sql('b', 'GRANT UPDATE ON other.u TO former');
$g->sync;
is(may(q{'former', 'other.u', 'UPDATE'}), 't t', 'a later GRANT holds');

like($g->sql_as('peer', 'a', q{ALTER ROLE CURRENT_USER PASSWORD 'x'}), qr/42501/, 'the role for peers cannot lock the other nodes out');

$g->sql_as('eve', 'a', <<'SQL');
CREATE TABLE e.t (id int PRIMARY KEY, a int, g int GENERATED ALWAYS AS (a) STORED);
ALTER TABLE e.t DROP a CASCADE, ADD IF NOT EXISTS g int NOT NULL DEFAULT 5;
SQL
is($g->sql('a', q{SELECT attnotnull, atthasdef FROM pg_attribute WHERE attrelid = 'e.t'::regclass AND attname = 'g'}), 't|t',
	'the early check of privileges keeps the constraints of a column that is dropped and added');

$g->sync;
$g->ddl_at_once(a => 'SET ROLE eve; DROP OWNED BY eve', b => 'SET ROLE keeper; GRANT SELECT (x) ON other.held TO eve');
is($g->sql('b', q{SELECT to_regnamespace('e') IS NULL, count(*) FROM pg_shdepend WHERE refclassid = 0}), 't|0',
	"her GRANT for a column does not stop another role's DROP OWNED");

done_testing();
