# A command that a role may not run is refused before it requests a strong lock. Another session holds a conflicting
# lock on each target, so a request would end with a lock timeout.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE eve LOGIN CREATEDB; GRANT CREATE ON SCHEMA public TO eve;
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE parent (id int PRIMARY KEY) PARTITION BY LIST (id);
CREATE TABLE child PARTITION OF parent DEFAULT;
CREATE TABLE shared (id int PRIMARY KEY); GRANT REFERENCES (id), TRIGGER ON shared TO eve;
CREATE TABLE hers (id int PRIMARY KEY); ALTER TABLE hers OWNER TO eve;
CREATE TABLE her_parent (id int PRIMARY KEY, n int) PARTITION BY LIST (id); ALTER TABLE her_parent OWNER TO eve;
CREATE TABLE lent PARTITION OF her_parent DEFAULT; CREATE INDEX lent_n ON lent (n);
CREATE TABLE her_child PARTITION OF parent FOR VALUES IN (1); ALTER TABLE her_child OWNER TO eve;
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
SQL
my $node = $g->node('a');

$g->sql('a', 'CREATE DATABASE other');

my $holder = $node->background_psql('postgres');

$holder->query_safe(<<'SQL');
BEGIN; INSERT INTO t VALUES (1); INSERT INTO parent VALUES (2); LOCK replp2p.members, pg_authid, pg_inherits IN ROW EXCLUSIVE MODE;
COMMENT ON DATABASE other IS 'locked';
SQL

sub refused
{
	my ($role, $sql, $error, $database) = @_;
	my $said = ($node->psql($database // 'postgres', "SET lock_timeout = '1s'; $sql", extra_params => [ '-U', $role ]))[2];

	like($said, $error // qr/must be owner|permission denied for/, $sql);
}

my $p = 'CREATE TEMP TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id);';
my $trigger = 'FOR EACH ROW EXECUTE FUNCTION f()';

foreach my $table ('t', 'replp2p.members', 'pg_inherits')
{
	refused('eve', "CREATE RULE r AS ON INSERT TO $table DO NOTHING");
	refused('nobody', "$p ALTER TABLE p ATTACH PARTITION $table DEFAULT");
}
refused('nobody', "$p ALTER TABLE p ATTACH PARTITION pg_authid DEFAULT", undef, 'other');
refused('nobody', "$p $_")
  foreach 'ALTER TABLE p DETACH PARTITION t', 'ALTER TABLE p DETACH PARTITION t FINALIZE', 'ALTER INDEX p_pkey ATTACH PARTITION t_pkey',
  'ALTER TABLE p ADD FOREIGN KEY (id) REFERENCES t', 'ALTER TABLE p ADD n int REFERENCES t', 'CREATE TEMP TABLE c (id int REFERENCES t)',
  'ALTER TABLE p ADD n int; ALTER TABLE p DROP n, ADD IF NOT EXISTS n int REFERENCES t', 'CREATE TEMP TABLE c PARTITION OF parent DEFAULT';
refused('eve', $_) foreach "CREATE TRIGGER x AFTER INSERT ON t $trigger", 'ALTER MATERIALIZED VIEW t DEPENDS ON EXTENSION plpgsql';
refused('eve', $_, qr/is not an index/)
  foreach 'CLUSTER hers USING t', 'ALTER TABLE hers REPLICA IDENTITY USING INDEX t_pkey', 'ALTER TABLE hers CLUSTER ON t, ADD n int';
refused('eve', $_) foreach 'DROP DATABASE other', 'ALTER DATABASE other RENAME TO mine', 'ALTER DATABASE other SET TABLESPACE pg_default';
refused('eve', 'CREATE DATABASE mine TEMPLATE other', qr/permission denied to copy/);
refused('nobody', 'VACUUM FULL parent', qr/\A(.*WARNING.*skipping.*\n?){3}\z/);

# The server calls the function after our check, and before it searches for the referenced table.
refused('nobody', <<'SQL', qr/\A\z/);
CREATE TEMP TABLE t (id int PRIMARY KEY); CREATE TEMP TABLE c (id int, n int);
CREATE FUNCTION pg_temp.turn() RETURNS int IMMUTABLE LANGUAGE sql AS $$SELECT length(set_config('search_path', 'public, pg_temp', false))$$;
ALTER TABLE c ALTER n TYPE bigint USING pg_temp.turn(), ADD FOREIGN KEY (id) REFERENCES t
SQL
$holder->quit;

# What the server allows
unlike($g->sql_as('eve', 'a', $_), qr/ERROR/, $_)
  foreach 'ALTER TABLE hers ADD FOREIGN KEY (id) REFERENCES shared', "CREATE TRIGGER x AFTER INSERT ON shared $trigger",
  'CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree)', 'ALTER TABLE hers ADD IF NOT EXISTS id int REFERENCES t',
  'ALTER TABLE IF EXISTS missing ADD FOREIGN KEY (id) REFERENCES t', 'CREATE TABLE IF NOT EXISTS hers PARTITION OF parent DEFAULT',
  'CREATE INDEX her_n ON ONLY her_parent (n); ALTER INDEX her_n ATTACH PARTITION lent_n', 'ALTER TABLE her_parent DETACH PARTITION lent',
  'ALTER TABLE hers CLUSTER ON hers_pkey', 'CREATE DATABASE mine TEMPLATE template0; DROP DATABASE mine';

my $file = q{SELECT pg_relation_filenode('her_child')};
my $before = $g->sql('a', $file);

$g->sql_as('eve', 'a', 'VACUUM FULL parent');
isnt($g->sql('a', $file), $before, q{VACUUM FULL of another role's table processes the user's own partition});

done_testing();
