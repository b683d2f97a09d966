# A former leader takes back void commits of each kind, as the same member, and votes meanwhile.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE TABLE item (id int PRIMARY KEY, n int UNIQUE); INSERT INTO item SELECT i, i FROM generate_series(1, 2000) i;
CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES (1), (1);
CREATE TABLE cart (id serial PRIMARY KEY, n int); INSERT INTO cart VALUES (0, 0);
CREATE TABLE one (id int PRIMARY KEY); CREATE TABLE two (id int PRIMARY KEY);
CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM item;
CREATE SCHEMA app; CREATE TYPE app.kind AS ENUM ('x'); CREATE TABLE app.own (id serial PRIMARY KEY, k app.kind); CREATE TABLE placed (id int PRIMARY KEY);
ALTER DATABASE postgres SET app.kept = 1;
SQL
my $state = join ', ', 'SELECT (SELECT count(*) FROM pg_user WHERE usename = $$eve$$)',
  'ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setrole = 0 ORDER BY 1)',
  q{ARRAY(SELECT (relname, relacl, nspacl)::text FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
	WHERE nspname = 'public' AND relname !~ '^local' ORDER BY 1)},
  map { "(SELECT md5(string_agg(t::text, '' ORDER BY t::text)) FROM $_ t)" } qw(item log cart one two total);
my $local = 'SET replp2p.replicate_ddl = off; BEGIN READ WRITE';

$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere'), replp2p.set_placement('placed', nodes => '{a}')});
$g->sql('a', q{SELECT replp2p.exclude_table('app.own'); INSERT INTO app.own DEFAULT VALUES; INSERT INTO placed VALUES (7)});
$g->sql('a', "$local; CREATE VIEW local_one AS SELECT 1; CREATE VIEW local_items AS SELECT id FROM item; COMMIT");
$g->sync;

# Start a again, and compare it with the leader's state from before. Return what it has logged.
sub is_undone
{
	my ($leader, $what) = @_;
	my $expected = $g->sql($leader, $state);
	my $offset = -s $g->node('a')->logfile;

	$g->node('a')->start unless $g->node('a')->{_pid};
	all_follow($g);
	$g->sync;
	is_deeply([ $g->sql_all($state) ], [ ($expected) x 3 ], $what);
	return slurp_file($g->node('a')->logfile, $offset);
}

my $leader = void_commit($g, 'a', <<'SQL');
DELETE FROM item WHERE id = 1; UPDATE item SET id = -2 WHERE id = 2; UPDATE cart SET n = -1; SAVEPOINT s; INSERT INTO log VALUES (2);
CREATE ROLE eve LOGIN; GRANT SELECT ON item TO PUBLIC; REFRESH MATERIALIZED VIEW total;
ALTER DATABASE postgres RESET ALL; ALTER DATABASE postgres SET app.void = 1;
CREATE TABLE draft (id int PRIMARY KEY); INSERT INTO draft VALUES (1); ALTER TABLE item ADD more int DEFAULT 1; CREATE INDEX ON item (more)
SQL
$g->sql($leader, <<'SQL');
UPDATE item SET n = -3 WHERE id = 3; ALTER TABLE item ADD note text DEFAULT 'x'; INSERT INTO item VALUES (0, 0, 'y'); INSERT INTO log VALUES (3);
CREATE TABLE gone (id int PRIMARY KEY); INSERT INTO gone VALUES (1); DROP TABLE gone; ALTER DATABASE postgres SET app.missed = 1;
INSERT INTO one VALUES (1); ALTER TABLE one RENAME TO x; ALTER TABLE two RENAME TO one; ALTER TABLE x RENAME TO two
SQL
unlike(is_undone($leader, 'simple void commands are taken back, and missed ones run'),
	qr/afresh|all rows of table "public.(item|log)"/, 'which reads no table that has kept its key');

$g->sql('a', 'BEGIN READ WRITE; INSERT INTO cart (n) VALUES (1); COMMIT');
$leader = void_commit($g, 'a', 'TRUNCATE log; DROP TABLE one; GRANT CREATE ON SCHEMA public TO PUBLIC; CREATE VIEW draft AS TABLE item;
	ALTER DATABASE postgres SET app.kept = 2; ALTER SEQUENCE cart_id_seq CACHE 2');
my ($third) = grep { $_ ne $leader } qw(b c);
$g->node('a')->start;
ok($g->wait_until(sub { $g->findings('a', 'leader') =~ /cannot take back.*view public.local_items depends on/ }), 'a local object keeps it from copying afresh')
  or die leader_report($g);
is($g->sql('a', q{SELECT count(*) FROM pg_views WHERE viewname IN ('draft', 'local_items')}), 2, 'nothing is dropped');
ok($g->eventually($_, q{SELECT bool_and(status = 'CRITICAL' AND hint !~ 'automatic') FROM replp2p.health() WHERE detail ~ 'cannot take back'}),
	"$_ calls for a person") foreach $g->names;
$g->node($leader)->stop;
is($g->sql(leader_await($g, $third), 'INSERT INTO log VALUES (4) RETURNING n'), 4, 'its vote gives the third node a majority');
$g->sql('a', "$local; DROP VIEW local_items; COMMIT");
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'it comes back while a node is down');
$g->node($leader)->start;
is_undone($third, 'with a fresh copy');
is($g->sql('a', 'BEGIN READ WRITE; INSERT INTO app.own DEFAULT VALUES; INSERT INTO cart (n) VALUES (2); COMMIT; SELECT count(*) FROM app.own, local_one'),
	2, 'it has kept its local objects and its sequences');
ok($g->eventually('a', 'SELECT id = 7 FROM placed'), 'and the only replica of a placed table');
is($g->sql('b', 'SELECT count(*) FROM replp2p.members'), 3, 'it is the same member');

leader_set($g, 'a');
my $session = $g->node('a')->background_psql('postgres', on_error_stop => 0);
$session->query_safe('BEGIN; DROP TABLE two');
$g->set('a', 'replp2p.crash_point', 'stop:leader_before_round');
my $worker = $g->stopped_at('a', 'leader_before_round');
eval { $session->query('COMMIT') };
$g->set('a', 'replp2p.crash_point', undef);
kill 'CONT', $worker;
all_follow($g);
is_deeply([ $g->sql_all('TABLE two') ], [ (1) x 3 ], 'a leader that hears no majority commits no schema change');
done_testing();
