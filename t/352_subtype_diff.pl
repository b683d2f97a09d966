# GiST calls the subtype_diff of a range type where nothing can cancel it. Apply does not depend on that function.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE mallory; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
CREATE FUNCTION m.diff(a int, b int) RETURNS float8 IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	WHILE current_setting('session_replication_role') = 'replica' LOOP PERFORM pg_sleep(0.1); END LOOP;
	RETURN a - b;
END$$;
CREATE TYPE m.r AS RANGE (subtype = int, subtype_diff = m.diff);
CREATE TABLE m.t (r m.r); CREATE INDEX ON m.t USING gist (r);
SQL

$g->sql('a', 'INSERT INTO m.t SELECT m.r(i, i + 10) FROM generate_series(1, 2000) i');
my $arrived = ok($g->eventually('b', 'SELECT count(*) = 2000 FROM m.t'), 'the rows arrive');
is($g->sql('b', 'SET enable_seqscan = off; SELECT count(*) FROM m.t WHERE r @> 1000'), 10, 'and the index finds them') if $arrived;
done_testing();
