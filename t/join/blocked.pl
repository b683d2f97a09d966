# A join that cannot succeed until somebody acts says so, and continues after that.
#
# The schema of the sponsor needs a role that does not exist in the cluster of the joining node.
# wait_for_ready() must report the statement that fails and what to do, long before its timeout.
# When the role exists, wait_for_ready() must not wait for the next scheduled attempt, which can be
# a minute away. Before that, a type of the same name is in the way. A row of the sponsor references nothing.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE clerk;
CREATE TYPE mood AS ENUM ('good');
CREATE TABLE plain (id int PRIMARY KEY);
CREATE TABLE owned (id int PRIMARY KEY);
ALTER TABLE owned OWNER TO clerk;
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES plain);
SET session_replication_role = replica;
INSERT INTO child VALUES (1, 99);
SQL
$g->add_cluster('b', conf => "replp2p.replicate_roles = off\n");
$g->sql('b', 'CREATE TYPE mood AS ENUM ()');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $invite));

$g->node('b')->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $left_over);
like($left_over, qr/type "mood" already exists.*\nHINT:  Drop the object here/s, 'wait_for_ready() names an object that is in the way');
my $finding = q{SELECT since, hint FROM replp2p.health() WHERE check_name = 'ready'};
my $found = $g->sql('b', $finding);
like($found, qr/Drop the object here/, 'health() says the same');
is($g->sql('b', $finding), $found, 'and since when');
$g->ddl_alone('b', 'DROP TYPE mood');

foreach my $time ('at first', 'when asked again')
{
	$g->node('b')->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $message);
	like($message, qr/ERROR:  the join cannot continue\nDETAIL:  .*role "clerk" does not exist: The statement is: ALTER TABLE public\.owned OWNER TO clerk/,
		"$time wait_for_ready() names the statement");
	like($message, qr/HINT:  Tablespaces are not copied, and roles only if .*: create here/, 'and what to do');
}
is($g->sql('b', "SELECT count(*) FROM replp2p.health() WHERE status = 'CRITICAL' AND detail ~ 'ALTER TABLE public.owned'"), 1,
	'health() names it, too');
$g->node('b')->psql('postgres', 'CREATE TABLE early (id int)', stderr => \my $refusal);
like($refusal, qr/cannot change the schema: this node is not ready\nHINT:  Wait with replp2p.wait_for_ready/, 'the schema cannot be changed meanwhile');
$g->sql('b', 'CREATE ROLE clerk');
$g->ready('b');
push @{ $g->{names} }, 'b';
$g->sql('b', 'INSERT INTO owned VALUES (1)');
$g->sync;
$g->same('owned');
is($g->sql('b', 'SELECT referencing, foreign_key FROM replp2p.fk_violations()'), 'child|{"parent": 99}', 'a row that references nothing blocks no join, and is listed');
is($g->schema('b'), $g->schema('a'), 'the schema is the same, so the foreign key is valid');
like($g->findings('b', 'orphans'), qr/child\.child_parent_fkey/, 'health() names the foreign key');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'orphans' AND node_name = 'b' AND status = 'WARNING'}), 'also on the other node');
$g->sql('a', 'DELETE FROM child');
$g->sync;
is($g->sql('b', 'SELECT count(*) FROM replp2p.fk_violations()'), 0, 'the row is corrected');
is($g->findings('b', 'orphans'), '', 'and the finding is over');

$g->stop;
done_testing();
