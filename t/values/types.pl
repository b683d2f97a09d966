# A value is the same on all nodes, although its type changes, would refuse it as input, or depends on a
# locale.
use strict;
use warnings;

use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	# The command changes the text of values.
	'After ALTER TYPE, a row in the old form is never taken for one in the new form' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TYPE state AS ENUM ('denied', 'approved');
			CREATE TYPE pair AS (x int);
			CREATE TABLE requests (id int PRIMARY KEY, s state, p pair[]);
			SQL
		my $swap = q{ALTER TYPE state RENAME VALUE 'denied' TO 'z'; ALTER TYPE state RENAME VALUE 'approved' TO 'denied';
			ALTER TYPE state RENAME VALUE 'z' TO 'approved'};

		my $writer = $g->node('a')->background_psql('postgres');
		my $id = 0;
		foreach my $command ($swap, 'ALTER TYPE pair ADD ATTRIBUTE y int')
		{
			$writer->query_safe(sprintf(q{BEGIN; INSERT INTO requests VALUES (%d, 'denied', '{(1)}')}, ++$id));
			my $migration = $g->psql('a', "BEGIN; $command; COMMIT;\n");
			$g->eventually('a', qq{SELECT count(*) = $id OR EXISTS (SELECT FROM pg_locks
				WHERE relation = 'requests'::regclass AND NOT granted)
				FROM (SELECT DISTINCT xid FROM replp2p.schema_log WHERE command ~ '^ALTER TYPE') l}) or die;
			$writer->query_safe('COMMIT');
			$g->succeeded($migration);
			$g->sync;
			is($g->sql('b', 'TABLE requests ORDER BY id'), $g->sql('a', 'TABLE requests ORDER BY id'),
				"a transaction that has written row $id is open during the command");
		}
		$writer->quit;

		$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.table_changes') or die 'the rows do not become stable';
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', "BEGIN; $swap; COMMIT");
		my $repair = $g->psql('a', "SELECT replp2p.sync_table('requests', 'b');\n");
		$g->eventually('a', 'SELECT bytes_received > 0 FROM replp2p.stat_repair') or die 'the repair gets no rows';
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		ok($g->succeeded($repair), 'a repair from a node that lacks the command succeeds');
		is($g->sql('a', 'SELECT rows_written FROM replp2p.stat_repair'), 0, 'and takes none of its rows');
		$g->sync;
		$g->same('requests');
	},

	'A database is sent as its name' => sub {
		my ($g) = @_;

		plan skip_all => 'regdatabase came with PostgreSQL 19' if Replp2p->major < 19;
		$g->sql('a', 'CREATE DATABASE other OID 90001');
		$g->sql('b', 'CREATE DATABASE other OID 90002');
		$g->ddl(q{CREATE TABLE t (one regdatabase PRIMARY KEY, list regdatabase[]); INSERT INTO t VALUES ('other', '{other}')});
		is($g->sql('b', 'TABLE t'), 'other|{other}', 'although its OID differs');
		is($g->sql('a', q{SELECT count(*) FROM replp2p.verify('t')}), 0, 'verify() compares the names');
		$g->ddl('DROP TABLE t');
		$g->sql_all('DROP DATABASE other');
	},

	# Ordinary SQL can leave such values.
	'Other nodes store values that their domain would refuse as input' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE DOMAIN required AS int NOT NULL;
			CREATE DOMAIN amount AS int;
			CREATE TYPE pair AS (x int, y required);
			CREATE DOMAIN mine AS varchar(9) CHECK (VALUE = current_setting('port'));
			CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, list required[], pair pair, amounts amount[], port mine);
			CREATE TABLE plain (id int PRIMARY KEY, n required, port mine);
			CREATE DOMAIN price AS int;
			CREATE TABLE late (id int PRIMARY KEY, n price);
			CREATE TYPE word AS (s text);
			CREATE TYPE span AS RANGE (subtype = word);
			CREATE TABLE spans (id int PRIMARY KEY, v span_multirange);
			SQL

		# Show that a node has the rows of a.
		my sub follows
		{
			my ($name, $what) = @_;
			my $rows = 'SELECT array(SELECT t FROM t ORDER BY id), array(SELECT plain FROM plain)';

			ok($g->eventually($name, $rows, $g->sql('a', $rows)), $what) or die;
		}

		$g->sql('a', q{INSERT INTO t (id, list[1], list[3], pair.x, amounts) VALUES (1, 1, 3, 1, '{-1}')});
		follows('b', 'an assignment leaves NULL in other elements and fields');
		$g->ddl('ALTER DOMAIN amount ADD CHECK (VALUE > 0) NOT VALID');
		$g->sql('a', q{UPDATE t SET port = current_setting('port'); INSERT INTO plain SELECT id, list[2], port FROM t});
		follows('b', 'a condition is NOT VALID, or holds only for the writer');

		$g->set('a', 'replp2p.unreachable_peers', 'b');
		$g->sql('a', 'INSERT INTO t (id, u, pair.x) VALUES (2, 1, 1)');
		$g->sql('b', 'INSERT INTO t (id, u, pair.x) VALUES (3, 1, 1)');
		$g->set('a', 'replp2p.unreachable_peers', undef);
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM replp2p.displaced'), 1, 'such a row can be displaced');
		like(eval { $g->sql('a', q{ALTER DOMAIN mine ADD CHECK (VALUE <> '')}) } // $@, qr/has displaced rows/,
			'then no new condition is valid');
		$g->sql('a', 'DELETE FROM t WHERE u = 1');
		ok($g->eventually('a', 'SELECT pair FROM t WHERE u = 1', '(1,)'), 'and come back');
		follows('b', 'on all nodes');

		$g->change_alone('b', 't', 'DELETE FROM t WHERE id = 1');
		$g->sql('b', q{SELECT replp2p.sync_table('t', 'a')});
		follows('b', 'sync_table() copies it');
		$g->add_cluster('c');
		$g->join('c', 'a');
		follows('c', 'so does a join');

		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('b', 'INSERT INTO late VALUES (1, -1)');
		$g->sql('a', 'SET replp2p.ddl_lock = force; ALTER DOMAIN price ADD CHECK (VALUE > 0)');
		$g->sql_all('SELECT replp2p.resume_apply()');
		ok($g->eventually('b', q{SELECT error_message ~ 'violate the new constraint' FROM replp2p.failed_changes}),
			'a row that violates a concurrent condition is reported');
		$g->sql('b', 'UPDATE late SET n = 1');
		$g->sync;
		is($g->sql('a', 'SELECT n FROM late'), 1, 'and its correction is enough for all nodes');

		$g->ddl_at_once(a => q{INSERT INTO spans VALUES (1, span_multirange(span(ROW('a)'), ROW('b\\'))))},
			b => 'ALTER TYPE word ADD ATTRIBUTE n int');
		$g->same('spans', 'a multirange is read whose records have got another field');
	});

cases([],
	'An extreme value of one writer spoils no sequence, counter or other row' => sub {
		my $g = Replp2p->group([qw(a b)], schema => <<~'SQL');
			CREATE TABLE big (id bigserial PRIMARY KEY);
			INSERT INTO big VALUES (9223372036854775700);
			CREATE TABLE small (id serial PRIMARY KEY);
			INSERT INTO small VALUES (DEFAULT), (2147483647);
			CREATE TABLE counted (id int PRIMARY KEY, n numeric NOT NULL);
			INSERT INTO counted VALUES (1, 10)
			SQL

		foreach my $table (qw(big small))
		{
			$g->ddl_at_once(map { $_ => "DELETE FROM $table; INSERT INTO $table SELECT FROM generate_series(1, 20)" } qw(a b));
			is($g->sql('a', "SELECT count(*) FROM $table"), 40, "a node that has joined has ids of its own for $table");
		}

		$g->ddl(q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
		foreach my $value ('1.000', 'NaN', 'Infinity', '9e131071')
		{
			$g->ddl("UPDATE counted SET n = '$value'; UPDATE counted SET n = -n; UPDATE counted SET n = 10");
			is($g->sql('b', 'SELECT n FROM counted'), 10, "a counter follows its node after $value");
		}
		$g->ddl_at_once(a => q{UPDATE counted SET n = 'NaN'; UPDATE counted SET n = 20}, b => 'UPDATE counted SET n = n + 1');
		is($g->sql($_, 'SELECT n FROM counted'), 21, "$_ adds a later amount to a correction") foreach qw(a b);
		$g->ddl(q{UPDATE counted SET n = 'NaN'});
		$g->ddl_at_once(a => 'UPDATE counted SET n = 1', b => 'UPDATE counted SET n = 2');
		is($g->sql($_, 'SELECT n FROM counted'), 2, "$_ has the later of two corrections") foreach qw(a b);

		# The server does not apply the type modifiers in a column definition list.
		$g->ddl(<<~'SQL');
			CREATE TYPE word AS (s varchar(2));
			CREATE TABLE odd (id numeric(9, 0) PRIMARY KEY, s varchar(2), at time(0));
			INSERT INTO odd VALUES (1);
			INSERT INTO odd SELECT * FROM unnest(ARRAY[ROW(1.1, 'long'::varchar, time '0:0:0.1')])
				t (id numeric(9, 0), s varchar(2), at time(0));
			CREATE TABLE nested AS SELECT *, ARRAY[ROW(s)::word] FROM odd
			SQL
		$g->add_cluster('c');
		$g->join('c', 'a');
		$g->same($_, "apply and a join keep values that exceed their type modifier in $_") foreach qw(odd nested);
		$g->ddl_at_once(b => q{UPDATE odd SET at = NULL}, a => 'ALTER TABLE odd ALTER id TYPE numeric(12, 2), ALTER s TYPE text');
		$g->same('odd', 'so does the conversion of a late row');

		my $beyond = 'FROM unnest(ARRAY[ROW(1.1)]) t (x numeric(9, 0))';
		$g->ddl(q{CREATE DOMAIN whole numeric(9, 0); CREATE TABLE keyed (id whole PRIMARY KEY, v text);
			INSERT INTO keyed VALUES (1, 'victim')});
		$g->ddl_at_once(map { $_ => "INSERT INTO keyed SELECT x, '$_' $beyond" } qw(a b));
		$g->ddl(q{SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts});
		is($g->sql('a', 'SELECT v FROM keyed ORDER BY id'), "victim\na", 'revert_conflict() finds the row with such a key');
		$g->ddl_at_once(a => 'ALTER TABLE keyed ALTER id TYPE numeric', b => q{UPDATE keyed SET v = 'late' WHERE id > 1});
		$g->same('keyed', 'the modifier of a former domain is not applied');
		$g->ddl(q{CREATE TABLE stock (id int PRIMARY KEY, n numeric(9, 0) NOT NULL);
			SELECT replp2p.set_column_merge('stock', 'n', 'counter')});
		$g->ddl("INSERT INTO stock VALUES (1, 1); UPDATE stock SET n = x $beyond");
		$g->same('stock', 'nor is that of a counter');
		$g->ddl_at_once(a => 'UPDATE stock SET n = x ' . $beyond =~ s/1\.1/1.4/r, b => 'UPDATE stock SET n = 2');
		is($g->sql($_, 'SELECT n FROM stock'), 2.3, "$_ does not round the sum") foreach qw(a b);

		my $alter = 'ALTER TABLE odd ALTER s TYPE varchar';
		$g->ddl("TRUNCATE odd; $alter(4)");
		$g->ddl_alone('b', "$alter(8)");
		$g->sql('b', q{INSERT INTO odd VALUES (1, 'too long')});
		ok($g->eventually('a', q{SELECT error_message ~ 'too long' FROM replp2p.failed_changes}),
			'a modifier that the origin lacks is applied');
	},

	'A money constant in a schema change has the same value on all nodes, and a node needs no locale for it' => sub {
		# Both servers have the locale "shared". Only a has "private".
		my %folder = map { $_ => rel2abs("$PostgreSQL::Test::Utils::tmp_check/locales_$_") } 'a', 'b';

		mkdir $_ foreach values %folder;
		plan skip_all => 'localedef cannot make a German locale'
		  unless run_log([ 'localedef', '-i', 'de_DE', '-f', 'UTF-8', "$folder{a}/shared" ]);
		symlink("$folder{a}/shared", $_) or die "$_: $!" foreach "$folder{a}/private", "$folder{b}/shared";

		my $g = Replp2p->group([ 'a', 'b' ], options => { map { $_ => { env => { LOCPATH => $folder{$_} } } } 'a', 'b' });

		$g->ddl(q{SET lc_monetary = shared; CREATE TABLE t (id int PRIMARY KEY, price money DEFAULT '1,50', v text)});
		$g->sql('b', 'INSERT INTO t VALUES (1)');
		is($g->sql('b', 'SELECT price::numeric FROM t'), '1.50', 'a default is read with the lc_monetary of its command');

		# Change the type of v on a, while b writes a row that still has the former type.
		my sub retype
		{
			my ($locale, $type, $id, $value) = @_;

			$g->sync;
			$g->sql('b', 'SELECT replp2p.pause_apply()');
			$g->sql('a', "SET lc_monetary = $locale; ALTER TABLE t ALTER v TYPE $type USING v::$type");
			$g->sql('b', "INSERT INTO t (id, v) VALUES ($id, '$value'); SELECT replp2p.resume_apply()");
			$g->sync;
		}

		retype('shared', 'money', 2, '2,50');
		is($g->sql($_, 'SELECT v::numeric FROM t WHERE id = 2'), '2.50', "so is an older row converted on $_") foreach 'a', 'b';

		$g->ddl('SET lc_monetary = private; ALTER TABLE t DROP v, ADD v int');
		is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 0, 'a missing locale stops no command');
		retype('private', 'bigint', 4, 4);
		$g->same('t');
	});

done_testing();
