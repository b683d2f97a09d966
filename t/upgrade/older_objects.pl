# What the library does while the SQL objects are those of 0.2.0, and after ALTER EXTENSION ... UPDATE.
use strict;
use warnings;

use Replp2p;
use Test::More;

my $g = Replp2p->group([qw(a b)], version => '0.2.0',
	schema => join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, v text);" } qw(dropped narrowed truncated));
my $LOST = q{SELECT string_agg(message || (lost_row ->> 'v'), ' ' ORDER BY message) FROM replp2p.conflicts};

$g->ddl_at_once(b => join('', map { "INSERT INTO $_ VALUES (1, '!');" } qw(dropped narrowed truncated)),
	a => 'DROP TABLE dropped; ALTER TABLE narrowed DROP v; TRUNCATE truncated');
foreach my $name ($g->names)
{
	is($g->sql($name, $LOST), 'public.dropped! public.narrowed! public.truncated!', "$name keeps lost rows");
	like($g->findings($name, 'conflicts'), qr/public\.dropped .*public\.narrowed .*public\.truncated /, 'and names their tables');
}
is($g->sql('a', 'SELECT replp2p.acknowledge_conflicts()'), 3, 'the rows can be acknowledged');

$g->sql_all('ALTER EXTENSION replp2p UPDATE');
is($g->sql('b', $LOST), 'public.dropped! public.narrowed! public.truncated!', 'the rows are still there');
is($g->findings('a', 'conflicts'), '', 'a has no warning');
isnt($g->findings('b', 'conflicts'), '', 'b still has one');
done_testing();
