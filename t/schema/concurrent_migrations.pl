# Several nodes run the same migration at once. The result is that of running it once.
use strict;
use warnings;
use List::Util qw(reduce);
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'An object survives one DROP and CREATE that two nodes run at once' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE app; CREATE TABLE m (id serial PRIMARY KEY)');
		$g->ddl('CREATE VIEW v AS SELECT 1; GRANT SELECT ON v TO app WITH GRANT OPTION');
		$g->ddl_at_once(b => 'SET ROLE app; GRANT SELECT ON v TO PUBLIC',
			map { $_ => 'DROP VIEW v; CREATE VIEW v AS SELECT 2' } 'a', 'b');
		is(join(' ', $g->sql_all(q{SELECT to_regclass('v')})), 'v v', q{a new view stays, despite a bystander's GRANT});

		my $renewal = 'DROP POLICY p ON m; CREATE POLICY p ON m AS RESTRICTIVE USING (false)';
		my $policies = q{SELECT count(*) FROM pg_policies WHERE tablename = 'm'};
		$g->ddl('CREATE POLICY p ON m USING (true)');
		$g->ddl_at_once(a => $renewal, b => $renewal);
		is(join(' ', $g->sql_all($policies)), '1 1', 'such a migration does not drop a new policy either');
		$g->ddl_at_once(a => "$renewal; DROP POLICY p ON m",
			b => join('', map { "CREATE VIEW other$_ AS SELECT 1;" } 1 .. 4) . $renewal);
		is(join(' ', $g->sql_all($policies)), '0 0', 'but a second DROP does');
	},

	'Some of two or three nodes can run only the beginning of the migration' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE app; CREATE TABLE t (id int PRIMARY KEY)');

		# The steps of a migration for object @: Drop, drop in other words, Create, Grant, and eXtend.
		my %kinds = (
			view => {
				D => 'DROP VIEW @', d => 'DROP VIEW IF EXISTS @', C => 'CREATE VIEW @ AS SELECT 1',
				G => 'GRANT SELECT ON @ TO app', X => 'GRANT INSERT ON @ TO app',
				state => q{SELECT 'exists ' || coalesce(relacl, '{}')::text FROM pg_class WHERE relname = '@'}},
			policy => {
				D => 'DROP POLICY @ ON t', d => 'DROP POLICY IF EXISTS @ ON t',
					C => 'CREATE POLICY @ ON t AS RESTRICTIVE USING (false)',
				G => 'ALTER POLICY @ ON t TO app', X => 'ALTER POLICY @ ON t USING (id > 0)',
				state => q{SELECT roles::text || qual FROM pg_policies WHERE policyname = '@'}});

		# Each case has the steps of each node, and an object of its own.
		my sub migrations_test
		{
			my ($kind, $label, @cases) = @_;
			my $sql = sub { my ($name, @steps) = @_; join '', map { $kinds{$kind}{$_} =~ s/@/$label$name/r . ";\n" } @steps };
			my $script = sub { my ($prefix, @steps) = @_; join '', map { $sql->("$prefix$_", split //, $steps[$_]) } 0 .. $#steps };
			my @nodes = $g->names;

			$g->ddl($script->('shared', ('C') x @cases));
			$g->ddl($script->('once', map { 'C' . reduce { length $a > length $b ? $a : $b } @$_ } @cases));
			$g->ddl_at_once(map { my $n = $_; ($nodes[$n] => $script->('shared', map { $_->[$n] } @cases)) } 0 .. $#nodes);
			ok($g->eventually($_, q{SELECT command FROM replp2p.schema_changes WHERE state = 'failed'}, ''),
				"$_: no command for a $kind remains failed") foreach @nodes;
			foreach my $i (0 .. $#cases)
			{
				is_deeply([ $g->sql_all($sql->("shared$i", 'state')) ], [ ($g->sql('a', $sql->("once$i", 'state'))) x @nodes ],
					"$kind: @{$cases[$i]}");
			}
		}

		my @pairs = ([qw(DC dC)], [qw(DCG dCG)]);
		foreach my $migration (qw(DCD GDCX DCGDC))
		{
			push @pairs, map { [ $migration, substr($migration, 0, $_) ] } 1 .. length $migration;
		}

		migrations_test($_, 'two', map { ($_, [ reverse @$_ ]) } @pairs) foreach sort keys %kinds;

		my $column = 'ALTER TABLE t ADD v int;';
		$g->ddl_at_once(a => $column, b => "$column ALTER TABLE t DROP v; $column");
		is(join(' ', $g->sql_all(q{SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'v'})), '1 1',
			'one command does not stand for two');
		is(join(' ', $g->sql_all('SELECT count(*) FROM replp2p.doubted_tables')), '0 0', 'no rows are in doubt so far');

		my $checked = q{ALTER TABLE t ADD q text CHECK (length(q) > 0); ALTER TABLE t ALTER q SET DEFAULT 'x'};
		ok(eval { $g->ddl_at_once(a => $checked, b => "SET lc_time = 'POSIX'; $checked"); 1 },
			'servers may have different locales');

		my $retype = 'ALTER TABLE t ALTER v TYPE bigint USING v * 100';
		$g->ddl('INSERT INTO t VALUES (1, 1); CREATE INDEX i ON t (v)');
		$g->ddl_at_once(a => "DROP INDEX i; $retype", b => $retype);
		is(join(' ', $g->sql_all('SELECT v FROM t')), '100 100', 'a DROP on one node does not repeat a conversion');
		$g->ddl_at_once(map { $_ => "ALTER TABLE t DROP v; $column INSERT INTO t VALUES (ascii('$_'), 1)" } qw(a b));
		is(join(' ', $g->sql_all('SELECT relation FROM replp2p.doubted_tables')), 't t',
			'the values of a column that both nodes replace are in doubt');

		$g->add_cluster('c');
		$g->join('c', 'a');
		my @triples = map { ($_, [ @$_[ 1, 2, 0 ] ], [ @$_[ 2, 0, 1 ] ]) } [qw(DCG DCG DCG)], [qw(DCGDC DCG D)], [qw(GDCX GD GDC)];
		migrations_test($_, 'three', @triples) foreach sort keys %kinds;
	});

done_testing();
