# Rows that violate a constraint, because another node has written them while the constraint was added.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	# A row of another node can violate it.
	'A valid CHECK proves neither NOT NULL nor a partition bound' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY LIST (id);
			CREATE TABLE rest PARTITION OF p DEFAULT;
			CREATE TABLE t (LIKE p INCLUDING ALL);
			CREATE TABLE whole (LIKE p INCLUDING ALL);
			CREATE FUNCTION okay(whole) RETURNS bool IMMUTABLE RETURN $1.n IS NOT NULL
			SQL

		$g->ddl_at_once(b => 'INSERT INTO t VALUES (1); INSERT INTO rest VALUES (5); INSERT INTO whole VALUES (1)',
			a => 'ALTER TABLE whole ADD CHECK (okay(whole))',
			a => 'ALTER TABLE t ADD CHECK (n IS NOT NULL), ADD CHECK (id = 2); ALTER TABLE rest ADD CHECK (id <> 5)');

		my @commands = (
			'ALTER TABLE t ALTER n SET NOT NULL',
			'ALTER TABLE p ATTACH PARTITION t FOR VALUES IN (2)',
			'CREATE TABLE five PARTITION OF p FOR VALUES IN (5)');
		like(eval { $g->sql('a', "BEGIN; $_; ROLLBACK") } // $@, qr/contains null values|violated by some row/, "refused: $_")
		  foreach @commands, 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (n)', 'ALTER TABLE whole ALTER n SET NOT NULL',
		  'ALTER TABLE t SET UNLOGGED; ALTER TABLE t ALTER n SET NOT NULL';

		$g->sql('a', 'UPDATE t SET id = 2, n = 1; DELETE FROM rest');
		$g->ddl($_) foreach @commands;
		$g->same('p', 'all nodes accept the commands after a correction');
	},

	'A row that violates a concurrent constraint blocks no node, whatever the form of the table and of the command' => sub {
		my ($g) = @_;

		my $table = 'CREATE TABLE t (id int, k int, u int, n int, PRIMARY KEY (id, k))';
		my $inherited = "$table; CREATE TABLE child (PRIMARY KEY (id, k)) INHERITS (t)";

		# Each has its definition, and the table that gets the rows.
		my @tables = ([ $table, 't' ], [ $inherited, 't' ], [ $inherited, 'child' ], [ <<~"SQL", 'leaf' ]);
			$table PARTITION BY LIST (k);
			CREATE TABLE middle PARTITION OF t DEFAULT PARTITION BY LIST (k);
			CREATE TABLE leaf PARTITION OF middle DEFAULT
			SQL
		my @commands = (
			'ALTER n SET NOT NULL',
			'ADD CHECK (u > 0)',
			'ADD FOREIGN KEY (u) REFERENCES public.referenced',
			'ADD UNIQUE (u, k), ALTER n SET NOT NULL',
			'ADD z int NOT NULL',
			'ADD z int NOT NULL GENERATED ALWAYS AS (n + 1) STORED',
			join(', ', map { 'ADD ' . 'z' x 60 . "$_ int NOT NULL" } 1, 2),
			'ADD z int DEFAULT 7 REFERENCES public.referenced',
			'ADD CONSTRAINT c CHECK (u > 0) NOT VALID; ALTER TABLE t VALIDATE CONSTRAINT c',
			join('; ALTER TABLE t ', 'ADD CONSTRAINT t_n_not_null CHECK (n IS NOT NULL) NOT VALID',
				'VALIDATE CONSTRAINT t_n_not_null',
				'ALTER n SET NOT NULL', 'DROP CONSTRAINT t_n_not_null'),
			'ALTER n SET NOT NULL; ALTER TABLE t RENAME n TO m',
			'ALTER n SET NOT NULL; ALTER TABLE t ALTER n TYPE bigint');

		$g->ddl('CREATE TABLE referenced (id int PRIMARY KEY)');
		my $n = 0;
		foreach my $kind (@tables)
		{
			foreach my $command (@commands)
			{
				my $schema = 's' . ++$n;

				$g->ddl("CREATE SCHEMA $schema; SET search_path = $schema; $kind->[0]");
				$g->ddl_at_once(b => "INSERT INTO $schema.$kind->[1] VALUES (1, 1, -1, NULL), (2, 1, -1, NULL)",
					a => "SET search_path = $schema; ALTER TABLE t $command");
				$g->same("$schema.t", "$schema.$kind->[1]: $command");
			}
		}

		$g->sql('a', join '', map { "TRUNCATE s$_.t;" } 1 .. $n);
		ok($g->eventually($_, 'SELECT bool_and(convalidated) FROM pg_constraint'),
			"$_ validates the constraints without these rows") foreach qw(a b);
		my $constraints = q{SELECT attrelid::regclass::text, attname, attnotnull, (SELECT count(*) FROM pg_constraint
			WHERE conrelid = attrelid)
			FROM pg_attribute WHERE attnum > 0 AND attrelid::regclass::text ~ '^s\d' ORDER BY 1, 2};
		ok($g->wait_until(sub { $g->sql('a', $constraints) eq $g->sql('b', $constraints) }),
			'both nodes end with the same constraints');
	},

	'fk_violations() depends neither on the name nor on the type of a referenced column' => sub {
		my ($g) = @_;

		foreach my $type (qw(int oidvector))
		{
			$g->sql('a', "CREATE TABLE p_$type (i $type PRIMARY KEY); CREATE TABLE f_$type (g $type REFERENCES p_$type);"
				  . "INSERT INTO p_$type VALUES ('7'); SET session_replication_role = replica;
					INSERT INTO f_$type VALUES ('7'), ('8')");
			is($g->sql('a', "SELECT count(*) FROM replp2p.fk_violations('f_$type')"), 1, "$type: one of two rows is an orphan");
		}
	});

done_testing();
