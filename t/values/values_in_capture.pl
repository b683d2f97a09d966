# No value that a client can store stops capture, and no lock on its type makes capture wait.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED, schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE vectors (id int PRIMARY KEY, v oidvector);
CREATE TABLE pair (n int PRIMARY KEY, gone int, word text);
ALTER TABLE pair DROP gone;
CREATE DOMAIN good_pair AS pair;
CREATE TYPE pairs AS RANGE (subtype = pair, multirange_type_name = many_pairs);
CREATE TYPE nest AS (p good_pair, list pair[], boxes box[]);
CREATE TYPE nothing AS ();
CREATE TABLE typed (id int PRIMARY KEY, p pair, list good_pair[], r pairs, m many_pairs, n nest[], e nothing);
SQL

# The lock is taken before capture first meets the type.
my $rows = <<'SQL';
INSERT INTO typed
SELECT n, p, ARRAY[[p, NULL], [q, p]]::good_pair[], pairs(p, q, '(]'), many_pairs(pairs(NULL, p), pairs(q, NULL)),
	ARRAY[ROW(p, ARRAY[p, q], '{(1,1),(0,0);(2,2),(0,0)}')::nest], ROW()::nothing
FROM unnest(ARRAY['plain', '', NULL, 'NULL', 'a "b" \c', '(,)', '[{}]', E'\n', repeat('long', 5000)]) WITH ORDINALITY w (word, n),
	LATERAL (SELECT ROW(n, word)::pair p, ROW(100, word)::pair q) x;
INSERT INTO typed VALUES (20, NULL, '{}', 'empty', '{}', '[3:4]={NULL,"(,,)"}'), (21, '(,)', NULL, '(,)', '{(,)}', NULL);
SQL
$g->set('a', 'synchronous_standby_names', 'replp2p');
my $client = $g->client('a', '', 'psql', '-X', '-c', "$rows LOCK pair");
ok($g->eventually('b', 'SELECT count(*) = 11 FROM typed'), 'a synchronous commit that has locked the type of its rows is captured')
  or die 'capture waits';
is($g->succeeded($client), 1, 'and returns');
$g->set('a', 'synchronous_standby_names', undef);
is($g->sql('b', 'TABLE typed ORDER BY id'), $g->sql('a', 'TABLE typed ORDER BY id'), 'the values arrive unchanged');

SKIP:
{
	my $broken = q{trim_array('1 2'::oidvector, 2)};

	skip 'this server can print the value', 3 if $g->node('a')->psql('postgres', "SELECT $broken") == 0;
	$g->sql('a', "INSERT INTO vectors VALUES (1, $broken), (2, '1 2'); INSERT INTO t VALUES (1)");
	ok($g->eventually('b', 'SELECT count(*) = 1 FROM t'), 'a value that the server cannot print stops no other row');
	is($g->sql('a', q{SELECT status FROM replp2p.health() WHERE check_name = 'tables'}), 'WARNING', 'health() reports it');
	like(slurp_file($g->node('a')->logfile), qr/a change of table "public.vectors" was not replicated/, 'and the log names the table');
}

done_testing();
