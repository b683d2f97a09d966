# setval() reaches the same sequence on all nodes, and leaves each node with values of its own.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'Many calls in one transaction do not hold up other nodes' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE eve LOGIN');
		$g->sql('b', 'CREATE SEQUENCE often; GRANT UPDATE ON often TO eve');    # so that b has these values
		$g->sync;
		$g->sql_as('eve', 'a', q{SELECT count(setval('often', i * 10000)) FROM generate_series(1, 40) i});
		is($g->sql('a', q{SELECT count(*) FROM replp2p.schema_changes WHERE command ~ 'often.*RESTART'}), 2,
			'a transaction sends its first and its greatest value');
		$g->sync;
		cmp_ok($g->sql('b', q{SELECT nextval('often')}), '>', 400000, 'the other node skips all of them');
		$g->ddl(q{BEGIN; SAVEPOINT p; SELECT setval('often', 500000); ROLLBACK TO p; SELECT setval('often', 600000);
			ALTER SEQUENCE often RENAME TO r; COMMIT});
		cmp_ok($g->sql('b', q{SELECT nextval('r')}), '>', 600000, 'also after a rollback and a rename');
		$g->ddl(q{BEGIN; SELECT setval('r', 700000), setval('r', 800000); ALTER SEQUENCE r RESTART; COMMIT});
		cmp_ok($g->sql('b', q{SELECT nextval('r')}), '<', 700000, 'a later RESTART counts');
		$g->ddl(q{BEGIN; SAVEPOINT p; ALTER SEQUENCE r RESTART; SELECT setval('r', 900000); ROLLBACK TO p; COMMIT});
		cmp_ok($g->sql('b', q{SELECT nextval('r')}), '<', 900000, 'a call that a rollback has undone is not sent');
		unlike($g->sql_as('eve', 'a', q{BEGIN; SELECT setval('r', 910000), setval('r', 920000); SET TRANSACTION READ ONLY; COMMIT}),
			qr/ERROR/, 'the transaction can become read-only');
	},

	'No form of setval() changes our sequences, or gives a sequence the values of another node' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v text)');
		$g->ddl("CREATE ROLE loader LOGIN IN ROLE pg_write_all_data, pg_read_all_data");
		$g->sql_as('loader', 'b', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.$_', 9223372036854775807))")
		  foreach 'failed_transactions_id_seq', 'conflict_history_id_seq';
		$g->sql_as('loader', 'b', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.id_limit', 3000000000000))");
		like($g->sql_as('loader', 'b', <<~'SQL'), qr/cannot call setval/, 'a change of role in the same expression does not help');
			SET ROLE pg_read_all_data; PREPARE p(text, bigint) AS SELECT $2;
			EXECUTE p(set_config('role', 'none', true), setval('replp2p.conflict_history_id_seq', 9223372036854775807))
			SQL
		$g->ddl('CREATE ROLE app LOGIN');
		$g->sql('b', 'SET replp2p.replicate_ddl = off; GRANT UPDATE ON replp2p.id_limit TO app');
		$g->sql_as('app', 'b', q{PREPARE p(bigint) AS SELECT $1; EXECUTE p(setval('replp2p.id_limit', 3000000000000))});
		is($g->sql('b', 'SELECT replp2p.next_id() > 0'), 't', 'next_id() is not moved');
		$g->ddl_alone('b', 'REVOKE UPDATE ON replp2p.id_limit FROM app');
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql($_, "INSERT INTO t VALUES (1, '$_')") foreach 'b', 'a';
		$g->sql_all('SELECT replp2p.resume_apply()');
		ok($g->eventually('b', "SELECT v = 'a' FROM t"), 'a conflict is applied');

		$g->ddl(q{CREATE SEQUENCE s; CREATE FUNCTION parsed(bigint) RETURNS bigint RETURN setval('s', $1);
			CREATE FUNCTION quoted(bigint) RETURNS bigint LANGUAGE sql AS $$SELECT SetVal('s', $1, true)$$});
		my $remainder = q{SELECT nextval('s') % seqincrement FROM pg_sequence WHERE seqrelid = 's'::regclass};
		my $own = $g->sql('a', $remainder);
		is($g->sql('a', "SELECT FROM $_(nextval('s') + 1); $remainder") =~ s/\s//gr, $own,
			"the $_ body of a function keeps the values of the node")
		  foreach 'parsed', 'quoted';
	},

	'The setval() of a dump does not set a sequence back to ids that are in use' => sub {
		my ($g) = @_;

		foreach my $increment (1, -1, 50)
		{
			my $insert = 'INSERT INTO t SELECT FROM generate_series(1, 100)';

			$g->ddl("CREATE SEQUENCE s AS int INCREMENT $increment; CREATE TABLE t (id int PRIMARY KEY DEFAULT nextval('s'))");
			my @dumped = $g->sql_all("$insert; SELECT last_value FROM s");
			$g->sql('b', $insert);
			$g->sync;
			foreach my $value (@dumped)
			{
				unlike($g->sql_as('postgres', 'b', "SELECT setval('s', $value, true); $insert"), qr/ERROR/, "increment $increment, value $value");
			}
			$g->sync;
			$g->ddl('TRUNCATE t');
			is($g->sql('b', "SELECT FROM setval('s', $dumped[1]); SELECT abs(nextval('s') - $dumped[1]) <= 50") =~ s/\s//gr, 't',
				'without the rows, it is set back');
			$g->ddl('DROP TABLE t; DROP SEQUENCE s');
		}
	},

	'ROLLBACK after a command that has failed in a savepoint defines no sequence in the aborted transaction' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; SET ROLE mallory;
			CREATE TABLE m.t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY); INSERT INTO m.t DEFAULT VALUES;
			SQL
		my $node = $g->node('a');

		foreach my $command ('CREATE TEMP TABLE x AS SELECT 1 / (random() * 0)::int',
			'ALTER TABLE m.t ALTER id SET CACHE 2, ADD CHECK (false)', 'ALTER TABLE m.t SET UNLOGGED, ADD CHECK (false)')
		{
			foreach my $end ('ROLLBACK TO s; COMMIT', 'ROLLBACK')
			{
				my (undef, $out, $error) = $node->psql('postgres', "BEGIN; SAVEPOINT s; $command; $end; SELECT 'alive';",
					on_error_stop => 0, extra_params => [ '-U', 'mallory' ]);
				is($out, 'alive', "$command; $end");
				is(scalar(() = $error =~ /ERROR|WARNING|FATAL|PANIC/g), 1, 'only the command fails') or diag $error;
			}
		}
	},

	'setval() and REFRESH follow a concurrent rename, and reach no new object of that name' => sub {
		my ($g) = @_;
		my $n = 0;

		$g->ddl('CREATE ROLE app; CREATE SCHEMA attic; CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
		foreach my $case (
			[ 'ALTER SEQUENCE s@.s RENAME TO s2; ALTER MATERIALIZED VIEW s@.m RENAME TO m2; #', 's@.s2 s@.m2' ],
			[ 'ALTER SEQUENCE s@.s SET SCHEMA attic; ALTER MATERIALIZED VIEW s@.m SET SCHEMA attic; #', 'attic.s attic.m' ],
			[ 'ALTER SCHEMA s@ RENAME TO old@; CREATE SCHEMA s@; #', 'old@.s old@.m' ],
			[ 'ALTER SEQUENCE s@.s OWNER TO app; GRANT SELECT ON t TO app; ALTER MATERIALIZED VIEW s@.m OWNER TO app', 's@.s s@.m' ],
			[ 'DROP SEQUENCE s@.s; DROP MATERIALIZED VIEW s@.m; #', '' ])
		{
			$n++;
			my $create = "CREATE SEQUENCE s$n.s AS smallint; CREATE MATERIALIZED VIEW s$n.m AS TABLE t WITH NO DATA";
			my ($command, $expected) = map { s/@/$n/gr =~ s/#/$create/r } @$case;

			$g->ddl("CREATE SCHEMA s$n; $create");
			$g->ddl_at_once(b => $command, a => "SELECT setval('s$n.s', $n * 5000); REFRESH MATERIALIZED VIEW s$n.m");
			$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}) or die;
			is($g->sql($_, <<~"SQL"), $expected, "$command: on $_") foreach $g->names;
				SELECT concat_ws(' ', (SELECT string_agg(schemaname || '.' || sequencename, ' ') FROM pg_sequences
						WHERE CASE WHEN schemaname <> 'replp2p' THEN nextval(schemaname || '.' || sequencename) >= $n * 5000 END),
					(SELECT string_agg(schemaname || '.' || matviewname, ' ') FROM pg_matviews WHERE ispopulated))
				SQL
			$g->ddl('DROP MATERIALIZED VIEW ' . (split / /, $expected)[1]) if $expected;
		}
		$g->ddl('CREATE SEQUENCE s AS smallint');
		$g->ddl_at_once(a => q{SELECT setval('s', 5000)}, b => q{SELECT setval('s', 3000)});
		is($g->sql($_, q{SELECT nextval('s') BETWEEN 5000 AND 5100}), 't', "the greatest value wins on $_") foreach $g->names;
	},

	'setval() reaches the other nodes when it is repeated, and has no effect when it is refused' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE eve LOGIN; CREATE TABLE t (id smallserial PRIMARY KEY); GRANT UPDATE ON t_id_seq TO eve');

		my $own = $g->sql('a', q{SELECT start_value + 3200 FROM pg_sequences WHERE sequencename = 't_id_seq'});
		$g->ddl("BEGIN; SELECT setval('t_id_seq', $own); $_") foreach qw(ROLLBACK COMMIT);
		is($g->sql('b', "SELECT nextval('t_id_seq') > $own"), 't', 'an import that is retried raises the sequence everywhere');

		$g->ddl(q{SELECT replp2p.set_node_role('b', 'read_only')});
		my $before = $g->sql('b', 'SELECT last_value FROM t_id_seq');
		like($g->sql_as('eve', 'b', q{SELECT setval('t_id_seq', 30000)}), qr/25006/, 'a read-only node refuses setval()');
		is($g->sql('b', 'SELECT last_value FROM t_id_seq'), $before, 'and keeps its value');
	});

done_testing();
