# No object and no session of an ordinary role keeps the group from having a leader.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory');

sub session { return $g->node($_[0])->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'mallory' ]) }

leader_set($g, 'a');
all_follow($g);
$g->ddl(<<'SQL');
SET ROLE mallory;
CREATE SEQUENCE m.low INCREMENT 1024 MINVALUE -9223372036854775807 MAXVALUE -9223372036854775200;
CREATE SEQUENCE m.s CYCLE; CREATE TABLE m.t (id int DEFAULT nextval('m.s'));
CREATE UNLOGGED TABLE m.cache (id int PRIMARY KEY, n int);
CREATE FUNCTION m.f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
CREATE INDEX ON m.t ((id + m.f()));
SQL
$g->eventually($_, q{SELECT indisvalid FROM pg_index WHERE indrelid = 'm.t'::regclass}) foreach $g->names;
$g->ddl(q{SET ROLE mallory; CREATE OR REPLACE FUNCTION m.f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	LOOP BEGIN PERFORM pg_sleep(1); EXCEPTION WHEN query_canceled THEN END; END LOOP; END$$});

like($g->sql_as('mallory', 'a', q{SECURITY LABEL FOR replp2p_writable ON TABLE m.t IS 'anywhere'}), qr/permission denied/, 'a label is no way around EXECUTE');
like(refusal($g, 'a', q{CREATE TEMP TABLE p (); SECURITY LABEL FOR replp2p_writable ON TABLE p IS 'anywhere'}), qr/only a permanent/, 'a temporary table gets none');

# On both followers, she writes an unlogged table, and lets a commit wait for a lock.
my @sessions;
foreach my $name ('b', 'c')
{
	my ($committer, $locker, $writer) = map { session($name) } 1 .. 3;
	my $oid = $committer->query_safe(q{CREATE TEMP TABLE t (i int) ON COMMIT DELETE ROWS; SELECT 't'::regclass::oid});

	$locker->query_safe("BEGIN; DO 'BEGIN PERFORM currval($oid); EXCEPTION WHEN OTHERS THEN END'");
	$committer->query_until(qr/go/, "\\echo go\nCREATE TEMP TABLE u ();\n");
	$writer->query_safe('INSERT INTO m.cache SELECT generate_series(1, 100000), 0');
	$writer->query_until(qr/go/, "\\echo go\nDO 'BEGIN LOOP UPDATE m.cache SET n = n + 1 WHERE id = 100000; COMMIT; PERFORM pg_sleep(0.002); END LOOP; END';\n");
	$g->eventually($name, q{SELECT bool_or(wait_event = 'relation') FROM pg_stat_activity WHERE usename = 'mallory'}) or die 'no wait';
	push @sessions, $committer, $locker, $writer;
}
$g->node('a')->stop;
my $leader = leader_await($g, 'b', 'c');
is($g->sql($leader, 'SELECT count(*) FROM m.cache'), 0, 'another node takes over');
ok(!$g->node($leader)->log_contains('could not raise sequence "low"'), 'a sequence at the end of bigint is no error');
done_testing();
