# A join copies the schema and the rows of its sponsor, whatever the schema contains.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# An owner may lack the rights by which its own objects were made. If the schema changes during the join, at the
	# sponsor or by hand on the joining node, the join begins again. Nothing that it has left is then in its way.
	'A join creates all kinds of objects, and can begin again' => sub {
		my $g = Replp2p->group(['a'], schema => <<~'SQL');
			CREATE ROLE ann;
			-- objects that depend on nothing but the server itself
			CREATE FOREIGN DATA WRAPPER files;
			CREATE SERVER disk FOREIGN DATA WRAPPER files;
			CREATE ACCESS METHOD pile TYPE TABLE HANDLER heap_tableam_handler;
			CREATE CAST (box AS date) WITH INOUT;
			CREATE TRANSFORM FOR int LANGUAGE sql (FROM SQL WITH FUNCTION prsd_lextype(internal),
				TO SQL WITH FUNCTION int4recv(internal));
			CREATE SCHEMA shop; GRANT USAGE ON SCHEMA shop TO ann;
			CREATE FUNCTION shop.rate() RETURNS numeric LANGUAGE sql IMMUTABLE AS 'SELECT 1.2';
			-- the server calls net(1) when it creates the table
			CREATE FUNCTION net(numeric) RETURNS numeric LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $1 * shop.rate(); END';
			ALTER FUNCTION net OWNER TO ann;
			CREATE TABLE priced (id int PRIMARY KEY, p numeric, n numeric GENERATED ALWAYS AS (p * net(1)) STORED);
			INSERT INTO priced SELECT i, i FROM generate_series(1, 100) i;
			-- ann has no right on this schema
			CREATE SCHEMA closed;
			CREATE FUNCTION closed.is_fine(int) RETURNS boolean LANGUAGE sql IMMUTABLE AS 'SELECT $1 > 0';
			CREATE DOMAIN fine AS int; ALTER DOMAIN fine ADD CONSTRAINT is_fine CHECK (closed.is_fine(VALUE)) NOT VALID;
			ALTER DOMAIN fine OWNER TO ann;
			CREATE TABLE closed.t (id int PRIMARY KEY, f fine); INSERT INTO closed.t VALUES (1, 1);
			CREATE VIEW seen AS SELECT * FROM closed.t; ALTER VIEW seen OWNER TO ann;
			CREATE MATERIALIZED VIEW kept AS SELECT * FROM closed.t; ALTER MATERIALIZED VIEW kept OWNER TO ann;
			SQL

		# Test that a node has the schema and the rows of a.
		my sub equal
		{
			my ($name, $what) = @_;
			$g->sync;
			is($g->schema($name), $g->schema('a'), "$what: the same schema");
			is($g->digest($name, $_), $g->digest('a', $_), "$what: the same rows in $_") foreach qw(priced closed.t);
		}

		# Let a node join until it is killed after it has copied the tables; change something, and start it again.
		my sub join_again
		{
			my ($name, $change, $what) = @_;
			# the join does not wait until its commits are durable, but what it has created must survive the crash here
			my $node = $g->add_cluster($name, conf => "replp2p.crash_point = 'join_before_index'\nwal_writer_delay = 1ms\n");
			$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, $g->dsn_of($name),
				$g->sql('a', 'SELECT replp2p.create_invite()')));
			my $postmaster = $node->{_pid};
			ok($g->wait_until(sub { -e $node->data_dir . '/replp2p/crashed_at_join_before_index' && !kill(0, $postmaster) }),
				"$what: interrupted");
			delete $node->{_pid};
			$change->();
			$g->ready($name);
			push @{ $g->{names} }, $name;
			like($node->log_text, qr/restarting the join from the beginning/, "$what: the join has begun again");
			equal($name, $what);
		}

		$g->add_cluster('b');
		$g->join('b', 'a');
		equal('b', 'all kinds of objects');
		$g->same('kept', 'a view that its owner could not refresh has its rows');

		join_again('c', sub {
			$g->sql('a', 'ALTER TABLE priced ADD late int DEFAULT 1');
			$g->node('c')->start;
		}, 'changed at the sponsor');

		# On the joining node only, the table gets another column. No client can be faster than the worker, so
		# the sponsor is down meanwhile.
		join_again('d', sub {
			$g->node('a')->stop;
			$g->node('d')->start;
			$g->ddl_alone('d', 'ALTER TABLE priced DROP p CASCADE; ALTER TABLE closed.t ADD mine int');
			$g->node('a')->start;
			$g->up('a');
		}, 'changed on the joining node');
	},

	'A copy stores the rows that the donor has, whatever the triggers and CHECK constraints of the table say' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, n int, at timestamptz CHECK (at::date >= '2020-01-01'));
			CREATE TABLE restored_with_another_text (v varchar PRIMARY KEY CHECK (v IN ('x', 'y')));
			SET TimeZone = 'Asia/Tokyo'; INSERT INTO t SELECT i, 0, '2020-01-01' FROM generate_series(1, 3000) i;
			CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n + 1; RETURN NEW; END';
			CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
			CREATE FUNCTION keeps() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
			CREATE TRIGGER keeps BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION keeps();
			ALTER TABLE t ENABLE ALWAYS TRIGGER f, ENABLE REPLICA TRIGGER keeps
			SQL
		$g->same('t', 'a join');

		foreach my $writes ('DELETE FROM t WHERE id = 1', 'UPDATE t SET at = now() WHERE id = 2')
		{
			$g->sql('b', 'SELECT replp2p.pause_apply()');
			$g->sql('a', $writes);
			$g->lose_slot('b');
			$g->sql('b', 'SELECT replp2p.rejoin()');
			$g->ready('b');
			$g->same('t', "a node that has missed $writes");
		}

		$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
		$g->eventually('b', q{SELECT pg_relation_size('t') = 0}) or die 'no shell';
		$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a, b}')});
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.aside_tables') or die 'no replica';
		$g->same('t', 'a new replica');

		$g->ddl(<<~'SQL');
			CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF p DEFAULT;
			CREATE TRIGGER f BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE p ENABLE ALWAYS TRIGGER f
			SQL
		$g->write_at_once(b => 'INSERT INTO p VALUES (1, 0)', a => 'CREATE TABLE one PARTITION OF p FOR VALUES IN (1)');
		ok($g->eventually('b', q{SELECT error_message ~ 'could change them' FROM replp2p.failed_changes}),
			'no trigger changes a row that moves');
		$g->ddl_alone('b', 'ALTER TABLE p ENABLE TRIGGER f');
		$g->sync;
		$g->same('one', 'the hint lets it move');
	});

done_testing();
