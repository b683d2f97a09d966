# Code in apply creates no materialized view by EXPLAIN ANALYZE.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
SET ROLE mallory;
CREATE TABLE m.u (id int PRIMARY KEY);
CREATE FUNCTION m.make() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
	EXECUTE 'EXPLAIN ANALYZE CREATE MATERIALIZED VIEW m.alone AS SELECT 1'; RETURN NULL; EXCEPTION WHEN OTHERS THEN RETURN NULL; END$$;
CREATE TRIGGER t AFTER INSERT ON m.u FOR EACH ROW EXECUTE FUNCTION m.make(); ALTER TABLE m.u ENABLE REPLICA TRIGGER t;
SQL
my $she = 'SET SESSION AUTHORIZATION mallory';
$g->sql('a', "$she; INSERT INTO m.u VALUES (1)");
$g->sync;
is($g->sql('b', "SELECT to_regclass('m.alone')"), '', 'EXPLAIN ANALYZE changes no schema in apply');
done_testing();
