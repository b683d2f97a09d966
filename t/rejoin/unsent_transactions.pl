# rejoin() finds the unsent transactions in the WAL, and publishes each one wholly or not at all.
use strict;
use warnings;
use List::Util qw(pairkeys pairmap);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;

cases([],
	'Each transaction without a conflict is published, and no table is read as a whole' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE EXTENSION citext; CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
			CREATE TYPE kind AS ENUM ('x', 'y'); CREATE DOMAIN sort AS kind;
			CREATE TABLE t (id int PRIMARY KEY, v text, u int UNIQUE, d int UNIQUE DEFERRABLE, parent int REFERENCES t ON DELETE CASCADE);
			CREATE TABLE typed (k sort, name citext, v text, PRIMARY KEY (k, name));
			CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
			CREATE TABLE log (v text);
			INSERT INTO t SELECT i, 'old' FROM generate_series(1, 1000) i;
			UPDATE t SET parent = 20 WHERE id = 21;
			UPDATE t SET u = 31 WHERE id = 31;
			INSERT INTO typed SELECT 'x', 'n' || id, v FROM t;
			INSERT INTO counted SELECT id, 0 FROM t;
			INSERT INTO log SELECT v FROM t;
			SQL
		$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
		$g->sync;

		# Each transaction also writes its name to the log. Those that begin with + must be published.
		my @transactions = (
			'+before' => q{UPDATE t SET v = 'a' WHERE id = 1},
			'-conflict' => q{UPDATE t SET v = 'a', parent = NULL WHERE id IN (2, 3, 21); SAVEPOINT s; INSERT INTO t VALUES (2001)},
			'-same row' => q{UPDATE t SET v = 'again' WHERE id IN (3, 4)},
			'-child' => q{INSERT INTO t (id, parent) VALUES (2002, 2001)},
			'-grandchild' => q{INSERT INTO t (id, parent) VALUES (2003, 2002)},
			'-former parent' => q{DELETE FROM t WHERE id = 20},
			'-unique' => q{UPDATE t SET u = 1 WHERE id = 5},
			'-deferrable' => q{UPDATE t SET d = 1 WHERE id = 6},
			'-late' => q{UPDATE t SET v = 'a' WHERE id = 7},
			'+child of an old row' => q{INSERT INTO t (id, parent) VALUES (2004, 2)},
			'+delete' => q{DELETE FROM t WHERE id = 8},
			'+typed' => q{UPDATE typed SET v = 'a' WHERE name = 'n1'; DELETE FROM typed WHERE name = 'n2'},
			'-equal key' => q{INSERT INTO typed VALUES ('y', 'NEW', 'a')},
			'-equal counter' => q{UPDATE counted SET n = n + 7 WHERE id = 2},
			'-moved' => q{UPDATE typed SET name = 'moved' WHERE name = 'n3'},
			'+freed value' => q{UPDATE t SET v = 'a' WHERE id = 30; UPDATE t SET u = NULL WHERE id = 31;
				UPDATE t SET u = 31 WHERE id = 30},
			'+counter' => q{UPDATE counted SET n = n + 5 WHERE id = 1});
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->lose_slot('a', join '', pairmap { "BEGIN; $b; INSERT INTO log VALUES ('$a'); COMMIT;" } @transactions);
		$g->sql('b', <<~'SQL');
			UPDATE t SET v = 'b', u = 1, d = 1 WHERE id = 2;
			INSERT INTO typed VALUES ('y', 'new', 'b');
			DELETE FROM typed WHERE name = 'n3';
			UPDATE counted SET n = n + 7 WHERE id = 2; INSERT INTO log VALUES ('old'), ('old');
			SQL
		$g->set('a', 'replp2p.crash_point', 'stop:join_before_commit');
		$g->sql('a', 'SELECT replp2p.rejoin()');
		my $join = $g->stopped_at('a', 'join_before_commit');
		$g->sql('b', 'DELETE FROM t WHERE id = 7');
		$g->captured('b');
		kill 'CONT', $join;
		$g->ready('a');
		$g->sync;

		my @names = sort(pairkeys(@transactions));
		is($g->sql('b', q{SELECT v FROM log WHERE v <> 'old' ORDER BY v COLLATE "C"}), join("\n", grep { /^\+/ } @names),
			'the independent transactions are published');
		is($g->sql('a', q{SELECT lost_row ->> 'v' COLLATE "C" FROM replp2p.conflicts WHERE relation = 'log'::regclass ORDER BY 1}),
			join("\n", grep { /^-/ } @names), 'the others are kept');
		is($g->sql('b', q{SELECT string_agg(concat(id, v), ' ' ORDER BY id) FROM t WHERE id IN (1, 2, 3, 4, 7, 8, 20) OR id > 2000}),
			'1a 2b 3old 4old 20old 2004', 'none of their rows is published');
		is($g->sql('b', 'SELECT (SELECT sum(n) FROM counted), count(*) FROM typed'), '12|999', 'the writes of both sides count');
		is($g->sql('a', 'SELECT * FROM replp2p.verify(); SELECT * FROM replp2p.fk_violations()'), '',
			'the nodes are equal, and no row is an orphan');
		is(join(' ', $g->node('a')->log_text =~ /reading all rows of table (\S+)/g), '', 'no table was read as a whole');

		$g->set('a', 'replp2p.crash_point', undef);
		$g->change_alone('a', 'typed', q{INSERT INTO typed VALUES ('y', 'only here')});
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->lose_slot('a', q{INSERT INTO counted VALUES (0, 0); BEGIN; DELETE FROM t WHERE id = 40; INSERT INTO t VALUES (3000);
			COMMIT;}
			  . join '', map { "INSERT INTO t (id, parent) VALUES ($_, $_ - 1);" } 3001 .. 3040);
		$g->sql('b', q{UPDATE t SET v = 'b' WHERE id = 40});
		$g->sql('a', 'SELECT replp2p.rejoin()');
		$g->ready('a');
		$g->sync;
		is($g->sql('b', 'SELECT (SELECT min(id) FROM counted), max(id) FROM t'), '0|2004',
			'a long chain of references withholds nothing else');
		is($g->sql('a', q{SELECT count(*) FROM replp2p.conflicts WHERE key ->> 'name' = 'only here'}), 1,
			'nor does a row from before include_table(), which is kept');
	},

	'Writes with partitions, TOAST, generated columns and COPY are published beside one that conflicts' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE TABLE p (id int PRIMARY KEY, x int, v text, g int GENERATED ALWAYS AS (id*2) STORED) PARTITION BY RANGE(id);
			ALTER TABLE p DROP x;
			CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (500);
			CREATE TABLE p2 PARTITION OF p DEFAULT;
			CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON UPDATE CASCADE ON DELETE SET NULL DEFERRABLE) PARTITION BY RANGE(id);
			CREATE TABLE c1 PARTITION OF c DEFAULT;
			CREATE TABLE l (p int REFERENCES p, v text);
			INSERT INTO p SELECT generate_series(1,1000);
			INSERT INTO c SELECT id,id FROM p;
			CREATE VIEW big AS SELECT string_agg(md5(i::text),'') v FROM generate_series(1,1000) i;
			SQL
		$g->sync;
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->lose_slot('a', <<~'SQL');
			UPDATE p SET v='a' WHERE id=1;
			UPDATE p SET v=(TABLE big) WHERE id=2;
			UPDATE p SET id=2000 WHERE id=3;
			DELETE FROM p WHERE id=4;
			INSERT INTO l SELECT 2000, v FROM big;
			COPY l(p) FROM PROGRAM 'seq 10 19';
			BEGIN;
			SAVEPOINT s;
			INSERT INTO l VALUES (5);
			ROLLBACK TO s;
			INSERT INTO p VALUES (6) ON CONFLICT (id) DO UPDATE SET v='u';
			COMMIT;
			VACUUM FREEZE l;
			SQL
		$g->sql('b', q{UPDATE p SET v='b' WHERE id=1; INSERT INTO l SELECT 7,v FROM big});
		$g->sql('a', 'SELECT replp2p.rejoin()');
		$g->ready('a');
		$g->sync;
		is($g->sql('b', q{SELECT count(*), sum(length(v)), max(g), (SELECT count(*)||' '||sum(length(v)) FROM l) FROM p}),
			'999|32002|4000|12 64000', 'the rows in the group')
		  or diag $g->sql('a', q{SELECT relation, left(lost_row::text, 60), message FROM replp2p.conflicts LIMIT 8;
			SELECT * FROM replp2p.health() WHERE status <> 'OK'});
		is($g->sql('a', 'SELECT * FROM replp2p.verify(); SELECT * FROM replp2p.fk_violations()'), '', 'equal, and no orphan');
	},

	'The delete of a key with 300 kB is published' => sub {
		plan skip_all => 'the server lacks lz4'
		  unless (run_command([ $ENV{PG_CONFIG} // 'pg_config', '--configure' ]))[0] =~ /--with-lz4/;

		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE TABLE t (k text COMPRESSION lz4); ALTER TABLE t ALTER k SET STORAGE EXTERNAL;
			INSERT INTO t VALUES (repeat('x', 300000)), ('y');
			ALTER TABLE t ALTER k SET STORAGE EXTENDED; ALTER TABLE t ADD PRIMARY KEY (k);
			SQL
		$g->sync;
		$g->lose_slot('a', 'DELETE FROM t WHERE length(k) > 9');
		$g->sql('a', 'SELECT replp2p.rejoin()');
		ok($g->eventually('a', 'SELECT replp2p.is_ready(true)'), 'the node is back');
		ok($g->eventually('b', 'SELECT count(*) FROM t', 1), 'and its delete is published');
	});

done_testing();
