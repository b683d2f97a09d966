# A node that replaces another one generates no sequence value that the group has seen, even if no
# column default uses the sequence. The node is restored from a backup that is older than its last
# values, and gets the sequence numbers of its predecessor.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => q{
	CREATE SEQUENCE slow; CREATE SEQUENCE fast; CREATE SEQUENCE down INCREMENT -1; CREATE SEQUENCE pool INCREMENT 50;
	CREATE TABLE drawn (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), name text, node text, value numeric)});
my %names = map { $_ => $_ } qw(slow fast down pool);

sub draw
{
	my ($node, $as) = @_;
	$g->sql($node, "INSERT INTO drawn (name, node, value) SELECT '$_', '$as', nextval('$names{$_}') FROM generate_series(1, 50)")
	  foreach sort keys %names;
}

# Let a cluster take the place of b, when a has inherited the numbers of b.
sub replace
{
	my ($cluster) = @_;
	$g->sql('a', "SELECT replp2p.evict_node('b')");
	$g->eventually('a', "SELECT count(*) FILTER (WHERE change = 't') = count(*) FILTER (WHERE change = 'e') FROM replp2p.membership") or die;
	$g->{nodes}{b} = $cluster;
	$cluster->start;
	$g->sql('b', 'DROP EXTENSION replp2p CASCADE');
	Replp2p::create_extension($cluster);
	$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s', copy => 'differences')",
		$g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()')));
	$g->ready('b');
}

# Return the sequences whose values under the second name do not all follow those under the first.
sub gone_back
{
	my ($before, $after) = @_;
	$g->sync;
	return $g->sql('a', "SELECT name FROM drawn GROUP BY name HAVING
		min(abs(value)) FILTER (WHERE node = '$after') <= max(abs(value)) FILTER (WHERE node = '$before') ORDER BY 1");
}

draw($_, $_) foreach 'a', 'b';
$g->sync;
$g->node('b')->backup('old');
$g->sql('b', "SELECT count(nextval('fast') + nextval('down') + nextval('pool')) FROM generate_series(1, 100000)");
draw('b', 'b');
$g->sync;
ok($g->eventually('a', "SELECT count(*) = 3 FROM replp2p.sequence_marks
	WHERE abs(value) > (SELECT max(abs(value)) FROM drawn WHERE name = relation::text)"), 'a knows how far b has come');
$g->node('b')->stop('immediate');
$g->sql('a', 'ALTER SEQUENCE fast RENAME TO renamed');
$names{fast} = 'renamed';

my $restored = Replp2p::Cluster->new('restored');
$restored->init_from_backup($g->node('b'), 'old');
chmod 0600, glob($restored->data_dir . '/replp2p/*/node.key');
replace($restored);
is($g->sql('b', 'SELECT count(*) FROM replp2p.sequence_marks m, replp2p.local_node n WHERE m.xmin = n.xmin'), 4,
	'a new member has marks of its own from the moment when it is active');
draw('b', 'restored');
is(gone_back('b', 'restored'), '', 'a restored backup continues after the values of its predecessor');

# Only the database itself knows these values.
my $health = $g->pid('b', 'health');
kill 'STOP', $health;
$g->sql('b', "SELECT count(nextval('slow') + nextval('down') + nextval('pool')) FROM generate_series(1, 100000)");
draw('b', 'restored');
$g->sync;
$g->set('a', 'replp2p.unreachable_peers', 'b');
$g->eventually('a', "SELECT count(*) = 1 FROM replp2p.stat_members WHERE state = 'unreachable'") or die;
kill 'CONT', $health;
$restored->stop;
$g->set('a', 'replp2p.unreachable_peers', undef);
replace($restored);
draw('b', 'again');
is(gone_back('restored', 'again'), '', 'a database that joins again continues after its own values');
is($g->sql('a', "SELECT count(DISTINCT value % 16) FROM drawn WHERE name = 'slow'"), 2, 'each has used the same sequence number');
is($g->sql($_, 'SELECT count(*) FROM replp2p.sent_sequence_marks'), 0, "marks do not pile up on $_") foreach 'a', 'b';
$g->stop;
done_testing();
