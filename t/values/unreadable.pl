# Values that other nodes could not read, or would read as other values. They are refused. If they are stored
# nevertheless, they do not arrive as other values, and do not stop apply.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A client cannot store a value that other nodes could not read, or would read as another one' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE EXTENSION citext;
			CREATE EXTENSION hstore;
			CREATE EXTENSION ltree;
			CREATE EXTENSION cube;
			CREATE EXTENSION seg;
			CREATE ROLE writer LOGIN;
			CREATE SCHEMA hidden;
			CREATE TABLE hidden.t ();
			CREATE FUNCTION hidden.g() RETURNS int RETURN 1;
			CREATE FUNCTION h(hidden.t) RETURNS int RETURN 1;
			CREATE TYPE pair AS (gone int, x int, t varchar);
			ALTER TYPE pair DROP ATTRIBUTE gone;
			CREATE TYPE pause AS (i interval);
			CREATE TYPE mood AS ENUM ('fine');
			CREATE DOMAIN word AS text;
			CREATE TYPE span AS RANGE (subtype = text, collation = "C");
			CREATE FUNCTION zero() RETURNS text RETURN 'id' || 0::"char"::bpchar::text;
			CREATE FUNCTION deep() RETURNS json LANGUAGE plpgsql
				AS $$DECLARE j json := '1'; BEGIN FOR i IN 1 .. 30000 LOOP j := json_build_array(j); END LOOP; RETURN j; END$$;
			CREATE TABLE t (id int PRIMARY KEY, v text, at timestamp(0)[]);
			INSERT INTO t VALUES (1);
			CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY LIST (id);
			CREATE TABLE one PARTITION OF p FOR VALUES IN (1);
			INSERT INTO p VALUES (1);
			CREATE TABLE rest (at timestamp(0)[], v text, id int PRIMARY KEY);
			ALTER TABLE p ATTACH PARTITION rest DEFAULT;
			CREATE VIEW v AS TABLE t;
			CREATE UNLOGGED TABLE local (LIKE t);
			GRANT ALL ON ALL TABLES IN SCHEMA public TO writer;
			GRANT CREATE ON SCHEMA public TO writer;
			ALTER DEFAULT PRIVILEGES GRANT INSERT ON TABLES TO writer;
			SQL
		my $refused = qr/cannot replicate the value in column/;
		my $last = '294276-12-31 23:59:59.9';
		my ($hidden, $function, $of_hidden) = split /\|/,
			$g->sql('a', q{SELECT 'hidden.t'::regclass::oid, 'hidden.g'::regproc::oid, 'h'::regproc::oid});

		my @bad = (
			[ text => 'zero()' ], [ text => q{current_setting('app.x')} ], [ name => q{current_setting('app.x')} ],
			[ citext => 'zero()' ], [ 'word[]' => 'ARRAY[NULL, zero()]' ], [ pair => 'ROW(1, zero())' ],
			[ span => q{span('a', zero())} ], [ span_multirange => q{span_multirange(span('a', zero()))} ],
			[ jsonb => q{jsonb_set('{}', ARRAY[zero()], '1')} ], [ jsonb => q{to_jsonb(current_setting('app.x'))} ],
			[ hstore => q{hstore(zero(), 'x')} ], [ tsvector => 'array_to_tsvector(ARRAY[zero()])' ],
			[ json => 'deep()' ], [ xml => 'xmlelement(name a, chr(1))' ], [ circle => 'circle(point(0, 0), -1)' ],
			[ 'int2[]' => q{''::int2vector} ], [ 'timestamp(0)' => "'$last'" ],
				[ tsrange => "tsrange(NULL, '$last'::timestamp(0))" ],
			[ timetz => q{timetz '1:00+0' AT TIME ZONE interval '20 hours'} ],
			[ seg => q{'1.2345678'} ]);
		my @good = (
			[ cube => 'cube(pi(), 4)' ], [ seg => q{seg '1.2345678'::text::seg} ], [ regproc => $function ],
				[ regprocedure => $of_hidden ],
			[ text => q{repeat('long', 9000)} ], [ citext => q{'Ab'} ], [ 'pair[]' => q{ARRAY[ROW(1, 'a "b"')::pair, NULL]} ],
			[ 'int[]' => q{array_remove('[3:5]={1,NULL,2}'::int[], NULL)} ], [ 'int[]' => q{'{}'} ], [ int2vector => q{'1 2'} ],
			[ span_multirange => q{'{(,a],[c,)}'} ], [ daterange => q{'empty'} ], [ tstzrange => q{'[-infinity,now]'} ],
			[ jsonb => q{(repeat('[', 500) || repeat(']', 500))::jsonb} ], [ json => q{to_json(convert_from('\xe282ac', 'UTF8'))} ],
			[ hstore => q{'a=>NULL'::hstore || 'b=>1'} ], [ ltree => q{'a.b'::ltree || 'c'} ],
			[ tsvector => q{to_tsvector('two words')} ], [ tsquery => q{'a & (b & c)'} ], [ xml => q{'<?xml version="1.0"?><a/>'} ],
			[ pause => q{ROW('-1 day +2 hours')} ], [ 'mood[]' => q{'{fine}'} ], [ box => q{'(NaN,0),(1,1)'} ],
				[ cidr => q{'10/8'} ],
			[ regclass => q{'t'} ], [ regclass => $hidden ], [ regclass => 0 ], [ regconfig => q{'english'} ],
				[ jsonpath => q{'$.a ? (@ > 1)'} ]);

		$g->ddl('CREATE TABLE bad (' . join(', ', map { "c$_ $bad[$_][0]" } 0 .. $#bad) . ');'
			  . 'CREATE TABLE good (' . join(', ', map { "c$_ $good[$_][0]" } 0 .. $#good) . ')');
		is($g->sql_as('writer', 'a', 'SET extra_float_digits = -5; SET IntervalStyle = sql_standard; SET client_encoding = LATIN1;
			INSERT INTO good VALUES (' . join(', ', map { $_->[1] } @good) . '); SHOW extra_float_digits'),
			"-5\n", 'ordinary values pass, whatever settings their client has');
		$g->sync;
		$g->same('good');

		foreach my $i (0 .. $#bad)
		{
			local $ENV{PGOPTIONS} = "-c app.x=\xff";
			my ($type, $value) = @{ $bad[$i] };
			my $output = $g->sql_as('writer', 'a', "INSERT INTO bad (c$i) VALUES ($value)");

			like($output, qr/$refused "c$i" of table "bad"/, "$type: $value");
		}

		# Each way to store a row.
		like($g->sql_as('writer', 'a', $_), $refused, s/\n.*//sr)
		  foreach 'UPDATE v SET v = zero()', 'INSERT INTO p VALUES (2, zero())', 'UPDATE p SET id = 2, v = zero() WHERE id = 1',
		  'INSERT INTO p VALUES (1) ON CONFLICT (id) DO UPDATE SET v = zero()',
		  'MERGE INTO p USING t ON p.id = 1 WHEN MATCHED THEN UPDATE SET id = 2, v = zero()',
		  'MERGE INTO p USING t ON p.id = 1 AND t.id = 0 WHEN NOT MATCHED THEN INSERT VALUES (2, zero())',
		  'CREATE TABLE n AS SELECT zero()', 'PREPARE z AS SELECT zero(); EXPLAIN ANALYZE CREATE TABLE n AS EXECUTE z',
		  "COPY t (id, at) FROM STDIN;\n2\t{$last}\n\\.\n", "COPY p (id, at) FROM STDIN WHERE id > 0;\n2\t{$last}\n\\.\n";
		is($g->sql_as('writer', 'a', $_), "\n", 'not refused: ' . s/\n.*//sr)
		  foreach 'INSERT INTO local VALUES (1, zero())', 'CREATE TEMP TABLE n AS SELECT zero()',
			'CREATE UNLOGGED TABLE u AS SELECT zero()',
		  "COPY local (id, at) FROM STDIN;\n2\t{$last}\n\\.\n",
			"COPY t (id, at) FROM STDIN WHERE id > 8;\n8\t{$last}\n9\t{}\n\\.\n",
		  q{UPDATE p SET id = 3, v = 'moved' WHERE id = 1},
			q{MERGE INTO p USING t ON false WHEN NOT MATCHED THEN INSERT VALUES (t.id, 'new')};
		like($g->sql_as('writer', 'a', 'SELECT replp2p.check_copied_row()'), qr/only COPY can call/,
			'the function for COPY needs a row');
		unlike($g->sql_as('postgres', 'a', q{CREATE TABLE own (c circle); INSERT INTO own VALUES ('<(0,0),1>');
			SELECT replp2p.exclude_table('own'); INSERT INTO own VALUES (circle(point(0, 0), -1))}), qr/ERROR/,
				'a table that has just been excluded');

		Test::More->builder->is_passing or die 'replication may have stopped';
		$g->sync;
		$g->same('t');
		is($g->sql('b', 'SELECT id, v FROM p ORDER BY id'), "1|new\n3|moved\n9|new", 'rows reach their partitions');

		# Only the other node can tell whether it has an object.
		$g->ddl('CREATE TABLE named (r regclass)');
		$g->ddl_alone('a', 'CREATE SEQUENCE only_here');
		$g->sql('a', q{INSERT INTO named VALUES ('only_here'); INSERT INTO t VALUES (10)});
		ok($g->eventually('b',
			q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE relation::text ~ 'named' AND error_message ~ 'only_here'}),
			'a change is listed if it names an object that the node lacks');
		$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM t WHERE id = 10'), 'and it can be skipped');
	});

cases([qw(a b)], { conf => $Replp2p::UNCHECKED },
	'Nested values arrive unchanged, and no lock on their type makes capture wait' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE pair (n int PRIMARY KEY, gone int, word text);
			ALTER TABLE pair DROP gone;
			CREATE DOMAIN good_pair AS pair;
			CREATE TYPE pairs AS RANGE (subtype = pair, multirange_type_name = many_pairs);
			CREATE TYPE nest AS (p good_pair, list pair[], boxes box[]);
			CREATE TYPE nothing AS ();
			CREATE TABLE typed (id int PRIMARY KEY, p pair, list good_pair[], r pairs, m many_pairs, n nest[], e nothing);
			SQL

		# The lock is taken before capture first meets the type.
		my $rows = <<~'SQL';
			INSERT INTO typed
			SELECT n, p, ARRAY[[p, NULL], [q, p]]::good_pair[], pairs(p, q, '(]'), many_pairs(pairs(NULL, p), pairs(q, NULL)),
				ARRAY[ROW(p, ARRAY[p, q], '{(1,1),(0,0);(2,2),(0,0)}')::nest], ROW()::nothing
			FROM unnest(ARRAY['plain', '', NULL, 'NULL', 'a "b" \c', '(,)', '[{}]', E'\n', repeat('long', 5000)])
					WITH ORDINALITY w (word, n),
				LATERAL (SELECT ROW(n, word)::pair p, ROW(100, word)::pair q) x;
			INSERT INTO typed VALUES (20, NULL, '{}', 'empty', '{}', '[3:4]={NULL,"(,,)"}'), (21, '(,)', NULL, '(,)', '{(,)}', NULL);
			SQL
		$g->set('a', 'synchronous_standby_names', 'replp2p');
		my $client = $g->client('a', '', 'psql', '-X', '-c', "$rows LOCK pair");
		ok($g->eventually('b', 'SELECT count(*) = 11 FROM typed'),
			'a synchronous commit that has locked the type of its rows is captured')
		  or die 'capture waits';
		is($g->succeeded($client), 1, 'and returns');
		$g->set('a', 'synchronous_standby_names', undef);
		is($g->sql('b', 'TABLE typed ORDER BY id'), $g->sql('a', 'TABLE typed ORDER BY id'), 'the values arrive unchanged');
	},

	# It could be the key of another role's row.
	'Other nodes do not take the text before a zero byte for the whole value' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE EXTENSION citext;
			CREATE TYPE pair AS (x int, t varchar);
			CREATE DOMAIN word AS text;
			CREATE TYPE span AS RANGE (subtype = text, collation = "C");
			CREATE FUNCTION zero() RETURNS text RETURN 0::"char"::bpchar::text;
			SQL
		my @cases = ([ jsonb => q{jsonb_set('{}', ARRAY[%s], '1')} ],
			[ 'jsonb[]' => q{ARRAY[NULL, jsonb_set('{}', ARRAY[%s], '1')]} ],
			[ span => q{span('a', %s)} ], [ pair => 'ROW(1, %s)' ], [ 'word[]' => 'ARRAY[%s]' ],
				[ citext => q{replace(%s, zero(), '2' || zero())::citext} ]);
		my $n = 0;

		# verify() prints a value as capture does, which would stop at it.
		my sub is_unprintable
		{
			my ($table, $values, $type) = @_;

			$g->change_alone('a', $table, "INSERT INTO $table VALUES ($values)");
			like($g->sql_as('postgres', 'a', "SELECT replp2p.verify('$table')"), qr/zero byte/, "a value of type $type is not cut off");
		}

		foreach my $case (@cases)
		{
			my ($type, $value) = @$case;

			$n++;
			$g->ddl(sprintf("CREATE TABLE t$n (k $type PRIMARY KEY, who text); INSERT INTO t$n VALUES ($value, 'victim')",
				q{'id'}));
			is_unprintable("t$n", sprintf("$value, 'other'", q{'id' || zero()}), $type);
		}
		$g->ddl('CREATE TABLE pages (x xml)');
		is_unprintable('pages', q{xmlparse(content 'ab' || zero() || 'cd')}, 'xml');

		$g->ddl('CREATE TABLE docs (id int PRIMARY KEY, v text, doc jsonb)');
		$g->change_alone('a', 'docs', q{INSERT INTO docs VALUES (1, zero(), jsonb_set('{}', ARRAY[zero()], '1'))});
		$g->sql('b', q{INSERT INTO docs VALUES (1, 'b')});
		ok($g->eventually('a', q{SELECT v = 'b' FROM docs}), 'such a row does not hold up a change of another node');
	});

done_testing();
