# Each node has its own rows in an unlogged table. If they make a command for that table fail, replication goes on.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE marker (id serial PRIMARY KEY);
CREATE UNLOGGED TABLE cache (k text, v text); CREATE UNLOGGED TABLE dropped (k text); CREATE UNLOGGED TABLE kept (k text);
CREATE UNLOGGED TABLE parent (k text); CREATE TABLE child (id int PRIMARY KEY) INHERITS (parent);
SQL
my $states = q{SELECT string_agg(DISTINCT state, ' ' ORDER BY state) FROM replp2p.schema_changes};

# Run commands on a, and show that a later row arrives on b.
sub goes_on
{
	my ($sql, $what) = @_;
	my $id = $g->sql('a', "$sql; INSERT INTO marker DEFAULT VALUES RETURNING id");

	ok($g->eventually('b', 'SELECT max(id) FROM marker', $id), $what // "rows arrive after $sql") or die;
}

$g->sql('b', "INSERT INTO $_ VALUES ('x'), ('x')") foreach qw(cache dropped kept parent);
goes_on(q{ALTER TABLE cache ADD CHECK (v IS NOT NULL)});
like($g->sql_as($g->sql('b', 'SELECT current_user'), 'b', q{INSERT INTO cache VALUES ('x')}), qr/23514/, 'a CHECK holds for new rows');
$g->ddl('ALTER TABLE cache DROP CONSTRAINT cache_v_check');

goes_on('ALTER TABLE dropped ADD n int NOT NULL');
is($g->sql('b', $states), 'applied failed', 'the command is listed');
goes_on('DROP TABLE dropped; CREATE TABLE dropped (); ALTER TABLE dropped ADD id int PRIMARY KEY');
is($g->sql('b', $states), 'applied', 'it is forgotten with its table');

goes_on($_)
  foreach 'CREATE UNIQUE INDEX ON cache (k)', 'ALTER TABLE cache ADD n int NOT NULL', 'ALTER TABLE cache ALTER k TYPE int USING k::int',
  'ALTER TABLE cache RENAME k TO id', 'ALTER TABLE cache ADD PRIMARY KEY (id)', 'CREATE VIEW shown AS TABLE cache',
  'ALTER TABLE cache ENABLE ROW LEVEL SECURITY';
is($g->sql('b', q{SELECT relrowsecurity FROM pg_class WHERE relname = 'cache'}), 't', 'row security does not wait');
is($g->sql('b', 'SELECT count(k) FROM cache'), 2, 'other commands do, and the rows stay');

$g->sql('a', q{ALTER TABLE cache SET LOGGED; INSERT INTO cache VALUES (1, 'v', 2)});
ok($g->eventually('b', q{SELECT error_message ~ 'waits for an earlier one' FROM replp2p.failed_changes}), 'SET LOGGED does not overtake them');
$g->sql('b', 'TRUNCATE cache');
ok($g->eventually('b', $states, 'applied'), 'all succeed without these rows');
$g->sync;
is($g->sql('b', 'TABLE shown'), '1|v|2', 'in their order');

$g->sql('a', 'ALTER TABLE parent ADD n int NOT NULL');
ok($g->eventually('b', $states, 'applied blocked'), 'rows wait for a command that also changes a replicated table');
$g->sql('b', 'TRUNCATE ONLY parent');
$g->sync;

$g->sql('a', 'ALTER TABLE kept SET LOGGED');
ok($g->eventually('b', q{SELECT error_message ~ 'rows that unlogged table' FROM replp2p.failed_changes}), 'local rows do not get into a replicated table');
$g->sql('b', 'TRUNCATE kept');
$g->sync;
is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');
done_testing();
