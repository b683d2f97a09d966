# A subtransaction that was rolled back reaches no other node, even if decoding has spilled it to disk.
# Otherwise a refused duplicate would replace the row of another role there.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE mallory LOGIN;
CREATE TABLE t (id int PRIMARY KEY, who text, v text); INSERT INTO t VALUES (5000, 'admin');
ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (who = current_user);
GRANT INSERT ON t TO mallory;
CREATE FUNCTION big() RETURNS text RETURN (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 320000) n);
SQL

# The first row makes capture read the catalogs, which would tell it of the rollback later. The server then spills
# the subtransaction because of the incomplete TOAST value, and reads more than 4096 changes back in pieces.
my $she = $g->node('a')->background_psql('postgres');
$she->query_safe("SET SESSION AUTHORIZATION mallory; BEGIN; INSERT INTO t VALUES (0, 'mallory', big())");
$g->sql('a', "INSERT INTO t VALUES (-1, 'admin')");
$g->sync;
$she->query_safe(<<'SQL');
DO $$BEGIN
	INSERT INTO t SELECT n, 'mallory', CASE WHEN n = 5000 THEN big() END FROM generate_series(1, 5000) n;
EXCEPTION WHEN unique_violation THEN NULL; END$$; COMMIT
SQL
$she->quit;
$g->sync;
is($g->sql($_, 'SELECT count(*), max(who) FILTER (WHERE id = 5000) FROM t'), '3|admin', "$_ has only committed rows")
  foreach qw(a b);
done_testing();
