# replp2p simplifies USING again, before the rewrite and after the command. Its functions cannot alter the table then.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON DATABASE postgres TO mallory; SET ROLE mallory;
CREATE SCHEMA m;
CREATE FUNCTION m.v() RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	IF nextval('pg_temp.calls') = current_setting('x.call')::int THEN EXECUTE current_setting('x.nested'); END IF;
	RETURN 1;
END$$;
CREATE FUNCTION m.f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.v(); END';
CREATE TABLE m.t (id int PRIMARY KEY, x int, y text); INSERT INTO m.t VALUES (1, 1, 'a');
SQL
my $node = $g->node('a');

sub survives
{
	my ($call, $outer, $inner, $what) = @_;
	my ($status) = $node->psql('postgres', <<"SQL");
SET SESSION AUTHORIZATION mallory; CREATE TEMP SEQUENCE calls; SET x.call = $call; SET x.nested = '$inner';
BEGIN; ALTER TABLE m.t $outer; ROLLBACK;
SQL
	return if isnt($status, 2, $what);
	$node->stop('immediate', fail_ok => 1);
	$node->start;
	$g->ready('a');
}

survives(2, 'ALTER x TYPE int USING x + m.f()', 'ALTER TABLE m.t ALTER y TYPE int USING 1000000000; ALTER TABLE m.t ALTER id TYPE text',
	'no crash if other columns get other types before the rewrite');

$g->sql('a', 'CREATE TABLE becomes_view (n int)');
like(($node->psql('postgres', 'CREATE RULE "_RETURN" AS ON SELECT TO becomes_view DO INSTEAD SELECT 1 AS n'))[2],
	qr/ERROR.*ON SELECT/, 'no rule turns a table into a view');
done_testing();
