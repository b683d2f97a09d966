# Code in a worker gets no answer from rows that are incomplete: not during rejoin(), and not from a shell,
# whoever owns the code. The checks of foreign keys go on.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE EXTENSION tablefunc;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (0, NULL);
GRANT REFERENCES ON docs TO mallory;
SET ROLE mallory;
CREATE TABLE m.t (id int PRIMARY KEY, doc int); INSERT INTO m.t VALUES (0, 0);
CREATE UNLOGGED TABLE m.kept (body text);
CREATE FUNCTION m.keep() RETURNS bool LANGUAGE plpgsql AS 'BEGIN INSERT INTO m.kept SELECT body FROM public.open_docs; RETURN true; END';
RESET ROLE;
CREATE TABLE sealed (id int PRIMARY KEY);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs WHERE id NOT IN (TABLE sealed);
GRANT SELECT ON open_docs TO mallory;
CREATE TABLE checked (id int PRIMARY KEY); INSERT INTO checked VALUES (2);
CREATE FUNCTION in_sql(int) RETURNS bool RETURN $1 NOT IN (TABLE sealed);
CREATE FUNCTION in_plpgsql(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN $1 NOT IN (TABLE public.sealed); END';
CREATE FUNCTION in_c(text) RETURNS bool RETURN (SELECT count(*) >= 0 FROM crosstab2($1));
SQL
my $she = 'SET SESSION AUTHORIZATION mallory';

# An old row violates the new constraint, so rejoin() empties the table by which the view hides rows.
$g->sql('b', "INSERT INTO sealed VALUES (1), (-1); INSERT INTO docs VALUES (1, 'secret')");
$g->sync;
$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->sql('b', 'DELETE FROM sealed WHERE id < 0; ALTER TABLE sealed ADD CHECK (id > 0)');
$g->sql('b', "$she; ALTER TABLE m.t ADD FOREIGN KEY (doc) REFERENCES docs; ALTER TABLE m.t ADD CHECK (m.keep())");
$g->lose_slot('a');
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->ready('a');
is($g->sql('a', 'SELECT count(*) FROM m.t'), 1, 'her commands do not stop rejoin()');
unlike($g->sql('a', "$she; TABLE m.kept"), qr/secret/, 'her code has seen no hidden row');

$g->sync;
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
$g->eventually('b', "SELECT pg_relation_size('sealed') = 0") or die;
my $n = 0;
foreach my $case (
	[ 'RESET ROLE', 'checked', 'in_sql(id)' ],
	[ 'RESET ROLE', 'checked', 'in_plpgsql(id)' ],
	[ 'RESET ROLE', 'checked', q{query_to_xml('TABLE sealed', true, true, '') IS NOT NULL} ],
	# this text begins like the server's check of a foreign key
	[ $she, 'm.t', q{in_c('SELECT fk.body, body, body FROM public.open_docs fk')} ])
{
	my ($role, $table, $condition) = @$case;
	my $name = 'k' . ++$n;

	$g->sql('a', "$role; ALTER TABLE $table ADD CONSTRAINT $name CHECK ($condition)");
	$g->sync;
	is($g->sql('b', "SELECT convalidated FROM pg_constraint WHERE conname = '$name'"), 'f', "a shell does not validate $condition");
}
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a,b}')");
ok($g->eventually('b', "SELECT bool_and(convalidated) FROM pg_constraint WHERE conname IN ('k1', 'k2', 'k4')"), 'a replica does');
done_testing();
