# Temporary objects with invalid names, of a role without privileges, stop no join.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE nobody LOGIN; CREATE TABLE t (id int PRIMARY KEY)');
my %cases = (
	plain => q{CREATE TEMP TABLE p ("BAD" int)},
	binding => q{CREATE FUNCTION pg_temp.f() RETURNS bool RETURN true; CREATE TEMP TABLE p (x int CONSTRAINT "BAD" CHECK (pg_temp.f()))},
	child => q{CREATE TEMP TABLE p ("BAD" int); CREATE TEMP TABLE c () INHERITS (p)});
for my $case (qw(plain binding child))
{
	my $session = do { local @ENV{qw(PGUSER PGOPTIONS)} = ('nobody', "-c my.name=x\xffx"); $g->node('a')->background_psql('postgres') };
	$session->query_safe('SELECT session_user') eq 'nobody' or die;
	my $sql = $cases{$case} =~ s/BAD/' || current_setting('my.name') || '/r;
	$session->query_safe("DO \$\$BEGIN EXECUTE '$sql'; END\$\$");
	$g->add_cluster($case);
	$g->sql($case, sprintf("SELECT replp2p.join_group('$case', '%s', '%s')", $g->dsn_of($case), $g->sql('a', 'SELECT replp2p.create_invite()')));
	ok($g->eventually($case, 'SELECT replp2p.is_ready(true)'), "$case: the join completes")
	  or diag $g->sql($case, 'SELECT last_error FROM replp2p.stat_join; SELECT * FROM replp2p.health()'), "\nsponsor: ", $g->sql('a', 'SELECT * FROM replp2p.health()');
	$session->query_safe('DISCARD TEMP');
	$session->quit;
	$g->ready($case);
}

my $session = $g->node('a')->background_psql('postgres');
$session->query_safe(<<'SQL');
SET SESSION AUTHORIZATION nobody;
DO $$DECLARE
	type text := 'pg_temp.' || quote_ident(repeat('"', 60));
	calls text := (SELECT string_agg('pg_temp.f' || i || '()', ',') FROM generate_series(1, 300) i);
BEGIN
	EXECUTE format('CREATE DOMAIN %s AS int', type);
	FOR i IN 1..300 LOOP EXECUTE format('CREATE FUNCTION pg_temp.f%s() RETURNS int RETURN 1', i); END LOOP;
	FOR i IN 1..300 LOOP
		EXECUTE format('CREATE FUNCTION pg_temp.g%s(%s int) RETURNS int[] RETURN ARRAY[%s]', i, repeat(type || ',', 99), calls);
	END LOOP;
END$$;
SQL
$g->add_cluster('many');
ok(eval { $g->join('many', 'a'); 1 }, 'nor do temporary functions with 90,000 calls') or diag $@;
$g->node('a')->stop('immediate');
done_testing();
