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
		is($g->findings('b', 'capture'), '', 'capture does not miss the row of another node');

		$g->sql('a', q{INSERT INTO m.t VALUES (2, 'CLUSTER m.other USING other_pkey')});
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'cannot change the schema'}),
			'CLUSTER cannot mark an index on one node');
	},

	'A function finds what its body names without a schema, or each error names a command that helps' => sub {
		my ($g) = @_;

		# owner, schema, type of the argument, language, expression, result for 'Ab'
		my @cases = (
			[ qw(app public text sql), q{plain(unaccent('unaccent', $1))}, 'ab' ],
			[ qw(postgres public text sql), q{ext.unaccent('unaccent', $1)}, 'Ab' ],
			[ qw(app own text plpgsql), q{"Twice" (UNACCENT($1))}, 'abab' ],
			[ qw(app public ext.citext sql), q{($1 IN ('AB'))::text}, 'true' ],
			[ qw(rival public text plpgsql), q{plain($1)}, 'ab' ]);
		my $client = 'SET search_path = own, public, ext;';
		$g->ddl($client . <<~'SQL');
			CREATE ROLE app; CREATE ROLE rival; CREATE SCHEMA own; CREATE SCHEMA ext;
			GRANT ALL ON SCHEMA own, public, ext TO PUBLIC;
			CREATE EXTENSION unaccent SCHEMA ext; CREATE EXTENSION citext SCHEMA ext;
			SET ROLE app;
			CREATE FUNCTION public.plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)';
			CREATE FUNCTION "Twice"(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT repeat(plain($1), 2)';
			SQL
		while (my ($i, $case) = each @cases)
		{
			my ($owner, $schema, $type, $language, $expression) = @$case;
			my $body = $language eq 'sql' ? "SELECT $expression" : "BEGIN RETURN $expression; END";

			$g->ddl(<<~"SQL");
				$client SET ROLE $owner;
				CREATE FUNCTION $schema.f$i($type) RETURNS text LANGUAGE $language IMMUTABLE PARALLEL SAFE AS \$\$$body\$\$;
				CREATE DOMAIN d$i AS $type CHECK (f$i(VALUE) <> '');
				CREATE TABLE t$i (id int PRIMARY KEY, v d$i CHECK (f$i(v) <> ''), many d$i\[] DEFAULT '{x}',
					made text GENERATED ALWAYS AS (f$i(v)) STORED) WITH (parallel_workers = 1);
				INSERT INTO t$i VALUES (1, 'Ab');
				SQL
			# Newer servers build each index without the search_path of the client.
			$g->ddl("$client SET ROLE $owner; CREATE INDEX CONCURRENTLY ON t$i (f$i(v))") if Replp2p->major < 17;
		}
		ok($g->eventually('b', 'SELECT bool_and(indisvalid) FROM pg_index'), 'the indexes are built');

		$g->ddl(<<~'SQL');
			SET ROLE app;
			CREATE FUNCTION tax(bigint) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1';
			CREATE FUNCTION own.tax(bigint) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 2';
			CREATE FUNCTION gross(int) RETURNS int LANGUAGE plpgsql IMMUTABLE
				AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); PERFORM FROM pg_am; RETURN tax($1); END';
			CREATE TABLE price (id int PRIMARY KEY);
			SQL
		my $index = 'CREATE UNIQUE INDEX ON price (gross(id))';
		like($g->sql_as('postgres', 'a', "$client $index"), qr/ERROR: .*needs the search_path of a client/,
			'an index is refused if other nodes would call another function');
		$g->ddl($index);

		# Another role adds a function that fits better, while apply is in the caller.
		my $blocker = $g->node('b')->background_psql('postgres');
		$blocker->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		$g->sql('a', 'INSERT INTO price VALUES (1)');
		$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
		$g->ddl_alone($_, q{SET ROLE rival; CREATE FUNCTION tax(int) RETURNS int LANGUAGE plpgsql
			AS $$BEGIN RAISE LOG 'taken over from %', current_user; RETURN 1; END$$}) foreach qw(a b);
		$blocker->quit;
		my $cure = qr/(ALTER FUNCTION public\.gross\(integer\) SET search_path = public, pg_temp;)/;
		ok($g->wait_until(sub { $g->sql('b', 'SELECT error_hint FROM replp2p.failed_changes') =~ $cure }),
			'the failed change names the cure');
		ok(!$g->node('b')->log_contains('taken over from app'), 'the other role has not got the rights of the owner');
		my ($command) = $g->sql('b', q{SELECT hint FROM replp2p.preflight() WHERE check_name = 'search_path'}) =~ $cure;
		ok($command, 'preflight() names the cure, too');
		$g->ddl_alone('b', $command);
		$g->sync;

		my $node = $g->add_cluster('c');
		my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
		$g->sql('c', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite')");
		$node->psql('postgres', "SELECT replp2p.wait_for_ready('1 day')", stderr => \my $error);
		like($error, qr/the join cannot continue.*gross.*On the sponsor, run SELECT hint FROM replp2p\.preflight\(\)/s,
			'wait_for_ready() says what to do');
		$g->ddl_alone('a', $command);
		$g->ready('c');
		push @{ $g->{names} }, 'c';

		$g->ddl($client . join '', map { "INSERT INTO t$_ VALUES (2, 'x'); UPDATE t$_ SET v = 'Ab' WHERE id = 2;" } keys @cases);
		while (my ($i, $case) = each @cases)
		{
			is($g->sql($_, "$client SET enable_seqscan = off; SELECT count(*) FROM t$i WHERE f$i(v) = '$case->[5]' AND made = f$i(v)"),
				2, "$case->[4] on $_") foreach qw(b c);
		}
		$g->change_alone('c', 'own.t0', 'DELETE FROM own.t0');
		$g->sql('c', q{SELECT FROM replp2p.repair('own.t0', 'a', dry_run => false)});
		$g->sync;
		is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'verify() finds nothing after a repair');

		$g->ddl('SET ROLE rival; CREATE OPERATOR ext.= (LEFTARG = int, RIGHTARG = int, FUNCTION = int4eq)');
		$g->sql('a', "$client INSERT INTO t3 VALUES (3, 'Ab')");
		ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'compete for a name'}),
			'citext is never compared as text instead');
	});

done_testing();
