# No form of a command gives a member to a role that is powerful only on the receiving node.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE trudy LOGIN; CREATE SCHEMA m AUTHORIZATION trudy');
$g->add_cluster('b');
$g->sql('b', 'CREATE ROLE boss SUPERUSER');
$g->sql('a', 'CREATE ROLE mallory LOGIN; CREATE ROLE eve LOGIN; CREATE ROLE boss; CREATE ROLE ops; CREATE ROLE ops2');
$g->join('b', 'a');
$g->sql('b', 'SET replp2p.replicate_roles = off; GRANT boss TO ops, ops2');

foreach my $case ([ 'mallory', 'ALTER GROUP ops ADD USER mallory' ], [ 'eve', 'ALTER GROUP boss ADD USER eve' ], [ 'trudy', 'GRANT ops2 TO trudy' ])
{
	my ($role, $command) = @$case;

	$g->ddl($command);
	unlike($g->sql_as($role, 'b', q{SET ROLE boss; SELECT ('read ' || count(*))::int FROM pg_authid}), qr/read \d/, $command);
}
done_testing();
