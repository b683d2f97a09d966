# A node that joins again or leaves applies the same rules to clients as an active one.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b c)], schema => 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000)');

$g->ddl(<<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE hr LOGIN CREATEROLE; CREATE ROLE boss LOGIN SUPERUSER;
CREATE EXTENSION tcn; CREATE VIEW v AS TABLE t; ALTER EXTENSION tcn ADD VIEW v;
CREATE FUNCTION new_password() RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS $$BEGIN ALTER ROLE SESSION_USER PASSWORD 'x'; END$$;
ALTER FUNCTION new_password OWNER TO boss; CREATE VIEW hers AS SELECT; ALTER VIEW hers OWNER TO nobody;
SQL

# Let b lose its slot after one command, and miss another one.
sub fall_behind
{
	my ($unsent, $missed) = @_;

	$g->sync;
	$g->sql('b', 'SELECT replp2p.pause_apply()');
	$g->sql('a', $missed);
	$g->sql('c', sprintf(q{SELECT replp2p.wait_for_token('%s')}, $g->sql('a', 'SELECT replp2p.current_token()')));
	$g->lose_slot('b', $unsent);
	$g->eventually('b', 'SELECT NOT replp2p.is_ready()') or die;
}

fall_behind('INSERT INTO t VALUES (-1)', 'INSERT INTO t VALUES (-2)');
$g->sql('b', 'SELECT replp2p.rejoin()');
$g->ready('b');
is($g->sql('b', q{SELECT count(*) FROM pg_namespace WHERE nspname ^@ 'pg_temp'}), 0, 'a join needs no temporary schema, which any role can fill');

fall_behind(q{SET ROLE nobody; ALTER ROLE nobody SET work_mem = '5MB'}, 'CREATE OR REPLACE VIEW v AS SELECT * FROM t WHERE id = 1');
my @sessions = map { $g->node($_)->background_psql('postgres') } 'a', 'c';
$_->query_safe('BEGIN; LOCK t') foreach @sessions;
$g->sql('b', 'SELECT replp2p.rejoin()');
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.stat_join') or die;
like($g->sql_as('hr', 'b', 'CREATE ROLE back'), qr/ERROR: +25006/, 'CREATEROLE makes no local role during a join');
like($g->sql_as('boss', 'b', 'ALTER ROLE hr NOLOGIN'), qr/WARNING: .*only on this server/, 'a superuser is told that its command is local');
$_->quit foreach @sessions;
$g->ready('b');
is($g->sql('b', 'SELECT count(*) FROM v'), 1, 'an unsent setting of a role lets the join skip no command');

my $writer = $g->node('c')->background_psql('postgres');
$writer->query_safe($_) foreach 'SET track_activities = off', 'BEGIN; INSERT INTO t VALUES (0)';
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->node('c')->wait_for_log(qr/accepts writes again/);
like($g->sql_as('nobody', 'c', 'SELECT new_password()'), qr/cannot replicate SESSION_USER/, 'a leaving node checks commands');
ok($g->eventually('c', 'CREATE TABLE late (id int PRIMARY KEY); SELECT true'), 'and still accepts others');
$writer->query_safe('COMMIT');
$writer->quit;
ok($g->eventually('a', 'SELECT count(*) = 1 FROM t LEFT JOIN late USING (id) WHERE id = 0'), 'it waits for a writer whose activity is not tracked');
done_testing();
