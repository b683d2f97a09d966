# A process of a joining node exits at each crash point of a join, once, while the members are written. Each time
# the join continues automatically. In the end all nodes are equal, with every transaction applied exactly once.
use strict;
use warnings;

use Replp2p;
use Replp2p::CrashPoints;
use Test::More;

my @points = grep { /^join_/ } crash_points();
cmp_ok(scalar @points, '>', 0, 'there are crash points in the sources');

my $g = Replp2p->group([qw(a b)], schema => $Replp2p::CrashPoints::SCHEMA . <<'SQL');
-- large enough for a joining node to take one of them from b, which is not its sponsor
CREATE TABLE bulk (id int PRIMARY KEY, v text);
CREATE TABLE shared (id int PRIMARY KEY, v text);
INSERT INTO bulk SELECT x, repeat(md5(x::text), 30) FROM generate_series(1, 3000) x;
INSERT INTO shared SELECT * FROM bulk WHERE id <= 2500;
CREATE TABLE u (id int PRIMARY KEY, v text UNIQUE);
INSERT INTO u VALUES (1, 'one'), (2, 'two');
SQL

my $n = 0;
foreach my $point (@points)
{
	my $name = 'joiner' . ++$n;

	$g->add_cluster($name, conf => "restart_after_crash = on\nreplp2p.crash_point = '$point'\n");
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, $g->dsn_of($name), $invite));
	ok($g->wait_until(sub { write_on($g, $_) foreach qw(a b); -e crash_marker($g, $name, $point) }), "$point is reached")
	  or next;
	$g->crashed_at($name, $point);
	$g->eventually($name, "SELECT replp2p.wait_for_ready('1 minute') IS NOT NULL");
	push @{ $g->{names} }, $name;
	recovered($g, $point, qw(bulk shared u));

	# the next one joins a small group again
	pop @{ $g->{names} };
	$g->sql($name, 'SELECT replp2p.leave_group()');
	$g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_members');
	$g->node($name)->stop;
}

$g->stop;
done_testing();
