# A DROP or TRUNCATE can meet rows that it has not seen. Each node then has them in its conflicts, and
# health() names the table. A migration that loses nothing raises no alarm.
#
# Node a runs the command, and has not seen the earlier rows of b. So a gets the rows after the command, and b gets
# the command after the rows.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Replp2p::Program;
use Test::More;

my $ROWS = q{CREATE TABLE t (id int PRIMARY KEY, v text, n int); INSERT INTO t VALUES (1, 'one'), (2, 'two')};
my $COPY = 'BEGIN; LOCK t; CREATE TABLE copy (LIKE t INCLUDING ALL); INSERT INTO copy TABLE t';

# Let b write, and then a run a command. Both have then applied everything.
sub cut_off
{
	my ($g, $rows, $command) = @_;

	$g->{since}{$_} = $g->sql($_, 'SELECT coalesce(max(id), 0) FROM replp2p.conflicts') foreach $g->names;
	$g->write_at_once(b => $rows, a => $command);
	$g->sync;
	return;
}

# Return the entries of a type on a node, as a query over them shows them.
sub lost
{
	my ($g, $name, $type, $shown) = @_;

	$shown //= q{coalesce(lost_row::text, 'delete ' || key::text)};
	return $g->sql($name, "SELECT string_agg($shown, ' ' ORDER BY id) FROM replp2p.conflicts
		WHERE conflict_type = '$type' AND id > $g->{since}{$name}");
}

sub is_lost
{
	my ($g, $type, $table, $count, $rows, @names) = @_;

	local $Test::Builder::Level = $Test::Builder::Level + 1;
	foreach my $name (@names ? @names : $g->names)
	{
		is(lost($g, $name, $type), $rows, "$name has the rows");
		like($g->findings($name, 'conflicts'), qr/^writes of table public\.$table that were lost .*: $count$/, "health() of $name names the table");
	}
	return;
}

sub no_alarm
{
	my ($g) = @_;

	local $Test::Builder::Level = $Test::Builder::Level + 1;
	is($g->findings($_, 'conflicts'), '', "$_ raises no alarm") foreach $g->names;
	return;
}

sub revert
{
	my ($g, $name) = @_;

	$g->sql($name, "SELECT replp2p.revert_conflict(id) FROM (SELECT id FROM replp2p.conflicts WHERE id > $g->{since}{$name} ORDER BY id) c");
	$g->sync;
	return;
}

sub rows_are
{
	my ($g, $rows, $what) = @_;

	local $Test::Builder::Level = $Test::Builder::Level + 1;
	is($g->sql($_, q{SELECT string_agg(t::text, ' ' ORDER BY t::text) FROM t}), $rows, "$what, on $_") foreach $g->names;
	return;
}

cases([qw(a b)],
	'The writes that a copy of the table lacks are kept, and can be put into it' => sub {
		my ($g) = @_;

		$g->ddl($ROWS);
		cut_off($g, q{INSERT INTO t VALUES (3, 'new', 30); UPDATE t SET n = 1 WHERE id = 1; DELETE FROM t WHERE id = 2},
			"$COPY; DROP TABLE t; ALTER TABLE copy RENAME TO t; COMMIT");
		is_lost($g, 'table_dropped', 't', 3, '{"n": 30, "v": "new", "id": 3} {"n": 1, "v": "one", "id": 1} delete {"id": 2}');
		is(lost($g, $_, 'table_dropped', 'lost_origin'), 'b b b', "$_ names the writer") foreach $g->names;
		ok($g->eventually('b', q{SELECT count(*) = 2 FROM replp2p.health() WHERE detail LIKE '%public.t %'
			AND hint LIKE '%revert_conflict%acknowledge_conflicts%'}), 'a node also shows the finding of the other one');
		program_like([ 'conflicts', '--table', 't', '-d', $g->node('a')->connstr('postgres') ], 0, qr/table +\| public\.t\n.*table_dropped.*"new"/s,
			'the program lists them under that name');
		revert($g, 'a');
		rows_are($g, '(1,one,1) (3,new,30)', 'revert_conflict() repeats the writes');
		is($g->sql($_, 'SELECT replp2p.acknowledge_conflicts()'), 3, "they are acknowledged on $_") foreach $g->names;
		no_alarm($g);
	},
	'So are they if the table is renamed first, and dropped later' => sub {
		my ($g) = @_;

		$g->ddl($ROWS);
		cut_off($g, q{INSERT INTO t VALUES (3, 'new', 30)},
			"$COPY; ALTER TABLE t RENAME TO former; ALTER TABLE copy RENAME TO t; COMMIT; DROP TABLE former; CREATE TABLE other (); DROP TABLE other");
		is_lost($g, 'table_dropped', 't', 1, '{"n": 30, "v": "new", "id": 3}');
	},
	'The rows of a dropped or detached partition are kept' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id);' . join '', map { "CREATE TABLE p$_ PARTITION OF t FOR VALUES IN ($_);" } 1 .. 3);
		cut_off($g, 'INSERT INTO t VALUES (1), (2), (3)', 'DROP TABLE p1; ALTER TABLE t DETACH PARTITION p2; DROP TABLE p2');
		foreach my $name ($g->names)
		{
			is(lost($g, $name, 'table_dropped', 'message || lost_row'), 'public.p1{"id": 1} public.p2{"id": 2}', "on $name");
			like($g->findings($name, 'conflicts'), qr/public\.p1 .*public\.p2 /, 'health() names both');
		}
		rows_are($g, '(3)', 'the other partition has its row');
	},
	'A row is whole, although its types are gone, or its update has left a large value unchanged' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM ('ok'); CREATE DOMAIN s.positive AS int CHECK (VALUE > 0);
			CREATE TYPE s.pair AS (x s.positive, y text);
			CREATE TABLE s.t (id s.positive PRIMARY KEY, m s.mood, ms s.mood[], p s.pair, ps s.positive[], r regclass, d date, large text);
			ALTER TABLE s.t ALTER large SET STORAGE EXTERNAL});
		$g->sql('b', q{INSERT INTO s.t (id, large) VALUES (1, repeat('x', 100000))});
		$g->sync;
		cut_off($g, q{UPDATE s.t SET m = 'ok', ms = '{ok}', p = '(1,a)', ps = '{2}', r = 's.t', d = '2020-02-03';
			INSERT INTO s.t (id, large) VALUES (2, repeat('y', 17000000))}, 'DROP SCHEMA s CASCADE');
		foreach my $name ($g->names)
		{
			like(lost($g, $name, 'table_dropped', q{(lost_row - 'large')::text}),
				qr/^\Q{"d": "2020-02-03", "m": "ok", "p": "(1,a)", "r": "s.t", "id": 1, "ms": "{ok}", "ps": "{2}"}/, "$name has the values");
			is(lost($g, $name, 'table_dropped', q{length(lost_row ->> 'large')::text}), '100000 17000000', 'also the large ones');
		}
	},
	'A new value in a dropped column is kept with its row' => sub {
		my ($g) = @_;

		$g->ddl($ROWS);
		cut_off($g, q{INSERT INTO t VALUES (3, 'new'), (4, NULL); UPDATE t SET n = 1 WHERE id IN (1, 3); UPDATE t SET v = 'changed' WHERE id = 2},
			'ALTER TABLE t DROP v');
		my $inserted = '{"n": null, "v": "new", "id": 3} {"n": 1, "v": "new", "id": 3}';
		is_lost($g, 'column_dropped', 't', 3, $inserted . ' {"n": null, "v": "changed", "id": 2}', 'a');
		is_lost($g, 'column_dropped', 't', 2, $inserted, 'b');
		rows_are($g, '(1,1) (2,) (3,1) (4,)', 'the other columns are applied');
	},
	'So it is in a table without a key' => sub {
		my ($g) = @_;

		$g->ddl($ROWS =~ s/PRIMARY KEY//r);
		cut_off($g, q{UPDATE t SET n = 1 WHERE id = 1; UPDATE t SET v = 'changed' WHERE id = 2}, 'ALTER TABLE t DROP v');
		is_lost($g, 'column_dropped', 't', 1, '{"n": null, "v": "changed", "id": 2}');
	},
	'An update that empties the copy of a dropped column is kept' => sub {
		my ($g) = @_;

		$g->ddl($ROWS);
		$g->{since}{a} = $g->sql('a', 'SELECT coalesce(max(id), 0) FROM replp2p.conflicts');
		$g->write_at_once(a => 'ALTER TABLE t ADD w text; UPDATE t SET w = upper(v); ALTER TABLE t DROP v',
			b => 'UPDATE t SET n = 1 WHERE id = 1');
		$g->sync;
		is_lost($g, 'column_dropped', 't', 1, '{"n": 1, "v": "one", "id": 1}', 'a');
	},
	'A migration that loses nothing raises no alarm' => sub {
		my ($g) = @_;

		$g->ddl(qq{$ROWS; CREATE TYPE mood AS ENUM ('ok'); ALTER TABLE t ADD m mood, ADD large text, ALTER large SET STORAGE EXTERNAL;
			UPDATE t SET m = 'ok', large = repeat('x', 5000) WHERE id = 1; ALTER TABLE t ADD d numeric DEFAULT 1.5;
			CREATE TABLE gone AS SELECT 1 AS id; CREATE TABLE emptied AS SELECT 1 AS id});
		cut_off($g, 'UPDATE t SET n = 1; UPDATE t SET n = 2; UPDATE t SET id = 5 WHERE id = 2; INSERT INTO t (id, d) VALUES (3, NULL);
			DELETE FROM gone; DELETE FROM emptied',
			'ALTER TABLE t RENAME v TO w; ALTER TABLE t DROP w, DROP m, DROP large, DROP d, ADD e int DEFAULT 7; DROP TABLE gone; TRUNCATE emptied');
		no_alarm($g);
		is(lost($g, $_, 'column_dropped'), '', "$_ has kept no row") foreach $g->names;
		rows_are($g, '(1,2,7) (3,,7) (5,2,7)', 'the rows are applied');
	},
	(map {
		my ($kind, $schema) = @$_;
		"The rows that a TRUNCATE has not seen are kept, in a table $kind" => sub {
			my ($g) = @_;

			$g->ddl($schema);
			cut_off($g, q{INSERT INTO t VALUES (3, 'new'); UPDATE t SET n = 1 WHERE id = 1}, "$COPY; TRUNCATE t; COMMIT");
			is_lost($g, 'table_truncated', 't', 2, '{"n": null, "v": "new", "id": 3} {"n": 1, "v": "one", "id": 1}');
			revert($g, 'b');
			rows_are($g, '(1,one,1) (3,new,)', 'revert_conflict() puts them back');
		}
	} [ 'with a key', $ROWS ], [ 'without a key', $ROWS =~ s/PRIMARY KEY//r ],
		map { [ "with the handler $_", "$ROWS; SELECT replp2p.set_conflict_handler('t', '$_')" ] } qw(vector_clock by_column)),
	'So is an addition to a counter, and a value of its table in a dropped column' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE t (id int PRIMARY KEY, v text, n int NOT NULL); INSERT INTO t VALUES (1, 'one', 0), (2, 'two', 0);
			SELECT replp2p.set_column_merge('t', 'n', 'counter')});
		cut_off($g, q{UPDATE t SET n = n + 1; UPDATE t SET n = n + 1; UPDATE t SET v = 'changed' WHERE id = 2}, 'ALTER TABLE t DROP v');
		is_lost($g, 'column_dropped', 't', 1, '{"n": 2, "v": "changed", "id": 2}', 'a');
		$g->sql_all('SELECT replp2p.acknowledge_conflicts()');
		cut_off($g, 'UPDATE t SET n = n + 5 WHERE id = 1', 'TRUNCATE t');
		is_lost($g, 'table_truncated', 't', 1, '{"n": 7, "id": 1}');
	},
	'A row that is later than a TRUNCATE stays, without an alarm' => sub {
		my ($g) = @_;

		$g->ddl($ROWS);
		$g->write_at_once(a => 'TRUNCATE t', b => 'INSERT INTO t VALUES (3)');
		$g->sync;
		rows_are($g, '(3,,)', 'it stays');
		no_alarm($g);
	},
	'No role reads a lost row that it could not read before' => sub {
		my ($g) = @_;

		$g->ddl("$ROWS; CREATE TABLE u (id int PRIMARY KEY, secret text); CREATE ROLE reader LOGIN");
		cut_off($g, q{INSERT INTO t VALUES (3, 'secret'); INSERT INTO u VALUES (1, 'secret')},
			"$COPY; DROP TABLE t; ALTER TABLE copy RENAME TO t; ALTER TABLE u DROP secret; GRANT ALL ON t, u TO reader;
			GRANT USAGE ON SCHEMA public TO reader; COMMIT");
		my $id = lost($g, 'a', 'table_dropped', 'id::text');
		like(lost($g, 'a', 'column_dropped'), qr/secret/, 'a superuser sees it');
		is($g->sql_as('reader', $_, q{SELECT count(*) FROM replp2p.conflicts c WHERE c::text LIKE '%secret%'}), "0\n", "the reader does not on $_")
		  foreach $g->names;
		like($g->sql_as('reader', 'a', "SELECT replp2p.revert_conflict($id)"), qr/there is no conflict $id that you can see/, 'nor can it put the row back');
		$g->ddl('DROP OWNED BY reader; DROP ROLE reader');
	},
	'Many lost rows outlast the limits of the history and a crash, until they are acknowledged' => sub {
		my ($g) = @_;
		my $count = q{SELECT count(*) FROM replp2p.conflicts WHERE message LIKE 'public.many%'};

		# a hundred conflicts prune the history
		my $prune = sub { $g->ddl_at_once(map { $_ => "INSERT INTO rivals SELECT generate_series(1, 200), '$_'" } qw(a b)); $g->ddl('DELETE FROM rivals') };

		$g->ddl('CREATE TABLE rivals (id int PRIMARY KEY, v text)');
		$g->ddl("$ROWS; CREATE TABLE many_dropped (id int PRIMARY KEY); CREATE TABLE many_truncated (id int PRIMARY KEY);
			CREATE TABLE many_without_key (id int)");
		$g->set($_, 'replp2p.conflict_history_rows', 0) foreach $g->names;
		$g->set($_, 'replp2p.conflict_history_days', 1) foreach $g->names;
		cut_off($g, join('', map { <<"SQL" } qw(dropped truncated without_key)), 'DROP TABLE many_dropped; TRUNCATE many_truncated, many_without_key');
INSERT INTO many_$_ SELECT generate_series(1, 2500);
DO 'BEGIN FOR i IN 2501..3000 LOOP INSERT INTO many_$_ VALUES (i); COMMIT; END LOOP; END';
SQL
		$g->sql('a', q{UPDATE replp2p.conflict_history SET detected_at = now() - interval '2 days'});
		$g->restart('a', 'immediate');
		$g->up('a');
		$prune->();
		foreach my $name ($g->names)
		{
			is($g->sql($name, $count =~ s/count\(\*\)/$&, count(DISTINCT message || lost_row)/r), '9000|9000', "$name has each row once");
			like($g->findings($name, 'conflicts'), qr/many_dropped .*: 3000; .*many_truncated .*: 3000; .*many_without_key .*: 3000\b/, 'health() counts them');
		}
		$g->sql_all('SELECT replp2p.acknowledge_conflicts()');
		$prune->();
		is($g->sql($_, $count), 0, "then they expire on $_") foreach $g->names;
		$g->set($_, 'replp2p.conflict_history_rows', undef) foreach $g->names;
		$g->set($_, 'replp2p.conflict_history_days', undef) foreach $g->names;
	});
done_testing();
