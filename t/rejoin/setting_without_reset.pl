# A stored setting that the server refuses to reset does not prevent rejoin().
use strict;
use warnings;
use Test::More;
use Replp2p;

plan skip_all => 'this server can reset each setting' if Replp2p::major() < 16;

my $g = Replp2p->group([qw(a b)]);

$g->ddl('CREATE ROLE eve LOGIN');
# a command in another database is not sent
$g->node('b')->safe_psql('template1', 'ALTER ROLE eve SET seed = 0.5; ALTER ROLE eve SET work_mem = 100', extra_params => [qw(-U eve)]);
$g->node('b')->stop;
$g->sql('a', q{SELECT replp2p.evict_node('b')});
$g->node('b')->start;
$g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}) or die;
$g->sql('b', sprintf(q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()')));
ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'the node joins again');
like(PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile), qr/WARNING:  could not remove a setting.*\n.*seed/, 'the log names the setting');
unlike($g->sql('b', q{SELECT rolconfig FROM pg_roles WHERE rolname = 'eve'}), qr/work_mem/, 'other settings are removed');
done_testing();
