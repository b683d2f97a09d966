# A command works on the present catalogs, also under REPEATABLE READ. So must all that we send or check for it.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE other; CREATE SCHEMA e AUTHORIZATION eve; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO eve, other;
SET ROLE eve; CREATE TYPE e.pair AS (x text, y text);
CREATE TABLE e.p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE e.x (id int PRIMARY KEY); CREATE TABLE e.y (id int PRIMARY KEY);
SQL
my $eve = $g->node('a')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]);

# Let eve take a snapshot, call $meanwhile, and let her run a command. Returns her errors.
sub in_old_snapshot
{
	my ($meanwhile, $command) = @_;

	$eve->{stderr} = '';
	$eve->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
	$meanwhile->();
	$eve->query("$command; COMMIT");
	$g->sync;
	return $eve->{stderr};
}

in_old_snapshot(sub { $g->ddl('CREATE ROLE readers; GRANT readers TO eve WITH ADMIN OPTION') }, 'GRANT readers TO other');
is($g->sql('b', q{SELECT pg_has_role('other', 'readers', 'MEMBER')}), 't', 'a command for a new role is sent');

in_old_snapshot(sub { $g->ddl('CREATE TABLE s.t (); GRANT SELECT ON s.t TO eve WITH GRANT OPTION') }, 'GRANT SELECT ON ALL TABLES IN SCHEMA s TO other');
is($g->sql('b', q{SELECT has_table_privilege('other', 's.t', 'SELECT')}), 't', 'and a privilege on a new table');

in_old_snapshot(sub {
	$g->ddl('CREATE TABLE d (id int PRIMARY KEY, u int UNIQUE, p e.pair)');
	$g->write_at_once(a => q{INSERT INTO d VALUES (1, 1, '(x,y)')}, b => q{INSERT INTO d VALUES (2, 1, '(x,y)')});
	$g->sync;
}, 'ALTER TYPE e.pair DROP ATTRIBUTE x, ADD ATTRIBUTE z text');
$g->sql('b', 'DELETE FROM d');
ok($g->eventually($_, q{SELECT count(*) = 1 FROM d WHERE id = 1 AND p::text = '(y,)'}), "a row that was displaced in a new table is converted on $_")
  foreach qw(a b);

leader_set($g, 'a');
all_follow($g);
$g->ddl(q{SELECT replp2p.set_writable('e.p', 'anywhere')});
like(in_old_snapshot(sub { $g->ddl('ALTER TABLE e.x ADD FOREIGN KEY (id) REFERENCES e.y') }, 'ALTER TABLE e.p ATTACH PARTITION e.x DEFAULT'),
	qr/connects a table of the leader/, 'a new foreign key is checked');
$eve->quit;
done_testing();
