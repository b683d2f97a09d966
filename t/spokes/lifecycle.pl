# Members of a group with spokes lose their state, are evicted, leave, and are restored. The hubs are a and b. The
# spokes x and y have both, and z has only a.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Backup;
use Replp2p::Ends;
use Replp2p::Failover;
use Test::More;

may_end($SLOT_IS_MISSING, qr/^rejoin: /);

my $g = Replp2p->group([qw(a b x y z)], hubs => { x => 'a,b', y => 'b,a', z => 'a' },
	conf => "${FAILOVER_CONF}replp2p.dead_after = 4\n", schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my $id = 0;

sub write_everywhere
{
	my ($what, @names) = @_;

	local $g->{names} = @names ? \@names : $g->{names};
	$g->sql($_, "INSERT INTO t VALUES (@{[ ++$id ]}, '$_')") foreach $g->names;
	$g->sync;
	$g->same('t', $what);
}

sub messages { return ($g->node($_[0])->psql($Replp2p::DB, $_[1]))[2] }

sub finds
{
	my ($name, $pattern) = @_;

	return $g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE status <> 'OK' AND concat(detail, hint) ~ '$pattern'");
}

sub hubs_set
{
	my ($name, $hubs) = @_;

	$g->{hubs}{$name} = $hubs;
	$g->sql($name, "SELECT replp2p.set_node_dsn('$name', '@{[ $g->dsn_of($name) ]}')");
	$g->eventually($name, "SELECT dsn = '@{[ $g->dsn_of($name) ]}' FROM replp2p.stat_members WHERE self") or die 'no new dsn';
}

sub rejoin
{
	my ($name, $invite) = @_;

	$g->sql($name, 'SELECT replp2p.rejoin(' . ($invite ? "'$invite'" : '') . ')');
	$g->ready($name);
}

sub dsn_check { return $g->sql($_[0], "SELECT status, detail FROM replp2p.preflight('$_[1]') WHERE check_name = 'dsn'") }

like(dsn_check('x', $g->dsn_of('x')), qr/^OK/, 'preflight() takes the dsn of a spoke');
like(dsn_check('x', $g->dsn_of('y')), qr/^CRITICAL.*leads to another database/, 'but only on that spoke');
is(messages('x', 'SELECT replp2p.confirm_node()'), '', 'a spoke is confirmed by its hubs');
like(messages('x', 'SELECT replp2p.restore_group()'), qr/a spoke cannot restore the group.*HINT/s, 'a spoke does not restore the group');
like(messages('a', 'SELECT replp2p.prepare_upgrade()'), qr/only hub of node "z".*HINT/s, 'the only hub of a spoke does not leave for an upgrade');
like(messages('z', q{SELECT replp2p.evict_node('a')}), qr/ERROR: .*only hub of node "z".*HINT/s, 'a spoke does not evict its only hub');
like(messages('b', q{BEGIN; SELECT replp2p.evict_node('a'); ROLLBACK}), qr/WARNING: .*only hub of node "z"/, 'another member is warned');

#
# A spoke loses its state, and joins again without a call. It can ask only two of four members.
#

$g->set('x', 'replp2p.rejoin', 'auto');
back_up_online($g, 'x');
write_everywhere('the group works');
restore($g, 'x');
ok($g->eventually('a', q{SELECT count(*) = 2 FROM replp2p.membership WHERE node_name = 'x' AND change = 'a'}), 'a spoke joins again by a hub');
$g->ready('x');
is($g->sql('x', q{SELECT string_agg(node_name, ' ' ORDER BY node_name) FROM replp2p.stat_links}), 'a b', 'and stays a spoke');
write_everywhere('it has the rows of the group');

#
# The failover of a hub. It can ask only b, which must speak for a majority.
#

my $standby = standby_add($g, 'standby');
$g->node($_)->stop foreach qw(x y a);
$g->eventually('b', q{SELECT count(*) = 4 FROM replp2p.stat_members WHERE state = 'unreachable'}) or die 'b hears members';
$standby->promote;
$g->{nodes}{a} = $standby;
ok(finds('a', 'does not hear a majority'), 'a hub is not replaced by the word of a hub that is alone');
is($g->sql('b', q{SELECT count(*) FROM replp2p.membership WHERE node_name = 'a' AND change = 'e'}), 0, 'nor evicted');
$g->node($_)->start foreach qw(x y);
ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'it is replaced when the spokes are back') or diag(unsent_report($g));
ok($g->eventually('a', q{SELECT count(*) = 2 FROM replp2p.stat_links WHERE connected AND node_name IN ('x', 'y')}),
	'spokes accept the successor of their hub');
ok(finds('z', 'different node.*name another hub'), 'a spoke without another hub says what it needs');
hubs_set('z', 'a,b');
write_everywhere('then all get the rows of each other');

#
# An eviction, an upgrade and a leave of spokes.
#

$g->sql('a', q{SELECT replp2p.evict_node('y')});
ok($g->eventually('y', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}), 'a spoke learns of its eviction');
hubs_set('z', '');
my $invite = $g->sql('z', 'SELECT replp2p.create_invite()');
hubs_set('z', 'b');
like(messages('y', "SELECT replp2p.rejoin('$invite')"), qr/the sponsor has become a spoke/, 'an earlier invite of a spoke is refused');
rejoin('y', $g->sql('b', 'SELECT replp2p.create_invite()'));
write_everywhere('it returns with an invite');

$g->sql('z', 'SELECT replp2p.prepare_upgrade()');
ok($g->eventually('z', 'SELECT count(*) = 0 FROM replp2p.local_node'), 'a spoke leaves for an upgrade');
is($g->sql('z', 'SELECT value FROM replp2p.former_node, jsonb_each_text(sponsors)'), $g->dsn_of('b'), 'only its hub can be its sponsor');
rejoin('z', $g->sql('b', 'SELECT replp2p.create_invite()'));

$g->sql('y', "INSERT INTO t VALUES (@{[ ++$id ]}, 'last'); SELECT replp2p.leave_group()");
ok($g->eventually('y', 'SELECT count(*) = 0 FROM replp2p.local_node'), 'a spoke leaves');
$g->{names} = [qw(a b x z)];
write_everywhere('the others go on');
is($g->sql('z', q{SELECT count(*) FROM t WHERE v = 'last'}), 1, 'with its last row');

#
# The other hub is lost for good, and the group is restored on the last one.
#

$g->node('b')->stop('immediate');
messages('a', q{SELECT replp2p.evict_node('b')});
ok(finds('a', 'no contact with node .?z.*name another hub'), 'a spoke that has no hub left is reported');
hubs_set('z', 'a');
$g->{names} = [qw(a x z)];
write_everywhere('it goes on with another hub');

back_up_online($g, 'a');
restore($g, 'a');
like(messages('a', 'SELECT replp2p.rejoin()'), qr/All other members are spokes.*HINT: .*restore_group/s, 'the only hub cannot join by a spoke');
$g->sql('a', 'SELECT replp2p.restore_group()');
$g->ready('a');
rejoin('x');
write_everywhere('a spoke returns to a restored group, which does not know its other hub', qw(a x));

$g->node($_)->stop foreach qw(a x y z);
done_testing();
