# The apply worker keeps the owner of a table as its session_user across commits. That role can still
# be changed, renamed and dropped.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE alice SUPERUSER; CREATE ROLE bob;
CREATE TABLE hers (id int PRIMARY KEY); ALTER TABLE hers OWNER TO alice;
CREATE TABLE his (id int PRIMARY KEY); ALTER TABLE his OWNER TO bob;
CREATE TABLE ours (id int PRIMARY KEY);
CREATE FUNCTION who() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	RAISE LOG 'row %: % %.', NEW.id, session_user, current_setting('is_superuser');
	RETURN NULL;
END $$;
SELECT format('CREATE TRIGGER who AFTER INSERT ON %1$s FOR EACH ROW EXECUTE FUNCTION who(); '
	'ALTER TABLE %1$s ENABLE REPLICA TRIGGER who', t) FROM unnest('{hers,his,ours}'::text[]) t \gexec
SQL
my $admin = $g->sql('b', 'SELECT current_user');
my $id = 0;

# Insert a row on a. Return session_user and is_superuser, as the trigger has seen them on b.
sub applied_as
{
	my ($table) = @_;

	$id++;
	$g->sql('a', "INSERT INTO $table VALUES ($id)");
	$g->sync;
	return slurp_file($g->node('b')->logfile) =~ /row $id: (.*)\./ ? $1 : 'nobody';
}

is(applied_as('hers'), 'alice on', "transaction $_ has the owner as its session_user") foreach 1, 2;
$g->ddl_alone('b', 'SET replp2p.replicate_roles = off; ALTER ROLE alice NOSUPERUSER');
is(applied_as('hers'), 'alice off', 'she is no superuser as soon as she has lost the attribute');
is(applied_as('his'), 'bob off', 'the next owner does not get her name');
is(applied_as('ours'), "$admin on", 'nor does a superuser get his');

applied_as('his');
$g->ddl('ALTER TABLE his OWNER TO alice; ALTER ROLE bob RENAME TO robert; ALTER TABLE his OWNER TO robert');
is(applied_as('his'), 'robert off', 'the last owner can be renamed');
$g->ddl('DROP TABLE his; DROP ROLE robert');
is($g->sql('b', q{SELECT to_regrole('robert') IS NULL}), 't', 'and dropped');
is(applied_as('ours'), "$admin on", 'apply continues');
is($g->sql('b', 'SELECT restarts FROM replp2p.stat_apply'), 0, 'in the same process');
done_testing();
