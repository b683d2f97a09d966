# A value fits into its index and its table on all nodes if its writer has copied it in a compressed form.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN;
CREATE TABLE person (id int PRIMARY KEY, last text, first text); CREATE INDEX ON person (last, first);
CREATE TABLE external (id int PRIMARY KEY, v text); ALTER TABLE external ALTER v SET STORAGE EXTERNAL; CREATE INDEX ON external (v);
CREATE TABLE plain (id int PRIMARY KEY, v text, w text); ALTER TABLE plain ALTER v SET STORAGE PLAIN;
GRANT INSERT ON person, external, plain TO eve;
SQL

# Only pglz can compress this text. lz4 skips more and more bytes while it finds no repetition.
my (%tried, %seen, @letters);
my @alphabet = ('a' .. 'z', 'A' .. 'Z');

srand 1;
for (my ($at, $step, $n) = (1, 1, 64); $at < 5600; $at += $step, $step = $n++ >> 6) { $tried{$at} = 1 }
foreach my $i (0 .. 5599)
{
	$letters[$i] = $i < 900 ? $alphabet[ rand @alphabet ] : $letters[ $i - 900 ];
	$letters[$i] = $alphabet[ rand @alphabet ] while ($i == 3 || $tried{ $i - 3 }) && $seen{ join '', @letters[ $i - 3 .. $i ] }++;
}
$g->ddl(q{DO 'BEGIN ALTER TABLE person ALTER last SET COMPRESSION lz4; EXCEPTION WHEN feature_not_supported THEN END'});
$g->sql('a', sprintf(q{CREATE TEMP TABLE by_pglz AS SELECT '%s'::text; INSERT INTO person SELECT 2, * FROM by_pglz}, join '', @letters));

# Neither an index nor these tables would compress the values.
unlike($g->sql_as('eve', 'a', <<'SQL'), qr/ERROR/, 'the origin takes the rows');
CREATE TEMP TABLE short (v text, noise text); ALTER TABLE short ALTER noise SET STORAGE PLAIN;
INSERT INTO short SELECT repeat('x', 490), string_agg(md5(i::text), '') FROM generate_series(1, 80) i;
INSERT INTO person SELECT 1, * FROM short;
CREATE TEMP TABLE long AS SELECT repeat('x', 100000);
INSERT INTO plain SELECT 1, * FROM long; INSERT INTO plain VALUES (2, repeat('x', 8000), repeat('y', 8000));
INSERT INTO external SELECT 1, * FROM long;
SQL
$g->eventually('b', 'SELECT EXISTS (TABLE external) OR EXISTS (TABLE replp2p.failed_changes)') or die;
is($g->sql('b', 'SELECT error_message FROM replp2p.failed_changes'), '', 'no change fails');

$g->add_cluster('c');
is(eval { $g->join('c', 'a'); '' } // $@, '', 'a node can join');
$g->same($_) for qw(person external plain);
is($g->sql($_, 'SELECT pg_column_size(v) FROM plain WHERE id = 2'), 8004, "a value that fits stays plain on $_") for qw(b c);
done_testing();
