# The text of a value ends at a zero byte. Other nodes must not take the rest for a value, which could be another role's key.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED, schema => <<'SQL');
CREATE EXTENSION citext; CREATE TYPE pair AS (x int, t varchar); CREATE DOMAIN word AS text;
CREATE TYPE span AS RANGE (subtype = text, collation = "C");
CREATE FUNCTION zero() RETURNS text RETURN 0::"char"::bpchar::text;
CREATE TABLE marks (id int PRIMARY KEY, v text);
SQL
my @cases = ([ jsonb => q{jsonb_set('{}', ARRAY[%s], '1')} ], [ 'jsonb[]' => q{ARRAY[NULL, jsonb_set('{}', ARRAY[%s], '1')]} ],
	[ span => q{span('a', %s)} ], [ pair => 'ROW(1, %s)' ], [ 'word[]' => 'ARRAY[%s]' ], [ citext => q{replace(%s, zero(), '2' || zero())::citext} ]);
my $n = 0;

foreach my $case (@cases)
{
	my ($type, $value) = @$case;

	$n++;
	$g->ddl(sprintf("CREATE TABLE t$n (k $type PRIMARY KEY, who text); INSERT INTO t$n VALUES ($value, 'victim')", q{'id'}));
	$g->sql('a', sprintf("INSERT INTO t$n VALUES ($value, 'other')", q{'id' || zero()}));
	$g->ddl("INSERT INTO marks VALUES ($n)");
	is($g->sql('b', "SELECT who FROM t$n"), 'victim', "a key of type $type does not arrive without its end");
}
is($g->sql('a', 'SELECT skipped_changes FROM replp2p.stat_capture'), $n, 'the changes are reported');
$g->ddl(q{CREATE TABLE pages (x xml); INSERT INTO pages VALUES (xmlparse(content 'ab' || zero() || 'cd')); INSERT INTO marks VALUES (0)});
is($g->sql('b', 'SELECT count(*) FROM pages'), 0, 'nor does a part of an xml value arrive');
like($g->sql_as($g->sql('a', 'SELECT current_user'), 'a', q{SELECT replp2p.verify('t1')}), qr/zero byte/, 'verify() does not take them for equal');

$g->ddl('CREATE TABLE docs (id int PRIMARY KEY, v text, doc jsonb)');
$g->write_at_once(a => q{INSERT INTO docs VALUES (1, zero(), jsonb_set('{}', ARRAY[zero()], '1'))}, b => q{INSERT INTO docs VALUES (1, 'b')});
ok($g->eventually('a', q{SELECT v = 'b' FROM docs}), 'such a row does not hold up a change of another node');
done_testing();
