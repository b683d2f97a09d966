# A row that violates a concurrent constraint blocks no node, whatever the form of the table and of the command.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $table = 'CREATE TABLE t (id int, k int, u int, n int, PRIMARY KEY (id, k))';
my $inherited = "$table; CREATE TABLE child (PRIMARY KEY (id, k)) INHERITS (t)";

# Each has its definition, and the table that gets the rows.
my @tables = ([ $table, 't' ], [ $inherited, 't' ], [ $inherited, 'child' ], [ <<"SQL", 'leaf' ]);
$table PARTITION BY LIST (k);
CREATE TABLE middle PARTITION OF t DEFAULT PARTITION BY LIST (k); CREATE TABLE leaf PARTITION OF middle DEFAULT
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
	join('; ALTER TABLE t ', 'ADD CONSTRAINT t_n_not_null CHECK (n IS NOT NULL) NOT VALID', 'VALIDATE CONSTRAINT t_n_not_null',
		'ALTER n SET NOT NULL', 'DROP CONSTRAINT t_n_not_null'),
	'ALTER n SET NOT NULL; ALTER TABLE t RENAME n TO m',
	'ALTER n SET NOT NULL; ALTER TABLE t ALTER n TYPE bigint');

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE referenced (id int PRIMARY KEY)');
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
ok($g->eventually($_, 'SELECT bool_and(convalidated) FROM pg_constraint'), "$_ validates the constraints without these rows") foreach qw(a b);
my $constraints = q{SELECT attrelid::regclass::text, attname, attnotnull, (SELECT count(*) FROM pg_constraint WHERE conrelid = attrelid)
	FROM pg_attribute WHERE attnum > 0 AND attrelid::regclass::text ~ '^s\d' ORDER BY 1, 2};
ok($g->wait_until(sub { $g->sql('a', $constraints) eq $g->sql('b', $constraints) }), 'both nodes end with the same constraints');
done_testing();
