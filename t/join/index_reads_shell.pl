# The function of an index that a join builds sees no row that a view hides by a placed table.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'secret');
CREATE TABLE sealed (id int PRIMARY KEY); INSERT INTO sealed VALUES (1);
CREATE VIEW open_docs WITH (security_barrier) AS SELECT * FROM docs d WHERE NOT EXISTS (SELECT FROM sealed s WHERE s.id = d.id);
GRANT SELECT ON open_docs TO mallory;
SET ROLE mallory;
CREATE FUNCTION m.peek(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	RAISE LOG 'she sees <%>', (SELECT body FROM public.open_docs); RETURN '';
	EXCEPTION WHEN OTHERS THEN RAISE LOG 'she sees <%>', SQLERRM; RETURN ''; END$$;
CREATE TABLE m.t (id int PRIMARY KEY); INSERT INTO m.t VALUES (1); CREATE INDEX ON m.t (m.peek(id));
SQL
$g->sql('a', "SELECT replp2p.set_placement('sealed', nodes => '{a}')");
my $node = $g->add_cluster('b');
$g->join('b', 'a');
my $seen = sub { join ',', slurp_file($node->logfile) =~ /LOG: +she sees <(.*)>/g };
unlike($seen->(), qr/secret/, 'in the join');
my $before = length $seen->();
$g->sql('a', 'INSERT INTO m.t VALUES (2)');
$g->sync;
unlike(substr($seen->(), $before), qr/secret/, 'in apply');
is($g->sql('b', 'SET ROLE mallory; TABLE open_docs'), '', 'as a client');
done_testing();
