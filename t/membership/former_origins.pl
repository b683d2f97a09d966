# The replication origins of former members are dropped, even while a member is down, so that a few
# states suffice for any number of replacements. A former member's transaction that arrives after
# that is still applied, and exactly once.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $conf = "max_replication_slots = 4\n" . (Replp2p->major >= 18 ? "max_active_replication_origins = 4\n" : '');
my $g = Replp2p->group([qw(a b c)], conf => $conf, schema => 'CREATE TABLE t (v text)');

sub has_origins
{
	my ($name, $n) = @_;
	return $g->eventually($name, 'SELECT count(*) FROM pg_replication_origin', $n);
}

$g->sql($_, "INSERT INTO t VALUES ('$_')") foreach $g->names;
$g->sync;
$g->node('a')->stop;
$g->sql('c', "INSERT INTO t VALUES ('late')");
$g->eventually('b', 'SELECT count(*) = 4 FROM t') or die;
$g->node($_)->stop foreach 'b', 'c';
$g->node('a')->start;
$g->up('a');
foreach my $round (1 .. 4)
{
	$g->sql('a', "SELECT replp2p.evict_node('c')");
	if ($round == 1)
	{
		ok(has_origins('a', 2), 'the origin is dropped while b is down') or die;
		$g->restart('a', 'immediate');
		$g->up('a');
		$g->node('c')->start;
	}
	$g->sql('c', 'DROP EXTENSION replp2p CASCADE');
	$g->sql('c', 'DROP TABLE t');
	Replp2p::create_extension($g->node('c'));
	$g->{names} = ['a'];
	$g->join('c', 'a');
	$g->sql('c', "INSERT INTO t VALUES ('$round')");
	$g->sync;
}
$g->node('b')->start;
$g->up('b');
push @{ $g->{names} }, 'b';
$g->sync;
foreach my $name ($g->names)
{
	is($g->sql($name, "SELECT string_agg(v, ' ' ORDER BY v) FROM t"), '1 2 3 4 a b c late', "$name has each row once");
	ok(has_origins($name, 3), "$name has the origins of the present members only");
	is($g->findings($name, 'replication_origins'), '', 'and asks for no more');
}
$g->stop;
done_testing();
