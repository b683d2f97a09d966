# No setting changes the user of a worker: neither the SET clause of a function, nor one that the owner of
# the database has stored. A join calls the function of a partition key as its owner.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE SCHEMA app; CREATE TABLE app.t (id int PRIMARY KEY);
SET ROLE mallory;
CREATE FUNCTION m.hers() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'runs as <%>', current_user; RETURN 1; END$$;
CREATE TABLE m.p (id int) PARTITION BY LIST ((id + m.hers()));
CREATE TRIGGER t BEFORE UPDATE ON m.p FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
ALTER FUNCTION m.hers() SET role = pg_execute_server_program;
SQL
my $node = $g->add_cluster('b');
$g->join('b', 'a');
my %roles = map { $_ => 1 } slurp_file($node->logfile) =~ /runs as <(\w+)>/g;
is_deeply([ keys %roles ], ['mallory'], 'her function in her key runs as her');

$g->ddl_alone('b', 'ALTER DATABASE postgres SET role = mallory');
$ENV{PGOPTIONS} = '-c role=none';
$node->restart;
$g->sql('a', 'INSERT INTO app.t VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) FROM app.t', 1), 'apply ignores the role of the database');
done_testing();
