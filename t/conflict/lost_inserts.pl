# health() names each table in which a confirmed insert was replaced by another row, and no harmless conflict.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my $table = 'CREATE TABLE t (id int PRIMARY KEY, v text, n int NOT NULL DEFAULT 0)';

# Let b insert the row 1 after a has run a statement, without seeing that. Return what both nodes then find.
sub findings_after
{
	my ($g, $on_a, $on_b) = @_;

	$g->sql('a', 'DELETE FROM t');
	$g->sync;
	$g->write_at_once(a => $on_a, b => $on_b // q{INSERT INTO t VALUES (1, 'b')});
	$g->sync;
	return join '', map { $g->findings($_, 'conflicts') } $g->names;
}

cases([qw(a b)],
	'A replaced insert is a warning on all nodes, until it is acknowledged' => sub {
		my ($g) = @_;

		foreach my $rule ('', q{SELECT replp2p.set_column_merge('t', 'n', 'counter')})
		{
			$g->ddl("DROP TABLE IF EXISTS t; $table; $rule");
			like(findings_after($g, q{BEGIN; INSERT INTO t VALUES (2) ON CONFLICT DO NOTHING; INSERT INTO t VALUES (1, 'a'); COMMIT}),
				qr/^confirmed inserts into table public\.t .*: 1$/, 'the node of the winner finds it');
			ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.health() WHERE detail ~ 'confirmed inserts into table public.t'}),
				'and tells the other one');
			is($g->sql('b', q{SELECT DISTINCT lost_row ->> 'v' FROM replp2p.conflicts WHERE message = 'public.t'}), 'a', 'the history has the row');
			is($g->sql('b', 'SELECT replp2p.acknowledge_conflicts()') . $g->findings('b', 'conflicts'), 1, 'the warning ends');
			ok($g->eventually('a', q{SELECT count(*) = 0 FROM replp2p.health() WHERE detail ~ 'confirmed inserts'}), 'everywhere');
		}
	},

	'ON CONFLICT in an excluded table does not excuse the next insert' => sub {
		my ($g) = @_;

		$g->ddl("$table; CREATE TABLE own (id int PRIMARY KEY)");
		$g->sql_all(q{SELECT replp2p.exclude_table('own')});
		like(findings_after($g, q{BEGIN; INSERT INTO own VALUES (1) ON CONFLICT DO NOTHING; INSERT INTO t VALUES (1, 'a'); COMMIT}),
			qr/^confirmed inserts into table public\.t .*: 1$/, 'it is lost work');
	},

	'Repeated inserts, ON CONFLICT and chosen handlers lose no work' => sub {
		my ($g) = @_;

		$g->ddl($table);
		is(findings_after($g, q{INSERT INTO t VALUES (1, 'b')}), '', 'an equal row');
		is(findings_after($g, q{INSERT INTO t VALUES (1, 'b')}, q{INSERT INTO t VALUES (1, 'b'); UPDATE t SET v = 'later'}), '',
			'even if that was updated since');
		is(findings_after($g, "BEGIN; SAVEPOINT s; INSERT INTO t VALUES (1, 'a') ON CONFLICT (id) $_; COMMIT"), '', $_)
		  foreach 'DO NOTHING', q{DO UPDATE SET v = 'a'};
		$g->ddl(q{SELECT replp2p.set_conflict_handler('t', 'last_writer_wins')});
		is(findings_after($g, q{INSERT INTO t VALUES (1, 'a')}), '', 'last_writer_wins');
	},

	'The history keeps them longer than other conflicts, and says when it cannot' => sub {
		my ($g) = @_;

		$g->ddl($table);
		$g->set('b', 'replp2p.conflict_history_rows', 0);
		like(findings_after($g, map { "INSERT INTO t SELECT generate_series(1, 303), '$_'" } $g->names),
			qr/public\.t .*: 1\d\d; the history keeps only the latest 100 /, 'the latest stay, and health() says so');
		$g->set('b', 'replp2p.conflict_history_rows', undef);
	});

done_testing();
