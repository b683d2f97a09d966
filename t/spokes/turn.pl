# Spokes do not vote for the turn, and still get it. The group has the hub a and the spokes x and y. Then x
# becomes a second hub, and later replaces a.
use strict;
use warnings;

use Replp2p;
use Test::More;

my $g = Replp2p->group([qw(a x y)], hubs => { x => 'a', y => 'a' }, conf => "replp2p.dead_after = 4s\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY)');

sub voters_are
{
	my ($expected, $what, @names) = @_;
	my $query = q{SELECT ARRAY(SELECT unnest(voters) ORDER BY 1), tie_breaker = ANY (voters) FROM replp2p.schema_turn WHERE holder IS NULL};

	ok($g->eventually($_, $query, "{$expected}|t"), "$what, says $_") foreach @names;
	return;
}

sub hubs_set
{
	my ($name, $hubs) = @_;

	$g->{hubs}{$name} = $hubs;
	$g->sql($name, sprintf("SELECT replp2p.set_node_dsn('%s', '%s')", $name, $g->dsn_of($name)));
	$g->sync;
	return;
}

sub is_unreachable
{
	my ($name, $of) = @_;

	$g->eventually($name, "SELECT state = 'unreachable' FROM replp2p.stat_members WHERE node_name = '$of'") or die "$name still reaches $of";
	return;
}

sub refusal { my ($name) = @_; return $g->sql_as('postgres', $name, q{SET replp2p.ddl_lock_timeout = '1s'; CREATE TABLE refused ()}) }

voters_are('a', 'only the hub votes', $g->names);
like($g->sql('a', q{SELECT detail FROM replp2p.health() WHERE check_name = 'redundancy'}),
	qr/one more failure stops schema changes \(1 of 1 voters reachable\)/, 'health() counts only the hub');

$g->sql('x', 'ALTER TABLE t ADD by_spoke int');
$g->sync;
voters_are('a', 'after the turn of a spoke, the hub breaks ties', $g->names);

$g->node($_)->stop foreach qw(x y);
is($g->sql_as('postgres', 'a', 'ALTER TABLE t ADD at_night int'), "\n", 'the hub changes the schema while its spokes are off');
$g->restart('a', 'immediate');
$g->up('a');
is($g->sql_as('postgres', 'a', 'ALTER TABLE t ADD after_crash int'), "\n", 'also after a crash');
unlike(PostgreSQL::Test::Utils::slurp_file($g->node('a')->logfile), qr/goes on without the latest rows/, 'it has not waited for them');
$g->node($_)->start foreach qw(x y);
$g->up($_) foreach qw(x y);
$g->sync;
is($g->sql($_, 'SELECT count(at_night) + count(after_crash) FROM t'), 0, "$_ gets the changes") foreach qw(x y);

hubs_set('x', undef);
voters_are('a,x', 'a former spoke votes', $g->names);
hubs_set('x', 'a');
voters_are('a', 'a voter that becomes a spoke does not', $g->names);
hubs_set('x', undef);
hubs_set('y', 'a,x');
$g->ddl('ALTER TABLE t ADD by_hub int');
voters_are('a,x', 'there are two hubs', $g->names);

# a is the tie-breaker
$g->node('y')->stop;
$g->node('a')->stop('immediate');
is_unreachable('x', $_) foreach qw(a y);
like(refusal('x'), qr/too few nodes can be reached.*These are missing: "a"\./s, 'a refusal names the missing voter, and not the spoke');
$g->sql('x', q{SELECT replp2p.evict_node('a')});
like(refusal('x'), qr/These are missing: "y"\./, 'after the eviction of the majority, it names the spoke');
$g->node('y')->start;
$g->up('y');
voters_are('x', 'with the spoke, the remaining hub becomes the only voter', qw(x y));
$g->node('y')->stop;
is($g->sql_as('postgres', 'x', 'ALTER TABLE t ADD alone int'), "\n", 'and needs the spoke no more');
done_testing();
