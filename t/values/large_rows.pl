# A statement cannot store a row that is too large to be sent. Other nodes would get half of its transaction.
use strict;
use warnings;
use Test::More;
use Replp2p;

# Six copies of the value in "big" are too large.
my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, a text, b text, c text, d text, e text, f text);
CREATE TABLE child () INHERITS (t);
CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY LIST (id);
CREATE TABLE rest PARTITION OF p DEFAULT;
CREATE UNLOGGED TABLE local (LIKE t);
CREATE UNLOGGED TABLE big (v text);
CREATE FUNCTION copies() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.f = NEW.a; RETURN NEW; END';
CREATE TRIGGER copies BEFORE INSERT ON rest FOR EACH ROW EXECUTE FUNCTION copies();
CREATE TABLE docs (id int PRIMARY KEY, doc jsonb);
SQL
$g->sql('a', q{INSERT INTO big SELECT repeat(repeat('x', 10000), 9000); INSERT INTO t VALUES (1)});

like($g->sql_as('postgres', 'a', $_), qr/too large to be replicated/, s/\n.*//sr)
  foreach 'INSERT INTO t SELECT 2, v, v, v, v, v, v FROM big',
  'UPDATE t SET (a, b, c, d, e, f) = (v, v, v, v, v, v) FROM big',
  'MERGE INTO t USING big ON false WHEN NOT MATCHED THEN INSERT VALUES (3, v, v, v, v, v, v)',
  'CREATE TABLE n (a, b, c, d, e, f) AS SELECT v, v, v, v, v, v FROM big',
  "COPY docs FROM STDIN; -- long numbers\n1\t[" . '1e131071,' x 4200 . "1]\n\\.\n",
  'WITH w AS (INSERT INTO p SELECT 1, v, v, v, v, v FROM big) SELECT',
  q{INSERT INTO docs VALUES (1, ('[' || repeat('1e131071,', 4200) || '1]')::jsonb)};

is($g->sql('a', 'INSERT INTO local SELECT 1, v, v, v, v, v, v FROM big RETURNING id'), 1, 'a table that is not replicated takes it');
$g->sql('a', q{SET client_encoding = LATIN1; INSERT INTO docs SELECT 2, to_jsonb(repeat(convert_from('\xe282ac', 'UTF8'), 100000))});
$g->sync;
$g->same('docs', 'a smaller value arrives, even if its client could not read it');
is($g->sql('a', 'SELECT skipped_changes FROM replp2p.stat_capture'), 0, 'capture has left nothing out');
done_testing();
