# A role with ADMIN OPTION cannot change the memberships of the group on one server only.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE club; CREATE ROLE bob; CREATE ROLE owner; GRANT club, pg_monitor TO eve WITH ADMIN OPTION;
SQL
$g->sql('b', 'SET replp2p.replicate_roles = off; CREATE ROLE guest; CREATE ROLE local_club ADMIN eve');
is($g->sql_as('eve', 'b', 'GRANT club TO bob') =~ s/\s//gr, '', 'she can grant a role in the database of a node');

# Return the error of a command in another database.
sub elsewhere
{
	return ($g->node('b')->psql('template1', $_[0], extra_params => [ '-U', $_[1] // 'eve' ]))[2];
}

like(elsewhere($_), qr/HINT: .* database "postgres"/, "refused in another database: $_")
  for 'GRANT club TO owner', 'REVOKE club FROM bob', 'GRANT pg_monitor TO owner', 'GRANT local_club, club TO guest, owner', 'ALTER GROUP club ADD USER owner';
is(elsewhere($_), '', "allowed there: $_") for 'GRANT club TO guest', 'GRANT local_club TO bob, owner', q{ALTER ROLE eve PASSWORD 'new'};
is(elsewhere('GRANT club TO owner', $g->sql('b', 'SELECT current_user')), '', 'an administrator may change one server');

$g->sql('b', 'ALTER ROLE eve SET replp2p.replicate_roles = off');
is(elsewhere('GRANT pg_monitor TO bob'), '', 'and so may she if roles are not replicated');
done_testing();
