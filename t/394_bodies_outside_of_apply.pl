# The check of function bodies also protects a join. It hinders neither a client, nor our own checks of foreign keys.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE alice; GRANT CREATE ON SCHEMA public TO eve, alice; SET ROLE eve;
CREATE FUNCTION live(id int, gone int = 0) RETURNS boolean IMMUTABLE RETURN id <> gone;
CREATE VIEW hers AS SELECT 1 AS rate; GRANT SELECT ON hers TO alice;
SET ROLE alice;
CREATE TABLE audited (id int PRIMARY KEY, v text);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM public.hers; RETURN NULL; END';
CREATE TRIGGER audit AFTER UPDATE ON audited FOR EACH ROW EXECUTE FUNCTION audit();
RESET ROLE;
CREATE TABLE parent (id int PRIMARY KEY); CREATE INDEX ON parent (id) WHERE live(id); INSERT INTO parent VALUES (1);
CREATE TABLE child (id int PRIMARY KEY REFERENCES parent);
SQL

$g->write_at_once(map { $_ => "INSERT INTO audited VALUES (1, '$_')" } qw(a b));
ok(eval { $g->ddl('SELECT replp2p.revert_conflict(id) FROM replp2p.conflicts'); 1 }, 'a superuser reverts a conflict, whatever its triggers read');

$g->sql('a', 'SELECT replp2p.pause_apply()');
$g->lose_slot('a', q{BEGIN; UPDATE audited SET v = 'unsent'; COMMIT; BEGIN; INSERT INTO child VALUES (1); COMMIT;});
$g->sql('b', q{UPDATE audited SET v = 'sent'});
$g->sql('a', 'SELECT replp2p.rejoin()');
$g->ready('a');
ok($g->eventually('b', 'TABLE child', 1), 'an unsent row is published, whatever the indexes of its parent call');

$g->ddl(<<'SQL');
CREATE FUNCTION rate() RETURNS int IMMUTABLE LANGUAGE sql AS 'TABLE public.hers';
CREATE TABLE rated (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id * rate()) STORED);
SQL
$g->sql_as('eve', 'a', q{CREATE OR REPLACE VIEW hers AS SELECT length(pg_create_physical_replication_slot('eve_' || md5(random()::text))::text) AS rate});
$g->add_cluster('c');
eval { $g->join('c', 'a') };
like($@, qr/cannot use view public.hers/, 'a join refuses her view');
is($g->sql('c', q{SELECT count(*) FROM pg_replication_slots WHERE slot_name ^@ 'eve_'}), 0, 'which has not run as the superuser');
done_testing();
