# A function that the planner calls can change the key of a shell whose scan is planned already.
# The scan must not take the value of the old key for one of the new key.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA mallory AUTHORIZATION mallory; SET ROLE mallory;
CREATE TABLE t (id bigint PRIMARY KEY, v text NOT NULL);
CREATE FUNCTION run(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN EXECUTE $1; RETURN true; END$$;
CREATE FUNCTION in_planner(text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN mallory.run($1); END$$;
SQL
$g->sql('a', "SELECT replp2p.set_placement('mallory.t', nodes => '{b}')");
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;

foreach my $node (qw(b a))    # b has an ordinary table
{
	my (undef, undef, $error) = $g->node($node)->psql('postgres', <<'SQL', extra_params => [ '-U', 'mallory' ]);
BEGIN;
SELECT (SELECT v FROM t WHERE id = 4096) WHERE in_planner('ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v)');
ROLLBACK;
SQL
	note $error;
	unlike($error, qr/server closed the connection|connection to server was lost/, "$node does not crash");
}
done_testing();
