# "replp2p check" ranks its findings, learns from pg_stat_statements, and prints commands that work.
use strict;
use warnings;

use JSON::PP;
use Replp2p;
use Replp2p::Program;
use Test::More;

my $g = Replp2p->group(['a'], conf => "shared_preload_libraries = 'replp2p, pg_stat_statements'\n", schema => <<'SQL');
CREATE TABLE "Repo" (id bigint PRIMARY KEY, num_stars int, "it's_count" bigint NOT NULL, stock int CHECK (stock >= 0));
INSERT INTO "Repo" VALUES (1, NULL, 0, 0);
CREATE TABLE issue_index (repo bigint PRIMARY KEY, max_index bigint);
CREATE TABLE doc (id bigint PRIMARY KEY, a int, b int, c int, d int);
CREATE TABLE task (id bigint PRIMARY KEY);
CREATE TABLE log (line text); INSERT INTO log VALUES ('x');
DO $$BEGIN FOR i IN 1..12 LOOP EXECUTE format('CREATE TABLE u%s (id bigint PRIMARY KEY, v text UNIQUE)', i); END LOOP; END$$;
SQL
my @check = ('check', '-d', $g->node('a')->connstr('postgres'));

# Return the objects of each check, in the order of the checks.
sub found
{
	return join '; ', map { "$_->{check_name}: @{ $_->{objects} }" =~ s/public\.//gr }
	  grep { $_->{check_name} ne 'unique_keys' } @{ decode_json(program(@check, '--json')->{out}) };
}

$g->sql('a', q{INSERT INTO u7 VALUES (1, 'x'); INSERT INTO log VALUES ('y'); SELECT pg_stat_force_next_flush()});
is(found(), q{numbers: issue_index.max_index; counters: "Repo"."it's_count" "Repo".num_stars "Repo".stock},
	'it guesses from names, and leaves out a table that only gets inserts');
my $worst = program(@check)->{out};
like($worst, qr/public\.u7_v_key,.* and\s+4\s+more.*--all also shows 4/s, 'it shows ten findings, and tables with writes first');
is(scalar(() = program(@check, '--all')->{out} =~ /_v_key/g), 12, '--all shows the others');

$g->sql('a', join "\n", $worst =~ /^((?:UPDATE|ALTER|SELECT) .*)$/mg);
is(found(), 'numbers: issue_index.max_index; counters: "Repo".stock', 'its commands work, and what they mend is left out');

$g->sql('a', $_) foreach 'CREATE EXTENSION pg_stat_statements',
  'UPDATE "doc" SET "a" = COALESCE("doc"."a", 0) + 1, id = id WHERE id = 1',
  'UPDATE public.doc SET b = b + 1 WHERE id = 1 AND b = 7',
  'INSERT INTO doc (id, c) SELECT 1, coalesce(max(c), 0) + 1 FROM doc',
  'INSERT INTO doc (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET d = doc.d + 1 RETURNING d',
  'SELECT id FROM task LIMIT 1 FOR UPDATE SKIP LOCKED';
is(found(), 'numbers: doc.c doc.d issue_index.max_index; job_queues: task; counters: doc.a "Repo".stock; version_columns: doc.b',
	'statements show what names do not, and rank higher');

$g->sql('a', <<'SQL');
CREATE TABLE p (id bigint PRIMARY KEY); CREATE TABLE fixed (id bigint PRIMARY KEY); INSERT INTO fixed VALUES (1);
CREATE TABLE "C" (id bigint PRIMARY KEY, "P" bigint REFERENCES p, q bigint REFERENCES p, r bigint REFERENCES p, f bigint REFERENCES fixed);
CREATE INDEX ON "C" (id, "P"); CREATE INDEX ON "C" (q) WHERE q IS NOT NULL; CREATE INDEX ON "C" (r) WHERE r > 0;
CREATE TABLE parts (id bigint PRIMARY KEY, p bigint REFERENCES p) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT;
CREATE TABLE bag (p bigint REFERENCES p); CREATE INDEX ON bag (p);
SELECT pg_stat_force_next_flush();
SQL
like(found(), qr/ foreign_keys: bag; unindexed_keys: "C"."C_P_fkey" "C"."C_r_fkey" parts.parts_p_fkey$/,
	'of foreign keys, it names those that are not enforced, or cost a scan');
$g->sql('a', join "\n", program(@check, '--all')->{out} =~ /^(CREATE INDEX .*)$/mg);
unlike(found(), qr/unindexed_keys/, 'its indexes end that');

$g->stop;
done_testing();
