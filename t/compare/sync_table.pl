# sync_table() and repair() with tables that have no key, and when the repair worker is held up.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;

# Wait until a knows that both nodes have applied everything. A repair leaves out what is newer.
sub await_stable
{
	my ($g) = @_;

	$g->sync;
	$g->eventually('a', 'SELECT bool_and(stable_seq >= stored_seq) FROM replp2p.stat_log');
}

cases([qw(a b)],
	'include_table() is refused if the table has other rows on the nodes that replicate it' => sub {
		my ($g) = @_;

		my sub include { return $g->sql_as('postgres', $_[0], "$_[2]; SELECT replp2p.include_table('$_[1]')") }

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY LIST (id); CREATE TABLE t1 PARTITION OF t FOR VALUES IN (0);
			CREATE TABLE t2 PARTITION OF t DEFAULT; INSERT INTO t SELECT generate_series(1, 30000);
			CREATE TABLE keyless (id int); INSERT INTO keyless VALUES (1)');
		$g->sql('a', q{SELECT replp2p.exclude_table('t'), replp2p.exclude_table('keyless')});
		foreach my $change ('INSERT INTO t VALUES (0)', q{UPDATE t SET v = 'x' WHERE id = 29999}, 'DELETE FROM t', 'TRUNCATE t')
		{
			like(include('a', 't', "BEGIN; $change"), qr/55000: cannot include table "t\d".*other rows on node "b".*copy_from/s, $change);
		}
		like(include('a', 'keyless', 'BEGIN; INSERT INTO keyless VALUES (1)'), qr/other rows/, 'also without a key');
		unlike(include('a', $_, ''), qr/ERROR|NOTICE/, "$_ is included with equal rows") foreach qw(t keyless);

		$g->sql_all(q{SELECT replp2p.exclude_table('t1')});
		unlike(include('a', 't1', 'INSERT INTO t VALUES (0)'), qr/ERROR/, 'if all nodes exclude a table, the first one is free');
		like(include('b', 't1', ''), qr/other rows on node "a"/, 'and the next one is not');
		$g->sql('b', q{SELECT replp2p.include_table('t1', copy_from => 'a')});
		ok($g->eventually('b', 'SELECT count(*) = 1 FROM t1'), 'it can copy the rows');

		$g->sql('a', q{SELECT replp2p.exclude_table('t1')});
		$g->node('b')->stop;
		like(include('a', 't1', ''), qr/cannot include table "t1".*cannot be compared/s, 'a node that is down proves nothing');
		$g->node('b')->start;
		$g->up('b');
	},

	'A repair after include_table() does not stay reserved if its worker never begins' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY)');

		$g->sql('a', q{SELECT replp2p.exclude_table('t')});
		$g->sync;

		# The worker stops before it has taken the job, as if the postmaster had not started it.
		$g->set('a', 'replp2p.crash_point', 'stop:repair_before_adopt');
		$g->sql('a', q{SELECT replp2p.include_table('t', 'b')});
		ok($g->eventually('a', q{SELECT state = 'failed' FROM replp2p.stat_repair}), 'the repair fails after a while');
		like($g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r'), qr/did not start/, 'and says why');

		my $late = $g->stopped_at('a', 'repair_before_adopt');

		is($g->sql('a', q{SELECT replp2p.sync_table('u', 'b')}), 0, 'the node can repair again');
		my $last = $g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r');

		kill 'CONT', $late;
		$g->wait_until(sub { !kill 0, $late });
		is($g->sql('a', 'SELECT r::text FROM replp2p.stat_repair r'), $last, 'a worker that comes too late does nothing');
	},

	'A table without a key becomes equal to that of another node, while clients write' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE mended (v text); CREATE INDEX ON mended USING brin (v);
			INSERT INTO mended SELECT unnest(ARRAY['more', 'fewer', 'fewer', 'fewer', 'gone', NULL, 'busy'])});
		$g->change_alone('a', 'mended', <<~'SQL');
			INSERT INTO mended VALUES ('more'), ('more'), ('new'), ('new');
			DELETE FROM mended WHERE v = 'gone' OR v IS NULL OR ctid IN (SELECT ctid FROM mended WHERE v = 'fewer' LIMIT 2)
			SQL
		await_stable($g);
		$g->sql('b', q{SELECT replp2p.pause_apply('a')});
		$g->sql('a', q{DELETE FROM mended WHERE v = 'busy'; INSERT INTO mended VALUES ('own')});
		my $repair = $g->psql('a', "SELECT replp2p.sync_table('mended', 'b');\n");
		$g->eventually('a', q{SELECT count(*) = 1 FROM mended WHERE v = 'gone'});
		$g->sql('b', q{SELECT replp2p.resume_apply('a')});
		is($g->succeeded($repair), 1, 'sync_table() takes a table without a key');
		$g->sync;
		is($g->sql($_, q{SELECT string_agg(coalesce(v, '-'), ' ' ORDER BY v) FROM mended}), 'fewer fewer fewer gone more own -',
			"it makes the numbers of equal rows the same, and loses no write: $_") foreach $g->names;
		$g->change_alone('b', 'mended', q{INSERT INTO mended VALUES ('own')});
		like($g->sql('b', q{SELECT "row" FROM replp2p.repair('mended', 'a', dry_run => false) WHERE node_name = 'b'}),
			qr/"count": 2/, 'so does repair()');
		$g->same('mended');
	},

	"The donor's row is not stored beside a row that the donor has not seen" => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE once (u int UNIQUE DEFERRABLE, v text); INSERT INTO once VALUES (1, 'old'), (2, 'old')});
		$g->change_alone('a', 'once', 'DELETE FROM once');
		await_stable($g);
		$g->sql('b', q{SELECT replp2p.pause_apply('a')});
		$g->sql('a', q{INSERT INTO once VALUES (2, 'own')});
		my $repair = $g->psql('a', "SELECT replp2p.sync_table('once', 'b');\n");
		$g->eventually('a', 'SELECT count(*) = 1 FROM once WHERE u = 1');
		is($g->sql('a', 'SELECT v FROM once WHERE u + 0 = 2'), 'own', 'a repair violates no deferrable constraint');
		$g->sql('b', q{SELECT replp2p.resume_apply('a')});
		$g->succeeded($repair);
	},

	'No write corrects the number of rows with a value that is written all the time' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE mended (v text); CREATE INDEX ON mended USING brin (v); INSERT INTO mended VALUES ('cold'), (NULL)});
		$g->sql('a', q{SELECT replp2p.set_aside('mended')});
		$g->sql('b', q{INSERT INTO mended SELECT 'hot' FROM generate_series(1, 100)});
		my $hot = "$PostgreSQL::Test::Utils::tmp_check/hot.sql";
		append_to_file($hot, "INSERT INTO mended VALUES ('hot');\n");
		my $load = $g->pgbench('b', '-f', $hot, '-T', 600, '-R', 500);
		$g->eventually('b', q{SELECT count(*) > 150 FROM mended WHERE v = 'hot'});
		$g->node('a')->psql('postgres', q{SELECT replp2p.sync_table('mended', 'b')});
		$g->halt($load);
		$g->sync;
		ok($g->findings('a', 'tables') =~ /set aside/ || $g->digest('a', 'mended') eq $g->digest('b', 'mended'),
			'a table stays set aside until it is proven equal');
		await_stable($g);
		$g->sql('a', q{SELECT replp2p.sync_table('mended', 'b')});
		$g->same('mended', 'which it is when the writes have ended');
	},

	'The lock of a forgotten transaction does not end a repair' => sub {
		my ($g) = @_;

		$g->ddl('CREATE ROLE ann LOGIN; CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)');
		$g->set('b', 'replp2p.blocker_timeout', '2s');
		$g->sql('b', q{SELECT replp2p.set_aside('t')});
		$g->ddl('INSERT INTO t VALUES (2, 2)');
		my $session = $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'ann' ]);
		$session->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; PREPARE p AS DELETE FROM t');
		is(eval { $g->sql('b', q{SELECT FROM replp2p.sync_table('t', 'a'); SELECT count(*) FROM t}) } // $@, 2,
			'sync_table() ends an idle session');
		$session->{run}->kill_kill;
	});

done_testing();
