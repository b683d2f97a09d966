# A former leader takes back schema changes of each kind, replaces no more than it must, and keeps its rows
# until it has new ones. A row of the table has a void command, a missed one, and the tables that must be replaced.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;

my $SCHEMA = <<'SQL';
CREATE EXTENSION citext VERSION '1.4'; CREATE ROLE ann; CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE item (id serial PRIMARY KEY, n int CHECK (n > 0), m mood); CREATE INDEX ON item (m);
INSERT INTO item (n) SELECT generate_series(1, 100);
CREATE TABLE line (id int PRIMARY KEY, item int REFERENCES item, note citext); INSERT INTO line VALUES (1, 1, 'x');
CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES (1);
CREATE TABLE part (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF part FOR VALUES FROM (0) TO (9);
INSERT INTO part VALUES (1);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER keep BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION keep();
CREATE FUNCTION one() RETURNS int LANGUAGE sql RETURN 1; ALTER TABLE log ALTER n SET DEFAULT one();
CREATE VIEW few AS SELECT id FROM item WHERE id < 3; COMMENT ON VIEW few IS 'few'; GRANT SELECT ON few, line TO ann;
CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM item;
CREATE TRANSFORM FOR int LANGUAGE sql (TO SQL WITH FUNCTION int4recv(internal));
SQL
my @TABLES = qw(item line log low);
my $ALL = "@TABLES";

my @KINDS = (
	[ 'new objects',
		q{CREATE VIEW draft AS TABLE item; CREATE FUNCTION two() RETURNS int LANGUAGE sql RETURN 2; CREATE SCHEMA s;
		CREATE TYPE s.k AS ENUM ('x'); CREATE TABLE s.t (id serial PRIMARY KEY, k s.k); ALTER TABLE item ADD UNIQUE (n);
		ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO ann; UPDATE item SET n = 500 WHERE id = 5},
		q{CREATE VIEW draft AS SELECT 1; CREATE SCHEMA r; CREATE DOMAIN r.d AS int CHECK (VALUE > 0);
		CREATE TABLE r.t (id serial PRIMARY KEY, d r.d); INSERT INTO r.t (d) VALUES (1); UPDATE item SET n = 600 WHERE id = 6}, '' ],
	[ 'changed and dropped objects',
		q{CREATE OR REPLACE FUNCTION one() RETURNS int LANGUAGE sql RETURN 5; DROP FUNCTION keep CASCADE; DROP VIEW few;
		DROP INDEX item_m_idx; ALTER TABLE line DROP CONSTRAINT line_item_fkey, OWNER TO ann; COMMENT ON COLUMN item.n IS 'void';
		REVOKE ALL ON SCHEMA public FROM PUBLIC; DROP MATERIALIZED VIEW total}, undef, '' ],
	[ 'whole tables', 'DROP TABLE low; ALTER TABLE item DROP n CASCADE', undef, 'item low' ],
	[ 'a check and a default', 'ALTER TABLE item DROP CONSTRAINT item_n_check; DROP FUNCTION one CASCADE', undef, 'item log' ],
	[ 'rows that only a command has changed', 'ALTER TABLE line ALTER note TYPE citext USING id; REFRESH MATERIALIZED VIEW total',
		'DROP TABLE low; CREATE TABLE low PARTITION OF part FOR VALUES FROM (0) TO (9); INSERT INTO low VALUES (2)', '' ],
	[ 'a missed value of an enum', 'DELETE FROM line',
		[ q{ALTER TYPE mood ADD VALUE 'calm' BEFORE 'glad'}, q{UPDATE item SET m = 'calm' WHERE id = 1} ], '' ],
	[ 'a void value of an enum', q{ALTER TYPE mood ADD VALUE 'void'}, undef, 'item' ],
	[ 'properties of the database',
		q{ALTER DATABASE postgres CONNECTION LIMIT 50; COMMENT ON DATABASE postgres IS NULL; ALTER DATABASE postgres OWNER TO ann;
		REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC; GRANT CREATE ON DATABASE postgres TO PUBLIC}, undef, '' ],
	[ 'a published table, and publications of the group',
		q{DROP TABLE line; SELECT replp2p.replicate_ddl('CREATE PUBLICATION void FOR TABLE log')},
		q{SELECT replp2p.replicate_ddl('CREATE PUBLICATION missed FOR TABLE low, TABLES IN SCHEMA r WITH (publish = insert)')}, 'line' ],
	[ 'a published table that another one has replaced',
		'CREATE TABLE swap (LIKE line INCLUDING ALL); DROP TABLE line; ALTER TABLE swap RENAME TO line', undef, 'line' ],
	[ 'a sequence', 'ALTER SEQUENCE item_id_seq MAXVALUE 5000', undef, $ALL ],
	[ 'an extension', 'ALTER EXTENSION citext UPDATE', undef, $ALL ]);

# Return the schema and the rows of a node. Each node has its own share of a sequence.
sub state_of
{
	my ($g, $name) = @_;
	my ($dump) = run_command([ 'pg_dump', '--schema-only', '--exclude-schema=replp2p', '--no-security-labels', $g->node($name)->connstr('postgres') ]);

	$dump =~ s/^(\\(un)?restrict| +(START WITH|INCREMENT BY|MINVALUE|NO MINVALUE|MAXVALUE|NO MAXVALUE)).*\n//mg;
	return [ split(/\n+/, $dump), $g->sql($name, join ', ', <<~'SQL', map { "ARRAY(SELECT t::text FROM $_ t ORDER BY 1)" } @TABLES, 'total') ];
		SELECT ARRAY(SELECT extversion FROM pg_extension ORDER BY extname),
			(SELECT (datconnlimit, datdba::regrole, shobj_description(oid, 'pg_database'),
				ARRAY(SELECT unnest(coalesce(datacl, acldefault('d', datdba)))::text ORDER BY 1))
			 FROM pg_database WHERE datname = current_database())
		SQL
}

# Start the former leader, and stop the other servers when its rewind has reached a crash point.
sub sponsor_lose
{
	my ($g, $point) = @_;

	$g->node('a')->append_conf('postgresql.auto.conf', "replp2p.crash_point = 'stop:$point'");
	$g->node('a')->start;
	my $worker = $g->stopped_at('a', $point);
	$g->node($_)->stop('immediate') foreach 'b', 'c';
	$g->set('a', 'replp2p.crash_point', undef);
	kill 'CONT', $worker;
	$g->eventually('a', 'SELECT last_error IS NOT NULL FROM replp2p.stat_join') or die leader_report($g);
}

# Return a case in which both other nodes are lost while the former leader copies rows.
sub restoring_case
{
	my ($void, $missed, $point) = @_;

	return sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF,
			schema => 'CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000)');

		$g->sql(void_commit($g, 'a', $void), $missed);
		$g->eventually($_, 'SELECT count(*) > 0 FROM u') foreach 'b', 'c';
		sponsor_lose($g, $point);
		$g->sql('a', 'SELECT replp2p.restore_group()');
		$g->sql('a', 'SELECT replp2p.wait_for_ready()');
		is($g->sql('a', 'SELECT count(*) FROM t'), 1000, 'restore_group() finds all rows');
	};
}

my $MIGRATION = 'CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u TABLE t; DROP TABLE t';

cases([],
	'Each kind of command is taken back' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF);
		my $oids = join ', ', map { "'$_'::regclass::oid" } @TABLES;

		$g->ddl($SCHEMA);
		$g->ddl_alone($_, 'CREATE PUBLICATION feed FOR TABLE item (id, m) WHERE (id > 0), line') foreach $g->names;
		$g->sql('a', q{CREATE TABLE placed (id int PRIMARY KEY); CREATE TABLE own (id int PRIMARY KEY)});
		$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a}'), replp2p.set_writable('log', 'anywhere')});
		$g->sql('a', q{INSERT INTO placed VALUES (7); SELECT replp2p.exclude_table('own'); INSERT INTO own VALUES (7)});
		foreach my $kind (@KINDS)
		{
			my ($what, $void, $missed, $replaced) = @$kind;
			my @before = split /\|/, $g->sql('a', "SELECT $oids");
			my $leader = void_commit($g, 'a', $void);

			$g->sql($leader, $_) foreach ref $missed ? @$missed : $missed // ();
			$g->node('a')->start;
			all_follow($g);
			$g->sync;
			my @after = split /\|/, $g->sql('a', "SELECT $oids");
			is_deeply(state_of($g, 'a'), state_of($g, $leader), "$what: the nodes are equal");
			is(join(' ', @TABLES[ grep { $before[$_] != $after[$_] } 0 .. $#TABLES ]), $replaced, "$what: other tables stay");
		}
		leader_set($g, 'a');
		$g->sql('a', q{ALTER EXTENSION citext UPDATE TO '1.5'; INSERT INTO item (n) VALUES (1); INSERT INTO r.t (d) VALUES (2)});
		$g->sync;
		is_deeply(state_of($g, 'b'), state_of($g, 'a'), 'it leads again');
		ok($g->eventually('a', 'SELECT count(*) = 1 FROM placed JOIN own USING (id)'), 'it has kept the rows that only it has');
	},

	'A node does not come back with another version of an extension' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $version = q{SELECT extversion FROM pg_extension WHERE extname = 'pg_freespacemap'};

		# No server can install 1.0 any more, but each can update from it.
		$g->ddl_alone($_, q{CREATE EXTENSION pg_freespacemap VERSION '1.1';
			UPDATE pg_extension SET extversion = '1.0' WHERE extname = 'pg_freespacemap'}) foreach $g->names;
		my $leader = void_commit($g, 'a', 'ALTER EXTENSION pg_freespacemap UPDATE');
		$g->node('a')->start;
		ok($g->wait_until(sub { $g->findings('a', 'leader') =~ /version 1.0 of extension "pg_freespacemap" is not installed/ }), 'health() says why');
		like(refusal($g, $leader, q{SELECT replp2p.set_leader('a')}), qr/ERROR/, 'it cannot lead');
		$g->sql($leader, q{ALTER EXTENSION pg_freespacemap UPDATE TO '1.2'});
		all_follow($g);
		$g->sync;
		is_deeply([ $g->sql_all($version) ], [ ('1.2') x 3 ], 'it comes back after an update on the leader');
	},

	'The sponsor is lost after a missed command has dropped a table' =>
	  restoring_case('INSERT INTO t VALUES (0); DELETE FROM t WHERE id = 0', $MIGRATION, 'join_before_differences'),
	'The sponsor is lost during a copy of the whole database' =>
	  restoring_case('ALTER SEQUENCE t_id_seq MAXVALUE 5000', $MIGRATION, 'join_before_piece'));

done_testing();
