# A table that is closed for a rewrite opens again with all its rows, whatever happens to the nodes.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Closure;
use Replp2p::Leader;
use Replp2p::Placement;
use Test::More;
use Replp2p::Ends;

may_end(qr/: signal 9/);

my $schema = 'CREATE TABLE t (n int, v float8); INSERT INTO t VALUES (0)';
my $rewrite = 'ALTER TABLE t ALTER v TYPE float8 USING random()';
my $short_timeout = 'SET replp2p.ddl_lock_timeout = 2000;';

cases([qw(a b c)], { schema => $schema },
	'Clients of all nodes insert without an error while a table is rewritten' => sub {
		my ($g) = @_;
		my $script = "$PostgreSQL::Test::Utils::tmp_check/insert.sql";

		$g->ddl('CREATE TABLE witness (n int)');
		append_to_file($script, 'WITH w AS (INSERT INTO witness VALUES (1)) INSERT INTO t VALUES (1)');
		my @clients = map { $g->load($_, $script, 100, '-M', 'prepared') } $g->names;
		$g->sql($_, "$LONG_TIMEOUT $rewrite") foreach ($g->names) x 2;
		$g->sql('a', "$LONG_TIMEOUT ALTER TABLE t ADD id serial PRIMARY KEY");
		$g->sync;
		ok($g->halt(@clients), 'the clients are still running');
		unlike($g->node($_)->log_text, qr/STATEMENT:  WITH w/, "none has had an error on $_") foreach $g->names;
		ends_well($g);
		is($g->sql('b', 'SELECT sum(n) FROM t'), $g->sql('b', 'SELECT sum(n) FROM witness'), 'no row is lost');
	},

	'The closing node waits for an open transaction of a writer, but not for ever' => sub {
		my ($g) = @_;
		my $writer = begun($g, 'b', 'INSERT INTO t VALUES (1)');

		like($g->sql_as('postgres', 'a', "$short_timeout $rewrite"), qr/55P03: .* without all members\nDETAIL:.* in time: "b"/, 'it names the node');
		like($g->sql_as('postgres', 'a', "SET replp2p.ddl_lock_timeout = '1h'; SET lock_timeout = 500; $rewrite"),
			qr/55P03: .* without all members/, 'lock_timeout limits the wait, too');
		$g->sql('c', 'INSERT INTO t VALUES (2)');
		my $client = closing($g, 'a', $rewrite, 't');
		$writer->query_safe('INSERT INTO t VALUES (3); COMMIT');
		$writer->quit;
		ok($g->succeeded($client), 'the next attempt succeeds');
		ends_well($g);
		is($g->sql('c', 'SELECT count(v) FROM t'), 4, 'with all rows');
	},

	'If the migration fails on a node, an operator can use the table there, but no write commits' => sub {
		my ($g) = @_;

		$g->ddl_alone('b', 'CREATE RULE local AS ON UPDATE TO t WHERE NEW.v > 1 DO INSTEAD NOTHING');
		$g->sql('a', "$LONG_TIMEOUT $rewrite");
		like($g->sql_as('postgres', 'b', 'INSERT INTO t VALUES (1)'), qr/40001: cannot write to table "t" while node "a" alters or locks it/, 'a writer fails');
		$g->ddl_alone('b', 'DROP RULE local ON t');
		ends_well($g);
	},

	'A placed table is rewritten on a node that has its rows' => sub {
		my ($g) = @_;

		$g->ddl('ALTER TABLE t ADD PRIMARY KEY (n)');
		place($g, 'a', 't');
		$g->sql('c', 'INSERT INTO t VALUES (1)');
		like($g->sql_as('postgres', 'c', "$LONG_TIMEOUT $rewrite"), qr/does not have its rows/, 'not on another one');
		$g->ddl("$LONG_TIMEOUT $rewrite");
		is($g->sql('c', 'INSERT INTO t VALUES (2); SELECT count(*), count(v) FROM t'), '3|2', 'that one can use it');
		ends_well($g);
	},

	'A crash at any step leaves the table open, with all its rows' => sub {
		my ($g) = @_;
		my $rows = 1;

		foreach my $step ('a closure_sent', 'a closure_drained', 'a closure_before_commit', 'b closure_before_confirm', 'b schema_after_command')
		{
			my ($name, $point) = split ' ', $step;

			$g->set($name, 'replp2p.crash_point', "stop:$point");
			$g->sql('b', 'INSERT INTO t VALUES (' . $rows++ . ')');
			my $client = $g->client('a', '', 'psql', '-Xq', '-c', "$LONG_TIMEOUT $rewrite");
			kill 'KILL', $g->stopped_at($name, $point);
			$g->node($name)->stop('immediate', fail_ok => 1);
			$g->node($name)->start;
			$g->up($name);
			is(output($client) eq '', $name ne 'a', "$step: the command fails only with its own node");
			ends_well($g, $step);
			is($g->sql('b', 'SELECT count(*) FROM t'), $rows, 'no row is lost');
		}
	},

	'A node that restarts stays closed, and a node that joins meanwhile is closed, too' => sub {
		my ($g) = @_;
		my $migration = begun($g, 'a', $rewrite);

		$g->restart('b', 'immediate');
		$g->add_cluster('d');
		$g->join('d', 'b');
		like($g->sql_as('postgres', $_, 'SET lock_timeout = 100; INSERT INTO t VALUES (1)'), qr/55P03|40001/, "no write on $_") foreach qw(b d);
		$migration->query_safe('COMMIT');
		$migration->quit;
		ends_well($g);
	},

	'Without a member, nothing is closed, and the eviction of a closing node opens its tables' => sub {
		my ($g) = @_;

		$g->node('c')->stop;
		$g->eventually('a', q{SELECT state <> 'active' FROM replp2p.stat_members WHERE node_name = 'c'});
		like($g->sql_as('postgres', 'a', "$short_timeout $rewrite"), qr/55000: .* without all members\nDETAIL:.* joining: "c"/, 'the rewrite is refused');
		$g->sql('a', 'BEGIN; CREATE TABLE u AS SELECT 1 AS n; ALTER TABLE u ADD id serial PRIMARY KEY; COMMIT');
		$g->node('c')->start;
		ends_well($g, 'but not that of a new table');

		my $migration = begun($g, 'c', $rewrite);
		my $writer = waiting($g, 'b', 'INSERT INTO t VALUES (1)');
		$g->node('c')->stop('immediate');
		eval { $migration->quit };
		ok($g->wait_until(sub { $g->findings('b', 'schema') =~ /cannot write, because node \W?c/ }), 'health() names the closing node');
		$g->sql('a', q{SELECT replp2p.evict_node('c')});
		ok($g->succeeded($writer), 'the writer continues');

		$g->sql('a', "$LONG_TIMEOUT ALTER TABLE t ADD id uuid PRIMARY KEY DEFAULT gen_random_uuid()");
		$g->node('c')->start;
		$g->sql('c', "SELECT replp2p.rejoin('" . $g->sql('a', 'SELECT replp2p.create_invite()') . "')");
		$g->ready('c');
		ends_well($g, 'a node that joins again gets the rewrite that it has missed');
	});

cases([qw(a b c)], { schema => $schema, conf => $LEADER_CONF },
	'A leader closes only the tables that are writable anywhere' => sub {
		my ($g) = @_;

		$g->ddl(q{CREATE TABLE anywhere (n int); SELECT replp2p.set_writable('anywhere', 'anywhere')});
		leader_set($g, 'a');
		all_follow($g);
		$g->sql('c', 'SELECT replp2p.pause_apply()');
		$g->sql('a', $rewrite);
		my $client = closing($g, 'a', 'ALTER TABLE anywhere ADD id serial PRIMARY KEY', 'anywhere');
		$g->sql('c', 'INSERT INTO anywhere VALUES (1); SELECT replp2p.resume_apply()');
		ok($g->succeeded($client), 'it waits for all nodes');
		ends_well($g);
		is($g->sql('c', 'SELECT count(id) FROM anywhere'), 1, 'and has their rows');
	});

done_testing();
