# A role without privileges locks the parent of a placed partition. The replica is dropped, or health() names the session.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE nobody LOGIN;
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF t DEFAULT; INSERT INTO t VALUES (1);
SQL
my $locker = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'nobody' ]);
my $pid = $locker->query_safe('BEGIN; PREPARE p AS INSERT INTO t VALUES (2); SELECT pg_backend_pid()');
$g->sql('b', "SELECT replp2p.set_placement('part', nodes => '{b}')");
ok($g->eventually('a', "SELECT EXISTS (TABLE replp2p.aside_tables) OR EXISTS (SELECT FROM replp2p.health() h WHERE h::text ~ '\\m$pid\\M')"),
	'the replica is dropped, or the session is named')
  or diag 'health: ', $g->sql('a', "SELECT h FROM replp2p.health() h WHERE status <> 'OK'");
$locker->quit;
ok($g->eventually('a', 'SELECT EXISTS (TABLE replp2p.aside_tables)'), 'it is dropped after the session has ended');
done_testing();
