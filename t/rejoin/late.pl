# A node was evicted in order to join again. Its invite outlasts a long outage, or a step of the sponsor's clock,
# but only while the node's place is vacant.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $folder = $g->node('b')->data_dir . '/replp2p';

# The limit for the invites of operators does not count.
$g->sql('a', 'SELECT replp2p.create_invite() FROM generate_series(1, 999)');
$g->lose_slot('b');
$g->set('b', 'replp2p.crash_point', 'stop:rejoin_has_invite');
my $call = $g->psql('b', "SELECT replp2p.rejoin();\n");
$g->stopped_at('b', 'rejoin_has_invite');
my $invite = slurp_file((glob "$folder/0/*.invite")[0]);
$g->sql('a', q{UPDATE replp2p.invites SET expires_at = now() - interval '1 day'});
kill 'CONT', $g->pid('b', 'rejoin');
$call->{handle}->finish;
ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'it comes back');

$g->sql('a', 'UPDATE replp2p.invites SET used_at = NULL, used_by = NULL');
$g->sql('b', 'CREATE DATABASE other');
$g->node('b')->safe_psql('other', 'CREATE EXTENSION replp2p; GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO peer');
my $dsn = $g->sql('b', 'SELECT quote_literal(dsn || $$ dbname=other$$) FROM replp2p.local_node');
my $join = sub { ($g->node('b')->psql('other', "SELECT replp2p.join_group('x', $dsn, '$invite')"))[2] };
like($join->(), qr/the invite has expired/, 'an unused one expires when the place is taken');
$g->sql('a', q{SELECT replp2p.evict_node('b')});
like($join->(), qr/the invite has expired/, 'also if an operator has evicted the successor');
done_testing();
