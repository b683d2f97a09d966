# Apply takes two keys for the same one exactly if they are equal. The hash functions of the server
# cannot decide that: they give 2 and 2 << 32 the same hash, and 5.0 and -5.0.
use strict;
use warnings;
use Test::More;
use Replp2p;

# The hash function of citext gives these texts the same result, even with two different seeds.
my @colliding = map { pack 'H*', $_ } qw(6a6c7d64747f7f60737d65687c251b365e062906301e7668 6a6c6e64747f7f60737d66687d2519365e061e06011e0f68);

# type, a key, a different key, an equal key
my @cases = (
	[ 'bigint', 2, 2 << 32, 2 ],
	[ 'oid', 4000000000, 1, 4000000000 ],
	[ 'float4', 0, 1, '-0' ],
	[ 'float8', 'NaN', 'Infinity', '-NaN' ],
	[ 'numeric', 5, -5, '5.000000' ],
	[ 'amount', 5, -5, '5.0' ],
	[ 'timestamp', '2000-01-01 00:00:00.000001', '2000-01-01 01:11:34.967296', '2000-01-01 00:00:00.000001' ],
	[ 'interval', '1 us', '4294967296 us', '1 mon -29 days -23:59:59.999999' ],
	[ 'timetz', '00:00:00.000001+0', '01:11:34.967296+0', '00:00:00.000001+0' ],
	[ 'text', 'x' x 3000, 'y' . 'x' x 2999, 'x' x 3000 ],
	[ 'bpchar', 'a', ' a', 'a  ' ],
	[ 'name', 'a', 'b', 'a' ],
	[ 'citext', 'a', 'b', 'A' ],
	[ 'citext', @colliding, uc $colliding[0] ],
	[ 'hstore', 'a=>1', 'a=>2', 'a=>1,a=>1' ],
	[ 'inet', '10.0.0.1/8', '10.0.0.1/9', '10.0.0.1/8' ],
	[ 'tsvector', 'a b', 'a', 'b a' ],
	[ 'tsquery', 'a & (b & c)', 'a & b & c', '(a & (b & c))' ],
	[ 'tsquery[]', '{"a:*B | (!b <2> c | d)",""}', '{"a:*B | !b <2> c | d",""}', '{"a:*B|(!b<2>c|d)",""}' ],
	[ 'tsquery', map { '!(' x $_ . '(a | b) & c' . ')' x $_ } 40, 41, 40 ],
	[ 'mood', 'sad', 'glad', 'sad' ],
	[ 'numeric[]', '{1,NULL}', '{{1,NULL}}', '{1.0,NULL}' ],
	[ 'int[]', '{1}', '[2:2]={1}', '{1}' ],
	[ 'text[]', '{ab,c}', '{a,bc}', '{ab,c}' ],
	[ 'pair', '(5,)', '(-5,)', '(5.0,)' ],
	[ 'numrange', '[5,)', '[-5,)', '[5.0,)' ],
	[ 'nummultirange', '{[5,6]}', '{[-5,6]}', '{[5.0,6]}' ],
	[ 'jsonb', '{"a": [5, true]}', '{"a": [-5, true]}', '{"a": [5.0, true]}' ],
	[ 'jsonb', '1', '[1]', '1.0' ]);

sub for_all { my ($sql) = @_; return join('', map { $sql->($_, @{ $cases[$_] }) } 0 .. $#cases) }

my $g = Replp2p->group([qw(a b)], schema => <<'SQL' . for_all(sub { "CREATE TABLE d$_[0] (k $_[1] PRIMARY KEY); CREATE TABLE e$_[0] (k $_[1] PRIMARY KEY);" }));
CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE DOMAIN amount AS numeric; CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE pair AS (x amount, y text);
CREATE TABLE wide (id int PRIMARY KEY, x int[]);
SQL

# The later delete on b removes the row of a only if it has the same key.
$g->ddl_at_once(
	a => for_all(sub { "INSERT INTO d$_[0] VALUES ('$_[2]'); INSERT INTO e$_[0] VALUES ('$_[2]');" }),
	b => for_all(sub { "INSERT INTO d$_[0] VALUES ('$_[3]'); DELETE FROM d$_[0]; INSERT INTO e$_[0] VALUES ('$_[4]'); DELETE FROM e$_[0];" }));
foreach my $i (0 .. $#cases)
{
	is(join(' ', map { $g->sql($_, "SELECT count(*), (SELECT count(*) FROM e$i) FROM d$i") } qw(a b)), '1|0 1|0', $cases[$i][0]);
}

# A NULL takes one bit in an array, but much more in the history.
$g->ddl_at_once(a => q{INSERT INTO wide VALUES (1, array_fill(NULL::int, '{17000000}'))}, b => 'INSERT INTO wide VALUES (1)');
is($g->sql('a', 'TABLE wide'), '1|', 'a conflict with very many elements is resolved');
done_testing();
