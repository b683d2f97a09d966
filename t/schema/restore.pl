# A dump is restored into one node of a live group.
#
# pg_dump writes a database of a film rental, which has more kinds of objects than most applications. While
# pg_restore restores it on one node with several connections, clients on the other nodes write to the new tables as soon as they exist.
# At the end all nodes have the same schema and the same rows. Then a node is dumped with --clean and
# restored by psql on another one, so that all objects are dropped and created again under the clients.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
-- Write something into tables that may not exist yet, may have no key yet, or are being created again.
-- Ids are given, since the ids of the dump are not known to the sequences before its end.
-- Each node updates other films: without a key, two updates of one row would give two rows.
CREATE SCHEMA tools;
CREATE FUNCTION tools.step(r int, node int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE r % 5
		WHEN 0 THEN INSERT INTO public.actor VALUES (1000000 + r, 'new', r);
		WHEN 1 THEN INSERT INTO public.customer VALUES (1000000 + r, 1, 'new', r || '@example.com');
		WHEN 2 THEN UPDATE public.film SET title = 'changed ' || r WHERE film_id = 3 * (r % 166) + node;
		WHEN 3 THEN INSERT INTO public.payment VALUES (1000000 + r, 1 + r % 300, 1, '2022-01-05');
		WHEN 4 THEN DELETE FROM public.film_actor WHERE film_id = 1 + r % 500;
	END CASE;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR integrity_constraint_violation OR object_not_in_prerequisite_state
	OR lock_not_available OR deadlock_detected OR internal_error OR check_violation THEN
	NULL;
END $$;
SQL

# Return the file with a dump. options: of pg_dump
sub dump_of
{
	my ($name, $db, @options) = @_;
	my $file = "$PostgreSQL::Test::Utils::tmp_check/$name.sql";
	command_ok([ 'pg_dump', '-f', $file, @options, $g->node('a')->connstr($db) ], "pg_dump writes $name");
	return $file;
}

# Restore a dump on a node by a command, while clients write on all nodes.
sub restore
{
	my ($name, $what, @command) = @_;
	my $script = "$PostgreSQL::Test::Utils::tmp_check/step.sql";
	append_to_file($script, "\\set r random(1, 1000000000)\nSELECT tools.step(:r, :node);\n\\sleep 5 ms\n") unless -e $script;
	my $node = 0;
	my @load = map { $g->pgbench($_, '-f', $script, '-D', 'node=' . ++$node, '-c', 2, '-T', 600) } $g->names;
	is($g->succeeded($g->client($name, '', @command)), 1, "$what: $command[0] restores it") or die;
	ok($g->halt(@load), "$what: clients could write all the time");
	$g->sync;
	ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}), "$what: everything is applied on $_")
	  foreach $g->names;
	$g->same_database($what);
}

$g->sql('a', 'CREATE DATABASE rental');
$g->node('a')->safe_psql('rental', slurp_file('t/migrations/rental.sql'));
restore('b', 'a new database', 'pg_restore', '-e', '-j', 4, dump_of('rental', 'rental', '-Fc'), '-d');
is($g->sql('c', q{SELECT count(*) FROM film WHERE fulltext @@ to_tsquery('boat')}), 500, 'full text search works');
cmp_ok($g->sql('c', 'SELECT count(*) FROM payment'), '>=', 1600, 'partitions have their rows');
ok($g->eventually('c', 'SELECT count(*) = 2 FROM rental_by_store'), 'the materialized view has rows');

# -n leaves out extensions, so this one, too. Some commands fail as they would without replication: pg_dump
# drops the indexes of partitions one by one.
restore('c', 'a database that is there already', 'psql', '-XAtq',
	'-f', dump_of('all', $Replp2p::DB, '--clean', '--if-exists', '-n', 'public'));
is($g->sql('a', q{SELECT count(*) FROM film WHERE fulltext @@ to_tsquery('boat')}), 500, 'each row is there once');
$g->sql($_, q{INSERT INTO actor (first_name, last_name) SELECT 'last', i FROM generate_series(1, 20) i}) foreach $g->names;
$g->sync;
$g->same('actor', 'all nodes generate different ids afterwards');

done_testing();
