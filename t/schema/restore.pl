# What pg_dump has written can be restored on one node of a live group.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'A database is restored on one node while clients write on all' => sub {
		# The database of a film rental has more kinds of objects than most applications. pg_restore restores it with several
		# connections, and clients write to the new tables as soon as they exist. Then a node is dumped with --clean and
		# restored by psql on another one, so that all objects are dropped and created again under the clients.
		my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<~'SQL');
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
		my sub dump_of
		{
			my ($name, $db, @options) = @_;
			my $file = "$PostgreSQL::Test::Utils::tmp_check/$name.sql";
			command_ok([ 'pg_dump', '-f', $file, @options, $g->node('a')->connstr($db) ], "pg_dump writes $name");
			return $file;
		}

		# Restore a dump on a node by a command, while clients write on all nodes.
		my sub restore
		{
			my ($name, $what, @command) = @_;
			my $script = "$PostgreSQL::Test::Utils::tmp_check/step.sql";
			append_to_file($script,
				"\\set r random(1, 1000000000)\nSELECT tools.step(:r, :node);\n\\sleep 5 ms\n") unless -e $script;
			my $node = 0;
			my @load = map { $g->pgbench($_, '-f', $script, '-D', 'node=' . ++$node, '-T', 600) } $g->names;
			is($g->succeeded($g->client($name, '', @command)), 1, "$what: $command[0] restores it") or die;
			ok($g->halt(@load), "$what: clients could write all the time");
			$g->sync;
			ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}),
				"$what: everything is applied on $_")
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
	},

	'A table is restored while schema changes are not replicated' => sub {
		# The rows come before the primary key, so other nodes get them without one. b has the schema beforehand. c gets it
		# when the rows have failed there. On d, an operator restores all of the dump.
		my $g = Replp2p->group([ 'a', 'b', 'c', 'd' ], conf => "replp2p.replicate_ddl = off\n");

		# Write dumps of a table that another database has: all of it, and its schema.
		my %dump = map { $_ => "$PostgreSQL::Test::Utils::tmp_check/$_.sql" } 'all', 'schema';
		$g->sql('a', 'CREATE DATABASE old');
		$g->node('a')->safe_psql('old', <<~'SQL');
			CREATE TABLE item (id serial PRIMARY KEY, name text UNIQUE, v int);
			CREATE TABLE part (id int PRIMARY KEY, item int REFERENCES item);
			INSERT INTO item (name, v) SELECT 'n' || i, i FROM generate_series(1, 1000) i;
			INSERT INTO part SELECT i, i FROM generate_series(1, 10) i;
			SQL
		my $old = $g->node('a')->connstr('old');
		system_or_bail('pg_dump', '-d', $old, '-f', $dump{all});
		system_or_bail('pg_dump', '-d', $old, '-f', $dump{schema}, '--schema-only');

		my sub restore
		{
			my ($name, $what) = @_;
			system_or_bail('psql', '-Xq', '-v', 'ON_ERROR_STOP=1', '-d', $g->node($name)->connstr('postgres'), '-f', $dump{$what});
			return;
		}

		restore('b', 'schema');
		$g->sql('d', 'SELECT replp2p.pause_apply()');	# else rows of a would be in the table before its key
		restore('a', 'all');
		ok($g->eventually('c',
			q{SELECT count(*) > 0 FROM replp2p.failed_changes WHERE error_hint LIKE 'Create the table on this node%'}),
			'a node without the table says what to do');
		restore('c', 'schema');
		restore('d', 'all');
		$g->sql('d', 'SELECT replp2p.resume_apply()');
		$g->sync;
		$g->same($_, "$_: all nodes have the rows, also those that were restored twice") foreach ('item', 'part');

		# The rows are like any others.
		$g->sql('a', 'DELETE FROM item WHERE id = 500');
		$g->sql('b', 'UPDATE item SET v = -v WHERE id <= 100');
		$g->sql('c', 'UPDATE item SET id = 2000 WHERE id = 600');
		$g->sync;
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql($_, "UPDATE item SET name = '$_' WHERE id = 700") foreach $g->names;
		$g->sql('a', 'DELETE FROM item WHERE id = 800');
		$g->sql('d', 'UPDATE item SET v = 0 WHERE id = 800');
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		$g->same('item', 'updates, deletes and conflicts');
		is($g->sql('c', 'SELECT count(*), min(v), max(id) FROM item'), '998|-100|2000', 'and they are right');
		is($g->sql($_, 'SELECT count(*) FROM replp2p.failed_changes'), 0, "nothing has failed on $_") foreach $g->names;
	});

done_testing();
