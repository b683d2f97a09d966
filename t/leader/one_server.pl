# What a client changes on only one server of a group with a leader: databases, roles that are not adopted, and a
# node that was removed.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;
use Replp2p::Program;

my $SETTING = 'replp2p.replicate_superuser_password';
my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');

sub messages { return ($g->node('b')->psql('postgres', $_[0]))[2] }
sub verifier { return $g->sql($_[0], q{SELECT rolpassword FROM pg_authid WHERE rolname = 'postgres'}) }
sub on { return [ @_[ 1 .. $#_ ], '-d', $g->node($_[0])->connstr('postgres') ] }

$g->ddl('CREATE ROLE shared');
$g->ddl_alone('b', 'CREATE ROLE only_here');
is(messages('ALTER ROLE postgres RESET work_mem'), '', 'without a leader, there is no warning');
leader_set($g, 'b');
foreach my $case (
	[ 'CREATE DATABASE other', 'a group of its own' ],
	(map { [ $_, 'each node' ] } 'ALTER DATABASE other OWNER TO shared', 'ALTER DATABASE other SET work_mem = 5000',
		'REVOKE CONNECT ON DATABASE other FROM PUBLIC', 'ALTER DATABASE postgres CONNECTION LIMIT -1',
		'ALTER DATABASE other RENAME TO renamed', 'DROP DATABASE renamed'),
	[ q{ALTER ROLE CURRENT_USER RESET work_mem}, 'each node' ],
	[ 'ALTER ROLE only_here LOGIN', 'replp2p.adopted = on' ],
	[ 'ALTER ROLE only_here RENAME TO still_here', 'each node' ])
{
	like(messages($case->[0]), qr/WARNING: .* changes only this server.*HINT: .*$case->[1]/s, "on a leader, a warning: $case->[0]");
}
is(messages($_), '', "none: $_") foreach 'ALTER ROLE shared LOGIN', 'ALTER DATABASE postgres SET work_mem = 5000',
  'GRANT CONNECT ON DATABASE postgres TO shared', 'GRANT SELECT ON t TO shared', 'ALTER ROLE still_here IN DATABASE postgres SET replp2p.adopted = off';

$g->set($_, $SETTING, 'on') foreach qw(a b);
is(messages(q{ALTER ROLE postgres PASSWORD 'newer'}), '', 'an operator can let the password of the first superuser be replicated');
ok($g->eventually('c', "SELECT bool_or(strpos(concat(detail, hint), 'cannot change the password') > 0) FROM replp2p.health()"),
	'a node that does not allow that says so');
$g->set('c', $SETTING, 'on');
$g->sync;
is(verifier($_), verifier('b'), "$_ has the password") foreach qw(a c);
like(messages(q{ALTER ROLE postgres CONNECTION LIMIT -1}), qr/only this server/, 'its attributes stay local');

program_like(on(qw(b remove --name a)), 0, qr/read-only now/, 'remove says that the node becomes read-only');
like(refusal($g, 'a', $_), qr/25006: .*removed from its group/, "it refuses $_") foreach 'INSERT INTO t VALUES (1)', 'CREATE TABLE u ()', 'TRUNCATE t';
$g->node('a')->restart;
is($g->node('b')->safe_psql('postgres', 'SELECT replp2p.is_leader()', connstr => all_hosts($g)), 't', 'libpq passes it over, also after a restart');

$g->sql('b', q{ALTER ROLE postgres PASSWORD 'newest'});
$g->ddl_alone('a', 'DROP TABLE t');
program_like(on(qw(a add --name a --yes --peer-dsn), $g->dsn_of('a'), '--via', $g->node('b')->connstr('postgres')), 0, qr/is active/, 'it can join again');
is(verifier('a'), verifier('b'), 'and gets the password that it has missed');

$g->sql('b', 'SELECT replp2p.set_leader()');
foreach my $name (qw(a c b))
{
	$g->sql($name, 'SELECT replp2p.leave_group()');
	$g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_members') or die;
}
is(refusal($g, 'b', 'INSERT INTO t VALUES (1)'), "\n", 'the last member stays writable');
$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
$g->ready('a');
is(refusal($g, 'a', 'INSERT INTO t VALUES (1)'), "\n", 'a removed node is writable in a group of its own');
program_like(on(qw(c uninstall --yes)), 0, qr/will be removed/, 'uninstall');
is(refusal($g, 'c', 'INSERT INTO t VALUES (1)'), "\n", 'and without the extension');

$g->stop;
done_testing();
