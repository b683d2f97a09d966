# A group grows: a node warns before its connections run out, and gossip stays small.
#
# Heartbeats are made frequent, so that they are most of the requests. Then the average reply must be
# smaller than one digest of the group. The same must hold if each state is new.
use strict;
use warnings;

use Replp2p;
use Test::More;

my $CONF = "replp2p.dead_after = 2\nreplp2p.gossip_interval = '500ms'\nreplp2p.poll_timeout = '10s'\n";
my $DIGEST_ENTRY = 36;
my $PREFLIGHT = "SELECT status, detail FROM replp2p.preflight() WHERE check_name = 'max_connections'";

my $g = Replp2p->group([ 'a', 'b' ], conf => $CONF, options => { b => { conf => "${CONF}max_connections = 30\n" } });
like($g->sql('b', $PREFLIGHT), qr/^OK.* 5 more members, or 3 /, 'preflight() says how many members fit');

foreach my $name ('c' .. 'h')
{
	is($g->findings('b', 'settings'), '', 'that many cause no finding') if $name eq 'h';
	$g->add_cluster($name, conf => $CONF);
	$g->join($name, 'a');
}
$g->sync;
ok($g->eventually('a', <<'SQL', 'b|WARNING'), 'with one more, health() warns on other nodes');
SELECT node_name, status FROM replp2p.health() WHERE detail LIKE '%need 14 connections%allows 27 %'
SQL
like($g->sql('b', $PREFLIGHT), qr/^WARNING.*need 14 connections/, 'and so does preflight()');

ok( $g->wait_until(
		sub {
			$g->sql('a', 'SELECT replp2p.stat_reset()');
			$g->eventually('a', 'SELECT requests_served > 60 FROM replp2p.stat_server');
			my $bytes = $g->sql('a', 'SELECT bytes_sent / requests_served FROM replp2p.stat_server');
			note "$bytes bytes for each reply";
			return $bytes < $DIGEST_ENTRY * $g->names;
		}),
	'most replies of an idle node have no digest');

$g->sql('b', 'CREATE TABLE sale (id uuid PRIMARY KEY DEFAULT gen_random_uuid())');
$g->sync;
ok( $g->wait_until(
		sub {
			$g->sql('a', 'SELECT replp2p.stat_reset()');
			$g->wait_until(
				sub {
					$g->sql('b', 'INSERT INTO sale DEFAULT VALUES');
					return $g->sql('a', 'SELECT requests_served FROM replp2p.stat_server') > 60;
				});
			my $bytes = $g->sql('a', 'SELECT bytes_sent / requests_served FROM replp2p.stat_server');
			note "$bytes bytes for each reply";
			return $bytes < $DIGEST_ENTRY * $g->names;
		}),
	'replies stay as small while a node writes');

$g->set('b', 'superuser_reserved_connections', 20);
$g->restart('b', 'fast');
ok($g->eventually('b', "SELECT status FROM ($PREFLIGHT) p", 'CRITICAL'), 'it is critical if the members do not fit');

$g->stop;
done_testing();
