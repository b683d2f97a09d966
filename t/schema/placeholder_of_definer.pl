# A role cannot set a superuser's setting on other nodes by a placeholder that a SECURITY DEFINER command takes along.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN;
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
CREATE FUNCTION valid(int) RETURNS bool LANGUAGE plpgsql
	AS $$BEGIN RAISE LOG 'in effect: %', current_setting('plpgsql.variable_conflict'); RETURN true; END$$;
CREATE FUNCTION finish_load() RETURNS void SECURITY DEFINER SET search_path = pg_catalog, pg_temp LANGUAGE sql
	AS 'ALTER TABLE public.t ADD CHECK (public.valid(id))';
SQL
$g->sql_as('mallory', 'a', 'SET plpgsql.variable_conflict = use_column; SELECT finish_load()');
$g->sync;
for my $name ('a', 'b')
{
	my ($value) = PostgreSQL::Test::Utils::slurp_file($g->node($name)->logfile) =~ /in effect: (\w+)/;
	is($value, 'error', "her value has no effect on $name");
}
done_testing();
