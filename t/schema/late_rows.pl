# A row that was written before its node had a schema change arrives in the old form.
#
# Each kind of schema change is made on one node, while the other one inserts, updates and deletes rows under
# the old schema. Then the nodes exchange their changes. So the rows come before the schema change on one node,
# and after it on the other. Both end with equal rows, or stop with the error that is expected for this kind.
#
# Each kind has two tables, one for either node that makes the change. The changes of one node are all tried at
# once. Node a restarts before it sees the rows of b, and b does not.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE FUNCTION content(name text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	rows text;
BEGIN
	IF to_regclass(name) IS NULL THEN
		RETURN 'no table';
	END IF;
	EXECUTE format('SELECT coalesce(string_agg(t::text, %L ORDER BY t::text), %L) FROM %s t', ' ', 'empty', name) INTO rows;
	RETURN rows;
END $$;
SQL

# Each kind: the command, for a table %s; and what row 3 is afterwards on both nodes, which is inserted under
# the old schema as (3, 'new', 30). '' if no row is left, undef if the table is gone. Also, if necessary, the
# table's name afterwards, and commands that run before, when all tables are still empty.
my $mood = q{CREATE TYPE %s_mood AS ENUM ('ok', 'bad'); ALTER TABLE %1$s ADD p %1$s_mood DEFAULT 'ok'};
my $pair = q{CREATE TYPE %s_pair AS (x int, y text); ALTER TABLE %1$s ADD p %1$s_pair DEFAULT '(1,"a, b")'};
my @kinds = (
	[ 'add column'         => 'ALTER TABLE %s ADD c int',                              '3,new,30,' ],
	[ 'add with default'   => 'ALTER TABLE %s ADD c int NOT NULL DEFAULT 5; ALTER TABLE %1$s ALTER c SET DEFAULT 6', '3,new,30,5' ],
	[ 'add with now()'     => q{ALTER TABLE %s ADD c boolean DEFAULT now() = 'epoch'}, '3,new,30,f' ],
	[ 'drop column'        => 'ALTER TABLE %s DROP v',                                 '3,30' ],
	[ 'drop type'          => 'DROP TYPE %s_mood CASCADE', '3,new,30', undef,
		$mood ],
	[ 'drop and add'       => q{ALTER TABLE %s DROP v; ALTER TABLE %1$s ADD v text DEFAULT 'again'}, '3,30,again' ],
	[ 'rename column'      => 'ALTER TABLE %s RENAME v TO w',                          '3,new,30' ],
	[ 'rename key'         => 'ALTER TABLE %s RENAME id TO key',                       '3,new,30' ],
	[ 'rename twice'       => 'ALTER TABLE %s RENAME v TO w; ALTER TABLE %1$s RENAME n TO v', '3,new,30' ],
	[ 'int to bigint'      => 'ALTER TABLE %s ALTER n TYPE bigint',                    '3,new,30' ],
	[ 'key to bigint'      => 'ALTER TABLE %s ALTER id TYPE bigint',                   '3,new,30' ],
	[ 'key to text and back' => q{ALTER TABLE %s ALTER id TYPE text; INSERT INTO %1$s VALUES ('x'); DELETE FROM %1$s WHERE id = 'x';
		ALTER TABLE %1$s ALTER id TYPE int USING id::int}, '3,new,30' ],
	[ 'int to text'        => 'ALTER TABLE %s ALTER n TYPE text USING n::text',        '3,new,30' ],
	[ 'type twice'         => 'ALTER TABLE %s ALTER p TYPE int; ALTER TABLE %1$s ALTER p TYPE numeric(9, 2)', '3,new,30,12.00', undef,
		'ALTER TABLE %s ADD p numeric(9, 2) DEFAULT 12.34' ],
	[ 'scale'              => 'ALTER TABLE %s ALTER p TYPE numeric(9, 1); ALTER TABLE %1$s ALTER p TYPE numeric(9, 2)', '3,new,30,12.30', undef,
		'ALTER TABLE %s ADD p numeric(9, 2) DEFAULT 12.34' ],
	[ 'type by another'    => 'ALTER TABLE %s ALTER p DROP DEFAULT, ALTER p TYPE int USING p::numeric::int', '3,new,30,13', undef,
		q{ALTER TABLE %s ADD p text DEFAULT '12.7'} ],
	[ 'type by an expression' => q{ALTER TABLE %s ALTER v TYPE int USING length(v) * 2}, '3,6,30' ],
	[ 'key by an expression' => q{ALTER TABLE %s ALTER id TYPE bigint USING CASE WHEN id > 4 THEN id * 100 ELSE id END}, '3,new,30' ],
	[ 'expression for NULL' => q{ALTER TABLE %s ALTER p TYPE text USING coalesce(p::text, 'none')}, '3,new,30,none', undef, 'ALTER TABLE %s ADD p int' ],
	[ 'expression to NULL' => q{ALTER TABLE %s ALTER v TYPE varchar USING nullif(v, 'new')}, '3,,30' ],
	[ 'expression with a date' => q{SET DateStyle = 'German'; ALTER TABLE %s ALTER p DROP DEFAULT, ALTER p TYPE date USING nullif(p, '')::date + 1},
		'3,new,30,2020-02-02', undef, q{ALTER TABLE %s ADD p text DEFAULT '1.2.2020'} ],
	[ 'the text now'       => q{DO $$ BEGIN ALTER TABLE %s ALTER p DROP DEFAULT, ALTER p TYPE timestamptz USING p::timestamptz;
		EXECUTE format('ALTER TABLE %1$s ALTER p TYPE boolean USING p = %%L', now()); END $$}, '3,new,30,t', undef,
		q{ALTER TABLE %s ADD p text DEFAULT 'now'} ],
	[ 'expression with bytes' => q{SET bytea_output = escape; ALTER TABLE %s ALTER p DROP DEFAULT, ALTER p TYPE text USING p::text || ''; RESET bytea_output},
		'3,new,30,b', undef, q{ALTER TABLE %s ADD p bytea DEFAULT 'b'} ],
	[ 'expression with a function' => 'ALTER TABLE %s ALTER n TYPE bigint USING %1$s_twice(n)', '3,new,60', undef,
		'CREATE FUNCTION %s_twice(n int) RETURNS int IMMUTABLE LANGUAGE sql RETURN 2 * n' ],
	[ 'expression for another enum' => q{CREATE TYPE %s_new AS ENUM ('ok', 'good'); ALTER TABLE %1$s ALTER p DROP DEFAULT,
		ALTER p TYPE %1$s_new USING replace(p::text, 'ok', 'good')::%1$s_new; DROP TYPE %1$s_mood; ALTER TYPE %1$s_new RENAME TO %1$s_mood}, '3,new,30,good', undef,
		$mood ],
	[ 'columns change places' => 'ALTER TABLE %s ALTER v TYPE int USING n, ALTER n TYPE text USING v', '3,30,new' ],
	[ 'expression of a dropped column' => 'ALTER TABLE %s RENAME v TO w; ALTER TABLE %1$s ALTER n TYPE numeric USING n + length(w) + %1$s.id, DROP w', '3,36' ],
	[ 'expression of added columns' => q{ALTER TABLE %s ADD p int, ADD q int DEFAULT 4; ALTER TABLE %1$s ALTER n TYPE bigint USING n + q;
		ALTER TABLE %1$s ALTER p TYPE bigint USING n * 2}, '3,new,34,68,4' ],
	[ 'time zones'         => q{SET TimeZone = 'Asia/Tokyo'; ALTER TABLE %s ALTER p TYPE timestamptz;
		SET TimeZone = 'UTC'; ALTER TABLE %1$s ALTER p TYPE timestamp}, '3,new,30,"2020-01-01 03:00:00"', undef,
		q{ALTER TABLE %s ADD p timestamp DEFAULT '2020-01-01 12:00'} ],
	[ 'date to text'       => q{SET DateStyle = 'German'; ALTER TABLE %s ALTER p TYPE text}, '3,new,30,31.12.2020', undef,
		q{ALTER TABLE %s ADD p date DEFAULT '2020-12-31'} ],
	[ 'shorter varchar'    => 'ALTER TABLE %s ALTER p TYPE varchar(2) USING p::varchar(2)', '3,new,30,lo', undef,
		q{ALTER TABLE %s ADD p varchar(9) DEFAULT 'long'} ],
	[ 'add and type'       => 'ALTER TABLE %s ADD p numeric DEFAULT 1.6; ALTER TABLE %1$s ALTER p TYPE int, ALTER p SET DEFAULT 9', '3,new,30,2' ],
	[ 'another enum'       => q{ALTER TYPE %s_mood RENAME TO %1$s_old; CREATE TYPE %1$s_mood AS ENUM ('good', 'ok');
		ALTER TABLE %1$s ALTER p DROP DEFAULT, ALTER p TYPE %1$s_mood USING p::text::%1$s_mood; DROP TYPE %1$s_old}, '3,new,30,ok', undef,
		$mood ],
	[ 'other key'          => 'CREATE UNIQUE INDEX ON %s (id); ALTER TABLE %1$s DROP CONSTRAINT %1$s_pkey, ADD PRIMARY KEY (n, id)', '3,new,30' ],
	[ 'key without index'  => 'ALTER TABLE %s DROP CONSTRAINT %1$s_pkey, ADD PRIMARY KEY (n, id)', '3,new,30' ],
	[ 'key in two steps'   => 'ALTER TABLE %s DROP CONSTRAINT %1$s_pkey; ALTER TABLE %1$s RENAME id TO old; ALTER TABLE %1$s ADD PRIMARY KEY (v)', '3,new,30' ],
	[ 'added key'          => 'ALTER TABLE %s ADD tenant int NOT NULL DEFAULT 1, DROP CONSTRAINT %1$s_pkey, ADD PRIMARY KEY (tenant, id)', '3,new,30,1' ],
	[ 'rename enum value'  => q{ALTER TYPE %s_mood RENAME VALUE 'ok' TO 'fine'}, '3,new,30,fine', undef,
		$mood ],
	[ 'add and rename value' => q{CREATE TYPE %s_mood AS ENUM ('ok', 'bad'); ALTER TABLE %1$s ADD p %1$s_mood DEFAULT 'ok'; ALTER TYPE %1$s_mood RENAME VALUE 'ok' TO 'fine'}, '3,new,30,fine' ],
	[ 'rename type'        => q{ALTER TYPE %s_mood RENAME TO %1$s_feeling}, '3,new,30,ok', undef,
		$mood ],
	[ 'label, then text'   => q{ALTER TYPE %s_mood RENAME VALUE 'ok' TO 'fine'; ALTER TABLE %1$s ALTER p DROP DEFAULT, ALTER p TYPE text;
		DROP TYPE %1$s_mood}, '3,new,30,fine', undef, $mood ],
	[ 'label in array'     => q{ALTER TYPE %s_mood RENAME VALUE 'ok' TO 'fi"ne'}, q[3,new,30,"{{""fi\\\\""ne"",bad},{NULL,NULL}}"], undef,
		q[CREATE TYPE %s_mood AS ENUM ('ok', 'bad'); ALTER TABLE %1$s ADD p %1$s_mood[] DEFAULT '{{ok,bad},{NULL,NULL}}'] ],
	[ 'label in range'     => q{ALTER TYPE %s_mood RENAME VALUE 'ok' TO 'fine'}, '3,new,30,"[fine,bad)","{(,fine),[bad,)}"', undef,
		q{CREATE TYPE %s_mood AS ENUM ('ok', 'so so', 'bad'); CREATE TYPE %1$s_span AS RANGE (subtype = %1$s_mood, multirange_type_name = %1$s_spans);
		ALTER TABLE %1$s ADD p %1$s_span DEFAULT '[ok,bad)', ADD q %1$s_spans DEFAULT '{(,ok),[bad,)}'} ],
	[ 'add attribute'      => 'ALTER TYPE %s_pair ADD ATTRIBUTE z int', '3,new,30,"(1,""a, b"",)"', undef, $pair ],
	[ 'other attributes'   => 'ALTER TYPE %s_pair DROP ATTRIBUTE x, ADD ATTRIBUTE z int, ADD ATTRIBUTE x text; ALTER TYPE %1$s_pair RENAME ATTRIBUTE y TO w',
		'3,new,30,"(""a, b"",,)"', undef, $pair ],
	[ 'add column and attribute' => $pair . '; ALTER TYPE %1$s_pair ADD ATTRIBUTE z int', '3,new,30,"(1,""a, b"",)"' ],
	[ 'attributes of attributes' => q{ALTER TYPE %s_pair DROP ATTRIBUTE x; ALTER TYPE %1$s_mood RENAME VALUE 'ok' TO 'fine'; ALTER TYPE %1$s_whole ADD ATTRIBUTE d int;
		ALTER TYPE %1$s_pair ADD ATTRIBUTE z int; ALTER TYPE %1$s_whole DROP ATTRIBUTE a}, '3,new,30,"(""{""""(\\\\\\\\""""a, b\\\\\\\\"""",)"""",NULL}"",fine,)"', undef,
		$pair . q[; CREATE TYPE %1$s_mood AS ENUM ('ok', 'bad'); CREATE DOMAIN %1$s_domain AS %1$s_mood; CREATE TYPE %1$s_whole AS (a int, b %1$s_pair[], c %1$s_domain);
		ALTER TABLE %1$s DROP p, ADD q %1$s_whole DEFAULT ROW(1, ARRAY[ROW(1, 'a, b')::%1$s_pair, NULL], 'ok')] ],
	[ 'drop type of attribute' => 'DROP TYPE %s_mood CASCADE', '3,new,30,"(1,2)"', undef,
		q{CREATE TYPE %s_mood AS ENUM ('ok'); CREATE TYPE %1$s_three AS (a int, b %1$s_mood, c int); ALTER TABLE %1$s ADD p %1$s_three DEFAULT '(1,ok,2)'} ],
	[ 'row of a table'     => 'ALTER TABLE %s_other ADD z int', '3,new,30,"(1,a,)"', undef,
		q{CREATE TABLE %s_other (x int PRIMARY KEY, y text); ALTER TABLE %1$s ADD p %1$s_other DEFAULT '(1,a)'} ],
	[ 'typed table'        => 'ALTER TYPE %s_type ADD ATTRIBUTE z int CASCADE, DROP ATTRIBUTE v CASCADE', '3,30,', undef,
		'CREATE TYPE %s_type AS (id int, v text, n int); DROP TABLE %1$s; CREATE TABLE %1$s OF %1$s_type (PRIMARY KEY (id))' ],
	[ 'attach'             => q{CREATE TABLE %s_all (id int PRIMARY KEY, v text, n int) PARTITION BY RANGE (id); ALTER TABLE %1$s_all ATTACH PARTITION %1$s FOR VALUES FROM (0) TO (100)}, '3,new,30' ],
	[ 'new partition'      => 'CREATE TABLE %s_new PARTITION OF %1$s FOR VALUES FROM (3) TO (5)', '3,new,30', undef,
		'DROP TABLE %s; CREATE TABLE %1$s (id int PRIMARY KEY, v text, n int) PARTITION BY RANGE (id); CREATE TABLE %1$s_rest PARTITION OF %1$s DEFAULT' ],
	[ 'generated column'   => 'ALTER TABLE %s ADD c int GENERATED ALWAYS AS (n * 2) STORED', '3,new,30,60' ],
	[ 'set not null'       => 'ALTER TABLE %s ALTER v SET NOT NULL',                   '3,new,30' ],
	[ 'check'              => 'ALTER TABLE %s ADD CHECK (n < 25)',                     '3,new,30' ],
	[ 'unique'             => q{INSERT INTO %s VALUES (6, 'new', 50); CREATE UNIQUE INDEX ON %1$s (v)}, '3,new,30' ],
	[ 'unique expression'  => q{INSERT INTO %s VALUES (6, 'NEW', 50); CREATE UNIQUE INDEX ON %1$s (lower(v)) WHERE n > 0}, '3,new,30' ],
	[ 'two constraints'    => q{INSERT INTO %s VALUES (6, 'new', 50), (7, 'six', 30); ALTER TABLE %1$s ADD UNIQUE (v), ADD UNIQUE (n) DEFERRABLE}, '3,new,30' ],
	[ 'exclusion'          => q{INSERT INTO %s VALUES (6, 'five', 27), (7, 'six', 33); ALTER TABLE %1$s ADD EXCLUDE USING gist (int4range(n, n + 5) WITH &&)}, '3,new,30' ],
	[ 'validated check'    => 'ALTER TABLE %s ADD CONSTRAINT small CHECK (n < 25) NOT VALID; ALTER TABLE %1$s VALIDATE CONSTRAINT small', '3,new,30' ],
	[ 'foreign key'        => 'ALTER TABLE %s ADD FOREIGN KEY (n) REFERENCES %1$s_parent', '3,new,30', undef,
		'CREATE TABLE %s_parent (id int PRIMARY KEY); INSERT INTO %1$s_parent VALUES (10), (15), (20), (30)' ],
	[ 'rename table'       => 'ALTER TABLE %s RENAME TO %1$s_new',                     '3,new,30', '%s_new' ],
	[ 'move table'         => 'ALTER TABLE %s SET SCHEMA other',                       '3,new,30', 'other.%s' ],
	[ 'drop and create'    => 'DROP TABLE %s; CREATE TABLE %1$s (id int PRIMARY KEY)', '' ],
	[ 'drop'               => 'DROP TABLE %s',                                         undef ]);
# What the other node does meanwhile, under the old schema.
my $writes = q{INSERT INTO %s VALUES (3, 'new', 30); UPDATE %1$s SET n = 15 WHERE id = 1;
	UPDATE %1$s SET id = 4 WHERE id = 2; DELETE FROM %1$s WHERE id = 5};

# Return SQL with the names of what belongs to a node that makes schema changes.
sub of { my ($name, $sql) = @_; return $sql =~ s/\$/$name/gr; }

my @cases = map { my $k = $_; map { { kind => $kinds[$k][0], at => $_, table => "t${k}_$_", do => $kinds[$k][1],
	row => $kinds[$k][2], name => sprintf($kinds[$k][3] // '%s', "t${k}_$_"), before => $kinds[$k][4] // '' } } 'a', 'b' } 0 .. $#kinds;

# Besides:
#   - A NULL meets NOT NULL.
#   - A column of a foreign key changes its type, while the other node deletes the row to which it refers.
#     The server would check the foreign key again, also that of a partitioned table.
#   - A conflict handler and a column merge are set while the table, its owner and the column get other names, or
#     while the table is replaced.
#   - A row is displaced. It returns after its columns and types have changed.
$g->ddl('CREATE ROLE clerk');
$g->sql('a', join '', 'BEGIN; CREATE SCHEMA other;', (map { "CREATE TABLE $_->{table} (id int PRIMARY KEY, v text, n int);" .
	($_->{before} && sprintf("$_->{before};", $_->{table})) . "INSERT INTO $_->{table} VALUES (1, 'one', 10), (2, 'two', 20), (5, 'five', 15);" } @cases),
	q{CREATE TYPE hue AS ENUM ('red', 'blue'); CREATE TYPE spot AS (x int);
	CREATE TABLE shown (id int PRIMARY KEY, u int UNIQUE, v text, h hue, s spot, gone int);},
	(map { of($_, <<'SQL') } 'a', 'b'), 'COMMIT');
CREATE TABLE strict_$ (id int PRIMARY KEY, v text);
CREATE TABLE mother_$ (id int PRIMARY KEY);
CREATE TABLE child_$ (id int PRIMARY KEY, mother int REFERENCES mother_$);
CREATE TABLE split_$ (id int PRIMARY KEY, mother int REFERENCES mother_$) PARTITION BY RANGE (id);
CREATE TABLE split_all_$ PARTITION OF split_$ DEFAULT;
COMMENT ON CONSTRAINT split_$_mother_fkey ON split_$ IS 'one mother';
INSERT INTO mother_$ VALUES (1), (2);
CREATE TABLE ruled_$ (id int PRIMARY KEY, v int NOT NULL);
CREATE TABLE gone_$ (id int PRIMARY KEY);
SQL
$g->sync;
foreach my $name ('a', 'b')
{
	my $other = $name eq 'a' ? 'b' : 'a';

	$g->sql_all('SELECT replp2p.pause_apply()');
	# under the new schema, also a write that both must compare with one of the other node
	$g->sql($name, join ';', 'SET replp2p.ddl_lock = force', (map { (sprintf($_->{do}, $_->{table}), 'RESET TimeZone; RESET DateStyle',
		$_->{kind} =~ /bigint|add column|type/ ? "UPDATE $_->{table} SET n = n WHERE id = 1" : ()) } grep { $_->{at} eq $name } @cases), of($name, <<'SQL'));
ALTER TABLE strict_$ ALTER v SET NOT NULL;
INSERT INTO child_$ VALUES (1, 1);
INSERT INTO split_$ VALUES (1, 1);
ALTER TABLE child_$ ALTER mother TYPE bigint;
ALTER TABLE split_$ ALTER mother TYPE bigint;
ALTER TABLE mother_$ ALTER id TYPE bigint;
ALTER TABLE ruled_$ RENAME TO ruled_new_$;
ALTER TABLE ruled_new_$ RENAME v TO w;
ALTER TABLE ruled_new_$ OWNER TO clerk;
DROP TABLE gone_$;
CREATE TABLE gone_$ (id int PRIMARY KEY);
SQL
	$g->sql($other, join ';', (map { sprintf($writes, $_->{table}) } grep { $_->{at} eq $name } @cases), of($name, <<'SQL'));
INSERT INTO strict_$ VALUES (1);
DELETE FROM mother_$ WHERE id = 1;
SELECT replp2p.set_conflict_handler('ruled_$', 'vector_clock'), replp2p.set_column_merge('ruled_$', 'v', 'max'),
	replp2p.set_conflict_handler('gone_$', 'vector_clock');
SQL
	if ($name eq 'a')
	{
		$g->restart('a', 'immediate');
		$g->up('a');
	}
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
}
$g->ddl_at_once(a => q{INSERT INTO shown VALUES (1, 7, 'first', 'red', '(1)', 5)},
	b => q{INSERT INTO shown VALUES (2, 7, 'second', 'blue', '(2)', 5)});

# Return what is in the tables of all cases on a node.
sub contents
{
	my ($name) = @_;
	my $names = join ',', map { $_->{name} } @cases;
	return split /\n/, $g->sql($name, "SELECT content(t) FROM unnest('{$names}'::text[]) WITH ORDINALITY t (t, n) ORDER BY n"), -1;
}

my %rows = map { $_ => [ contents($_) ] } $g->names;
foreach my $i (0 .. $#cases)
{
	my ($kind, $at, $row) = @{ $cases[$i] }{ 'kind', 'at', 'row' };
	my $expected = !defined $row ? qr/^no table$/ : $row eq '' ? qr/^empty$/ : qr/^\(1,(?!.* \([25],).* \Q($row)\E \(4,/;

	is($rows{b}[$i], $rows{a}[$i], "$kind on $at: the rows are the same");
	like($rows{b}[$i], $expected, "$kind on $at: they are as expected");
}

my ($computed) = grep { $_->{kind} eq 'expression with a function' && $_->{at} eq 'a' } @cases;
is($g->sql('a', "SELECT count(*) FROM replp2p.doubted_tables WHERE relation = '$computed->{table}'::regclass"), 1,
	'a function of a user may have converted a late row in another way: the table is unverified');

# A row of the default partition is in the new one, or else queries would not find it.
foreach my $case (grep { $_->{kind} eq 'new partition' } @cases)
{
	is($g->sql($_, "SELECT count(*) FROM $case->{table} WHERE id IN (3, 4)"), 2, "new partition on $case->{at}: $_ finds the rows") foreach $g->names;
}

# Rows that violate NOT NULL stay, and it holds for new rows. When they are corrected, it is valid again.
foreach my $at ('a', 'b')
{
	$g->same($_, "change on $at: $_ is the same") foreach "strict_$at", "child_$at", "split_$at", "mother_$at";
	is($g->sql('a', "SELECT count(*) FROM strict_$at"), 1, "change on $at: the row with a NULL is there");
	is($g->sql($_, "SELECT count(*) FROM replp2p.displaced WHERE relation::text IN ('child_$at', 'split_all_$at')"), 2,
		"change on $at: the orphans are displaced on $_") foreach $g->names;
	foreach my $name ($g->names)
	{
		isnt($g->node($name)->psql('postgres', "INSERT INTO strict_$at VALUES (2)"), 0, "change on $at: $name takes no other NULL");
		isnt($g->node($name)->psql('postgres', "INSERT INTO child_$at VALUES (2, 1)"), 0, "change on $at: $name takes no other row without a mother");
		isnt($g->node($name)->psql('postgres', "INSERT INTO split_$at VALUES (2, 1)"), 0, "change on $at: nor in a partition on $name");
		is($g->sql($name, of($at, <<'SQL')), of($at, 'split_$_mother_fkeyone mother'), "change on $at: $name has the foreign key of the partitioned table");
SELECT string_agg(concat(conname, obj_description(oid, 'pg_constraint')), ' ') FROM pg_constraint
WHERE contype = 'f' AND conrelid = 'split_$'::regclass
SQL
		is($g->sql($name, of($at, <<'SQL')), of($at, 'gone_$ by_statement, ruled_new_$ vector_clock {"w": "max"}'), "change on $at: $name has the handler");
SELECT string_agg(concat_ws(' ', relation, handler, merges), ', ' ORDER BY relation::text) FROM replp2p.tables
WHERE relation::text IN ('ruled_new_$', 'gone_$')
SQL
	}
}
$g->sql('a', q{ALTER TABLE shown RENAME u TO number; ALTER TABLE shown RENAME v TO w; ALTER TYPE hue RENAME VALUE 'red' TO 'rose';
	ALTER TYPE spot ADD ATTRIBUTE y int; ALTER TABLE shown DROP gone; ALTER TABLE shown ADD gone int DEFAULT 6; DELETE FROM shown WHERE tableoid > 0});
$g->sql('a', join ';', map { "UPDATE strict_$_ SET v = 'corrected'; INSERT INTO mother_$_ VALUES (1)" } 'a', 'b');
$g->sync;
foreach my $at ('a', 'b')
{
	foreach my $name ($g->names)
	{
		ok($g->eventually($name, "SELECT attnotnull FROM pg_attribute WHERE attrelid = 'strict_$at'::regclass AND attname = 'v'
			AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'n' AND NOT convalidated)"),
			"change on $at: $name has NOT NULL again");
		ok($g->eventually($name, "SELECT convalidated FROM pg_constraint WHERE conrelid = 'child_$at'::regclass AND contype = 'f'"),
			"change on $at: the foreign key is valid on $name");
	}
}

ok($g->eventually($_, 'SELECT * FROM shown', '1|7|first|rose|(1,)|6'), "the displaced row is back on $_") foreach $g->names;

# b displaces rows of a, and then receives another key of one table, and other types of the other. It finds the
# displaced rows by their present keys, and one returns with its present values.
$g->sql('a', 'CREATE TABLE retyped (id int PRIMARY KEY, u int UNIQUE, v int); CREATE TABLE rekeyed (id int PRIMARY KEY, u int UNIQUE, v int NOT NULL)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'INSERT INTO retyped VALUES (1, 10, 100), (3, 30, 300); INSERT INTO rekeyed VALUES (1, 10, 100)');
$g->sql('a', 'SET replp2p.ddl_lock = force; ALTER TABLE retyped ALTER id TYPE text, ALTER v TYPE bigint; ALTER TABLE rekeyed DROP CONSTRAINT rekeyed_pkey, ADD PRIMARY KEY (v)');
$g->sql('b', 'INSERT INTO retyped VALUES (2, 10, 200), (4, 30, 400); INSERT INTO rekeyed VALUES (2, 10, 200)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, q{SELECT count(*) FROM replp2p.displaced WHERE relation::text ~ '^re(typed|keyed)$'}), 3, "rows are displaced on $_") foreach $g->names;
$g->sql('a', "INSERT INTO retyped VALUES ('1', 99, 0); INSERT INTO rekeyed VALUES (1, 99, 100)");
$g->sync;
$g->sql('a', "DELETE FROM retyped WHERE id = '1'; DELETE FROM rekeyed WHERE v = 100");
$g->sync;
$g->sql('a', 'DELETE FROM retyped WHERE tableoid > 0; DELETE FROM rekeyed WHERE tableoid > 0');
ok($g->eventually($_, <<'SQL', '3 30 300 | none'), "a row that was written over stays away, and another returns: $_") foreach $g->names;
SELECT (SELECT string_agg(concat_ws(' ', id, u, v), ', ') FROM retyped) || ' | ' ||
	(SELECT CASE count(*) WHEN 0 THEN 'none' ELSE string_agg(concat_ws(' ', id, u, v), ', ') END FROM rekeyed)
SQL
is($g->sql($_, q{SELECT count(*) FROM replp2p.displaced WHERE relation::text ~ '^re(typed|keyed)$'}), 0, "none is displaced on $_") foreach $g->names;

# A value does not fit the new type: both nodes stop with this error until somebody acts.
$g->sql('a', 'CREATE TABLE narrow (id int PRIMARY KEY, v varchar(9))');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'ALTER TABLE narrow ALTER v TYPE varchar(3)');
$g->sql('b', q{INSERT INTO narrow VALUES (1, 'longer')});
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'blocked' AND error LIKE 'value too long%'}), 'a value too long: the command is blocked');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message LIKE 'value too long%'}), 'a value too long: the row is refused');
$g->sql('b', q{UPDATE narrow SET v = 'ok'});
$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;
is($g->sql($_, 'SELECT * FROM narrow'), '1|ok', "a value too long: $_ has the corrected row") foreach $g->names;

# Rows have the same value of a new unique index, and the command cannot displace one, because it builds the index
# concurrently. It waits, and names the value. When one row gets another value on this node, all nodes have both rows, and
# the index. If a partition is attached, the older row is displaced.
$g->sql('a', <<'SQL');
CREATE TABLE indexed (id int PRIMARY KEY, u int);
CREATE TABLE whole (u int UNIQUE, id int) PARTITION BY RANGE (u); CREATE TABLE attached (id int PRIMARY KEY, u int);
SQL
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, sprintf 'INSERT INTO indexed VALUES (%1$d, 7); INSERT INTO attached VALUES (%1$d, 5)', ord) foreach 'b', 'a';
$g->sql('a', $_) foreach 'CREATE UNIQUE INDEX CONCURRENTLY ON indexed (u)', 'ALTER TABLE whole ATTACH PARTITION attached FOR VALUES FROM (0) TO (9)';
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'waiting' AND error LIKE '%Key (u)=(7) is duplicated.' AND hint LIKE 'Give one of the rows%'}),
	'a value twice: the command waits, and says what to do');
$g->sql('b', 'UPDATE indexed SET u = 8 WHERE id = ascii($$b$$)');
$g->sync;
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'}), "a value twice: $_ has applied everything") foreach $g->names;
foreach my $case ([ 'indexed', 2 ], [ 'attached', 1 ])
{
	my ($table, $rows) = @$case;
	$g->same($table, "a value twice: $table is the same");
	is($g->sql($_, "SELECT count(*) || ' ' || (SELECT count(*) FROM pg_index WHERE indrelid = '$table'::regclass AND indisvalid) FROM $table"), "$rows 2", "a value twice: $_ has the rows and the index") foreach $g->names;
}

# Two rows have the same value of a new key: both nodes stop until the older row is changed where it was written.
$g->sql('a', 'CREATE TABLE twice (id int PRIMARY KEY, n int NOT NULL); INSERT INTO twice VALUES (1, 10), (2, 20)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', 'ALTER TABLE twice DROP CONSTRAINT twice_pkey, ADD PRIMARY KEY (n)');
$g->sql('b', 'INSERT INTO twice VALUES (3, 20)');
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE state = 'blocked' AND error LIKE 'could not create unique index%'}), 'a key twice: the command is blocked');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message LIKE 'two rows of table%'}), 'a key twice: the row is refused');
$g->sql('b', 'UPDATE twice SET n = 30 WHERE id = 3');
$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;
is($g->sql($_, 'SELECT * FROM twice ORDER BY id'), "1|10\n2|20\n3|30", "a key twice: $_ has the changed row") foreach $g->names;

# A row is displaced on b when its table gets another key there. A later row has the same value of that key, and is
# deleted. So the displaced one is gone, too, and does not return when its unique value is free.
$g->sql('a', 'CREATE TABLE new_key (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL)');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', 'INSERT INTO new_key VALUES (1, 7, 10)');
$g->sql('a', 'INSERT INTO new_key VALUES (2, 7, 20)');
$g->sql('a', 'ALTER TABLE new_key DROP CONSTRAINT new_key_pkey, ADD PRIMARY KEY (n)');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
is($g->sql($_, q{SELECT "row" ->> 'n' FROM replp2p.displaced WHERE relation = 'new_key'::regclass}), '10', "another key: $_ has displaced a row") foreach $g->names;
$g->sql('a', 'INSERT INTO new_key VALUES (3, 8, 10); DELETE FROM new_key WHERE n = 10; DELETE FROM new_key WHERE n = 20');
$g->sync;
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.displaced WHERE relation = 'new_key'::regclass}), "another key: nothing is displaced on $_") foreach $g->names;
is($g->sql($_, 'SELECT * FROM new_key'), '', "another key: nothing has returned on $_") foreach $g->names;

# A row waits for the lock of a table that gets another key. Apply looked at the keys before it waited.
$g->sql('a', 'CREATE TABLE swapped (id int PRIMARY KEY, n int NOT NULL UNIQUE); INSERT INTO swapped VALUES (1, 10)');
$g->sync;
my $client = $g->node('a')->background_psql('postgres');
$client->query_safe('BEGIN; SET LOCAL replp2p.ddl_lock = force; ALTER TABLE swapped REPLICA IDENTITY USING INDEX swapped_n_key');
$g->sql('b', 'UPDATE swapped SET n = 11; INSERT INTO swapped VALUES (2, 20)');
ok($g->eventually('a', q{SELECT count(*) = 1 FROM pg_locks WHERE relation = 'swapped'::regclass AND NOT granted}), 'the key changes: a row waits');
$client->query_safe('COMMIT');
$client->quit;
$g->sync;
$g->same('swapped', 'the key changes: both nodes have the rows');

done_testing();
