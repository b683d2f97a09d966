# replp2p is updated on one node after the other, while the other nodes write.
#
# There are three releases: the current one is made to speak protocol version 2, the next one
# versions 2 and 3, and a later one versions 3 and 4.
#  - The current and the next release share a group. All nodes write version 2, which all can read.
#  - A member with the later release has no version in common with the current one. Both report
#    this, with both versions and what to update, and lose nothing.
#  - When all members can read version 3, they write it. At that moment a member that does not know
#    this yet admits a node with the current release. The new node reports what it cannot read, and
#    loses nothing.
#  - After that a node with the current release can neither join nor return, and is told why.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(qr/^(?:capture|gossip): .*written by a newer release/);

my $first = Replp2p->other_release('0.3.0', 2, 2);
my $next = Replp2p->other_release('0.4.0', 2, 3);
my $later = Replp2p->other_release('0.5.0', 3, 4);
my $g = Replp2p->group([ 'a', 'b', 'c' ], install_path => $first, options => { c => { install_path => $next } }, schema => <<'SQL');
CREATE TABLE t (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), node text);
SQL

my $script = "$PostgreSQL::Test::Utils::tmp_check/insert.sql";
append_to_file($script, "INSERT INTO t (node) VALUES (current_setting('cluster_name'));\n");

# Test that the writes of each node reach all nodes.
sub all_flow
{
	my ($what) = @_;
	$g->sql($_, "INSERT INTO t (node) VALUES ('$_')") foreach $g->names;
	$g->sync;
	$g->same('t', $what);
}

# Return what health() says about versions: status, detail and hint.
sub finding
{
	my ($name) = @_;
	return $g->sql($name,
		"SELECT string_agg(concat_ws('; ', status, detail, hint), ' ' ORDER BY detail) FROM replp2p.health() WHERE check_name = 'versions' AND heard IS NULL");
}

# Test that health() soon says this about versions.
sub finds
{
	my ($name, $pattern, $what) = @_;
	ok($g->wait_until(sub { finding($name) =~ $pattern }), $what) or diag(finding($name));
}

# Update a node while the others write. Test that they never had to stop.
sub update
{
	my ($name, $install_path) = @_;
	my @others = grep { $_ ne $name } $g->names;
	my @writers = map { $g->load($_, $script, 200, '-c', 2) } @others;
	my $before = $g->sql($others[0], 'SELECT count(*) FROM t');

	$g->install($name, $install_path);
	$g->up($name);
	$g->eventually($others[0], "SELECT count(*) > $before FROM t");
	$g->eventually($name, "SELECT count(*) > $before FROM t");
	ok($g->halt(@writers), "the others write while $name is updated");
	all_flow("$name is updated");
}

# Return the newest protocol version that each member can use, as a node sees it.
sub protocols
{
	my ($name) = @_;
	return $g->sql($name,
		"SELECT string_agg(node_name || ' ' || coalesce(protocol::text, '-'), ', ' ORDER BY node_name) FROM replp2p.stat_members");
}

sub sees
{
	my ($name, $expected, $what) = @_;
	ok($g->wait_until(sub { protocols($name) eq $expected }), $what) or diag(protocols($name));
}

#
# Two releases in one group.
#

all_flow('two releases share a group');

sees($_, 'a 2, b 2, c 3', "$_ knows what each member can use") foreach $g->names;
is($g->log_version('a', $_), 2, "$_ writes what all can read") foreach $g->names;
like(finding($_), qr/^OK/, "$_ finds nothing wrong") foreach $g->names;

#
# A release that is too new for the others.
#

$g->install('c', $later);
finds('a', qr/^CRITICAL; no common protocol version: node "c" speaks versions 3 to 4, this node version 2; Update replp2p on this node\./,
	'an old node says that it is too old for another');
finds('c', qr/CRITICAL; no common protocol version: node "a" speaks version 2, this node versions 3 to 4; Update replp2p on node "a"\./,
	'and the other says the same');
foreach my $case ([ 'a', 'c', 'versions 3 to 4', 'version 2', 'this node' ], [ 'c', 'a', 'version 2', 'versions 3 to 4', 'the peer' ])
{
	my ($name, $peer, $there, $here, $where) = @$case;
	ok($g->eventually($name, "SELECT last_error FROM replp2p.stat_links WHERE node_name = '$peer'",
			"no common protocol version: the peer speaks $there, this node $here; update replp2p on $where"),
		"stat_links says so on $name");
	$g->set($name, 'replp2p.dead_after', '1s');
	ok($g->eventually($name, "SELECT state <> 'unreachable' AND now() - state_since > '3s' FROM replp2p.stat_members WHERE node_name = '$peer'"),
		'but the peer counts as alive');
	$g->set($name, 'replp2p.dead_after', undef);
}
$g->up('c');
$g->sql('c', "INSERT INTO t (node) VALUES ('c, unread')");
$g->captured('c');
is($g->log_version('c', 'c'), 2, 'the new node writes nothing that the group cannot read');
$g->sql('a', "INSERT INTO t (node) VALUES ('a, unread')");
$g->install('c', $next);
all_flow('nothing is lost when the release is the right one again');
is($g->sql('b', "SELECT count(*) FROM t WHERE node LIKE '%, unread'"), 2, 'what was written meanwhile is there, too');

#
# One node after the other.
#

update('a', $next);
update('b', $next);
finds('a', qr/^WARNING; the extension in this database has release 0\.3\.0, the loaded library has release 0\.4\.0; Run ALTER EXTENSION replp2p UPDATE/,
	'the extension is to be updated, too');
sees('c', 'a 2, b 2, c 3', 'a node can use the new version only then');
$g->sql('a', 'ALTER EXTENSION replp2p UPDATE');
sees('c', 'a 3, b 2, c 3', 'it does without a restart');
all_flow('one node is left');
is($g->log_version('a', $_), 2, "$_ still writes what all can read") foreach $g->names;
sees('b', 'a 3, b 2, c 3', 'the last one knows of the others');

#
# The last node is updated while another one is cut off, which then admits an old node.
#

# Test that the node soon writes this version.
sub writes
{
	my ($name, $version) = @_;
	ok($g->wait_until(sub {
				$g->sql($name, "INSERT INTO t (node) VALUES ('$name')");
				$g->captured($name);
				return $g->log_version($name, $name) == $version;
			}), "$name writes version $version");
}

$g->set('a', 'replp2p.unreachable_peers', 'b, c');
$g->eventually($_, "SELECT NOT connected FROM replp2p.stat_links WHERE node_name = 'a'") foreach 'b', 'c';
$g->sql('b', 'ALTER EXTENSION replp2p UPDATE');
writes($_, 3) foreach 'b', 'c';
$g->add_cluster('d', install_path => $first);
$g->join('d', 'a');
is($g->log_version('a', 'a'), 2, 'a node that has not heard of it admits an old one');
finds('d', qr/node "b" speaks version 3, this node version 2; Update replp2p on this node/, 'which the others refuse');
$g->set('a', 'replp2p.unreachable_peers', undef);
# d reports the batch that it refused, until a has heard of the others and speaks only version 3, too.
my $unread = qr/^(refused a batch of origin "[bc]": it uses protocol version 3, but this node supports only versions up to 2|no common protocol version: the peer speaks version 3, this node version 2); update replp2p on this node$/;
my $last_error = "SELECT last_error FROM replp2p.stat_links WHERE node_name = 'a'";
ok($g->wait_until(sub { $g->sql('d', $last_error) =~ $unread }), 'it says what it cannot read') or diag($g->sql('d', $last_error));
$g->install('d', $next);
all_flow('nothing of it is lost when it is updated');
$g->sql('d', 'ALTER EXTENSION replp2p UPDATE');
writes($_, 3) foreach $g->names;
all_flow('all nodes are updated');
finds($_, qr/^OK/, "$_ finds nothing wrong") foreach $g->names;

$g->node('a')->stop('immediate');
$g->node('a')->start;
$g->up('a');
all_flow('a crash takes nothing of it back');
is($g->log_version('b', 'a'), 3, 'nor the version');

#
# Too old to join or to return.
#

my $old = Replp2p->cluster('old', install_path => $first);
my $versions = 'That server supports protocol version 3, but this server supports version 2.';
is($old->safe_psql('postgres',
		sprintf("SELECT status, detail, hint FROM replp2p.preflight('%s') WHERE check_name = 'dsn'", $g->dsn_of('a'))),
	"CRITICAL|the dsn leads to a server whose replp2p is too new for this one: $versions|Update replp2p on this server.",
	'preflight() says that this node is too old to join');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
my $err = '';
isnt($old->psql('postgres', sprintf("SELECT replp2p.join_group('old', '%s', '%s')", Replp2p::dsn($old), $invite), stderr => \$err),
	0, 'and it cannot');
like($err, qr/the sponsor's dsn in the invite leads to a server whose replp2p is too new for this one\n.*\Q$versions\E\n.*Update replp2p on this server\./,
	'join_group() says the same');

$g->install('b', $first);
finds('a', qr/^CRITICAL; no common protocol version: node "b" speaks version 2, this node version 3; Update replp2p on node "b"\./,
	'a member that goes back to the old release is named');
ok($g->eventually('b', <<'SQL'), 'and says itself why it stands still');
SELECT count(*) > 0 FROM replp2p.health()
WHERE check_name = 'worker_errors' AND detail LIKE '%was written by a newer release of replp2p%'
SQL
is($g->sql('b', 'SELECT replp2p.is_ready(true)'), 'f', 'it accepts no writes');
$g->install('b', $next);
all_flow('its change logs are as they were');

done_testing();
