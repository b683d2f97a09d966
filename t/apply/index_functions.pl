# The functions of indexes and generated columns run in apply, and not in the session of a client.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A function leaves the schema as it is, and causes no report of a lost row' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve;
			CREATE SCHEMA m AUTHORIZATION eve;
			SET ROLE eve;
			CREATE TABLE m.other (id int PRIMARY KEY);
			CREATE TABLE m.t (id int PRIMARY KEY, command text);
			CREATE FUNCTION m.run(command text) RETURNS int LANGUAGE plpgsql AS $$BEGIN
				IF current_setting('session_replication_role') = 'replica' THEN EXECUTE command; END IF; RETURN 0; END$$;
			CREATE FUNCTION m.hidden(text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.run($1); END';
			CREATE INDEX ON m.t (m.hidden(command));
			SQL
		my $file = q{SELECT pg_relation_filenode('m.other_pkey')};
		my $before = $g->sql('b', $file);

		$g->ddl(q{INSERT INTO m.t VALUES (1, 'REINDEX TABLE m.other')});
		isnt($g->sql('b', $file), $before, 'the function of the index has changed catalogs in apply');
		$g->sql('b', 'INSERT INTO m.other VALUES (1)');
		$g->sync;
		is($g->sql('b', 'SELECT skipped_changes FROM replp2p.stat_capture'), 0, 'capture does not miss the row of another node');

		$g->sql('a', q{INSERT INTO m.t VALUES (2, 'CLUSTER m.other USING other_pkey')});
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'cannot change the schema'}),
			'CLUSTER cannot mark an index on one node');
	},

	# ll_to_earth() of earthdistance was such a function before PostgreSQL 16, and place() is the same as
	# that. So is one in PL/pgSQL that calls another one.
	'If a function relies on the search_path of a client, each error names a command that helps' => sub {
		my ($g) = @_;

		# Newer servers refuse to create an index with such a function, but keep one whose function becomes such.
		my $place = sub {
			my ($schema) = @_;
			return "CREATE OR REPLACE FUNCTION place(float8, float8) RETURNS earth LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE AS\n"
			  . q{'SELECT S.cube(S.cube(S.cube(S.earth()*cos(radians($1))*cos(radians($2))),
				S.earth()*cos(radians($1))*sin(radians($2))),S.earth()*sin(radians($1)))::S.earth';} =~ s/S\./$schema/gr;
		};
		my $index = $place->('public.') . 'CREATE INDEX shop_place ON shop USING gist (place(lat, lon));' . $place->('');
		$g->ddl(<<~'SQL');
			CREATE EXTENSION earthdistance CASCADE;
			CREATE TABLE shop (id int PRIMARY KEY, lat float8, lon float8);
			CREATE FUNCTION tax(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN v / 5; END';
			CREATE TABLE price (id int PRIMARY KEY, v int);
			CREATE INDEX ON price (abs(v));
			SQL

		# Return what preflight() finds on a node.
		my sub finding
		{
			my ($name, $column) = @_;
			return $g->sql($name, "SELECT string_agg($column, ' ') FROM replp2p.preflight()
				WHERE check_name = 'search_path' AND status <> 'OK'");
		}

		is(finding('a', 'detail'), '', 'preflight() finds nothing in ordinary indexes');

		# Run the commands that a hint contains.
		my sub cure
		{
			my ($name, $hint) = @_;
			my @commands = $hint =~ /(ALTER FUNCTION [^;]*;)/g;
			$g->ddl_alone($name, "@commands");
			return scalar @commands;
		}

		# What a node can see to fail, it refuses: a function in SQL, also for an empty table.
		if (Replp2p->major < 17)
		{
			$g->ddl($place->('') =~ s/FUNCTION place/FUNCTION spot/r
				  . '; CREATE TABLE kiosk (id int PRIMARY KEY, lat float8, lon float8)');
			my $create = 'CREATE INDEX ON kiosk USING gist (spot(lat, lon))';
			my (undef, undef, $refusal) = $g->node('a')->psql('postgres', $create);
			like($refusal, qr/ERROR: .*needs the search_path of a client/, 'such an index is refused');
			$g->ddl(($refusal =~ /(ALTER FUNCTION [^;]*;)/)[0] . "$create; INSERT INTO kiosk VALUES (1, 38.7, -9.1)");
			$g->same('kiosk', 'its hint helps');
		}

		# PL/pgSQL fails only when it makes the call.
		$g->ddl(<<~'SQL');
			CREATE TABLE bill (id int PRIMARY KEY, v int);
			CREATE FUNCTION inner_sum(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE STRICT
				AS $$BEGIN RETURN v + TAX (v); END$$;
			CREATE FUNCTION outer_sum(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE STRICT
				AS $$BEGIN RETURN public.inner_sum(v); END$$;
			CREATE FUNCTION sound(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE
				AS $$BEGIN /* tax(v) */ RETURN "public".tax(v) + length('tax(v)'); END$$;
			CREATE INDEX ON bill (sound(v));
			SQL
		foreach my $command ('ALTER TABLE bill ADD total int GENERATED ALWAYS AS (inner_sum(v)) STORED',
			'CREATE INDEX ON bill (outer_sum(v))')
		{
			like(($g->node('a')->psql('postgres', $command))[2], qr/ERROR: .*needs the search_path of a client/,
				"refused for an empty table: $command");
		}
		$g->ddl('ALTER FUNCTION outer_sum SET search_path = public, pg_temp; CREATE INDEX ON bill (outer_sum(v));
			INSERT INTO bill VALUES (1, 5)');
		$g->same('bill', 'a search_path of the outer function helps');

		# b has the index, and its changes cannot be applied. The nodes cannot run the function without its schema.
		$g->ddl_alone('b', $index);
		$g->sql('a', 'INSERT INTO shop VALUES (1, 38.7, -9.1)');
		my $failed = "SELECT error_hint FROM replp2p.failed_changes";
		my $cure = qr/ALTER FUNCTION public\.place\(double precision,double precision\) SET search_path = public, pg_temp;/;
		ok($g->wait_until(sub { $g->sql('b', $failed) =~ $cure }),
			'the failed change names the cure') or diag($g->sql('b', 'SELECT * FROM replp2p.failed_changes'));
		like(finding('b', 'detail'), qr/^an index or generated column of table public\.shop needs the search_path of a client/,
			'so does preflight()');
		is(cure('b', finding('b', 'hint')), 1, 'its hint has one command');
		$g->sync;
		$g->same('shop');
		is(finding('b', 'detail'), '', 'which has helped');

		# In PL/pgSQL, only the call fails. The outer function is enough.
		$g->sql('a', 'INSERT INTO price VALUES (1, 100)');
		$g->sync;
		my $gross = q{CREATE OR REPLACE FUNCTION gross(v int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN v + S.tax(v);
			END';};
		$g->ddl_alone('b', $gross =~ s/S\./public./r . 'CREATE INDEX ON price (gross(v));' . $gross =~ s/S\.//r);
		$g->sql('a', 'INSERT INTO price VALUES (2, 200)');
		ok($g->wait_until(sub { $g->sql('b', $failed) =~ /ALTER FUNCTION public\.gross\(integer\)/ }), 'a function in PL/pgSQL');
		is(cure('b', finding('b', 'hint')), 1, 'preflight() names it');
		$g->sync;
		$g->same('price');

		# A join cannot create the index.
		$g->ddl_alone('a', $index);
		my $node = $g->add_cluster('c');
		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		$g->sql('c', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite')");
		$node->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $error);
		like($error, qr/the join cannot continue.*place.*On the sponsor, run SELECT hint FROM replp2p\.preflight\(\)/s,
			'wait_for_ready() says what to do');
		is(cure('a', finding('a', 'hint')), 1, 'preflight() there names the cure');
		$g->ready('c');
		is($g->sql('c', 'SELECT count(*) FROM shop'), 1, 'the join is complete');
	});

done_testing();
