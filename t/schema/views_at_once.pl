# Two nodes replace a view at the same time, and the columns of one definition do not fit the other.
#
# When the older command has arrived, the later ones of the node are run again, and fail. The node goes on, and
# health() names the command.
#
# They also set a comment and a privilege, which need no lock either, and add values to a type. The latest comment
# counts on both nodes, and also on one that joins from the node that has set it, before the earlier comment arrives.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY); CREATE VIEW v AS SELECT 1 AS x; CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE TYPE kind AS ENUM ('x');
SQL
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'CREATE OR REPLACE VIEW v AS SELECT 1 AS x, 2 AS y, 3 AS z');
$g->sql('b', 'CREATE OR REPLACE VIEW v AS SELECT 4 AS x, 5 AS y');
$g->sql('b', 'CREATE OR REPLACE VIEW v AS SELECT 4 AS x, 5 AS y, 6 AS z');
$g->sql('a', 'GRANT SELECT ON t TO PUBLIC; COMMENT ON FUNCTION f() IS $$of a$$');
$g->sql('b', $_) foreach 'REVOKE SELECT ON t FROM PUBLIC', 'GRANT SELECT ON t TO PUBLIC', 'COMMENT ON FUNCTION f() IS $$of b$$';
$g->sql('b', 'COMMENT ON TABLE t IS $$of b$$');
$g->sql('a', 'COMMENT ON TABLE t IS $$of a$$');
$g->sql($_, "SET replp2p.ddl_lock = off; ALTER TYPE kind ADD VALUE '$_'") foreach 'a', 'b';
$g->add_cluster('c');
$g->join('c', 'a');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sql($_, "INSERT INTO t VALUES (ascii('$_'))") foreach 'a', 'b';
$g->sync;
$g->same('t', 'rows are replicated');
is($g->sql($_, q{SELECT obj_description('f()'::regprocedure), relacl::text ~ '\W=r/' FROM pg_class WHERE relname = 't'}), 'of b|t', "the latest comment and privilege count on $_") foreach $g->names;
ok($g->eventually('a', q{SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'schema' AND detail ~ 'cannot drop columns from view'}),
	'health() names the command that does not fit') or diag($g->findings('a', 'schema'));
is($g->sql($_, q{SELECT obj_description('t'::regclass), string_agg(enumlabel, ' ' ORDER BY enumlabel) FROM pg_enum WHERE enumtypid = 'kind'::regtype}),
	'of a|a b x', "$_ has the latest comment, and both values") foreach $g->names;
unlike(slurp_file($g->node($_)->logfile), qr/terminated by signal/, "no process of $_ has crashed") foreach 'a', 'b';

done_testing();
