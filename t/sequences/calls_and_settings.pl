# Neither many calls of setval(), nor the output settings of a writer, hold up other nodes.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE SEQUENCE s; GRANT UPDATE ON s TO eve;
CREATE TABLE blobs (b bytea, n int) PARTITION BY LIST (n); CREATE TABLE part PARTITION OF blobs DEFAULT;
CREATE UNIQUE INDEX ON part (md5(b::text));
CREATE TABLE floats (f float8, s text GENERATED ALWAYS AS (f::text) STORED);
CREATE TABLE keyed (b bytea) PARTITION BY LIST ((b::text)); CREATE TABLE leaf PARTITION OF keyed DEFAULT;
GRANT ALL ON blobs, floats, leaf TO eve
SQL

$g->sql_as('eve', 'a', q{SELECT count(setval('s', i * 10000)) FROM generate_series(1, 40) i});
is($g->sql('a', q{SELECT count(*) FROM replp2p.schema_changes WHERE command ~ 'RESTART'}), 2, 'a transaction sends its first and its greatest value');
$g->sync;
cmp_ok($g->sql('b', q{SELECT nextval('s')}), '>', 400000, 'the other node skips all of them');
$g->ddl(q{BEGIN; SAVEPOINT p; SELECT setval('s', 500000); ROLLBACK TO p; SELECT setval('s', 600000); ALTER SEQUENCE s RENAME TO r; COMMIT});
cmp_ok($g->sql('b', q{SELECT nextval('r')}), '>', 600000, 'also after a rollback and a rename');
$g->ddl(q{BEGIN; SELECT setval('r', 700000), setval('r', 800000); ALTER SEQUENCE r RESTART; COMMIT});
cmp_ok($g->sql('b', q{SELECT nextval('r')}), '<', 700000, 'a later RESTART counts');
$g->ddl(q{BEGIN; SAVEPOINT p; ALTER SEQUENCE r RESTART; SELECT setval('r', 900000); ROLLBACK TO p; COMMIT});
cmp_ok($g->sql('b', q{SELECT nextval('r')}), '<', 900000, 'a call that a rollback has undone is not sent');
unlike($g->sql_as('eve', 'a', q{BEGIN; SELECT setval('r', 910000), setval('r', 920000); SET TRANSACTION READ ONLY; COMMIT}),
	qr/ERROR/, 'the transaction can become read-only');

like($g->sql_as('eve', 'a', "SET bytea_output = escape; $_"), qr/bytea_output/, "an expression would differ: $_")
  foreach q{INSERT INTO blobs VALUES ('a')}, q{INSERT INTO leaf VALUES ('a')}, "COPY blobs FROM STDIN;";
like($g->sql_as('eve', 'a', 'SET extra_float_digits = -9; INSERT INTO floats VALUES (pi())'), qr/extra_float_digits/, 'a generated column would differ');
unlike($g->sql_as('eve', 'a', 'SET bytea_output = escape; INSERT INTO floats VALUES (pi())'), qr/ERROR/, 'a setting for other types is allowed');
unlike($g->sql_as('eve', 'a', 'SET extra_float_digits = 0; DELETE FROM floats; TRUNCATE floats'), qr/ERROR/, 'so are commands that store nothing');
done_testing();
