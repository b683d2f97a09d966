# Migrations that meet placed partitions, unlogged sequences, and forced row-level security.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b c)], schema => <<'SQL');
CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF whole DEFAULT;
CREATE UNLOGGED TABLE loaded (id serial PRIMARY KEY); CREATE UNLOGGED SEQUENCE alone;
CREATE TABLE forced (id int PRIMARY KEY, parent int); CREATE POLICY p ON forced USING (true);
ALTER TABLE forced ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; RESET ROLE;
SQL

$g->ddl('ALTER TABLE loaded SET LOGGED; ALTER SEQUENCE alone SET LOGGED');
isnt($g->sql('a', "SELECT nextval('$_')"), $g->sql('b', "SELECT nextval('$_')"), "SET LOGGED divides sequence $_") foreach qw(loaded_id_seq alone);

$g->sql('a', q{SELECT replp2p.set_placement('rest', nodes => '{a,b}')});
$g->eventually('c', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;
$g->ddl_at_once(b => 'INSERT INTO whole VALUES (9)', a => 'SET ROLE app; CREATE TABLE nine PARTITION OF whole FOR VALUES IN (9)');
like($g->findings($_, 'equality'), qr/nine/, "$_ reports that a row has moved out of a placed partition") foreach 'a', 'b';
$g->sql('c', q{SELECT replp2p.repair('nine', 'a', dry_run => false)});
is($g->sql('c', 'TABLE nine'), 9, 'repair() brings it to the node without a replica');

$g->node('c')->stop;
$g->sql('a', q{SELECT replp2p.evict_node('c'); SET ROLE app; ALTER TABLE forced ADD FOREIGN KEY (parent) REFERENCES forced});
$g->node('c')->start;
$g->eventually('c', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}) or die;
$g->sql('c', 'SELECT replp2p.rejoin(' . $g->sql('a', 'SELECT quote_literal(replp2p.create_invite())') . ')');
is(eval { $g->ready('c'); '' } // $@, '', 'rejoin() adds a foreign key to a table with forced row security');
done_testing();
