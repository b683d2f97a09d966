# What PostgreSQL 18 and 19 have added to tables: named NOT NULL constraints that can be NOT VALID, constraints that
# are not enforced, temporal keys and virtual columns. Each meets late rows, a join or verify().
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

plan skip_all => 'these features came with PostgreSQL 18' if Replp2p->major < 18;

my $CONSTRAINTS = q{SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid), conislocal, coninhcount,
	obj_description(oid) FROM pg_constraint WHERE conrelid::regclass::text ~ '^s\d' ORDER BY 1, 2};
my $PLAIN = 'CREATE TABLE t (id int PRIMARY KEY, n int)';
my $INHERITED = "$PLAIN; CREATE TABLE child (PRIMARY KEY (id)) INHERITS (t)";
my $PARTITIONED = "$PLAIN PARTITION BY LIST (id); CREATE TABLE sibling PARTITION OF t FOR VALUES IN (9);
	CREATE TABLE child PARTITION OF t DEFAULT";

sub differing_objects
{
	my ($g, $name) = @_;
	return $g->sql($name, q{SELECT string_agg(DISTINCT key ->> 'object', ', ') FROM replp2p.verify()});
}

# Each row has a definition, the table that gets a late row with the value $late, and a command that this row violates.
# A fourth element says that the row is displaced. The tables are in the schemas s1, s2 and so on.
sub late_rows_test
{
	my ($g, $late, @rows) = @_;
	my $n = 0;

	foreach (@rows)
	{
		my ($definition, $table, $command, $is_displaced) = @$_;
		my $schema = 's' . ++$n;

		$g->ddl("CREATE SCHEMA $schema; SET search_path = $schema, public; $definition");
		$g->ddl_at_once(b => "INSERT INTO $schema.$table VALUES (1, $late)", a => "SET search_path = $schema; ALTER TABLE t $command");
		my $place = $is_displaced ? "replp2p.displaced WHERE relation = '$schema.$table'::regclass" : "$schema.t";
		is(join(' ', $g->sql_all("SELECT count(*) FROM $place")), '1 1', "a row of $table is kept: $command");
		like($g->sql_as('postgres', $_, "INSERT INTO $schema.$table VALUES (2, $late)"), qr/violates/, "$_ checks new rows")
		  foreach $g->names;
	}
	$g->sql('a', join '', map { "DELETE FROM s$_.t;" } 1 .. $n);
	ok($g->eventually($_, 'SELECT count(*) = 0 FROM replp2p.relaxed_constraints'), "$_ validates the constraints without the rows")
	  foreach $g->names;
	is($g->sql('b', $CONSTRAINTS), $g->sql('a', $CONSTRAINTS), 'the nodes have the same constraints');
	unlike($g->sql('a', $CONSTRAINTS), qr/NOT VALID/, 'all are valid');
	return;
}

cases([qw(a b)],
	'A NOT NULL constraint keeps its name and its properties if a late row violates it' => sub {
		my ($g) = @_;

		late_rows_test($g, 'NULL',
			[ $PLAIN, 't', q{ADD CONSTRAINT required NOT NULL n; COMMENT ON CONSTRAINT required ON t IS 'why'} ],
			[ $PLAIN, 't', 'ADD CONSTRAINT required NOT NULL n NOT VALID; ALTER TABLE t VALIDATE CONSTRAINT required' ],
			[ $PLAIN, 't', 'ADD CONSTRAINT required NOT NULL n NOT VALID; ALTER TABLE t ALTER n SET NOT NULL' ],
			[ $PLAIN, 't', 'ALTER n SET NOT NULL; ALTER TABLE t RENAME CONSTRAINT t_n_not_null TO renamed' ],
			[ $PLAIN, 't', 'ADD z int CONSTRAINT required NOT NULL' ],
			[ $PLAIN, 't', 'ADD CONSTRAINT required NOT NULL n; ALTER TABLE t DROP CONSTRAINT required, ADD NOT NULL n' ],
			[ "$PLAIN; CREATE UNIQUE INDEX ON t (n); ALTER TABLE t DROP CONSTRAINT t_pkey", 't', 'ALTER n SET NOT NULL' ],
			[ $INHERITED, 't', 'ADD CONSTRAINT required NOT NULL n NO INHERIT' ],
			[ "$INHERITED; ALTER TABLE t ADD CONSTRAINT required NOT NULL n NO INHERIT", 'child', 'ALTER CONSTRAINT required INHERIT' ],
			[ $PARTITIONED, 'child', 'ADD CONSTRAINT required NOT NULL n' ]);
		is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE conname = 'required'}), 10, 'the names are those of the commands');
		is(differing_objects($g, 'a'), '', 'verify() agrees');
	},

	'A constraint that becomes ENFORCED while a late row violates it stops no node' => sub {
		my ($g) = @_;
		my $key = q{ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY (n) REFERENCES referenced NOT ENFORCED; COMMENT ON CONSTRAINT c ON t IS 'why'};
		my $check = 'ALTER TABLE t ADD CONSTRAINT c CHECK (n <> 7) NOT ENFORCED';

		$g->ddl('CREATE TABLE referenced (id int PRIMARY KEY)');
		late_rows_test($g, 7,
			[ "$PLAIN; $key", 't', 'ALTER CONSTRAINT c ENFORCED', 'displaced' ],
			[ "$PARTITIONED; $key", 'child', 'ALTER CONSTRAINT c DEFERRABLE ENFORCED', 'displaced' ],
			[ $PLAIN, 't', 'ADD CHECK (n <> 7), ADD CHECK (n < 0) NOT ENFORCED' ],
			[ "$PLAIN; $key", 't', 'ALTER CONSTRAINT c ENFORCED, ADD CHECK (n <> 7); ALTER TABLE t ALTER CONSTRAINT c NOT ENFORCED' ],
			Replp2p->major < 19 ? () : map { [ "$_; $check", 'child', 'ALTER CONSTRAINT c ENFORCED' ] } $INHERITED, $PARTITIONED);
	},

	'CHECK is not ENFORCED without a look at displaced rows, or at the rows of a placed table' => sub {
		my ($g) = @_;
		my $enforce = 'ALTER TABLE t ALTER CONSTRAINT c ENFORCED';

		plan skip_all => 'this command came with PostgreSQL 19' if Replp2p->major < 19;
		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, CONSTRAINT c CHECK (id > 1) NOT ENFORCED)');
		$g->ddl_at_once(a => 'INSERT INTO t VALUES (1, 1)', b => 'INSERT INTO t VALUES (2, 1)');
		like($g->sql_as('postgres', 'a', $enforce), qr/discarding displaced rows/, 'a displaced row');

		$g->ddl('DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, CONSTRAINT c CHECK (id > 1) NOT ENFORCED); INSERT INTO t VALUES (1)');
		$g->ddl(q{SELECT replp2p.set_placement('t', nodes => '{b}')});
		$g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.aside_tables WHERE placed});
		like($g->sql_as('postgres', 'a', $enforce), qr/violated by some row/, 'a row on another node');
	},

	'fk_violations() finds a period that the referenced rows cover only in part' => sub {
		my ($g) = @_;

		foreach my $type (qw(int4range int4multirange))
		{
			$g->sql('a', <<~"SQL");
				CREATE TABLE p_$type (id int4range, valid $type, PRIMARY KEY (id, valid WITHOUT OVERLAPS));
				CREATE TABLE f_$type (id int PRIMARY KEY, p int4range, valid $type, FOREIGN KEY (p, PERIOD valid) REFERENCES p_$type);
				INSERT INTO p_$type SELECT id::int4range, valid::int4range::$type
				FROM (VALUES ('[1,2)', '[0,10)'), ('[1,2)', '[10,20)'), ('[1,2)', '[30,40)'), ('[2,3)', '[20,30)')) v (id, valid);
				SET session_replication_role = replica;
				INSERT INTO f_$type SELECT id, '[1,2)', valid::int4range::$type
				FROM (VALUES (1, '[5,15)'), (2, '[15,25)'), (3, '[15,35)'), (4, '[50,60)'), (5, NULL)) v (id, valid)
				SQL
			is($g->sql('a', "SELECT string_agg(key ->> 'id', ' ') FROM replp2p.fk_violations('f_$type')"), '2 3 4', $type);
		}
	},

	'A column whose NOT NULL is not valid serves neither as a key nor for a merge' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE keyless (n int UNIQUE); INSERT INTO keyless VALUES (NULL), (NULL);
			CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1)');
		$g->ddl("ALTER TABLE $_ ADD NOT NULL n NOT VALID") foreach qw(keyless t);
		is($g->sql('a', q{SELECT relreplident FROM pg_class WHERE relname = 'keyless'}), 'd', 'no key');
		like($g->sql_as('postgres', 'a', q{SELECT replp2p.set_column_merge('t', 'n', 'counter')}), qr/may be null/, 'no merge');
	},

	'A join keeps virtual columns and NOT NULL constraints, and verify() compares their names' => sub {
		my ($g) = @_;

		# The dump has the copy first, whose constraints have the default names of the original.
		$g->ddl(<<~'SQL');
			CREATE SCHEMA s1; SET search_path = s1;
			CREATE TABLE parent (id int PRIMARY KEY);
			CREATE TABLE child (twice int GENERATED ALWAYS AS (id * 2) VIRTUAL, PRIMARY KEY (id)) INHERITS (parent);
			ALTER TABLE parent ADD note text;
			INSERT INTO child (id, note) VALUES (1, 'x');
			CREATE TABLE original (id int PRIMARY KEY, n int CONSTRAINT required NOT NULL);
			CREATE TABLE copy (LIKE original INCLUDING ALL);
			CREATE TABLE unchecked (id int PRIMARY KEY, n int) PARTITION BY LIST (id);
			CREATE TABLE with_null PARTITION OF unchecked FOR VALUES IN (1);
			INSERT INTO unchecked VALUES (1);
			CREATE TABLE public.whole (id int PRIMARY KEY, n int NOT NULL) PARTITION BY LIST (id);
			CREATE TABLE public.part PARTITION OF public.whole (n NOT NULL) DEFAULT
			SQL
		$g->ddl('ALTER TABLE s1.unchecked ADD NOT NULL n NOT VALID; CREATE TABLE s1.valid PARTITION OF s1.unchecked DEFAULT');
		$g->add_cluster('c');
		$g->join('c', 'a');
		is($g->sql('c', 'SELECT child FROM s1.child'), '(1,2,x)', 'the order of the columns');
		is($g->sql('c', $CONSTRAINTS), $g->sql('a', $CONSTRAINTS), 'the constraints');
		is(differing_objects($g, 'c'), '', 'verify() finds no difference');

		$g->ddl_alone('c', 'ALTER TABLE s1.original RENAME CONSTRAINT required TO other');
		is(differing_objects($g, 'a'), 'table constraint other on s1.original, table constraint required on s1.original',
			'it finds another name');
	});

done_testing();
