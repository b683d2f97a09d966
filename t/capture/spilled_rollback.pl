# A subtransaction that was rolled back reaches no other node, even if decoding has spilled it to disk.
# Otherwise a refused duplicate would replace the row of another role there. The rest of its transaction arrives whole.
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
$g->sync;
is($g->sql($_, 'SELECT count(*), max(who) FILTER (WHERE id = 5000) FROM t'), '3|admin', "$_ has only committed rows")
  foreach qw(a b);

# Capture is late, so it notices the rollback while it decodes the subtransaction. The server then discards all that
# it has read of the transaction, and with it the news that another session has changed table u.
my $capture = $g->pid('a', 'capture');
$g->ddl('CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE uncached (v text)');
$g->sql('b', 'SET replp2p.replicate_ddl = off; ALTER TABLE u ADD v text');
kill 'STOP', $capture;
$she->query_safe(q{RESET SESSION AUTHORIZATION; BEGIN; SAVEPOINT s; INSERT INTO uncached VALUES ('')});
$g->sql('a', 'SET replp2p.replicate_ddl = off; ALTER TABLE u ADD v text');
$she->query_safe(q{INSERT INTO uncached VALUES (big()); ROLLBACK TO s; INSERT INTO u VALUES (1, 'kept'); COMMIT});
$she->quit;
kill 'CONT', $capture;
$g->sync;
is($g->sql('b', 'TABLE u'), '1|kept', 'a later row has the new column');
done_testing();
